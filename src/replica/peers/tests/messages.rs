//! Pins the wire format of each message, which a server of the next release must be able to read.

use quorate_core::{
    Addresses, Configuration, Entry, Envelope, Index, LogId, LogPosition, Member, Membership,
    Message, Payload, Round, ServerId, Term,
};

fn server(number: u32) -> ServerId {
    ServerId::new(number).expect("not zero")
}

/// Returns a membership change: n4 takes over the vote of n3.
fn membership() -> Membership {
    let voters = |numbers: [u32; 2]| numbers.map(server).into_iter().collect();
    let old = Configuration::new(voters([1, 3])).expect("two servers");
    let addresses = Addresses { peers: "a:1".into(), clients: "b:2".into(), http: None };
    Membership {
        configuration: old.joint(voters([1, 4])).expect("three servers"),
        members: vec![Member { id: server(4), log: LogId(300), addresses }],
        greatest_id: Some(server(4)),
        version: 2,
    }
}

#[test]
fn encoding_of_messages_is_stable() {
    let last = LogPosition { term: Term(2), index: Index(300) };
    let entry = |payload| Entry { term: Term(3), payload };
    let entries = vec![
        entry(Payload::NoOp),
        entry(Payload::Command(9_u8)),
        entry(Payload::Membership(Box::new(membership()))),
    ];
    let append =
        Message::AppendEntries { previous: last, entries, commit_index: Index(4), round: Round(5) };
    // 300 has two bytes: 0xac 0x02. A position is term and index.
    let cases: [(Message<u8>, &[u8]); 9] = [
        (Message::RequestVote { last }, b"\x00\x02\xac\x02"),
        (Message::VoteGranted, b"\x01"),
        (
            append,
            // Position; three entries with term and kind; the command; the voters, the outgoing
            // voters and the learners; the members: id, log and addresses; greatest id; version;
            // commit index; round.
            b"\x02\x02\xac\x02\x03\x03\x00\x03\x01\x09\x03\x02\
              \x02\x01\x04\x02\x01\x03\x00\
              \x01\x04\xac\x02\x03a:1\x03b:2\x00\
              \x01\x04\x02\x04\x05",
        ),
        (Message::AppendAccepted { match_index: Index(4), round: Round(5) }, b"\x03\x04\x05"),
        (
            Message::AppendRejected { previous: Index(4), hint: last, round: Round(5) },
            b"\x04\x04\x02\xac\x02\x05",
        ),
        (Message::StaleTerm { current: Term(4) }, b"\x05\x04"),
        (Message::RequestPreVote { last }, b"\x06\x02\xac\x02"),
        (Message::PreVoteGranted { current: Term(4) }, b"\x07\x04"),
        (Message::TimeoutNow, b"\x08"),
    ];
    for (message, expected) in cases {
        let envelope = Envelope { from: server(1), to: server(2), term: Term(3), message };
        let bytes = postcard::to_allocvec(&envelope).expect("it can be encoded");
        // Sender, receiver and term come first.
        assert_eq!(bytes, [b"\x01\x02\x03", expected].concat(), "{envelope:?}");
        assert_eq!(postcard::from_bytes(&bytes), Ok(envelope));
    }
}
