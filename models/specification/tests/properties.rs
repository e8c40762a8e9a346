//! Tests that every property holds in random runs, and fails for a corrupted action.

mod case;
mod early_commits;
mod snapshot_violations;
mod twins;
mod violations;

use crate::common::{Run, n, random_runs};
use case::Case;
use fastrand::Rng;
use quorate_cluster::Action;
use quorate_core::Term;
use quorate_specification::properties::{END_TO_END, find};
use quorate_specification::{PROPERTIES, Property, check_state, check_step, for_each_property};
use std::any::type_name;
use std::collections::BTreeSet;

#[test]
fn properties_hold_in_random_runs() {
    for servers in 1..=5 {
        random_runs(servers, 8, 800);
    }
}

/// Each corrupted action violates its property with the expected reason.
#[test]
fn corrupted_actions_violate_their_property() {
    for case in violations::cases() {
        let property = find(case.property).expect(case.property);
        let step = property.step(&case.past.transition());
        let verdict = step.and_then(|()| property.state(&case.past.after));
        assert_eq!(verdict, Err(case.why.to_owned()), "{}", property.name);
    }
}

/// The check of all properties finds every violation, but can report another property.
#[test]
fn check_of_all_properties_finds_every_violation() {
    for case in violations::cases() {
        let step = check_step(&case.past.transition());
        let verdict = step.and_then(|()| check_state(&case.past.after));
        assert!(verdict.is_err(), "{}: {}", case.property, case.why);
    }
}

/// Some violations are visible in a state without its action. Counterexamples can begin in any
/// state, and checks of whole clusters see only states.
#[test]
fn some_violations_are_visible_in_a_state() {
    let shown: BTreeSet<&str> = violations::cases()
        .iter()
        .filter(|case| find(case.property).expect(case.property).state(&case.past.after).is_err())
        .map(|case| case.property)
        .collect();
    let expected = [
        "AppliedKept",
        "CommitKnown",
        "CommittedDurable",
        "ElectionSafety",
        "LeaderCompleteness",
        "LeaderVotes",
        "LogMatching",
        "LogTerms",
        "MatchDurable",
        "NextGtMatch",
        "RequestsKept",
        "SnapshotCommitted",
        "StateMachineSafety",
        "VoteOnce",
    ];
    assert_eq!(shown, BTreeSet::from(expected));
}

/// A selection is empty, the name of a property, or the name of the end-to-end properties.
#[test]
fn selection_includes_properties_by_name_or_kind() {
    let asked = |name: &str, by| find(name).expect(name).is_selected(by);
    for (by, election_safety, vote_once) in [
        (None, true, true),
        (Some("ElectionSafety"), true, false),
        (Some("VoteOnce"), false, true),
        (Some(END_TO_END), true, false),
        (Some("NoSuchProperty"), false, false),
    ] {
        let both = (asked("ElectionSafety", by), asked("VoteOnce", by));
        assert_eq!(both, (election_safety, vote_once), "{by:?}");
    }
}

#[test]
fn every_property_has_a_violation() {
    let failing: BTreeSet<&str> = violations::cases().iter().map(|case| case.property).collect();
    let all: BTreeSet<&str> = PROPERTIES.iter().map(|property| property.name).collect();
    assert_eq!(failing, all);
}

/// Simulations check every action, but whole clusters only from time to time.
#[test]
fn violations_of_one_server_are_visible_in_its_step() {
    let is_meant = |case: &&Case| ["NextGtMatch", "AppliedKept"].contains(&case.property);
    for case in violations::cases().iter().filter(is_meant) {
        let property = find(case.property).expect(case.property);
        let seen = property.step(&case.past.transition()).is_err();
        assert!(seen || property.state(&case.past.after).is_ok(), "{}", case.why);
    }
}

/// The exhaustive check drops messages without effect, so their arrival is not a change.
#[test]
fn action_without_effect_changes_no_server() {
    let mut run = Run::new(3);
    run.elect(1, &[1, 2, 3]);
    let past = run.last_where(|past| past.transition().server_change().is_none());
    assert_eq!(past.before.servers, past.after.servers);
    run.past.iter().filter(|past| past.before.servers != past.after.servers).for_each(|past| {
        assert!(past.transition().server_change().is_some(), "{}", past.action);
    });
}

/// The progress of followers belongs to one term.
#[test]
fn match_indices_can_decrease_in_a_new_term() {
    let cases = violations::cases();
    let case = cases.into_iter().find(|case| case.property == "MatchMonotonic").expect("a case");
    let mut past = case.past;
    past.corrupt(1).state.current_term = Term(2);
    let property = find("MatchMonotonic").expect("a property");
    assert_eq!(property.step(&past.transition()), Ok(()));
}

/// Another crate can use the list, and each name is that of its type.
#[test]
fn names_are_the_names_of_the_types() {
    macro_rules! names {
        ($($property:ty),+ $(,)?) => {
            [$((<$property as Property>::NAME, type_name::<$property>())),+]
        };
    }
    let names = for_each_property!(names);
    assert_eq!(names.len(), PROPERTIES.len());
    for (name, path) in names {
        assert_eq!(path.rsplit("::").next(), Some(name));
        assert_eq!(find(name).map(|property| property.name), Some(name));
    }
    assert_eq!(find("no such property").map(|property| property.name), None);
}

#[test]
fn names_are_unique_and_each_property_has_citation_and_reading() {
    let names: BTreeSet<&str> = PROPERTIES.iter().map(|property| property.name).collect();
    assert_eq!(names.len(), PROPERTIES.len());
    for property in PROPERTIES {
        let (name, citation) = (property.name, property.citation);
        assert!(citation.starts_with("[Ongaro14 §") && citation.ends_with(']'), "{name}");
        assert!(property.reading.ends_with('.'), "{name}");
    }
}

/// A server that loses its disk can vote twice, and then a term has two leaders.
#[test]
fn wiped_disk_violates_election_safety() {
    let mut run = Run::new(3);
    run.win(1, &[2]);
    run.assert_sound();
    run.act(Action::Wipe(n(2)));
    let violation = run.violation.take().expect("the durable term decreased");
    assert_eq!(violation.property, "TermMonotonic");
    run.win(3, &[2]);
    let violation = run.violation.take().expect("a second vote");
    assert_eq!(violation.property, "VoteOnce");
    assert_eq!(violation.why, "n2 voted for n1 and n3 in term 1");
    let leaders = find("ElectionSafety").expect("a property");
    assert_eq!(
        leaders.state(&run.cluster),
        Err("n1 and n3 both became leader of term 1".to_owned())
    );
}

#[test]
fn random_runs_with_wiped_disks_violate_a_property() {
    for seed in 0..5 {
        let mut rng = Rng::with_seed(seed);
        let mut run = Run::new(3);
        run.remembers = false;
        for _ in 0..400 {
            if rng.u8(..50) == 0 {
                run.act(Action::Wipe(n(rng.u8(1..=3))));
            } else {
                run.act_randomly(&mut rng);
            }
        }
        assert!(run.violation.is_some(), "seed {seed}");
    }
}
