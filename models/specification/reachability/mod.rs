//! Reachability goals: situations that a search must reach.
//!
//! All properties hold in a search that never elects a leader. So a search reports the goals that
//! it has reached, and its result is vacuous if a required one is missing. Each goal is a situation
//! in which a certain bug would show: a late vote, a crash that loses a write, or a read at a
//! deposed leader.
//!
//! A goal is a function of one [`Transition`]. A search needs only a set of bits to remember the
//! reached goals. Which goals are reachable depends on the bounds of the search, so the caller
//! names the required ones.

pub(crate) mod changes;
pub(crate) mod clients;
pub(crate) mod disks;
pub(crate) mod elections;
pub(crate) mod replication;
pub(crate) mod snapshots;

use crate::properties::{Check, PropertyInfo};
use crate::transition::Transition;
use quorate_cluster::{Effects, Entry, Envelope, Log, State};
use quorate_core::{AbstractAction, Event, Index, Role};
use std::borrow::Cow;

/// A reachability goal.
#[derive(Clone, Copy, Debug)]
pub struct Goal {
    /// The name.
    pub name: &'static str,
    /// The part of the protocol: `elections`, `replication`, `disks`, `clients`, `changes`
    /// or `snapshots`.
    pub chapter: &'static str,
    /// The goal in one sentence.
    pub reading: &'static str,
    /// Returns whether an action reaches the goal. Does not read messages in flight.
    pub seen: fn(&Transition<'_>) -> bool,
    /// A necessary condition on the acting server, for a goal that reads other servers as well. All
    /// other goals read only the acting server, the history and the effects of the action.
    pub only_if: Option<fn(&Transition<'_>) -> bool>,
    /// The property that no action reaches the goal. A counterexample is a run that reaches it.
    pub never: PropertyInfo,
}

macro_rules! goals {
    (@only_if) => { None };
    (@only_if $chapter:ident::$part:ident) => { Some($chapter::$part) };
    ($($chapter:ident::$name:ident $(($($part:tt)+))? $reading:literal)+) => {
        /// All goals.
        pub const GOALS: &[Goal] = &[$(Goal {
            name: stringify!($name),
            chapter: stringify!($chapter),
            reading: $reading,
            seen: $chapter::$name,
            only_if: goals!(@only_if $($($part)+)?),
            never: PropertyInfo {
                name: stringify!($name),
                citation: "",
                reading: $reading,
                end_to_end: false,
                checks: &[Check::Action(|transition| match $chapter::$name(transition) {
                    true => Err($reading.to_owned()),
                    false => Ok(()),
                })],
            },
        }),+];
    };
}

goals! {
    elections::leader_elected "A server became leader."
    elections::leader_after_leader "A server became leader after a leader of an earlier term."
    elections::two_leaders_at_once (elections::leader_elected)
        "Two servers were leaders of different terms at the same time."
    elections::two_candidates (elections::election_started) "Two servers were candidates of the same term."
    elections::candidate_gave_way "A candidate became a follower of another leader of its term."
    elections::vote_refused_for_vote "A server refused its vote because it had voted for another candidate."
    elections::vote_refused_for_log "A server refused its vote because its log was more up to date than the candidate's."
    elections::vote_for_shorter_log "A server voted for a candidate with a shorter log whose last entry had a later term."
    elections::vote_with_new_term "A server entered a term and voted for a candidate in one step."
    elections::late_vote_ignored "A candidate ignored a vote of an earlier term."
    elections::repeated_vote_ignored "A candidate ignored a second copy of a vote."
    elections::leader_stepped_down_higher_term "A leader stepped down because it learned of a later term."
    elections::leader_stepped_down_majority_silent "A leader stepped down because no majority answered."
    elections::leader_stepped_down_disk_hung "A leader stepped down because its disk did not finish a write."
    elections::hung_disk_did_not_stand "A server did not start an election because its disk did not finish a write."
    elections::pre_votes_won "A server started an election with the pre-votes of a majority."
    elections::pre_vote_refused_for_leader "A server refused a pre-vote because it had heard from a leader."
    elections::pre_vote_named_later_term "A server entered a later term because a pre-vote named it."
    elections::pre_votes_requested_again "A server asked for pre-votes again because a server with a shorter log had asked it."
    replication::noop_committed "A no-op was committed."
    replication::command_committed "A command was committed."
    replication::older_term_committed "A leader committed an entry of an earlier term together with one of its own."
    replication::commit_by_followers_alone "A leader committed an entry before its own disk had it."
    replication::follower_learned_commit "A follower advanced its commit index."
    replication::follower_applied "A follower applied an entry."
    replication::commit_ahead_of_durable "A follower learned that an entry was committed before its own disk had it."
    replication::entries_truncated "A follower removed conflicting entries."
    replication::suffix_kept "A follower kept the entries after those of an old AppendEntries."
    replication::repeated_entries_ignored "A follower received only entries that it had already."
    replication::append_rejected "A follower rejected an AppendEntries."
    replication::leader_backed_up "A leader decreased a next index after a rejection."
    replication::late_rejection_ignored "A leader ignored an outdated rejection."
    replication::late_acknowledgement_ignored "A leader ignored an outdated acknowledgement."
    replication::stale_append_answered "A server answered an AppendEntries of an earlier term."
    replication::batches_pipelined "Two batches were in flight to one follower."
    disks::several_unfinished_writes "A disk had two pending writes."
    disks::crash_lost_writes "A crash lost a write."
    disks::crash_lost_entries "A crash lost entries of a log."
    disks::crash_lost_term "A crash decreased a server's term."
    disks::crash_kept_some "A crash kept some pending writes and lost others."
    disks::crash_kept_unreported "A crash kept a write that the disk had not reported as finished."
    disks::crash_of_leader "A leader crashed."
    disks::restart_with_vote "A server restarted with a vote."
    disks::durable_entry_overwritten "A durable entry was replaced or removed."
    disks::majority_entry_overwritten (disks::durable_entry_overwritten)
        "An entry on a majority of disks was replaced or removed."
    clients::write_done "A client was told that its write succeeded."
    clients::write_unknown "A client was told that the result of its write is unknown."
    clients::write_busy "A leader refused a write because too many were waiting."
    clients::write_refused "A server refused a write because it was not the leader."
    clients::write_at_old_leader "A leader accepted a write after a later term had a leader."
    clients::read_served "A server answered a read."
    clients::read_served_after_round "A leader answered a read after a majority had confirmed its leadership."
    clients::read_served_before_later "A leader answered a read while a later one was still waiting."
    clients::read_busy "A leader refused a read because too many were waiting."
    clients::read_refused "A server refused a read because it was not the leader."
    clients::read_failed "A waiting read failed because the leader stepped down."
    clients::read_before_noop "A leader accepted a read before an entry of its term was committed."
    clients::read_at_old_leader "A leader accepted a read after a later term had a leader."
    changes::server_replaced "A leader left a joint configuration that replaced a server."
    changes::change_rolled_back "A server returned to an earlier configuration because it lost the entry with the last one."
    changes::leader_removed_itself "A leader removed itself from the voters."
    changes::learner_promoted "A leader made a learner a voter."
    changes::new_voter_decided "A server needed the vote of an added voter to become leader."
    changes::leader_handed_over "A leader handed over to another server."
    changes::learner_acknowledged "A leader received an acknowledgement from a learner."
    changes::elected_while_joint "A server became leader in a joint configuration."
    changes::read_served_while_joint "A leader answered a read in a joint configuration."
    snapshots::snapshot_made "A snapshot replaced applied entries of a log."
    snapshots::snapshot_installed "A follower replaced its log by a snapshot of the leader."
    snapshots::snapshot_replaced_conflict "A snapshot replaced an entry that conflicted with it."
    snapshots::snapshot_replaced_longer_log "A snapshot replaced a log that was longer than it."
    snapshots::stale_snapshot_ignored "A follower got a snapshot that it did not need."
    snapshots::append_before_snapshot "A follower got entries from before the end of its snapshot."
    snapshots::machine_restored "A state machine was restored from a snapshot of the leader."
    snapshots::crash_lost_snapshot "A crash lost a snapshot of the leader while it was being installed."
    snapshots::restart_with_snapshot "A server restarted with a snapshot."
}

/// The goals that a message can reach although its arrival changes no server.
///
/// A search that drops such messages can miss these goals, or the shortest runs to them.
#[doc(hidden)]
pub const WITHOUT_EFFECT: &[&str] = &[
    "vote_refused_for_vote",
    "vote_refused_for_log",
    "late_vote_ignored",
    "repeated_vote_ignored",
    "pre_vote_refused_for_leader",
    "pre_votes_requested_again",
    "suffix_kept",
    "repeated_entries_ignored",
    "append_rejected",
    "late_rejection_ignored",
    "late_acknowledgement_ignored",
    "stale_append_answered",
    "batches_pipelined",
    "several_unfinished_writes",
    "stale_snapshot_ignored",
    "append_before_snapshot",
];

/// A set of goals. Bit `i` stands for `GOALS[i]`.
pub type GoalSet = u128;

const _: () = assert!(GOALS.len() <= GoalSet::BITS as usize, "a set of goals has a bit for each");

/// Returns the goals that an action reaches, as a set of bits.
pub fn seen_in(transition: &Transition<'_>) -> GoalSet {
    newly_seen(transition, 0)
}

/// Returns the goals that an action reaches and that are not in `already`. This costs little late
/// in a search, when most goals are known.
#[doc(hidden)]
pub fn newly_seen(transition: &Transition<'_>, already: GoalSet) -> GoalSet {
    let mut seen = 0;
    for (place, goal) in GOALS.iter().enumerate() {
        let bit = GoalSet::from(1_u8) << place;
        if already & bit == 0 && (goal.seen)(transition) {
            seen |= bit;
        }
    }
    seen
}

/// Returns the goals that read other servers and that the acting server makes possible.
#[doc(hidden)]
pub fn possible_in(transition: &Transition<'_>) -> GoalSet {
    let places = GOALS.iter().zip(0..);
    let possible = places.filter(|(goal, _)| goal.only_if.is_some_and(|shown| shown(transition)));
    possible.fold(0, |bits, (_, place)| bits | 1 << place)
}

/// Returns the goal with this name.
pub fn find(name: &str) -> Option<&'static Goal> {
    GOALS.iter().find(|goal| goal.name == name)
}

/// Returns the goals of a set, in the order of [`GOALS`].
pub fn in_set(seen: GoalSet) -> impl Iterator<Item = &'static Goal> {
    let places = GOALS.iter().enumerate();
    places
        .filter(move |(place, _)| seen & (GoalSet::from(1_u8) << place) != 0)
        .map(|(_, goal)| goal)
}

