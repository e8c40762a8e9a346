// Controls that have nothing left to do: the focus after their action, and a click that is refused.

import assert from "node:assert/strict";
import { test } from "node:test";
import { actionsOf, atStep, explore, openPage, perform } from "./browser.js";

test("a second Enter on a pending write or a message does not stop the server", async () => {
  const page = await openPage((await explore()).address);
  await perform(page, "election_timeout n1");
  await atStep(page, 1, 1);

  for (const [action, step] of [["sync n1", 2], ["deliver n1>n2", 3]]) {
    await page.locator(`[data-action^="${action}"]`).focus();
    await page.keyboard.press("Enter");
    await atStep(page, step, step);
    await page.keyboard.press("Enter");
    assert.equal(await page.locator("tr:focus").count(), 1);
  }

  // Commands run in order, so a stop would come before this one.
  await perform(page, "election_timeout n3");
  await atStep(page, 4, 4);
  assert.equal((await actionsOf(page)).at(-1), "election_timeout n3");
});

test("a click on the client without a leader says why nothing happens", async () => {
  const page = await openPage((await explore()).address);
  await page.locator('[data-key="client"]').click();
  await page.locator("#notice", { hasText: "to the leader, and there is none" }).waitFor();
  await atStep(page, 0, 0);
});
