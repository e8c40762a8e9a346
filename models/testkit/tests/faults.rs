//! The check passes a correct state machine, and names each bug that is put into it.

#![expect(clippy::disallowed_types, reason = "hash order is one of the bugs")]

use quorate_core::Index;
use quorate_runtime::{Frozen, StateMachine};
use quorate_testkit::{Failure, Fault, Report};
use serde::{Deserialize, Serialize};
use std::cell::Cell;
use std::collections::{BTreeMap, HashSet};
use std::io::{self, Read};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

const NONE: u8 = 0;
const FORGETS_A_FIELD: u8 = 1;
const UNREADABLE_SNAPSHOT: u8 = 2;
const HASH_ORDER: u8 = 3;
const SKIPPED_REPLY: u8 = 4;
const JSON_REPLY: u8 = 5;
const STALE_CACHE: u8 = 6;
const APPLY_PANICS: u8 = 7;
const QUERY_PANICS: u8 = 8;
const SNAPSHOT_PANICS: u8 = 9;
const ORDER_OF_A_COMMAND: u8 = 10;
const SHORT_WRITE: u8 = 11;
const SHORT_READ: u8 = 12;
const SHARED_FREEZE: u8 = 13;
const REPLACE_MERGES: u8 = 14;
const REPLACE_FORGETS: u8 = 15;

/// This is no bug: commands have a skipped field and NaN, and replies have NaN.
const UNEQUAL_COPIES: u8 = 16;

