// The caption above the servers, and the highlight of the server that acts.

import { h } from "quorate/elements";
import { actingServer } from "quorate/frames";
import { describeAction } from "quorate/notation";

/** @typedef {import("quorate/frames").Frame} Frame */

const element = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * Returns the last comment up to a step.
 * @param {Frame[]} frames
 * @param {number} step
 */
export const commentAt = (frames, step) =>
  frames.findLast(({ note }, place) => place <= step && note)?.note;

/** The caption: the current comment in large type, and one line of details. */
export class Caption {
  constructor() {
    this.comment = h("p", { class: "comment", "aria-live": "polite" });
    // An invisible copy of the longest comment keeps the servers from moving between steps.
    this.longest = h("p", { class: "comment longest", "aria-hidden": "true" });
    this.detail = h("p", { class: "detail" });
    element("caption").append(this.comment, this.longest, this.detail);
  }

  /**
   * Shows the caption of a step. A run without comments has one only while it plays.
   * @param {Frame[]} frames
   * @param {number} step
   * @param {{ isPlaying: boolean, rest?: { state: string, advice: string } }} player
   */
  show(frames, step, { isPlaying, rest }) {
    const longest = frames.reduce((most, { note }) => (note && note.length > most.length ? note : most), "");
    element("caption").hidden = !longest && !isPlaying;
    this.longest.textContent = longest;

    const { action, change } = frames[step];
    const { subject, event, detail } = change ?? describeAction(action ?? "start");
    const invitation = isPlaying ? "" : "Press Play, or go through the run step by step.";
    const comment = rest?.state ?? commentAt(frames, step) ?? invitation;
    // Screen readers announce each assignment.
    if (this.comment.textContent !== comment) this.comment.textContent = comment;
    const details = detail ? ` (${detail})` : "";
    this.detail.textContent = rest?.advice ?? `Step ${step}: ${subject} ${event}${details}`;

    rowOf(frames[step])?.classList.add("acting");
  }
}

/**
 * Scrolls until the server that acts in a step is visible below the caption.
 * @param {Frame} frame
 */
export function revealActingServer(frame) {
  element("cluster").style.scrollPaddingTop = `${element("caption").offsetHeight}px`;
  rowOf(frame)?.scrollIntoView({ block: "nearest", inline: "nearest" });
}

/** @param {Frame} frame */
const rowOf = (frame) =>
  element("servers").querySelector(`tr[data-key="${CSS.escape(actingServer(frame) ?? "")}"]`);
