//! Tests that the encodings of inputs and states preserve everything but the contents of commands.

use super::record::{append_input, append_summary, batch};
use super::summary::Summary;
use super::whole_state::WholeState;
use crate::input::RecordedInput;
use crate::testing::n;
use quorate_core::{
    Addresses, Configuration, Entry, Envelope, Index, Input, Log, LogId, LogPosition, Member,
    Membership, Message, Payload, Round, ServerSet, Snapshot, State, Successor, Term,
};

/// Returns a joint membership with a learner. These new voters have logs and addresses.
fn membership(ids: &[u32]) -> Membership {
    let voters: ServerSet = ids.iter().copied().map(n).collect();
    let member = |id| Member {
        id: n(id),
        log: LogId(id.into()),
        addresses: Addresses { peers: format!("10.0.0.{id}:7379"), ..Addresses::default() },
    };
    let configuration =
        Configuration::try_from((voters, ServerSet::only(n(4)), ServerSet::only(n(5))))
            .expect("some voters");
    let members = ids.iter().copied().map(member).collect();
    Membership { members, ..Membership::from(configuration) }
}

fn entry(term: u64, payload: Payload<()>) -> Entry<()> {
    Entry { term: Term(term), payload }
}

fn change(term: u64, ids: &[u32]) -> Entry<()> {
    entry(term, Payload::Membership(Box::new(membership(ids))))
}

/// Returns a log with memberships at its end, and before and after commands.
fn entries() -> Vec<Entry<()>> {
    vec![
        entry(1, Payload::NoOp),
        change(1, &[1, 2]),
        entry(1, Payload::Command(())),
        change(1, &[1, 2, 3]),
        entry(3, Payload::NoOp),
        entry(3, Payload::Command(())),
        change(3, &[1, 3]),
    ]
}

#[test]
fn inputs_keep_their_memberships() {
    let append = |previous: u64, count: usize| {
        let all = entries();
        let term = previous.checked_sub(1).map_or(Term::ZERO, |place| all[place as usize].term);
        let message = Message::AppendEntries {
            previous: LogPosition { term, index: Index(previous) },
            entries: all.into_iter().skip(previous as usize).take(count).collect(),
            commit_index: Index(1),
            round: Round(2),
        };
        Input::Receive(Envelope { from: n(1), to: n(2), term: Term(3), message })
    };
    let appended = (0..7).flat_map(|previous| (0..=7).map(move |count| append(previous, count)));
    let snapshot = Log::from_iter(entries()).snapshot_at(Index(5)).expect("an entry");
    let message = Message::InstallSnapshot(snapshot);
    let others = [
        Input::Receive(Envelope { from: n(1), to: n(2), term: Term(3), message }),
        Input::Compact(Index(5)),
        Input::Change(membership(&[1, 2, 3])),
        Input::Transfer(Successor::Any),
        Input::Transfer(Successor::Server(n(3))),
    ];
    let inputs: Vec<Input<()>> = appended.chain(others).collect();
    let state = State::<()>::new(n(2), membership(&[1, 2]).configuration);
    let mut bytes = Vec::new();
    append_summary(&Summary::of(&state, &mut Vec::new()), &mut bytes);
    inputs.iter().for_each(|input| append_input(n(2), input, &mut bytes));
    let (_, decoded) = batch(n(2), &bytes).expect("valid");
    assert_eq!(decoded, inputs.iter().map(RecordedInput::from).collect::<Vec<_>>());
}

/// Encodes a value, and decodes it as a state.
fn restored(value: &impl serde::Serialize) -> Result<State<()>, &'static str> {
    let bytes = postcard::to_allocvec(value).expect("encoded");
    postcard::from_bytes::<WholeState>(&bytes).expect("decoded").restore()
}

#[test]
fn states_keep_their_snapshots_and_memberships() {
    let founders = membership(&[1, 2]).configuration;
    for length in 0..=entries().len() {
        for compacted in 0..=length as u64 {
            let mut log: Log<()> = entries().into_iter().take(length).collect();
            log.compact(Index(compacted));
            let state = State::recover(n(1), founders, Term(3), None, log);
            assert_eq!(restored(&WholeState::from(&state)), Ok(state));
        }
    }
}

#[test]
fn states_with_invalid_logs_are_refused() {
    let log = |last: u64, change: u64| {
        let last = LogPosition { term: Term(2), index: Index(last) };
        let membership = Some((Index(change), Box::new(membership(&[1]))));
        Log::<()>::from(Snapshot { last, membership })
    };
    // Two entries of a term follow the log, and one membership is listed.
    let is_read = |log: Log<()>, term: u64, change: u64| {
        let state = State::recover(n(1), membership(&[1]).configuration, Term(3), None, log);
        restored(&(state, vec![(term, 2_u64)], vec![(change, membership(&[2]))])).is_ok()
    };
    assert!(is_read(log(3, 3), 2, 5));
    assert!(!is_read(log(3, 4), 2, 5), "a membership after the end of its snapshot");
    assert!(!is_read(log(3, 3), 1, 5), "a term that decreases");
    assert!(!is_read(log(3, 3), 2, 6), "a membership without an entry");
    assert!(!is_read(log(u64::MAX, 3), 2, u64::MAX), "an index that overflows");
    assert!(!is_read(Log::from_iter(entries()), 3, 2), "entries beside the snapshot");
}

/// Otherwise, the audit would not notice that a server has lost its configuration.
#[test]
fn summaries_differ_with_the_configuration() {
    let summary = |last| {
        let log = [entry(1, Payload::NoOp), last].into_iter().collect();
        let founders = membership(&[1, 2]).configuration;
        Summary::of(&State::recover(n(1), founders, Term(1), None, log), &mut Vec::new())
    };
    assert_ne!(summary(change(1, &[1, 2, 3])), summary(entry(1, Payload::Command(()))));
}
