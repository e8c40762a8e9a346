//! Valid inputs of each target, from which the fuzzer starts.
//!
//! Code generates them, so that they follow each change of a format.

use crate::http::LIST;
use crate::id;
use crate::log::{LOG, owner, path};
use crate::peers::{framed, identity};
use quorate_cluster::{Choices, Cluster, NetworkKind, Setup};
use quorate_core::{
    AbstractAction, Entry, Envelope, Founders, Index, LogPosition, Message, Parameters, Payload,
    Round, Stage, Term, Write,
};
use quorate_kv::commands::COMMANDS;
use quorate_peers::handshake::{Hello, Identity, refusal, removal};
use quorate_peers::net::frame::HEADER;
use quorate_wal::testing::{SimulatedFiles, init_started};
use quorate_wal::{Options, Wal};
use std::path::Path;

/// Returns the seeds of a target. An unknown target has none.
pub fn of(target: &str) -> Vec<Vec<u8>> {
    match target {
        "peers" => peers(),
        "clients" => clients(),
        "trace" => crate::trace::seeds(),
        "http" => requests(),
        "log" => logs(),
        "notation" => texts(),
        "formula" => formulas(),
        "core" => runs(),
        _ => Vec::new(),
    }
}

fn messages() -> Vec<Message<Vec<u8>>> {
    let position = |term, index| LogPosition { term: Term(term), index: Index(index) };
    let entry = |term, command: &[u8]| Entry {
        term: Term(term),
        payload: Payload::Command(command.to_vec()),
    };
    let noop = Entry { term: Term(2), payload: Payload::NoOp };
    vec![
        Message::RequestVote { last: position(1, 3) },
        Message::VoteGranted,
        Message::AppendEntries {
            previous: position(1, 3),
            entries: vec![noop, entry(2, b"a command"), entry(2, &[7; 100])],
            commit_index: Index(4),
            round: Round(1),
        },
        Message::AppendAccepted { match_index: Index(6), round: Round(300) },
        Message::AppendRejected { previous: Index(9), hint: position(1, 2), round: Round(2) },
        Message::StaleTerm { current: Term(70_000) },
        Message::RequestPreVote { last: position(1, 3) },
        Message::PreVoteGranted { current: Term(3) },
    ]
}

/// Returns hellos, their answers, and messages: as payloads, in frames, and as parts for frames.
fn peers() -> Vec<Vec<u8>> {
    let hello = Hello { from: identity(2), to: id(1) }.encode();
    let founders = |numbers: &[u8]| {
        let members = numbers.iter().map(|number| identity(*number).member).collect();
        Founders::new(members).expect("different members")
    };
    let payload = |message| {
        let envelope = Envelope { from: id(2), to: id(1), term: Term(2), message };
        let mut bytes = vec![3];
        bytes.extend(postcard::to_allocvec(&envelope).expect("encoded"));
        bytes
    };
    let payloads: Vec<Vec<u8>> = messages().into_iter().map(payload).collect();
    let with = |kind: u8, content: &[u8]| [&[kind, 5], content].concat();
    let mut seeds = vec![
        with(0, &hello),
        with(0, &hello[10 + HEADER..]),
        with(1, &refusal("some reason")),
        with(2, &[1, 4, 3, 2, b'n', b'o']),
        with(3, &removal(id(1), Index(7))[HEADER..]),
        with(3, &[6, 2, 70, 3, 4]),
    ];
    for stage in [
        Stage::Asking,
        Stage::Recorded(founders(&[1, 2])),
        Stage::Started(founders(&[1])),
        Stage::Started(founders(&[1, 2, 3, 4, 5, 6, 7, 8])),
    ] {
        let hello = Hello { from: Identity { stage, ..identity(2) }, to: id(1) };
        seeds.push(with(0, &hello.encode()[10 + HEADER..]));
    }
    let operator = Identity { cluster: String::new(), stage: Stage::Asking, ..identity(2) };
    let visit = Hello { from: operator, to: id(2) };
    seeds.push(with(0, &visit.encode()[10 + HEADER..]));
    seeds.extend(payloads.iter().map(|payload| with(3, payload)));
    let parts: Vec<u8> =
        payloads.iter().flat_map(|p| [&[p.len() as u8], &p[..]].concat()).collect();
    seeds.push(with(1, &framed(&parts)));
    seeds.push(with(2, &parts));
    seeds
}

