// Writes the captions that no story provides: comments on steps, and why the cluster is at rest.

import { leaderless, mayLead, workingLeader } from "quorate/connectivity";
import { newLeader, usesPreVote } from "quorate/frames";
import { parseAction } from "quorate/notation";

/**
 * @typedef {import("quorate/frames").Frame} Frame
 * @typedef {import("quorate/frames").Run} Run
 */

/**
 * Returns the lines of a scenario for actions after a step, with a comment if there is news.
 * @param {Run} run
 * @param {number} step
 * @param {string[]} actions
 */
export function narrated(run, step, actions) {
  if (actions[0].startsWith("#")) return actions;
  const sentences = [describeOutcome(run.frames, step), describeEvent(run, step, actions)];
  const comment = sentences.filter(Boolean).join(" ");
  if (comment) return [`# ${comment}`, ...actions];

  // The current comment was written for the steps that these actions replace.
  const isBranch = step < run.frames.length - 1;
  return isBranch ? ["# Your action has replaced the later steps.", ...actions] : actions;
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
 * Describes actions, unless they are routine, like most deliveries.
 * @param {Run} run
 * @param {number} step The step before the actions.
 * @param {string[]} actions
 * @returns {string | undefined}
 */
function describeEvent(run, step, actions) {
  const frame = run.frames[step];
  const { verb, server, from, to } = parseAction(actions[0]);
  const isLeader = frame.servers.some(({ id, role }) => id === server && role === "leader");
  const hasStopped = frame.servers.some(({ role }) => role === "down");
  const refusal = isLeader ? "" : ", which is not the leader and refuses it";
  /** @type {Record<string, string | undefined>} */
  const sentences = {
    election_timeout: isLeader
      ? `${server} checks whether a majority still answers. If not, it steps down.`
      : describeTimeout(run, step, server),
    heartbeat_timeout: `The leader ${server} sends heartbeats.`,
    deliver: describeRepair(frame, actions[0]),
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

/**
 * Describes the delivery of a rejection to a leader, unless the rejection is out of date.
 * @param {Frame} frame The cluster before the delivery.
 * @param {string} action
 */
function describeRepair(frame, action) {
  const rejection = /AppendRejected previous=(\d+)/.exec(action);
  const { from, to, term } = parseAction(action);
  const leader = frame.servers.find((server) => server.id === to && server.term === term);
  const follower = leader?.peers.find(({ id }) => id === from);
  if (!rejection || !follower || follower.matched >= Number(rejection[1])) return undefined;
  return `${from} has rejected an AppendEntries that did not match its log. The leader ${to} repairs that log.`;
}

/**
 * Describes the election timeout of a follower or candidate, and what Pre-Vote changes about it.
 * @param {Run} run
 * @param {number} step The step before the timeout.
 * @param {string | null} id
 */
function describeTimeout(run, step, id) {
  const frame = run.frames[step];
  const server = frame.servers.find((other) => other.id === id);
  const expiry = `${id} hears from no leader, so its election timer expires.`;
  if (!server || !mayLead(run.frames, server)) return expiry;

  if (usesPreVote(run, step)) {
    return `${expiry} With Pre-Vote, it starts no election until a majority agrees that the leader is gone.`;
  }
  const leader = workingLeader(frame);
  if (!leader || leader.term > server.term) return expiry;
  return `${expiry} Without Pre-Vote, it raises its term, which can depose ${leader.id}.`;
}

/**
 * Says that some servers hear no leader.
 * @param {{ id: string }[]} servers
 */
function hearNoLeader(servers) {
  const names = new Intl.ListFormat("en-GB").format(servers.map(({ id }) => id));
  return `${names} ${servers.length === 1 ? "hears" : "hear"} no leader`;
}

/**
 * Says why nothing happens after the last step, and what the user can do.
 * @param {Run} run
 */
export function describeRest(run) {
  const step = run.frames.length - 1;
  const frame = run.frames[step];
  const leader = workingLeader(frame);
  if (!leader) {
    return {
      state: "No server can win a majority of the votes, so there is no leader.",
      advice: "Start a server, or heal the cuts.",
    };
  }

  const leads = `${leader.id} leads term ${leader.term}`;
  const voters = leaderless(frame).filter((server) => mayLead(run.frames, server));
  if (voters.length > 0) {
    return {
      state: `${leads}, but ${hearNoLeader(voters)} and would keep timing out.`,
      advice: usesPreVote(run, step)
        ? `With Pre-Vote, no term rises: servers that hear ${leader.id} grant no pre-vote.`
        : `Each timeout starts a higher term, which deposes ${leader.id} once it learns of it. Pre-Vote prevents this.`,
    };
  }

  const learners = leaderless(frame).filter(({ id }) => leader.configuration.learners.includes(id));
  return {
    state: `The cluster is stable. ${leads}.`,
    advice: learners.length > 0 ? `${hearNoLeader(learners)}, but a learner starts no election.`
      : "Stop a server, cut a connection, or propose a write.",
  };
}
