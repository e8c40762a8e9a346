// The servers in the picture.

import { svg, termClass } from "quorate/elements";
import { actingServer } from "quorate/frames";
import { missingVote } from "quorate/members";
import { control } from "quorate/picture_control";
import { translation } from "quorate/picture_layout";
import { diskSymbol } from "quorate/picture_symbols";
import { stopOrStart } from "quorate/stopping";

/**
 * @typedef {import("quorate/frames").Frame} Frame
 * @typedef {import("quorate/frames").Server} Server
 * @typedef {import("quorate/picture_layout").Layout} Layout
 */

/** The radius at which a node is drawn, before it is scaled to that of the layout. */
const RADIUS = 38;

/** The most characters of a name that fit into a node. */
const MAX_NAME = 6;

/** @type {(id: string, layout: Layout) => string} */
const placement = (id, layout) => `${translation(layout.centre(id))} scale(${layout.radius / RADIUS})`;

/** @type {(server: Server, frame: Frame) => string} */
const roleName = ({ id, role }, { configuration }) =>
  (role === "follower" ? missingVote(id, configuration) ?? role : role);

/**
 * Shortens a long name from a trace. Such names often differ in one number only, so this keeps the
 * part at which they begin to differ.
 * @param {string} id
 * @param {string[]} ids
 */
function shortName(id, ids) {
  const letters = [...id];
  if (letters.length <= MAX_NAME) return id;
  const longNames = ids.map((other) => [...other]).filter((name) => name.length > MAX_NAME);
  const differs = letters.findIndex((letter, place) => longNames.some((name) => name[place] !== letter));
  const kept = MAX_NAME - 2;
  const start = Math.max(0, Math.min(differs - 2, letters.length - kept));
  const end = start + kept;
  return `${start > 0 ? "…" : ""}${letters.slice(start, end).join("")}${end < letters.length ? "…" : ""}`;
}

/**
 * Returns a line of text, in smaller type if it has more than `room` characters.
 * @param {string} text
 * @param {{ y: number, size: number, room: number }} line
 */
const fitted = (text, { y, size, room }) =>
  svg("text", { y, "font-size": size * Math.min(1, room / text.length) }, text);

/**
 * Draws a server with its name, role and term.
 * @param {Server} server
 * @param {Frame} frame
 * @param {Layout} layout
 * @returns {SVGElement}
 */
export function drawServer(server, frame, layout) {
  const { id, role, term, writes } = server;
  const attributes = {
    class: `node ${termClass(term)}`,
    "data-role": roleName(server, frame),
    transform: placement(id, layout),
  };
  return svg("g", attributes,
    svg("circle", { r: RADIUS }),
    fitted(shortName(id, layout.ids), { y: -10, size: 19, room: 4.6 }),
    fitted(roleName(server, frame), { y: 7, size: 13, room: 8.6 }),
    fitted(`term ${term}`, { y: 22, size: 12.5, room: 7 }),
    role === "down" && svg("g", { class: "stop-sign", transform: "translate(28 -28)" },
      svg("circle", { r: 10 }), svg("path", { d: "M-5 0h10" })),
    role !== "down" && writes.length > 0 && svg("g", { transform: "translate(30 -28) scale(1.2)" }, diskSymbol()));
}

/**
 * Draws a server as the button that stops or starts it. The server that acts has a halo.
 * @param {Server} server
 * @param {Frame} frame
 * @param {Layout} layout
 * @param {import("quorate/frames").Perform | null} perform
 */
export function drawNode(server, frame, layout, perform) {
  const { id, term } = server;
  const description = `${id} (${roleName(server, frame)}, term ${term})`;
  const node = control(`node ${id}`, description, (now) => stopOrStart(now, id), frame, perform);
  const style = `halo ${termClass(term)}${id === actingServer(frame) ? " active" : ""}`;
  node.append(
    svg("circle", { class: style, r: RADIUS + 8, transform: placement(id, layout) }),
    drawServer(server, frame, layout));
  return node;
}

/**
 * Draws the ring of a timer around a server.
 * @param {import("quorate/picture").Timer} timer
 * @param {Layout} layout
 */
export const drawTimer = ({ server, duration }, layout) => svg("circle", {
  class: "timer",
  "data-server": server,
  r: RADIUS + 6,
  pathLength: 1,
  transform: `${placement(server, layout)} rotate(-90)`,
  style: `--duration: ${duration}ms`,
});
