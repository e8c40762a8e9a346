//! Each encoding of the core's values returns the value that went in, and accepts only valid ones.
//!
//! The encoding of recordings is private, so `models/audit/recording/tests.rs` tests it.

#[cfg(feature = "servers")]
#[allow(dead_code, unreachable_pub, reason = "the tests only encode and decode")]
#[path = "../../src/replica/peers/message.rs"]
mod message;
#[cfg(feature = "servers")]
#[allow(dead_code, reason = "the module `message` needs it")]
#[path = "../../src/replica/peers/rewrite.rs"]
mod rewrite;
#[cfg(feature = "servers")]
mod server;
mod values;

use fastrand::Rng;
use quorate_cluster::notation::Notation;
use quorate_core::{Addresses, Configuration, Founders, LogId, Member, ServerId, ServerSet, State};
// The module `message` resolves these names in its own crate.
#[cfg(feature = "servers")]
use quorate_peers::{handshake, net};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::collections::BTreeSet;
use values::server;

fn for_seeds(count: u64, mut test: impl FnMut(&mut Rng)) {
    (0..count).for_each(|seed| test(&mut Rng::with_seed(seed)));
}

/// Encodes a value with postcard and as JSON, and decodes both.
fn decoded<T: DeserializeOwned>(value: &impl Serialize) -> [Option<T>; 2] {
    let bytes = postcard::to_allocvec(value).expect("encoded");
    let text = serde_json::to_string(value).expect("encoded");
    [postcard::from_bytes(&bytes).ok(), serde_json::from_str(&text).ok()]
}

#[test]
fn serde_returns_states_and_messages() {
    for_seeds(200, |random| {
        let (log, first) = (values::log(random), values::configuration(random));
        let term = log.last_position().term;
        let state = State::recover(server(1), first, term, Some(server(2)), log);
        let value = (state, values::envelopes(random));
        assert_eq!([Some(value.clone()), Some(value.clone())], decoded(&value));
    });
}

#[test]
fn notation_returns_configurations() {
    for_seeds(200, |random| {
        let configuration = values::configuration(random);
        let read = Configuration::from_notation(&configuration.to_notation());
        assert_eq!(read.ok(), Some(configuration));
    });
}

/// Compares the decoders with the definition. A round trip alone would miss an encoder and a decoder
/// that both swap two sets.
#[test]
fn only_valid_sets_and_configurations_are_decoded() {
    let numbers = |set: ServerSet| set.iter().map(ServerId::get).collect::<Vec<u32>>();
    let (mut joint_with_learners, mut refused) = (0, 0);
    for_seeds(3000, |random| {
        let lists = [(); 3].map(|()| {
            let mut list: Vec<u32> = (1..=9).collect();
            random.shuffle(&mut list);
            list.truncate(random.usize(..=9));
            list.extend((random.u8(..8) == 0).then(|| random.u32(..3)));
            list
        });
        let set = |list: &Vec<u32>| list.iter().copied().collect::<BTreeSet<u32>>();
        let is_set = |list: &Vec<u32>| {
            set(list).len() == list.len() && list.len() <= 8 && !list.contains(&0)
        };
        let [voters, outgoing, learners] = lists.each_ref().map(set);
        let learners = &(&learners - &voters) - &outgoing;
        let is_valid = lists.iter().all(is_set)
            && (1..=7).contains(&voters.len())
            && outgoing.len() <= 7
            && voters.union(&outgoing).count() + learners.len() <= 8;
        joint_with_learners += u32::from(is_valid && !outgoing.is_empty() && !learners.is_empty());
        refused += u32::from(!is_valid);
        let sorted: [Vec<u32>; 3] = [voters, outgoing, learners].map(Vec::from_iter);
        for read in decoded::<ServerSet>(&lists[0]) {
            assert_eq!(read.map(numbers).as_ref(), is_set(&lists[0]).then_some(&sorted[0]));
        }
        for read in decoded::<Configuration>(&lists) {
            let sets =
                read.map(|read| [read.voters(), read.outgoing(), read.learners()].map(numbers));
            assert_eq!(sets.as_ref(), is_valid.then_some(&sorted), "{lists:?}");
        }
    });
    assert!(joint_with_learners > 100 && refused > 100, "{joint_with_learners} and {refused}");
}

#[test]
fn only_distinct_initial_members_are_decoded() {
    let member = |&(id, log): &(u32, u128)| Member {
        id: server(id),
        log: LogId(log),
        addresses: Addresses::default(),
    };
    let read = |list: &[(u32, u128)]| decoded::<Founders>(&Vec::from_iter(list.iter().map(member)));
    for founders in read(&[(2, 5), (1, 6)]) {
        assert_eq!(founders.expect("valid").members(), [member(&(1, 6)), member(&(2, 5))]);
    }
    for invalid in [&[][..], &[(1, 5), (1, 6)], &[(1, 5), (2, 5)]] {
        assert_eq!(read(invalid), [None, None], "{invalid:?}");
    }
}
