// Switches the table between compact rows, with which five logs fit a laptop, and full rows, which
// also list pending writes and messages. picture.css decides which tables need compact rows.

import { h } from "quorate/elements";

export class CompactRows {
  constructor() {
    this.areOn = false;
    this.button = h("button", { id: "row-switch", onclick: () => this.set(!this.areOn) });
    document.querySelector("footer")?.append(this.button);
  }

  /** @param {boolean} areOn */
  set(areOn) {
    this.areOn = areOn;
    this.button.textContent = `${areOn ? "Show" : "Hide"} writes and messages`;
    document.body.classList.toggle("compact-rows", areOn);
  }

  /**
   * Chooses the rows for a run that has just opened. In an empty run, the user needs the full rows
   * to choose each step.
   * @param {import("quorate/frames").Run} run
   */
  resetFor(run) {
    this.set(run.frames.length > 1);
  }
}
