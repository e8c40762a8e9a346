// Keeps the caption in view, and during Play the whole stage, which also holds the picture.

/** The largest part of the visible height that the stage may cover permanently. */
const MAX_PINNED = 0.6;

const element = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));

/** Tells the style sheet how much of the stage it can pin and still leave room for the table. */
function measure() {
  const height = element("stage").offsetHeight;
  const limit = MAX_PINNED * element("cluster").clientHeight;
  const captionHeight = Math.min(element("caption").offsetHeight, limit);
  element("stage").classList.toggle("fits", height <= limit);
  element("cluster").style.setProperty("--caption-height", `${captionHeight}px`);
  element("cluster").style.setProperty("--stage-height", `${height}px`);
}

/** Measures the stage whenever it, the caption or the window changes size. */
export function followStageSize() {
  const observer = new ResizeObserver(measure);
  observer.observe(element("stage"));
  observer.observe(element("caption"));
  observer.observe(element("cluster"));
}

/** Scrolls to the row of the server that acts, unless that would push the picture out of view. */
export function revealActingServer() {
  measure();
  const isPinned = element("stage").matches(".playing .fits");
  const isScrolledPast = element("picture").getBoundingClientRect().top < element("cluster").offsetTop;
  const target = isPinned || isScrolledPast ? element("servers").querySelector(".acting") : element("picture");
  target?.scrollIntoView({ block: "nearest", inline: "nearest" });
}
