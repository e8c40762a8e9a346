//! The cost of clients in `WAITWATCH` for other clients, and the delay until they learn of a change.

use super::load::{Latencies, Operation, SMALL, Until, fill, retry, run};
use super::servers::{Options, Servers};
use crate::figure::{Figure, Goal};
use crate::summary::Summary;
use quorate_kv::resp::Value;
use quorate_server_support::Client;
use quorate_support::TIMEOUT;
use std::path::Path;
use std::time::{Duration, Instant};

const ROUNDS: usize = 15;
const WAITERS: usize = 1000;
const CHANGES: u64 = 21;

/// The time of a load. It includes two of the checks that each waiter makes once a second.
const TIME: Until = Until::Time(Duration::from_secs(2));

pub(crate) fn measure(directory: &Path, summary: &mut Summary) {
    summary.add("waiters", figures(directory));
}

fn figures(directory: &Path) -> Result<Vec<Figure>, String> {
    let servers = Servers::start(Options::default(), directory)?;
    fill(&servers, SMALL)?;
    let figure = |name: &str, unit, goal: Goal, sample: &dyn Fn(usize) -> Result<f64, String>| {
        let rounds = (0..ROUNDS).map(|round| retry(|| sample(round))).collect::<Result<_, _>>();
        rounds.map(|rounds| Figure {
            name: name.into(),
            rounds,
            unit,
            goal: Some(goal.by_median()),
        })
    };
    let (share, soon) = (Goal::at_least(0.9), Goal::at_most(20.0));
    [
        figure("SET with 1,000 waiters, relative to none", "x", share, &|n| ratio(&servers, n)),
        figure("wake-up at the leader, median", "ms", soon, &|_| delay(&servers, 0)),
        figure("wake-up at a follower, median", "ms", soon, &|_| delay(&servers, 1)),
    ]
    .into_iter()
    .collect()
}

fn expect(reply: std::io::Result<Value>, expected: &Value) -> Result<(), String> {
    match reply {
        Ok(reply) if reply == *expected => Ok(()),
        other => Err(format!("{other:?}; expected {expected:?}")),
    }
}

fn connect(port: u16) -> Result<Client, String> {
    Client::connect(port, TIMEOUT).map_err(|error| error.to_string())
}

/// Returns a client that waits for this key.
fn waiter(port: u16, key: &str) -> Result<Client, String> {
    let mut client = connect(port)?;
    expect(client.request(&["WATCH", key]), &Value::OK)?;
    client.send(&["WAITWATCH", "60000"]).map(|()| client).map_err(|error| error.to_string())
}

/// Measures 64 clients with and without waiters at the leader, in an order that alternates.
fn ratio(servers: &Servers, round: usize) -> Result<f64, String> {
    let (port, mut rates) = (servers.leader_port()?, [0.0; 2]);
    for has_waiters in [round % 2, 1 - round % 2] {
        let keys = Vec::from_iter((0..has_waiters * WAITERS).map(|key| format!("awaited:{key}")));
        let waiters: Vec<_> = keys.iter().map(|key| waiter(port, key)).collect::<Result<_, _>>()?;
        rates[has_waiters] = run(servers, 64, Operation::Set, SMALL, TIME)?.latencies.rate();
        // All of them must have waited until now.
        let field = format!("blocked_clients:{}\r\n", waiters.len());
        let info =
            connect(port)?.request(&["INFO", "clients"]).map_err(|error| error.to_string())?;
        if !matches!(info, Value::Bulk(text) if text.ends_with(field.as_bytes())) {
            return Err(format!("expected {} clients in WAITWATCH", waiters.len()));
        }
    }
    Ok(rates[1] / rates[0])
}

/// Returns the median time in milliseconds from sending a `SET` to the leader until a waiter has its
/// reply, at the server that is this many places after the leader.
fn delay(servers: &Servers, offset: usize) -> Result<f64, String> {
    let (mut writer, mut delays) = (connect(servers.leader_port()?)?, Vec::new());
    for change in 0..CHANGES {
        let mut waiter = waiter(servers.port_at(offset)?, "awaited")?;
        // The changes fall between the timers of the servers.
        std::thread::sleep(Duration::from_micros(5000 + 1337 * change));
        let start = Instant::now();
        expect(writer.request(&["SET", "awaited", "1"]), &Value::OK)?;
        expect(waiter.receive(), &Value::Integer(1))?;
        delays.push(start.elapsed());
    }
    Ok(Latencies::new(delays, Duration::ZERO).percentile(50))
}
