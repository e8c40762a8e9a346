//! The two rules against lasting faults, and what a check of liveness assumes without them.

/// The rules against lasting faults that servers use once the network is calm. The default has
/// both, as real servers do. The Raft of the paper has neither.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Safeguards {
    /// Whether servers use Pre-Vote.
    pub pre_vote: bool,
    /// Whether leaders get their election timeouts, at which they use CheckQuorum.
    pub leader_timeouts: bool,
}

impl Default for Safeguards {
    fn default() -> Safeguards {
        Safeguards { pre_vote: true, leader_timeouts: true }
    }
}

impl Safeguards {
    /// Says which rules are off, and what Convergence therefore tolerates. Returns nothing if both
    /// are on.
    #[doc(hidden)]
    pub fn assumptions(self) -> Option<String> {
        let mut clauses = Vec::new();
        if !self.pre_vote {
            clauses.push(
                "without Pre-Vote, Convergence ignores a server that no chain of links connects to \
                 a working leader",
            );
        }
        if !self.leader_timeouts {
            clauses.push("without CheckQuorum, Convergence allows a leader of an earlier term");
        }
        (!clauses.is_empty()).then(|| clauses.join("; "))
    }
}
