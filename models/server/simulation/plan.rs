//! The plan of a run: the cluster, its workload and its faults.
//!
//! The plan is derived from the seed, except for what the user overrides. Each seed has its own
//! rates, and leaves out some kinds of faults. Runs that differ in this way find more bugs than
//! uniform runs do (swarm testing) \[Groce12\].

pub(crate) mod changes;
mod failovers;
pub(crate) mod thresholds;

use crate::random::between;
use crate::time::{MILLISECOND, SECOND, Span, Time};
use changes::Change;
use std::fmt;
use std::ops::Range;
use std::time::Duration;

/// The maximum drift of a clock, in parts per million.
pub(crate) const MAX_DRIFT: i32 = 20_000;

/// The minimum and maximum retransmission timeout.
pub(crate) const RETRANSMISSION: Span = Span { least: 200 * MILLISECOND, most: 800 * MILLISECOND };

/// The pauses of a server that stutters. They are shorter than an election timeout.
pub(crate) const PAUSES: Range<Time> = 5 * MILLISECOND..140 * MILLISECOND;

/// The slowest sync of a disk without a fault.
pub(crate) const SLOWEST_SYNC: Time = 600 * MILLISECOND;

/// The length of an episode, in which no other fault excuses an outage.
const EPISODE: Time = 15 * SECOND;

/// The length of an episode in which elections need a slow disk. It exceeds the promise for that
/// disk, so a storm of elections breaks it.
const LONG_EPISODE: Time = 32 * SECOND;

/// The user's overrides. Everything else is derived from the seed.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Choices {
    /// The number of servers.
    pub servers: Option<usize>,
    /// The duration of the fault phase.
    pub duration: Option<Duration>,
    /// The number of clients.
    pub clients: Option<usize>,
    /// The requests per second of all clients together.
    pub rate: Option<u32>,
    /// The faults that happen, by their numbers. Others are left out.
    pub faults: Option<Vec<usize>>,
    /// The membership changes and leadership transfers that happen.
    pub changes: ChosenChanges,
    /// Whether all properties of the protocol are checked on every step.
    pub audit: Option<bool>,
}

/// A selection of membership changes and leadership transfers.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub enum ChosenChanges {
    /// Whatever the seed decides: none in two out of three runs.
    #[default]
    BySeed,
    /// All that the seed offers.
    All,
    /// Those with these numbers.
    Only(Vec<usize>),
}

impl ChosenChanges {
    /// Returns the selected changes among those that a seed offers before this time.
    fn of(&self, seed: u64, end: Time) -> Vec<Change> {
        let (happen, mut changes) = changes::changes(seed, end);
        match self {
            ChosenChanges::BySeed if !happen => changes.clear(),
            ChosenChanges::BySeed | ChosenChanges::All => {}
            ChosenChanges::Only(chosen) => changes.retain(|change| chosen.contains(&change.number)),
        }
        changes
    }
}

/// The plan of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Plan {
    /// The seed.
    pub seed: u64,
    /// The number of servers.
    pub servers: usize,
    /// The duration of the fault phase.
    pub duration: Duration,
    /// The number of clients.
    pub clients: usize,
    /// The requests per second of all clients together.
    pub rate: u32,
    /// Whether all properties of the protocol are checked on every step.
    pub is_audited: bool,
    /// The faults, in chronological order.
    pub faults: Vec<Fault>,
    /// The membership changes and leadership transfers, in chronological order.
    pub changes: Vec<Change>,
    /// The minimum and maximum network latency.
    pub(crate) latency: Span,
    /// The packet loss rate, in parts per million. Lost packets are retransmitted.
    pub(crate) loss: u32,
    /// Whether servers reach each other through proxies, so that no follower notices an exit.
    pub(crate) has_proxies: bool,
    /// The minimum and maximum duration of a sync.
    pub(crate) sync: Span,
    pub(crate) lateness: Lateness,
    /// The number of unread bytes that a connection buffers.
    pub(crate) buffer: usize,
    pub(crate) segment_bytes: u64,
    /// The size at which the log refuses writes.
    pub(crate) max_log_bytes: u64,
    /// The time within which a server answers each request.
    pub(crate) request_timeout: Time,
    /// The drift of each server's clock, in parts per million.
    pub(crate) drifts: Vec<i32>,
    /// Whether the seed chooses the thresholds of the servers.
    pub(crate) has_low_thresholds: bool,
    /// The slowest sync that writes need for a long time. Thresholds must allow for it, because
    /// an overloaded cluster promises service to no single client.
    pub(crate) lasting_sync: Time,
    /// Whether the servers run with `--hold-version`.
    pub(crate) holds_version: bool,
}

