//! Stops a server within generated pipelines. A library repeats all of a pipeline if one reply is
//! missing, so a pipeline whose write has taken effect must get all its replies.

use crate::common::{encode, has_prefix};
use crate::threadless::{Pipe, SECOND, Threadless};
use quorate_kv::resp::Value;
use std::ops::Range;

/// The number of reads among which the write stands.
const READS: usize = 4;

/// The size from which the guide promises that a piece of several commands counts as a pipeline.
const LONG: usize = 1024;

/// A pipeline, and the pieces in which it arrives.
#[derive(Debug)]
struct Case {
    /// The positions of the commands that make up the write.
    write: Range<usize>,
    /// The positions of the commands of each piece.
    pieces: Vec<Range<usize>>,
    /// The number of pieces that arrive before the stop.
    before_stop: usize,
}

/// Returns the commands of each kind of write.
fn writes() -> Vec<Vec<String>> {
    let large = format!("SET k {}", "v".repeat(2 * LONG));
    let kinds: [&[&str]; 8] = [
        &["INCR n"],
        &[&large],
        &["GETDEL k"],
        &["PEXPIRE k 100000"],
        &["FLUSHDB"],
        &["ONCE 1 1 0 INCR n"],
        &["EVAL return(redis.call('INCR',KEYS[1])) 1 n"],
        &["MULTI", "INCR n", "EXEC"],
    ];
    Vec::from_iter(kinds.map(|kind| kind.iter().map(ToString::to_string).collect()))
}

/// Returns each way to cut this many commands into pieces.
fn partitions(commands: usize) -> Vec<Vec<Range<usize>>> {
    if commands == 0 {
        return vec![Vec::new()];
    }
    let mut all = Vec::new();
    for last_start in 0..commands {
        for mut pieces in partitions(last_start) {
            pieces.push(last_start..commands);
            all.push(pieces);
        }
    }
    all
}

/// Returns the cases with a write of this many commands at this position.
fn cases(position: usize, length: usize) -> Vec<Case> {
    let mut cases = Vec::new();
    for pieces in partitions(READS + length) {
        for before_stop in 1..=pieces.len() {
            let write = position..position + length;
            cases.push(Case { write, pieces: pieces.clone(), before_stop });
        }
    }
    cases
}

/// Runs all cases against one server, each on its own connection. After its pieces, each pipeline
/// continues with reads into the second half of the grace period.
///
/// Returns the number of commands in a pipeline, and the replies of each.
fn run(commands: &[Vec<u8>], read: &[u8], cases: &[Case]) -> (usize, Vec<Vec<Value>>) {
    const LAST_PIECES: usize = 6;
    let mut single = Threadless::start();
    let clients: Vec<Pipe> = cases.iter().map(|_| single.connect()).collect();

    // Each client begins so that the stop falls at its own position.
    let stop_round = commands.len();
    for round in 0..2 * stop_round {
        if round == stop_round {
            single.server.stop_clients();
            single.pass(SECOND / 20);
        }
        for (case, client) in cases.iter().zip(&clients) {
            let number = (round + case.before_stop).checked_sub(stop_round);
            if let Some(piece) = number.and_then(|number| case.pieces.get(number)) {
                client.send(&commands[piece.clone()].concat());
            }
        }
        single.pass(SECOND / 20);
    }

    for _ in 0..LAST_PIECES {
        clients.iter().for_each(|client| client.send(&read.repeat(2)));
        single.pass(SECOND * 6 / 10);
    }
    (commands.len() + 2 * LAST_PIECES, clients.iter().map(Pipe::replies).collect())
}

#[test]
fn a_stop_answers_a_pipeline_wherever_its_write_stands() {
    let read = encode(&format!("GET {}", "k".repeat(LONG / 2)));
    let mut served = 0;
    for write in writes() {
        for position in 0..=READS {
            let mut commands = vec![read.clone(); READS];
            commands.splice(position..position, write.iter().map(|line| encode(line)));
            let is_long = |piece: &Range<usize>| {
                piece.len() > 1 && commands[piece.clone()].concat().len() >= LONG
            };

            let cases = cases(position, write.len());
            let (sent, replies) = run(&commands, &read, &cases);
            for (case, replies) in cases.iter().zip(replies) {
                let has_written = replies.len() >= case.write.end;
                if has_written && case.pieces[..case.before_stop].iter().any(is_long) {
                    assert_eq!(replies.len(), sent, "{:.20}, {case:?}", write[0]);
                    served += 1;
                }
            }
        }
    }
    assert!(served > 1000, "only {served} cases");
}

#[test]
fn a_stop_gives_no_error_to_a_client_with_single_commands() {
    let read = format!("GET {}", "k".repeat(LONG));
    for write in writes() {
        let mut single = Threadless::start();
        let client = single.connect();
        for round in 0..20 {
            if round == 3 {
                single.server.stop_clients();
            }
            for line in write.iter().chain([&read]) {
                client.send(&encode(line));
                single.pass(SECOND / 10);
            }
        }

        let refusal = client.replies().into_iter().find(is_refusal);
        assert_eq!(refusal, None, "{:.20}", write[0]);
        assert!(client.has_last_reply());
    }
}

#[test]
fn a_write_belongs_only_to_the_pipelines_that_follow_it_within_a_second() {
    let reads = format!("GET {0}; GET {0}", "k".repeat(LONG));
    for (single_reads, is_served) in [(3, true), (4, false)] {
        let mut single = Threadless::start();
        let client = single.connect();
        single.ask(&client, "INCR n");
        for _ in 0..single_reads {
            single.pass(SECOND / 4);
            single.ask(&client, "GET n");
        }

        single.ask(&client, &reads);
        single.server.stop_clients();
        single.pass(SECOND / 4);
        assert_eq!(single.ask(&client, &reads).len() == 2, is_served, "{single_reads} reads");
    }
}

fn is_refusal(reply: &Value) -> bool {
    has_prefix(reply, "TRYAGAIN") || has_prefix(reply, "INDOUBT")
}
