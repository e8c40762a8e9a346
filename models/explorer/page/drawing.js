// The drawing beside the steps. Each server has a lane, and time runs downwards. A message is a
// line from the step that sent it to the step that delivered it.

import { svg, termClass } from "quorate/elements";
import { isVoter } from "quorate/members";
import { parseAction } from "quorate/notation";

/** The distance between two lanes, as in the style sheet. */
const LANE = 26;

const laneX = (place) => (place + 0.75) * LANE;

/**
 * Finds the messages that were delivered or lost, with the steps that sent and received them.
 * Of equal messages, the oldest arrives first.
 */
export function findMessages(frames) {
  const sentAt = new Map();
  const messages = [];
  frames.forEach(({ action, did }, step) => {
    const { verb, from, to, term } = parseAction(action ?? "");
    if (term) {
      const notation = action.slice(verb.length + 1);
      const steps = sentAt.get(notation) ?? [];
      const sent = verb === "duplicate" ? steps[0] : steps.shift();
      const isLost = verb === "drop";
      if (sent !== undefined) messages.push({ from, to, term, sent, step, isLost });
    }
    for (const line of did) {
      if (!line.startsWith("sends ")) continue;
      const notation = line.slice("sends ".length);
      if (!sentAt.has(notation)) sentAt.set(notation, []);
      sentAt.get(notation).push(step);
    }
  });
  return messages;
}

/** Draws a run beside rows with these middles. Returns the element and a function for moves. */
export function drawHistory(run, middles, height) {
  const places = new Map(run.frames.at(-1).servers.map(({ id }, place) => [id, place]));
  const x = (id) => laneX(places.get(id));
  const messages = findMessages(run.frames);
  const line = (message, state = "") => svg("line", {
    class: `message ${termClass(message.term)}${message.isLost ? " lost" : ""}${state}`,
    x1: x(message.from),
    y1: middles[message.sent],
    x2: x(message.to),
    y2: middles[message.step],
  });
  const marks = run.frames.map((frame, step) => mark(frame, places, middles[step]));
  const atStep = groupBySteps(messages);
  const width = LANE * (places.size + 0.5);
  const later = svg("rect", { class: "later", width, height });
  const current = svg("g");
  const element = svg("svg", { class: "drawing", width, height, "aria-hidden": "true" },
    lanes(run.frames, middles), messages.map((message) => line(message)), marks, later, current);
  const moveTo = (step, rowHeight) => {
    later.setAttribute("y", middles[step] + rowHeight / 2);
    const touching = atStep.get(step) ?? [];
    const copy = marks[step]?.cloneNode();
    copy?.classList.add("current");
    const lines = touching.map((message) =>
      line(message, message.step === step ? " received" : " sent"));
    current.replaceChildren(...lines, ...(copy ? [copy] : []));
  };
  return { element, moveTo };
}

function groupBySteps(messages) {
  const groups = new Map();
  for (const message of messages) {
    for (const step of new Set([message.sent, message.step])) {
      if (!groups.has(step)) groups.set(step, []);
      groups.get(step).push(message);
    }
  }
  return groups;
}

/** Draws one line for as long as a server keeps its role, term and vote. */
function lanes(frames, middles) {
  return frames[0].servers.flatMap((_, place) => {
    const style = (step) => {
      const { servers, configuration } = frames[step];
      const { id, role, term } = servers[place];
      return `lane ${role} ${termClass(term)}${isVoter(id, configuration) ? "" : " no-vote"}`;
    };
    const lines = [];
    for (let from = 0, step = 1; step < frames.length; step += 1) {
      if (step + 1 < frames.length && style(step) === style(from)) continue;
      const [x, y1, y2] = [laneX(place), middles[from], middles[step]];
      lines.push(svg("line", { class: style(from), x1: x, x2: x, y1, y2 }));
      from = step;
    }
    return lines;
  });
}

/** Draws an action on the lane of its server: a square for writes, a cross for crashes. */
function mark(frame, places, y) {
  const { server, from, to, ...action } = parseAction(frame.action ?? "");
  const verb = frame.change?.verb ?? action.verb;
  const place = places.get(frame.change?.subject ?? server ?? (verb === "drop" ? from : to));
  if (place === undefined || verb === "cut") return null;
  const x = laneX(place);
  const color = termClass(frame.servers[place].term);
  if (verb === "sync") {
    return svg("rect", { class: `mark ${color}`, x: x - 3.5, y: y - 3.5, width: 7, height: 7 });
  }
  if (verb === "crash" || verb === "wipe") {
    return svg("path", { class: "mark cross", d: `M${x - 5} ${y - 5}l10 10m0 -10l-10 10` });
  }
  return svg("circle", { class: `mark ${color}`, cx: x, cy: y, r: 4 });
}
