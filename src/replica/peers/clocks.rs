//! The cluster clock: two bounds of the true time that no minority of wrong clocks can falsify.
//!
//! A single estimate could lag and then jump forward, which would expire keys early.
//!
//! **The promise.** A key with a relative time lives at least that long after its request was sent,
//! less the difference between two right clocks.
//!
//! **The assumptions.** A majority of the voters has had right system clocks for [`MAX_AGE`]. On
//! each server, the monotonic clock or the system clock measures an interval to within 0.1 %, with
//! or without the slew that NTP has applied to both. So the first may stand still while the machine
//! is suspended, or the second may be set, and NTP may slew both at any rate.
//!
//! **The argument.**
//! 1. A peer reads its clock after this server has asked, and before the answer arrives. If that
//!    clock is right, it now shows at least the reading plus the time since the answer, and at most
//!    the reading plus the time since the question. A delay or a pause only widens this range.
//! 2. `earliest` is the greatest time that a majority has surely reached, and `latest` is the least
//!    time that a majority has surely not passed. Every majority contains a right clock. So a right
//!    clock has reached `earliest`, and a right clock has not passed `latest`. While no majority
//!    answers, the last bounds age like the range in step 1.
//! 3. A leader counts a deadline from `latest`, which it reads after the request has arrived. Every
//!    server expires keys by `earliest`. So a right clock showed at most `t` when the request was
//!    sent, and a right clock has reached `t` plus the time to live when the key expires.
//!
//! No step depends on which server leads, or on anything from before a restart. The module
//! `exchange` takes the samples.

pub(crate) mod exchange;
#[cfg(test)]
mod tests;

use quorate_core::{Configuration, ServerId};
use std::collections::BTreeMap;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// The time after its question for which an answer counts.
pub(crate) const MAX_AGE: Duration = Duration::from_secs(3);

/// A measured interval may be wrong by one part in this many, which is far more than a quartz is.
const DRIFT: u32 = 1000;

/// A reading of the two clocks of this server. The thread may have paused between them.
#[derive(Clone, Copy, Debug)]
pub struct ClockReading {
    /// The monotonic clock.
    pub monotonic: Instant,
    /// The system clock, as the time since 1970.
    pub system: Duration,
    /// How far NTP has slewed both clocks ahead, in nanoseconds. Only differences have a meaning.
    pub slew: i64,
}

impl ClockReading {
    /// Reads the clocks of the operating system.
    pub fn now() -> ClockReading {
        let system = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let monotonic = Instant::now();
        ClockReading { monotonic, system, slew: slew_at(monotonic) }
    }

    /// Returns the system clock in milliseconds since 1970.
    pub fn unix_time(self) -> u64 {
        u64::try_from(self.system.as_millis()).unwrap_or(u64::MAX)
    }

    /// Returns the time that has passed since another reading.
    fn since(self, earlier: ClockReading) -> Range {
        let monotonic = self.monotonic.saturating_duration_since(earlier.monotonic);
        let system = self.system.saturating_sub(earlier.system);
        let (low, high) = (monotonic.min(system), monotonic.max(system));
        // A slew may correct an offset, or a bad quartz. So the range has the time with and without it.
        let slew = Duration::from_nanos(self.slew.abs_diff(earlier.slew));
        let (low, high) = match self.slew > earlier.slew {
            true => (low.saturating_sub(slew), high),
            false => (low, high.saturating_add(slew)),
        };
        Range { low: low - low / DRIFT, high: high.saturating_add(high / (DRIFT - 1)) }
    }
}

/// Returns the lead of the monotonic clock over `CLOCK_MONOTONIC_RAW`, plus a constant. Linux slews
/// all other clocks, and chrony lets it do so by up to one twelfth.
#[cfg(target_os = "linux")]
fn slew_at(monotonic: Instant) -> i64 {
    use quorate_runtime::sync::OnceLock;
    use rustix::time::{ClockId, clock_gettime};
    static ORIGIN: OnceLock<Instant> = OnceLock::new();
    let raw = Duration::try_from(clock_gettime(ClockId::MonotonicRaw)).unwrap_or_default();
    // Another thread may have set the origin after this one has read its clock.
    let origin = *ORIGIN.get_or_init(|| monotonic);
    let [ahead, behind] =
        [monotonic - origin, origin - monotonic + raw].map(|time| time.as_nanos() as i64);
    ahead - behind
}

/// On macOS, the monotonic clock is not slewed.
#[cfg(not(target_os = "linux"))]
fn slew_at(_: Instant) -> i64 {
    0
}

