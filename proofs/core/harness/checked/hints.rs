//! Help for the solver: which hypotheses a goal sees, and lemmas.
//!
//! A goal sees the hypotheses with the tag `facts`, unless it names others. Each predicate that is
//! assumed has the tag `old.NAME`, and each goal that is proved has its name.

/// The claims of `replication.epr` and `clients.epr` that the proof uses, with their tags.
const THEOREMS: _ = [
    ("left_seen", "facts, terms"),
    ("seen_left", "facts, terms"),
    ("tlog_fun", "facts, tlog_fun"),
    ("tlog_used", "facts, stable, leaders"),
    ("last_used", "facts, stable, leaders"),
    ("leader_completeness", "leader_completeness"),
    ("roots", "facts, roots"),
    ("log_used", "stable"),
    ("tused_started", "stable"),
    ("cend_last", "stable, candidate"),
    ("cand_seen", "stable, votes"),
    ("vote_seen", "stable, votes, vote_seen"),
    ("leader_votes", "votes"),
    ("quorums_intersect", "votes"),
    ("near_symmetric", "votes"),
    ("election_safety", "election_safety"),
    ("clog_used", "candidate"),
    ("cused_down", "candidate"),
    ("clog_term", "stable, clog_term"),
    ("log_match", "log_match"),
    ("tlog_match", "tlog_match"),
    ("leaderless", "leaderless"),
    ("echo_down", "echo_down"),
    ("origin_entry", "origin_entry"),
];

/// Returns the tags of an assumed predicate. `label` names the memory, the whole disk, or a number.
fn tags(label: &str, name: &str) -> _ {
    let group = match (label, name) {
        ("memory", "log_matches_its_leaders") => "hidden",
        ("memory", "last_membership_is_the_last") => "indexed",
        ("memory", "configurations_are_inherited") => "inherited",
        ("memory", "leader_knows_its_commits" | "rounds_are_echoed") => "clients",
        ("memory", "reads_wait_for_the_commits" | "reads_wait_for_a_new_round") => "clients",
        ("memory", "writes_wait_for_their_entries") => "clients",
        ("memory", _) => "facts",
        (_, "kept_is_not_cut" | "kept_ends_at_a_cut") => text("disk, ", label, ".cuts"),
        (_, "stored_snapshot_is_chosen") => text("disk, ", label, ".snapshot"),
        _ => text("disk, ", label, ".core"),
    };
    text(group, ", old.", name, ", ", label, ".", name)
}

/// Returns the numbers of the images and writes that a step of the core needs.
fn numbers(w: &World, input: Option<Input>) -> _ {
    let Disk { reported, done, end, .. } = w.disk;
    let mut numbers = Vec::new();
    numbers.push(("done", done));
    numbers.push(("end", end));
    if let Some(Input::Persisted(count)) = input {
        numbers.push(("reported", reported));
        numbers.push(("newest", reported + count - 1));
        numbers.push(("known", reported + count));
    }
    numbers
}

fn numbers_of_write(w: &World) -> _ {
    [("done", w.disk.done), ("next", w.disk.done + 1), ("end", w.disk.end)]
}

/// The hypotheses of a path, without the quantified parts of the invariant.
const PATH: &str = "facts:ground, path";

/// The same, with what each search in a list has passed.
const SEARCHES: &str = "facts:ground, path, search";

/// The hypotheses that keep a predicate on entries true when this server appends as a leader.
const APPENDING: &str = "old.leader_log_matches, leaders";

