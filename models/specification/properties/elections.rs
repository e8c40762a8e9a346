//! Properties of elections.

use super::text::{name, names};
use super::{Check, Clause, Facts, Property, ServerChange, Verdict, Votes};
use crate::subject::Subject;
use quorate_cluster::Server;
use quorate_core::{ServerId, Term};

const FILE: &str = "models/specification/properties/elections.rs";

/// In each term at most one server becomes leader.
///
/// All other properties depend on it: an index and a term identify an entry only because a single
/// server creates the entries of a term.
#[derive(Clone, Copy, Debug)]
pub struct ElectionSafety;

impl Property for ElectionSafety {
    const NAME: &'static str = "ElectionSafety";
    const CITATION: &'static str = "[Ongaro14 §3.4]";
    const READING: &'static str = "In each term at most one server becomes leader.";
    const BROKEN_BY: &'static str = "\
        a vote that is lost in a crash, given twice or counted twice, by a vote of an older term, \
        and by a quorum that is not a majority";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::RIVALS);
    const END_TO_END: bool = true;
    const CLAUSE: Option<Clause> = Some(Clause::Facts(terms_have_one_leader));
    const CHECKS: &'static [Check] = &[Check::clause::<Self>()];
}

fn terms_have_one_leader(_: &Server, facts: &Facts<'_>) -> Verdict {
    for (term, leaders) in facts.history.leaders() {
        if leaders.len() > 1 {
            let who = names(*leaders);
            let all = if leaders.len() == 2 { "both" } else { "all" };
            return Err(format!("{who} {all} became leader of term {term}"));
        }
    }
    Ok(())
}

/// In each term a server votes for at most one candidate. The vote never changes on disk, and in
/// memory not before a restart.
///
/// Any two majorities share a server, and this server must vote for only one candidate.
#[derive(Clone, Copy, Debug)]
pub struct VoteOnce;

impl Property for VoteOnce {
    const NAME: &'static str = "VoteOnce";
    const CITATION: &'static str = "[Ongaro14 §3.4]";
    const READING: &'static str = "In each term a server votes for at most one candidate.";
    const BROKEN_BY: &'static str = "\
        a vote that is sent before it is durable, by a term that is durable without its vote, by \
        a vote that ignores `voted_for`, and by a restart with an empty disk";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::RIVALS);
    const CLAUSE: Option<Clause> = Some(Clause::Votes(votes_are_for_one));
    const CHECKS: &'static [Check] = &[Check::clause::<Self>(), Check::Server(votes_are_kept)];
}

fn votes_are_for_one(_: &Server, _: &Facts<'_>, votes: &Votes) -> Verdict {
    for ((term, voter), candidates) in votes {
        if candidates.len() > 1 {
            return Err(format!("{voter} voted for {} in term {term}", names(*candidates)));
        }
    }
    Ok(())
}

fn votes_are_kept(change: &ServerChange<'_>) -> Verdict {
    let ServerChange { before, after, restarted, .. } = change;
    let id = before.state.id;

    // A crash may lose a vote that was not yet durable.
    if !restarted {
        let was = (before.state.current_term, before.state.voted_for);
        vote_is_kept(id, "vote", was, (after.state.current_term, after.state.voted_for))?;
    }

    let was = (before.disk.term, before.disk.voted_for);
    vote_is_kept(id, "durable vote", was, (after.disk.term, after.disk.voted_for))
}

/// A term and its vote.
type TermAndVote = (Term, Option<ServerId>);

fn vote_is_kept(id: ServerId, kind: &str, was: TermAndVote, is: TermAndVote) -> Verdict {
    let (old_term, old_vote) = was;
    let (term, vote) = is;
    if term == old_term && old_vote.is_some() && vote != old_vote {
        let old_vote = name(old_vote);
        let vote = name(vote);
        return Err(format!("the {kind} of {id} in term {term} changed from {old_vote} to {vote}"));
    }
    Ok(())
}

/// A leader has voted for itself in its term, and the vote is durable.
///
/// Otherwise the leader could help to elect a second leader of its term.
#[derive(Clone, Copy, Debug)]
pub struct LeaderVotes;

impl Property for LeaderVotes {
    const NAME: &'static str = "LeaderVotes";
    const CITATION: &'static str = "[Ongaro14 §3.4]";
    const READING: &'static str = "A leader has a durable vote for itself in its term.";
    const BROKEN_BY: &'static str = "\
        a leader that votes for another server, and by a candidate that counts its own vote \
        before it is durable";
    const FILE: &'static str = FILE;
    const SUBJECT: Option<Subject> = Some(Subject::LEADER);
    const CLAUSE: Option<Clause> = Some(Clause::Votes(leader_voted));
    const CHECKS: &'static [Check] = &[Check::clause::<Self>()];
}

fn leader_voted(Server { state, disk }: &Server, facts: &Facts<'_>, votes: &Votes) -> Verdict {
    let id = state.id;
    let term = state.current_term;

    if state.role.is_leader() && state.voted_for != Some(id) {
        let voted_for = name(state.voted_for);
        return Err(format!("{id} is the leader of term {term} but voted for {voted_for}"));
    }
    if state.role.is_leader() && (disk.term, disk.voted_for) != (term, Some(id)) {
        let disk_term = disk.term;
        let voted_for = name(disk.voted_for);
        return Err(format!(
            "{id} is the leader of term {term} but its disk has term {disk_term} and a vote for {voted_for}"
        ));
    }

    // The history also covers the terms that this server no longer leads.
    for (term, _) in facts.history.leaders().iter().filter(|(_, leaders)| leaders.contains(id)) {
        if !votes.get(&(*term, id)).is_some_and(|candidates| candidates.contains(id)) {
            return Err(format!("{id} became leader of term {term} without its own vote"));
        }
    }
    Ok(())
}
