// What a step did, and whether the properties hold after it.

import { h } from "quorate/elements";
import { counted } from "quorate/notation";
import { explanation, incompleteVerdict } from "quorate/own";

/** Returns the title of a run. Its other paragraphs are folded unless `isOpen`. */
export function introduction(run, name, isOpen) {
  const [title = name, ...paragraphs] = run.about;
  return [
    h("h1", {}, title),
    paragraphs.length > 0 && h("details", { class: "about", open: isOpen },
      h("summary", { "data-key": "about" }, "About this run"),
      paragraphs.map((text) => h("p", {}, text))),
  ];
}

/** Returns the result of the checks. Each violation has its whole reason, the expected one first. */
export function verdict(run, step, properties) {
  const { violated } = run.frames[step];
  if (violated.length === 0) return h("p", {}, incompleteVerdict(run) ?? `✓ All ${properties.length} properties hold`);
  const ordered = violated.toSorted(([a], [b]) => (b === run.expected) - (a === run.expected));
  return ordered.map(([name, reason]) => {
    const label = name === "Evaluation" ? "Cannot evaluate" : `✕ Violated: ${name}:`;
    return [h("p", { class: "violation" }, h("b", {}, label), ` ${reason}.`), explanation(run, name)];
  });
}

/** Describes a frame without an action: the start, or the steps that the page of a trace lacks. */
function withoutAction(leftOut) {
  if (!leftOut) return "The start of the run.";
  return `The page leaves out ${counted(leftOut, "step")} here, and shows the state that follows. `
    + "To see more, run the audit with a larger --last.";
}

/** Returns the effects of a step and the goals that it reached first. */
export function effects(run, step, goals) {
  const { action, did, reached, left_out: leftOut } = run.frames[step];
  const reading = (name) => goals.find((goal) => goal.name === name)?.reading ?? name;
  return h("section", { class: "effects" },
    h("h2", {}, `Step ${step}`),
    h("p", {}, action && !leftOut ? h("code", {}, action) : withoutAction(leftOut)),
    run.frames.length === 1 && !run.frames[0].values && h("p", {}, "Perform an action of a server, or open a story."),
    did.length > 0 && h("ul", {}, did.map((line) => h("li", {}, h("code", {}, line)))),
    reached.length > 0 && [
      h("h3", {}, "Reached for the first time in this run"),
      h("ul", {}, reached.map((name) => h("li", { title: name }, reading(name)))),
    ]);
}

/** Returns all properties. Those that the step violates are marked. */
export function propertyList(frame, properties) {
  const reasons = new Map(frame.violated);
  const unlisted = [...reasons.keys()].filter((name) => properties.every((it) => it.name !== name));
  const items = [...unlisted.map((name) => ({ name })), ...properties].map(({ name, reading, citation }) => {
    const reason = reasons.get(name);
    if (frame.violated.some(([kind, why]) => kind === "Evaluation" && why.startsWith(`${name}: `))) return null;
    return h("li", { class: reason && "violation", title: citation || null },
      h("b", {}, `${reason ? "✕" : "✓"} ${name}`),
      reason ? ` violated: ${reason}` : ` ${reading}`);
  });
  return h("section", { class: "properties" }, h("h2", {}, "Properties"), h("ul", {}, items));
}
