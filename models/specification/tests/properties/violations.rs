//! Actions of real runs, each corrupted so that it violates one property.

use super::case::{Case, add, entry, refused_read, settled, with_entry};
use super::snapshot_violations::snapshots;
use crate::common::{Past, Run, n};
use quorate_cluster::{Committed, Waiting, WaitingKind};
use quorate_core::{
    AbstractAction, Applied, Event, Index, Outcome, Refusal, Reply, RequestId, Role, Round,
    ServerSet, Term, WaitingWrite,
};

/// Returns all cases.
pub(crate) fn cases() -> Vec<Case> {
    let mut cases = Vec::new();
    elections(&mut cases);
    logs(&mut cases);
    commitment(&mut cases);
    application(&mut cases);
    monotonic(&mut cases);
    reads_and_messages(&mut cases);
    outcomes(&mut cases);
    requests(&mut cases);
    snapshots(&mut cases);
    cases
}

fn elections(cases: &mut Vec<Case>) {
    let last = || settled().last();
    let second = |past: &mut Past| {
        past.after.history.leaders.insert(Term(1), [n(1), n(3)].into_iter().collect());
    };
    let why = "n1 and n3 both became leader of term 1";
    add(cases, "ElectionSafety", last(), second, why);
    let twice = |past: &mut Past| {
        let both = [n(1), n(3)].into_iter().collect();
        past.after.history.votes.insert((Term(1), n(2)), both);
    };
    add(cases, "VoteOnce", last(), twice, "n2 voted for n1 and n3 in term 1");
    let other = |past: &mut Past| past.corrupt(1).state.voted_for = Some(n(2));
    add(cases, "LeaderVotes", last(), other, "n1 is the leader of term 1 but voted for n2");
    let forgotten = |past: &mut Past| past.corrupt(1).disk.voted_for = None;
    let why = "n1 is the leader of term 1 but its disk has term 1 and a vote for no server";
    add(cases, "LeaderVotes", last(), forgotten, why);
    let uncast = |past: &mut Past| {
        past.after.history.votes.insert((Term(1), n(1)), ServerSet::EMPTY);
    };
    let why = "n1 became leader of term 1 without its own vote";
    add(cases, "LeaderVotes", last(), uncast, why);
}

fn logs(cases: &mut Vec<Case>) {
    let last = || settled().last();
    let unordered = |past: &mut Past| {
        let state = &mut past.corrupt(2).state;
        state.log = with_entry(&state.log, 2, entry(9, 1));
    };
    let why = "the volatile log of n2 in term 1 has entries of the terms [1, 9, 1]";
    add(cases, "LogTerms", refused_read(2), unordered, why);
    let without_term = |past: &mut Past| past.corrupt(2).disk.term = Term(0);
    let why = "the durable log of n2 in term 0 has entries of the terms [1, 1, 1]";
    add(cases, "LogTerms", refused_read(2), without_term, why);
    let shorter = |past: &mut Past| past.corrupt(1).state.log.truncate_after(Index(2));
    let why = "n1, leader of term 1, had command 2 of term 1 at index 3 and now has no entry";
    add(cases, "LeaderAppendOnly", last(), shorter, why);
    let other = |past: &mut Past| {
        let state = &mut past.corrupt(1).state;
        state.log = with_entry(&state.log, 2, entry(1, 9));
    };
    let why =
        "n1, leader of term 1, had command 1 of term 1 at index 2 and now has command 9 of term 1";
    add(cases, "LeaderAppendOnly", last(), other, why);
    let volatile = |past: &mut Past| {
        let state = &mut past.corrupt(3).state;
        state.log = with_entry(&state.log, 2, entry(1, 9));
    };
    let why = "the volatile log of n1 and the volatile log of n3 both have an entry of term 1 at index \
               3, but at index 2 the first has command 1 of term 1 and the second command 9 of term 1";
    add(cases, "LogMatching", last(), volatile, why);
    let durable = |past: &mut Past| {
        let disk = &mut past.corrupt(3).disk;
        disk.log = with_entry(&disk.log, 2, entry(1, 9));
    };
    let why = "the volatile log of n1 and the durable log of n3 both have an entry of term 1 at index \
               3, but at index 2 the first has command 1 of term 1 and the second command 9 of term 1";
    add(cases, "LogMatching", last(), durable, why);
}

