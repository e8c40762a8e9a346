// The client in the picture, with its requests and their replies.

import { svg } from "quorate/elements";
import { actingServer } from "quorate/frames";
import { parseAction } from "quorate/notation";
import { control } from "quorate/picture_control";
import { sample, translation } from "quorate/picture_layout";
import { wordSymbol } from "quorate/picture_symbols";

/**
 * @typedef {import("quorate/frames").Frame} Frame
 * @typedef {import("quorate/picture_layout").Layout} Layout
 * @typedef {import("quorate/picture_messages").Packet} Packet
 */

/** The effect of a reply, such as "answers r1: written at 2" or "answers r1: not leader, try n2". */
const REPLY = /^answers r\d+: (.+?)(?: at \d+|, try \w+)?$/;

const NO_LEADER = "The client sends its writes to the leader, and there is none. Elect one first.";

/** @type {(frame: Frame) => string[]} */
const replies = ({ did }) => did.filter((effect) => REPLY.test(effect));

/**
 * Returns the request that reaches a server in a step.
 * @param {Frame} frame
 * @param {Layout} layout
 * @returns {Packet | undefined}
 */
export function requestPacket({ action }, layout) {
  const { verb, server, words } = parseAction(action ?? "");
  if (!action || !server || !["propose", "read"].includes(verb)) return undefined;
  const [first, ...others] = words[0].split(",");
  // The request r1 writes the command c1.
  const symbol = () => wordSymbol("filled", verb === "read" ? "read" : first.replace("r", "c"));
  return { key: action, term: 0, symbol, route: layout.clientRoute(server), part: 0, more: others.length };
}

/**
 * Returns a packet for the replies of a step, if it has any.
 * @param {Frame} frame
 * @param {Layout} layout
 * @returns {Packet[]}
 */
export function replyPackets(frame, layout) {
  const [first, ...others] = replies(frame);
  const server = actingServer(frame);
  if (!first || !server) return [];
  const outward = layout.clientRoute(server);
  return [{
    key: first,
    term: 0,
    symbol: () => wordSymbol("outlined", first.replace(REPLY, "$1")),
    route: (part) => outward(1 - part),
    part: 1,
    isHidden: true,
    more: others.length,
  }];
}

/**
 * Draws a line to each server for which the client waits, or which replies in this step.
 * @param {Frame} frame
 * @param {Layout} layout
 */
export function drawClientLinks(frame, layout) {
  const replying = replies(frame).length > 0 ? actingServer(frame) : undefined;
  const used = layout.ids.filter((id) => id === replying || frame.waiting.some(({ server }) => server === id));
  return used.map((id) => {
    const points = sample(layout.clientRoute(id)).map(({ x, y }) => `${x},${y}`);
    return svg("polyline", { class: "client-link", points: points.join(" ") });
  });
}

/**
 * Returns the command that sends a write to the newest leader.
 * @param {Frame} frame
 */
function writeCommand(frame) {
  const [leader] = frame.servers.filter(({ role }) => role === "leader").sort((a, b) => b.term - a.term);
  const write = leader?.can.find((action) => action.startsWith("propose "));
  return write ? { verb: "Send a write from", lines: [write] } : undefined;
}

/**
 * Draws the client as the button for that command.
 * @param {Frame} frame
 * @param {Layout} layout
 * @param {import("quorate/frames").Perform | null} perform
 */
export function drawClient(frame, layout, perform) {
  const outcome = replies(frame).at(-1)?.replace(REPLY, "$1") ?? (frame.waiting.length > 0 ? "waiting" : "");

  const client = control("client", "the client", writeCommand, frame, perform, NO_LEADER);
  client.append(svg("g", { class: "client", transform: translation(layout.client) },
    svg("rect", { class: "click-area", x: -28, y: -18, width: 56, height: 56, rx: 8 }),
    svg("path", { d: "M-15-12h30v21h-30zM-20 14h40M-9-6l5 4-5 4M0 3h7" }),
    svg("text", { y: 31 }, "client"),
    svg("text", { class: "outcome", y: 44 }, outcome)));
  return client;
}
