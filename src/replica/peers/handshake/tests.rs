use super::*;
use proptest::prelude::*;
use quorate_core::{Addresses, Founders, LogId};

fn server(number: u8) -> ServerId {
    ServerId::new(number.into()).expect("not zero")
}

fn member(number: u8) -> Member {
    let addresses = Addresses {
        peers: format!("10.0.0.{number}:7379"),
        clients: format!("10.0.0.{number}:6379"),
        http: None,
    };
    Member { id: server(number), log: LogId(u128::from(number) << 64), addresses }
}

fn identity(number: u8) -> Identity {
    let founders = Founders::new((1..=3).map(member).collect()).expect("valid");
    Identity {
        cluster: "orders".into(),
        member: member(number),
        incarnation: 0x1122_3344_5566_7788,
        stage: Stage::Started(founders),
        version: NEWEST_VERSION,
    }
}

/// Returns the identity that the acceptor finds in a hello.
fn accept(me: &Identity, bytes: &[u8]) -> Result<Option<Identity>, Refusal> {
    let mut input = Decoder::new(LIMIT);
    input.feed(bytes);
    read_hello(&mut input)?.map(|hello| check_hello(me, hello)).transpose()
}

/// Returns the identity that the dialer finds in an answer.
fn answer(me: &Identity, peer: u8, bytes: &[u8]) -> Result<Option<Identity>, HandshakeError> {
    let mut input = Decoder::new(LIMIT);
    input.feed(bytes);
    input.next_frame()?.map(|answer| check_answer(me, server(peer), answer)).transpose()
}

#[test]
fn format_of_a_hello_is_stable() {
    let member = Member { id: server(1), log: LogId(2), addresses: Addresses::default() };
    let stage = Stage::Gathering(vec![server(1), server(2)]);
    let from = Identity { cluster: "a".into(), member, incarnation: 300, stage, version: 5 };
    let hello = Hello { from, to: server(2) };
    let bytes = hello.encode();
    assert_eq!(bytes[..14], *b"quorate\0\x05\0\x12\0\0\0");
    // Oldest and newest version; cluster; id, log, three addresses; incarnation; stage; receiver.
    assert_eq!(bytes[18..], *b"\x05\0\x05\0\x01a\x01\x02\0\0\0\xac\x02\0\x02\x01\x02\x02");
    assert_eq!(Hello::decode(&bytes[18..]), Ok(hello));
}

#[test]
fn highest_common_version_is_used() {
    let versions = |oldest, newest| Versions { oldest, newest };
    assert_eq!(versions(1, 3).common(versions(2, 5)), Some(3));
    assert_eq!(versions(2, 5).common(versions(1, 3)), Some(3));
    assert_eq!(versions(1, 2).common(versions(3, 4)), None);
    assert_eq!(versions(3, 4).common(versions(1, 2)), None);
    // A later release that still speaks version 5 may append fields.
    let hello = Hello { from: identity(1), to: server(2) };
    let later = [hello.payload(versions(5, 6)), b"more".to_vec()].concat();
    let found = Hello::decode(&later).map(|hello| (hello.from.id(), hello.from.version));
    assert_eq!(found, Ok((server(1), 6)));
    let error = Hello::decode(&hello.payload(versions(1, 4))).expect_err("nothing in common");
    let expected =
        "protocol version 1 to 4 there, 5 here; upgrade the older servers to 0.1.8 first";
    assert!(error.to_string().starts_with(expected), "{error}");
}

#[test]
fn format_of_a_refusal_is_stable() {
    let bytes = refusal("no");
    assert_eq!(bytes[..4], [3, 0, 0, 0]);
    assert_eq!(bytes[frame::HEADER..], *b"\x02no");
    assert_eq!(reason(b"\x02no"), Some("no".into()));
    assert_eq!(reason(b"\x02two\nlines \x1b[2J"), Some("two lines  [2J".into()));
    assert_eq!(reason(b"\x01no"), None);
    assert_eq!(reason(b""), None);
    assert!(refusal(&"ö".repeat(1000)).len() <= frame::HEADER + LIMIT);
}

#[test]
fn matching_servers_identify_each_other() {
    let hello = Hello { from: identity(1), to: server(2) }.encode();
    assert_eq!(accept(&identity(2), &hello), Ok(Some(identity(1))));
    let welcome = welcome(&identity(2), server(1));
    assert_eq!(answer(&identity(1), 2, &welcome), Ok(Some(identity(2))));
    for length in 0..hello.len() {
        assert_eq!(accept(&identity(2), &hello[..length]), Ok(None), "{length} bytes");
    }
}

