// "Go on until ...": the search for a goal.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { actionsOf, atStep, explore, openPage, perform, QUORATE, stop, stopMajority } from "./browser.js";

const AXE = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

test("a user searches for a goal by keyboard, goes on from there, and cancels a search", async () => {
  const { address } = await explore();
  const page = await openPage(address, { bypassCSP: true });
  const button = page.locator('[data-key="search"]');
  await page.getByLabel("Go on until").selectOption({ label: "a server became leader" });
  await button.focus();
  await page.keyboard.press("Enter");
  await page.locator("#notice", { hasText: "5 actions until a server became leader." }).waitFor();
  await atStep(page, 5, 5);
  await page.locator('[data-key="search"]:focus').waitFor();
  assert.equal(await page.locator(".role.leader").count(), 1);
  const elected = await actionsOf(page);

  // The arrow keys choose a goal, and do not move to another step.
  await page.getByLabel("Go on until").focus();
  await page.keyboard.press("ArrowDown");
  await atStep(page, 5, 5);
  await page.getByLabel("Go on until").selectOption("noop_committed");
  await button.click();
  await page.locator("#notice", { hasText: "until a no-op was committed." }).waitFor();
  assert.deepEqual((await actionsOf(page)).slice(0, 5), elected);
  await page.goBack();
  await atStep(page, 5, 5);

  const last = await stopMajority(page);
  await search(page, "leader_elected");
  await page.locator(".progress", { hasText: "random runs" }).waitFor();
  await page.addScriptTag({ content: AXE });
  const { violations } = await page.evaluate(() => globalThis.axe.run());
  assert.deepEqual(violations.map(({ id }) => id), []);
  await button.click();
  await page.locator("#answer", { hasText: "does not prove" }).waitFor();
  await atStep(page, last, last);
});

test("a search needs no more than 390 pixels, and the user can act meanwhile", async () => {
  const { address } = await explore();
  const page = await openPage(address, { viewport: { width: 390, height: 844 } });
  const last = await stopMajority(page);
  await search(page, "leader_elected");
  await page.locator(".progress", { hasText: "random runs" }).waitFor();
  const excess = await page.evaluate(() =>
    document.documentElement.scrollWidth - document.documentElement.clientWidth);
  assert.equal(excess, 0);
  await perform(page, "election_timeout n1");
  await atStep(page, last + 1, last + 1);
  await page.locator('[data-key="search"]').click();
  await page.locator("#answer", { hasText: "does not prove" }).waitFor();
});

/** The step of Failover in which n1 has stopped, and its links are not cut yet. */
const N1_STOPS = 41;

/** A step of Failover with the caption "n2 is the new leader". */
const N2_LEADS = 52;

const newPage = async () => openPage((await explore()).address);

async function search(page, goal) {
  await page.getByLabel("Go on until").selectOption(goal);
  await page.locator('[data-key="search"]').click();
}

/** The limit of a wait for a search, which the server itself ends after a minute. */
const WHOLE_SEARCH = { timeout: 90_000 };

const found = (page) => page.locator("#notice", { hasText: /actions? until/ }).waitFor(WHOLE_SEARCH);

const answer = (page, hasText) => page.locator("#answer", { hasText }).waitFor();

const roleOf = (page, id) => page.locator(`tr[data-key="${id}"] .role`).textContent();

async function openFailover(page, step) {
  await page.locator('[data-key="stories"]').click();
  await page.locator('[data-story="failover.txt"]').click();
  await page.locator("#introduction", { hasText: "Failover" }).waitFor();
  await page.evaluate((target) => {
    location.hash = `${location.hash.split(".")[0]}.${target}`;
  }, step);
  await atStep(page, step);
}

