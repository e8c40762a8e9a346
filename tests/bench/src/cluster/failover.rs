//! The time without an acknowledged write after a fault of the leader.
//!
//! Each server has one client, which writes without pause. A client sends its next write after any
//! reply, and reconnects after an error or 1 s without a reply. The time runs from the fault to the
//! first acknowledgement of a write that was sent after the fault. It contains the election, and
//! the time for which servers send their clients to the old leader.
//!
//! etcd does not answer a write that it has forwarded to a dead leader. So its client at one follower
//! sends another write every 5 ms, without waiting for the earlier ones.

use super::connections::{Connections, Reply, Transport};
use super::pairs::alternate;
use super::servers::{Options, Servers, System};
use crate::figure::{Figure, Goal};
use crate::summary::Summary;
use quorate_kv::resp::Value;
use quorate_peers::certificates::Certificates;
use quorate_server_support::Conditions;
use quorate_support::{Process, Signal, signal};
use std::path::Path;
use std::time::{Duration, Instant};

/// The number of faults in each measurement.
const FAULTS: usize = 21;
const RECONNECT_AFTER: Duration = Duration::from_secs(1);
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The maximum time without a write.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The number of writes before each fault.
const WARM_UP: usize = 100;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fault {
    /// SIGKILL.
    Kill,
    /// SIGSTOP. No connection breaks.
    Hang,
    /// No message between the leader and the other servers arrives. No connection breaks.
    CutOff,
}

/// Measures each fault on new servers.
pub(crate) fn measure(directory: &Path, summary: &mut Summary) {
    let default = Options::default();
    let short_timeouts = Options { has_short_timeouts: true, ..default };
    let proxies = Options { has_proxies: true, ..default };
    let cases = [
        ("leader killed", Fault::Kill, default, 30.0),
        ("leader killed behind proxies", Fault::Kill, proxies, 400.0),
        ("leader hangs", Fault::Hang, default, 400.0),
        ("leader hangs, short timeouts", Fault::Hang, short_timeouts, 150.0),
        ("leader cut off", Fault::CutOff, proxies, 400.0),
    ];
    for (name, fault, options, target) in cases {
        eprintln!("-- failover, {name}: {FAULTS} times");
        let measure = || -> Result<Vec<f64>, String> {
            let mut servers = Servers::start(options, &directory.join(name))?;
            let times = (0..FAULTS).map(|_| measure_once(&mut servers, fault));
            times.map(|time| Ok(time?.as_secs_f64() * 1e3)).collect()
        };
        let name = format!("failover, {name}");
        let goal = Some(Goal::at_most(target).by_median());
        let figure =
            measure().map(|rounds| vec![Figure { name: name.clone(), rounds, unit: "ms", goal }]);
        summary.add(&name, figure);
    }
    eprintln!("-- restarts of the leader: {FAULTS} times");
    let name = "longest pause of writes, leader restarted";
    let measure = || -> Result<Vec<f64>, String> {
        let mut servers = Servers::start(default, &directory.join("restarts"))?;
        let times = (0..FAULTS).map(|_| measure_restart(&mut servers));
        times.map(|time| Ok(time?.as_secs_f64() * 1e3)).collect()
    };
    let goal = Some(Goal::at_most(100.0).by_median());
    let figure =
        measure().map(|rounds| vec![Figure { name: name.into(), rounds, unit: "ms", goal }]);
    summary.add(name, figure);

    eprintln!("-- failover, in turns with etcd: {FAULTS} times");
    summary.add("failover of etcd", compare_with_etcd(&directory.join("pairs")));
}

/// Kills the leaders of both systems in alternating pairs.
fn compare_with_etcd(directory: &Path) -> Result<Vec<Figure>, String> {
    let mut etcd =
        Servers::start(Options { system: System::Etcd, ..Options::default() }, directory)?;
    let mut ours = Servers::start(Options::default(), directory)?;
    let pairs = alternate(FAULTS, |side| match side {
        0 => kill_etcd(&mut etcd),
        _ => measure_once(&mut ours, Fault::Kill),
    })?;

    let times = Figure {
        name: "failover of etcd, leader killed".into(),
        rounds: pairs.iter().map(|[etcd, _]| etcd.as_secs_f64() * 1e3).collect(),
        unit: "ms",
        goal: None,
    };
    let ratios = Figure {
        name: "failover, leader killed, relative to etcd".into(),
        rounds: pairs.iter().map(|[etcd, ours]| ours.div_duration_f64(*etcd)).collect(),
        unit: "x",
        goal: Some(Goal::at_most(0.2).by_median()),
    };
    Ok(vec![times, ratios])
}

/// Kills the leader of etcd, and starts it again after the next acknowledged write.
fn kill_etcd(servers: &mut Servers) -> Result<Duration, String> {
    let leader = servers.leader()?.index;
    let mut follower = servers.connect_at(1, 1)?;
    let mut sent = 0;
    // Only the replies to the writes of this call count.
    let mut write = || {
        let first = sent;
        let begun = Instant::now();
        while begun.elapsed() < TIMEOUT {
            follower.request(sent, &[b"SET", b"k", b"v"])?;
            sent += 1;
            let mut replies = Vec::new();
            follower.poll(POLL_INTERVAL, &mut replies)?;
            if replies.iter().any(|reply| reply.connection >= first && reply.value.is_ok()) {
                return Ok(());
            }
        }
        Err(format!("etcd has acknowledged no write in {} s", TIMEOUT.as_secs()))
    };
    (0..WARM_UP).try_for_each(|_| write())?;

    let start = Instant::now();
    servers.cluster.kill(leader);
    write()?;
    let time = start.elapsed();

    servers.restart_etcd(leader)?;
    Ok(time)
}

