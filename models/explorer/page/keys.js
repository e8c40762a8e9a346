// Keys that move through the steps.

/** Moves through the steps of a page. `page` has a `run`, a current `step` and `goTo`. */
export function followKeys(page) {
  addEventListener("keydown", (event) => {
    // The keys of a select choose an option, except those that a presenter's remote sends.
    if (event.target.closest?.("select") && !event.key.startsWith("Page")) return;
    const hasModifier = event.ctrlKey || event.metaKey || event.altKey || event.shiftKey;
    if (hasModifier || !page.run || document.querySelector(":popover-open")) return;
    const step = targetOf(event, page);
    if (step === undefined) return;
    event.preventDefault();
    page.goTo(step);
  });
}

/** Returns the step to which a key leads, or undefined. */
function targetOf(event, { step, run }) {
  const keys = {
    ArrowLeft: step - 1,
    ArrowRight: step + 1,
    PageUp: step - 1,
    PageDown: step + 1,
    Home: 0,
    End: run.frames.length - 1,
  };
  const isInHistory = document.getElementById("history").contains(event.target);
  if (isInHistory) Object.assign(keys, { ArrowUp: step - 1, ArrowDown: step + 1 });
  return keys[event.key];
}