fn commitment(cases: &mut Vec<Case>) {
    let last = || settled().last();
    let mut later = settled();
    later.win(2, &[3]);
    let incomplete = |past: &mut Past| {
        let state = &mut past.corrupt(2).state;
        state.log = with_entry(&state.log, 2, entry(1, 9));
    };
    let why = "n2, leader of term 2, has command 9 of term 1 at index 2, where command 1 of term 1 \
               was committed in term 1";
    add(cases, "LeaderCompleteness", later.last(), incomplete, why);
    let lost = |past: &mut Past| {
        past.corrupt(2).disk.log.truncate_after(Index(2));
        past.corrupt(3).disk.log.truncate_after(Index(1));
    };
    // One disk of three may lose an entry.
    let why =
        "command 2 of term 1 at index 3 is committed, but of n1, n2 and n3 it is durable on n1";
    add(cases, "CommittedDurable", last(), lost, why);
    let too_far = |past: &mut Past| past.corrupt(3).state.commit_index = Index(4);
    let why = "n3 has commit index 4, but no entry at index 4, where no entry was committed";
    add(cases, "CommitKnown", last(), too_far, why);
    let unheld = |past: &mut Past| past.corrupt(2).disk.log.truncate_after(Index(1));
    let why = "n1, leader of term 1, has match index 3 for n2, whose disk has no entry at index 2 \
               instead of command 1 of term 1";
    add(cases, "MatchDurable", last(), unheld, why);
    let earlier = |past: &mut Past| past.corrupt(2).disk.term = Term(0);
    let why = "n1, leader of term 1, has match index 3 for n2, whose disk has term 0";
    add(cases, "MatchDurable", last(), earlier, why);
}

/// Returns the last action in which a leader committed an entry.
fn commit(run: &Run) -> Past {
    let is_commit =
        |event: &Event| matches!(event, Event::Performed(AbstractAction::Commit { .. }));
    run.last_where(|past| {
        past.result.step.as_ref().is_some_and(|step| step.effects.events.iter().any(is_commit))
    })
}

fn application(cases: &mut Vec<Case>) {
    let last = || settled().last();
    let other = |past: &mut Past| {
        let state = &mut past.corrupt(3).state;
        state.log = with_entry(&state.log, 2, entry(1, 9));
    };
    let why = "n3 applied command 9 of term 1 at index 2, where command 1 of term 1 is committed";
    add(cases, "StateMachineSafety", last(), other, why);
    // An earlier commit has another entry at this index.
    let disagreeing = |past: &mut Past| {
        let known = Committed { entry: entry(1, 9), term: Term(1) };
        past.before.history.committed.push(known);
    };
    let why = "n1, leader of term 1, committed command 1 of term 1 at index 2, where command 9 of term \
               1 was committed before";
    add(cases, "StateMachineSafety", commit(&settled()), disagreeing, why);
    let too_far = |past: &mut Past| {
        past.effects().apply = Some(Applied { first: Index(4), last: Index(4) });
    };
    let why = "n1 applied no entry at index 4, where no entry is committed";
    add(cases, "StateMachineSafety", commit(&settled()), too_far, why);
    let twice = |past: &mut Past| {
        past.effects().apply = Some(Applied { first: Index(1), last: Index(3) });
    };
    let why = "the last applied index of n1 went from 1 to 3, but it applied 1 to 3";
    add(cases, "ApplyInOrder", commit(&settled()), twice, why);
    let silent = |past: &mut Past| past.effects().apply = None;
    let why = "the last applied index of n1 went from 1 to 3, but it applied no entry";
    add(cases, "ApplyInOrder", commit(&settled()), silent, why);
    let nothing = |past: &mut Past| {
        past.effects().apply = Some(Applied { first: Index(4), last: Index(3) });
    };
    let why = "the last applied index of n1 went from 3 to 3, but it applied 4 to 3";
    add(cases, "ApplyInOrder", last(), nothing, why);
    let undone = |past: &mut Past| past.corrupt(3).disk.log.truncate_after(Index(2));
    let why = "n3 applied command 2 of term 1 at index 3, where its disk has no entry";
    add(cases, "AppliedKept", refused_read(3), undone, why);
    // After a crash, the disk must still have the applied entries.
    let mut crashed = settled();
    crashed.crash(3, 0);
    add(cases, "AppliedKept", crashed.last(), undone, why);
}

