// Keeps the stage, which holds the caption and the picture, in view while a run plays.

/** The largest part of the visible height that the stage may cover permanently. */
const MAX_PINNED = 0.6;

const element = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** Tells the style sheet whether the stage leaves room for the table. If so, Play pins it. */
function measure() {
  const height = element("stage").offsetHeight;
  element("stage").classList.toggle("fits", height <= MAX_PINNED * element("cluster").clientHeight);
  element("cluster").style.setProperty("--stage-height", `${height}px`);
}

/** Measures the stage whenever its size or that of the window changes. */
export function followStageSize() {
  const observer = new ResizeObserver(measure);
  observer.observe(element("stage"));
  observer.observe(element("cluster"));
}

/** Scrolls to the row of the server that acts, unless that would push the picture out of view. */
export function revealActingServer() {
  measure();
  const isPinned = getComputedStyle(element("stage")).position === "sticky";
  const isScrolledPast = element("picture").getBoundingClientRect().top < element("cluster").offsetTop;
  const target = isPinned || isScrolledPast ? element("servers").querySelector(".acting") : element("picture");
  target?.scrollIntoView({ block: "nearest", inline: "nearest" });
}
