//! A program of release 833d06f: it uses the old crates, paths, types, methods and variants.

#![expect(deprecated, reason = "these are the deprecated names")]

#[expect(unused_imports, reason = "each path must exist")]
#[path = "833d06f/surface/paths.rs"]
mod paths;

use quorate::cluster::{Cluster, Setting, SyncGranularity};
use quorate::core::{CommitNotice, Spreading};
use quorate::models::{self, Coverage, Kind, inductive};
use quorate::runtime::mailbox::Mailbox;
use quorate::runtime::{Bell, Timer};
use quorate::{kv, proofs};
use quorate_spec::linearizability::{
    Answer, BUDGET, Call, History, KeyValue, Request, Verdict, bytes, check,
};
use quorate_spec::{Abstract, WITNESSES, witnesses};
use std::sync::mpsc;

#[test]
fn renamed_variants_and_constants_keep_their_meaning() {
    let is_immediate = |spreading: Spreading| match spreading {
        Spreading::AtOnce => true,
        Spreading::WithNextMessage => false,
    };
    assert!(is_immediate(CommitNotice::Immediate) && !is_immediate(CommitNotice::Piggybacked));
    assert_eq!(SyncGranularity::AtOnce, SyncGranularity::Immediate);
    assert_eq!(proofs::solver::Answer::Impossible, proofs::solver::Answer::Unsatisfiable);
    assert_eq!(Coverage::of_nothing(1, 0).never(Kind::Witness).len(), WITNESSES.len());
    assert!(witnesses::find("leader_elected").is_some());
    assert_eq!((inductive::MOST, inductive::INVARIANT), (6, "Invariant"));
}

#[test]
fn a_history_is_checked() {
    let mut history = History::default();
    let write: Call = history.invoke(1, Request::Set(bytes("x"), bytes("1")), 0);
    let read = history.invoke(2, Request::Get(bytes("x")), 1);
    history.complete(read, 2, Answer::Value(Some(bytes("1")))).expect("invoked");
    assert!(matches!(check::<KeyValue>(&history, BUDGET), Verdict::Linearizable { .. }));
    history.no_effect(write).expect("invoked");
    assert!(matches!(check::<KeyValue>(&history, BUDGET), Verdict::NotLinearizable(_)));
}

#[test]
fn a_cluster_is_built_from_the_setting_of_a_model() {
    let setting: Setting = models::find("pair").expect("a model").bounds.setting();
    assert_eq!(Abstract::assumed_of(&Cluster::new(&setting)).nodes.len(), 2);
}

#[test]
fn the_runtime_keeps_its_old_methods() {
    let (mailbox, mut taken) = (Mailbox::<Vec<u8>>::new(), Vec::new());
    mailbox.put(|content| content.push(7)).expect("open");
    assert_eq!(mailbox.look(Vec::len), 1);
    mailbox.take_at_once(&mut taken);
    assert_eq!(taken, [7]);

    let (sender, rung) = mpsc::channel();
    Bell::new(move |_, epoch| sender.send(epoch).expect("a receiver")).ring(Timer::Election, 3);
    assert_eq!(rung.try_recv(), Ok(3));
}

#[test]
fn commands_and_their_protocol_keep_their_paths() {
    assert!(kv::table::find(b"GeT").is_some_and(|row| row.takes(2) && !row.takes(3)));
    assert_eq!(quorate_net::resp::parse_integer(b"-12"), Some(-12));
    assert_eq!(quorate_net::handshake::MAGIC, *b"quorate\0");
    let _: quorate::net::peers::Timings = quorate_net::peers::Timings::default();
}
