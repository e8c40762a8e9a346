//! Runs all targets with their seeds and with random mutations of them.

use quorate_fuzz::{TARGETS, seeds};

/// The number of changed inputs for each seed.
const CHANGES: usize = 300;

/// Returns a seed in which some bytes are changed, removed or repeated.
fn changed(seed: &[u8], random: &mut fastrand::Rng) -> Vec<u8> {
    let mut bytes = seed.to_vec();
    for _ in 0..random.usize(1..5) {
        let (one, two) = (random.usize(..=bytes.len()), random.usize(..=bytes.len()));
        let range = one.min(two)..one.max(two).min(one.min(two) + 16);
        match random.u8(..4) {
            0 => drop(bytes.drain(range)),
            1 => {
                let again = bytes[range.clone()].to_vec();
                bytes.splice(range.start..range.start, again);
            }
            _ if one < bytes.len() => bytes[one] = random.u8(..),
            _ => bytes.push(random.u8(..)),
        }
    }
    bytes
}

#[test]
#[ignore = "takes long; run cargo xtask test seeds"]
fn targets_accept_seeds_and_random_changes() {
    for (name, target) in TARGETS {
        let seeds = seeds::of(name);
        assert!(seeds.len() >= 5, "{name}");
        let mut random = fastrand::Rng::with_seed(1);
        for seed in seeds {
            target(&seed);
            (0..CHANGES).for_each(|_| target(&changed(&seed, &mut random)));
        }
    }
}

#[test]
fn targets_accept_an_empty_input() {
    TARGETS.iter().for_each(|(_, target)| target(&[]));
}
