// The picture of the cluster.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { QUORATE, atStep, explore, openPage, scenario } from "./browser.js";
import { openCluster, press } from "./playing.js";

const LAPTOP = { width: 1366, height: 768 };
const PHONE = { width: 390, height: 844 };

const part = (page, key) => page.locator(`#picture [data-key="${key}"]`);
const button = (page, name) => page.locator("#picture").getByRole("button", { name });
const labels = (page, id) => part(page, `node ${id}`).locator("text").allTextContents();

/** Returns whether the middle of each element is on the screen, and neither covered nor clipped. */
const areInView = (locator) => locator.evaluateAll((elements) => elements.map((element) => {
  const { x, y, width, height } = element.getBoundingClientRect();
  return element.contains(document.elementFromPoint(x + width / 2, y + height / 2));
}));

async function openFigure8() {
  const { address } = await explore(scenario("figure_8_overwritten"));
  return openPage(`${address}#.66`, { viewport: LAPTOP });
}

async function openFailover(step, options) {
  const { address } = await explore(scenario("failover"));
  return openPage(`${address}#.${step}`, options);
}

/** Opens the page that a command saves for a file with these lines. */
function openSaved(context, command, lines, options) {
  const folder = mkdtempSync(`${tmpdir()}/quorate `);
  context.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(`${folder}/input.txt`, `${lines.join("\n")}\n`);
  spawnSync(QUORATE, [...command, `${folder}/input.txt`, "--html", `${folder}/page.html`]);
  return openPage(pathToFileURL(`${folder}/page.html`).href, options);
}

/** Presses a key. Returns the distances of a moving vote from n2: at first, midway and at last. */
const distancesOfVote = (page, key) => page.evaluate((key) => {
  document.body.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true }));
  const vote = document.querySelector('.moving [data-message="n3>n2@2 VoteGranted"]');
  if (!vote) return [];
  const receiver = document.querySelector('[data-key="node n2"] .node').getCTM();
  const [animation] = vote.getAnimations();
  const { delay, duration } = animation.effect.getTiming();
  return [0, 0.5, 1].map((progress) => {
    animation.currentTime = delay + progress * duration;
    const { e, f } = new DOMMatrix(getComputedStyle(vote).transform);
    return Math.round(Math.hypot(e - receiver.e, f - receiver.f));
  });
}, key);

test("a laptop shows the picture and three logs throughout a failover", async () => {
  const page = await openFailover(0, { viewport: LAPTOP });
  const steps = await page.evaluate(() => Array.from({ length: 74 }, () => {
    document.body.dispatchEvent(new KeyboardEvent("keydown", { key: "ArrowRight", bubbles: true }));
    const view = document.getElementById("cluster").getBoundingClientRect();
    const boxes = [...document.querySelectorAll("#picture, .servers .entry")].map((one) => one.getBoundingClientRect());
    return boxes.every(({ top, bottom }) => top >= view.top && bottom <= view.bottom);
  }));
  await atStep(page, 74);
  assert.equal(steps.indexOf(false), -1);
});

test("a vote travels to its candidate, and back, unless motion is reduced", async () => {
  const page = await openFailover(45, { reducedMotion: "no-preference" });
  const picture = await page.locator("#picture").innerHTML();
  assert.deepEqual(await labels(page, "n1"), ["n1", "down", "term 1"]);
  assert.deepEqual(await labels(page, "n2"), ["n2", "candidate", "term 2"]);
  assert.equal(await page.locator('.packets [data-message*="VoteGranted"] circle').count(), 1);

  const [first, midway, last] = await distancesOfVote(page, "ArrowRight");
  assert.ok(first > midway && midway > last && last < 20, `${[first, midway, last]}`);
  assert.deepEqual(await labels(page, "n2"), ["n2", "leader", "term 2"]);
  assert.equal(await page.locator('.packets [data-message^="n2>n3"]:has(rect)').textContent(), "noop");

  assert.deepEqual(await distancesOfVote(page, "ArrowLeft"), [last, midway, first]);
  await page.waitForFunction((expected) => document.getElementById("picture").innerHTML === expected, picture);

  await page.emulateMedia({ reducedMotion: "reduce" });
  assert.deepEqual(await distancesOfVote(page, "ArrowRight"), []);
  await atStep(page, 46);
});

test("during Play, a ring runs down on the server that times out next", async () => {
  const page = await openFailover(41, { reducedMotion: "no-preference" });
  const ring = page.locator("#picture .timer");
  const animations = () => ring.evaluate((circle) => circle.getAnimations().length);
  assert.equal(await ring.count(), 0);
  await page.clock.install({ time: 0 });
  await page.clock.pauseAt(60_000);
  await page.keyboard.press("Space");
  assert.equal(await ring.getAttribute("data-server"), "n2");
  assert.equal(await animations(), 1);
  await page.emulateMedia({ reducedMotion: "reduce" });
  assert.equal(await animations(), 0);
  await page.clock.runFor(1500);
  await button(page, "n2 (candidate").waitFor();
  assert.equal(await ring.count(), 0);
});

