// Stops and starts servers.
//
// In a scenario, a crashed server restarts at once. So a stop is a crash after which all links of
// the server are cut, and a start heals them. The comments "n1 stops." and "n1 starts again." tell
// the page which server is down. The core ignores comments, so `quorate replay` runs the same steps.

import { h } from "quorate/elements";
import { actingServer, calmLine } from "quorate/frames";
import { parseAction } from "quorate/notation";

/** @typedef {import("quorate/frames").Frame} Frame */

/**
 * Gives each stopped server the role "down", and no actions.
 * @param {Frame[]} frames
 * @returns {Frame[]}
 */
export function markStopped(frames) {
  /** @type {Set<string>} */
  const stopped = new Set();
  return frames.map((frame) => {
    const acting = actingServer(frame);
    for (const id of stopped) {
      if (id === acting || frame.note?.includes(`${id} starts again.`)) stopped.delete(id);
    }
    const isCrash = frame.action?.startsWith("crash ");
    if (acting && isCrash && frame.note?.includes(`${acting} stops.`)) stopped.add(acting);
    // A counterexample to liveness names the servers that stay down.
    const down = /down=\{([^}]+)\}/.exec(calmLine(frame) ?? "");
    for (const id of down?.[1].split(",") ?? []) stopped.add(id);

    if (stopped.size === 0) return frame;
    const servers = frame.servers.map((server) =>
      (stopped.has(server.id) ? { ...server, role: "down", can: [] } : server));
    return { ...frame, servers };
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
 * Returns the lines that start a server.
 * @param {Frame} frame
 * @param {string} id
 */
function startLines(frame, id) {
  const comment = `# ${id} starts again. It has only what was on its disk.`;
  // A comment needs an action. Without cuts to heal, that is the restart from the disk.
  if (frame.cuts.length === 0) return [comment, `crash ${id} keep=0`];

  // `heal` ends all cuts, so those that have another reason are made again.
  const remaining = frame.cuts.filter((link) =>
    !link.includes(id) || link.some((end) => end !== id && isDown(frame, end)));
  return [comment, "heal", ...remaining.map(([from, to]) => `cut ${from}>${to}`)];
}

/**
 * Returns the actions, and after a `heal` the cuts that keep the stopped servers down.
 * @param {Frame} frame
 * @param {string[]} actions
 */
export function keepStopped(frame, actions) {
  if (actions[0] !== "heal") return actions;
  const remaining = frame.cuts.filter((link) => link.some((end) => isDown(frame, end)));
  return [...actions, ...remaining.map(([from, to]) => `cut ${from}>${to}`)];
}

/**
 * Returns the command that stops a running server, or starts a stopped one, if that is possible.
 * @param {import("quorate/frames").Server} server
 * @param {Frame} frame
 * @returns {import("quorate/frames").Command | undefined}
 */
export function stopOrStart({ id, role, can }, frame) {
  if (role === "down") return { verb: "Start", lines: startLines(frame, id) };
  return can.includes(`crash ${id} keep=0`) ? { verb: "Stop", lines: stopLines(frame, id) } : undefined;
}

/**
 * Returns the button for that command.
 * @param {import("quorate/frames").Server} server
 * @param {Frame} frame
 * @param {import("quorate/frames").Perform} perform
 */
export function stopButton(server, frame, perform) {
  const command = stopOrStart(server, frame);
  return command && h("button", {
    "data-key": `stop or start ${server.id}`,
    "aria-label": `${command.verb} ${server.id}`,
    onclick: () => perform(...command.lines),
  }, command.verb);
}
