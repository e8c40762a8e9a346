//! The cluster clock before cluster version 3: one time, from the clocks that peers announce.
//!
//! An announcement may arrive late, so this time may lag and then jump, which ends keys early. The
//! offsets in the metrics come from here at every version, because they cover older peers too.
//!
//! Each server sends its clock at the beginning of a connection, and then with each check. So a
//! leader knows the clocks of the majority that has elected it. A sample ages by the monotonic
//! clock of its receiver. The cluster clock is the time that a majority of the voters has reached:
//! with an odd number of them, the median.
//!
//! A silent voter counts with the last result. Two servers of three can therefore still tell which
//! of them is wrong. Without such a result, the lower clock counts, unless the cluster has been
//! past it and is nearer to the higher one.

use quorate_core::{ServerId, ServerSet};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// The age at which a sample no longer counts, except as a limit while no majority is known.
const MAX_AGE: Duration = Duration::from_secs(3);

/// The longest delay of a sample that is not mistaken for a clock that was set back.
const MAX_DELAY: Duration = Duration::from_secs(2);

/// The distance by which a server's own clock may be ahead of the others. Samples are late by the
/// latency of the network, so within this distance the own clock is the more exact one.
const TOLERANCE: Duration = Duration::from_millis(50);

/// The reading of a clock.
#[derive(Clone, Copy)]
struct Sample {
    taken: Instant,
    /// The time since 1970.
    time: Duration,
}

impl Sample {
    fn age(self, now: Instant) -> Duration {
        now.saturating_duration_since(self.taken)
    }

    /// Returns what the clock shows now. Another thread may have taken the sample after `now`.
    fn at(self, now: Instant) -> Duration {
        let lead = self.taken.saturating_duration_since(now);
        self.time.saturating_add(self.age(now)).saturating_sub(lead)
    }
}

/// The clocks of a cluster, as one server knows them.
#[derive(Default)]
pub(crate) struct AnnouncedClocks {
    pub(crate) voters: Option<ServerSet>,
    /// The clocks that have arrived in this turn of the event loop.
    pub(crate) arrived: Vec<(ServerId, u64)>,
    samples: BTreeMap<ServerId, Sample>,
    /// The last result that no unknown clock could have changed much.
    agreed: Option<Sample>,
}

impl AnnouncedClocks {
    /// Dates the clocks that have arrived by the end of their turn. By its beginning, they would be
    /// ahead if the thread has paused in between.
    pub(crate) fn end_turn(&mut self, now: impl Fn() -> Instant) {
        for (peer, time) in std::mem::take(&mut self.arrived) {
            self.note(peer, time, now());
        }
    }

    /// Notes the clock of a peer, in milliseconds since 1970.
    fn note(&mut self, peer: ServerId, time: u64, now: Instant) {
        let is_voter = |id| self.voters.is_some_and(|voters| voters.contains(id));
        self.samples.retain(|&id, sample| is_voter(id) || sample.age(now) < MAX_AGE);
        let time = Duration::from_millis(time);
        // Of the recent samples, the one with the least delay is the best.
        let is_better = |known: &Sample| {
            let delay = known.at(now).checked_sub(time);
            known.age(now) < MAX_DELAY && delay.is_some_and(|delay| delay < MAX_DELAY)
        };
        if !self.samples.get(&peer).is_some_and(is_better) {
            self.samples.insert(peer, Sample { taken: now, time });
        }
    }

    /// Returns how far the clock of each recently heard peer is ahead of `own`, in milliseconds.
    pub(crate) fn offsets(&self, own: u64, now: Instant) -> Vec<(ServerId, i64)> {
        let signed = |time: u128| i64::try_from(time).unwrap_or(i64::MAX);
        let recent = self.samples.iter().filter(|(_, sample)| sample.age(now) < MAX_AGE);
        let offset = |sample: &Sample| signed(sample.at(now).as_millis()) - signed(own.into());
        recent.map(|(peer, sample)| (*peer, offset(sample))).collect()
    }

