// Which servers can reach each other, which of them hear a leader, and which may become one.

import { isDown } from "quorate/stopping";

/**
 * @typedef {import("quorate/frames").Frame} Frame
 * @typedef {import("quorate/frames").Server} Server
 */

/**
 * Returns whether one direction of a link is cut.
 * @type {(frame: Frame, from: string, to: string) => boolean}
 */
export const isCut = (frame, from, to) =>
  frame.cuts.some(([sender, receiver]) => sender === from && receiver === to);

/**
 * Returns whether two servers are up, and neither direction between them is cut.
 * @param {Frame} frame
 * @param {string} one
 * @param {string} other
 */
export function areConnected(frame, one, other) {
  if (isDown(frame, one) || isDown(frame, other)) return false;
  return !isCut(frame, one, other) && !isCut(frame, other, one);
}

/**
 * Returns whether a server is connected to a majority. Joint consensus needs one of each half.
 * @param {Frame} frame
 * @param {Server} server
 */
export function reachesMajority(frame, { id, configuration }) {
  const halves = [configuration.voters, configuration.outgoing].filter((half) => half.length > 0);
  return halves.every((voters) =>
    2 * voters.filter((voter) => areConnected(frame, id, voter)).length > voters.length);
}

/**
 * Returns a leader that can exchange messages with a majority.
 * @param {Frame} frame
 */
export const workingLeader = (frame) =>
  frame.servers.find((server) => server.role === "leader" && reachesMajority(frame, server));

/**
 * Returns whether the heartbeats of a leader restart the election timer of a server. They need only
 * one direction of the link, but a server ignores those of an older term.
 * @param {Frame} frame
 * @param {Server} server
 * @param {Server} leader
 */
export function hears(frame, server, leader) {
  if (leader.role !== "leader" || server.role === "down" || leader.term < server.term) return false;
  return leader.peers.some(({ id }) => id === server.id) && !isCut(frame, leader.id, server.id);
}

/** @type {(id: string, configuration: import("quorate/frames").Configuration) => boolean} */
const hasVote = (id, { voters, outgoing }) => voters.includes(id) || outgoing.includes(id);

/** @type {(server: Server, index: number) => number | undefined} */
const termAt = ({ snapshot, log }, index) => (index === snapshot.index ? snapshot.term : log[index - 1]?.term);

/**
 * Returns whether a server may start elections, like `may_lead` in the core: it is a voter in its
 * committed configuration or in a later one [Ongaro14 §4.2.2].
 *
 * A frame has only the newest configuration of each log. By Log Matching, the configuration at an
 * earlier entry is that of any log in the run that ends with this entry.
 * @param {Frame[]} frames
 * @param {Server} server
 */
export function mayLead(frames, server) {
  if (hasVote(server.id, server.configuration)) return true;
  return frames.flatMap(({ servers }) => servers).some((other) => {
    const end = other.log.length;
    const isPrefix = termAt(other, end) === termAt(server, end);
    return isPrefix && end >= server.commit && hasVote(server.id, other.configuration);
  });
}

/**
 * Returns the running followers and candidates that hear no leader.
 * @param {Frame} frame
 */
export const leaderless = (frame) => frame.servers
  .filter(({ role }) => role !== "leader" && role !== "down")
  .filter((server) => !frame.servers.some((leader) => hears(frame, server, leader)));
