// The links between the servers in the picture.

import { isCut } from "quorate/connectivity";
import { cutOrHeal } from "quorate/cutting";
import { svg } from "quorate/elements";
import { control } from "quorate/picture_control";
import { direction, distance, translation } from "quorate/picture_layout";
import { isDown } from "quorate/stopping";

/**
 * @typedef {import("quorate/frames").Frame} Frame
 * @typedef {import("quorate/picture_layout").Layout} Layout
 * @typedef {import("quorate/picture_layout").Route} Route
 * @typedef {{ from: string, to: string }} Link
 */

/** How far the two arrows of a one-way link are from its axis. */
const ARROW_OFFSET = 6;

/** How far a click may be from the axis of a link. */
const REACH = 12;

/** @type {(route: Route, style: string) => SVGElement} */
const line = (route, style) =>
  svg("line", { class: `wire ${style}`, x1: route(0).x, y1: route(0).y, x2: route(1).x, y2: route(1).y });

/** @type {(route: Route, part: number) => SVGElement} */
const cutMark = (route, part) => svg("g", { class: "cut-mark", transform: translation(route(part)) },
  svg("circle", { r: 9 }), svg("path", { d: "M-5-5l10 10m0-10l-10 10" }));

/**
 * Draws one direction of a link as an arrow.
 * @param {Link} link
 * @param {Frame} frame
 * @param {Layout} layout
 */
function arrow({ from, to }, frame, layout) {
  const route = layout.route(from, to, ARROW_OFFSET);
  const tip = 1 - (layout.radius + 1) / distance(route(0), route(1));
  const style = isCut(frame, from, to) ? "broken" : "one-way";
  const transform = `${translation(route(tip))} rotate(${direction(route, tip)})`;
  return svg("g", {},
    line(route, style),
    svg("path", { class: `arrowhead ${style}`, d: "M0 0l-11-5v10z", transform }),
    style === "broken" && cutMark(route, layout.cutPart(from, to)));
}

/**
 * Returns the state of a link between running servers, in words and in shapes.
 * @param {Link} link
 * @param {Frame} frame
 * @param {Layout} layout
 */
function appearance(link, frame, layout) {
  const route = layout.route(link.from, link.to);
  const directions = [link, { from: link.to, to: link.from }];
  const cuts = directions.filter(({ from, to }) => isCut(frame, from, to));
  if (cuts.length === 0) return { state: "working", shapes: [line(route, "working")] };
  if (cuts.length === 2) {
    return { state: "cut", shapes: [line(route, "broken"), cutMark(route, layout.cutPart(link.from, link.to))] };
  }
  return {
    state: `cut from ${cuts[0].from} to ${cuts[0].to}`,
    shapes: directions.map((oneWay) => arrow(oneWay, frame, layout)),
  };
}

/**
 * Returns the area that receives the clicks on a link, and shows its focus.
 * @param {Route} route
 */
const clickArea = (route) => svg("rect", {
  class: "click-area",
  y: -REACH,
  width: distance(route(0), route(1)),
  height: 2 * REACH,
  transform: `${translation(route(0))} rotate(${direction(route, 0)})`,
});

/**
 * Draws each link as the button that cuts or heals it.
 * @param {Frame} frame
 * @param {Layout} layout
 * @param {import("quorate/frames").Perform | null} perform
 */
export function drawLinks(frame, layout, perform) {
  const links = layout.ids.flatMap((from, place) => layout.ids.slice(place + 1).map((to) => ({ from, to })));
  return links.map((link) => {
    const { from, to } = link;
    const route = layout.route(from, to);
    // The cuts around a stopped server are part of its stop, so only its start heals them.
    if (isDown(frame, from) || isDown(frame, to)) return line(route, "unused");

    const { state, shapes } = appearance(link, frame, layout);
    const description = `the link between ${from} and ${to} (${state})`;
    const group = control(`link ${from} ${to}`, description, (now) => cutOrHeal(now, from, to), frame, perform);
    group.append(clickArea(route), ...shapes);
    return group;
  });
}