/// How the operating system delays threads.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Lateness {
    /// How often a thread is scheduled late.
    pub(crate) per_million: u32,
    /// The longest delay.
    pub(crate) most: Time,
}

impl Lateness {
    pub(crate) const NONE: Lateness = Lateness { per_million: 0, most: 1 };
    const BUSY: Lateness = Lateness { per_million: 2_000, most: 20 * MILLISECOND };
}

/// The number of requests at which a seed ends its fault phase. Otherwise, the few seeds with a high
/// rate would take most of the time.
const MAX_REQUESTS: f64 = 5_000.0;

/// The limit of a log that is never full during a run, in bytes.
const UNLIMITED: u64 = 2_000_000_000;

/// A fault: something goes wrong for some time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Fault {
    /// The number of the fault in the plan of its seed.
    pub number: usize,
    pub(crate) at: Time,
    pub(crate) length: Time,
    pub(crate) kind: FaultKind,
    /// The place of the affected server, [`LEADER`], or one of [`FOLLOWERS`].
    pub(crate) server: usize,
}

/// Stands for the server that leads when a fault begins.
pub(crate) const LEADER: usize = usize::MAX;

/// Stand for the servers at the places after the leader's.
pub(crate) const FOLLOWERS: [usize; 3] = [LEADER - 1, LEADER - 2, LEADER - 3];

impl Fault {
    /// Returns the time at which the fault begins.
    pub fn at(&self) -> Duration {
        Duration::from_nanos(self.at)
    }

    /// Returns the time at which the fault ends.
    pub(crate) fn end(&self) -> Time {
        self.at + self.length
    }
}

/// The kinds of faults.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum FaultKind {
    /// The process is killed. Its connections end, and its port refuses new ones.
    Kill,
    /// The process is killed, and its machine answers nothing. The disk keeps all writes.
    SilentKill,
    /// Followers get the report that this server has exited: all, or too few for an election.
    FalseExit { reaches_all: bool },
    /// The machine loses power, and with it any part of the unsynced writes.
    PowerFailure,
    /// The process hangs.
    Hang,
    /// The process pauses again and again, too briefly for an election.
    Stutter,
    /// Each sync takes longer.
    SlowDisk,
    /// Syncs take longer and longer, up to a limit.
    SlowingDisk { limit: Time },
    /// No sync ends, and no snapshot is written.
    HungDisk,
    /// No bytes of the server reach one peer, and perhaps none come back.
    CutLink { peer: usize, is_two_way: bool },
    /// A call to the disk fails.
    FailingDisk,
    /// The disk has no room left.
    FullDisk,
    /// The process is killed, and damage to its log must be detected.
    DamagedDisk,
    /// This server is partitioned from its peers. Clients can still reach it.
    CutOff,
    /// No bytes leave the server for others.
    CannotSend,
    /// No bytes of other servers reach the server.
    CannotReceive,
    /// The machine has no network.
    Unplugged,
    /// All connections of the machine break, and lose some of the bytes in flight.
    BrokenConnections,
    /// The process restarts with settings that name other servers.
    OtherPeers,
    /// The process restarts with the addresses of its peers swapped.
    SwappedAddresses,
    /// The process restarts with an empty disk, and with the command to create a log.
    ReplacedDisk,
    /// The process restarts on an old copy of its disk.
    RolledBackDisk,
    /// The process restarts at a new address.
    NewAddress,
    /// The links between all servers are slow, and this server gets a large write.
    SlowLinks,
    /// The system clock is ahead or behind, by up to a year.
    WrongClock,
    /// The system clock is wrong, and NTP corrects it by slewing it and the monotonic clock.
    SlewedClock,
    /// A second process connects to the peers with the identity of the server.
    Copy,
}

