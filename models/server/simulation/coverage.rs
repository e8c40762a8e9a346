//! Counts the cases that each rule has judged, and those that it has excused.
//!
//! A run without a violation says nothing about a rule that has excused all of its cases. The
//! counts tell "holds" from "did not look". They are kept for rules, not for the names of checks:
//! several rules share a name, and a busy one would hide an idle one.

use std::collections::BTreeMap;
use std::fmt;

/// A rule that a run can pass without being judged by it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Rule {
    /// Small requests succeed beside slow and large ones.
    Bystanders,
    /// Each entry crosses a connection about once.
    CatchUp,
    /// A server keeps the connections of its clients.
    ClientConnections,
    /// Each client has a success in the promised time.
    ClientService,
    /// No server answers CLOCKSKEW while the clocks agree.
    ClockRefusals,
    /// An entry is committed in the promised time.
    Commits,
    /// A second process does not displace a server.
    Copies,
    /// A damaged log is refused, or opens without a loss.
    DamagedLogs,
    /// A leader replaces a damaged snapshot.
    DamagedSnapshots,
    /// A write is in doubt only after the request timeout.
    Decisions,
    /// A leader whose process is killed has a successor before any timer expires.
    EarlyElections,
    /// No key expires before its deadline.
    EarlyExpiry,
    /// Only a change of a watched key aborts a transaction.
    ExactWatches,
    /// No key with a deadline is left at the end.
    FinalExpiry,
    /// A leader does not hand over while no quorum can vote.
    HandOvers,
    /// An isolated server starts no elections.
    Isolation,
    /// No key outlives its deadline.
    LateExpiry,
    /// An order of all requests explains their results.
    Linearizability,
    /// A server keeps the shares of its budget.
    MemoryShares,
    /// Correct servers stay connected.
    PeerConnections,
    /// Each step keeps the properties of the protocol.
    Protocol,
    /// The store keeps the quota of the leader.
    Quota,
    /// A pipeline keeps its order around the write of another client.
    Races,
    /// A removed server learns of its removal.
    Removals,
    /// A removed server gets no more entries.
    RemovedFollowers,
    /// Each request gets a reply in time.
    RequestTimeouts,
    /// A leader reports a disk that went back in time.
    RollbackReports,
    /// TIME in a script is close to the true time.
    ScriptTimes,
    /// A server disconnects a client that reads nothing.
    SilentClients,
    /// A large write on slow links causes no election.
    SlowLinks,
    /// A leader stays while all disks are equally fast.
    StableLeader,
    /// No server stops by itself.
    Stops,
    /// A WAITWATCH ends soon after a change.
    Waits,
}

/// All rules, with their names in reports.
const RULES: &[(Rule, &str)] = &[
    (Rule::Bystanders, "bystanders"),
    (Rule::CatchUp, "catch-up"),
    (Rule::ClientConnections, "client connections"),
    (Rule::ClientService, "service of clients"),
    (Rule::ClockRefusals, "CLOCKSKEW"),
    (Rule::Commits, "commits"),
    (Rule::Copies, "copies"),
    (Rule::DamagedLogs, "damaged logs"),
    (Rule::DamagedSnapshots, "damaged snapshots"),
    (Rule::Decisions, "writes in doubt"),
    (Rule::EarlyElections, "early elections"),
    (Rule::EarlyExpiry, "early expiry"),
    (Rule::ExactWatches, "exact watches"),
    (Rule::FinalExpiry, "final expiry"),
    (Rule::HandOvers, "hand-overs"),
    (Rule::Isolation, "isolation"),
    (Rule::LateExpiry, "late expiry"),
    (Rule::Linearizability, "linearizability"),
    (Rule::MemoryShares, "memory shares"),
    (Rule::PeerConnections, "peer connections"),
    (Rule::Protocol, "protocol audit"),
    (Rule::Quota, "quota"),
    (Rule::Races, "races"),
    (Rule::Removals, "removals"),
    (Rule::RemovedFollowers, "removed followers"),
    (Rule::RequestTimeouts, "request timeouts"),
    (Rule::RollbackReports, "rollback reports"),
    (Rule::ScriptTimes, "TIME in scripts"),
    (Rule::SilentClients, "silent clients"),
    (Rule::SlowLinks, "slow links"),
    (Rule::StableLeader, "stable leader"),
    (Rule::Stops, "stops"),
    (Rule::Waits, "WAITWATCH"),
];

/// The cases of one rule.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
struct Cases {
    judged: u64,
    /// The number of cases for each excuse.
    excused: BTreeMap<String, u64>,
}

/// The cases of all rules, in one run or in several.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Coverage(BTreeMap<Rule, Cases>);

impl Coverage {
    /// Counts a case, which is judged unless it has an excuse.
    pub(crate) fn count(&mut self, rule: Rule, excuse: Option<impl fmt::Debug>) {
        let cases = self.0.entry(rule).or_default();
        match excuse {
            Some(excuse) => *cases.excused.entry(format!("{excuse:?}")).or_default() += 1,
            None => cases.judged += 1,
        }
    }

    /// Counts cases that have no excuse.
    pub(crate) fn count_judged(&mut self, rule: Rule, cases: u64) {
        self.0.entry(rule).or_default().judged += cases;
    }

    /// Returns the number of cases that a rule has judged.
    pub(crate) fn judged(&self, rule: Rule) -> u64 {
        self.0.get(&rule).map_or(0, |cases| cases.judged)
    }

    /// Adds the cases of other runs.
    pub fn add(&mut self, other: &Coverage) {
        for (rule, cases) in &other.0 {
            let sum = self.0.entry(*rule).or_default();
            sum.judged += cases.judged;
            for (excuse, count) in &cases.excused {
                *sum.excused.entry(excuse.clone()).or_default() += count;
            }
        }
    }

    /// Returns the names of the rules that have judged no case.
    pub fn idle_rules(&self) -> Vec<&'static str> {
        let idle = RULES.iter().filter(|(rule, _)| self.judged(*rule) == 0);
        idle.map(|(_, name)| *name).collect()
    }
}

/// Writes one line for each rule.
impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (rule, name) in RULES {
            write!(f, "{name}: {} judged", self.judged(*rule))?;
            for (excuse, count) in self.0.get(rule).iter().flat_map(|cases| &cases.excused) {
                write!(f, ", {count} {excuse}")?;
            }
            writeln!(f)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::{Coverage, RULES, Rule};

    #[derive(Debug)]
    struct PacketLoss;

    #[test]
    fn a_rule_is_idle_until_some_run_judges_a_case() {
        let mut sum = Coverage::default();
        sum.count(Rule::Copies, Some(PacketLoss));
        assert_eq!(sum.idle_rules().len(), RULES.len());

        let mut other = sum.clone();
        other.count(Rule::Copies, None::<PacketLoss>);
        sum.add(&other);
        assert!(!sum.idle_rules().contains(&"copies"));
        assert!(sum.to_string().contains("copies: 1 judged, 2 PacketLoss\n"));
    }
}
