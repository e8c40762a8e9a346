//! The parts around the driver, each alone.

use crate::cluster::id;
use crate::set;
use quorate_core::{AbstractAction, Index, Term, Write};
use quorate_thin::inbox::{Event, Inbox, call};
use quorate_thin::log_writer::{self, Batch};
use quorate_thin::queue::Queue;
use quorate_thin::store::{Answer, Command, Store};
use std::{io, iter, thread};

/// Returns a batch with one write for each term.
fn batch(terms: &[u64]) -> Batch {
    let write = |term| Write {
        snapshot: None,
        truncate_to: Index::ZERO,
        entries: Vec::new(),
        term,
        voted_for: None,
        action: AbstractAction::BumpTerm { server: id(0), term },
    };
    terms.iter().copied().map(Term).map(write).collect()
}

#[test]
fn log_writer_keeps_the_order_and_stops_at_the_first_failure() {
    let (batches, inbox) = (Queue::new(3), Inbox::new(3));
    for terms in [&[1, 2][..], &[3], &[4]] {
        batches.push(batch(terms)).unwrap();
    }
    batches.close();

    let mut written = Vec::new();
    let result = log_writer::run(&batches, &inbox, |batch| {
        written.extend(batch.iter().map(|write| write.term.0));
        if batch[0].term == Term(3) { Err(io::Error::other("failed")) } else { Ok(()) }
    });
    assert!(result.is_err() && inbox.push(Event::Tick).is_err());
    assert_eq!(written, [1, 2, 3]);
    assert!(matches!(Vec::from_iter(iter::from_fn(|| inbox.pop()))[..], [Event::Persisted(2)]));
}

#[test]
fn call_submits_a_command_once_whatever_its_answer_is() {
    for answer in [Answer::Unknown, Answer::Busy, Answer::NotLeader(Some(id(1)))] {
        let inbox = Inbox::new(1);
        thread::scope(|scope| {
            let client = scope.spawn(|| call(&inbox, set("1")));
            let Some(Event::Request(request)) = inbox.pop() else { panic!("no request") };
            // A second attempt would meet a stopped server, and get another answer.
            inbox.close();
            request.answer.push(answer.clone()).unwrap();
            assert_eq!(client.join().unwrap(), answer);
        });
    }
}

#[test]
fn two_stores_give_the_same_answers_to_the_same_commands() {
    let answers = || {
        let keys = || (0..2_000).map(|key: u32| key.to_string());
        let writes = keys().map(|key| Command::Set { key, value: "1".into() });
        let commands = writes.chain(keys().map(|key| Command::Get { key }));
        let mut store = Store::default();
        Vec::from_iter(commands.map(|command| store.execute(&command)))
    };
    assert!(answers() == answers());
}