/// The bounds of the true time, in milliseconds since 1970.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClockBounds {
    /// A time that a right clock has reached.
    pub earliest: u64,
    /// A time that a right clock has not passed.
    pub latest: u64,
}

impl ClockBounds {
    /// The bounds before a majority has answered.
    pub const UNKNOWN: ClockBounds = ClockBounds { earliest: 0, latest: u64::MAX };

    /// Returns the distance between the bounds.
    pub fn width(self) -> Duration {
        Duration::from_millis(self.latest.saturating_sub(self.earliest))
    }
}

/// The least and the greatest possible value of a time.
#[derive(Clone, Copy)]
struct Range {
    low: Duration,
    high: Duration,
}

/// What a clock has shown at some moment between two readings of this server.
#[derive(Clone, Copy)]
struct Sample {
    asked: ClockReading,
    shown: Range,
    answered: ClockReading,
}

impl Sample {
    fn is_recent(&self, now: ClockReading) -> bool {
        now.since(self.asked).high < MAX_AGE
    }

    /// Returns what the clock shows now: step 1.
    fn at(&self, now: ClockReading) -> Range {
        Range {
            low: self.shown.low.saturating_add(now.since(self.answered).low),
            high: self.shown.high.saturating_add(now.since(self.asked).high),
        }
    }
}

/// The clocks of a cluster, as one server knows them.
pub(crate) struct Clocks {
    me: ServerId,
    configuration: Option<Configuration>,
    /// The last answer of each peer.
    samples: BTreeMap<ServerId, Sample>,
    /// The bounds when a majority had last answered.
    last_bounds: Option<Sample>,
}

impl Clocks {
    pub(crate) fn new(me: ServerId) -> Clocks {
        Clocks { me, configuration: None, samples: BTreeMap::new(), last_bounds: None }
    }

    /// Sets the voters. The answers of learners are kept too, so they count from their promotion.
    pub(crate) fn follow(&mut self, configuration: Configuration) {
        self.configuration = Some(configuration);
    }

    /// Notes that the clock of a peer has shown this time since 1970 between `asked` and `now`.
    pub(crate) fn note(
        &mut self,
        peer: ServerId,
        asked: ClockReading,
        time: Duration,
        now: ClockReading,
    ) {
        let shown = Range { low: time, high: time };
        self.samples.insert(peer, Sample { asked, shown, answered: now });
        self.samples.retain(|_, sample| sample.is_recent(now));
        if let Some(shown) = self.of_majority(now) {
            self.last_bounds = Some(Sample { asked: now, shown, answered: now });
        }
    }

    /// Returns the bounds, rounded outwards. `latest` holds for all moments before `now` was read,
    /// and `earliest` for all moments after this call.
    pub(crate) fn bounds(&self, now: ClockReading) -> ClockBounds {
        let range = self.of_majority(now).or_else(|| Some(self.last_bounds?.at(now)));
        range.map_or(ClockBounds::UNKNOWN, |Range { low, high }| ClockBounds {
            earliest: u64::try_from(low.as_millis()).unwrap_or(u64::MAX),
            latest: u64::try_from(high.as_nanos().div_ceil(1_000_000)).unwrap_or(u64::MAX),
        })
    }

    /// Returns how far the clock of each recently heard peer is at least ahead, in milliseconds.
    pub(crate) fn offsets(&self, now: ClockReading) -> Vec<(ServerId, i64)> {
        let signed = |time: Duration| i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
        let recent = self.samples.iter().filter(|(_, sample)| sample.is_recent(now));
        recent.map(|(id, sample)| (*id, signed(sample.at(now).low) - signed(now.system))).collect()
    }

    /// Returns the bounds if a majority has answered recently: step 2.
    fn of_majority(&self, now: ClockReading) -> Option<Range> {
        let configuration = self.configuration?;
        let recent = self.samples.iter().filter(|(_, sample)| sample.is_recent(now));
        let own = (self.me, Range { low: now.system, high: now.system });
        let clocks: Vec<_> =
            recent.map(|(id, sample)| (*id, sample.at(now))).chain([own]).collect();
        let most = |holds: &dyn Fn(Range) -> bool| {
            configuration
                .has_majority(|voter| clocks.iter().any(|&(id, clock)| id == voter && holds(clock)))
        };
        let lows = clocks.iter().map(|(_, clock)| clock.low);
        let highs = clocks.iter().map(|(_, clock)| clock.high);
        let low = lows.filter(|&time| most(&|clock| clock.low >= time)).max()?;
        let high = highs.filter(|&time| most(&|clock| clock.high <= time)).min()?;
        Some(Range { low, high })
    }
}
