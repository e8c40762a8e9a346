// Steps and checks for the tests of Play, with the server and with WebAssembly.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { QUORATE, explore, openPage } from "./browser.js";

/** The limit of a wait for dozens of steps, which a busy machine plays slowly. */
const MANY_STEPS = { timeout: 120_000 };

/** Opens the last step of a run in which n1 is elected, with these settings and further lines. */
export async function openCluster(setting, lines = []) {
  const page = await openPage((await explore()).address);
  const text = ["scenario version=1", `setting ${setting}`, "elect n1 {n2}", ...lines, "end"].join("\n");
  await page.locator('input[type="file"]').setInputFiles({
    name: "run.txt", mimeType: "text/plain", buffer: Buffer.from(text),
  });
  await page.locator(".step").nth(1).waitFor();
  await page.keyboard.press("End");
  return page;
}

/** Starts to play at the highest speed. */
export async function play(page) {
  await page.getByLabel("Speed").selectOption("8");
  await page.getByRole("button", { name: "Play", exact: true }).click();
}

/** Waits for a caption. */
export const caption = (page, text) =>
  page.locator("#caption .comment:not(.longest)", { hasText: text }).waitFor(MANY_STEPS);

/** Clicks a button such as "Stop n1". */
export const press = (page, name) => page.getByRole("button", { name, exact: true }).click();

/** Returns the roles of all servers. */
export const roles = (page) => page.locator(".servers .role").allTextContents();

/** Waits until a server knows that a command is committed. */
export const committed = (page, id, command) =>
  page.locator(`tr[data-key="${id}"] .entry.committed`, { hasText: command }).waitFor(MANY_STEPS);

/** Plays an empty run, writes, stops the leader and waits for its successor. Replays that run. */
export async function failOver(page) {
  await play(page);
  await caption(page, "stable. n1 leads term 1");
  await page.locator('[data-action="propose n1 r1"]').click();
  await committed(page, "n3", "c1");
  await press(page, "Stop n1");
  await caption(page, "stable. n2 leads term 2");
  assert.deepEqual(await roles(page), ["down", "leader", "follower"]);

  await page.locator('[data-action="propose n2 r2"]').click();
  await committed(page, "n3", "c2");
  assert.equal(await page.locator('tr[data-key="n1"] .entry', { hasText: "c2" }).count(), 0);
  await press(page, "Start n1");
  await committed(page, "n1", "c2");
  await caption(page, "stable. n2 leads term 2");

  const [download] = await Promise.all([page.waitForEvent("download"), press(page, "Save")]);
  const output = execFileSync(QUORATE, ["replay", await download.path()], { encoding: "utf8" });
  assert.match(output, /n1 +follower +2 +\[1:noop\] +\[1:c1\] +\[2:noop\] +\[2:c2\]/);
  assert.match(output, /^HOLDS/m);

  const afterStart = output.split("n1 starts again")[1];
  assert.match(afterStart, /n1 has rejected.*AppendRejected.*2:noop,2:c2/s);
  assert.doesNotMatch(afterStart, /Vote/);
}
