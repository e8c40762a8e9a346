//! The rules that a trace must obey, and the reasons why a line is not accepted.

use quorate_specification::{GUARDS, GuardFailed};

pub(crate) const DURABLE_WRITES_SURVIVE: &str = "DurableWritesSurvive";
pub(crate) const VOTE_IS_DURABLE: &str = "VoteIsDurable";
pub(crate) const VOTE_IS_KEPT: &str = "VoteIsKept";
pub(crate) const ACK_IS_DURABLE: &str = "AckIsDurable";
pub(crate) const ENTRIES_ARE_THE_LEADERS: &str = "EntriesAreTheLeaders";
pub(crate) const TRUNCATE_ON_CONFLICT: &str = "TruncateOnConflict";
pub(crate) const SNAPSHOT_IS_CHOSEN: &str = "SnapshotIsChosen";
pub(crate) const APPLIED_IN_ORDER: &str = "AppliedInOrder";
pub(crate) const NO_ENTRY_IS_SKIPPED: &str = "NoEntryIsSkipped";
pub(crate) const DECLARED_QUORUM: &str = "DeclaredQuorum";
pub(crate) const ELECTION_SAFETY: &str = "ElectionSafety";
pub(crate) const LEADER_COMPLETENESS: &str = "LeaderCompleteness";
pub(crate) const STATE_MACHINE_SAFETY: &str = "StateMachineSafety";

/// The advice for entries that no leader of the trace has created.
pub(crate) const LIST_BOOTSTRAP_ENTRIES: &str = "if a bootstrap wrote its first entries, list them in \
     the header's \"entries\", and begin the trace after the bootstrap";

/// The rules that tie events to abstract actions, which have no disks, messages or values.
const LINKS: [(&str, &str); 9] = [
    (DURABLE_WRITES_SURVIVE, "A restart finds every state that was synced, or a later one."),
    (VOTE_IS_DURABLE, "A server sends a vote only after it is durable."),
    (VOTE_IS_KEPT, "A vote stays for its term, unless another server has won without it."),
    (ACK_IS_DURABLE, "A server acknowledges the leader's entries only after they are durable."),
    (ENTRIES_ARE_THE_LEADERS, "Each entry has the term and the value that its leader gave it."),
    (TRUNCATE_ON_CONFLICT, "A server removes entries only if they conflict with the leader's."),
    (SNAPSHOT_IS_CHOSEN, "A snapshot ends at a committed entry, and has the voters at that entry."),
    (APPLIED_IN_ORDER, "Between two restarts, a server applies increasing indices."),
    (
        NO_ENTRY_IS_SKIPPED,
        "If one server applies an index, no other skips it, unless its snapshot has it.",
    ),
];

/// The rules for the designs and the membership changes that the proof does not cover.
pub(crate) const DIRECT: [(&str, &str); 4] = [
    (
        DECLARED_QUORUM,
        "A leader wins and commits with a quorum of the configuration that it declares.",
    ),
    (ELECTION_SAFETY, "A term has at most one leader."),
    (LEADER_COMPLETENESS, "A leader has all entries that earlier terms commit."),
    (STATE_MACHINE_SAFETY, "All servers apply the same entry at an index: the committed one."),
];

/// The guards that nothing which another server does later can make true.
const FINAL_GUARDS: [&str; 11] = [
    "bump_term.term_not_left",
    "become_candidate.term_not_seen",
    "grant_vote.term_not_left",
    "grant_vote.vote_is_free",
    "grant_vote.log_is_up_to_date",
    "become_leader.is_candidate",
    "leader_append.index_is_next",
    "change_configuration.configuration_is_chosen",
    "change_configuration.configuration_is_near",
    "replicate.term_not_left",
    "apply.holds_chosen_entry",
];

/// Returns the name and the meaning of each rule: the guards, and then those about events.
pub fn rules() -> impl Iterator<Item = (&'static str, &'static str)> {
    GUARDS.iter().map(|guard| (guard.full_name, guard.reading)).chain(LINKS).chain(DIRECT)
}

/// The reason why a line is not accepted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Refusal {
    /// The line is no part of a trace. The text says what is expected.
    Malformed(String),
    /// The line ends within its JSON object.
    Unfinished,
    /// The check cannot follow the trace beyond this line.
    Unsupported(String),
    /// A rule does not hold.
    Broken(Broken),
}

/// A rule that does not hold.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Broken {
    pub(crate) rule: String,
    /// The reason. It names servers by their ids, and has no text of the trace.
    pub(crate) why: String,
    /// Text of the trace that follows the reason.
    pub(crate) quoted: String,
    /// Whether the rule fails whatever other servers do later.
    pub(crate) is_final: bool,
}

impl Broken {
    pub(crate) fn finally(rule: &str, why: String) -> Broken {
        Broken { rule: rule.to_owned(), why, quoted: String::new(), is_final: true }
    }

    /// Returns whether this keeps an election from passing, whatever the other files have.
    pub(crate) fn spoils_an_election(&self) -> bool {
        let guards = ["bump_term.", "become_candidate.", "grant_vote.", "become_leader."];
        let is_guard = guards.iter().any(|action| self.rule.starts_with(action));
        self.is_final && (is_guard || self.rule == VOTE_IS_DURABLE)
    }

    /// Returns whether this is a wrong vote, unless its candidate has won without it.
    pub(crate) fn is_doubtful_vote(&self) -> bool {
        let rule = self.rule.as_str();
        !self.is_final && matches!(rule, "grant_vote.vote_is_free" | "grant_vote.log_is_up_to_date")
    }

    pub(crate) fn so_far(rule: &str, why: String) -> Broken {
        Broken { is_final: false, ..Broken::finally(rule, why) }
    }
}

impl From<Broken> for Refusal {
    fn from(broken: Broken) -> Refusal {
        Refusal::Broken(broken)
    }
}

impl From<GuardFailed> for Broken {
    fn from(GuardFailed { action, guard, why }: GuardFailed) -> Broken {
        let rule = [action, guard].join(".");
        let is_final = FINAL_GUARDS.contains(&rule.as_str());
        Broken { rule, why, quoted: String::new(), is_final }
    }
}

impl From<GuardFailed> for Refusal {
    fn from(failed: GuardFailed) -> Refusal {
        Refusal::Broken(failed.into())
    }
}
