// Makes a part of the picture a button for the pointer, the keyboard and screen readers.

import { linesOf } from "quorate/choices";
import { svg } from "quorate/elements";
import { notify } from "quorate/notices";

/**
 * Returns an empty group with a description. It is a button if its command can be performed, or if
 * there is a refusal.
 * @param {string} key Identifies the group between steps, so that it keeps the focus.
 * @param {string} description
 * @param {import("quorate/frames").CommandAt} commandAt
 * @param {import("quorate/frames").Frame} frame
 * @param {import("quorate/frames").Perform | null} perform
 * @param {string} [refusal] What a click says if the frame has no command.
 * @returns {SVGElement}
 */
export function control(key, description, commandAt, frame, perform, refusal) {
  const command = commandAt(frame);
  if (!perform || !(command || refusal)) {
    return svg("g", { "data-key": key, role: "img" }, svg("title", {}, description));
  }

  const onclick = () => (command ? perform(linesOf(commandAt)) : notify(refusal));
  const onkeydown = (/** @type {KeyboardEvent} */ event) => {
    if (event.key !== "Enter" && event.key !== " ") return;
    event.preventDefault();
    if (!event.repeat) onclick();
  };
  return svg("g", { "data-key": key, role: "button", tabindex: 0, onclick, onkeydown },
    svg("title", {}, command ? `${command.verb} ${description}` : description));
}
