//! Tests the bounds with manual clocks. All times are in milliseconds.

use super::{ClockBounds, ClockReading, Clocks};
use quorate_core::{Configuration, ServerId};
use std::time::{Duration, Instant};

const NOW: u64 = 1 << 40;
const YEAR: u64 = 365 * 86_400_000;

fn id(place: usize) -> ServerId {
    ServerId::new(place as u32 + 1).unwrap()
}

fn voters(count: usize) -> Configuration {
    Configuration::new((0..count).map(id).collect()).unwrap()
}

/// Returns the reading after the two clocks have moved by these times.
fn after(start: ClockReading, monotonic: u64, system: i64) -> ClockReading {
    ClockReading {
        monotonic: start.monotonic + Duration::from_millis(monotonic),
        system: Duration::from_millis(start.unix_time().saturating_add_signed(system)),
        ..start
    }
}

/// Returns what the first of `count` voters knows if the first servers show these times.
fn known(count: usize, times: &[u64]) -> (Clocks, ClockReading) {
    let now = ClockReading {
        monotonic: Instant::now(),
        system: Duration::from_millis(times[0]),
        slew: 0,
    };
    let mut clocks = Clocks::new(id(0));
    clocks.follow(voters(count));
    for (peer, time) in times.iter().enumerate().skip(1) {
        clocks.note(id(peer), now, Duration::from_millis(*time), now);
    }
    (clocks, now)
}

fn exactly(time: u64) -> ClockBounds {
    ClockBounds { earliest: time, latest: time }
}

fn contains(bounds: ClockBounds, time: u64) -> bool {
    bounds != ClockBounds::UNKNOWN && (bounds.earliest..=bounds.latest).contains(&time)
}

#[test]
fn no_minority_of_wrong_clocks_falsifies_the_bounds_whoever_is_absent() {
    for count in 1..=6 {
        for choice in 0..3_usize.pow(count) {
            let time = |place| [NOW, NOW + YEAR, NOW - YEAR][choice / 3_usize.pow(place) % 3];
            let times: Vec<u64> = (0..count).map(time).collect();
            let are_most_right =
                |some: &[u64]| 2 * some.iter().filter(|time| **time == NOW).count() > times.len();
            for present in (1..=times.len()).filter(|_| are_most_right(&times)) {
                let (clocks, now) = known(times.len(), &times[..present]);
                let bounds = clocks.bounds(now);
                assert_eq!(contains(bounds, NOW), 2 * present > times.len(), "{times:?}");
                assert_eq!(bounds == ClockBounds::UNKNOWN, 2 * present <= times.len());
                assert!(bounds == exactly(NOW) || !are_most_right(&times[..present]));
            }
        }
    }
}

#[test]
fn two_clocks_a_year_apart_are_the_bounds_while_the_third_is_absent() {
    for wrong in [NOW + YEAR, NOW - YEAR] {
        for [own, other] in [[wrong, NOW], [NOW, wrong]] {
            let (mut clocks, start) = known(3, &[own, other, NOW]);
            let now = after(start, 3000, 3000);
            clocks.note(id(1), now, Duration::from_millis(other + 3000), now);
            let (earliest, latest) = (NOW.min(wrong) + 3000, NOW.max(wrong) + 3000);
            assert_eq!(clocks.bounds(now), ClockBounds { earliest, latest });
            clocks.note(id(2), now, Duration::from_millis(NOW + 3000), now);
            assert_eq!(clocks.bounds(now), exactly(NOW + 3000));
        }
    }
}

#[test]
fn a_delay_of_the_question_or_the_answer_only_widens_the_bounds() {
    for own in [NOW, NOW + YEAR, NOW - YEAR] {
        for (question, answer) in [(0, 400), (400, 0), (900, 900), (0, 60_000), (60_000, 0)] {
            let ((mut clocks, asked), trip) = (known(3, &[own, NOW, NOW]), question + answer);
            let now = after(asked, trip, trip as i64);
            for peer in [1, 2] {
                clocks.note(id(peer), asked, Duration::from_millis(NOW + question), now);
            }
            let bounds = clocks.bounds(now);
            assert!(contains(bounds, NOW + trip), "{bounds:?}");
            assert!(bounds.width() <= Duration::from_millis(trip.min(1800) + 2), "{bounds:?}");
            // Another thread has read its clocks before the round trip.
            let bounds = clocks.bounds(asked);
            assert!(bounds.earliest <= NOW + trip && bounds.latest >= NOW, "{bounds:?}");
        }
    }
}

#[test]
fn one_of_the_own_clocks_may_stand_still_or_be_set() {
    let (clocks, start) = known(3, &[NOW; 3]);
    for passed in [400, 60_000] {
        let suspended = after(start, 0, passed as i64);
        let set = [-(YEAR as i64), 0, 900, YEAR as i64].map(|step| after(start, passed, step));
        for now in set.into_iter().chain([suspended]) {
            assert!(contains(clocks.bounds(now), NOW + passed), "{now:?}");
        }
    }
}

#[test]
fn any_slew_of_the_own_clocks_only_widens_the_bounds() {
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..1000 {
        let (clocks, start) = known(3, &[NOW + 3000, NOW, NOW]);
        let (awake, suspended) = (random.u64(..2000), random.u64(..2) * random.u64(..900));
        let slew = random.i64(-100..=100) * awake as i64 / 1000;
        let monotonic = awake.saturating_add_signed(slew);
        let moved = after(start, monotonic, (monotonic + suspended) as i64);
        let bounds = clocks.bounds(ClockReading { slew: slew * 1_000_000, ..moved });
        assert!(contains(bounds, NOW + awake + suspended), "{awake} {suspended} {slew}");
        assert!(bounds.width().as_millis() as u64 <= slew.unsigned_abs() + suspended + 8);
    }
}

#[test]
fn a_learner_counts_from_its_promotion() {
    let (mut clocks, now) = known(1, &[NOW, NOW + 70, NOW + 70]);
    assert_eq!(clocks.bounds(now), exactly(NOW));
    clocks.follow(voters(1).joint(voters(3).voters()).unwrap());
    assert_eq!(clocks.bounds(now), ClockBounds { earliest: NOW, latest: NOW + 70 });
    clocks.follow(voters(3));
    assert_eq!(clocks.bounds(now), exactly(NOW + 70));
}
