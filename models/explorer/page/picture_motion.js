// Animates one step of the picture, forwards or backwards.
//
// A step has two phases: its message or request arrives, and then the server changes and sends its
// own messages. The animation is an overlay on the finished picture, and removes itself. So the
// next step can interrupt it at any time.

import { svg } from "quorate/elements";
import { actingServer } from "quorate/frames";
import { parseAction } from "quorate/notation";
import { requestPacket } from "quorate/picture_client";
import { sample } from "quorate/picture_layout";
import { drawPacket } from "quorate/picture_messages";
import { drawServer } from "quorate/picture_nodes";

/**
 * @typedef {import("quorate/picture_layout").Layout} Layout
 * @typedef {import("quorate/picture_messages").Packet} Packet
 * @typedef {{ frame: import("quorate/frames").Frame, packets: Packet[] }} Scene
 * @typedef {{ packet: Packet, keyframes: Keyframe[] }} Move
 * @typedef {{ before: Scene, after: Scene, isBackward: boolean, duration: number }} Transition
 */

/**
 * Returns the move of a packet between two parts of its route. It shrinks into both ends.
 * @param {Packet} packet
 * @param {number} start
 * @param {number} end
 * @returns {Move}
 */
function travel(packet, start, end) {
  const keyframes = sample(packet.route, start, end).map(({ x, y }, place, points) => {
    const isInside = (place === 0 && start === 0) || (place === points.length - 1 && end === 1);
    return { transform: `translate(${x}px, ${y}px) scale(${isInside ? 0 : 1})` };
  });
  return { packet, keyframes };
}

/**
 * Returns the move of the message or request that causes a step.
 * @param {Transition} transition
 * @param {Layout} layout
 * @returns {Move | undefined}
 */
function arrival({ before, after }, layout) {
  const request = requestPacket(after.frame, layout);
  if (request) return travel(request, 0, 1);

  const { verb } = parseAction(after.frame.action ?? "");
  const found = before.packets.find(({ key }) => after.frame.action === `${verb} ${key}`);
  if (!found) return undefined;
  const packet = { ...found, more: 0, isDot: false };
  return verb === "drop" ? { packet, keyframes: [{ opacity: 0 }] } : travel(packet, packet.part, 1);
}

/**
 * Returns the moves of the packets that a step sends, and of those that stay in flight.
 * @param {Transition} transition
 */
function departures({ before, after }) {
  const earlier = new Map(before.packets.map((packet) => [packet.key, packet]));
  return after.packets.flatMap((packet) => {
    const old = earlier.get(packet.key);
    if (!old || after.frame.did.includes(`sends ${packet.key}`)) return [travel(packet, 0, packet.part)];
    return old.isHidden && packet.isHidden ? [] : [travel(packet, old.part, packet.part)];
  });
}

/**
 * Keeps the previous look of the acting server for a time, so that a cause precedes its effect.
 * @param {SVGElement} layer
 * @param {Transition} transition
 * @param {Layout} layout
 * @param {number} delay
 */
function delayChange(layer, { before, after, isBackward, duration }, layout, delay) {
  const { frame } = isBackward ? after : before;
  const server = frame.servers.find(({ id }) => id === actingServer(after.frame));
  if (!server || !layout.ids.includes(server.id)) return;
  const previous = layer.appendChild(drawServer(server, frame, layout));
  const timing = { delay, duration: duration / 8 };
  previous.animate({ opacity: 0 }, { ...timing, fill: "both" }).onfinish = () => previous.remove();
}

/**
 * Animates a step.
 * @param {{ packets: SVGElement, overlay: SVGElement }} layers Those of the finished picture.
 * @param {Transition} transition
 * @param {Layout} layout
 */
export function animateStep(layers, transition, layout) {
  const { isBackward, duration } = transition;
  const cause = arrival(transition, layout);
  const phases = [cause ? [cause] : [], departures(transition)];
  const causeTime = cause ? duration / 2 : 0;
  const times = [causeTime, duration - causeTime];
  if (isBackward) {
    phases.reverse();
    times.reverse();
  }

  const moving = svg("g", { class: "moving", "aria-hidden": "true" });
  layers.packets.after(moving);
  phases.forEach((moves, phase) => {
    for (const { packet, keyframes } of moves) {
      moving.appendChild(drawPacket(packet)).animate(keyframes, {
        delay: phase === 0 ? 0 : times[0],
        duration: times[phase],
        direction: isBackward ? "reverse" : "normal",
        easing: "ease-in-out",
        fill: "both",
      });
    }
  });
  layers.packets.animate({ opacity: [0, 0] }, duration).onfinish = () => moving.remove();
  // A packet touches the edge of a node before it reaches the centre.
  delayChange(layers.overlay, transition, layout, 0.75 * times[0]);
}