/// Returns the goals that are not in a set, in the order of [`GOALS`].
pub fn missing_from(seen: GoalSet) -> impl Iterator<Item = &'static Goal> {
    in_set(!seen)
}

/// A step of a server: its state before and after, and the effects.
struct Step<'a> {
    before: &'a State,
    after: &'a State,
    effects: &'a Effects,
}

/// Returns the step of an action, if a server took one.
fn step<'a>(transition: &Transition<'a>) -> Option<Step<'a>> {
    let step = transition.result.step.as_ref()?;
    let before = &transition.before.server(step.server)?.state;
    let after = &transition.after.server(step.server)?.state;
    Some(Step { before, after, effects: &step.effects })
}

/// Returns the entries of a log after an index, with their indices.
fn entries_after(log: &Log, index: Index) -> impl Iterator<Item = (Index, &Entry)> {
    let first = index.max(log.snapshot().last.index).next();
    (first.0..).map(Index).zip(log.after(index, usize::MAX))
}

/// Returns the entry of a log at an index after an action. The history has those in its snapshot.
fn entry_at<'a>(transition: &Transition<'a>, log: &'a Log, index: Index) -> Option<&'a Entry> {
    if index > log.snapshot().last.index {
        return log.get(index);
    }
    transition.after.history.committed_at(index).map(|known| &known.entry)
}

/// Returns the step of a server that received a message, and the message.
fn arrival<'a>(transition: &Transition<'a>) -> Option<(Step<'a>, Cow<'a, Envelope>)> {
    let envelope = transition.action.received()?;
    Some((step(transition)?, envelope))
}

/// Returns whether the step reports an abstract action that passes a test.
fn performed(transition: &Transition<'_>, test: impl Fn(&AbstractAction) -> bool) -> bool {
    let events = transition.result.step.iter().flat_map(|step| &step.effects.events);
    events.into_iter().any(|event| matches!(event, Event::Performed(action) if test(action)))
}

fn leads(state: &State) -> bool {
    matches!(state.role, Role::Leader(_))
}

/// Returns whether a later term than the server's has had a leader.
fn is_superseded(transition: &Transition<'_>, state: &State) -> bool {
    let newest = transition.before.history.leaders.last_key_value();
    newest.is_some_and(|(term, _)| *term > state.current_term)
}