function scratchFolder(context) {
  const folder = mkdtempSync(join(tmpdir(), "quorate-search-"));
  context.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** Runs each command of the answer as it is printed. Returns their outputs. */
async function runCommands(page, cwd) {
  const commands = await page.locator("#answer code").allTextContents();
  return commands.map((command) => {
    const [program, ...words] = command.split(" ");
    assert.equal(program, "quorate");
    return execFileSync(QUORATE, words, { cwd, encoding: "utf8", stdio: "pipe", timeout: 30_000 });
  });
}

test("a search keeps a server stopped, with or without its cuts", async () => {
  for (const [step, goal] of [[N1_STOPS, "two_candidates"], [N1_STOPS + 4, "crash_lost_term"]]) {
    const page = await newPage();
    await openFailover(page, step);
    assert.equal(await roleOf(page, "n1"), "down");
    await search(page, goal);
    await found(page);
    assert.equal(await roleOf(page, "n1"), "down");
  }
});

test("a search keeps the servers down that a line `calm` names", async () => {
  const page = await newPage();
  const lines = ["scenario version=3", "setting servers=3 network=faulty", "election_timeout n1", "calm down={n1}", "end"];
  await page.locator('input[type="file"]').setInputFiles({
    name: "calm.txt", mimeType: "text/plain", buffer: Buffer.from(`${lines.join("\n")}\n`),
  });
  await atStep(page, 0, 1);
  await page.keyboard.press("End");
  await search(page, "leader_elected");
  await found(page);
  assert.equal(await roleOf(page, "n1"), "down");
  const ofStopped = (await actionsOf(page)).slice(1).filter((action) => /[ >]n1\b(?!>)/.test(action));
  assert.deepEqual(ofStopped, ["crash n1 keep=0"]);
});

test("a search commits no write without a majority, and does not start without a server", async () => {
  const page = await newPage();
  await stopMajority(page);
  const before = await actionsOf(page);
  await search(page, "write_done");
  await page.locator(".progress", { hasText: /\d\d random runs/ }).waitFor();
  await page.locator('[data-key="search"]').click();
  await answer(page, /was interrupted.*the links of n2 and n3 stay cut/);
  assert.deepEqual(await actionsOf(page), before);

  await stop(page, "n1");
  await search(page, "crash_lost_term");
  await answer(page, "Every server is stopped");
});

test("the steps of a search have a caption of their own", async () => {
  const page = await newPage();
  const caption = page.locator("#caption .comment:not(.longest)");
  await openFailover(page, N2_LEADS);
  assert.match(await caption.textContent(), /n2 is the new leader/);
  await search(page, "crash_of_leader");
  await found(page);
  assert.equal(await caption.textContent(), "A search has added step 53. In step 53, a leader crashed.");
});

test("a search pauses Play", async () => {
  const page = await newPage();
  await stopMajority(page);
  await page.locator('[data-key="play"]').click();
  await search(page, "leader_elected");
  assert.equal(await page.locator('[data-key="play"]').textContent(), "Play");
  await page.locator(".progress", { hasText: "random run" }).waitFor();
  await page.locator('[data-key="search"]').click();
});

test("a search offers its result if the user has opened another run", async () => {
  const page = await newPage();
  let release;
  const released = new Promise((resolve) => { release = resolve; });
  await page.route("**/search", (route) => released.then(() => route.continue()));
  await search(page, "leader_elected");
  await openFailover(page, N2_LEADS);
  const story = await actionsOf(page);

  release();
  await page.locator('[data-key="search"]', { hasText: "Search" }).waitFor();
  assert.deepEqual(await actionsOf(page), story);
  await atStep(page, N2_LEADS);

  await page.getByRole("button", { name: "Open that run" }).click();
  await atStep(page, 5, 5);
  await page.goBack();
  await atStep(page, N2_LEADS);
});

test("the answer stays after the time limit, and its commands search further", async (context) => {
  const page = await newPage();
  await page.clock.install();
  // The server's answer after a minute. A test in `search.rs` checks that it sets these fields.
  const json = { state: "ended", is_out_of_time: true, seconds: 60, states: 9, depth: 2, random_runs: 7, number: 1 };
  await page.route("**/search", (route) => route.fulfill({ json }));
  await openFailover(page, N2_LEADS);
  await search(page, "crash_of_leader");
  await answer(page, "ran out of time after 60 s");
  await page.clock.fastForward("10:00");
  await page.keyboard.press("Home");
  await atStep(page, 0);
  await answer(page, "does not prove");

  const folder = scratchFolder(context);
  const [download] = await Promise.all([
    page.waitForEvent("download"),
    page.getByRole("button", { name: "save start.txt" }).click(),
  ]);
  await download.saveAs(join(folder, download.suggestedFilename()));
  const [fromStep, fromNewCluster] = await runCommands(page, folder);
  assert.match(fromStep, /^REACHED: crash_of_leader 1 step after start\.txt/);
  assert.match(fromNewCluster, /^REACHED: crash_of_leader/);

  await page.getByRole("button", { name: "Close the answer" }).click();
  await page.locator("#answer").waitFor({ state: "hidden" });
});

test("a goal that the settings exclude gets its reason and a command at once", async (context) => {
  const page = await newPage();
  const folder = scratchFolder(context);
  const reasons = {
    pre_votes_won: "does not use Pre-Vote",
    pre_vote_refused_for_leader: "does not use Pre-Vote",
    pre_vote_named_later_term: "does not use Pre-Vote",
    pre_votes_requested_again: "does not use Pre-Vote",
    write_busy: "writes wait",
    read_busy: "reads wait",
  };
  for (const [goal, reason] of Object.entries(reasons)) {
    await search(page, goal);
    await answer(page, new RegExp(`has not started.*${reason}.*quorate show ${goal}`));
    const [output] = await runCommands(page, folder);
    assert.match(output, /^REACHED/);
  }

  await page.locator('[data-key="stories"]').click();
  await page.getByRole("button", { name: "3 servers with Pre-Vote" }).click();
  await search(page, "pre_votes_won");
  await found(page);
});

test("a caption goes with the steps that it describes", async () => {
  const page = await newPage();
  await search(page, "leader_elected");
  await found(page);
  assert.equal(await page.locator(".note").last().textContent(), "In step 5, a server became leader.");

  await page.locator('[data-step="2"]').click();
  await page.locator('[data-action^="read "], [data-action^="election_timeout "]').last().click();
  await atStep(page, 3, 3);
  const [download] = await Promise.all([page.waitForEvent("download"), page.locator('[data-key="save"]').click()]);
  for (const text of [await page.locator("#history").textContent(), readFileSync(await download.path(), "utf8")]) {
    assert.match(text, /A search has added steps/);
    assert.doesNotMatch(text, /became leader/);
  }

  await openFailover(page, N2_LEADS);
  await stop(page, "n2");
  assert.match(await page.locator(".about").textContent(), /^About this runThe later steps .* replaced\.$/);
});

test("a search changes the membership in the middle of a run", async () => {
  const page = await newPage();
  await page.locator('[data-key="stories"]').click();
  await page.getByRole("button", { name: "3 servers and 2 new ones" }).click();
  await page.locator('tr[data-key="n5"]').waitFor();
  await perform(page, "election_timeout n1");
  await page.locator('[data-key="settle"]').click();
  await page.locator(".role.leader").waitFor();

  await search(page, { label: "a leader made a learner a voter" });
  await found(page);
  assert.ok((await actionsOf(page)).some((action) => action.startsWith("change ")));
});
