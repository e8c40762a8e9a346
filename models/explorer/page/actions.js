// Buttons for the possible actions. An action without a special place gets a plain button, so the
// page offers every action that the core lists.

import { ifPossible } from "quorate/choices";
import { h } from "quorate/elements";
import { parseAction } from "quorate/notation";

/** The possible actions of one part of the cluster. */
export class Actions {
  /** Without `perform`, as in a saved report, no action is possible. */
  constructor(possible, perform) {
    this.perform = perform;
    this.remaining = new Set(perform ? possible : []);
  }

  /** Returns the button of an action, or null if the action is not possible. */
  button(action, attributes, ...children) {
    if (!this.remaining.delete(action)) return null;
    return h("button", {
      "data-action": action,
      "data-key": action,
      title: action,
      onclick: () => this.perform(ifPossible(action)),
      ...attributes,
    }, children);
  }

  /**
   * Returns the buttons of all remaining actions with a verb. `label` receives the parts of an
   * action and the number of buttons.
   */
  buttons(verb, label) {
    const actions = [...this.remaining].filter((action) => parseAction(action).verb === verb);
    return actions.map((action) =>
      this.button(action, {}, label(parseAction(action), actions.length)));
  }

  /** Returns plain buttons for all remaining actions. */
  others() {
    return [...this.remaining].map((action) => this.button(action, { class: "plain" }, action));
  }
}
