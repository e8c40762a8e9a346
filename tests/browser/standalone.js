// The page that contains the core in WebAssembly, opened from a file.
//
// QUORATE_PAGE names the page, QUORATE the program with the native core.

import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath, pathToFileURL } from "node:url";
import { actionsOf, atStep, explore, openPage, perform, stopMajority } from "./browser.js";
import { failOver } from "./playing.js";

const PAGE = pathToFileURL(process.env.QUORATE_PAGE
  ?? fileURLToPath(new URL("../../target/page/index.html", import.meta.url))).href;

/** Runs all stories of a page. Returns the runs. */
const runStories = (page) => page.evaluate(async () => {
  const { ask } = await import("quorate/core");
  const { stories } = JSON.parse(document.getElementById("data").textContent);
  const runs = [];
  for (const { text } of stories) runs.push(await ask("steps", "POST", text));
  return runs;
});

test("the core in the page is the native one", async () => {
  const { address } = await explore();
  const expected = await runStories(await openPage(address));
  const found = await runStories(await openPage(PAGE));
  assert.ok(found.length > 25);
  assert.deepEqual(found, expected);
});

test("a user stops the leader during Play, without a server", async () => {
  await failOver(await openPage(PAGE));
});

test("a user steps, searches and makes mistakes without a server", async () => {
  const page = await openPage(PAGE);
  await perform(page, "election_timeout n2");
  await atStep(page, 1, 1);
  await page.getByLabel("Go on until").selectOption({ label: "a server became leader" });
  await page.locator('[data-key="search"]').click();
  await page.locator("#notice", { hasText: "until a server became leader." }).waitFor();
  assert.ok((await actionsOf(page)).length > 3);
  await page.reload();
  await page.locator(".role.leader").waitFor();

  await stopMajority(page);
  await page.getByLabel("Go on until").selectOption("leader_elected");
  await page.locator('[data-key="search"]').click();
  await page.locator(".progress", { hasText: "random run" }).waitFor();
  await page.locator('[data-key="search"]').click();
  await page.locator("#answer", { hasText: "does not prove" }).waitFor();

  await page.locator('input[type="file"]').setInputFiles({
    name: "notes.txt", mimeType: "text/plain", buffer: Buffer.from("a shopping list\n"),
  });
  await page.locator("#problem", { hasText: "line 1: a shopping list" }).waitFor();
});