fn monotonic(cases: &mut Vec<Case>) {
    let last = || settled().last();
    let term = |past: &mut Past| past.corrupt(2).state.current_term = Term(0);
    add(cases, "TermMonotonic", refused_read(2), term, "the term of n2 decreased from 1 to 0");
    let durable = |past: &mut Past| past.corrupt(2).disk.term = Term(0);
    add(
        cases,
        "TermMonotonic",
        refused_read(2),
        durable,
        "the durable term of n2 decreased from 1 to 0",
    );
    let vote = |past: &mut Past| past.corrupt(2).state.voted_for = Some(n(3));
    let why = "the vote of n2 in term 1 changed from n1 to n3";
    add(cases, "VoteOnce", refused_read(2), vote, why);
    let forgotten = |past: &mut Past| past.corrupt(2).disk.voted_for = None;
    let why = "the durable vote of n2 in term 1 changed from n1 to no server";
    add(cases, "VoteOnce", refused_read(2), forgotten, why);
    let commit_index = |past: &mut Past| past.corrupt(2).state.commit_index = Index(1);
    let why = "the commit index of n2 decreased from 3 to 1";
    add(cases, "CommitMonotonic", refused_read(2), commit_index, why);
    let last_applied = |past: &mut Past| past.corrupt(2).state.last_applied = Index(1);
    let why = "the last applied index of n2 decreased from 3 to 1";
    add(cases, "CommitMonotonic", refused_read(2), last_applied, why);
    let match_index = |past: &mut Past| past.leader(1).progress[1].match_index = Index(1);
    let why = "n1, leader of term 1: the match index of n3 decreased from 3 to 1";
    add(cases, "MatchMonotonic", last(), match_index, why);
    let mut reading = settled();
    reading.read(1);
    reading.settle(&[1, 2, 3]);
    reading.heartbeat(1);
    let round = |past: &mut Past| past.leader(1).progress[0].round = Round::ZERO;
    let why = "n1, leader of term 1: the round of n2 decreased from 1 to 0";
    add(cases, "MatchMonotonic", reading.last(), round, why);
    let next_index = |past: &mut Past| past.leader(1).progress[0].next_index = Index(3);
    let why = "n1, leader of term 1, has next index 3 for n2, which has acknowledged index 3";
    add(cases, "NextGtMatch", last(), next_index, why);
}

/// Returns the action that answers a read of index 3.
fn served_read() -> Past {
    let mut run = settled();
    run.read(1);
    run.settle(&[1, 2, 3]);
    run.assert_sound();
    let is_read = |reply: &Reply| matches!(reply.outcome, Outcome::Readable(_));
    run.last_where(|past| {
        past.result.step.as_ref().is_some_and(|step| step.effects.reply.iter().any(is_read))
    })
}

fn reads_and_messages(cases: &mut Vec<Case>) {
    let stale = |past: &mut Past| {
        let kind = WaitingKind::Read { must_see: Index(4) };
        past.before.clients.waiting.insert(RequestId(3), Waiting { server: n(1), kind });
    };
    let why = "n1 answered read r3 for index 3 after applying index 3, but index 4 was committed when the client asked";
    add(cases, "ReadNeverStale", served_read(), stale, why);
    let early = |past: &mut Past| past.corrupt(1).state.last_applied = Index(2);
    let why = "n1 answered read r3 for index 3 after applying index 2, but index 3 was committed when the client asked";
    add(cases, "ReadNeverStale", served_read(), early, why);
    // A single server answers a read at once.
    let mut alone = Run::new(1);
    alone.elect(1, &[1]);
    alone.read(1);
    let early = |past: &mut Past| past.corrupt(1).state.last_applied = Index(0);
    let why = "n1 answered read r1 for index 1 after applying index 0, but index 1 was committed when the client asked";
    add(cases, "ReadNeverStale", alone.last(), early, why);
    let mut beating = settled();
    beating.heartbeat(1);
    let refused = |past: &mut Past| {
        let refusal = Event::Refused { from: n(3), why: Refusal::SecondLeader };
        past.effects().events.push(refusal);
    };
    let why = "n1 in term 1 refused a message from n3: the term has another leader";
    add(cases, "NoRefusal", beating.last(), refused, why);
}