impl FaultKind {
    /// Returns whether the server was started with the wrong settings or disk. Its peers refuse it.
    pub(crate) fn is_misconfiguration(self) -> bool {
        use FaultKind::{OtherPeers, ReplacedDisk, SwappedAddresses};
        matches!(self, OtherPeers | SwappedAddresses | ReplacedDisk)
    }

    /// Returns whether bytes between servers can be held back until the fault ends.
    pub(crate) fn holds_bytes(self) -> bool {
        use FaultKind::{
            CannotReceive, CannotSend, CutOff, Hang, PowerFailure, SilentKill, Unplugged,
        };
        matches!(
            self,
            Hang | CutOff | CannotSend | CannotReceive | Unplugged | PowerFailure | SilentKill
        )
    }
}

/// The kinds of faults that hit a random server at a random time.
const KINDS: [FaultKind; 20] = [
    FaultKind::Kill,
    FaultKind::PowerFailure,
    FaultKind::Hang,
    FaultKind::SlowDisk,
    FaultKind::FailingDisk,
    FaultKind::FullDisk,
    FaultKind::DamagedDisk,
    FaultKind::CutOff,
    FaultKind::CannotSend,
    FaultKind::CannotReceive,
    FaultKind::Unplugged,
    FaultKind::BrokenConnections,
    FaultKind::OtherPeers,
    FaultKind::SwappedAddresses,
    FaultKind::ReplacedDisk,
    FaultKind::RolledBackDisk,
    FaultKind::NewAddress,
    FaultKind::SlowLinks,
    FaultKind::WrongClock,
    FaultKind::Copy,
];

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let name = |server: usize| match server {
            LEADER => "the leader".into(),
            _ if FOLLOWERS.contains(&server) => format!("follower {}", LEADER - server),
            _ => format!("n{}", server + 1),
        };
        let what = match self.kind {
            FaultKind::Kill => "is killed",
            FaultKind::SilentKill => "is killed, and its machine is silent",
            FaultKind::FalseExit { reaches_all: true } => "seems to have exited to all others",
            FaultKind::FalseExit { .. } => "seems to have exited to a minority",
            FaultKind::PowerFailure => "loses power",
            FaultKind::Hang => "stands still",
            FaultKind::Stutter => "pauses again and again",
            FaultKind::SlowDisk => "has a slow disk",
            FaultKind::SlowingDisk { .. } => "has a disk that slows down",
            FaultKind::HungDisk => "has a hung disk",
            FaultKind::CutLink { peer, is_two_way: true } => &format!("is cut from {}", name(peer)),
            FaultKind::CutLink { peer, .. } => &format!("cannot send to {}", name(peer)),
            FaultKind::FailingDisk => "has a failing disk",
            FaultKind::FullDisk => "has a full disk",
            FaultKind::DamagedDisk => "is killed, and a copy of its log is damaged",
            FaultKind::CutOff => "is cut off from the others",
            FaultKind::CannotSend => "cannot send to the others",
            FaultKind::CannotReceive => "cannot receive from the others",
            FaultKind::Unplugged => "has no network",
            FaultKind::BrokenConnections => "loses its connections",
            FaultKind::OtherPeers => "restarts with other peers in its settings",
            FaultKind::SwappedAddresses => "restarts with the addresses of its peers exchanged",
            FaultKind::ReplacedDisk => "restarts with an empty disk",
            FaultKind::RolledBackDisk => "restarts on an old copy of its disk",
            FaultKind::NewAddress => "is down, and moves to a new address",
            FaultKind::SlowLinks => "gets a large write while all links are slow",
            FaultKind::WrongClock => "has a wrong clock",
            FaultKind::SlewedClock => "has a clock that NTP slews",
            FaultKind::Copy => "runs a second time, from a copy of its disk",
        };
        let Fault { number, length, server, .. } = self;
        let seconds = *length as f64 / SECOND as f64;
        write!(f, "fault {number}: {} {what}, for {seconds:.3} s", name(*server))
    }
}

