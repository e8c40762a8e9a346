//! Mixes of `GET` and `SET` from many callers that share one connection, beside one durable server
//! of Redis.
//!
//! As with ioredis, each caller has one pending command, and writes its next one to the socket as
//! soon as it has the reply. A round samples each mix on each system, and a ratio compares two
//! samples of one round. Each size of values has its own rounds.

use super::load::{Data, Operation, SMALL, check_reply, fill_pipelined, key_name, retry};
use super::servers::{Options, Servers, System};
use super::usage::settle;
use crate::figure::{Figure, Goal};
use crate::summary::Summary;
use quorate_kv::resp::{write_array, write_bulk};
use quorate_server_support::Client;
use quorate_support::TIMEOUT;
use std::collections::VecDeque;
use std::io::{self, Write};
use std::path::Path;
use std::time::{Duration, Instant};

const CALLERS: usize = 100;
const ROUNDS: u64 = 15;

/// The time of a sample. Rates follow the scheduling of the machine, so they need many short ones.
const TIME: Duration = Duration::from_millis(200);

/// The data of each series of rounds. With values of 10 KB, the replies to all callers exceed what one
/// batch may carry.
pub(super) const DATA: [Data; 2] = [SMALL, Data { value_bytes: 10_000, ..SMALL }];

/// The share of reads in each mix, in percent. The first mix has only writes.
pub(super) const MIXES: [u8; 5] = [0, 50, 95, 99, 100];

/// The mixes with so many writes that the rate of writes alone is their reference.
pub(super) const WRITE_BOUND_MIXES: [u8; 2] = [50, 95];

/// The least rate of these mixes with small values, relative to writes alone.
const TARGET: f64 = 0.8;

/// For each system, the rate of each mix, in thousands of requests a second.
type Round = Vec<[f64; MIXES.len()]>;

pub(crate) fn measure(directory: &Path, summary: &mut Summary) {
    let ours = Servers::start(Options::default(), directory);
    let redis = Servers::start(Options { system: System::Redis, ..Options::default() }, directory);
    summary.add("redis", redis.as_ref().map(|_| Vec::new()));
    let ours = match ours {
        Ok(ours) => ours,
        Err(why) => return summary.add("mixed", Err(why)),
    };

    for data in DATA {
        summary.add("mixed", figures(&ours, redis.as_ref().ok(), data));
    }
}

fn figures(ours: &Servers, redis: Option<&Servers>, data: Data) -> Result<Vec<Figure>, String> {
    let systems = Vec::from_iter([ours].into_iter().chain(redis));
    let rounds = sample_rounds(&systems, data, ROUNDS)?;

    let mut figures = Vec::new();
    let mut add = |name: &str, unit, goal: Goal, value: &dyn Fn(&Round) -> f64| {
        let rounds = rounds.iter().map(value).collect();
        figures.push(Figure { name: name.into(), rounds, unit, goal: Some(goal.by_median()) });
    };
    for (mix, reads) in MIXES.into_iter().enumerate() {
        add(&title(data, reads), "k/s", Goal::more(), &|round| round[0][mix]);
        if WRITE_BOUND_MIXES.contains(&reads) {
            let goal = if data == SMALL { Goal::at_least(TARGET) } else { Goal::more() };
            add("  relative to writes alone", "x", goal, &|round| round[0][mix] / round[0][0]);
        }
        if redis.is_some() {
            add("  Redis", "k/s", Goal::more(), &|round| round[1][mix]);
            add("  relative to Redis", "x", Goal::more(), &|round| round[0][mix] / round[1][mix]);
        }
    }
    Ok(figures)
}

pub(super) fn title(data: Data, reads: u8) -> String {
    format!("one connection, {} bytes, {reads} % reads", data.value_bytes)
}

/// Fills the stores, and samples this number of rounds.
pub(super) fn sample_rounds(
    systems: &[&Servers],
    data: Data,
    count: u64,
) -> Result<Vec<Round>, String> {
    systems.iter().try_for_each(|servers| fill_pipelined(servers, data, false))?;
    (0..count).map(|number| retry(|| sample_round(systems, data, number))).collect()
}

/// Sends the same commands to all systems. Each round begins with another mix and another system.
fn sample_round(systems: &[&Servers], data: Data, number: u64) -> Result<Round, String> {
    let rotated = |count: usize| (0..count).map(move |turn| (turn + number as usize) % count);
    let mut round = vec![[f64::NAN; MIXES.len()]; systems.len()];
    for mix in rotated(MIXES.len()) {
        for side in rotated(systems.len()) {
            let servers = systems[side];
            let leader = servers.leader()?;
            let rate = sample(servers.leader_port()?, data, MIXES[mix], number);
            round[side][mix] = rate.map_err(|error| error.to_string())?;

            if servers.leader()? != leader {
                return Err("the leader has changed".into());
            }
            if servers.system == System::Quorate {
                settle(servers)?;
            }
        }
    }
    Ok(round)
}

/// Returns thousands of requests a second, for this percentage of reads.
fn sample(port: u16, data: Data, reads: u8, seed: u64) -> io::Result<f64> {
    let mut client = Client::connect(port, TIMEOUT)?;
    client.request(&["PING"])?;
    let mut random = fastrand::Rng::with_seed(seed);
    let value = vec![b'v'; data.value_bytes];

    let mut pending = VecDeque::new();
    let mut answered = 0_u32;
    let start = Instant::now();
    loop {
        while pending.len() < CALLERS && start.elapsed() < TIME {
            let operation = if random.u8(..100) < reads { Operation::Get } else { Operation::Set };
            let key = key_name(random.usize(..data.keys));
            client.stream.write_all(&encode(operation, &key, &value))?;
            pending.push_back(operation);
        }

        let Some(operation) = pending.pop_front() else {
            return Ok(f64::from(answered) / start.elapsed().as_secs_f64() / 1e3);
        };
        check_reply(operation, &value, &client.receive()?).map_err(io::Error::other)?;
        answered += 1;
    }
}

fn encode(operation: Operation, key: &[u8], value: &[u8]) -> Vec<u8> {
    let words: &[&[u8]] = match operation {
        Operation::Set => &[b"SET", key, value],
        Operation::Get => &[b"GET", key],
    };
    let mut bytes = Vec::new();
    write_array(&mut bytes, words.len());
    words.iter().for_each(|word| write_bulk(&mut bytes, word));
    bytes
}
