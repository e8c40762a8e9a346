//! The addresses that each change of the settings replaces.

use super::own_address::{Lookup, look_up};
use super::{AddressHistory, Start};
use quorate_core::{Member, ServerId};
use quorate_peers::testing::member;
use quorate_wal::Files;
use quorate_wal::testing::SimulatedFiles;
use std::path::Path;

/// Parses the words of the form `2=b`.
fn servers(line: &str) -> Vec<(ServerId, String)> {
    let server = |word: &str| {
        let (id, address) = word.split_once('=')?;
        Some((ServerId::new(id.parse().ok()?)?, address.to_owned()))
    };
    line.split(' ').filter_map(server).collect()
}

/// Starts n1 with each line of settings, whose first word is its own address. In its log, n2 has
/// moved, and n4 has replaced n3.
fn history(starts: &[&str]) -> AddressHistory {
    history_with_log(&["1=a 2=old 3=c", "1=a 2=b 4=d"], starts)
}

/// Does the same with other memberships in the log.
fn history_with_log(log: &[&str], starts: &[&str]) -> AddressHistory {
    let at = |(id, address)| {
        let mut member: Member = member(id);
        member.addresses.peers = address;
        member
    };
    let members = |line: &&str| Vec::from_iter(servers(line).into_iter().map(at));
    let log = Vec::from_iter(log.iter().map(members));
    let memberships = Vec::from_iter(log.iter().map(Vec::as_slice));
    starts.iter().fold(AddressHistory::default(), |history, line| {
        let is_own = &|address: &str| line.split(' ').next() == Some(address);
        let (peers, join) = (&servers(line), line.split_once("join=").map(|(_, join)| join));
        history.after(&Start { id: log[0][0].id, peers, join, is_own }, &memberships)
    })
}

#[test]
fn only_changed_settings_replace_addresses() {
    let all = "1=a 2=b 2=old 3=c 4=d";
    let cases: &[(&[&str], &str, Option<&str>)] = &[
        // Upgrades, restarts and moves keep their fallbacks.
        (&["a 2=name 3=name"], "", None),
        (&["x 2=old 3=c"], "", None),
        (&["a 2=name", "x", "x 2=name"], "", None),
        (&["x join=c"], "", None),
        // Some peers have moved.
        (&["a 2=old 3=c", "a 2=y 3=c"], "2=b 2=old", None),
        (&["a 2=old", "x 2=b"], "2=old", None),
        (&["a 2=b 4=d", "x 2=y 4=d"], "2=b 2=old", None),
        (&["a 2=b", "a 2=typo", "a 2=b"], "2=old 2=typo", None),
        // Copies, with and without a history, and their restarts.
        (&["a 2=old 3=c", "x 2=y 3=z", "x 2=y 3=z", "x"], all, None),
        (&["a 2=old 3=c", "x 2=y 3=c"], "1=a 2=b 2=old 4=d", None),
        (&["x 2=y join=balancer"], all, None),
        (&["a join=balancer", "x 2=y join=balancer"], all, None),
        (&["a join=b", "x join=y", "x join=y"], all, Some("y")),
        (&["x join=y"], all, Some("y")),
        // The own name has led elsewhere only at first.
        (&["a 2=b", "x join=y", "a join=y"], "2=old 3=c", None),
        (&["a 2=b", "x 2=y", "a 2=y"], "2=b 2=old 3=c", None),
    ];
    for (starts, replaced, seed) in cases {
        let found = history(starts).overrides;
        assert_eq!(Vec::from_iter(found.replaced), servers(replaced), "{starts:?}");
        assert_eq!(found.seed.as_deref(), *seed, "{starts:?}");
    }
}

#[test]
fn a_removal_is_no_move() {
    // n1 has moved from `old` to `a`, and none of the peers in its settings is left.
    let log = ["1=old 2=b 3=c", "1=a 4=d 5=e", "4=d 5=e"];
    let cases: &[(&[&str], bool)] = &[
        (&["a 2=c 3=b", "a 2=b 3=c"], true),
        (&["a 2=name 3=name"], true),
        (&["a join=b", "a join=y"], true),
        // The own name has led elsewhere only at first.
        (&["a 2=b", "x 2=y", "a 2=y"], true),
        // Copies.
        (&["a 2=b", "x 2=y"], false),
        (&["a 2=b", "old 2=y"], false),
    ];
    for (starts, keeps_addresses) in cases {
        let replaced = history_with_log(&log, starts).overrides.replaced;
        for address in servers("1=a 4=d 5=e") {
            assert_eq!(!replaced.contains(&address), *keeps_addresses, "{starts:?}");
        }
    }
}

#[test]
fn the_file_keeps_the_history_and_no_part_of_it_opens() {
    let (files, directory) = (SimulatedFiles::for_long_runs(), Path::new("/data"));
    files.create_directory(directory).expect("created");
    let read = || AddressHistory::read(&files, directory).map_err(|error| error.to_string());
    assert_eq!(read(), Ok(AddressHistory::default()));
    let written = history(&["a 2=b", "x join=y"]);
    written.write(&files, directory).expect("written");
    assert_eq!(read(), Ok(written));
    let path = directory.join("peers");
    let whole = files.read(&path).expect("a file");
    for length in 0..whole.len() - 1 {
        files.set_content(&path, &whole[..length]);
        assert!(read().expect_err("truncated").contains("delete this file"));
    }
}

#[test]
fn an_own_address_has_the_port_and_a_host_of_the_listener() {
    let lookup = |address, listener: &str| look_up(address, listener.parse().expect("valid"));
    assert_eq!(lookup("no port", "0.0.0.0:7"), Lookup::Failed);

    let is_own = |address, listener| lookup(address, listener) == Lookup::Here;
    assert!(is_own("localhost:7", "127.0.0.1:7") && is_own("127.0.0.1:7", "0.0.0.0:7"));
    assert!(!is_own("127.0.0.1:8", "0.0.0.0:7") && !is_own("127.0.0.1:7", "127.0.0.2:7"));
    assert!(!is_own("0.0.0.0:7", "0.0.0.0:7") && !is_own("", "0.0.0.0:7"));
}
