// Play comes to rest under all cuts and stops of small clusters, and in the right state.

import assert from "node:assert/strict";
import { test } from "node:test";
import { explore, openPage } from "./browser.js";

const subsets = (items) =>
  items.reduce((sets, item) => sets.flatMap((set) => [set, [...set, item]]), [[]]);

/** Returns each set of stopped servers, combined with each set of cuts among the others. */
function allFaults(size) {
  const ids = Array.from({ length: size }, (_, place) => `n${place + 1}`);
  const links = (ends) => ends.flatMap((from) => ends.filter((to) => to !== from).map((to) => `${from}>${to}`));
  return subsets(ids).flatMap((running) => subsets(links(running)).map((working) => {
    const stops = ids.filter((id) => !running.includes(id)).flatMap((id) => [`# ${id} stops.`, `crash ${id} keep=0`]);
    const cuts = links(ids).filter((link) => !working.includes(link)).map((link) => `cut ${link}`);
    return { size, running, working, lines: [...stops, ...cuts] };
  }));
}

/**
 * Runs in the page, and continues a scenario until the scheduler has no action. Each request
 * replays the whole run, so `settle` stands in for the syncs and deliveries after a timeout.
 */
async function playToRest(start) {
  const { ask } = await import("quorate/core");
  const { describeRest } = await import("quorate/narration");
  const { prepare } = await import("quorate/run");
  const { scheduledAction } = await import("quorate/scheduler");
  const actions = [];
  while (actions.length < 100) {
    const run = prepare(await ask("steps", "POST", [...start, ...actions, "end"].join("\n")));
    const action = scheduledAction(run);
    if (!action) {
      const servers = run.frames.at(-1).servers.map(({ id, role, term }) => ({ id, role, term }));
      return { actions, servers, caption: describeRest(run).state };
    }
    actions.push(action, "settle");
  }
  throw new Error(`no rest after ${[...start, ...actions].join("; ")}`);
}

/** Checks the state at rest against the faults alone. */
function checkRest({ size, running, working, lines }, { actions, servers, caption }, hasPreVote) {
  const story = `${size} servers: ${[...lines, ...actions, caption].join("; ")}`;
  const reaches = (from, to) => from === to || working.includes(`${from}>${to}`);
  const electable = running.filter((id) =>
    2 * running.filter((other) => reaches(id, other) && reaches(other, id)).length > size);

  const leaders = servers.filter(({ role }) => role === "leader");
  assert.equal(leaders.length, Math.min(1, electable.length), story);
  const [leader] = leaders;
  if (leader) assert.ok(electable.includes(leader.id), story);

  const cutOff = servers.filter(({ id, term }) =>
    running.includes(id) && !(leader && reaches(leader.id, id) && term === leader.term));
  for (const { id } of cutOff) {
    assert.ok(actions.includes(`election_timeout ${id}`), story);
    if (leader) assert.ok(caption.includes(id), story);
  }
  assert.equal(caption.includes("stable"), leader !== undefined && cutOff.length === 0, story);

  if (hasPreVote && electable.includes("n1")) assert.ok(servers.every(({ term }) => term === 1), story);
  if (running.every((id) => reaches("n1", id)) && electable.includes("n1")) {
    assert.doesNotMatch(actions.join(), /election_timeout/, story);
  }
}

for (const hasPreVote of [false, true]) {
  test(`one to three servers come to rest ${hasPreVote ? "with" : "without"} Pre-Vote`, async () => {
    const page = await openPage((await explore()).address);
    const cases = [1, 2, 3].flatMap(allFaults);
    assert.equal(cases.length, 2 + 7 + 80);
    for (const faults of cases) {
      const setting = `setting servers=${faults.size} network=faulty${hasPreVote ? " pre_vote=yes" : ""}`;
      const start = ["scenario version=1", setting, "election_timeout n1", "settle", ...faults.lines];
      checkRest(faults, await page.evaluate(playToRest, start), hasPreVote);
    }
  });
}

for (const hasPreVote of [false, true]) {
  test(`a server stands until its removal is committed, ${hasPreVote ? "with" : "without"} Pre-Vote`, async () => {
    const page = await openPage((await explore()).address);
    const setting = `setting servers=2 network=faulty${hasPreVote ? " pre_vote=yes" : ""}`;
    const elected = ["scenario version=1", setting, "election_timeout n1", "settle"];
    const stepDown = ["election_timeout n1", "election_timeout n1"];
    const removal = ["cut n1>n2", "change n1 {n2}", "settle", ...stepDown, "drop all n1>n2", "heal"];
    for (const snapshot of [[], ["compact n1 1", "settle"]]) {
      const { actions, caption } = await page.evaluate(playToRest, [...elected, ...snapshot, ...removal]);
      assert.match(caption, /stable. n2 leads/);
      assert.ok(actions.includes("election_timeout n1"), actions.join());
    }

    const { actions, caption } = await page.evaluate(playToRest, [...elected, "change n1 {n2}", "settle"]);
    assert.match(caption, /stable. n2 leads/);
    assert.ok(!actions.includes("election_timeout n1"), actions.join());
  });
}