impl Plan {
    /// Returns the plan of a seed, with these choices.
    pub fn new(seed: u64, choices: &Choices) -> Plan {
        let mut random = fastrand::Rng::with_seed(seed ^ 0x9e37_79b9_7f4a_7c15);
        let mut one_in = |count: u32| random.u32(..count) == 0;
        let [is_small, is_large, is_far, is_slow, is_hanging, is_late, is_tight, is_lossy, is_full] =
            [12, 8, 6, 6, 3, 4, 6, 4, 12].map(&mut one_in);
        let may_be_audited = one_in(12);
        let servers = match (is_small, is_large) {
            (true, _) => 1,
            (_, true) => 5,
            _ => 3,
        };
        let clients = random.usize(3..=8);
        let rate = match random.u32(..4) {
            0 => between(&mut random, 100.0, 500.0),
            _ => between(&mut random, 5.0, 100.0),
        };
        let duration = SECOND * random.u64(10..=60).min((MAX_REQUESTS / rate) as u64);
        let latency = between(&mut random, 30e3, if is_far { 20e6 } else { 1e6 }) as Time;
        let loss = if is_lossy { between(&mut random, 20.0, 1e3) as u32 } else { 0 };
        let (fastest, slowest) = match (is_slow, is_hanging) {
            (true, true) => (60e6, 600e6),
            (true, false) => (50e3, 30e6),
            (false, _) => (50e3, 3e6),
        };
        let sync = between(&mut random, fastest, slowest) as Time;
        let lateness = if is_late { Lateness::BUSY } else { Lateness::NONE };
        let buffer = if is_tight && !is_far { random.usize(500..4_000) } else { 256 << 10 };
        let segment_bytes = 512 * between(&mut random, 8.0, 2_000.0) as u64;
        let max_log_bytes =
            if is_full { between(&mut random, 50e3, 4e6) as u64 } else { UNLIMITED };
        let servers = choices.servers.unwrap_or(servers).max(1);
        let drifts = (0..servers).map(|_| random.i32(-MAX_DRIFT..=MAX_DRIFT)).collect();
        let request_timeout = match random.u32(..3) {
            // A request needs some syncs and messages.
            0 => between(&mut random, 0.2e9, 4e9) as Time + 8 * (sync + latency),
            _ => 5 * SECOND,
        };
        let episode = episode(seed, servers, duration);
        // This uses the seed's own duration, so that a shortened run keeps its thresholds.
        let lasting_sync = lasting_sync(&episode, &partial_faults(seed, servers, duration), sync);
        let duration = choices.duration.unwrap_or(Duration::from_nanos(duration));
        let holds_version = random.u8(..6) == 0;
        // An audit makes each request several times as expensive.
        let is_audited = choices.audit.unwrap_or(may_be_audited && rate < 100.0);
        // The faults come last, because their random choices depend on the duration.
        let mut faults = faults(seed, &mut random, servers, episode, duration.as_nanos() as Time);
        let chosen = choices.faults.as_ref();
        faults.retain(|fault| chosen.is_none_or(|chosen| chosen.contains(&fault.number)));
        let changes = choices.changes.of(seed, duration.as_nanos() as Time);
        Plan {
            seed,
            servers,
            duration,
            clients: choices.clients.unwrap_or(clients),
            rate: choices.rate.unwrap_or(rate as u32),
            is_audited,
            faults,
            changes,
            latency: Span { least: latency / 4, most: latency },
            loss,
            has_proxies: failovers::has_proxies(seed),
            sync: Span { least: sync / 4, most: sync },
            lateness,
            buffer,
            segment_bytes,
            max_log_bytes,
            request_timeout,
            drifts,
            has_low_thresholds: true,
            lasting_sync,
            holds_version,
        }
    }
}

impl Plan {
    /// Returns the time at which the fault phase ends.
    pub(crate) fn end(&self) -> Time {
        self.duration.as_nanos() as Time
    }

