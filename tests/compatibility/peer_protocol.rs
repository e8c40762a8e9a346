//! The bytes of peer protocol 1, which servers of two releases exchange during an upgrade.
//!
//! The tests of `quorate-peers` pin frames, the handshake and the messages of the core, and those
//! of `quorate-kv` pin commands. These tests pin the rest. In `postcard`, an enum begins with the
//! number of its variant, a list or a text with its length, and 300 is `ac 02`.

use crate::wired_replica::server;
use quorate_core::{
    Addresses, Envelope, Founders, Index, LogId, LogPosition, Member, Message, Stage, Successor,
    Term,
};
use quorate_kv::{Failure, Query, Reply};
use quorate_peers::forwarding::{
    BatchId, Packet, RequestError, RequestId, Requests, SessionCommand, SessionReply,
};
use quorate_peers::mesh::snapshots::requested;
use quorate_replica::Operation;
use quorate_runtime::Part;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::fmt::Debug;

#[track_caller]
fn pin<T: Serialize + DeserializeOwned + PartialEq + Debug>(value: T, bytes: &[u8]) {
    assert_eq!(postcard::to_allocvec(&value).as_deref(), Ok(bytes), "{value:?}");
    assert_eq!(postcard::from_bytes(bytes), Ok(value));
}

#[test]
fn packets_keep_their_bytes() {
    type Small = Packet<u8, u8, u8>;
    let (from, to, batch) = (server(1), server(2), BatchId { incarnation: 300, number: 4 });
    let envelope = Envelope { from, to, term: Term(3), message: Message::VoteGranted };
    pin(Small::Protocol(envelope), b"\x00\x01\x02\x03\x01");
    let forward = |requests| Small::Forward { from, to, batch, requests };
    pin(forward(Requests::Writes(vec![8, 9])), b"\x01\x01\x02\xac\x02\x04\x00\x02\x08\x09");
    pin(forward(Requests::Reads(vec![9])), b"\x01\x01\x02\xac\x02\x04\x01\x01\x09");
    let results = vec![Ok(9), Err(RequestError::Busy)];
    pin(
        Small::Results { from, to, batch, first: 5, results },
        b"\x02\x01\x02\xac\x02\x04\x05\x02\x00\x09\x01\x01",
    );
}

#[test]
fn errors_of_forwarded_requests_keep_their_bytes() {
    pin(RequestError::NotLeader, b"\x00");
    pin(RequestError::Busy, b"\x01");
    pin(RequestError::OutOfSpace(300), b"\x02\xac\x02");
    pin(RequestError::Unavailable("why".into()), b"\x03\x03why");
    pin(RequestError::TooLarge(300), b"\x04\xac\x02");
    pin(RequestError::InDoubt, b"\x05");
}

#[test]
fn sessions_keep_their_bytes() {
    let id = RequestId { session: 300, number: 2, received: 1 };
    pin(SessionCommand::Once(id, 9_u8), b"\x00\xac\x02\x02\x01\x09");
    pin(SessionCommand::Always(9_u8), b"\x01\x09");
    pin(SessionCommand::<u8>::Register, b"\x02");
    pin(SessionCommand::<u8>::RegisterClient, b"\x03");
    pin(SessionReply::Reply(9_u8), b"\x00\x09");
    pin(SessionReply::<u8>::Registered(300), b"\x01\xac\x02");
    pin(SessionReply::<u8>::UnknownSession, b"\x02");
    pin(SessionReply::<u8>::Outdated, b"\x03");
}

/// These are the content of the calls in `forwarding.rs`.
#[test]
fn membership_changes_keep_their_bytes() {
    pin(Operation::Add(server(4), "p".into()), b"\x00\x04\x01p");
    pin(Operation::Promote(server(4)), b"\x01\x04");
    pin(Operation::Replace(server(3), server(4), "p".into()), b"\x02\x03\x04\x01p");
    pin(Operation::Remove(server(4)), b"\x03\x04");
    pin(Operation::Move(server(4), "p".into()), b"\x04\x04\x01p");
    pin(Operation::Transfer(Successor::Any), b"\x05\x00");
    pin(Operation::Transfer(Successor::Server(server(4))), b"\x05\x01\x04");
}

#[test]
fn queries_keep_their_bytes() {
    pin(Query::Get("k".into()), b"\x00\x01k");
    pin(Query::GetMany(vec!["k".into(), "".into()]), b"\x01\x02\x01k\x00");
    pin(Query::Exists(vec!["k".into()]), b"\x02\x01\x01k");
    pin(Query::Length("k".into()), b"\x03\x01k");
    pin(Query::Size, b"\x04");
    pin(Query::Keys("*".into()), b"\x05\x01*");
    let scan = Query::Scan { cursor: 300, pattern: Some("*".into()), count: 9 };
    pin(scan, b"\x06\xac\x02\x01\x01*\x09");
    let time_to_live = Query::TimeToLive { key: "k".into(), now: 300, in_seconds: true };
    pin(time_to_live, b"\x07\x01k\xac\x02\x01");
    pin(Query::ExpiryTime { key: "k".into(), in_seconds: false }, b"\x08\x01k\x00");
}

/// Sessions keep replies, so these bytes are also part of snapshots.
#[test]
fn replies_keep_their_bytes() {
    pin(Reply::Done, b"\x00");
    pin(Reply::Nothing, b"\x01");
    // Signed numbers are in zigzag encoding: -3 is 5.
    pin(Reply::Integer(-3), b"\x02\x05");
    pin(Reply::Value("v".into()), b"\x03\x01v");
    pin(Reply::Values(vec![Some("v".into()), None]), b"\x04\x02\x01\x01v\x00");
    pin(Reply::Failed(Failure::NotAnInteger), b"\x05\x00");
    pin(Reply::Failed(Failure::Overflow), b"\x05\x01");
    pin(Reply::Failed(Failure::TooLong(300)), b"\x05\x02\xac\x02");
    pin(Reply::Failed(Failure::TooManyKeys(300)), b"\x05\x03\xac\x02");
    pin(Reply::Failed(Failure::TooMuchToCompare), b"\x05\x04");
    pin(Reply::Scanned { cursor: 300, keys: vec!["k".into()] }, b"\x06\xac\x02\x01\x01k");
}

#[test]
fn stages_of_the_bootstrap_keep_their_bytes() {
    let addresses = Addresses { peers: "p".into(), clients: "q".into(), http: Some("r".into()) };
    let member = Member { id: server(1), log: LogId(300), addresses };
    let members = Founders::new(vec![member]).expect("one member");
    pin(Stage::Gathering(vec![server(1), server(2)]), b"\x00\x02\x01\x02");
    pin(Stage::Recorded(members.clone()), b"\x01\x01\x01\xac\x02\x01p\x01q\x01\x01r");
    pin(Stage::Started(members), b"\x02\x01\x01\xac\x02\x01p\x01q\x01\x01r");
    pin(Stage::Asking, b"\x03");
}

#[test]
fn a_request_for_a_snapshot_keeps_its_bytes() {
    let last = LogPosition { term: Term(2), index: Index(300) };
    let known = Part { length: 4, checksum: 5 };
    assert_eq!(requested(b"\x06\x02\xac\x02\x04\x05"), Some((last, known)));
}
