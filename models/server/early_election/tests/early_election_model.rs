//! Searches for the promise of the early election, and runs of five voters for the rules that
//! smaller clusters do not need.

use quorate_core::{Configuration, LogPosition, ServerId, Term};
use quorate_early_election_model::{Action, Bounds, LastEntry, World};
use quorate_runtime::early_election::Rank;

fn id(number: u32) -> ServerId {
    ServerId::new(number).expect("not zero")
}

fn voters(count: u32) -> Configuration {
    Configuration::new((1..=count).map(id).collect()).expect("a cluster")
}

fn assert_holds(configuration: Configuration, reports: usize) {
    let states = Bounds { configuration, reports }.check().unwrap_or_else(|run| panic!("{run}"));
    println!("{configuration}, with {reports} reports: {states} states");
}

#[test]
fn three_voters_elect_one_successor() {
    assert_holds(voters(3), 2);
}

#[test]
fn four_voters_elect_one_successor() {
    assert_holds(voters(4), 3);
}

#[test]
fn a_joint_configuration_elects_one_successor() {
    let without = voters(4).without(id(2)).expect("three voters");
    let old = without.with_learner(id(2)).expect("a learner");
    assert_holds(old.joint((2..=4).map(id).collect()).expect("n2 replaces n1"), 3);
}

#[test]
fn reports_at_half_of_the_voters_start_no_term() {
    for count in 2..=4 {
        assert_holds(voters(count), count as usize / 2);
    }
}

#[test]
fn reports_at_two_of_five_voters_start_no_term() {
    assert_holds(voters(5), 2);
}

/// A run of five voters. The survivors have their reports, and equally long logs.
struct Run(World);

impl Run {
    /// Also returns the survivors, the highest rank first.
    fn begin(logs: LastEntry) -> (Run, [ServerId; 4]) {
        let mut world = World::new(voters(5), &[logs; 4]);
        let mut survivors = [1, 2, 3, 4].map(id);
        survivors.iter().for_each(|survivor| world.perform(Action::Report(*survivor)));

        survivors.sort_by_key(|survivor| Rank::new(*survivor, LogPosition::default(), Term(1)));
        survivors.reverse();
        (Run(world), survivors)
    }

    /// Repeats an action while it is possible.
    fn exhaust(&mut self, action: Action) {
        while self.0.actions(0).contains(&action) {
            self.0.perform(action);
        }
    }

    /// Delivers all messages from some servers to others.
    fn deliver(&mut self, senders: &[ServerId], receivers: &[ServerId]) {
        for &from in senders {
            receivers.iter().for_each(|&to| self.exhaust(Action::Deliver { from, to }));
        }
    }

    /// Delivers the messages of a server to some others, and then theirs to it.
    fn ask(&mut self, server: ServerId, others: &[ServerId]) {
        self.deliver(&[server], others);
        self.deliver(others, &[server]);
    }

    fn sync(&mut self, servers: &[ServerId]) {
        servers.iter().for_each(|server| self.exhaust(Action::Sync(*server)));
    }

    /// Lets everything else happen, and requires that only this server has stood, and leads.
    fn assert_elects(mut self, server: ServerId) {
        while let Some(action) = self.0.actions(0).first() {
            self.0.perform(*action);
        }
        assert_eq!(self.0.candidates(), [server]);
        assert_eq!((self.0.leader(), self.0.greatest_term()), (Some(server), Term(2)));
    }
}

/// Rule 3.
#[test]
fn voters_that_know_the_highest_rank_refuse_the_second() {
    let (mut run, [first, second, third, fourth]) = Run::begin(LastEntry::Durable);
    run.deliver(&[first], &[third, fourth]);
    run.ask(second, &[third, fourth]);
    run.assert_elects(first);
}

/// Rule 4.
#[test]
fn a_server_that_hears_of_a_higher_rank_does_not_stand() {
    let (mut run, [first, second, third, fourth]) = Run::begin(LastEntry::Durable);
    run.deliver(&[second, first], &[third, fourth]);
    run.deliver(&[first, third, fourth], &[second]);
    run.assert_elects(first);
}

/// Rule 5.
#[test]
fn a_late_highest_rank_starts_no_further_term() {
    let (mut run, [first, second, third, fourth]) = Run::begin(LastEntry::Durable);
    run.ask(second, &[third, fourth]);
    run.sync(&[second]);
    run.deliver(&[second], &[third, fourth]);
    run.sync(&[third, fourth]);

    // With pre-votes from the new term, it would enter that term, and ask again.
    for _ in 0..2 {
        run.ask(first, &[third, fourth]);
        run.sync(&[first]);
    }
    run.assert_elects(second);
}

/// Rule 5.
#[test]
fn a_server_that_has_voted_asks_for_no_pre_votes() {
    let (mut run, [first, second, third, fourth]) = Run::begin(LastEntry::Pending);
    run.sync(&[second, third, fourth]);
    run.ask(second, &[third, fourth]);
    run.sync(&[second]);
    run.deliver(&[second], &[first]);
    run.sync(&[first]);

    // Servers that claim no rank would grant such a request.
    assert!(!run.0.actions(0).contains(&Action::Deliver { from: first, to: third }));
    run.assert_elects(second);
}

/// Servers of different releases must draw the same lots.
#[test]
fn the_order_of_the_lots_is_stable() {
    let winner = |term| {
        (1..=7).max_by_key(|server| Rank::new(id(*server), LogPosition::default(), Term(term)))
    };
    assert_eq!(Vec::from_iter((1..=12).filter_map(winner)), [2, 6, 1, 3, 5, 1, 2, 3, 5, 5, 3, 4]);
}
