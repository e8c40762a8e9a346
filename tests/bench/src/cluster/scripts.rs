//! Scripts under three loads, beside one durable server of Redis: a hot key, a long pipeline, and
//! endless loops.
//!
//! Each client has a thread. Log entries are counted by the commit index of the leader.

use super::load::Latencies;
use super::servers::{Options, Servers, System};
use crate::figure::{Figure, Goal};
use crate::summary::Summary;
use quorate_kv::resp::{self, Value};
use quorate_server_support::Client;
use quorate_support::TIMEOUT;
use std::io::{self, Write};
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

const ROUNDS: usize = 5;

/// The time of a load with many clients.
const TIME: Duration = Duration::from_secs(2);

const HOT_CLIENTS: usize = 50;
const PIPELINED: usize = 1000;
const LOOPING_CLIENTS: usize = 30;

/// A rate limiter with a fixed window.
const LIMITER: &str = "local count = redis.call('INCR', KEYS[1]) \
                       if count == 1 then redis.call('EXPIRE', KEYS[1], 600) end \
                       return count";

/// A loop that reaches the limit of CPU time before that of instructions.
const ENDLESS: &str = "local text = ('x'):rep(1e5) while true do text:upper() end";

pub(crate) fn measure(directory: &Path, summary: &mut Summary) {
    let ours = Servers::start(Options::default(), directory);
    let redis = Servers::start(Options { system: System::Redis, ..Options::default() }, directory);
    summary.add("redis", redis.as_ref().map(|_| Vec::new()));
    summary.add("scripts", ours.and_then(|ours| figures(&ours, redis.as_ref().ok())));
}

fn figures(ours: &Servers, redis: Option<&Servers>) -> Result<Vec<Figure>, String> {
    let mut figures: Vec<Figure> = Vec::new();
    let mut add = |name: &str, unit, goal: Option<Goal>, value: f64| {
        if let Some(figure) = figures.iter_mut().find(|figure| figure.name == name) {
            figure.rounds.push(value);
            return;
        }
        let goal = goal.map(Goal::by_median);
        figures.push(Figure { name: name.into(), rounds: vec![value], unit, goal });
    };

    for _ in 0..ROUNDS {
        let (hot, entries) = with_entries(ours, || hot_key(ours))?;
        add("one key: calls", "k/s", Some(Goal::more()), hot.rate());
        add("one key: failed calls", "", Some(Goal::at_most(0.0)), hot.failures as f64);
        let per_success = entries / hot.successes as f64;
        add("one key: log entries for a success", "", Some(Goal::at_most(1.0)), per_success);

        let (time, entries) = with_entries(ours, || pipeline(ours))?;
        add("1,000 pipelined scripts", "ms", None, time);
        add("1,000 pipelined scripts: log entries", "", Some(Goal::at_most(50.0)), entries);

        // In Redis, the first of these loops would block all clients for good.
        let Waits { set, script } = beside_loops(ours)?;
        add("SET beside 30 endless loops, median", "ms", None, set);
        add("the same, relative to one loop", "x", Some(Goal::at_most(1.0)), set / script);

        let Some(redis) = redis else { continue };
        let relative = hot.rate() / hot_key(redis)?.rate();
        add("one key: calls, relative to Redis", "x", Some(Goal::more()), relative);
        add("1,000 pipelined scripts: time relative to Redis", "x", None, time / pipeline(redis)?);
    }
    Ok(figures)
}

/// Returns the result of a load, and the number of entries that it has added to the log.
fn with_entries<T>(
    servers: &Servers,
    load: impl FnOnce() -> Result<T, String>,
) -> Result<(T, f64), String> {
    let before = servers.commit_index()?;
    let result = load()?;
    Ok((result, (servers.commit_index()? - before) as f64))
}

fn text(error: io::Error) -> String {
    error.to_string()
}