#[test]
fn acceptor_refuses_another_server() {
    let foreign = Identity { cluster: "invoices".into(), ..identity(1) };
    let cases = [
        (foreign, 2, "cluster \"invoices\" there, \"orders\" here"),
        (identity(1), 3, "n3 is expected at this address, but here is n2"),
        (identity(2), 2, "n2 is also the id of the server it talks to"),
    ];
    for (from, to, text) in cases {
        let hello = Hello { from, to: server(to) }.encode();
        let why = accept(&identity(2), &hello).expect_err("refused").to_string();
        assert!(why.contains(text), "{why}");
        let told = answer(&identity(1), 2, &refusal(&why)).expect_err("refused").to_string();
        assert!(told.starts_with("refused by the other side: ") && told.contains(text), "{told}");
    }
}

#[test]
fn replaced_logs_are_refused_and_later_servers_are_not() {
    let mut replaced = identity(1);
    replaced.member.log = LogId(0xbad);
    let why = identity(2).check_founding(&replaced).expect_err("refused").to_string();
    let text = "n1 has a new log, and this cluster was bootstrapped with another";
    assert!(why.contains(text), "{why}");
    assert_eq!(identity(2).check_founding(&identity(9)), Ok(()));
}

#[test]
fn removed_server_learns_the_index() {
    let frame = removal(server(3), Index(812));
    let payload = &frame[frame::HEADER..];
    assert_eq!(payload[..9], *b"\x05\x2c\x03\0\0\0\0\0\0");
    assert_eq!(removed_at(payload), Some(Index(812)));
    let text = "n3 is not a member, and its id is retired, see the configuration at index 812";
    assert_eq!(reason(payload).as_deref(), Some(text));
    assert_eq!((removed_at(b"\x05short"), reason(b"\x05short")), (None, None));
    assert_eq!(removed_at(&refusal("12345678")[frame::HEADER..]), None);
}

#[test]
fn dialer_refuses_another_server() {
    let other = Identity { cluster: "invoices".into(), ..identity(2) };
    let payload = |from, versions| Hello { from, to: server(1) }.payload(versions);
    let ours = Versions::OURS;
    let cases = [
        (payload(identity(3), ours), "n2 is expected at this address"),
        (payload(other, ours), "cluster \"invoices\" there"),
        (
            payload(identity(2), Versions { oldest: 6, newest: 6 }),
            "protocol version 6 there, 5 here",
        ),
        (vec![0; 3], "the hello is damaged"),
    ];
    for (hello, text) in cases {
        let error = answer(&identity(1), 2, &control(WELCOME, &hello)).expect_err("refused");
        assert!(matches!(error, HandshakeError::Refused(_)), "{error}");
        assert!(error.to_string().contains(text), "{error}");
    }
}

#[test]
fn other_programs_are_refused_after_eight_bytes() {
    assert_eq!(accept(&identity(1), b"GET / HT"), Err(Refusal::NotAServer));
}

proptest! {
    #![proptest_config(crate::fixed())]

    #[test]
    fn each_changed_byte_is_detected(at in 10..100_usize, change in 1_u8..=255) {
        let mut bytes = Hello { from: identity(1), to: server(2) }.encode();
        bytes[at] ^= change;
        // A greater length waits for more bytes, which the checksum would refuse.
        prop_assert!(!matches!(accept(&identity(2), &bytes), Ok(Some(_))));
    }

    #[test]
    fn arbitrary_bytes_are_no_server(bytes in prop::collection::vec(any::<u8>(), 0..200)) {
        prop_assert!(!matches!(answer(&identity(1), 2, &bytes), Ok(Some(_))));
        prop_assert!(!matches!(accept(&identity(1), &bytes), Ok(Some(_))));
    }
}

/// Release 0.1.4 decodes the hello with four further fields, and ignores the rest.
#[test]
fn a_peer_without_exit_hints_accepts_a_hello_with_them() {
    type ReleasedSupplement = (Option<String>, bool, Vec<(ServerId, String)>, bool);

    let hello = Hello { from: identity(1), to: server(2) };
    let dialed = Some("there:1".to_owned());
    let old = Supplement { dialed: dialed.clone(), reads_packets: true, ..Supplement::default() };
    let hints = ExitHints { port: Some(300), timeouts: quorate_runtime::Timing::default().into() };
    let new = Supplement { exit_hints: Some(hints), ..old.clone() };
    let [short, long] = [&old, &new].map(|fields| fields.append_to(hello.payload(Versions::OURS)));

    assert_eq!(Hello::decode(&long), Ok(hello));
    let decoded = postcard::take_from_bytes::<(Hello, ReleasedSupplement)>(&long[4..]);
    let ((_, released), rest) = decoded.expect("a prefix");
    assert_eq!(released, (dialed, false, Vec::new(), true));
    assert_eq!(rest, b"\x01\xac\x02\x00\x80\xa3\xc3\x47\x00\x80\xc6\x86\x8f\x01");
    assert_eq!(long, [&short, rest].concat());

    assert_eq!(Supplement::of_hello(&short), old);
    assert_eq!(Supplement::of_hello(&long), new);
    assert_eq!(Supplement::of_hello(&[&long[..], b"of a later release"].concat()), new);
}