/// Returns commands and replies. The flags in the first byte choose large limits and users.
fn clients() -> Vec<Vec<u8>> {
    let texts = [
        "*3\r\n$3\r\nSET\r\n$3\r\nkey\r\n$5\r\nvalue\r\n*2\r\n$3\r\nGET\r\n$3\r\nkey\r\n",
        "*1\r\n$4\r\nPING\r\nPING\r\nSET a \"b c\\x41\\n\"\r\nget 'it\\'s'\r\n\r\n*0\r\n*-1\r\n",
        "*2\r\n$6\r\nAPPEND\r\n$65\r\n",
        "*17\r\n",
        "+OK\r\n",
        "-INDOUBT the write may or may not take effect\r\n",
        ":-42\r\n",
        "*3\r\n$1\r\na\r\n$-1\r\n_\r\n",
        "%1\r\n+a\r\n~2\r\n#t\r\n,1.5\r\n",
        "=7\r\ntxt:abc\r\n",
        "HELLO 3 AUTH a one SETNAME n\r\nSET k v\r\nRESET\r\nGET k\r\n",
        "AUTH b two\r\nGET k\r\nSET k v\r\nAUTH two\r\nQUIT\r\n",
    ];
    let with = |flags: u8, text: &str| [&[flags], text.as_bytes()].concat();
    let flagged = (0..4).flat_map(|flags| texts.map(|text| with(flags, text)));
    flagged.chain(commands().iter().map(|text| with(1, text))).collect()
}

/// Returns lines of commands: each name with each number of arguments, and all options.
fn commands() -> Vec<String> {
    let short = COMMANDS.iter().map(|command| {
        let arguments = command.arity.unsigned_abs() as usize - 1;
        format!("{}{}\r\n{0} 1 2\r\n", command.name, " 7".repeat(arguments))
    });
    let lines = [
        "SET k v NX GET EX 10\r\nSET k v XX PX 9\r\nSET k v KEEPTTL IFEQ w",
        "SET k v EXAT 1800000000\r\nSET k v PXAT 1800000000000\r\nSETEX k 5 v",
        "EXPIRE k 10 NX\r\nPEXPIRE k 9 XX GT\r\nEXPIREAT k 1800000000 LT",
        "GETEX k PERSIST\r\nGETEX k EX 10\r\nDELEX k IFEQ v",
        "SCAN 0 MATCH a*[b-d]? COUNT 5\r\nSCAN 0 TYPE string\r\nMSET a 1 b 2",
        "ONCE 3 2 1 SET k v\r\nONCE 3 2 1 EXPIRE k 5\r\nSESSION",
        "MULTI\r\nSET k v\r\nEXEC\r\nWATCH k\r\nDISCARD",
        "CLIENT SETNAME n\r\nCLIENT GETNAME\r\nCLIENT LIST\r\nCLIENT INFO",
        "CLIENT SETINFO lib-name n\r\nCLIENT SETINFO lib-ver 1",
        "CLIENT NO-EVICT on\r\nCLIENT NO-TOUCH off\r\nCLIENT ID",
        "CONFIG GET s*e [a-b]p* \\?\r\nCONFIG SET save 1\r\nCOMMAND COUNT",
        "INFO server replication\r\nROLE\r\nREADONLY\r\nREADWRITE",
        "MEMBER LIST\r\nMEMBER ADD 4=h:7\r\nMEMBER PROMOTE 4\r\nTRANSFER n2",
        "MEMBER REPLACE 3 4=h:7\r\nMEMBER REMOVE 3\r\nMEMBER MOVE 3=h:7",
    ];
    short.chain(lines.map(|lines| format!("{lines}\r\n"))).collect()
}

