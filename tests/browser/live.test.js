// The page of live servers, with a real cluster.

import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { after, test } from "node:test";
import { createConnection } from "node:net";
import { atStep, explore, openPage, QUORATE } from "./browser.js";

const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

const clusters = new Set();
after(() => clusters.forEach((cluster) => cluster.kill("SIGINT")));

/** Starts a cluster. Returns the address of its page and the ports of its clients. */
async function startCluster() {
  const cluster = spawn(QUORATE, ["cluster"], { stdio: ["ignore", "pipe", "inherit"] });
  clusters.add(cluster);
  let text = "";
  for await (const output of cluster.stdout) {
    text += output;
    const address = /watch: (http:\S+)/.exec(text)?.[1];
    const ports = [...text.matchAll(/redis-cli -p (\d+)\n/g)].map(([, port]) => Number(port));
    if (address) return { address, ports, cluster };
  }
  throw new Error(`the cluster has ended: ${text}`);
}

/** Sends commands to a server, and waits for their replies. */
async function send(port, commands) {
  const socket = createConnection(port, "127.0.0.1");
  const reply = new Promise((resolve, reject) => {
    let text = "";
    socket.on("data", (data) => {
      text += data;
      if (text.split("\r\n").length > commands.length) resolve(text);
    });
    socket.on("error", reject);
  });
  socket.write(commands.map((command) => `${command}\r\n`).join(""));
  assert.match(await reply, /^(\+OK\r\n)+$/);
  socket.end();
}

const row = (page, id) => page.locator(`tr[data-key="${id}"]`);

/** Returns the process of a server. */
function processOf(cluster, id) {
  return new Promise((resolve, reject) => {
    execFile("pgrep", ["-P", String(cluster.pid), "-f", `${id}.toml`], (error, output) =>
      (error ? reject(error) : resolve(Number(output))));
  });
}

test("a user watches a cluster, kills its leader, and goes on from there", async () => {
  const { address, ports, cluster } = await startCluster();
  const page = await openPage(address, { bypassCSP: true });
  await page.locator("#verdict", { hasText: /^n\d leads in term \d+$/ }).waitFor();
  await send(ports[0], ["SET a 1", "SET a 2", "SET a 3"]);
  await row(page, "n1").locator(".entry.committed", { hasText: "write" }).nth(2).waitFor();
  await page.addScriptTag({ content: AXE });
  const { violations } = await page.evaluate(() => globalThis.axe.run());
  assert.deepEqual(violations.map(({ id }) => id), []);

  // The audit keeps the machine busy, which can cause an election.
  const leader = await page.locator("tr.leader .id").textContent();
  process.kill(await processOf(cluster, leader), "SIGKILL");
  await page.locator("#verdict", { hasText: "1 server does not answer" }).waitFor();
  await row(page, leader).locator(".role.down").waitFor();
  // The last known state stays.
  assert.ok(await row(page, leader).locator(".entry").count() >= 4);
  await page.locator("#verdict", { hasText: /^n\d leads in term \d+ · 1 server/ }).waitFor();
  const next = await page.locator("tr.leader .id").textContent();
  assert.notEqual(next, leader);
  await page.locator(".step", { hasText: `${leader} does not answer` }).waitFor();

  const opened = page.waitForEvent("popup");
  await page.locator('[data-key="open"]').click();
  const run = await opened;
  await run.locator("h1", { hasText: "The state of a live cluster" }).waitFor();
  await atStep(run, 0, 0);
  assert.equal(await run.locator("tr:has(.role.leader) .id").textContent(), next);
  await run.locator(`[data-action^="propose ${next} "]`).click();
  await atStep(run, 1, 1);
  await run.locator('[data-key="settle"]').click();
  await run.locator(".step").nth(5).waitFor({ state: "attached" });
  await run.locator("#verdict", { hasText: "All" }).waitFor();
});

test("a server that is down has a reason, and 390 pixels are enough", async () => {
  const { address } = await explore("http://127.0.0.1:1");
  const page = await openPage(address, { viewport: { width: 390, height: 844 } });
  await page.locator(".facts", { hasText: "Connection refused" }).waitFor();
  await page.locator("#verdict", { hasText: "No server leads · 1 server does not answer" }).waitFor();
  const excess = await page.evaluate(() =>
    document.documentElement.scrollWidth - document.documentElement.clientWidth);
  assert.equal(excess, 0);
  await page.locator('[data-key="open"]').click();
  await page.locator("#problem", { hasText: "No server has answered yet." }).waitFor();
});

test("the progress of a snapshot is shown", async () => {
  const snapshot = { next_bytes: 12_345_678, next_total_bytes: 95_000_000, next_from: "n2" };
  const status = {
    server: "n1", role: "follower", term: 3, vote: null, leader: "n2",
    last_index: 0, durable_index: 0, commit_index: 0, last_applied: 0, log_terms: [], peers: [],
    cluster: { index: 0, voters: ["n1", "n2"], outgoing: [], learners: [], servers: [] },
    disk: { syncs: 1 }, snapshot,
  };
  const server = createServer((_, response) => response.end(JSON.stringify(status)));
  await new Promise((resolve) => { server.listen(0, "127.0.0.1", resolve); });
  after(() => server.close());
  const { address } = await explore(`http://127.0.0.1:${server.address().port}`);
  const page = await openPage(address);
  const shown = (text) => row(page, "n1").locator(".facts", { hasText: text }).waitFor();
  await shown("receives a snapshot from n2: 12.3 of 95 MB");
  Object.assign(snapshot, { next_total_bytes: null, next_from: null });
  await shown("saves a snapshot: 12.3 MB");
  snapshot.next_bytes = null;
  await row(page, "n1").locator(".facts", { hasNotText: "snapshot" }).waitFor();
});
