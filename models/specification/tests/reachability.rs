//! Tests that each goal is reachable, and that an independent definition of each goal agrees.

mod definitions;
mod observations;
mod scripted;

use crate::common::{Run, random_runs};
use crate::runs::{self, random_action, random_setting};
use definitions::DEFINITIONS;
use quorate_cluster::{Action, Cluster, Server};
use quorate_core::Role;
use quorate_specification::reachability::{
    GoalSet, WITHOUT_EFFECT, find, in_set, missing_from, newly_seen, possible_in, seen_in,
};
use quorate_specification::{GOALS, Goal, Transition};
use scripted::{old_leader_takes_requests, scripted};
use std::collections::BTreeSet;

/// The goal needs two leaders of different terms. Two leaders of one term are a violation.
#[test]
fn two_leaders_of_one_term_are_not_two_leaders_at_once() {
    let run = old_leader_takes_requests();
    let goal = find("two_leaders_at_once").expect("a goal");
    let mut past = run.last_where(|past| (goal.seen)(&past.transition()));
    let leads = |server: &Server| matches!(server.state.role, Role::Leader(_));
    let newest = past.after.servers.iter().map(|server| server.state.current_term).max();
    for server in past.after.servers.iter_mut().filter(|server| leads(server)) {
        server.state.current_term = newest.expect("a server");
    }
    assert!(!(goal.seen)(&past.transition()));
}

#[test]
fn every_goal_is_reached() {
    let scripted = scripted().iter().fold(0, |seen, run| seen | run.seen);
    let seen =
        scripted | random_runs(2, 3, 1000) | random_runs(3, 10, 1000) | random_runs(5, 5, 1000);
    let missing: Vec<&str> = missing_from(seen).map(|goal| goal.name).collect();
    assert!(missing.is_empty(), "never reached: {missing:?}");
}

/// Calls a function for each transition of random runs. The second argument resets all servers of a
/// cluster except the acting one.
fn each_transition(mut look: impl FnMut(&Transition<'_>, &dyn Fn(&Cluster) -> Cluster)) {
    for seed in 0..30 {
        let mut rng = fastrand::Rng::with_seed(seed);
        let mut run = runs::Run::new(random_setting(&mut rng, 1 + (seed % 5) as u8));
        let first = run.cluster.clone();
        for _ in 0..1_000 {
            let action = random_action(&mut rng, &run.cluster);
            let performed = run.perform_watched(&action, |transition| {
                // Without an acting server, no goal is possible, whichever server is left.
                let actor = transition.acting().unwrap_or(runs::n(1));
                look(transition, &|cluster| {
                    let mut alone = Cluster { network: first.network.clone(), ..cluster.clone() };
                    for (server, unused) in alone.servers.iter_mut().zip(&first.servers) {
                        if server.state.id != actor {
                            server.clone_from(unused);
                        }
                    }
                    alone
                });
            });
            performed.expect("the core follows the protocol");
        }
    }
}

#[test]
fn goals_read_only_the_acting_server_or_have_a_condition_on_it() {
    let mut seen: GoalSet = 0;
    each_transition(|transition, alone| {
        let (before, after) = (alone(transition.before), alone(transition.after));
        let apart = Transition { before: &before, after: &after, ..*transition };
        for (place, goal) in GOALS.iter().enumerate() {
            let (name, result) = (goal.name, (goal.seen)(transition));
            seen |= GoalSet::from(result) << place;
            let shown = goal.only_if.map_or(result, |only_if| only_if(transition));
            assert!(
                !result || shown,
                "{name} was reached against its condition by {}",
                transition.action
            );
            let shown_apart = goal.only_if.unwrap_or(goal.seen)(&apart);
            assert_eq!(shown, shown_apart, "{name} reads other servers in {}", transition.action);
        }
    });
    assert!(seen.count_ones() > 35, "{}", seen.count_ones());
}

#[test]
fn the_goals_of_messages_without_effect_are_listed() {
    let mut seen: GoalSet = 0;
    each_transition(|transition, _| {
        let arrives = matches!(transition.action, Action::Deliver(_) | Action::Duplicate(_));
        if arrives && transition.before.servers == transition.after.servers {
            seen |= seen_in(transition);
        }
    });
    let names: Vec<&str> = in_set(seen).map(|goal| goal.name).collect();
    assert_eq!(names, WITHOUT_EFFECT);
}

/// Asserts that an action reaches exactly the goals of the independent definitions, and adds them
/// to `seen`.
fn compare(transition: &Transition<'_>, seen: &mut GoalSet) {
    let mut all = 0;
    for (place, (goal, (name, definition))) in GOALS.iter().zip(DEFINITIONS).enumerate() {
        assert_eq!(goal.name, *name, "the definitions are in the order of the goals");
        let result = definition(transition);
        let action = transition.action;
        assert_eq!((goal.seen)(transition), result, "{name} in {action}");
        all |= GoalSet::from(result) << place;
    }
    *seen |= all;
    assert_eq!(seen_in(transition), all, "{}", transition.action);
    let half = GoalSet::MAX / 3;
    assert_eq!(newly_seen(transition, half), all & !half, "{}", transition.action);
    let places = GOALS.iter().enumerate();
    let shown = |goal: &Goal| goal.only_if.is_some_and(|shows| shows(transition));
    let possible: GoalSet = places.map(|(place, goal)| GoalSet::from(shown(goal)) << place).sum();
    assert_eq!(possible_in(transition), possible, "{}", transition.action);
}

#[test]
fn independent_definitions_agree() {
    assert_eq!(GOALS.len(), DEFINITIONS.len());
    let mut seen = 0;
    for past in scripted().iter().flat_map(|run| &run.past) {
        compare(&past.transition(), &mut seen);
    }
    for (servers, seeds) in [(1, 2), (2, 4), (3, 12), (4, 4), (5, 6)] {
        for seed in 0..seeds {
            let mut rng = fastrand::Rng::with_seed(seed);
            let mut run = Run::new(servers);
            (0..1_000).for_each(|_| run.act_randomly(&mut rng));
            run.past.iter().for_each(|past| compare(&past.transition(), &mut seen));
        }
    }
    let missing: Vec<&str> = missing_from(seen).map(|goal| goal.name).collect();
    assert!(missing.is_empty(), "never reached: {missing:?}");
}

#[test]
fn names_are_unique_and_readings_are_sentences() {
    let names: BTreeSet<&str> = GOALS.iter().map(|goal| goal.name).collect();
    assert_eq!(names.len(), GOALS.len());
    for (place, goal) in GOALS.iter().enumerate() {
        assert!(goal.reading.ends_with('.'), "{}", goal.name);
        assert_eq!(find(goal.name).map(|found| found.name), Some(goal.name));
        let alone: Vec<&str> = in_set(1 << place).map(|goal| goal.name).collect();
        assert_eq!(alone, [goal.name]);
        assert!(missing_from(1 << place).all(|missing| missing.name != goal.name));
        assert_eq!(missing_from(1 << place).count(), GOALS.len() - 1);
    }
    assert!(find("no_such_goal").is_none());
}
