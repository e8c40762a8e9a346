// A real Chromium on the page of a real `quorate explore`.
//
// QUORATE names the program, CHROMIUM the browser.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { resolve } from "node:path";
import { after, before } from "node:test";
import { fileURLToPath } from "node:url";
import { chromium } from "playwright-core";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
export const QUORATE = resolve(process.env.QUORATE ?? `${ROOT}target/release/quorate`);

/** Keeps Chromium from calling its maker. */
const QUIET = ["quic", "background-networking", "component-update", "sync"];

const children = new Set();
let browser;

before(async () => {
  browser = await chromium.launch({
    executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium",
    args: QUIET.map((service) => `--disable-${service}`),
  });
});

after(async () => {
  await browser?.close();
  for (const child of children) child.kill();
});

/** Returns the path of a scenario of the tests. */
export const scenario = (name) => `${ROOT}tests/scenarios/${name}.txt`;

/** Starts `quorate explore`. Returns the process and the address of its page. */
export async function explore(...files) {
  const child = spawn(QUORATE, ["explore", "--port", "0", ...files], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  children.add(child);
  for await (const output of child.stdout) {
    const address = /http:\S+/.exec(output)?.[0];
    assert.ok(address, `expected an address: ${output}`);
    return { child, address };
  }
  throw new Error("quorate explore has printed no address");
}

/**
 * Opens a page. Every error in its console fails the test, unless `expected` matches it.
 */
export async function openPage(address, { expected, ready = ".servers", ...options } = {}) {
  const context = await browser.newContext({
    viewport: { width: 1440, height: 900 },
    reducedMotion: "reduce",
    ...options,
  });
  const page = await context.newPage();
  page.on("pageerror", (error) => assert.fail(error));
  page.on("console", (message) => {
    if (message.type() === "error" && !expected?.test(message.text())) assert.fail(message.text());
  });
  await page.goto(address);
  await page.waitForSelector(ready);
  return page;
}

/** Waits until the page shows a step, and the number of steps if it is given. */
export async function atStep(page, step, last) {
  const text = last === undefined ? new RegExp(`^${step} /`) : `${step} / ${last}`;
  await page.locator("#moves output", { hasText: text }).waitFor();
}

/** Clicks the button of an action, also in a closed menu. */
export async function perform(page, action) {
  await page.locator(`[data-action="${action}"]`).first().evaluate((button) => button.click());
}

/** Returns the actions of the run. */
export const actionsOf = (page) =>
  page.locator(".step[title]").evaluateAll((steps) => steps.map((step) => step.title));

/** Stops a server, and waits until the page shows it. */
export async function stop(page, id) {
  await page.getByRole("button", { name: `Stop ${id}`, exact: true }).click();
  await page.locator(`tr[data-key="${id}"] .role.down`).waitFor();
}

/**
 * Stops n2 and n3. Of three servers, none can then be elected, so a search for a leader runs until
 * it is cancelled. Returns the number of steps.
 */
export async function stopMajority(page) {
  await stop(page, "n2");
  await stop(page, "n3");
  return (await actionsOf(page)).length;
}
