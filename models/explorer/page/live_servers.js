// Live servers in the form of a frame, and their table.

import { h } from "quorate/elements";
import { logCells, STRIDE, visiblePlaces } from "quorate/log";
import { missingVote, UNKNOWN } from "quorate/members";
import { serverCell } from "quorate/servers";

/** The number of last entries that a frame holds. The table shows fewer. */
const ENTRIES = 20;

/** The status of a live server does not name its snapshot. */
const NO_SNAPSHOT = { index: 0, term: 0 };

/** The space of a table, so that nothing moves while the logs grow. */
export const SIZE = { columns: Infinity };

/**
 * Returns the state of all servers as a frame. `answers` come from the servers, and `before` is the
 * previous frame. A server that does not answer keeps its last known state. New members follow at
 * the end, so that each server keeps its place.
 */
export function toFrame(answers, before, time) {
  const moved = ({ id }) => answers.find(({ status }) => status?.server === id)?.address;
  const earlier = (before?.servers ?? [])
    .map((server) => ({ ...server, address: moved(server) ?? server.address }));
  const addresses = new Set([...earlier, ...answers].map(({ address }) => address));
  const known = [...addresses].map((address) => {
    const last = earlier.find((server) => server.address === address);
    const silent = { address, found: true, problem: "it does not answer" };
    const answer = answers.find((it) => it.address === address) ?? silent;
    return answer.status ? answer : { ...answer, status: last?.status ?? null };
  });
  const longest = Math.max(0, ...known.map(({ status }) => status?.last_index ?? 0));
  const servers = known.map((answer) => toServer(answer, Math.max(0, longest - ENTRIES)));
  const committed = { length: Math.max(0, ...servers.map(({ commit }) => commit)) };
  const configuration = newestConfiguration(servers);
  // Nobody expects answers from a removed server.
  const isGone = ({ id, found, problem }) => found && problem && missingVote(id, configuration);
  servers.filter(isGone).forEach((server) => { server.role = "absent"; });
  const none = { action: null, did: [], violated: [], waiting: [] };
  return { time, servers, configuration, committed, ...none };
}

/** Returns the configuration of the newest leader, or else that of the longest log. */
function newestConfiguration(servers) {
  const byLog = servers.toSorted((a, b) => b.log.length - a.log.length);
  return (newestLeader({ servers }) ?? byLog[0])?.configuration ?? UNKNOWN;
}

/** Adds servers to an earlier frame, in which they were no members. */
export function addAbsent(frame, servers) {
  const absent = servers.slice(frame.servers.length).map(({ id, address }) =>
    ({ ...toServer({ address, status: null }, 0), id, role: "absent" }));
  frame.servers.push(...absent);
}

/** Returns a server as frames show it, with the entries from a place on. */
function toServer({ address, status, problem, found }, from) {
  const unknown = { server: address, term: 0, last_index: 0, durable_index: 0, commit_index: 0,
    log_terms: [], peers: [] };
  const facts = status ?? unknown;
  const matched = facts.peers.filter(({ progress }) => progress)
    .map(({ server, progress }) => ({ id: server, matched: progress.match_index }));
  return {
    address,
    status,
    problem,
    found,
    id: facts.server,
    role: problem ? "down" : facts.role,
    term: facts.term,
    vote: facts.vote,
    votes: [],
    pre_votes: [],
    configuration: status?.cluster ?? UNKNOWN,
    leader: problem ? null : facts.leader,
    activity: problem ? null : describeSnapshot(status?.snapshot),
    commit: facts.commit_index,
    snapshot: NO_SNAPSHOT,
    log: entries(facts, from, facts.last_index),
    disk_snapshot: NO_SNAPSHOT,
    disk: entries(facts, from, facts.durable_index),
    writes: [],
    peers: problem ? [] : matched,
    line: address,
  };
}

/** Returns the progress of a snapshot that a server saves or receives, or null. */
function describeSnapshot({ next_bytes: bytes, next_total_bytes: total, next_from: from } = {}) {
  if (typeof bytes !== "number") return null;
  const megabytes = (count) => (count / 1e6).toLocaleString("en", { maximumFractionDigits: 1 });
  const progress = `${megabytes(bytes)}${total ? ` of ${megabytes(total)}` : ""} MB`;
  return `${from ? `receives a snapshot from ${from}` : "saves a snapshot"}: ${progress}`;
}

/**
 * Returns the entries of a log from a place on. The first entry of a term is a no-op. Of the
 * configurations, only the last one is known.
 */
