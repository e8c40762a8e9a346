// Elements of the page. Data becomes text and attributes, never HTML.

const SVG = "http://www.w3.org/2000/svg";

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (value === true) element.setAttribute(name, "");
    else if (value !== false && value != null) element.setAttribute(name, value);
  }
  // A long run has more rows than a call can have arguments.
  for (const child of children.flat(Infinity)) {
    if (child != null && child !== false) element.append(child);
  }
  return element;
}

/** Creates an HTML element. Attributes that begin with `on` are event listeners. */
export const h = (name, attributes, ...children) =>
  fill(document.createElement(name), attributes, children);

/** Creates an SVG element. */
export const svg = (name, attributes, ...children) =>
  fill(document.createElementNS(SVG, name), attributes, children);

/** Separates elements with spaces, so that screen readers read them as words. */
export const spaced = (...children) =>
  children.flat(Infinity).filter(Boolean).flatMap((child) => [child, " "]);

/** Returns the class with the colour of a term. Five colours repeat. Term 0 has none. */
export const termClass = (term) => (term > 0 ? `term-${((term - 1) % 5) + 1}` : "term-0");

/**
 * Replaces the children of an element and keeps the keyboard focus.
 *
 * The new element with the same `data-key` gets the focus. If there is none, the nearest
 * container with a `data-key` passes it to its first button.
 */
export function replaceChildren(parent, ...children) {
  const keys = parent.contains(document.activeElement) ? keysAround(document.activeElement) : [];
  parent.replaceChildren(...children.flat(Infinity).filter(Boolean));
  for (const key of keys) {
    const element = parent.querySelector(`[data-key="${CSS.escape(key)}"]`);
    for (const target of [element, element?.querySelector("button:enabled")]) {
      target?.focus({ preventScroll: true });
      if (target && document.activeElement === target) return;
    }
  }
}

/** Replaces the children only if they differ, so that clicks, selections and tooltips survive. */
export function updateChildren(parent, ...children) {
  const next = children.flat(Infinity).filter(Boolean);
  const isEqual = next.length === parent.childNodes.length
    && next.every((child, place) => child.isEqualNode(parent.childNodes[place]));
  if (!isEqual) replaceChildren(parent, next);
}

function keysAround(element) {
  const keys = [];
  for (let at = element; at; at = at.parentElement) {
    if (at.dataset.key) keys.push(at.dataset.key);
  }
  return keys;
}
