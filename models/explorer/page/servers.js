// The table of servers. Logs are aligned by index, and each action is offered where it happens.

import { Actions } from "quorate/actions";
import { ifPossible } from "quorate/choices";
import { h, spaced, termClass } from "quorate/elements";
import { foldedList } from "quorate/fold";
import { earlierCell, hasEarlierEntries, logCells, visiblePlaces } from "quorate/log";
import { countVoters, isVoter, membersMenu, missingVote } from "quorate/members";
import { menu } from "quorate/menu";
import { messagesCell } from "quorate/messages";
import { counted, describeConfiguration, describeWrite, parseAction } from "quorate/notation";
import { stopButton } from "quorate/stopping";

/** The number of log columns from which the table uses narrow ones. */
const ROOMY_COLUMNS = 5;

/** Returns the table for a step of a run. `perform` is null in a saved report. */
export function serversTable(run, step, perform) {
  const frame = run.frames[step];
  const before = run.frames[step - 1];
  const places = visiblePlaces(run, step);
  const hasEarlier = hasEarlierEntries(run);
  // A trace does not say which messages are in flight.
  const isTrace = frame.values !== undefined;
  const rows = frame.servers.map((server, row) => {
    const previous = before?.servers[row];
    const lines = run.size.lines[row];
    // When a focused button disappears, its row takes the focus. The row's first button is Stop.
    return h("tr", { "data-key": server.id, tabindex: -1, style: `--lines: ${lines}` },
      serverCell(server, previous, frame, perform),
      hasEarlier && earlierCell(server, places[0]),
      logCells(server, previous, places, frame.values),
      writesCell(server, lines, perform),
      !isTrace && messagesCell(server, frame, lines, perform));
  });
  const indexes = places.map((place) => indexCell(place + 1, frame.committed.length));
  const density = places.length > ROOMY_COLUMNS ? "servers dense" : "servers";
  const attributes = {
    class: isTrace ? "servers traced" : density,
    style: `--columns: ${places.length + (hasEarlier ? 1 : 0)}`,
  };
  return h("table", attributes,
    h("thead", {}, h("tr", {},
      h("th", { scope: "col", class: "server" }, "Server"),
      hasEarlier && h("th", { scope: "col", class: "index", title: "Earlier entries" }, "…"),
      indexes,
      h("th", { scope: "col", class: "writes" }, "Pending writes"),
      !isTrace && h("th", { scope: "col" }, "Messages in flight to the server"))),
    h("tbody", {}, rows));
}

function indexCell(index, committed) {
  const isCommitted = index <= committed;
  const title = `Index ${index}${isCommitted ? " is committed" : ""}`;
  return h("th", { scope: "col", class: isCommitted ? "index committed" : "index", title }, index);
}

/** Returns the heading of a row. `before` is the server in the previous step. */
export function serverCell(server, before, frame, perform) {
  const { id, role, term } = server;
  const isNew = before && (before.role !== role || before.term !== term);
  const vote = missingVote(id, frame.configuration);
  // A removed leader leads until its removal is committed.
  const name = role === "follower" ? vote ?? role : role;
  return h("th", { scope: "row", title: server.line },
    h("div", { class: `name ${termClass(term)}${vote ? " no-vote" : ""}` }, spaced(
      h("span", { class: "id" }, id),
      h("span", { class: `role ${role}${isNew ? " new" : ""}` }, name),
      h("span", { class: "term" }, `term ${term}`),
      perform && stopButton(server, frame, perform),
      perform && faultMenu(server, frame, perform))),
    h("div", { class: "facts" }, facts(server, frame).join(" · ")),
    perform && serverActions(server, frame, perform));
}

/** Returns what else is known of a server, in short phrases. */
function facts(server, { configuration, waiting }) {
  const { id, role, vote, votes, pre_votes: preVotes, leader, commit, peers, problem } = server;
  const known = describeConfiguration(server.configuration);
  const requests = waiting.filter((request) => request.server === id);
  const matches = peers.map((peer) => `${peer.id}:${peer.matched}`);
  return [
    problem,
    server.activity,
    server.successor && `hands over${server.successor === "any" ? "" : ` to ${server.successor}`}`,
    role !== "follower" && !isVoter(id, configuration) && "has no vote",
    `commit ${commit}`,
    votes.length > 0 && `${countVoters(votes, server.configuration)} votes`,
    preVotes.length > 0 && `${countVoters(preVotes, server.configuration)} pre-votes`,
    known !== describeConfiguration(configuration) && `knows voters ${known}`,
    role === "follower" && vote && `voted for ${vote}`,
    leader && leader !== id && `leader ${leader}`,
    peers.length > 0 && `match ${matches.join(" ")}`,
    requests.length > 0 && `waiting ${requests.map(({ request }) => request).join(" ")}`,
  ].filter(Boolean);
}

function serverActions(server, frame, perform) {
  const possible = server.can.filter((action) => !isFault(action) && !isSync(action, server));
  const actions = new Actions(possible, perform);
  const request = (name) => ({ words }, count) => (count > 1 ? `${name} ${words.join(" ")}` : name);
  return h("div", { class: "actions" },
    actions.buttons("election_timeout", () => "Election timeout"),
    actions.buttons("propose", request("Propose")),
    actions.buttons("read", request("Read")),
    actions.buttons("heartbeat_timeout", () => "Heartbeat"),
    actions.buttons("compact", () => "Snapshot"),
    membersMenu(server, frame.servers, actions),
    actions.others());
}

/** Returns whether the menu of faults offers an action. */
const isFault = (action) => ["crash", "wipe"].includes(parseAction(action).verb);

/** Returns whether the button of a pending write offers an action. */
function isSync(action, server) {
  const { verb, words } = parseAction(action);
  return verb === "sync" && Number(words[0]) <= server.writes.length;
}

function faultMenu(server, frame, perform) {
  const { id, writes } = server;
  const actions = new Actions(server.can.filter(isFault), perform);
  const crashes = actions.buttons("crash", ({ words }) => {
    const keep = words[0].replace("keep=", "");
    const pending = counted(writes.length, "pending write");
    return writes.length > 0 ? `Crash and restart, keep ${keep} of ${pending}` : "Crash and restart";
  });
  const wipes = actions.buttons("wipe", () => "Lose the disk (unsafe)");
  const cuts = frame.can.filter((action) => {
    const { verb, from, to } = parseAction(action);
    return verb === "cut" && (from === id || to === id);
  });
  const isolate = cuts.length > 0 && h("button", {
    "data-key": `isolate ${id}`, title: cuts.join("\n"), onclick: () => perform(ifPossible(...cuts)),
  }, "Cut all connections");
  if (crashes.length + wipes.length === 0 && !isolate) return null;
  return menu("Faults", { "data-key": `faults ${id}` }, crashes, isolate, wipes);
}

function writesCell(server, lines, perform) {
  const actions = new Actions(server.can, perform);
  const draw = (write) => {
    const count = server.writes.indexOf(write) + 1;
    const action = `sync ${server.id} ${count}`;
    const attributes = { class: `write ${termClass(write.term)}` };
    const title = `${action}: ${counted(count, "write")} durable, up to ${write.does}`;
    const content = describeWrite(write);
    return h("li", {}, actions.button(action, { ...attributes, title }, content)
      ?? h("span", { ...attributes, title: write.does }, content));
  };
  const key = `writes ${server.id}`;
  return h("td", { class: "writes", "data-key": key }, foldedList(key, lines, {
    items: server.writes,
    draw,
    describe: (count) => `${count} more`,
  }));
}
