// The log of a server, with one cell for each index. The entries in a snapshot share one cell.

import { h, spaced, termClass } from "quorate/elements";
import { menu } from "quorate/menu";
import { describeConfiguration, parseConfiguration } from "quorate/notation";

/** The most entries of a log in the table. One column counts the earlier ones. */
const MAX_COLUMNS = 12;

/** The number of entries by which the shown part of a long log moves. */
export const STRIDE = 4;

/** Returns the places of the entries that a step shows: the last ones of the longest log. */
export function visiblePlaces(run, step) {
  const columns = Math.min(run.size.columns, MAX_COLUMNS);
  const { servers } = run.frames[step];
  const longest = Math.max(...servers.map(({ log, disk }) => Math.max(log.length, disk.length)));
  const first = Math.max(0, Math.ceil((longest - columns) / STRIDE) * STRIDE);
  return Array.from({ length: columns }, (_, column) => first + column);
}

/** Returns whether the table of a run has a column for earlier entries. */
export const hasEarlierEntries = (run) => run.size.columns > MAX_COLUMNS;

/** Returns the cell that counts the entries before a place. */
export function earlierCell(server, first) {
  const count = Math.min(first, server.log.length);
  const inSnapshot = Math.min(first, server.snapshot.index);
  const title = `${count} earlier entries${inSnapshot > 0 ? `, ${inSnapshot} in a snapshot` : ""}`;
  return h("td", { class: "earlier", title: count > 0 && title }, count > 0 && `+${count}`);
}

const isSame = (one, other) =>
  one?.term === other?.term && one?.what === other?.what && one?.value === other?.value;

/**
 * Returns where a server holds its entry at a place: on its `disk`, only in `memory`, or `removed`
 * from the log but not yet from the disk. Returns null if there is no entry.
 */
export function storage(server, place) {
  const [entry, durable] = [server.log[place], server.disk[place]];
  if (!entry) return durable ? "removed" : null;
  const isChanging = server.writes.some(({ keep }) => keep <= place);
  return isSame(entry, durable) && !isChanging ? "disk" : "memory";
}

const DESCRIPTIONS = {
  disk: "durable",
  memory: "only in memory, lost in a crash",
  removed: "removed from the log, still on the disk",
};

/** Returns a short name for the content of an entry, and a longer one. */
function namesOf({ what, value }, values) {
  if (values) return [what, values[value].summary];
  const configuration = parseConfiguration(what);
  if (!configuration) return [what, what];
  const name = configuration.outgoing.length > 0 ? "joint" : "conf";
  return [name, `voters ${describeConfiguration(configuration)}`];
}

/** Returns the text for a part of the disk that the log in memory no longer has. */
function replaced(term, [name, longName], columns = 1) {
  const title = `The disk still holds ${longName} of term ${term}`;
  const attributes = { class: `replaced ${termClass(term)}`, style: `--span: ${columns}`, title };
  return h("div", attributes, `${term}:${name}`);
}

/**
 * Returns the cells of a log at some places. `before` is the server in the previous step. A trace
 * has `values`, which are the contents of its entries.
 */
export function logCells(server, before, places, values) {
  const inSnapshot = places.filter((place) => place < server.snapshot.index);
  const others = places.slice(inSnapshot.length);
  return [
    inSnapshot.length > 0 && snapshotCell(server, before, inSnapshot),
    others.map((place) => logCell(server, before, place, values)),
  ];
}

/** Returns where a server holds the snapshot of its log: on its `disk`, or only in `memory`. */
function snapshotStorage({ snapshot, disk_snapshot: durable, writes }) {
  const isChanging = writes.some(({ keep }) => keep < snapshot.index);
  return durable.index === snapshot.index && !isChanging ? "disk" : "memory";
}

/** Returns one cell for the places of all entries in a snapshot. */
function snapshotCell(server, before, places) {
  const { snapshot: { index, term }, disk, disk_snapshot: durable, commit } = server;
  const stored = snapshotStorage(server);
  const isCommitted = index <= commit;
  const isNew = before && !(before.snapshot.index === index && snapshotStorage(before) === stored);
  const classes = ["entry", "snapshot", stored, termClass(term)];
  if (isCommitted) classes.push("committed");
  if (isNew) classes.push("new");
  const facts = [DESCRIPTIONS[stored], isCommitted && "known to be committed"].filter(Boolean);
  const content = `Snapshot of all entries up to ${index}, the last of term ${term}`;
  const title = [content, ...facts].join(", ");
  const name = places.length > 1 ? "snapshot" : "snap";
  const old = places.filter((place) => place < durable.index).length;
  const held = durable.index !== index && [
    old > 0 && replaced(durable.term, ["snap", `a snapshot up to ${durable.index}`], old),
    places.filter((place) => disk[place])
      .map((place) => replaced(disk[place].term, namesOf(disk[place]))),
  ];
  return h("td", { class: "log", colspan: places.length, style: `--span: ${places.length}` },
    h("div", { class: classes.join(" "), title, role: "img", "aria-label": title },
      spaced(h("span", { class: "what" }, name), h("span", { class: "term" }, term))),
    held && h("div", { class: "held" }, held));
}

/** Returns the cell of an entry after the snapshot. */
function logCell(server, before, place, values) {
  const stored = storage(server, place);
  if (!stored) return h("td", { class: "log" });
  const durable = server.disk[place];
  const entry = server.log[place] ?? durable;
  const isCommitted = stored !== "removed" && place < server.commit;
  const isNew = before && !(isSame(entry, before.log[place] ?? before.disk[place])
    && storage(before, place) === stored && place < before.commit === isCommitted);
  const classes = ["entry", stored, termClass(entry.term)];
  if (isCommitted) classes.push("committed");
  if (isNew) classes.push("new");
  const facts = [DESCRIPTIONS[stored], isCommitted && "known to be committed"].filter(Boolean);
  const [name, longName] = namesOf(entry, values);
  const title = `Entry ${place + 1}: ${longName}, term ${entry.term}, ${facts.join(", ")}`;
  const isReplaced = server.log[place] && durable && !isSame(entry, durable);
  const attributes = { class: classes.join(" "), title };
  const label = spaced(h("span", { class: "what" }, name), h("span", { class: "term" }, entry.term));
  const box = values
    ? menu(label, { ...attributes, "aria-label": title, "data-key": `entry ${server.id} ${place}` },
      wholeEntry(`Entry ${place + 1}, term ${entry.term}`, facts, values[entry.value]))
    : h("div", attributes, label);
  return h("td", { class: "log" }, box, isReplaced && replaced(durable.term, namesOf(durable, values)));
}

/** Returns the panel that a click on an entry of a trace opens. */
function wholeEntry(heading, facts, { members, text, whole }) {
  return h("div", { class: "whole-entry" },
    h("p", {}, h("b", {}, heading), `: ${facts.join(", ")}`),
    members && h("p", {}, members),
    text ? h("code", {}, text) : h("p", {}, "It has no value."),
    !whole && h("p", {}, "The page has only this beginning of the value. The trace has the rest."));
}
