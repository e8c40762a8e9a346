//! The CPU time of a write: through the handle of an embedded replica, and through a follower.
//!
//! Three replicas and three servers of `quorate serve` run at the same time, with real logs and
//! values of the same size, and take turns. The time of the replicas includes that of their callers.
//!
//! Three other replicas show that memory follows the state: their peak after ten times as many writes.

use super::load::{Operation, SMALL, Until, fill, retry, run_at};
use super::servers::{Options, Servers};
use crate::figure::{Figure, Goal};
use crate::summary::Summary;
use quorate_replica::{
    Config, Frozen, Handle, Index, Replica, ServerId, SnapshotRule, StateMachine,
};
use quorate_support::footprint::{cpu_seconds, peak_memory};
use quorate_support::{TIMEOUT, free_ports, try_wait_for};
use std::collections::BTreeMap;
use std::error::Error;
use std::io::{self, BufRead, BufReader, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

const ROUNDS: usize = 9;
const TIME: Duration = Duration::from_millis(700);

/// A number of writes that causes two snapshots.
const FEW_WRITES: f64 = 600_000.0;

/// The counterpart of `SET`, with numbers as keys.
#[derive(Default)]
struct Map {
    values: BTreeMap<usize, String>,
}

impl StateMachine for Map {
    type Command = (usize, String);
    type Query = ();
    type Reply = ();

    fn apply(&mut self, _: Index, (key, value): &(usize, String)) {
        self.values.entry(*key).or_default().clone_from(value);
    }

    fn query(&self, (): &()) {}

    fn snapshot_rule() -> SnapshotRule {
        SnapshotRule::BoundedMemory
    }

    fn freeze(&self) -> Option<Frozen> {
        let state = self.values.clone();
        Some(Box::new(move |out| Ok(serde_json::to_writer(out, &state)?)))
    }

    fn read(data: &mut dyn io::Read) -> io::Result<Map> {
        Ok(Map { values: serde_json::from_reader(BufReader::new(data))? })
    }
}

/// Runs one replica, given its id, its directory and all addresses. Each line of its input is a number
/// of callers. It answers with the number of their writes, or with 0 if it does not lead.
pub(crate) fn serve(arguments: &[String]) -> Result<(), Box<dyn Error>> {
    let [id, data, addresses @ ..] = arguments else {
        return Err("expected ID DIR ADDRESS...".into());
    };
    let id = ServerId::new(id.parse()?).ok_or("ids begin at 1")?;
    let servers = (1..).filter_map(ServerId::new).zip(addresses.iter().cloned());
    let (me, peers): (Vec<_>, Vec<_>) = servers.partition(|(server, _)| *server == id);
    let mut config = Config::new("bench", id, data, &me.first().ok_or("no address")?.1);
    (config.peers, config.create) = (peers, true);
    let replica = Replica::open(config, Map::default())?;
    let executor = tokio::runtime::Builder::new_current_thread().build()?;
    for line in io::stdin().lines() {
        let (handle, end, mut writes) = (replica.handle(), Instant::now() + TIME, 0);
        let callers = if handle.status().leads() { line?.parse()? } else { 0 };
        let spawn = |seed| executor.spawn(write_until(handle.clone(), seed, end));
        for caller in Vec::from_iter((0..callers).map(spawn)) {
            writes += executor.block_on(caller)??;
        }
        println!("{writes}");
    }
    Ok(())
}

async fn write_until(handle: Handle<Map>, seed: u64, end: Instant) -> Result<u64, String> {
    let (mut random, mut writes) = (fastrand::Rng::with_seed(seed), 0);
    while Instant::now() < end {
        let command = (random.usize(..SMALL.keys), "v".repeat(SMALL.value_bytes));
        handle.write(command).await.map_err(|error| error.to_string())?;
        writes += 1;
    }
    Ok(writes)
}

/// Three processes of [`serve`].
struct Replicas(Vec<Child>);

impl Replicas {
    fn start(directory: &Path) -> io::Result<Replicas> {
        let addresses =
            Vec::from_iter(free_ports(3).iter().map(|port| format!("127.0.0.1:{port}")));
        let mut replicas = Replicas(Vec::new());
        for id in ["1", "2", "3"] {
            let mut command = Command::new(std::env::current_exe()?);
            command.args(["--replica", id]).arg(directory.join(id)).args(&addresses);
            replicas.0.push(command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?);
        }
        Ok(replicas)
    }

    /// Lets the leader write for a moment. Returns the number of writes.
    fn write(&mut self, callers: usize) -> Result<f64, String> {
        let ask = |child: &mut Child| {
            let mut line = String::new();
            writeln!(child.stdin.as_mut()?, "{callers}").ok()?;
            BufReader::new(child.stdout.as_mut()?).read_line(&mut line).ok()?;
            line.trim().parse::<f64>().ok()
        };
        let writes =
            self.0.iter_mut().map(ask).sum::<Option<f64>>().ok_or("a replica has failed")?;
        if writes > 0.0 { Ok(writes) } else { Err("no replica leads".into()) }
    }

    /// Returns the CPU time of all replicas for one write at the leader, in microseconds.
    fn sample(&mut self, callers: usize) -> Result<f64, String> {
        let seconds =
            |all: &[Child]| all.iter().map(|one| cpu_seconds(one.id())).sum::<Option<f64>>();
        let before = seconds(&self.0);
        let writes = self.write(callers)?;
        let spent = seconds(&self.0).zip(before).map_or(f64::NAN, |(after, before)| after - before);
        Ok(spent * 1e6 / writes)
    }

    /// Returns the most memory that any replica has had, in MiB.
    fn peak(&self) -> f64 {
        let peak = self.0.iter().filter_map(|child| peak_memory(child.id())).max();
        peak.map_or(f64::NAN, |bytes| bytes as f64 / f64::from(1 << 20))
    }
}

impl Drop for Replicas {
    fn drop(&mut self) {
        self.0.iter_mut().for_each(|child| drop((child.kill(), child.wait())));
    }
}

pub(crate) fn measure(directory: &Path, summary: &mut Summary) {
    summary.add("embedding", rounds(directory).map(|rounds| figures(&rounds)));
    summary.add("memory of replicas", memory(&directory.join("memory")));
}

fn memory(directory: &Path) -> Result<Vec<Figure>, String> {
    let mut replicas = Replicas::start(directory).map_err(|error| error.to_string())?;
    let mut writes = 0.0;
    let mut peak_after = |goal: f64| {
        while writes < goal {
            writes += try_wait_for(TIMEOUT, || replicas.write(256))?;
        }
        Ok::<_, String>((writes, replicas.peak()))
    };
    let (few, early) = peak_after(FEW_WRITES)?;
    let (_, late) = peak_after(10.0 * few)?;

    let figure = |name: &str, value, unit, goal| Figure {
        name: name.into(),
        rounds: vec![value],
        unit,
        goal,
    };
    Ok(vec![
        figure("peak memory after two snapshots", early, "MiB", None),
        figure(
            "the same after ten times as many writes",
            late / early,
            "x",
            Some(Goal::at_most(1.2)),
        ),
    ])
}

/// The samples of a round, in microseconds for a write.
const SAMPLES: [&str; 5] = [
    "handle, 64 callers",
    "SET at the leader, 64 clients",
    "SET at a follower, 64 clients",
    "handle, 256 callers",
    "SET at the leader, 256 clients",
];

fn rounds(directory: &Path) -> Result<Vec<[f64; 5]>, String> {
    let servers = Servers::start(Options::default(), directory)?;
    fill(&servers, SMALL)?;
    let mut replicas = Replicas::start(directory).map_err(|error| error.to_string())?;
    try_wait_for(TIMEOUT, || replicas.sample(1))?;
    let set = |offset, clients| {
        let sample =
            retry(|| run_at(&servers, offset, clients, Operation::Set, SMALL, Until::Time(TIME)));
        sample.map(|sample| sample.server_time().unwrap_or(f64::NAN))
    };
    let mut handle = |callers| retry(|| replicas.sample(callers));
    (0..ROUNDS)
        .map(|_| Ok([handle(64)?, set(0, 64)?, set(1, 64)?, handle(256)?, set(0, 256)?]))
        .collect()
}

fn figures(rounds: &[[f64; 5]]) -> Vec<Figure> {
    let time = |(sample, name): (usize, &str)| Figure {
        name: format!("CPU time: {name}"),
        rounds: rounds.iter().map(|round| round[sample]).collect(),
        unit: "us",
        goal: None,
    };
    let ratio = |(name, sample, reference, bar): (&str, usize, usize, f64)| Figure {
        name: name.into(),
        rounds: rounds.iter().map(|round| round[sample] / round[reference]).collect(),
        unit: "x",
        goal: Some(Goal::at_most(bar).by_median()),
    };
    let ratios = [
        ("handle, relative to quorate serve, 64 callers", 0, 1, 0.6),
        ("handle, relative to quorate serve, 256 callers", 3, 4, 0.35),
        ("SET at a follower, relative to the leader", 2, 1, 1.4),
    ];
    SAMPLES.into_iter().enumerate().map(time).chain(ratios.map(ratio)).collect()
}
