// The captions of all stories, beside the frames with which the page shows them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { explore, openPage } from "./browser.js";

/** Runs in the page. Returns each story, with the caption and the servers of each step. */
async function showStories() {
  const { ask } = await import("quorate/core");
  const { Player } = await import("quorate/player");
  const { prepare } = await import("quorate/run");
  const view = { picture: { showTimer() {} } };
  const player = new Player(view);

  const shown = [];
  for (const { file, text } of JSON.parse(document.getElementById("data").textContent).stories) {
    view.run = prepare(await ask("steps", "POST", text));
    const steps = view.run.frames.map(({ action, note, servers }, step) => {
      view.step = step;
      player.update();
      const caption = player.caption.comment.textContent;
      const states = servers.map(({ id, role, term, writes }) => [id, { role, term, writes: writes.length }]);
      return { where: `${file}, step ${step}: ${caption}`, action, note, caption, servers: Object.fromEntries(states) };
    });
    shown.push({ file, text, introduction: view.run.about.slice(1).join(" "), steps: steps.slice(1) });
  }
  return JSON.stringify(shown);
}

let loading;

/** Returns all stories, which are loaded once. */
async function allStories() {
  loading ??= explore().then(({ address }) => openPage(address)).then((page) => page.evaluate(showStories));
  return JSON.parse(await loading);
}

const hasCaptions = ({ steps }) => steps.some(({ note }) => note);
const captionedStories = async () => (await allStories()).filter(hasCaptions);
const leads = ({ role, term }, claimedTerm) => role === "leader" && term === Number(claimedTerm);

/** Phrases about a moment, and what each claims about the servers. */
const CLAIMS = [
  [/no leader\./g, (servers) => Object.values(servers).every(({ role }) => role !== "leader")],
  [/(n\d) is the (?:new )?leader/g, (servers, id) => servers[id].role === "leader"],
  [/(n\d) leads term (\d)/g, (servers, id, term) => leads(servers[id], term)],
  [/write of (n\d) is pending/g, (servers, id) => servers[id].writes > 0],
  [/(n\d) stops\./g, (servers, id) => servers[id].role === "down"],
  [/(n\d) (?:starts again|crashes and restarts)/g, (servers, id) => servers[id].role !== "down"],
];

test("each step of a story shows a caption, or else the introduction", async () => {
  for (const { file, steps, introduction } of await allStories()) {
    assert.ok(introduction, file);
    let expected = `About this run: ${introduction}`;
    for (const { note, caption, where } of steps) {
      expected = note ?? expected;
      assert.equal(caption, expected, where);
    }
  }
});

test("the stories of the first screen and of the guide have captions from their first step", async () => {
  const stories = await allStories();
  const names = ["failover", "figure_8_overwritten", "figure_8_committed", "split_vote", "wiped_disk",
    "leader_cut_off", "log_repair"];
  for (const name of names) assert.ok(stories.find(({ file }) => file === `${name}.txt`).steps[0].note, name);
});

test("no caption belongs to a line without an action, which would show it late", async () => {
  for (const { file, text } of await allStories()) {
    assert.doesNotMatch(text, /^#.*\n\s*(expect|end)\b|^expect .*#/m, file);
  }
});

test("a claim about a moment holds for as long as its caption shows", async () => {
  const steps = (await captionedStories()).flatMap((story) => story.steps);
  for (const [phrase, holds] of CLAIMS) {
    assert.ok(steps.some(({ caption }) => caption.match(phrase)), `no caption matches ${phrase}`);
    for (const { caption, servers, where } of steps) {
      for (const [, ...parts] of caption.matchAll(phrase)) assert.ok(holds(servers, ...parts), where);
    }
  }
});

test("each crash has a caption that says whether the server stays down", async () => {
  for (const { action, note, where } of (await captionedStories()).flatMap((story) => story.steps)) {
    const [verb, id] = action.split(" ");
    if (verb === "crash") assert.match(note ?? "", new RegExp(`${id} (stops\\.|crashes and restarts)`), where);
  }
});

test("a server becomes leader only under a caption that names it and its term", async () => {
  for (const { steps } of await captionedStories()) {
    for (const [previous, { servers, caption, where }] of steps.slice(1).entries()) {
      for (const [id, { role, term }] of Object.entries(servers)) {
        const isNew = role === "leader" && steps[previous].servers[id].role !== "leader";
        if (isNew) assert.match(caption, new RegExp(`${id}.*term ${term}`), where);
      }
    }
  }
});

test("in Failover, the restarted server rejects a heartbeat, and the leader repairs its log", async () => {
  const { steps } = (await allStories()).find(({ file }) => file === "failover.txt");
  const actions = steps.map(({ action }) => action);
  const deliveries = actions.slice(actions.indexOf("heal")).filter((action) => /^deliver \S*n1/.test(action));
  assert.deepEqual(deliveries, [
    "deliver n2>n1@2 AppendEntries previous=4@2 entries=[] commit=4 round=0",
    "deliver n1>n2@2 AppendRejected previous=4 hint=2@1 round=0",
    "deliver n2>n1@2 AppendEntries previous=2@1 entries=[2:noop,2:c2] commit=4 round=0",
    "deliver n1>n2@2 AppendAccepted match=4 round=0",
  ]);
});
