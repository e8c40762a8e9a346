// Bad input and lost connections. The page says what is wrong and keeps its last good state.

import assert from "node:assert/strict";
import { test } from "node:test";
import { actionsOf, atStep, explore, openPage, perform } from "./browser.js";

/** Opens a link to a scenario in a page that already shows a run. */
async function openLink(page, text) {
  await page.evaluate(async (scenario) => {
    const { pack } = await import("quorate/link");
    location.hash = await pack(scenario);
  }, text);
}

const problem = async (page, text) => page.locator("#problem", { hasText: text }).waitFor();

test("bad links keep the last good state", async () => {
  const { address } = await explore();
  const page = await openPage(address, { expected: /status of 400/ });
  await perform(page, "election_timeout n2");
  await atStep(page, 1, 1);
  const good = page.url();
  await openLink(page, "scenario version=2\nsetting servers=3 network=faulty\nend\n");
  await problem(page, /line 1: .*version=2/);
  await openLink(page, "scenario version=1\nsetting servers=3 network=faulty\nsync n1 1\nend\n");
  await problem(page, /line 3: .*sync n1 1/);
  await page.evaluate(() => { location.hash = "damaged"; });
  await problem(page, /damaged/);
  assert.deepEqual(await actionsOf(page), ["election_timeout n2"]);
  assert.equal(page.url(), good);
  await perform(page, "sync n2 1");
  await atStep(page, 2, 2);
  assert.equal(await page.locator("#problem").textContent(), "");
  const other = await openPage(`${address}#damaged`);
  await problem(other, /damaged/);
  await atStep(other, 0, 0);
});

test("a file that is no scenario is rejected", async () => {
  const { address } = await explore();
  const page = await openPage(address, { expected: /status of 400/ });
  await page.locator('input[type="file"]').setInputFiles({
    name: "notes.txt", mimeType: "text/plain", buffer: Buffer.from("a shopping list\n"),
  });
  await problem(page, /line 1: a shopping list/);
  await atStep(page, 0, 0);
});

test("the page stays when the server ends", async () => {
  const { address, child } = await explore();
  const page = await openPage(address, { expected: /ERR_CONNECTION/ });
  await perform(page, "election_timeout n1");
  await atStep(page, 1, 1);
  child.kill();
  await new Promise((resolve) => { child.once("exit", resolve); });
  await perform(page, "sync n1 1");
  await problem(page, /no longer answers/);
  await page.keyboard.press("Home");
  await atStep(page, 0, 1);
});

test("Back keeps an entry of the history that it cannot open without the server", async () => {
  const { address, child } = await explore();
  const page = await openPage(address, { expected: /ERR_CONNECTION/ });
  await perform(page, "election_timeout n1");
  await page.waitForURL(/#.+\.1$/);
  const earlier = page.url();
  await perform(page, "sync n1 1");
  await page.waitForURL(/#.+\.2$/);
  child.kill();
  await new Promise((resolve) => { child.once("exit", resolve); });

  await page.goBack();
  await problem(page, /no longer answers/);
  await page.keyboard.press("Home");
  await atStep(page, 0, 2);
  // Like a move, this writes the address, but without a delay.
  await page.locator('[data-key="link"]').click();
  await page.locator("#notice", { hasText: /cop/ }).waitFor();
  assert.equal(await page.evaluate(() => location.href), earlier);

  await page.goForward();
  await atStep(page, 2, 2);
  await page.keyboard.press("Home");
  await page.waitForURL(/#.+\.0$/);
});

test("a file is decoded as on the command line", async () => {
  const { address } = await explore();
  const page = await openPage(address);
  const open = (name, buffer) =>
    page.locator('input[type="file"]').setInputFiles({ name, mimeType: "text/plain", buffer });
  await open("picture.png", Buffer.from("89504e470d0a1a0a", "hex"));
  await problem(page, /^picture\.png is not a text file/);
  await open("zeros", Buffer.alloc(64));
  await problem(page, /^zeros is not a text file/);

  const text = (title) => `\ufeff# ${title}\r\nscenario version=1\r\nsetting servers=2 network=faulty\r\nend\r\n`;
  const files = {
    "UTF-8 é": Buffer.from(text("UTF-8 é")),
    "UTF-16LE é": Buffer.from(text("UTF-16LE é"), "utf16le"),
    "UTF-16BE é": Buffer.from(text("UTF-16BE é"), "utf16le").swap16(),
  };
  for (const [title, buffer] of Object.entries(files)) {
    await open("run.txt", buffer);
    await page.locator("h1", { hasText: title }).waitFor();
  }
});
