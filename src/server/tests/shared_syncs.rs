//! A pipeline with short values shares its syncs, whatever kind another connection keeps sending.

use crate::threadless::{Threadless, encode_all};
use quorate_kv::resp::Value;
use quorate_runtime::Budget;

/// One round of each kind of pipeline.
const KINDS: [&str; 7] = [
    "INCR n",
    "INCR n; GET k",
    "INCR n; PING",
    "GETEX k PERSIST",
    "GETSET k value; GET n",
    "MULTI; INCR n; EXEC",
    "MULTI; INCR n; GET k; EXEC",
];

const ROUNDS: usize = 100;

/// Returns the syncs during a pipeline, while a neighbour keeps sending some rounds of its own.
fn count_syncs(single: &mut Threadless, mine: &str, theirs: &str, their_rounds: usize) -> u64 {
    let neighbour = single.connect();
    let client = single.connect();
    assert_eq!(single.ask(&client, "SET k value"), [Value::OK]);

    let before = single.syncs;
    let mut replies = Vec::new();
    let mut their_missing = 0;
    client.send(&encode_all(mine).repeat(ROUNDS));
    for _ in 0..10 * ROUNDS {
        if their_missing == 0 {
            neighbour.send(&encode_all(theirs).repeat(their_rounds));
            their_missing = their_rounds * theirs.split("; ").count();
        }
        // The neighbour has connected first, so its batch starts first.
        single.step();
        their_missing -= neighbour.replies().len();
        replies.extend(client.replies());

        if replies.len() == ROUNDS * mine.split("; ").count() {
            assert!(!replies.iter().any(|reply| matches!(reply, Value::Error(_))), "{replies:?}");
            return single.syncs - before;
        }
    }
    panic!("`{mine}` does not end beside `{theirs}`");
}

#[test]
fn each_pair_of_kinds_of_pipelines_shares_its_syncs() {
    for budget in [Budget::UNLIMITED, Budget::of(1 << 30, None)] {
        let mut single = Threadless::start();
        single.server.set_budget(budget);
        for mine in KINDS {
            for theirs in KINDS {
                for rounds in [2, ROUNDS] {
                    let syncs = count_syncs(&mut single, mine, theirs, rounds);
                    assert!(syncs <= 7, "`{mine}` beside {rounds} of `{theirs}`: {syncs} syncs");
                }
            }
        }
    }
}
