// Writes the comments of the steps that no story explains. They become captions.

import { newLeader } from "quorate/frames";
import { parseAction } from "quorate/notation";

/** @typedef {import("quorate/frames").Frame} Frame */

/**
 * Returns the lines of a scenario for actions after a step, with a comment if there is news.
 * @param {Frame[]} frames
 * @param {number} step
 * @param {string[]} actions
 */
export function narrated(frames, step, actions) {
  if (actions[0].startsWith("#")) return actions;
  const sentences = [describeOutcome(frames, step), describeEvent(frames[step], actions)];
  const comment = sentences.filter(Boolean).join(" ");
  return comment ? [`# ${comment}`, ...actions] : actions;
}

/**
 * Describes the election that a step has decided, if there is one.
 * @param {Frame[]} frames
 * @param {number} step
 */
function describeOutcome(frames, step) {
  const leader = newLeader(frames, step);
  return leader && `${leader.id} has a majority of the votes, and is the leader of term ${leader.term}.`;
}

/**
 * Describes actions, unless they are routine, such as a delivery.
 * @param {Frame} frame The cluster before the actions.
 * @param {string[]} actions
 * @returns {string | undefined}
 */
function describeEvent(frame, actions) {
  const { verb, server, from, to } = parseAction(actions[0]);
  const isLeader = frame.servers.some(({ id, role }) => id === server && role === "leader");
  const hasStopped = frame.servers.some(({ role }) => role === "down");
  const refusal = isLeader ? "" : ", which is not the leader and refuses it";
  /** @type {Record<string, string>} */
  const sentences = {
    election_timeout: isLeader
      ? `${server} checks whether a majority still answers. If not, it steps down.`
      : `${server} hears from no leader, so its election timer expires.`,
    heartbeat_timeout: `The leader ${server} sends heartbeats.`,
    propose: `A client sends a write to ${server}${refusal}.`,
    read: `A client sends a read to ${server}${refusal}.`,
    crash: `${server} crashes, and restarts from its disk as a follower.`,
    wipe: `${server} restarts with an empty disk.`,
    cut: actions.length > 1 ? "A server is cut off from all others."
      : `Messages from ${from} no longer reach ${to}.`,
    heal: `The network heals.${hasStopped ? " Stopped servers stay down until you start them." : ""}`,
    change: `An operator asks ${server} to change the membership.`,
    transfer: `An operator asks ${server} to transfer its leadership.`,
    compact: `${server} replaces the beginning of its log by a snapshot.`,
  };
  return sentences[verb];
}
