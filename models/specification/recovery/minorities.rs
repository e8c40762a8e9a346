//! Decides which servers may stay down while the others must recover.
//!
//! Servers can know different configurations. The one that matters is in the most up-to-date log
//! among the servers that are up: all of them can vote for that log, and its configuration then
//! decides elections and commits [Ongaro14 §4.1]. So the servers that are up *suffice* if they are
//! a quorum of this configuration, and if a server with this log may start an election.
//!
//! A removed server may do so until it knows that its removal is committed [Ongaro14 §4.2.2]. A
//! learner stands only if it blocks a candidate. So if such servers have the best logs, the servers
//! that are up must be a quorum for each of these logs, and for the best one that may lead.

use super::status::{Places, Status};

/// Returns the sets of servers that suffice, and no longer do if any of them fails. The whole
/// cluster is left out.
pub(super) fn smallest_sufficient_sets(servers: &[Status]) -> impl Iterator<Item = Places> {
    let is_minimal = |up: &Places| up.iter().all(|place| !suffice(servers, up.without(place)));
    let proper_subsets = (1..Places::all(servers.len()).0).map(Places);
    proper_subsets.filter(|up| suffice(servers, *up)).filter(is_minimal)
}

#[inline]
fn suffice(servers: &[Status], up: Places) -> bool {
    let running = || up.iter().map(|place| &servers[place]);
    let best = running().filter(|server| server.may_lead).map(|server| server.last).max();
    best.is_some_and(|best| running().all(|server| server.last < best || server.is_quorum(up)))
}

#[cfg(test)]
mod tests {
    use super::{Places, Status, smallest_sufficient_sets};
    use quorate_cluster::{Entry, State};
    use quorate_core::{Configuration, Payload, ServerId, ServerSet, Term};

    fn n(number: u32) -> ServerId {
        ServerId::new(number).expect("servers are numbered from 1")
    }

    fn set(numbers: &[u32]) -> ServerSet {
        numbers.iter().copied().map(n).collect()
    }

    fn voters(numbers: &[u32]) -> Configuration {
        Configuration::new(set(numbers)).expect("a configuration")
    }

    /// Returns the sets, such as `12` for n1 and n2. Each server has a log of memberships, each with
    /// its term.
    fn sets(first: Configuration, logs: &[&[(u64, Configuration)]]) -> Vec<String> {
        let entry = |(term, configuration): &(u64, Configuration)| Entry {
            term: Term(*term),
            payload: Payload::Membership(Box::new((*configuration).into())),
        };
        let status = |(number, log): (u32, &&[(u64, Configuration)])| {
            let log = log.iter().map(entry).collect();
            Status::of(&State::recover(n(number), first, Term(2), None, log))
        };
        let servers: Vec<Status> = (1..).zip(logs).map(status).collect();
        let digits = |up: Places| up.iter().map(|place| (place + 1).to_string()).collect();
        smallest_sufficient_sets(&servers).map(digits).collect()
    }

    #[test]
    fn each_smallest_majority_must_recover() {
        assert_eq!(sets(voters(&[1, 2]), &[&[], &[]]), [""; 0]);
        assert_eq!(sets(voters(&[1, 2, 3]), &[&[], &[], &[]]), ["12", "13", "23"]);
        assert_eq!(sets(voters(&[1, 2, 3, 4, 5]), &[&[], &[], &[], &[], &[]]).len(), 10);
        assert_eq!(sets(voters(&[1, 2]), &[&[], &[], &[]]), ["12"], "n3 is no member");
    }

    #[test]
    fn most_up_to_date_log_decides() {
        let first = voters(&[1, 2, 3]);
        // n1 needs three servers. Without n1, nobody knows of n4.
        let added = [(1, voters(&[1, 2, 3, 4]))];
        assert_eq!(sets(first, &[&added, &[], &[], &[]]), ["23", "124", "134"]);
        let joint = [(1, first.joint(set(&[1, 2, 4])).expect("a configuration"))];
        assert_eq!(sets(first, &[&joint, &joint, &joint, &joint]), ["12", "134", "234"]);
    }

    #[test]
    fn removed_server_is_needed_until_others_know_of_its_removal() {
        let removed = [(1, voters(&[2]))];
        assert_eq!(sets(voters(&[1, 2]), &[&removed, &[], &[]]), ["12"]);
        assert_eq!(sets(voters(&[1, 2]), &[&removed, &removed, &[]]), ["2"]);
    }

    #[test]
    fn learner_with_the_best_log_counts() {
        let first = voters(&[1, 2, 3]).with_learner(n(4)).expect("a configuration");
        let (promoted, newer) = ([(1, voters(&[1, 2, 3, 4]))], [(2, first)]);
        // n1 needs the vote of n4, and n3 that of n1. So n4 stands.
        assert_eq!(sets(first, &[&promoted, &newer, &[], &newer]), ["12", "23", "134"]);
    }
}
