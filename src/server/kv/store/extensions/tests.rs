//! Tests slices, the two times of a stamp, and refusals.

use crate::log::extension::{Answer, Guard, MAX_STORE_REPLY, Step, StepReply};
use crate::store::tests::{expiring, key, store_of};
use crate::store::watches::Tracking;
use crate::{Command, Expiry, Extension, Query, Reply, Stamp, Store, Thresholds, Transaction};

fn exec(steps: impl IntoIterator<Item = Step>) -> Command {
    let steps = steps.into_iter().collect();
    Extension::Transaction(Transaction { watched: Vec::new(), steps }).at(0)
}

fn increments(count: usize) -> impl Iterator<Item = Step> {
    (0..count).map(|number| Step::Write(Command::Add { key: key(number % 7), amount: 1 }))
}

/// Applies commands in slices of ten steps, and compares that with applying them at once. Returns
/// the numbers of full slices and of keys.
fn apply_in_slices(commands: &[Command]) -> (usize, usize) {
    let thresholds = Thresholds { slice_steps: 10, ..Thresholds::default() };
    let (mut store, mut used, mut slices) = (Store::new().with_thresholds(thresholds), 0, 0);
    for command in commands {
        let (mut whole, mut execution) = (store.clone(), store.begin(command).expect("long"));
        whole.thresholds = Thresholds::default();
        while execution.run_slice(&mut used) {
            slices += 1;
        }
        assert_eq!(execution.finish(&mut store), whole.apply(command));
        assert_eq!(store, whole.with_thresholds(thresholds));
    }
    (slices, store.len())
}

#[test]
fn slices_count_keys_across_commands_and_change_no_result() {
    assert_eq!(apply_in_slices(&[exec(increments(95))]), (9, 7));
    assert_eq!(apply_in_slices(&vec![exec(increments(9)); 10]), (9, 7));
    let wide = Step::Read(Query::Exists((0..10).map(key).collect()));
    assert_eq!(apply_in_slices(&[exec(vec![wide; 3])]), (3, 0));
    let pairs: Vec<_> = (0..205).map(|number| (key(number % 150), key(number))).collect();
    let (set, delete) = (Command::SetMany(pairs), Command::Delete((50..255).map(key).collect()));
    assert_eq!(apply_in_slices(&[set.clone(), delete.clone()]), (40, 50));
    let read = Step::Read(Query::GetMany((0..205).map(key).collect()));
    assert_eq!(apply_in_slices(&[exec([Step::Write(set), read, Step::Write(delete)])]), (60, 50));
    let watched =
        (0..30).map(|number| (Guard::Key { key: key(number), existed: false }, 0)).collect();
    let guarded = Transaction { watched: Vec::new(), steps: increments(1).collect() };
    let commands = [Extension::TrackKeys.at(0), guarded.into_write(watched).at(0)];
    assert_eq!(apply_in_slices(&commands), (3, 1));
    let too_large = Step::Answered(vec![0; MAX_STORE_REPLY].into());
    assert_eq!(apply_in_slices(&[exec(increments(25).chain([too_large]))]), (2, 0));
}

#[test]
fn lifetimes_count_from_the_latest_time_and_keys_expire_by_the_earliest() {
    let apply = |store: &mut Store, mut command: Command, earliest, latest| {
        command.prepare(Stamp { earliest, latest });
        store.apply(&command)
    };
    let cases =
        [(Expiry::After(50), [350, 50]), (Expiry::After(0), [-2, -2]), (Expiry::At(200), [200, 0])];
    for (expiry, times) in cases {
        let steps = [
            Step::Write(expiring(key(0), expiry)),
            Step::Read(Query::ExpiryTime { key: key(0), in_seconds: false }),
            Step::Read(Query::TimeToLive { key: key(0), now: 0, in_seconds: false }),
        ];
        let replies = [Reply::Done].into_iter().chain(times.map(Reply::Integer));
        let expected = Reply::from(Answer::Executed(replies.map(StepReply::Plain).collect()));
        assert_eq!(apply(&mut Store::new(), exec(steps), 100, 300), expected, "{expiry:?}");
    }
    let mut store = Store::new();
    for (earliest, latest, lead, time) in [(100, 300, 0, 100), (10, 30, 70, 30)] {
        let reply = apply(&mut store, Extension::ResetTime.at(0), earliest, latest);
        assert_eq!((reply, store.time()), (Reply::Integer(lead), time));
    }
}

#[test]
fn a_refusal_only_yields_its_error() {
    let mut store = store_of(3);
    assert_eq!(store.apply(&Command::refusal("OOM no")), Reply::from(Answer::error("OOM no")));
    assert_eq!((store.len(), store.time()), (3, 0));
    assert!(matches!(store.tracking, Tracking::Off));
}
