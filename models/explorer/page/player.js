// Play, pause and speed.
//
// The player shows the recorded steps of a run. After the last one, it appends the actions that the
// scheduler chooses. Once the cluster is at rest, the player waits for an action of the user.

import { Caption, introductionOf } from "quorate/caption";
import { h } from "quorate/elements";
import { describeRest, narrated } from "quorate/narration";
import { parseAction } from "quorate/notation";
import { report } from "quorate/notices";
import { toScenario } from "quorate/run";
import { scheduledAction } from "quorate/scheduler";
import { revealActingServer } from "quorate/stage";

/** @typedef {import("quorate/frames").Run} Run */

/**
 * @typedef {object} Page
 * @property {Run} run
 * @property {number} step
 * @property {boolean} isServed
 * @property {boolean} isForeign Whether the run is the trace of another implementation.
 * @property {import("quorate/compact_rows").CompactRows} compactRows
 * @property {import("quorate/picture").Picture} picture
 * @property {Promise<unknown>} running The last command of the user.
 * @property {(step: number) => void} moveTo
 * @property {(text: string) => Promise<[Run, string]>} load
 * @property {(run: Run, packed: string, step: number) => void} show
 * @property {() => void} writeAddressSoon
 */

/** How long a step stays at normal speed, in milliseconds. */
const STEP_DURATION = 400;

/** The same for a step in which a message arrives, and its reply may leave. */
const ARRIVAL_DURATION = 750;
const ARRIVALS = ["deliver", "duplicate", "propose", "read"];

/** The shortest time in which the ring of a timer runs down at normal speed, in milliseconds. */
const TIMER_DURATION = 1500;
const TIMEOUTS = ["election_timeout", "heartbeat_timeout"];

/** How much longer a step stays for each character of its comment, in milliseconds. */
const READING_TIME = 25;

const SPEEDS = [0.5, 1, 2, 4, 8];

/** The elements that the space bar can operate. */
const CONTROLS = 'button, select, summary, [role="button"]';

export class Player {
  /** @param {Page} page */
  constructor(page) {
    this.page = page;
    this.isPlaying = false;
    /** Whether the user holds down a pointer or the space bar. */
    this.isPressed = false;
    /** Whether the focus is where a click has left it, and not where the keyboard has put it. */
    this.isFocusFromPointer = false;
    /** @type {ReturnType<typeof setTimeout> | undefined} */
    this.timer = undefined;
    this.caption = new Caption();

    // The controls stay while the page changes, so they keep the focus.
    this.button = h("button", {
      "data-key": "play",
      title: "Play or pause (space bar)",
      onclick: () => this.toggle(),
    }, "Play");
    const options = SPEEDS.map((speed) => h("option", { value: speed, selected: speed === 1 }, `${speed}×`));
    this.speed = h("select", { "aria-label": "Speed", title: "Speed", onchange: () => this.update() }, options);
    // There is nothing to play until the page has loaded its run.
    this.button.disabled = true;
    this.speed.disabled = true;
    document.getElementById("player")?.append(this.button, this.speed);
    this.followInput();
  }

  followInput() {
    addEventListener("pointerdown", ({ button, target }) => {
      // The list of a select, like a context menu, swallows the release.
      this.isPressed = button === 0 && !(target instanceof HTMLSelectElement);
      this.isFocusFromPointer = true;
    });
    for (const release of ["pointerup", "pointercancel", "keyup", "blur"]) {
      addEventListener(release, () => { this.isPressed = false; });
    }
    addEventListener("keydown", (event) => {
      if (event.key === "Tab" || event.key === "Enter") this.isFocusFromPointer = false;
      const hasModifier = event.ctrlKey || event.metaKey || event.altKey || event.shiftKey;
      if (event.key === " " && !hasModifier && this.page.run) this.handleSpace(event);
    }, { capture: true });
  }

  /**
   * Plays or pauses, unless the user has reached a control with the keyboard.
   * @param {KeyboardEvent} event
   */
  handleSpace(event) {
    /** @type {HTMLElement | SVGElement | null} */
    const control = event.target instanceof Element ? event.target.closest(CONTROLS) : null;
    if (control && !this.isFocusFromPointer) {
      this.isPressed = !(control instanceof HTMLSelectElement);
      return;
    }

    event.preventDefault();
    event.stopPropagation();
    // A button that keeps the focus could take the release of the key as a click.
    control?.blur();
    if (!event.repeat) this.toggle();
  }