/// Restarts the leader in an orderly way. Returns the longest time without an acknowledged write,
/// until the server has caught up. No write may be in doubt.
pub(super) fn measure_restart(servers: &mut Servers) -> Result<Duration, String> {
    let leader = servers.leader()?.index;
    let mut writers = Writers::start(servers)?;
    for _ in 0..WARM_UP {
        writers.write_after(Instant::now())?;
    }
    writers.in_doubt = 0;
    // No client writes while this thread starts or asks a server, so that time does not count.
    let mut longest = Duration::ZERO;
    let mut write = |writers: &mut Writers| -> Result<(), String> {
        let begun = Instant::now();
        longest = longest.max(writers.write_after(begun)? - begun);
        Ok(())
    };
    signal(Signal::TERM, servers.cluster.pid(leader));
    while !servers.cluster.servers[leader].as_mut().is_none_or(Process::has_ended) {
        write(&mut writers)?;
    }
    servers.start_server(leader, &[])?;
    let committed = servers.commit_index()?;
    while !servers.cluster.has_applied(leader, committed) {
        write(&mut writers)?;
    }
    match writers.in_doubt {
        0 => Ok(longest),
        count => Err(format!("{count} writes are in doubt after an orderly restart")),
    }
}

/// Injects a fault into the leader, and repairs it after the next acknowledged write.
pub(super) fn measure_once(servers: &mut Servers, fault: Fault) -> Result<Duration, String> {
    let leader = servers.leader()?.index;
    let mut writers = Writers::start(servers)?;
    for _ in 0..WARM_UP {
        writers.write_after(Instant::now())?;
    }
    let start = Instant::now();
    match fault {
        Fault::Kill => servers.cluster.kill(leader),
        Fault::Hang => servers.cluster.process(leader).pause(),
        Fault::CutOff => {
            servers.links()?.set(Conditions::CUT, |from, to| from == leader || to == leader);
        }
    }
    let acknowledged = writers.write_after(Instant::now());
    match fault {
        Fault::Kill => servers.restart(leader)?,
        Fault::Hang => servers.cluster.process(leader).resume(),
        Fault::CutOff => servers.links()?.repair(),
    }
    servers.leader()?;
    Ok(acknowledged?.duration_since(start))
}

/// One writing client for each server.
struct Writers {
    connections: Connections,
    clients: Vec<Writer>,
    /// The number of writes whose servers do not know the outcome.
    in_doubt: usize,
}

struct Writer {
    port: u16,
    /// None after a refused connection.
    connection: Option<usize>,
    /// The time of the last write or refused connection.
    sent: Instant,
}

impl Writers {
    fn start(servers: &Servers) -> Result<Writers, String> {
        let writer = |port| Writer { port, connection: None, sent: Instant::now() };
        let clients = servers.cluster.client_ports().into_iter().map(writer).collect();
        let mut writers = Writers {
            connections: Connections::new(Certificates::default())?,
            clients,
            in_doubt: 0,
        };
        (0..writers.clients.len()).for_each(|index| writers.reconnect(index));
        Ok(writers)
    }

    /// Writes on a new connection. Replies on the old one are ignored.
    fn reconnect(&mut self, index: usize) {
        let client = &mut self.clients[index];
        client.connection = self.connections.connect(client.port).ok();
        self.write(index);
    }

    fn write(&mut self, index: usize) {
        let client = &mut self.clients[index];
        client.sent = Instant::now();
        if let Some(connection) = client.connection {
            // A failed request has no reply, so the client reconnects later.
            let _ = self.connections.request(connection, &[b"SET", b"k", b"v"]);
        }
    }

    /// Runs all clients until a write is acknowledged that was sent after this time. Returns the
    /// time of the acknowledgement.
    fn write_after(&mut self, time: Instant) -> Result<Instant, String> {
        let (mut replies, mut last_error) = (Vec::new(), "no reply".to_owned());
        while time.elapsed() < TIMEOUT {
            self.connections.poll(POLL_INTERVAL, &mut replies)?;
            let now = Instant::now();
            let mut is_acknowledged = false;
            for Reply { connection, value, .. } in replies.drain(..) {
                let is_current = |client: &Writer| client.connection == Some(connection);
                let Some(index) = self.clients.iter().position(is_current) else { continue };
                match value {
                    Ok(Value::Simple(_)) => is_acknowledged |= self.clients[index].sent >= time,
                    Ok(other) => {
                        last_error = format!("{other:?}");
                        self.in_doubt += usize::from(last_error.contains("INDOUBT"));
                    }
                    Err(error) => {
                        last_error = error;
                        self.reconnect(index);
                        continue;
                    }
                }
                self.write(index);
            }
            for index in 0..self.clients.len() {
                if self.clients[index].sent.elapsed() >= RECONNECT_AFTER {
                    self.reconnect(index);
                }
            }
            if is_acknowledged {
                return Ok(now);
            }
        }
        Err(format!("no acknowledged write in {} s; the last: {last_error}", TIMEOUT.as_secs()))
    }
}
