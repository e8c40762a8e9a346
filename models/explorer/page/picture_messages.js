// Places the messages in flight on their links, and draws them.
//
// Messages keep to the right of their link, and the oldest one is nearest to the receiver. A link
// shows the newest messages that fit on it, and counts the others.

import { isCut } from "quorate/connectivity";
import { svg, termClass } from "quorate/elements";
import { messageNotation } from "quorate/notation";
import { direction, distance, translation } from "quorate/picture_layout";
import { messageSymbol, SYMBOL_SIZE } from "quorate/picture_symbols";
import { isDown } from "quorate/stopping";

/**
 * @typedef {import("quorate/frames").Frame} Frame
 * @typedef {import("quorate/frames").Message} Message
 * @typedef {import("quorate/picture_layout").Layout} Layout
 */

/**
 * @typedef {object} Packet A message of a server or of the client, at its place in the picture.
 * @property {string} key Identifies the message between steps.
 * @property {number} term
 * @property {() => import("quorate/picture_symbols").Glyph} symbol
 * @property {import("quorate/picture_layout").Route} route
 * @property {number} part Its place on the route.
 * @property {number} [more] The number of further messages that it stands for.
 * @property {boolean} [isHidden] Whether it has arrived, or another packet stands for it.
 * @property {boolean} [isDot] Whether a dot replaces its symbol.
 * @property {boolean} [isBlocked] Whether it cannot arrive.
 */

/** The distance of a message from the axis of its link. */
const OFFSET = 13;

/** The distance between two messages on a link. */
const SPACING = 48;

/** The number of steps in which the order of sending is looked up. */
const LOOKBACK = 200;

/**
 * Places the messages of one direction of a link.
 * @param {Message[]} queue The newest message first.
 * @param {Frame} frame
 * @param {Layout} layout
 * @returns {Packet[]}
 */
function placeQueue(queue, frame, layout) {
  const { from, to } = queue[0];
  const route = layout.route(from, to, OFFSET);
  const length = distance(route(0), route(1));
  const isBlocked = isCut(frame, from, to) || isDown(frame, to);

  // Links that cross have no room for queues, nor for symbols of messages from earlier terms.
  const isCrowded = layout.ids.length > 3;
  const isDot = (/** @type {Message} */ message) =>
    isCrowded && frame.servers.some(({ id, term }) => (id === from || id === to) && term > message.term);

  // A message waits in front of a cut.
  const end = isBlocked ? length * layout.cutPart(from, to) : length - layout.radius;
  const fitting = Math.floor((end - layout.radius - SYMBOL_SIZE) / SPACING);
  const room = isBlocked || isCrowded ? 1 : Math.max(1, fitting);
  const shown = Math.min(room, queue.length);
  const middle = layout.radius + (end - layout.radius) * (isBlocked ? 0.55 : 0.45);
  const first = Math.max(middle - ((shown - 1) * SPACING) / 2, layout.radius + SYMBOL_SIZE / 2);
  const hidden = queue.slice(shown).reduce((sum, { count }) => sum + count, 0);

  return queue.map((message, place) => ({
    key: messageNotation(message),
    term: message.term,
    symbol: () => messageSymbol(message.kind, message.rest),
    route,
    part: (first + Math.min(place, shown - 1) * SPACING) / length,
    more: message.count - 1 + (place === shown - 1 ? hidden : 0),
    isHidden: place >= shown,
    isBlocked,
    isDot: isDot(message),
  }));
}

/**
 * Places all messages that are in flight between the servers after a step.
 * @param {Frame[]} frames
 * @param {number} step
 * @param {Layout} layout
 */
export function serverPackets(frames, step, layout) {
  const effects = frames.slice(Math.max(0, step - LOOKBACK), step + 1).flatMap(({ did }) => did);
  const order = new Map(effects.map((effect, place) => [effect, place]));
  const sent = (/** @type {Message} */ message) => order.get(`sends ${messageNotation(message)}`) ?? -1;
  const messages = frames[step].messages.toSorted((a, b) => sent(b) - sent(a));

  const queues = layout.ids.flatMap((sender) => layout.ids.map((receiver) =>
    messages.filter(({ from, to }) => from === sender && to === receiver)));
  // Where symbols overlap, the newer one is on top.
  const used = queues.filter((queue) => queue.length > 0).sort(([a], [b]) => sent(a) - sent(b));
  return used.flatMap((queue) => placeQueue(queue, frames[step], layout).reverse());
}

/**
 * Draws a message, with a tip that points to its receiver.
 * @param {Packet} packet
 * @returns {SVGElement}
 */
export function drawPacket({ key, term, symbol, route, part, more = 0, isBlocked, isDot }) {
  const attributes = {
    class: `packet ${termClass(term)}${isBlocked || isDot ? " faint" : ""}`,
    "data-message": key,
    transform: translation(route(part)),
  };
  const degrees = direction(route, part);
  const across = Math.cos((degrees * Math.PI) / 180);
  const down = Math.sin((degrees * Math.PI) / 180);
  // The count stands on the side that faces away from the link.
  const count = (/** @type {number} */ gapX, /** @type {number} */ gapY) =>
    more > 0 && svg("text", { class: "more", x: -down * gapX, y: across * gapY + 4 }, `+${more}`);
  if (isDot) return svg("g", attributes, svg("circle", { r: 4 }), count(16, 12));

  const { element, width } = symbol();
  const edge = Math.min(width / Math.abs(across), SYMBOL_SIZE / Math.abs(down)) / 2;
  return svg("g", attributes,
    svg("path", { d: `M${edge + 3} -3.5l9 3.5-9 3.5 2-3.5z`, transform: `rotate(${degrees})` }),
    element,
    count(width / 2 + 14, SYMBOL_SIZE + 2));
}