  toggle() {
    if (this.isPlaying) this.pause();
    else this.play();
  }

  /** Plays from the current step. A run that cannot continue begins again. */
  play() {
    if (this.isAtEnd() && !this.canContinue()) this.page.moveTo(0);
    this.isPlaying = true;
    this.page.compactRows.set(true);
    this.update();
  }

  pause() {
    if (!this.isPlaying) return;
    this.isPlaying = false;
    this.update();
  }

  /** Shows the controls and the caption of the current step, and sets the timer for the next. */
  update() {
    const { run, step } = this.page;
    const next = this.isPlaying ? this.nextAction() : undefined;
    const isAtRest = this.isPlaying && !next && this.canContinue();
    const rest = isAtRest ? describeRest(run) : undefined;
    const introduction = this.page.isForeign ? undefined : introductionOf(run);
    this.caption.show(run.frames, step, { isPlaying: this.isPlaying, rest, introduction });
    this.button.textContent = this.isPlaying ? "Pause" : "Play";
    this.button.disabled = false;
    this.speed.disabled = false;
    document.body.classList.toggle("playing", this.isPlaying);
    // While the run plays, screen readers announce the captions, and not every step.
    document.getElementById("position")?.setAttribute("aria-live", this.isPlaying ? "off" : "polite");

    const { verb, server } = parseAction(next ?? "");
    const expiring = TIMEOUTS.includes(verb) ? server : null;
    const reading = this.atSpeed(READING_TIME * (run.frames[step].note?.length ?? 0));
    const duration = Math.max(this.motionTime() + reading, expiring ? this.atSpeed(TIMER_DURATION) : 0);
    this.page.picture.showTimer(expiring ? { server: expiring, duration } : undefined);

    clearTimeout(this.timer);
    if (this.isPlaying && !isAtRest) this.timer = setTimeout(() => this.tick(), duration);
  }

  /** Returns the action after the current step: a recorded one, or else that of the scheduler. */
  nextAction() {
    const { run, step } = this.page;
    if (!this.isAtEnd()) return run.frames[step + 1].action;
    return this.canContinue() ? scheduledAction(run) : undefined;
  }

  /** Returns how long the messages of the current step move, in milliseconds. */
  motionTime() {
    const { verb } = parseAction(this.page.run.frames[this.page.step].action ?? "");
    return this.atSpeed(ARRIVALS.includes(verb) ? ARRIVAL_DURATION : STEP_DURATION);
  }

  /** @param {number} duration A duration at normal speed. */
  atSpeed(duration) {
    return duration / Number(this.speed.value);
  }

  isAtEnd() {
    return this.page.step === this.page.run.frames.length - 1;
  }

  /** Returns whether steps can be added. A counterexample to liveness has a fixed end. */
  canContinue() {
    return this.page.isServed && !this.page.run.frames.some(({ marks }) => marks?.length);
  }

  /** Returns whether a step would replace a button or a menu that the user is operating. */
  mustWait() {
    return this.isPressed || document.querySelector(":popover-open") !== null;
  }

  async tick() {
    const { page } = this;
    const { run, step, running } = page;
    // Whatever the user does in the meantime takes precedence over this step.
    const isOutdated = () => !this.isPlaying || this.mustWait()
      || page.running !== running || page.run !== run || page.step !== step;
    await running;
    if (isOutdated()) return this.update();

    if (!this.isAtEnd()) {
      page.moveTo(step + 1);
      return this.afterStep();
    }
    const action = this.nextAction();
    if (!action) return this.pause();
    try {
      const text = toScenario(run, step, narrated(run, step, [action]));
      const [longer, packed] = await page.load(text);
      if (isOutdated()) return this.update();
      page.show(longer, packed, step + 1);
      page.writeAddressSoon();
      return this.afterStep();
    } catch (error) {
      report(error instanceof Error ? error.message : String(error));
      return this.pause();
    }
  }

  /** Shows who has acted, and pauses at a new violation. */
  afterStep() {
    const { run: { frames }, step } = this.page;
    const known = new Set(frames[step - 1].violated.map(([name]) => name));
    if (frames[step].violated.every(([name]) => known.has(name))) {
      revealActingServer();
      return;
    }
    this.pause();
    document.getElementById("verdict")?.scrollIntoView({ block: "nearest" });
  }
}
