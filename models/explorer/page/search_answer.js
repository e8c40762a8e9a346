// The answer of a search that has not changed the run. It stays until the user closes it, or starts
// another search.
//
// The page's search is not exhaustive, so no answer says that a goal is unreachable.

import { h, replaceChildren } from "quorate/elements";
import { counted } from "quorate/notation";

/**
 * @typedef {object} Question What the user has searched for, and from where.
 * @property {string} goal The name of the goal.
 * @property {string} until The goal as the end of a sentence.
 * @property {import("quorate/frames").Run} run
 * @property {number} step
 * @property {string[]} stopped The servers that are down at that step.
 * @property {string} scenario The run up to that step.
 */

/**
 * @typedef {object} Effort What a search has tried, and why it has ended.
 * @property {number} states
 * @property {number} depth
 * @property {number} random_runs
 * @property {number} [seconds]
 * @property {boolean} [is_out_of_time]
 * @property {string | null} [obstacle] The reason why nothing was searched.
 */

/** The file from which the suggested command searches. */
const START_FILE = "start.txt";

const element = () => /** @type {HTMLElement} */ (document.getElementById("answer"));

/** Removes the answer. */
export const clearAnswer = () => element().replaceChildren();

/** @param {...(HTMLElement | false)} paragraphs */
function show(...paragraphs) {
  const close = h("button", { "aria-label": "Close the answer", onclick: clearAnswer }, "✕");
  replaceChildren(element(), h("div", {}, paragraphs), close);
}

/**
 * Describes what a search has tried.
 * @param {Effort} effort
 */
export function covered({ states, depth, random_runs: runs }) {
  const distance = depth > 0 ? ` up to ${counted(depth, "step")} away` : "";
  return `${counted(states, "state")}${distance} and ${counted(runs, "random run")}`;
}

/**
 * Names a search. The user may have opened another run since.
 * @param {Question} question
 */
const subject = ({ until, step }) => `The search for “${until}” from step ${step}`;

/**
 * Offers the result of a search to a user who has moved on.
 * @param {Question} question
 * @param {() => void} open
 */
export function offerResult(question, open) {
  const button = h("button", { onclick: open }, "Open that run");
  show(h("p", {}, h("b", {}, `${subject(question)} has found a run.`), " ", button));
}

/**
 * Says why a search has no result, and which commands search further.
 * @param {Question} question
 * @param {Effort} effort
 */
export function showNoResult(question, effort) {
  const fromNewCluster = h("p", {}, "To search a new cluster with settings that suit the goal, run ",
    h("code", {}, `quorate show ${question.goal}`));
  if (effort.obstacle) {
    show(h("p", {}, h("b", {}, `${subject(question)} has not started.`), ` ${effort.obstacle}`), fromNewCluster);
    return;
  }

  const ending = effort.is_out_of_time ? `ran out of time after ${effort.seconds} s` : "was interrupted";
  show(
    h("p", {}, h("b", {}, `${subject(question)} ${ending}.`),
      ` It has tried ${covered(effort)}; that does not prove that the goal is unreachable.`),
    canContinue(question) && longerSearch(question),
    fromNewCluster);
}

/**
 * Returns whether `quorate show --from` runs the same kind of search. It refuses a run with a
 * violation, and searches within bounds after a line `calm`.
 * @param {Question} question
 */
const canContinue = ({ run, step }) =>
  run.frames.slice(0, step + 1).every(({ violated, marks }) => violated.length === 0 && !marks?.length);

/**
 * Returns the instructions for a longer search from the same step.
 * @param {Question} question
 */
function longerSearch({ goal, stopped, scenario }) {
  const save = () => {
    const url = URL.createObjectURL(new Blob([scenario], { type: "text/plain" }));
    h("a", { download: START_FILE, href: url }).click();
    URL.revokeObjectURL(url);
  };
  // To the command, a stopped server is one whose links are all cut.
  const names = new Intl.ListFormat("en-GB").format(stopped);
  return h("p", {}, "To search longer from that step, ", h("button", { onclick: save }, `save ${START_FILE}`),
    " and run ", h("code", {}, `quorate show ${goal} --from ${START_FILE} --time-limit 10m`),
    stopped.length > 0 && ` (there, the links of ${names} stay cut, but a stopped server can time out)`);
}