/// Returns lists of users, and requests with and without a login.
fn requests() -> Vec<Vec<u8>> {
    let many = format!("GET / HTTP/1.1\r\n{}\r\n", "a:\r\n".repeat(65));
    let texts = [
        (0, LIST),
        (0, "# comment\n\n c write 0123\r\na:b read 0\na all 0\n"),
        (1, "GET /status?pretty HTTP/1.1\r\nHost: a\r\nAccept: */*\r\n\r\n"),
        (1, "HEAD http://a:1/b?c HTTP/1.0\r\n\r\n"),
        (1, "GET http://a HTTP/1.1\r\nhost: a\r\nHost: b\r\n\r\n"),
        (1, "POST /metrics HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\n1"),
        (1, "GET * HTTP/1.1\r\nHost: a\r\n\r\n"),
        (1, many.as_str()),
        (2, "GET / HTTP/1.1\r\nHost: a\r\nAuthorization: Basic YTpvbmU=\r\n\r\n"),
        (2, "HEAD /readyz HTTP/1.1\r\nhost:a\r\nauthorization:basic  Yjp0d28= \r\n\r\n"),
        (2, "GET / HTTP/1.1\r\nHost: a\r\nAuthorization: Basic YTp0d28=\r\n\r\n"),
        (2, "GET / HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer YTpvbmU\r\n\r\n"),
    ];
    let with = |(kind, text): (u8, &str)| [&[kind, 99], text.as_bytes()].concat();
    texts.into_iter().map(with).collect()
}

/// Returns logs of one to three segments, with and without repairs of their checksums.
fn logs() -> Vec<Vec<u8>> {
    let mut seeds = Vec::new();
    for batches in [0, 1, 3, 6] {
        let files = SimulatedFiles::new();
        let (directory, options) = (Path::new("/n1"), Options { segment_bytes: 2048 });
        init_started(files.clone(), directory, &owner(), LOG, options).expect("init");
        let opened = Wal::<Vec<u8>, _>::open(files.clone(), directory, &owner(), options);
        let (mut wal, _) = opened.expect("open");
        for number in 0..batches {
            let term = Term(1 + number / 2);
            let command = Payload::Command(vec![number as u8; 40 * number as usize]);
            let write = Write {
                snapshot: None,
                truncate_to: Index(number),
                entries: vec![Entry { term, payload: command }],
                term,
                voted_for: Some(id(1)),
                action: AbstractAction::BumpTerm { server: id(1), term },
            };
            wal.append(&[write]).expect("append");
        }
        let segments: Vec<Vec<u8>> = (1..).map_while(|n| files.content(&path(n))).collect();
        let count = segments.len().min(3);
        let content = segments[..count].concat();
        for flags in [0, 1, 2, 5] {
            seeds.push([&[flags, count as u8 - 1], &content[..]].concat());
        }
    }
    seeds
}

/// Returns actions and states of random runs with a fixed seed.
fn texts() -> Vec<Vec<u8>> {
    let mut random = fastrand::Rng::with_seed(3);
    let mut texts = Vec::new();
    for network in NetworkKind::ALL {
        let parameters = Parameters { batch: 2, window: 2, ..Parameters::default() };
        let setup = Setup::new(3, network, parameters);
        texts.push(setup.to_string());
        let mut cluster = Cluster::new(&setup);
        let mut enabled = Vec::new();
        for step in 0..300 {
            cluster.enabled_actions(&Choices::all(), &mut enabled);
            let action = enabled.swap_remove(random.usize(..enabled.len()));
            enabled.clear();
            cluster.perform(&parameters, &action).expect("an enabled action");
            if step % 10 == 0 {
                texts.push(action.to_string());
                texts.push(cluster.to_string());
            }
        }
    }
    texts.into_iter().map(String::into_bytes).collect()
}

/// Returns each paragraph of the example files, after the one with their operators.
fn formulas() -> Vec<Vec<u8>> {
    let files = [
        include_str!("../../../models/formula/examples/safety.tla"),
        include_str!("../../../models/formula/examples/typical.tla"),
    ];
    let mut seeds = Vec::new();
    for file in files {
        let paragraphs: Vec<&str> =
            file.split("\n\n").filter(|text| text.contains(" ==")).collect();
        seeds.extend(paragraphs[1..].iter().map(|text| format!("{}\n{text}", paragraphs[0])));
    }
    seeds.into_iter().map(String::into_bytes).collect()
}

/// Returns complete elections, followed by random inputs.
fn runs() -> Vec<Vec<u8>> {
    let mut random = fastrand::Rng::with_seed(5);
    let mut seeds = Vec::new();
    for voters in 0..5 {
        let mut bytes = vec![2, 2, 5, 3, 0, 0, voters];
        // An election timeout, its write, and the votes of all other servers.
        bytes.extend([0, 5]);
        (1..7).for_each(|from| bytes.extend([9, from, 0, 0]));
        bytes.push(5);
        bytes.extend(std::iter::repeat_with(|| random.u8(..)).take(300));
        seeds.push(bytes);
    }
    seeds
}