/// Connects a client to the server that is this many places after the leader.
fn connect(servers: &Servers, offset: usize) -> Result<Client, String> {
    Client::connect(servers.port_at(offset)?, TIMEOUT).map_err(text)
}

/// The replies that some clients have got in the time of a load.
#[derive(Default)]
struct Calls {
    successes: usize,
    failures: usize,
}

impl Calls {
    /// Returns the successes, in thousands a second.
    fn rate(&self) -> f64 {
        self.successes as f64 / TIME.as_secs_f64() / 1000.0
    }
}

/// Lets each client repeat a command until the end, while this thread does something else.
fn repeat<T>(
    clients: Vec<Client>,
    words: &[&str],
    meanwhile: impl FnOnce(Instant) -> Result<T, String>,
) -> Result<(Calls, T), String> {
    let end = Instant::now() + TIME;
    let run = move |mut client: Client| -> io::Result<Calls> {
        let mut calls = Calls::default();
        while Instant::now() < end {
            match client.request(words)? {
                Value::Error(_) => calls.failures += 1,
                _ => calls.successes += 1,
            }
        }
        Ok(calls)
    };

    thread::scope(|scope| {
        let threads =
            Vec::from_iter(clients.into_iter().map(|client| scope.spawn(move || run(client))));
        let result = meanwhile(end)?;
        let mut sum = Calls::default();
        for thread in threads {
            let calls = thread.join().map_err(|_| "a client has panicked")?.map_err(text)?;
            sum.successes += calls.successes;
            sum.failures += calls.failures;
        }
        Ok((sum, result))
    })
}

/// Runs the limiter on one key, with clients on all servers.
fn hot_key(servers: &Servers) -> Result<Calls, String> {
    let clients =
        (0..HOT_CLIENTS).map(|offset| connect(servers, offset)).collect::<Result<_, _>>()?;
    repeat(clients, &["EVAL", LIMITER, "1", "hot"], |_| Ok(())).map(|(calls, ())| calls)
}

/// Returns the milliseconds for one pipeline of scripts on different keys.
pub(super) fn pipeline(servers: &Servers) -> Result<f64, String> {
    let mut commands = Vec::new();
    for key in 0..PIPELINED {
        let words = ["EVAL", LIMITER, "1", &format!("user:{key}")].map(Value::bulk);
        Value::Array(words.into()).write(resp::Protocol::Resp2, &mut commands);
    }

    let mut client = connect(servers, 0)?;
    let begun = Instant::now();
    client.stream.write_all(&commands).map_err(text)?;
    for _ in 0..PIPELINED {
        if let Value::Error(why) = client.receive().map_err(text)? {
            return Err(format!("a pipelined script has failed: {why}"));
        }
    }
    Ok(begun.elapsed().as_secs_f64() * 1000.0)
}

/// The times beside endless loops, in milliseconds.
struct Waits {
    /// The median latency of a `SET`.
    set: f64,
    /// The mean time until the server stops one loop.
    script: f64,
}

fn beside_loops(servers: &Servers) -> Result<Waits, String> {
    let clients = (0..LOOPING_CLIENTS).map(|_| connect(servers, 0)).collect::<Result<_, _>>()?;
    let mut writer = connect(servers, 0)?;
    let begun = Instant::now();
    let (loops, latencies) = repeat(clients, &["EVAL", ENDLESS, "0"], |end| {
        let mut latencies = Vec::new();
        while Instant::now() < end {
            let sent = Instant::now();
            match writer.request(&["SET", "plain", "1"]).map_err(text)? {
                Value::Error(why) => return Err(format!("a SET beside loops has failed: {why}")),
                _ => latencies.push(sent.elapsed()),
            }
        }
        Ok(latencies)
    })?;

    let script = begun.elapsed().as_secs_f64() * 1000.0 / loops.failures as f64;
    Ok(Waits { set: Latencies::new(latencies, TIME).percentile(50), script })
}
