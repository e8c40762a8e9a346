// The toolbar: moves between the steps, and commands for the whole run.

import { h } from "quorate/elements";
import { menu } from "quorate/menu";
import { counted } from "quorate/notation";

const emptyScenario = (servers, voters = servers, more = "") =>
  `scenario version=1\nsetting servers=${servers} voters=${voters} network=faulty${more}\nend\n`;

/** Returns the buttons that move to another step. */
export function moves(step, last, goTo) {
  const button = (label, name, key, target) => h("button", {
    "data-key": name,
    title: `${name} (${key})`,
    "aria-label": name,
    "aria-disabled": target < 0 || target > last || target === step ? "true" : null,
    onclick: () => goTo(target),
  }, label);
  return [
    button("⇤", "First step", "Home", 0),
    button("←", "Previous step", "←", step - 1),
    h("output", { style: `--digits: ${String(last).length}` }, `${step} / ${last}`),
    button("→", "Next step", "→", step + 1),
    button("⇥", "Last step", "End", last),
  ];
}

/** Returns the buttons for the whole run. `page` performs them. */
export function commands(page) {
  const forCore = [
    menu("Stories", { "data-key": "stories" }, stories(page)),
    nextStory(page),
    h("button", {
      "data-key": "settle",
      title: "settle: syncs all writes and delivers all messages, until none is left",
      onclick: () => page.perform(() => ["settle"]),
    }, "Settle"),
  ];
  return [
    page.isServed && forCore,
    h("span", { class: "space" }),
    h("button", { "data-key": "link", onclick: () => page.copyLink() }, "Copy link"),
    !page.isForeign && h("button", {
      "data-key": "save",
      title: "Save the run as a scenario for quorate replay",
      onclick: () => page.save(),
    }, "Save"),
    themeButton(),
  ];
}

/** Returns the button that switches between light and dark mode. */
export const themeButton = () => h("button", {
  "data-key": "theme",
  title: "Light or dark mode",
  "aria-label": "Light or dark mode",
  onclick: toggleTheme,
}, "◐");

/** Returns a button for the story after the current one. */
function nextStory(page) {
  const current = page.stories.findIndex(({ title }) => title === page.run.about[0]);
  const next = current >= 0 && page.stories[current + 1];
  return next && h("button", {
    "data-key": "next story",
    title: next.title,
    onclick: () => page.open(next.text),
  }, "Next story");
}

/** Returns the stories by chapter, and empty runs to begin with. */
function stories(page) {
  const title = page.run.about[0];
  const chapters = new Set(page.stories.map(({ chapter }) => chapter));
  const start = (text) => () => page.open(text);
  const story = (it) => h("li", {}, h("button", {
    title: it.file,
    "data-story": it.file,
    "aria-current": it.title === title ? "true" : null,
    onclick: start(it.text),
  }, it.title));
  return h("div", { class: "stories" },
    h("h2", {}, "New run"),
    h("div", { class: "sizes" }, [1, 2, 3, 4, 5].map((servers) =>
      h("button", { onclick: start(emptyScenario(servers)) },
        counted(servers, "server"))),
      h("button", {
        title: "n4 and n5 have no vote until the leader adds them",
        onclick: start(emptyScenario(5, 3)),
      }, "3 servers and 2 new ones"),
      h("button", {
        title: "A server asks whether it can win before it starts an election",
        onclick: start(emptyScenario(3, 3, " pre_vote=yes")),
      }, "3 servers with Pre-Vote"),
      openFile(page)),
    [...chapters].map((name) => [
      h("h2", {}, name),
      h("ol", {}, page.stories.filter(({ chapter }) => chapter === name).map(story)),
    ]));
}

function openFile(page) {
  const input = h("input", { type: "file", hidden: true, onchange: () => page.openFile(input) });
  return [h("button", { onclick: () => input.click() }, "Open a file"), input];
}

function toggleTheme() {
  const root = document.documentElement;
  const preferred = matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light";
  root.style.colorScheme = (root.style.colorScheme || preferred) === "dark" ? "light" : "dark";
}