test("the pointer and the keyboard stop, start, cut, heal and write", async () => {
  const page = await openCluster("servers=3 network=faulty", ["settle", "cut n3>n2"]);
  const cuts = () => page.locator(".network span").nth(1).textContent();
  await button(page, "Cut the link between n1 and n2").click();
  await button(page, "Heal the link between n1 and n2 (cut)").waitFor();
  assert.equal(await cuts(), "cut: n1 → n2, n2 → n1, n3 → n2");
  assert.equal(await page.locator(".cut-mark").count(), 2);
  await page.keyboard.press("Enter");
  await button(page, "Cut the link between n1 and n2").waitFor();
  assert.equal(await cuts(), "cut: n3 → n2");
  await button(page, "Heal the link between n2 and n3 (cut from n3 to n2)").click();

  await button(page, "Cut the link between n2 and n3").waitFor();
  await page.keyboard.press("Tab");
  await page.keyboard.press("Tab");
  await page.keyboard.press("Space");
  await button(page, "Start n2 (down").waitFor();
  assert.equal(await page.locator('[data-key="play"]').textContent(), "Play");
  assert.equal(await button(page, "the link").count(), 1);
  await button(page, "Start n2").click();
  await button(page, "Stop n2").waitFor();
  assert.equal(await cuts(), "all connections work");

  await button(page, "Send a write").click();
  await part(page, "client").getByText("waiting").waitFor();
  await press(page, "Settle");
  await page.locator(".step", { hasText: "commit 2" }).click();
  await part(page, "client").getByText("written").waitFor();
});

test("a link counts the messages that do not fit on it", async () => {
  const writes = Array.from({ length: 9 }, (_, place) => `propose n1 r${place + 1}`);
  const page = await openCluster("servers=3 network=faulty", ["settle", ...writes]);
  const packets = page.locator('.packets [data-message^="n1>n2"]');
  assert.equal(await packets.count() + Number(await packets.locator(".more").textContent()), 9);
});

test("a dot counts the other old messages on its link", async () => {
  const requests = Array(3).fill(["election_timeout n2", "sync n2 1"]).flat();
  const page = await openCluster("servers=4 voters=3 network=faulty", ["settle", ...requests, "election_timeout n2"]);
  const dot = page.locator('.packets [data-message^="n2>n3"]:not(:has(.symbol))');
  assert.equal(await dot.textContent(), "+2");
});

test("the hint mentions links only if they can be cut", async () => {
  for (const network of ["faulty", "facts"]) {
    const page = await openCluster(`servers=3 network=${network}`);
    const hint = await page.locator("#symbols p").textContent();
    assert.equal(hint.includes("a link"), network === "faulty", hint);
  }
});

test("the caption stays in view while a user scrolls and steps", async () => {
  const page = await openFigure8();
  const lines = page.locator("#caption p:not(.longest)");
  for (const viewport of [LAPTOP, { width: 1024, height: 520 }, PHONE]) {
    await page.setViewportSize(viewport);
    await page.locator("#details").scrollIntoViewIfNeeded();
    assert.deepEqual(await areInView(lines), [true, true], `${viewport.width}`);
    await page.locator("#next button").click();
    assert.deepEqual(await areInView(lines), [true, true], `${viewport.width}`);
    assert.deepEqual(await areInView(page.locator(".acting .name")), [true], `${viewport.width}`);
  }
});

test("five playing servers show their facts, and keep their messages accessible", async () => {
  const page = await openFigure8();
  await page.clock.install({ time: 0 });
  await page.clock.pauseAt(60_000);
  await page.keyboard.press("Space");
  assert.deepEqual(await areInView(page.locator(".playing .facts")), Array(5).fill(true));
  assert.ok(!(await areInView(page.locator(".servers .entry"))).includes(false));

  const message = page.locator(".messages").getByRole("button").first();
  assert.deepEqual(await areInView(message), [false]);
  await message.focus();
  assert.deepEqual(await areInView(message), [true]);
});

test("a saved page shows who is down in a calm network, and has no buttons", async (context) => {
  const lines = ["scenario version=3", "setting servers=3 network=faulty", "calm down={n2}", "end"];
  const page = await openSaved(context, ["explore"], lines);
  assert.deepEqual(await labels(page, "n2"), ["n2", "down", "term 0"]);
  assert.equal(await page.locator("#picture").getByRole("button").count(), 0);
});

test("the eight members of a trace fit a phone, and their names stay text", async (context) => {
  const voters = ["<b>x", '"]', ...[1, 2, 3, 4, 5].map((host) => `10.0.0.${host}:7000`)];
  const header = { format: "raft-trace", version: 2, changes: "append", voters, learners: ["h"] };
  const event = { server: "<b>x", event: "state", term: 1, vote: "<b>x", role: "candidate", commit: 0 };
  const outsider = { server: "a", event: "state", term: 0, vote: null, role: "follower", commit: 0 };
  const lines = [header, event, outsider].map((line) => JSON.stringify(line));
  const page = await openSaved(context, ["audit", "--trace"], lines, { viewport: PHONE });
  await page.keyboard.press("End");
  assert.deepEqual(await labels(page, "<b>x"), ["<b>x", "candidate", "term 1"]);
  assert.deepEqual(await labels(page, "h"), ["h", "learner", "term 0"]);
  assert.equal(new Set(await page.locator(".node text:first-of-type").allTextContents()).size, 8);
  assert.equal(await page.locator("#picture .more").textContent(), "1 more in the table");

  const boxes = await page.locator(".node > circle")
    .evaluateAll((circles) => circles.map((circle) => circle.getBoundingClientRect().toJSON()));
  for (const box of boxes) {
    assert.ok(box.left >= 0 && box.right <= PHONE.width && box.width >= 44, JSON.stringify(box));
    assert.deepEqual(boxes.filter(({ x, y }) => Math.hypot(x - box.x, y - box.y) < box.width), [box]);
  }
});
