// Cuts and heals the link between two servers.

import { isDown } from "quorate/stopping";

/** @typedef {import("quorate/frames").Frame} Frame */

/**
 * Returns the command that heals a link with a cut in either direction, or else cuts both
 * directions. Returns undefined if the network does not allow it, or if an end is down.
 * @param {Frame} frame
 * @param {string} one
 * @param {string} other
 * @returns {import("quorate/frames").Command | undefined}
 */
export function cutOrHeal(frame, one, other) {
  if (isDown(frame, one) || isDown(frame, other)) return undefined;

  const link = `link between ${one} and ${other}`;
  const otherCuts = frame.cuts.filter((ends) => !ends.includes(one) || !ends.includes(other));

  if (otherCuts.length < frame.cuts.length) {
    if (!frame.can.includes("heal")) return undefined;
    // `heal` ends all cuts, so those of other links are made again.
    const cuts = otherCuts.map(([from, to]) => `cut ${from}>${to}`);
    return { verb: "Heal", lines: [`# The ${link} works again.`, "heal", ...cuts] };
  }

  const cuts = [`cut ${one}>${other}`, `cut ${other}>${one}`];
  if (!cuts.every((cut) => frame.can.includes(cut))) return undefined;
  return { verb: "Cut", lines: [`# The ${link} is cut in both directions.`, ...cuts] };
}
