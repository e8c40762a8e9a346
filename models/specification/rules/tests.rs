//! Compares each rule with that of the core, on all small configurations and logs.

use crate::rules;
use quorate_cluster::{Entry, Log, State};
use quorate_core::{Configuration, Index, LogPosition, Payload, ServerId, ServerSet, Term};

fn configurations() -> Vec<Configuration> {
    let sets = ServerSet::from_iter((1..=4).filter_map(ServerId::new)).subsets();
    let mut all = Vec::new();
    for voters in &sets {
        for outgoing in &sets {
            let learners = ServerSet::from_iter(ServerId::new(5));
            all.extend(Configuration::try_from((*voters, *outgoing, learners)));
        }
    }
    all
}

/// Returns all logs of up to three entries, with and without each snapshot. Their terms may be in
/// any order.
fn logs() -> Vec<Log> {
    let changes = configurations();
    let mut logs = vec![Log::default()];
    for length in 0..3 {
        for log in logs.clone().iter().filter(|log| log.last_index().0 == length) {
            let change = Payload::Membership(Box::new(changes[length as usize].into()));
            for payload in [Payload::NoOp, change] {
                for term in (0..=2).map(Term) {
                    let mut longer = log.clone();
                    longer.push(Entry { term, payload: payload.clone() });
                    logs.push(longer);
                }
            }
        }
    }

    for log in logs.clone() {
        for index in (1..=log.last_index().0).map(Index) {
            let mut compacted = log.clone();
            compacted.compact(index);
            logs.push(compacted);
        }
    }
    logs
}

#[test]
fn quorums_are_those_of_the_core() {
    for configuration in configurations() {
        assert_eq!(rules::is_joint(&configuration), configuration.is_joint());
        assert_eq!(rules::all_voters(&configuration), configuration.all_voters());
        assert_eq!(rules::members(&configuration), configuration.members());
        for server in (1..=6).filter_map(ServerId::new) {
            assert_eq!(rules::has_member(&configuration, server), configuration.has_member(server));
        }
        for servers in configuration.members().subsets() {
            let expected = configuration.is_quorum(servers);
            assert_eq!(rules::is_quorum(&configuration, servers), expected, "{configuration}");
        }
    }
}

#[test]
fn logs_are_read_as_the_core_reads_them() {
    let founders = *configurations().last().expect("a configuration");
    for log in logs() {
        assert_eq!(rules::last_position(&log), log.last_position());
        for term in (0..=2).map(Term) {
            assert_eq!(rules::terms_are_ordered(&log, term), log.is_well_formed(term), "{log:?}");
            for index in (0..=4).map(Index) {
                let position = LogPosition { term, index };
                assert_eq!(rules::has_entry(&log, position), log.matches(index, term), "{log:?}");
                assert_eq!(rules::membership_at(&log, index), log.membership_at(index));

                let last = log.last_position();
                assert_eq!(
                    rules::recency(position).cmp(&rules::recency(last)),
                    position.cmp(&last)
                );
            }
        }

        let mut state = State::new(ServerId::new(1).expect("a server"), founders);
        state.log = log;
        assert_eq!(rules::configuration(&state), state.configuration());
    }
}
