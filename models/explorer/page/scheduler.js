// Chooses what happens after the last step of a run.
//
// The core has no clock, so this module stands in for the disks, the network and the timers. It
// only chooses among the actions that the core offers. Disks and messages are fast, so a timer
// expires only when nothing else can happen. Timers that would change nothing do not expire, so
// every run comes to rest.

import { messageNotation, parseAction } from "quorate/notation";
import { isDown } from "quorate/stopping";

/**
 * @typedef {import("quorate/frames").Frame} Frame
 * @typedef {import("quorate/frames").Run} Run
 * @typedef {import("quorate/frames").Server} Server
 */

/** The verbs of the actions that this module chooses. Any other action is a disturbance. */
const SCHEDULED = ["sync", "deliver", "heartbeat_timeout", "election_timeout"];

/** The most heartbeats in a row with which a leader tries to bring a follower up to date. */
const MAX_HEARTBEATS = 3;

/** The most election timeouts of one server after a disturbance. With Pre-Vote, it needs two. */
const MAX_TIMEOUTS = 6;

/**
 * Returns the next action, or undefined if the cluster is at rest.
 * @param {Run} run
 * @returns {string | undefined}
 */
export function scheduledAction(run) {
  const { frames } = run;
  const frame = frames[frames.length - 1];
  const sync = frame.servers.flatMap(({ can }) => can).find((action) => action.startsWith("sync "));
  return sync ?? delivery(run) ?? heartbeat(frames) ?? election(frames) ?? checkQuorum(frames);
}

/**
 * Returns whether a leader can exchange messages with a majority.
 * @param {Frame} frame
 */
export const hasWorkingLeader = (frame) =>
  frame.servers.some((server) => server.role === "leader" && reachesMajority(frame, server));

/**
 * Returns the delivery of the oldest message that can arrive.
 * @param {Run} run
 */
function delivery({ heading, frames }) {
  /** @type {Map<string, number>} */
  const sentAt = new Map();
  /** @type {Map<string, number>} */
  const deliveredAt = new Map();
  frames.forEach(({ action, did }, step) => {
    if (action?.startsWith("deliver ")) deliveredAt.set(action, step);
    for (const effect of did.filter((line) => line.startsWith("sends "))) {
      sentAt.set(effect.replace("sends", "deliver"), step);
    }
  });
  const sent = (/** @type {string} */ action) => sentAt.get(action) ?? 0;

  const frame = frames[frames.length - 1];
  const possible = frame.messages
    .filter(({ to, can }) => can.includes("deliver") && !isDown(frame, to))
    .map((message) => `deliver ${messageNotation(message)}`)
    .sort((a, b) => sent(a) - sent(b));
  // In a network of facts, a message stays after its delivery. It arrives once each time it is sent.
  const keepsMessages = heading.some((line) => line.includes("network=facts"));
  if (!keepsMessages) return possible[0];
  return possible.find((action) => sent(action) > (deliveredAt.get(action) ?? -1));
}

/**
 * Returns a heartbeat of a leader: one after each disturbance or election, and more while a
 * follower lags behind.
 * @param {Frame[]} frames
 */
function heartbeat(frames) {
  const frame = frames[frames.length - 1];
  const recent = latestActions(frames, ["sync", "deliver", "heartbeat_timeout"]);
  for (const leader of frame.servers) {
    const action = `heartbeat_timeout ${leader.id}`;
    if (!leader.can.includes(action) || !reachesMajority(frame, leader)) continue;
    const followers = frame.servers.filter(({ id }) =>
      leader.peers.some((peer) => peer.id === id) && areConnected(frame, leader.id, id));
    const limit = followers.some(({ commit }) => commit < leader.commit) ? MAX_HEARTBEATS : 1;
    if (count(recent, action) < limit) return action;
  }
  return undefined;
}

/**
 * Returns an election timeout if no leader works. The voters that reach a majority take turns.
 * @param {Frame[]} frames
 */
function election(frames) {
  const frame = frames[frames.length - 1];
  if (hasWorkingLeader(frame)) return undefined;
  const timerStart = (/** @type {Server} */ { id }) => frames.findLastIndex(({ action }) =>
    action === `election_timeout ${id}` || action?.startsWith(`crash ${id} `));
  const candidates = frame.servers
    .filter((server) => isVoter(server) && reachesMajority(frame, server))
    .sort((a, b) => timerStart(a) - timerStart(b));
  return firstTimeout(frames, candidates);
}

/**
 * Returns the election timeout of a leader without a majority, which makes it step down.
 * @param {Frame[]} frames
 */
function checkQuorum(frames) {
  const frame = frames[frames.length - 1];
  const leaders = frame.servers.filter(({ role }) => role === "leader");
  return firstTimeout(frames, leaders.filter((leader) => !reachesMajority(frame, leader)));
}

/**
 * Returns the election timeout of the first of these servers that may still have one.
 * @param {Frame[]} frames
 * @param {Server[]} servers
 */
function firstTimeout(frames, servers) {
  const recent = latestActions(frames, SCHEDULED);
  for (const { id, can } of servers) {
    const action = `election_timeout ${id}`;
    if (can.includes(action) && count(recent, action) < MAX_TIMEOUTS) return action;
  }
  return undefined;
}

/**
 * Returns the actions after the last one whose verb is not among `verbs`.
 * @param {Frame[]} frames
 * @param {string[]} verbs
 */
function latestActions(frames, verbs) {
  const other = frames.findLastIndex(({ action }) => !verbs.includes(parseAction(action ?? "").verb));
  return frames.slice(other + 1).map(({ action }) => action);
}

/** @type {(actions: (string | null)[], action: string) => number} */
const count = (actions, action) => actions.filter((other) => other === action).length;

/** @type {(server: Server) => boolean} */
const isVoter = ({ id, configuration }) =>
  configuration.voters.includes(id) || configuration.outgoing.includes(id);

/**
 * Returns whether two servers are up, and neither direction between them is cut.
 * @param {Frame} frame
 * @param {string} one
 * @param {string} other
 */
function areConnected(frame, one, other) {
  if (isDown(frame, one) || isDown(frame, other)) return false;
  return one === other || !frame.cuts.some((link) => link.includes(one) && link.includes(other));
}

/**
 * Returns whether a server is connected to a majority. Joint consensus needs one of each half.
 * @param {Frame} frame
 * @param {Server} server
 */
function reachesMajority(frame, { id, configuration }) {
  const halves = [configuration.voters, configuration.outgoing].filter((half) => half.length > 0);
  return halves.every((voters) =>
    2 * voters.filter((voter) => areConnected(frame, id, voter)).length > voters.length);
}
