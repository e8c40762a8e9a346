//! The write-ahead logs of a release: their records, the state that they restore, and the
//! address histories beside them.

use crate::HARNESS;
use crate::facts;
use crate::observe::Run;
use crate::release::Release;
use quorate_core::{Index, Member, ServerId, ServerSet};
use quorate_replica::address_history::AddressHistory;
use quorate_server::LogCommand;
use quorate_wal::{Options, Owner, RealFiles, Recovered, Wal};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

/// The indentation of records in the output of `quorate log`.
const RECORD: &str = "             ";

#[test]
fn logs_have_the_same_records() {
    for release in Release::all() {
        let files = release.unpack(HARNESS.directory(&release.scratch("records")));
        for name in release.names_in("content/entries") {
            let data = name.trim_end_matches(".txt").replace('-', "/");
            let printed = Run::output_of(&files, &format!("log {data}"));
            let records: Vec<&str> =
                printed.lines().filter(|line| line.starts_with(RECORD)).collect();
            let recorded = release.text(&format!("content/entries/{name}"));
            for (number, (today, recorded)) in (1..).zip(records.iter().zip(recorded.lines())) {
                assert_eq!(*today, recorded, "line {number} of {name}");
            }
            assert_eq!(records.len(), recorded.lines().count(), "the lines of {name}");
        }
    }
}

#[test]
fn logs_restore_term_vote_entries_and_membership() {
    for release in Release::all() {
        let files = release.unpack(HARNESS.directory(&release.scratch("recovery")));
        release.list("content/logs.txt").must_hold(|section| {
            let (server, data) = section.request.split_once(' ').expect("an id and a directory");
            let recovered = recover(&files.join(data), server.parse().expect("an id"));
            assert!(recovered.is_started, "{data}");
            assert_eq!(recovered.notes.trimmed, None, "{data}");
            facts::of_json(&state(&recovered))
        });
    }
}

/// The copied server has the lines `replaced` and `seed`, which only changed settings cause.
#[test]
fn address_histories_keep_every_line() {
    for release in Release::with("files/copied/peers") {
        let files = release.unpack(HARNESS.directory(&release.scratch("addresses")));
        let mut kinds = BTreeSet::new();
        for data in ["cluster/n1", "cluster/n4", "copied"] {
            let directory = files.join(data);
            let history = AddressHistory::read(&RealFiles, &directory).expect(data);
            history.write(&RealFiles, &directory).expect(data);
            let today = fs::read_to_string(directory.join("peers")).expect(data);
            // The first line has the version, which may rise.
            for line in release.text(&format!("files/{data}/peers")).lines().skip(1) {
                assert!(today.lines().any(|kept| kept == line), "{data}: {line}");
                kinds.extend(line.split(' ').next().map(String::from));
            }
        }
        assert!(["peer", "join", "replaced", "seed"].iter().all(|kind| kinds.contains(*kind)));
    }
}

/// Opens the log in the data directory of a server.
pub(crate) fn recover(data: &Path, server: u32) -> Recovered<LogCommand> {
    let owner = Owner { cluster: "test".into(), server: ServerId::new(server).expect("not zero") };
    let opened = Wal::open(RealFiles, data, &owner, Options::default());
    opened.unwrap_or_else(|error| panic!("{error}")).1
}

/// Returns the state in a log, with the field names of `/status`.
fn state(recovered: &Recovered<LogCommand>) -> Value {
    let Recovered { log, term, voted_for, founders, .. } = recovered;
    let initial = founders.as_ref().expect("initial members").membership().expect("valid");
    let (index, membership) = log.memberships().next_back().unwrap_or((Index::ZERO, &initial));
    let configuration = &membership.configuration;
    let names = |servers: ServerSet| servers.iter().map(|id| id.to_string()).collect::<Vec<_>>();
    let server = |id: ServerId| {
        let Member { addresses, .. } = membership.member(id).expect("each server has addresses");
        json!({
            "server": id.to_string(),
            "peers": addresses.peers,
            "clients": addresses.clients,
            "http": addresses.http,
        })
    };
    let terms = log.indexed_entries().map(|(_, entry)| entry.term.0.to_string());
    let snapshot = log.snapshot().last;
    json!({
        "term": term.0,
        "vote": voted_for.map(|candidate| candidate.to_string()),
        "last_index": log.last_index().0,
        "terms": terms.collect::<Vec<_>>().join(" "),
        "snapshot": { "last_index": snapshot.index.0, "last_term": snapshot.term.0 },
        "cluster": {
            "index": index.0,
            "version": membership.version,
            "voters": names(configuration.voters()),
            "outgoing": names(configuration.outgoing()),
            "learners": names(configuration.learners()),
            "servers": configuration.members().iter().map(server).collect::<Vec<_>>(),
        },
    })
}