/// Returns the lists of hypotheses from which the solver tries to prove a predicate, in order. The
/// first list is short, and suffices on most paths.
fn attempts(name: &str) -> _ {
    let all = "facts, verified_is_the_leaders, announced";
    let memory = |more| [text(PATH, ", old.", name, ", ", more), all];
    match name {
        "verified_is_the_leaders" => memory("search"),
        "voters_are_tracked" => memory("search, collected"),
        "match_is_acknowledged" | "next_is_within_reach" | "counted_votes_were_cast" => memory(""),
        "round_is_the_newest" | "leader_knows_its_commits" => {
            [text("facts:ground, leaderless, old.", name)]
        }
        "rounds_are_echoed"
        | "reads_wait_for_the_commits"
        | "reads_wait_for_a_new_round"
        | "writes_wait_for_their_entries" => {
            [text(PATH, ", old.", name), text("facts, old.", name)]
        }
        "applied_is_durable" | "confirmed_is_durable" => memory("all.cuts"),
        "leader_log_matches" | "reign_is_constant" => {
            memory(text(APPENDING, ", old.candidate_log_matches"))
        }
        "applied_is_chosen" => memory(text(APPENDING, ", old.commit_is_chosen, terms")),
        "commit_is_chosen" => {
            let heard = "verified_is_the_leaders, announced, the write keeps entries of the memory";
            [text("facts:ground, old.commit_is_chosen, ", APPENDING, ", ", heard), all]
        }
        "log_matches_its_leaders" => {
            let own = "facts:ground, matching, hidden, old.candidate_log_matches, ";
            [text(own, APPENDING), "facts, matching, hidden"]
        }
        "last_membership_is_the_last" => [text(PATH, ", indexed"), "facts, indexed"],
        "snapshot_has_its_configuration" => [text(FROM_THE_LOG, ", path"), "facts"],
        "configurations_are_inherited" => ["facts, inherited, clog_term"],
        _ => needs_of_disk(name).map_or(memory("terms"), |needs| {
            let few = text("all.core:ground, old.", name, ", ", needs);
            let proved = "facts, verified_is_the_leaders, leader_log_matches, ";
            [text("facts:ground, ", few), text(proved, "disk:ground, ", few), text(proved, "disk")]
        }),
    }
}

/// Returns what a predicate on the disk needs besides itself, or `None` for another name.
fn needs_of_disk(name: &str) -> _ {
    let image = |more| text("end.image_agrees_with_memory, ", more);
    Some(match name {
        "node_has_its_term" | "node_has_its_vote" => "done.core:ground",
        "node_has_its_log" => {
            "done.pending_term_is_new, done.pending_candidacy_is_new, done.pending_vote_is_free"
        }
        "writes_are_counted" | "volatile_is_settled" | "unfinished_is_mirrored" => "",
        "pending_segment_keeps_the_vote" | "kept_ends_at_a_cut" => "",
        "images_are_ordered" | "kept_is_not_cut" | "finished_vote_is_cast" => {
            "old.images_are_ordered"
        }
        "durable_is_the_reported_image" => "path, old.images_are_ordered, all.cuts",
        "candidacy_is_the_last_write" => "old.images_are_ordered",
        "leader_writes_only_its_entries" => "old.images_are_ordered",
        "leader_acknowledged_its_disk" => "done.leader_writes_only_its_entries",
        "pending_term_is_new" | "pending_candidacy_is_new" => image(""),
        "pending_vote_is_free" => image(""),
        "pending_vote_is_for_a_newer_log" => image("any.pending_vote_is_free"),
        "pending_segment_is_new" | "image_agrees_with_memory" => image("written"),
        "pending_segment_is_the_leaders" => text("written, leader_log_matches, ", APPENDING),
        "stored_snapshot_is_chosen" => image(text("the snapshot is chosen, ", APPENDING)),
        _ => return None,
    })
}

fn attempts_of_guards(action: &str) -> _ {
    let counted = "old.match_is_acknowledged, old.voters_are_tracked, old.reign_is_constant";
    match action {
        "commit" => [text(SEARCHES, ", ", counted), "facts"],
        "begin_read" => ["facts:ground, old.leader_log_matches, old.leader_knows_its_commits"],
        "echo_round" => [PATH, "facts"],
        "answer_read" => ["facts, old.rounds_are_echoed, echo_down"],
        _ => ["facts"],
    }
}

fn attempts_of_events() -> _ {
    [text(PATH, ", origins, collected, a counted voter is named, it agrees"), "facts, origins"]
}

/// Lemmas about each voter that a commit may name. The solver cannot handle all of them at once.
fn lemmas_of_acknowledgers(w: &World, q: quorum, slots: _, index: int) {
    let attempts = [text(attempts_of_guards("commit")[0], ", voters")];
    for slot in slots {
        let (v, t) = (field(slot, "Some.0").0, w.state.current_term.0);
        let is_named = implies(v != 0 && w.a.member(v, q), slot.is_some());
        goal_from("a counted voter is named", is_named, [SEARCHES]);
        goal_from("it agrees", slot.is_none() || w.a.acked(v, t, index), attempts);
    }
}

fn attempts_after_action(name: &str) -> _ {
    let own = text("action, stable, the term has no leader, the new entry is the next, old.", name);
    [text(own, ", old.log_is_in_range, old.leader_log_matches")]
}

