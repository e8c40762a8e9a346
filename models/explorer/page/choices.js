// Turns a click into lines of a scenario.
//
// A fast click can hit a button before the page has drawn the result of the previous one. So a
// button does not hold its lines. It holds a choice, which finds them in the frame that they follow.

import { messageNotation, parseAction } from "quorate/notation";

/**
 * @typedef {import("quorate/frames").Frame} Frame
 * @typedef {import("quorate/frames").Choice} Choice
 */

/** The verbs of the actions that contain the number of the next request. */
const REQUESTS = ["propose", "read"];

/** @type {(frame: Frame) => string[]} */
const possibleActions = (frame) => [
  ...frame.can,
  ...frame.servers.flatMap(({ can }) => can),
  ...frame.messages.flatMap((message) => message.can.map((verb) => `${verb} ${messageNotation(message)}`)),
];

/** @type {(action: string) => string} */
const unnumbered = (action) =>
  (REQUESTS.includes(parseAction(action).verb) ? action.replaceAll(/r\d+/g, "r") : action);

/**
 * Chooses those of the actions that are still possible. A request gets the next free number.
 * @param {string[]} actions
 * @returns {Choice}
 */
export function ifPossible(...actions) {
  const wanted = actions.map(unnumbered);
  return (frame) => possibleActions(frame).filter((action) => wanted.includes(unnumbered(action)));
}

/**
 * Chooses the lines of a command, if the frame has that command.
 * @param {import("quorate/frames").CommandAt} commandAt
 * @returns {Choice}
 */
export const linesOf = (commandAt) => (frame) => commandAt(frame)?.lines ?? [];
