//! Tests that one evaluation of a formula about logs does work in proportion to their length.
//!
//! The measure is the number of parts that are read from values. Unlike the operations that the
//! limit counts, it includes all entries that a comparison reads.

#![allow(clippy::disallowed_types, reason = "only tests count, each on its own thread")]

use crate::{Module, View};
use quorate_cluster::{Cluster, Committed, Entry, NetworkKind, Setup};
use quorate_core::{Parameters, Payload, Term};
use std::cell::Cell;

const FORMULAS: &str = r"
    Start(s, n) == SubSeq(s, 1, n)
    Logs == {log[i] : i \in Server} \cup {durableLog[i] : i \in Server}

    Equal == \A i, j \in Server : \A n \in DOMAIN log[i] \cap DOMAIN log[j] :
        log[i][n].term = log[j][n].term => Start(log[i], n) = Start(log[j], n)
    Unequal == \A i, j \in Server : \A n \in DOMAIN log[i] :
        log[i][n].term # log[j][n].term => Start(log[i], n) # Start(log[j], n)
    Durable == \A i, j \in Server : \A n \in DOMAIN log[i] :
        log[i][n] = durableLog[j][n] => IsPrefix(Start(log[i], n), durableLog[j])
    Committed == \A i \in Server : \A n \in DOMAIN committed :
        IsPrefix(Start(committed, n), log[i])
    InSet == \A a, b \in Logs : \A n \in DOMAIN a :
        n \in DOMAIN b /\ a[n].term = b[n].term => Start(a, n) = Start(b, n)
    EachEqual == \A i, j \in Server : \A n \in DOMAIN log[i] \cap DOMAIN log[j] :
        log[i][n].term = log[j][n].term => \A m \in 1..n : log[i][m] = log[j][m]
    NoneUnequal == \A n \in DOMAIN committed : \A i \in Server :
        ~\E m \in 1..(n - 1) : log[i][m] # committed[m]
";

thread_local! {
    static PARTS_READ: Cell<usize> = const { Cell::new(0) };
}

pub(crate) fn count_part() {
    PARTS_READ.set(PARTS_READ.get() + 1);
}

/// Returns three servers whose logs have this length. The first half is committed, and each server
/// has a term of its own in the second half.
fn cluster(length: usize) -> Cluster {
    let entry = |term| Entry { term: Term(term), payload: Payload::NoOp };
    let mut cluster = Cluster::new(&Setup::new(3, NetworkKind::Facts, Parameters::default()));
    cluster.history.committed = vec![Committed { entry: entry(1), term: Term(1) }; length / 2];
    for (server, own_term) in cluster.servers.iter_mut().zip(2..) {
        let terms = (0..length).map(|offset| if offset < length / 2 { 1 } else { own_term });
        server.state.log = terms.map(entry).collect();
        server.disk.log = server.state.log.clone();
    }
    cluster
}

#[test]
fn ten_times_the_entries_take_ten_times_the_work() {
    let module = Module::parse(FORMULAS).expect("valid");
    assert_eq!(module.properties().len(), 7);
    for formula in module.properties() {
        let [short, long] = [100, 1000].map(|length| {
            PARTS_READ.set(0);
            let evaluation = formula.check_state(&View::of(&cluster(length)));
            assert!(evaluation.expect("within the limit").holds, "{}", formula.name());
            PARTS_READ.get()
        });
        assert!(short > 100, "{}: {short} parts", formula.name());
        assert!(long <= 10 * short, "{}: {short} and {long} parts", formula.name());
    }
}