thread_local! {
    /// The bug of each table. A type for each bug would compile the whole runtime again.
    static BUG: Cell<u8> = const { Cell::new(NONE) };
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
struct Put {
    key: u8,
    #[serde(skip)]
    note: bool,
    score: f64,
    tags: HashSet<u8>,
}

#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
enum Reply {
    Number(u64),
    Json(serde_json::Value),
    Score(f64),
    Skipped(#[serde(skip)] bool),
}

/// Gives each key a serial number, and evicts one if there are too many.
#[derive(Default)]
struct Table {
    numbers: BTreeMap<u8, u64>,
    last: u64,
    cached: OnceLock<u64>,
    /// A copy of `last` that a frozen state can see.
    shared_last: Arc<AtomicU64>,
}

impl StateMachine for Table {
    type Command = Put;
    type Query = u8;
    type Reply = Reply;

    fn apply(&mut self, _: Index, Put { key, note, score, tags }: &Put) -> Reply {
        assert!(!note, "every server applies the decoded command");
        self.last += 1;
        self.shared_last.store(self.last, Ordering::Relaxed);
        assert!(BUG.get() != APPLY_PANICS || self.last < 20, "too many");
        let old = self.numbers.insert(*key, self.last);
        let evicted = match BUG.get() {
            HASH_ORDER => self.numbers.keys().copied().collect::<HashSet<u8>>().into_iter().next(),
            _ => self.numbers.keys().copied().next(),
        };
        evicted.filter(|_| self.numbers.len() > 5).map(|key| self.numbers.remove(&key));
        match BUG.get() {
            JSON_REPLY => Reply::Json(1.into()),
            SKIPPED_REPLY => Reply::Skipped(true),
            UNEQUAL_COPIES => Reply::Score(*score),
            ORDER_OF_A_COMMAND => Reply::Number(tags.iter().next().copied().unwrap_or(0).into()),
            _ => Reply::Number(old.unwrap_or(0)),
        }
    }

    fn query(&self, key: &u8) -> Reply {
        let number = || self.numbers.get(key).copied().unwrap_or(0);
        Reply::Number(match BUG.get() {
            STALE_CACHE if *key == 9 => *self.cached.get_or_init(number),
            QUERY_PANICS => self.numbers[key],
            _ => number(),
        })
    }

    fn freeze(&self) -> Option<Frozen> {
        let numbers = self.numbers.clone();
        let last = if BUG.get() == FORGETS_A_FIELD { 0 } else { self.last };
        let shared_last = Arc::clone(&self.shared_last);
        Some(Box::new(move |out| {
            assert!(BUG.get() != SNAPSHOT_PANICS, "no string");
            let last =
                if BUG.get() == SHARED_FREEZE { shared_last.load(Ordering::Relaxed) } else { last };
            let data = serde_json::to_vec(&(&numbers, last))?;
            if BUG.get() == SHORT_WRITE { out.write(&data).map(drop) } else { out.write_all(&data) }
        }))
    }

    fn read(data: &mut dyn Read) -> io::Result<Self> {
        let mut bytes = Vec::new();
        if BUG.get() == SHORT_READ {
            // The buffer is large enough for the whole snapshot.
            bytes.resize(4096, b' ');
            data.read(&mut bytes).map(drop)?;
        } else {
            data.take(if BUG.get() == UNREADABLE_SNAPSHOT { 5 } else { u64::MAX })
                .read_to_end(&mut bytes)?;
        }
        let (numbers, last) = serde_json::from_slice(&bytes)?;
        Ok(Table { numbers, last, shared_last: Arc::new(last.into()), ..Table::default() })
    }

    fn replace(&mut self, mut state: Self) -> Self {
        match BUG.get() {
            // This is right for a fresh instance.
            REPLACE_MERGES => state.last += self.last,
            REPLACE_FORGETS => state.last = self.last,
            _ => {}
        }
        std::mem::replace(self, state)
    }
}

fn check(bug: u8, seeds: std::ops::Range<u64>) -> Result<Report, Failure> {
    BUG.set(bug);
    quorate_testkit::machine(Table::default)
        .commands(|random| Put {
            key: random.u8(..10),
            note: BUG.get() == UNEQUAL_COPIES,
            score: if BUG.get() == UNEQUAL_COPIES { f64::NAN } else { 0.0 },
            tags: (0..if BUG.get() == ORDER_OF_A_COMMAND { 8 } else { 0 }).collect(),
        })
        .queries(|random| random.u8(..10))
        .seeds(seeds)
        .try_run()
}

#[test]
fn a_correct_machine_passes_runs_with_faults() {
    let report = check(NONE, 0..30).expect("it is correct");
    assert!(report.replies > 30 * 100 && report.crashes > 30 && report.restores > 30, "{report}");
    assert_eq!(check(NONE, 3..5), check(NONE, 3..5));
    assert_eq!(check(NONE, 0..0).map_err(|failure| failure.fault), Err(Fault::NothingChecked));
}

#[test]
fn a_skipped_field_of_a_command_and_nan_are_no_faults() {
    check(UNEQUAL_COPIES, 0..5).expect("the guide allows both");
}

#[test]
fn each_bug_is_found_and_named() {
    let seeds = || 0..20;
    for (result, fault, words) in [
        (check(FORGETS_A_FIELD, seeds()), Fault::Snapshot, "restored from a snapshot at index"),
        (check(UNREADABLE_SNAPSHOT, seeds()), Fault::Snapshot, "cannot be read"),
        (check(SNAPSHOT_PANICS, seeds()), Fault::Snapshot, "cannot be written: no string"),
        (check(HASH_ORDER, seeds()), Fault::Nondeterminism, "\n  expected Number("),
        (check(SKIPPED_REPLY, seeds()), Fault::Encoding, "the reply Skipped(true) decodes as"),
        (check(ORDER_OF_A_COMMAND, seeds()), Fault::Nondeterminism, "\n  expected Number("),
        (check(SHORT_WRITE, seeds()), Fault::Snapshot, "use `write_all`"),
        (check(SHORT_READ, seeds()), Fault::Snapshot, "`read_exact`"),
        (check(SHARED_FREEZE, seeds()), Fault::Snapshot, "`freeze` does not isolate"),
        (check(REPLACE_MERGES, seeds()), Fault::Snapshot, "`replace` does not take"),
        (check(REPLACE_FORGETS, seeds()), Fault::Snapshot, "`replace` does not take"),
        (check(FORGETS_A_FIELD, seeds()), Fault::Snapshot, "`freeze` and `read` lose"),
        (
            check(JSON_REPLY, seeds()),
            Fault::Encoding,
            "the reply Json(Number(1)) cannot be decoded",
        ),
        (check(STALE_CACHE, seeds()), Fault::NotLinearizable, "replied to the query 9 after"),
        (check(APPLY_PANICS, seeds()), Fault::Panic, "too many"),
        (check(QUERY_PANICS, seeds()), Fault::Panic, "no entry found"),
    ] {
        let failure = result.expect_err(words);
        assert!(failure.fault == fault && failure.to_string().contains(words), "{failure}");
    }
}

#[test]
fn the_printed_seed_repeats_the_failure() {
    let failure = check(FORGETS_A_FIELD, 5..50).expect_err("it forgets a field");
    let seed = failure.seed;
    assert!(failure.to_string().ends_with(&format!(".seeds({seed}..{})", seed + 1)));
    assert_eq!(check(FORGETS_A_FIELD, seed..seed + 1), Err(failure));
}