    /// Returns the length of the longest value. It travels within half a second.
    pub(crate) fn longest_value(&self) -> usize {
        let round_trips = SECOND / 4 / self.latency.most.max(1);
        (self.buffer * round_trips as usize).clamp(1_000, 1_000_000)
    }

    /// Returns the longest delay by a lost packet.
    pub(crate) fn retransmission(&self) -> Time {
        if self.loss > 0 { RETRANSMISSION.most } else { 0 }
    }

    pub(crate) fn can_fill_log(&self) -> bool {
        self.max_log_bytes < UNLIMITED
    }

    /// Returns the maximum time without a successful request while a majority works. It covers a
    /// hung leader, some split votes, lost packets, and slow disks and networks.
    pub(crate) fn promise(&self) -> Time {
        self.promise_with(self.sync.most)
    }

    /// Returns the promise of a majority whose syncs take up to this time.
    pub(crate) fn promise_with(&self, sync: Time) -> Time {
        2_500 * MILLISECOND + 15 * sync + 40 * self.latency.most + 4 * self.retransmission()
    }
}

/// Draws the faults of a run. Each kind of fault is left out in half of all runs.
fn faults(
    seed: u64,
    random: &mut fastrand::Rng,
    servers: usize,
    episode: Vec<Fault>,
    end: Time,
) -> Vec<Fault> {
    let kinds: Vec<FaultKind> = KINDS.into_iter().filter(|_| random.bool()).collect();
    let pause = between(random, 0.1e9, 20e9);
    let longest = between(random, 0.1e9, 8e9);
    let (mut faults, mut at) = (Vec::new(), 0);
    if random.u8(..12) == 0 {
        // The first start of a server has wrong settings.
        let (length, server) = (random.u64(..4 * SECOND), random.usize(..servers));
        faults.push(Fault { number: 0, at, length, kind: FaultKind::OtherPeers, server });
    }
    while !kinds.is_empty() {
        at += between(random, pause / 5.0, pause * 2.0) as Time;
        if at >= end {
            break;
        }
        let kind = kinds[random.usize(..kinds.len())];
        let length = between(random, longest / 50.0, longest) as Time;
        let length = match kind {
            // These take some time to show.
            FaultKind::RolledBackDisk | FaultKind::WrongClock => length + 3 * SECOND,
            FaultKind::SlowLinks | FaultKind::Copy => 2 * SECOND,
            _ => length,
        };
        let server = random.usize(..servers);
        let is_for_all = kind == FaultKind::NewAddress && random.u8(..4) == 0;
        for server in if is_for_all { 0..servers } else { server..server + 1 } {
            faults.push(Fault { number: 0, at, length, kind, server });
        }
    }
    // Frequent faults leave no lasting quorum, so they would excuse the outage.
    let aimed = match outage(seed).filter(|_| pause > 4e9) {
        Some(outage) => vec![outage],
        None => clock_faults(seed, servers),
    };
    faults.extend(partial_faults(seed, servers, end));
    faults.extend(
        failovers::faults(seed, servers, &aimed).into_iter().filter(|fault| fault.at < end),
    );
    if let Some(first) = episode.first() {
        faults.retain(|fault| {
            fault.at + fault.length + SECOND < first.at || fault.at > first.at + first.length
        });
    }
    faults.extend(aimed.into_iter().chain(episode).filter(|fault| fault.at < end));
    faults.sort_by_key(|fault| fault.at);
    faults.iter_mut().enumerate().for_each(|(number, fault)| fault.number = number);
    faults
}

/// Draws cuts of single links, and disks that hang or slow down. They begin at a random time, which
/// many runs do not reach.
fn partial_faults(seed: u64, servers: usize, end: Time) -> Vec<Fault> {
    let mut random = fastrand::Rng::with_seed(seed ^ 0xa076_1d64_78bd_642f);
    let (mut faults, mut at) = (Vec::new(), random.u64(..80 * SECOND));
    let pause = between(&mut random, 1e9, 10e9) as Time;
    while at < end {
        let kind = match random.u8(..6) {
            0 => FaultKind::HungDisk,
            1 => FaultKind::SlowingDisk { limit: 2 * SLOWEST_SYNC },
            _ => FaultKind::CutLink { peer: random.usize(..servers), is_two_way: random.bool() },
        };
        let (length, server) = (between(&mut random, 0.3e9, 15e9) as Time, random.usize(..servers));
        faults.push(Fault { number: 0, at, length, kind, server });
        at += random.u64(..pause);
    }
    faults
}