    /// Returns the cluster clock, given that of the server `me`, and a time that the cluster has
    /// `reached` before. All are in milliseconds since 1970.
    pub(crate) fn time(&mut self, me: ServerId, own: u64, reached: u64, now: Instant) -> u64 {
        let Some(voters) = self.voters else { return own };
        let [own, reached] = [own, reached].map(Duration::from_millis);
        let last_of = |voter| self.samples.get(&voter).map(|sample| sample.at(now));
        let lowest = voters.iter().filter_map(last_of).fold(own, Duration::min);
        let clock_of = |voter| {
            let sample = self.samples.get(&voter).filter(|sample| sample.age(now) < MAX_AGE);
            let sample = sample.copied().or(self.agreed);
            if voter == me { Some(own) } else { sample.map(|sample| sample.at(now)) }
        };
        let mut known: Vec<Duration> = voters.iter().filter_map(clock_of).collect();
        known.sort_unstable_by(|one, other| other.cmp(one));
        // The unknown clocks could move the result between these two.
        let (middle, unknown) = (voters.len() / 2, voters.len() - known.len());
        let bounds =
            known.get(middle).zip(middle.checked_sub(unknown).and_then(|at| known.get(at)));
        let time = match bounds {
            Some((&time, &high)) if high - time < MAX_DELAY => {
                self.agreed.insert(Sample { taken: now, time }).time
            }
            Some((&low, &high)) if low + MAX_DELAY.max((high - low) / 2) < reached => high,
            // A time that is ahead cannot be taken back.
            Some((&low, _)) => low,
            None => lowest,
        };
        let is_own_better = own.checked_sub(time).is_some_and(|lead| lead <= TOLERANCE);
        u64::try_from(if is_own_better { own } else { time }.as_millis()).unwrap_or(u64::MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: u64 = 1 << 40;
    const YEAR: u64 = 365 * 86_400_000;

    fn id(number: usize) -> ServerId {
        ServerId::new(number as u32 + 1).unwrap()
    }

    /// Returns the clocks that the first server knows.
    fn clocks(times: &[u64], now: Instant) -> AnnouncedClocks {
        let voters = Some((0..times.len()).map(id).collect());
        let mut clocks = AnnouncedClocks { voters, ..AnnouncedClocks::default() };
        (1..times.len()).for_each(|peer| clocks.note(id(peer), times[peer], now));
        clocks
    }

    #[test]
    fn no_minority_of_wrong_clocks_has_an_effect() {
        let now = Instant::now();
        for servers in 1..=7 {
            for choice in 0..3_usize.pow(servers) {
                let time = |place| [NOW, NOW + YEAR, NOW - YEAR][choice / 3_usize.pow(place) % 3];
                let times: Vec<u64> = (0..servers).map(time).collect();
                if 2 * times.iter().filter(|time| **time == NOW).count() > times.len() {
                    assert_eq!(clocks(&times, now).time(id(0), times[0], 0, now), NOW, "{times:?}");
                }
            }
        }
    }

    #[test]
    fn a_silent_voter_counts_with_the_last_result() {
        let start = Instant::now();
        for wrong in [NOW + YEAR, NOW - YEAR] {
            let mut clocks = clocks(&[NOW; 3], start);
            clocks.time(id(0), NOW, 0, start);
            for step in 1..10_000 {
                let (now, passed) = (start + Duration::from_micros(700 * step), 7 * step / 10);
                clocks.note(id(1), NOW + passed, now);
                let time = clocks.time(id(0), wrong + passed, 0, now);
                assert!(time.abs_diff(NOW + passed) <= 1, "{time} after {passed} ms");
            }
        }
    }

    #[test]
    fn the_past_decides_between_two_clocks_if_the_third_is_unknown() {
        let now = Instant::now();
        for wrong in [NOW + YEAR, NOW - YEAR] {
            for [own, other] in [[wrong, NOW], [NOW, wrong]] {
                let mut clocks = clocks(&[own, other], now);
                clocks.voters = Some((0..3).map(id).collect());
                assert_eq!(clocks.time(id(0), own, 0, now), own.min(other));
                assert_eq!(clocks.time(id(0), own, NOW - 60_000, now), NOW);
                assert_eq!(clocks.time(id(0), own, NOW + 3000, now), NOW, "the store is ahead");
            }
        }
    }

    #[test]
    fn a_fast_clock_does_not_count_when_all_samples_are_old() {
        let start = Instant::now();
        let mut clocks = clocks(&[NOW + YEAR, NOW], start);
        clocks.voters = Some((0..3).map(id).collect());
        let now = start + Duration::from_secs(5);
        clocks.note(id(3), NOW + YEAR, now);
        assert_eq!(clocks.time(id(0), NOW + YEAR + 5000, NOW, now), NOW + 5000);
    }

    #[test]
    fn offsets_are_those_of_recent_samples() {
        let now = Instant::now();
        let clocks = clocks(&[NOW, NOW + 70, NOW - 5], now);
        let later = now + Duration::from_secs(1);
        assert_eq!(clocks.offsets(NOW + 1000, later), [(id(1), 70), (id(2), -5)]);
        assert_eq!(clocks.offsets(NOW, now + MAX_AGE), []);
    }

    #[test]
    fn a_learner_has_no_say() {
        let now = Instant::now();
        let mut clocks = clocks(&[NOW, NOW, NOW + YEAR], now);
        clocks.note(id(3), NOW + YEAR, now);
        clocks.note(id(4), NOW + YEAR, now);
        assert_eq!(clocks.time(id(0), NOW, 0, now), NOW);
    }

    #[test]
    fn delays_do_not_hold_the_clock_back_but_a_correction_does() {
        let start = Instant::now();
        let mut clocks = clocks(&[NOW, NOW - 3, NOW - 5], start);
        assert_eq!(clocks.time(id(0), NOW, 0, start), NOW);
        let now = start + Duration::from_secs(1);
        [1, 2].map(id).into_iter().for_each(|peer| clocks.note(peer, NOW + 500, now));
        assert_eq!(clocks.time(id(0), NOW + 1000, 0, now), NOW + 1000);
        [1, 2].map(id).into_iter().for_each(|peer| clocks.note(peer, NOW - YEAR, now));
        assert_eq!(clocks.time(id(0), NOW + 1000, 0, now), NOW - YEAR);
    }
}
