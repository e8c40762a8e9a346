// The history of one live cluster: a step for each change, followed by the present.
//
// A step keeps the time and the state of the poll that found its change. Only the present is
// replaced by later polls.

import { changes, disconnectedFrame, toFrame, withAbsent } from "quorate/live_servers";

/**
 * @typedef {{ address: string, status?: { cluster: { id?: string | null } } }} Answer
 * @typedef {{ subject: string, event: string, detail?: string }} Change
 * @typedef {{ time: number, servers: Answer[], change?: Change, disconnectedSince?: number }} Frame
 */

/** The number of answers over which rates are measured. */
const SAMPLES = 5;

/** The maximum number of changes in the history. */
const MAX_STEPS = 1000;

/**
 * Returns the id of the cluster, if a server has named it. quorate passes on only one cluster.
 * @param {Answer[]} answers
 */
const clusterId = (answers) => answers.map(({ status }) => status?.cluster.id).find(Boolean);

export class LiveHistory {
  constructor() {
    /** @type {Frame[]} */
    this.steps = [];
    /** The number of steps that were dropped from the start. */
    this.dropped = 0;
    /** @type {Frame[]} The frames of the last successful polls, the oldest first. */
    this.samples = [];
    /** @type {Frame | undefined} */
    this.present = undefined;
    /** @type {string | null | undefined} */
    this.cluster = undefined;
  }

  /**
   * Returns whether answers belong to another cluster, which happens after quorate is restarted.
   * The ids decide. While one is unknown, another cluster is one without a common address.
   * @param {Answer[]} answers
   */
  isOfAnotherCluster(answers) {
    if (!this.present) return false;
    const cluster = clusterId(answers);
    if (cluster && this.cluster) return cluster !== this.cluster;
    const addresses = this.present.servers.map(({ address }) => address);
    return !answers.some(({ address }) => addresses.includes(address));
  }

  /**
   * Records a successful poll.
   * @param {Answer[]} answers
   * @param {number} time
   */
  add(answers, time) {
    const previous = this.samples.at(-1);
    const frame = toFrame(answers, previous, time);
    if (this.present?.disconnectedSince) this.addStep(frame, { subject: "quorate", event: "answers" });
    if (previous) {
      for (const change of changes(previous, frame)) this.addStep(frame, change);
    } else {
      this.addStep(frame);
    }
    this.present = frame;
    this.samples = [...this.samples, frame].slice(-SAMPLES);
    this.cluster ??= clusterId(answers);
  }

  /**
   * Records a failed poll. It says nothing about the servers, so their state becomes unknown.
   * @param {number} time
   */
  disconnect(time) {
    if (!this.present || this.present.disconnectedSince) return;
    const frame = disconnectedFrame(this.present, time);
    this.addStep(frame, { subject: "quorate", event: "does not answer" });
    this.present = frame;
  }

  /**
   * @param {Frame} frame
   * @param {Change} [change] The first step has none.
   */
  addStep(frame, change) {
    this.steps.push({ ...frame, change });
    if (this.steps.length > MAX_STEPS) {
      this.steps.shift();
      this.dropped += 1;
    }
  }

  /**
   * Returns the steps and the present. Each server has the same place in all of them.
   * @returns {Frame[]}
   */
  frames() {
    const { steps, present } = this;
    if (!present) return [];
    const now = { ...present, change: { subject: "", event: "now" } };
    return [...steps.map((step) => withAbsent(step, present.servers)), now];
  }
}