/// Draws faults that hinder a leader without silencing it, for the end of a long run. Random faults
/// rarely combine like this, and rarely last long enough.
fn episode(seed: u64, servers: usize, duration: Time) -> Vec<Fault> {
    let mut random = fastrand::Rng::with_seed(seed ^ 0xe703_7ed1_a0b4_28db);
    let at = duration.saturating_sub(EPISODE);
    let fault = |kind, server| Fault { number: 0, at, length: EPISODE, kind, server };
    let (is_two_way, [first, second, third]) = (random.bool(), FOLLOWERS);
    let cut = |peer| fault(FaultKind::CutLink { peer, is_two_way }, LEADER);
    let slowing = |limit, server| fault(FaultKind::SlowingDisk { limit }, server);
    match random.u8(..8) {
        5.. if servers == 3 && duration > LONG_EPISODE + 5 * SECOND => {
            // The disk needs six seconds to slow down.
            let (at, slowed) = (duration - LONG_EPISODE, 6 * SECOND);
            let slow = Fault { at, length: LONG_EPISODE, ..slowing(2 * SLOWEST_SYNC, first) };
            let (at, length) = (at + slowed, LONG_EPISODE - slowed);
            vec![slow, Fault { at, length, ..fault(FaultKind::Kill, LEADER) }]
        }
        _ if at < 20 * SECOND => Vec::new(),
        2.. if servers >= 5 => vec![fault(FaultKind::HungDisk, first), cut(second), cut(third)],
        0 | 2 | 3 => vec![slowing(2 * SLOWEST_SYNC, LEADER)],
        1 | 4 => (0..servers).map(|server| slowing(SLOWEST_SYNC, server)).collect(),
        _ => Vec::new(),
    }
}

/// Returns the slowest sync that writes can need for seconds, if disks without a fault have this one.
fn lasting_sync(episode: &[Fault], partial: &[Fault], usual: Time) -> Time {
    let slows = |fault: &Fault| matches!(fault.kind, FaultKind::SlowingDisk { .. });
    match episode.first() {
        // A leader steps down only for a quorum that is much faster.
        Some(Fault { kind: FaultKind::SlowingDisk { limit }, server, .. })
            if *server != LEADER || *limit < 12 * usual =>
        {
            *limit
        }
        // Even then, it stays until its syncs exceed an election timeout.
        _ if episode.iter().chain(partial).any(slows) => usual.max(SLOWEST_SYNC / 2),
        _ => usual,
    }
}

/// Draws a fault in which the leader is silent for longer than its clients and peers may wait.
/// Random faults are rarely that long, and rarely hit the leader.
fn outage(seed: u64) -> Option<Fault> {
    let mut random = fastrand::Rng::with_seed(seed ^ 0x94d0_49bb_1331_11eb);
    let kind = [FaultKind::Hang, FaultKind::CutOff, FaultKind::Unplugged][random.usize(..3)];
    let (at, length) = (random.u64(SECOND..4 * SECOND), random.u64(4 * SECOND..20 * SECOND));
    (random.u8(..4) > 0).then_some(Fault { number: 0, at, length, kind, server: LEADER })
}