function entries({ log_terms: terms, cluster }, from, length) {
  const log = { length };
  let at = terms.length - 1;
  for (let place = length - 1; place >= from; place -= 1) {
    while (at >= 0 && terms[at].first_index > place + 1) at -= 1;
    if (at < 0) break;
    const isNoOp = terms[at].first_index === place + 1;
    const what = cluster.index === place + 1 ? "conf" : "write";
    log[place] = { term: terms[at].term, what: isNoOp ? "noop" : what };
  }
  return log;
}

/** Returns the table of a frame. `earlier` is a frame from some seconds before, for the rates. */
export function liveTable(run, step, earlier) {
  const frame = run.frames[step];
  const places = visiblePlaces(run, step);
  const present = frame.servers.filter(({ role }) => role !== "absent");
  const rows = present.map((server) => h("tr", { "data-key": server.id, class: server.role },
    serverCell(server, null, frame, null),
    logCells(server, null, places),
    figures(server, frame, earlier).map((text) => h("td", { class: "figure" }, text))));
  // Large numbers need the width of several columns.
  const firsts = places.filter((_, column) => column % STRIDE === 0);
  const indexes = firsts.map((place) => {
    const index = (place + 1).toLocaleString("en");
    return h("th", { scope: "colgroup", colspan: STRIDE, title: `Index ${index}` }, index);
  });
  const heading = (name, title) => h("th", { scope: "col", class: "figure", title }, name);
  return h("table", { class: "servers live dense", style: `--columns: ${places.length}` },
    h("colgroup", {}, h("col", { class: "server" }), places.map(() => h("col", { class: "index" }))),
    h("thead", {}, h("tr", {},
      h("th", { scope: "col", class: "server" }, "Server"),
      indexes,
      heading("Commits/s", "Entries per second that the server learned to be committed"),
      heading("Syncs/s", "Writes of the disk per second"),
      heading("Lag", "Entries of the leader that are not durable on the server"))),
    h("tbody", {}, rows));
}

function figures(server, frame, earlier) {
  const before = earlier?.servers.find(({ id }) => id === server.id);
  const seconds = (frame.time - earlier?.time) / 1000;
  const rate = (read) => {
    if (!(seconds > 0) || server.problem || !before?.status || before.problem) return "–";
    const change = read(server.status) - read(before.status);
    // A server that has started again counts from zero.
    return change >= 0 ? Math.round(change / seconds).toLocaleString("en") : "–";
  };
  return [
    rate((status) => status.commit_index),
    rate((status) => status.disk.syncs),
    lag(server, frame)?.toLocaleString("en") ?? "–",
  ];
}

/** Returns the leader of the latest term, if a server leads. */
export function newestLeader({ servers }) {
  const leaders = servers.filter(({ role }) => role === "leader");
  return leaders.sort((a, b) => b.term - a.term)[0];
}

/** Returns how many entries of the leader are not durable on a server, if a leader is known. */
function lag({ id, status, problem }, frame) {
  const leader = newestLeader(frame);
  if (!leader) return null;
  const peer = leader.peers.find((it) => it.id === id);
  const isKnown = peer && !problem;
  return leader.status.last_index - (isKnown ? peer.matched : status?.durable_index ?? 0);
}

/**
 * Returns what has changed between two frames: servers that answer again or no more, new roles, and
 * new or removed members. A lost server comes before the leader that replaces it.
 */
export function changes(before, after) {
  return [...roleChanges(before, after), ...memberChanges(before, after)];
}

function memberChanges(...frames) {
  const [before, after] = frames.map(({ configuration }) => configuration);
  // The first answers change nothing.
  if (before.voters.length === 0) return [];
  const members = [before, after].flatMap(({ voters, outgoing, learners }) =>
    [...voters, ...outgoing, ...learners]);
  const changed = [...new Set(members)].filter((id) =>
    missingVote(id, before) !== missingVote(id, after));
  return changed.map((id) => ({ subject: id, event: missingVote(id, after) ?? "voter" }));
}

function roleChanges(before, after) {
  const present = after.servers.filter(({ role }) => role !== "absent");
  const servers = present.sort((a, b) => Boolean(b.problem) - Boolean(a.problem));
  return servers.flatMap((server) => {
    const old = before.servers.find(({ address }) => address === server.address);
    const change = (event, detail = "") => [{ subject: server.id, event, detail }];
    if (server.problem) return old?.problem ? [] : change("does not answer");
    if (!old || old.problem) return change("answers", server.role);
    if (old.role === server.role && (server.role === "follower" || old.term === server.term)) {
      return [];
    }
    return change(server.role, `term ${server.term}`);
  });
}
