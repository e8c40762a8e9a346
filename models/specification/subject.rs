//! The subjects of the built-in properties: the situations without which they cannot fail.
//!
//! `ReadNeverStale` holds in a model without reads, and that says nothing about reads. So each
//! property names its subject, and a report compares it with the goals that the search has reached.

/// A situation that a property is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Subject {
    /// A clause which says that the situation never arose.
    pub absence: &'static str,
    /// The [goals](crate::GOALS) of which any one shows the situation. A message without effect
    /// reaches none of them, so no reduction hides one.
    pub goals: &'static [&'static str],
}

impl Subject {
    /// A finished election.
    pub const LEADER: Subject =
        Subject { absence: "no leader was elected", goals: &["leader_elected"] };

    /// An election that two servers could win.
    pub const RIVALS: Subject =
        Subject { absence: "no term had two candidates", goals: &["two_candidates"] };

    /// A leader that must inherit the entries of another one.
    pub const SECOND_LEADER: Subject =
        Subject { absence: "no second leader was elected", goals: &["leader_after_leader"] };

    /// A server that votes for another one, or replicates its log.
    pub const FOLLOWER: Subject = Subject {
        absence: "no server followed another",
        goals: &["vote_with_new_term", "follower_learned_commit", "learner_acknowledged"],
    };

    /// A committed entry of any kind.
    pub const COMMIT: Subject = Subject {
        absence: "no entry was committed",
        goals: &["noop_committed", "command_committed"],
    };

    /// A committed command of a client.
    pub const COMMAND: Subject =
        Subject { absence: "no command was committed", goals: &["command_committed"] };

    /// An answer to a request that a leader has accepted.
    pub const ANSWER: Subject = Subject {
        absence: "no request was answered",
        goals: &["write_done", "write_unknown", "read_served", "read_failed"],
    };

    /// An answered read.
    pub const READ: Subject = Subject { absence: "no read was answered", goals: &["read_served"] };

    /// A snapshot that a server has taken or received.
    pub const SNAPSHOT: Subject = Subject {
        absence: "no snapshot was taken",
        goals: &["snapshot_made", "snapshot_installed"],
    };

    /// Returns whether a search with these `reached` goals has met the subject.
    pub fn is_met(&self, reached: &[&str]) -> bool {
        self.goals.iter().any(|goal| reached.contains(goal))
    }
}
