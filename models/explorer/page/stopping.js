// Stops and starts servers.
//
// In a scenario, a crashed server restarts at once. So a stop is a crash after which all links of
// the server are cut. A start drops the messages that wait on those links, and undoes the cuts of
// the stop. The comments "n1 stops." and "n1 starts again." tell the page which server is down. The
// core ignores comments, so `quorate replay` runs the same steps.

import { linesOf } from "quorate/choices";
import { h } from "quorate/elements";
import { actingServer, calmLine } from "quorate/frames";
import { messageNotation, parseAction } from "quorate/notation";

/** @typedef {import("quorate/frames").Frame} Frame */

/** The comment of a `heal` that concerns one server or link. The other cuts are made again after it. */
const PARTIAL_HEAL = /(starts|works) again\./;

/** @type {(link: [string, string]) => string} */
const cutLine = ([from, to]) => `cut ${from}>${to}`;

/**
 * Returns the cuts that are not part of a stop. A link of a stopped server keeps the state that it
 * had before the stop, until the whole network heals.
 * @param {Frame} frame
 * @param {Set<string>} stopped
 * @param {[string, string][]} before The result for the previous frame.
 */
function networkCutsAt({ action, note, cuts }, stopped, before) {
  if (action === "heal" && !PARTIAL_HEAL.test(note ?? "")) return [];
  const hasStoppedEnd = (/** @type {string[]} */ link) => link.some((end) => stopped.has(end));
  return [...before.filter(hasStoppedEnd), ...cuts.filter((link) => !hasStoppedEnd(link))];
}

/**
 * Gives each stopped server the role "down" and no actions, and its frames their `networkCuts`.
 * @param {Frame[]} frames
 * @returns {Frame[]}
 */
export function markStopped(frames) {
  /** @type {Set<string>} */
  const stopped = new Set();
  /** @type {[string, string][]} */
  let networkCuts = [];
  return frames.map((frame) => {
    const acting = actingServer(frame);
    const isCrash = frame.action?.startsWith("crash ");
    for (const id of stopped) {
      if ((id === acting && !isCrash) || frame.note?.includes(`${id} starts again.`)) stopped.delete(id);
    }
    if (acting && isCrash && frame.note?.includes(`${acting} stops.`)) stopped.add(acting);
    // A counterexample to liveness names the servers that stay down.
    const down = /down=\{([^}]+)\}/.exec(calmLine(frame) ?? "");
    for (const id of down?.[1].split(",") ?? []) stopped.add(id);

    networkCuts = networkCutsAt(frame, stopped, networkCuts);
    if (stopped.size === 0) return frame;
    const servers = frame.servers.map((server) =>
      (stopped.has(server.id) ? { ...server, role: "down", can: [] } : server));
    return { ...frame, servers, networkCuts };
  });
}

/**
 * Returns whether a server is down.
 * @param {Frame} frame
 * @param {string} id
 */
export const isDown = (frame, id) =>
  frame.servers.some((server) => server.id === id && server.role === "down");

/**
 * Returns the lines that stop a server.
 * @param {Frame} frame
 * @param {string} id
 */
function stopLines(frame, id) {
  const cuts = frame.can.filter((action) => {
    const { verb, from, to } = parseAction(action);
    return verb === "cut" && (from === id || to === id);
  });
  return [`# ${id} stops. It sends nothing more, and nothing reaches it.`, `crash ${id} keep=0`, ...cuts];
}

/**
 * Returns the lines that drop the messages to and from a server, as far as the network allows it.
 * @param {Frame} frame
 * @param {string} id
 * @returns {string[]}
 */
function dropLines(frame, id) {
  const drops = frame.messages
    .filter(({ from, to, can }) => (from === id || to === id) && can.includes("drop"))
    .flatMap((message) => Array(message.count).fill(`drop ${messageNotation(message)}`));
  return drops.length > 0 ? [`# The messages on the links of the stopped ${id} are lost.`, ...drops] : [];
}

/**
 * Returns the lines that start a server.
 * @param {Frame} frame
 * @param {string} id
 */
function startLines(frame, id) {
  const comment = `# ${id} starts again. It has only what was on its disk.`;
  // A comment needs an action. Without cuts to heal, that is the restart from the disk.
  if (frame.cuts.length === 0) return [comment, `crash ${id} keep=0`];

  // `heal` ends all cuts, so those that have another reason are made again.
  const networkCuts = frame.networkCuts?.map(cutLine) ?? [];
  const remaining = frame.cuts.filter((link) =>
    networkCuts.includes(cutLine(link)) || link.some((end) => end !== id && isDown(frame, end)));
  return [comment, "heal", ...remaining.map(cutLine)];
}

/**
 * Adapts `heal` and `settle` so that the stopped servers stay down. Other actions stay as they are.
 * @param {Frame} frame
 * @param {string[]} actions
 */
export function keepStopped(frame, actions) {
  const running = frame.servers.map(({ id }) => id).filter((id) => !isDown(frame, id));
  if (running.length === frame.servers.length) return actions;

  // A story can stop a server without cutting its links.
  if (actions[0] === "settle") return [`settle {${running.join(",")}}`];
  if (actions[0] !== "heal") return actions;
  const remaining = frame.cuts.filter((link) => link.some((end) => isDown(frame, end)));
  return [...actions, ...remaining.map(cutLine)];
}

/**
 * Returns the command that stops a running server, or starts a stopped one, if that is possible.
 * @param {Frame} frame
 * @param {string} id
 * @returns {import("quorate/frames").Command | undefined}
 */
export function stopOrStart(frame, id) {
  if (isDown(frame, id)) return { verb: "Start", lines: [...dropLines(frame, id), ...startLines(frame, id)] };
  const canCrash = frame.servers.some(({ can }) => can.includes(`crash ${id} keep=0`));
  return canCrash ? { verb: "Stop", lines: stopLines(frame, id) } : undefined;
}

/**
 * Returns the button for that command.
 * @param {import("quorate/frames").Server} server
 * @param {Frame} frame
 * @param {import("quorate/frames").Perform} perform
 */
export function stopButton(server, frame, perform) {
  const command = stopOrStart(frame, server.id);
  return command && h("button", {
    "data-key": `stop or start ${server.id}`,
    "aria-label": `${command.verb} ${server.id}`,
    onclick: () => perform(linesOf((now) => stopOrStart(now, server.id))),
  }, command.verb);
}