fn outcomes(cases: &mut Vec<Case>) {
    let done = || commit(&settled());
    let reply = |request, outcome| Reply { request: RequestId(request), outcome };
    let twice = |past: &mut Past| {
        let again = past.effects().reply[0];
        past.effects().reply.push(again);
    };
    add(cases, "OneOutcome", done(), twice, "n1 answered r1 twice");
    let unasked = |past: &mut Past| past.effects().reply[0] = reply(7, Outcome::Unknown);
    add(cases, "OneOutcome", done(), unasked, "n1 answered r7, which is not waiting");
    let elsewhere = |past: &mut Past| {
        let waiting = Waiting { server: n(2), kind: WaitingKind::Write };
        past.before.clients.waiting.insert(RequestId(1), waiting);
    };
    add(cases, "OneOutcome", done(), elsewhere, "n1 answered r1, which is waiting at n2");
    let unnoticed = |past: &mut Past| {
        let waiting = Waiting { server: n(1), kind: WaitingKind::Write };
        past.after.clients.waiting.insert(RequestId(1), waiting);
    };
    add(cases, "OneOutcome", done(), unnoticed, "n1 answered r1, which is still waiting");
    let as_read = |past: &mut Past| past.effects().reply[0].outcome = Outcome::Readable(Index(2));
    let why = "n1 answered r1, a write: readable at 2";
    add(cases, "OneOutcome", done(), as_read, why);
    let wrong = |past: &mut Past| past.effects().reply[0].outcome = Outcome::Written(Index(3));
    let why = "n1 answered that r1 is written at index 3, which has command 2 of term 1";
    add(cases, "OneOutcome", done(), wrong, why);
    let early = |past: &mut Past| past.corrupt(1).state.last_applied = Index(1);
    let why = "n1 answered that r1 is written at index 2, but applied only 1";
    add(cases, "OneOutcome", done(), early, why);
    let untrue = |past: &mut Past| past.effects().reply[0].outcome = Outcome::Busy;
    let why = "n1 answered that r1 had no effect, but has it at index 2";
    add(cases, "OneOutcome", done(), untrue, why);
    let lost = |past: &mut Past| {
        past.after.clients.waiting.remove(&RequestId(1));
        past.effects().reply.remove(0);
    };
    let why = "n1 gave 1 answers, but 0 of 2 requests are still waiting";
    add(cases, "OneOutcome", done(), lost, why);
}

fn requests(cases: &mut Vec<Case>) {
    let mut waiting = settled();
    waiting.propose(1, 1);
    waiting.read(1);
    let last = || waiting.last();
    let forgets = |past: &mut Past| past.leader(1).writes.clear();
    add(cases, "RequestsKept", last(), forgets, "r3 is waiting, but n1 does not know it");
    let misplaces = |past: &mut Past| past.leader(1).writes[0].index = Index(2);
    add(cases, "RequestsKept", last(), misplaces, "r3 is waiting, but n1 does not know it");
    // The write is applied, but not answered.
    let applied = |past: &mut Past| past.corrupt(1).state.last_applied = Index(4);
    add(cases, "RequestsKept", last(), applied, "r3 is waiting, but n1 does not know it");
    let steps_down =
        |past: &mut Past| past.corrupt(1).state.role = Role::Follower(Default::default());
    add(
        cases,
        "RequestsKept",
        last(),
        steps_down,
        "r3 is still waiting at n1, which no longer leads",
    );
    let deposed = |past: &mut Past| {
        past.before.servers[0].state.role = Role::Follower(Default::default());
        past.corrupt(1).state.role = Role::Follower(Default::default());
        past.corrupt(1).state.current_term = Term(2);
    };
    add(cases, "RequestsKept", last(), deposed, "r3 is still waiting at n1, which has left term 1");
    let invents = |past: &mut Past| {
        let write = WaitingWrite { request: RequestId(9), index: Index(5) };
        past.leader(1).writes.push_back(write);
    };
    add(cases, "RequestsKept", last(), invents, "n1 holds 2 writes, but 1 are waiting there");
    // A follower answers at once, but to another request.
    let (mut writing, mut reading) = (settled(), settled());
    writing.propose(2, 1);
    reading.read(2);
    let another = |past: &mut Past| past.effects().reply[0].request = RequestId(9);
    let why = "n2 answered r9, which is not waiting";
    add(cases, "OneOutcome", writing.last(), another, why);
    add(cases, "OneOutcome", reading.last(), another, why);
    let invented = |past: &mut Past| past.after.history.committed[2].entry = entry(1, 7);
    let why = "command 7 is committed at index 3, but clients issued only 2";
    add(cases, "Integrity", commit(&settled()), invented, why);
    let repeated = |past: &mut Past| past.after.history.committed[2].entry = entry(1, 1);
    let why = "command 1 is committed at index 2 and at index 3";
    add(cases, "Integrity", commit(&settled()), repeated, why);
}