/// Draws faults that leave a leader unsure of the time. Random faults rarely do: a long pause
/// deposes it, and the clock of an absent server is remembered for seconds.
fn clock_faults(seed: u64, servers: usize) -> Vec<Fault> {
    let mut random = fastrand::Rng::with_seed(seed ^ 0xd6e8_feb8_6659_fd93);
    let (at, wrong) = (random.u64(2 * SECOND..4 * SECOND), random.usize(..servers));
    let fault = |kind, server, length| Fault { number: 0, at, length, kind, server };
    match random.u8(..6) {
        0 => vec![fault(FaultKind::Stutter, LEADER, 2 * SECOND)],
        1 | 2 if servers >= 3 => {
            // All servers restart, but at first only a bare majority with one wrong clock returns.
            let restarts = (0..servers).map(|distance| {
                let length = if distance <= servers / 2 { SECOND / 20 } else { 5 * SECOND / 2 };
                fault(FaultKind::Kill, (wrong + distance) % servers, length)
            });
            restarts.chain([fault(FaultKind::WrongClock, wrong, 3 * SECOND)]).collect()
        }
        3 if servers >= 3 => vec![fault(FaultKind::SlewedClock, LEADER, 3 * SECOND)],
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {

    use super::{
        Choices, ChosenChanges, EPISODE, Fault, FaultKind, KINDS, LEADER, LONG_EPISODE, Plan,
        SLOWEST_SYNC,
    };

    #[test]
    fn every_kind_of_fault_and_size_of_cluster_occurs() {
        let plans: Vec<Plan> = (1..=100).map(|seed| Plan::new(seed, &Choices::default())).collect();
        for kind in KINDS {
            let has_kind = |plan: &&Plan| plan.faults.iter().any(|fault| fault.kind == kind);
            let count = plans.iter().filter(has_kind).count();
            assert!(count >= 10, "{kind:?} occurs in {count} of 100 runs");
        }
        assert!([1, 3, 5].iter().all(|servers| plans.iter().any(|plan| plan.servers == *servers)));
        let stutters = |fault: &Fault| fault.kind == FaultKind::Stutter;
        assert!(plans.iter().any(|plan| plan.faults.iter().any(stutters)));
        let is_outage = |fault: &Fault| {
            fault.server == LEADER && fault.kind.holds_bytes() && fault.length > super::SECOND
        };
        let has_outage = |plan: &&Plan| plan.faults.iter().any(is_outage);
        assert!(plans[..40].iter().filter(has_outage).count() >= 5);
        // `quorate ci` runs 40 seeds.
        let slowing = |limit| FaultKind::SlowingDisk { limit };
        for kind in [FaultKind::HungDisk, slowing(SLOWEST_SYNC), slowing(2 * SLOWEST_SYNC)] {
            let is_episode = |fault: &Fault| fault.kind == kind && fault.length == EPISODE;
            let runs = plans[..40].iter().filter(|plan| plan.faults.iter().any(is_episode));
            assert!(runs.count() >= 2, "{kind:?}");
        }
        let is_long = |plan: &&Plan| plan.faults.iter().any(|fault| fault.length == LONG_EPISODE);
        assert!(plans[..40].iter().filter(is_long).count() >= 2);
        assert!(plans.iter().any(|plan| plan.loss > 0));
        assert!(plans.iter().any(|plan| plan.max_log_bytes < 1 << 20));
        assert!(plans.iter().any(|plan| plan.is_audited));
        let changed = plans.iter().filter(|plan| !plan.changes.is_empty()).count();
        assert!((20..50).contains(&changed), "changes in {changed} of 100 runs");
    }

    /// Otherwise, the command for a minimised run would reproduce a different run.
    #[test]
    fn choices_change_nothing_else() {
        for seed in 1..=100 {
            let plan = Plan::new(seed, &Choices::default());
            let faults = plan.faults.iter().map(|fault| fault.number).collect();
            let changes = plan.changes.iter().map(|change| change.number).collect();
            let choices = Choices {
                servers: Some(plan.servers),
                duration: Some(plan.duration),
                clients: Some(plan.clients),
                rate: Some(plan.rate),
                faults: Some(faults),
                changes: ChosenChanges::Only(changes),
                audit: Some(plan.is_audited),
            };
            assert_eq!(Plan::new(seed, &choices), plan);
            let duration = plan.duration / 2;
            let choices = Choices { duration: Some(duration), ..Choices::default() };
            let mut shorter = Plan { duration, ..plan };
            shorter.faults.retain(|fault| fault.at() < duration);
            shorter.changes.retain(|change| change.at() < duration);
            assert_eq!(Plan::new(seed, &choices), shorter);
        }
    }
}
