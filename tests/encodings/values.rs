//! Generates valid values of the core.

use fastrand::Rng;
use quorate_core::{
    Addresses, Configuration, Entry, Envelope, Index, Log, LogId, LogPosition, Member, Membership,
    Message, Payload, Round, ServerId, ServerSet, Snapshot, Term,
};

pub(crate) fn server(number: u32) -> ServerId {
    ServerId::new(number).expect("not zero")
}

/// Returns a positive number of any length up to 60 bits.
fn number(random: &mut Rng) -> u64 {
    1 + (random.u64(..) >> random.u32(4..64))
}

fn position(random: &mut Rng) -> LogPosition {
    LogPosition { term: Term(number(random)), index: Index(number(random)) }
}

/// Returns a configuration. Most are joint and have learners.
pub(crate) fn configuration(random: &mut Rng) -> Configuration {
    let servers = [1, 2, 3, 4, 127, 128, 70_000, u32::MAX].map(server);
    let mut set = || -> ServerSet { servers.into_iter().filter(|_| random.u8(..3) == 0).collect() };
    loop {
        if let Ok(configuration) = Configuration::try_from((set(), set(), set())) {
            return configuration;
        }
    }
}

fn membership(random: &mut Rng) -> Box<Membership> {
    let configuration = configuration(random);
    let member = |id: ServerId| {
        let http = random.bool().then(|| format!("{id}:3"));
        let addresses = Addresses { peers: format!("{id}:1"), clients: format!("{id}:2"), http };
        Member { id, log: LogId(random.u128(..)), addresses }
    };
    let members = configuration.members().iter().map(member).collect();
    let greatest_id = configuration.members().iter().last();
    Box::new(Membership { configuration, members, greatest_id, version: random.u16(..) })
}

/// Returns a log with a snapshot and at least one entry.
pub(crate) fn log(random: &mut Rng) -> Log<u64> {
    let last = position(random);
    let change = random.bool().then(|| (Index(random.u64(1..=last.index.0)), membership(random)));
    let mut log = Log::from(Snapshot { last, membership: change });
    for _ in 0..random.u8(1..6) {
        let term = Term(log.last_position().term.0 + random.u64(..2));
        let payload = match random.u8(..3) {
            0 => Payload::NoOp,
            1 => Payload::Command(number(random)),
            _ => Payload::Membership(membership(random)),
        };
        log.push(Entry { term, payload });
    }
    log
}

/// Returns a message of each kind. Its fields are unrelated to each other.
pub(crate) fn envelopes(random: &mut Rng) -> [Envelope<u64>; 10] {
    let (log, last, round) = (log(random), position(random), Round(number(random)));
    let LogPosition { term: current, index } = position(random);
    let entries = log.entries().to_vec();
    let messages = [
        Message::RequestVote { last },
        Message::VoteGranted,
        Message::AppendEntries { previous: last, entries, commit_index: index, round },
        Message::AppendAccepted { match_index: index, round },
        Message::AppendRejected { previous: index, hint: last, round },
        Message::StaleTerm { current },
        Message::RequestPreVote { last },
        Message::PreVoteGranted { current },
        Message::TimeoutNow,
        Message::InstallSnapshot(log.snapshot().clone()),
    ];
    let (from, to) = (server(random.u32(1..)), server(random.u32(1..)));
    messages.map(|message| Envelope { from, to, term: Term(number(random)), message })
}
