// Long runs, and links that unpack to more than a scenario may have.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { deflateRawSync } from "node:zlib";
import { QUORATE, atStep, explore, openPage } from "./browser.js";

test("a saved page shows the ends of long logs", async (context) => {
  const folder = mkdtempSync(`${tmpdir()}/quorate `);
  context.after(() => rmSync(folder, { recursive: true }));
  const head = "scenario version=1\nsetting servers=3 network=faulty\nelect n1 {n2}\nsettle\n";
  const writes = Array.from({ length: 50 }, (_, n) => `propose n1 r${n + 1}\nsettle\n`);
  writeFileSync(`${folder}/run.txt`, `${head}${writes.join("")}propose n1 r51\nend\n`);
  execFileSync(QUORATE, ["explore", `${folder}/run.txt`, "--html", `${folder}/run.html`]);
  const page = await openPage(`${pathToFileURL(`${folder}/run.html`)}#.9999`);
  const last = (id) => page.locator(`tr[data-key="${id}"] .entry`).last().getAttribute("title");
  assert.match(await last("n1"), /^Entry 52: c51, term 1, only in memory/);
  assert.equal(await last("n2"), "Entry 51: c50, term 1, durable, known to be committed");
  assert.equal(await page.locator('tr[data-key="n3"] .earlier').textContent(), "+40");
});

test("a link with too long a scenario is refused", async () => {
  const { address } = await explore();
  const packed = deflateRawSync(Buffer.alloc(65 << 20, "#")).toString("base64url");
  const page = await openPage(`${address}#${packed}`);
  await page.locator("#problem", { hasText: "more than 64 MiB" }).waitFor();
  await atStep(page, 0, 0);
});
