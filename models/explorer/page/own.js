// The properties of the user, and what a check has left open.

import { h } from "quorate/elements";

/**
 * @typedef {{ name: string, reading: string, temporal: boolean, hints: string[] }} Formula
 * @typedef {{ own?: { formulas: Formula[], unchecked: [string, string][] }, incomplete?: boolean }} Run
 */

/**
 * Returns the formulas that are checked after each step.
 * @param {Run} run
 */
export const checkedFormulas = ({ own }) => own?.formulas.filter(({ temporal }) => !temporal) ?? [];

/**
 * Returns the verdict on a step without a violation, unless the check is complete.
 * @param {Run} run
 */
export const incompleteVerdict = ({ own, incomplete }) =>
  (incomplete || own?.unchecked.length ? "INCOMPLETE: no violation here, but not everything was checked" : null);

/**
 * Returns a line for each property that was not checked.
 * @param {Run} run
 */
export const uncheckedLines = ({ own }) =>
  own?.unchecked.map(([name, why]) => h("p", { class: "hint" }, h("b", {}, `Not checked: ${name}:`), ` ${why}.`));

/**
 * Returns the formula of a violated property, and its hints.
 * @param {Run} run
 * @param {string} property
 */
export function explanation({ own }, property) {
  const formula = own?.formulas.find(({ name }) => name === property);
  return formula && [h("pre", {}, formula.reading), formula.hints.map((hint) => h("p", { class: "hint" }, hint))];
}
