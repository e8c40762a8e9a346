// Accessibility, small screens and long runs.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { test } from "node:test";
import { atStep, explore, openPage, perform, scenario } from "./browser.js";

const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

async function violations(page) {
  const results = await page.evaluate(() => globalThis.axe.run());
  return results.violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => `${id}: ${html}`));
}

test("axe finds nothing in light and dark mode", async () => {
  const { address } = await explore(scenario("figure_8_overwritten"));
  for (const colorScheme of ["light", "dark"]) {
    const page = await openPage(`${address}#.78`, { colorScheme, bypassCSP: true });
    await page.addScriptTag({ content: AXE });
    assert.deepEqual(await violations(page), [], colorScheme);
    await perform(page, "wipe n2");
    await page.locator("#verdict .violation").first().waitFor();
    await page.locator('[data-key="stories"]').click();
    assert.deepEqual(await violations(page), [], `${colorScheme}, with a violation and a menu`);
  }
});

test("the page fits a width of 390 pixels", async () => {
  const { address } = await explore(scenario("figure_8_overwritten"));
  const page = await openPage(`${address}#.78`, { viewport: { width: 390, height: 844 } });
  const sizes = await page.evaluate(() => ["#cluster", "#servers", "#history .scroller", "html"].map((name) => {
    const element = document.querySelector(name);
    return [name, element.scrollWidth - element.clientWidth];
  }));
  assert.deepEqual(sizes.filter(([, excess]) => excess > 0), []);
  await page.locator(".step[aria-current]").click();
  await page.locator('[data-action="election_timeout n2"]').click();
  await atStep(page, 79, 79);
});

test("a phone shows the next action", async () => {
  const { address } = await explore();
  const page = await openPage(address, { viewport: { width: 390, height: 844 }, hasTouch: true });
  const isOnScreen = (selector) => page.locator(selector).evaluate((button) => {
    const { x, y, width, height } = button.getBoundingClientRect();
    return button.contains(document.elementFromPoint(x + width / 2, y + height / 2));
  });
  assert.ok(await isOnScreen('[data-key="Figure 8"]'));
  for (const [done, action] of ["election_timeout n1", "sync n1 1", "deliver n1>n2"].entries()) {
    assert.ok(await isOnScreen(`[data-action^="${action}"]`), action);
    assert.ok(await isOnScreen(`#next [title^="${action}"]`), action);
    await page.locator("#next button").tap();
    await atStep(page, done + 1, done + 1);
  }
  await page.locator('[data-key="First step"]').tap();
  await page.locator("#next button", { hasText: "Next: n1 election timeout" }).tap();
  await atStep(page, 1, 3);
});

test("a move in a long run redraws only the current step", async (context) => {
  const { address } = await explore();
  const page = await openPage(address);
  const requests = Array.from({ length: 90 }, (_, place) => [`propose n1 r${place + 1}`, "settle"]);
  const text = ["scenario version=1", "setting servers=3 network=faulty", "elect n1 {n2}", "settle",
    ...requests.flat(), "end", ""].join("\n");
  await page.locator('input[type="file"]').setInputFiles({
    name: "long.txt", mimeType: "text/plain", buffer: Buffer.from(text),
  });
  await page.locator(".step").nth(1000).waitFor({ state: "attached" });
  const { added, times } = await page.evaluate(async () => {
    const press = (key) =>
      document.body.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true }));
    press("End");
    const observer = new MutationObserver(() => {});
    observer.observe(document.getElementById("history"), { childList: true, subtree: true });
    const times = Array.from({ length: 20 }, () => {
      const start = performance.now();
      press("ArrowLeft");
      document.body.getBoundingClientRect();
      return performance.now() - start;
    });
    const added = observer.takeRecords().map((record) => record.addedNodes.length);
    return { added: added.reduce((sum, count) => sum + count, 0), times };
  });
  const median = times.sort((a, b) => a - b)[10];
  context.diagnostic(`a move takes ${median.toFixed(1)} ms`);
  assert.ok(added < 200, `20 moves have added ${added} nodes to the history`);
});