/// Lemmas about the state before an action whose guards hold.
fn lemmas_of_action(a: &Abstract, action: &str, arguments: _) {
    if action == "become_leader" {
        lemma("the new entry is the next", arguments[5] == arguments[3] + 1, ["action, candidate"]);
        lemma("the term has no leader", !a.started(arguments[1]), ["facts, election_safety"]);
    }
}

/// Lemmas about a candidate that has won.
fn lemmas_of_election(w: &World) {
    let is_durable = w.a.seen(w.state.id.0, w.state.current_term.0);
    lemma("the candidacy is durable", is_durable, ["facts, vote_seen"]);
    let attempts = ["facts:ground, disk:ground, old.node_has_its_term"];
    lemma("no write is unfinished", w.disk.done == w.disk.end, attempts);
}

/// Lemmas about a write of entries or of a snapshot, which `w` has just issued.
fn lemmas_of_write(before: &World, w: &World, write: &Write) {
    let AbstractAction::Replicate { .. } = write.action else { return };
    let (x, y, keep) = (memory(before.state), memory(w.state), write.truncate_to.0);
    let keeps = before.state.commit_index.0 <= keep && same_entries(x, y, keep);
    lemma(
        "the write keeps entries of the memory",
        keeps,
        [text(PATH, ", search, tlog_fun"), "facts"],
    );
    let is_as_long = w.disk.image(w.disk.end).last == y.last && keep <= y.last;
    lemma("the write leads to the length in memory", is_as_long, [text(PATH, ", all.core:ground")]);
    let mut holds = keeps && same_entries(w.disk.image(w.disk.end), y, y.last);
    if w.state.role.follower().is_some() {
        lemma("the log is the leader's", agrees(w.a, y.term, y, y.last), [SEARCHES, "facts"]);
        goal_from("matching", matches_its_leaders(w.a, y), ["the log is the leader's, tlog_match"]);
        holds = holds && agrees(w.a, y.term, y, y.last);
    }
    goal_from("written", holds, [text(PATH, ", disk:ground, end.image_agrees_with_memory")]);
}

/// Lemmas about the index that a majority has reached, and that a leader commits.
fn lemmas_of_commit(w: &World, index: int) {
    let (a, x) = (w.a, memory(w.state));
    let within = text(SEARCHES, ", old.next_is_within_reach, old.confirmed_is_durable");
    lemma(
        "the leader has the entry",
        index <= x.last && leads(a, w.state.id.0, x.term),
        [text(within, ", old.leader_log_matches"), "facts"],
    );
    let belongs = a.tlog(x.term, index, x.term) && a.conf(a.tval(x.term, index)) == in_force(w);
    let attempts = ["facts:ground, old.leader_log_matches, old.reign_is_constant", "facts"];
    lemma("the entry belongs to the reign", belongs, attempts);
}

/// Lemmas about a follower that acknowledges the entries up to `last`.
fn lemmas_of_acknowledgement(w: &World, last: int) {
    let (a, x) = (w.a, memory(w.state));
    for (name, holds) in of_follower(w) {
        goal_from(name, holds, attempts(name));
    }
    let is_held =
        a.log(w.state.id.0, last, x.term_at(last)) && a.tlog(x.term, last, x.term_at(last));
    let attempts = [text(PATH, ", verified_is_the_leaders, old.confirmed_is_durable"), "facts"];
    lemma("the acknowledged entry is durable", is_held && a.started(x.term), attempts);
}

/// Lemmas about a message from the leader of `t`, which calls the entries up to `commit` committed.
fn lemmas_of_leader(Start { world: w, chooser, .. }: &Start, t: int, commit: int) {
    let (a, x, Choice { term: u, index: k }) = (w.a, memory(w.state), chooser);
    let is_early = a.chosen(u, k) && 0 <= u && u <= t && commit <= k;
    lemma("the sender leads", a.started(t) && (commit == 0 || is_early), ["path"]);
    // The two logs share the entries before `other`, and no later one.
    let other = (0..x.last + 1).find(|i| !is_led(a, t, i, x.entry(i))).unwrap_or(x.last + 1);
    let differ = throughout(other, x.last, |i| !a.tlog(t, i, x.term_at(i)));
    let matching = "facts:ground, old.log_matches_its_leaders, tlog_match";
    lemma("the logs differ after the first difference", differ, [matching]);
    lemma("the logs share the first entry", 0 < other, ["facts:ground, roots, path"]);
    let is_complete = implies(x.term <= t, w.state.commit_index.0 < other);
    let attempts = ["facts:ground, old.commit_is_chosen, leader_completeness"];
    lemma("the leader has the committed entries", is_complete, attempts);
    let is_shared = |j, v| a.tlog(u, j, v) && a.tval(u, j) == a.tval(t, j);
    let is_committed = |j, v| 0 < commit && 0 <= j && j <= commit && 0 <= v && a.tlog(t, j, v);
    let holds = forall(|j, v| implies(is_committed(j, v), is_shared(j, v)));
    goal_from("announced", holds, ["the sender leads, leader_completeness"]);
}

