// What to do next: the invitation of an empty run, and the next action of any run.

import { ifPossible } from "quorate/choices";
import { h } from "quorate/elements";
import { describeAction } from "quorate/notation";
import { scheduledAction } from "quorate/scheduler";
import { revealActingServer } from "quorate/stage";

/** @typedef {import("quorate/frames").Run} Run */

/**
 * @typedef {object} Page
 * @property {Run} run
 * @property {number} step
 * @property {boolean} isServed
 * @property {{ file: string, title: string, text: string }[]} stories
 * @property {{ play: () => void }} player
 * @property {(text: string) => Promise<unknown>} open
 * @property {(step: number) => void} goTo
 * @property {import("quorate/frames").Perform} perform
 */

/** The story that plays as soon as the user chooses it. */
const FAILOVER = "failover.txt";

/** The stories that an empty run offers: their files, names and lessons. */
const OFFERED = [
  [FAILOVER, "Failover", "The leader fails, and a follower takes over."],
  ["figure_8_overwritten.txt", "Figure 8", "An entry on a majority is overwritten."],
  ["split_vote.txt", "A split vote", "Nobody wins the first election."],
  ["wiped_disk.txt", "A lost disk", "Watch a property fail."],
];

/**
 * Returns the invitation, if nothing has happened in the run.
 * @param {Page} page
 */
export function invitation(page) {
  if (!page.isServed || page.run.frames.length > 1) return null;
  const offers = OFFERED.map(([file, name, lesson]) => {
    const story = page.stories.find((candidate) => candidate.file === file);
    if (!story) return null;
    const onclick = async () => {
      await page.open(story.text);
      if (file === FAILOVER) page.player.play();
    };
    return h("button", { "data-key": name, onclick }, h("b", {}, name), " ", h("span", {}, lesson));
  });
  return h("div", { class: "invitation" },
    h("p", {}, "Press Play, or start an election below. Or watch:"),
    h("div", {}, offers));
}

/**
 * Returns an action that makes progress after the last frame: the one that Play would choose, or
 * else a write to the leader.
 * @param {Run} run
 * @returns {string | undefined}
 */
function suggestion(run) {
  const leader = run.frames.at(-1)?.servers.find(({ role }) => role === "leader");
  return scheduledAction(run) ?? leader?.can.find((action) => action.startsWith("propose "));
}

/**
 * Returns the button for the next step of the run. At its end, the button suggests an action.
 * @param {Page} page
 */
export function nextAction(page) {
  const { run: { frames }, step } = page;
  const recorded = frames[step + 1]?.action;
  const action = recorded ?? (page.isServed && suggestion(page.run));
  if (!action) return null;
  const { subject, event, detail } = frames[step + 1]?.change ?? describeAction(action);
  const onclick = async () => {
    if (recorded) page.goTo(step + 1);
    else await page.perform(ifPossible(action));
    revealActingServer();
  };
  return h("button", { "data-key": "next action", title: action, onclick },
    `${recorded ? "Next" : "Try"}: ${subject} `, h("b", {}, event), ` ${detail}`);
}
