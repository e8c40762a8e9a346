// The page knows no protocol. What it has never heard of appears in its notation.

import assert from "node:assert/strict";
import { test } from "node:test";
import { atStep, explore, openPage, perform } from "./browser.js";

/** Adds a new role, action, message and entry to the last frame of a run. */
function extend(run) {
  const frame = run.frames.at(-1);
  const server = frame.servers[0];
  server.role = "witness";
  server.can.push("pause n1 4");
  server.log.push({ term: 1, what: "barrier" });
  frame.can.push("delay n1>n2 3");
  frame.messages.push({
    from: "n2", to: "n1", term: 1, kind: "RequestEntries", rest: "first=4", count: 1,
    can: ["deliver", "corrupt"],
  });
  return run;
}

test("new kinds of actions, roles, messages and entries are shown", async () => {
  const { address } = await explore();
  const page = await openPage(address);
  await page.route("**/steps", async (route) => {
    // The page also accepts whole frames.
    const response = await route.fetch({ url: `${address}/run` });
    await route.fulfill({ response, json: extend(await response.json()) });
  });
  await perform(page, "election_timeout n1");
  await atStep(page, 1, 1);
  const row = page.locator('tr[data-key="n1"]');
  assert.equal(await row.locator(".role").textContent(), "witness");
  await row.locator(".entry", { hasText: "barrier" }).waitFor();
  await row.locator(".message-box", { hasText: "RequestEntries first=4" }).waitFor();
  const offered = await page.locator("[data-action]").evaluateAll((buttons) =>
    buttons.map((button) => button.dataset.action));
  const message = "n2>n1@1 RequestEntries first=4";
  const expected = ["pause n1 4", "delay n1>n2 3", `deliver ${message}`, `corrupt ${message}`];
  assert.deepEqual(expected.filter((action) => !offered.includes(action)), []);
});