/// Lemmas about the state before a step.
fn lemmas_of_input(start: &Start, input: Input) {
    let w = start.world;
    let (a, x, n) = (w.a, memory(w.state), w.state.id.0);
    let leaders_have_their_term = || {
        let holds = forall(|t| implies(0 <= t && leads(a, n, t), a.seen(n, t)));
        lemma("a leader has reached its term", holds, ["votes"]);
    };
    lemma_in_force(w);
    match input {
        Input::Persisted(count) => lemmas_of_report(w, w.disk.reported + count),
        Input::ElectionTimeout => leaders_have_their_term(),
        Input::Receive(Envelope { message, term: Term(t), .. }) => match message {
            Message::TimeoutNow
            | Message::RequestVote { .. }
            | Message::RequestPreVote { .. }
            | Message::PreVoteGranted { .. } => {
                leaders_have_their_term();
            }
            Message::AppendEntries { previous, entries, commit_index, .. } => {
                lemmas_of_leader(start, t, commit_index.0);
                let is_held = previous.index.0 + entries.len() <= a.last(t) && a.last(t) < LONGEST;
                lemma("the leader has the entries", is_held, ["path"]);
            }
            Message::InstallSnapshot(Snapshot { last: LogPosition { index, term }, .. }) => {
                lemmas_of_leader(start, t, index.0);
                let is_held = a.tlog(t, index.0, term.0) && start.data(index.0).term == term;
                let is_held = is_held && index.0 <= a.last(t) && a.last(t) < LONGEST;
                lemma("the leader has the entries", is_held, ["path, leaders"]);
                let holds =
                    is_chosen(a, Image { entry: start.data, ..x }, index.0, start.chooser, true);
                goal_from("the snapshot is chosen", holds, ["path, announced"]);
            }
            _ => {}
        },
        _ => {}
    }
}

/// Lemmas about image `k`, which the caller reports as durable.
fn lemmas_of_report(w: &World, k: int) {
    reveal("all.writes_are_counted, all.durable_is_the_reported_image, all.cuts, known.cuts");
    reveal("newest.unfinished_is_mirrored");
    let (a, x, n) = (w.a, memory(w.state), w.state.id.0);
    let (image, kept) = (w.disk.image(k), w.witness.kept(k));
    let known = "facts:ground, old.images_are_ordered, old.volatile_is_settled";
    let learn = |name, holds, from| {
        lemma(name, holds, [text(known, ", old.image_agrees_with_memory, old.", from)]);
    };
    let is_entered = a.seen(n, image.term) && image.term <= x.term;
    learn("the reported term is durable", is_entered, "node_has_its_term");
    let is_cast = image.vote.is_none_or(|c| a.voted(n, image.term, c.0));
    learn("the reported vote is cast", is_cast, "finished_vote_is_cast");
    let grows = w.witness.kept(w.disk.reported) <= kept && kept <= x.last && kept <= image.last;
    learn("the kept entries grow", grows, "writes_are_counted");
    learn("the kept entries are durable", is_durable(a, n, x, kept), "node_has_its_log");
    let is_acknowledged = |leader| has_acknowledged(a, n, x.term, leader.first_index.0, kept);
    let holds = w.state.role.leader().is_none_or(is_acknowledged);
    learn("a leader has acknowledged them", holds, "leader_acknowledged_its_disk");
}

/// Lemmas about the disk. Returns the entry with which the recovered snapshot was committed.
fn lemmas_of_crash(w: &World, snapshot: int) -> Choice {
    reveal("all.core, done.core, done.snapshot");
    let (a, image) = (w.a, w.disk.image(w.disk.done));
    goal_from("matching", matches_its_leaders(a, image), ["old.node_has_its_log, log_match"]);
    let last_term = image.term_at(image.last);
    let is_led = a.tlog(last_term, image.last, last_term);
    lemma(
        "the disk matches its last leader",
        is_led,
        ["facts:ground, disk:ground, matching, done.snapshot"],
    );
    ite(image.snapshot < snapshot, w.witness.applier, w.witness.stored(w.disk.done))
}
