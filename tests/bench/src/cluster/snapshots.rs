//! The costs of snapshots, restarts and new servers with a large data set.

use super::load::{Data, Latencies, Until};
use super::servers::Servers;
use super::usage::Usage;
use super::watch::{Moment, Scale, Watch, disk_limit, log_size, start};
use crate::figure::{Figure, Goal};
use crate::summary::Summary;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

/// More entries than a leader keeps for slow followers.
const KEPT_ENTRIES: usize = 20_000;
/// The log of a server that restarts soon after a snapshot, in MiB.
const SHORT_LOG: f64 = 64.0;
/// The writes per second while a server is replaced.
const RATE: f64 = 20_000.0;
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The maximum time until a server has fetched a snapshot.
const TIMEOUT: Duration = Duration::from_secs(300);

type Part = fn(&mut Servers, Data) -> Result<Vec<Figure>, String>;

const PARTS: [(&str, Part); 4] = [
    ("save snapshots", save),
    ("restart a follower", restart),
    ("install a snapshot", install),
    ("replace a server", replace),
];

/// Fills three servers, and measures all parts on them.
pub(crate) fn measure(directory: &Path, scale: Scale, summary: &mut Summary) {
    match start(directory, scale.data()) {
        Ok(mut servers) => {
            for (name, part) in PARTS {
                eprintln!("-- {name}");
                summary.add(name, part(&mut servers, scale.data()));
            }
        }
        Err(error) => summary.add("snapshots", Err(error)),
    }
}

/// Returns a figure with a single value.
pub(super) fn figure(name: &str, value: f64, unit: &'static str, most: Option<f64>) -> Figure {
    Figure { name: name.into(), rounds: vec![value], unit, goal: most.map(Goal::at_most) }
}

/// Writes at full speed until each server has saved a snapshot, and then for the same time.
fn save(servers: &mut Servers, data: Data) -> Result<Vec<Figure>, String> {
    let moments = Watch::connect(servers, data)?.write_until("snapshot", |moments| {
        let [quiet, busy] = [false, true].map(|busy| select(moments, busy).count());
        busy > 0 && quiet >= busy && servers_of(moments).all(|usages| has_saved(&usages))
    })?;
    let [quiet, busy] =
        [false, true].map(|busy| Latencies::sum(select(&moments, busy)).percentile(99));
    let most = |value: fn(&Usage) -> f64| {
        let usages = moments.iter().flat_map(|moment| &moment.usages);
        usages.map(value).fold(f64::NAN, f64::max)
    };
    let growth = servers_of(&moments).map(growth).fold(f64::NAN, f64::max);
    let pause = most(|usage| usage.longest_pause * 1e3);
    Ok(vec![
        figure("snapshot: longest pause of a driver", pause, "ms", Some(1.0)),
        figure("SET: p99 without a snapshot", quiet, "ms", None),
        figure("SET: p99 while servers save snapshots", busy, "ms", None),
        figure("SET: p99 while saving, relative to not saving", busy / quiet, "x", Some(2.0)),
        figure("memory while saving, relative to before", growth, "x", Some(1.4)),
        figure("disk of a server", most(|usage| usage.disk), "MiB", Some(disk_limit(data).round())),
    ])
}

/// Returns the usages of each server in order.
fn servers_of(moments: &[Moment]) -> impl Iterator<Item = Vec<Usage>> {
    let count = moments.first().map_or(0, |moment| moment.usages.len());
    (0..count).map(|server| moments.iter().map(|moment| moment.usages[server]).collect())
}

/// Returns the writes while some server saves a snapshot, or all others.
fn select(moments: &[Moment], busy: bool) -> impl Iterator<Item = &Latencies> {
    let is_busy =
        move |index: usize| moments[index.saturating_sub(1)..=index].iter().any(Moment::is_busy);
    let indices = (0..moments.len()).filter(move |index| is_busy(*index) == busy);
    indices.map(|index| &moments[index].writes)
}

/// Returns whether a server has saved a snapshot meanwhile.
fn has_saved(usages: &[Usage]) -> bool {
    usages.windows(2).any(|pair| pair[0].snapshot != pair[1].snapshot)
}

/// Returns the peak memory of a server that saves a snapshot, divided by that just before.
fn growth(usages: Vec<Usage>) -> f64 {
    let (mut before, mut most) = (f64::NAN, f64::NAN);
    for usage in usages {
        match usage.progress {
            None => before = usage.memory,
            Some(_) => most = most.max(usage.memory / before),
        }
    }
    most
}

/// Restarts a follower with a short log, and just before the next snapshot.
fn restart(servers: &mut Servers, data: Data) -> Result<Vec<Figure>, String> {
    let follower = (servers.leader()?.index + 1) % 3;
    let mut watch = Watch::connect(servers, data)?;
    let saves = |moments: &[Moment]| {
        moments.last().is_some_and(|last| last.usages[follower].progress.is_some())
    };
    watch.write_until("snapshot", saves)?;
    wait("saved snapshot", || Ok(Usage::of(servers, follower)?.progress.is_none()))?;
    while Usage::of(servers, follower)?.log < SHORT_LOG.min(log_size(data) / 2.0) {
        watch.clients.run(Until::Time(POLL_INTERVAL))?;
    }
    drop(watch);
    let short = measure_restart(servers, follower, "a short", 5.0)?;
    let long = 0.9 * log_size(data);
    let is_long =
        |moments: &[Moment]| moments.last().is_some_and(|last| last.usages[follower].log >= long);
    Watch::connect(servers, data)?.write_until("long log", is_long)?;
    Ok(vec![short, measure_restart(servers, follower, "a long", 10.0)?])
}

/// Kills a server, and measures the seconds until it has applied all entries again.
fn measure_restart(
    servers: &mut Servers,
    index: usize,
    length: &str,
    most: f64,
) -> Result<Figure, String> {
    eprintln!("-- restart with {:.0} MiB of log", Usage::of(servers, index)?.log);
    servers.cluster.kill(index);
    let start = Instant::now();
    servers.restart(index)?;
    let name = format!("restart with {length} log");
    Ok(figure(&name, start.elapsed().as_secs_f64(), "s", Some(most)))
}

/// Pauses a follower until it needs a snapshot, which replaces its own data.
fn install(servers: &mut Servers, data: Data) -> Result<Vec<Figure>, String> {
    let follower = (servers.leader()?.index + 1) % 3;
    let before = Usage::of(servers, follower)?;
    let mut watch = Watch::connect(servers, data)?.without(follower);
    servers.cluster.process(follower).pause();
    let has_newer =
        |moment: &Moment| moment.usages.iter().all(|usage| usage.snapshot > before.last_applied);
    watch.write_until("snapshot", |moments| moments.last().is_some_and(has_newer))?;
    watch.clients.run(Until::Count(KEPT_ENTRIES))?;
    let last = watch.usages()?.iter().map(|usage| usage.last_applied).max().unwrap_or_default();
    servers.cluster.process(follower).resume();
    let mut most = before.memory;
    wait("installed snapshot", || {
        let usage = Usage::of(servers, follower)?;
        most = most.max(usage.memory);
        Ok(usage.last_applied >= last)
    })?;
    let name = "memory while installing, relative to before";
    Ok(vec![figure(name, most / before.memory, "x", Some(2.1))])
}

/// Replaces a dead follower under a steady load.
fn replace(servers: &mut Servers, data: Data) -> Result<Vec<Figure>, String> {
    let old = (servers.leader()?.index + 1) % 3;
    servers.cluster.kill(old);
    let mut watch = Watch::connect(servers, data)?;
    let elections = |usages: Vec<Usage>| usages.iter().map(|usage| usage.elections).sum::<u64>();
    let before = elections(watch.usages()?);
    watch.clients.rate = Some(RATE);
    let Watch { mut clients, .. } = watch;
    let start = Instant::now();
    let new = servers.join()?;
    let servers = &*servers;
    let writes = thread::scope(|scope| {
        let change = scope.spawn(|| servers.replace(old, new));
        let mut writes = Vec::new();
        while !change.is_finished() {
            writes.push(clients.run(Until::Time(POLL_INTERVAL * 5))?);
        }
        change.join().map_err(|_| "the replacement panicked".to_owned())??;
        Ok::<_, String>(Latencies::sum(&writes))
    })?;
    let seconds = start.elapsed().as_secs_f64();
    let fetched = Usage::of(servers, new)?.fetched as f64;
    let after: Result<Vec<Usage>, String> =
        servers.cluster.running().map(|index| Usage::of(servers, index)).collect();
    let elections = elections(after?) - before;
    Ok(vec![
        figure("new server: time until it has replaced the old one", seconds, "s", Some(30.0)),
        figure("new server: snapshots fetched", fetched, "", Some(1.0)),
        figure("new server: elections", elections as f64, "", Some(0.0)),
        figure("new server: SET meanwhile", writes.rate(), "k/s", None),
    ])
}

/// Waits until a condition holds.
fn wait(what: &str, mut holds: impl FnMut() -> Result<bool, String>) -> Result<(), String> {
    let start = Instant::now();
    while !holds()? {
        if start.elapsed() > TIMEOUT {
            return Err(format!("no {what} after {} s", TIMEOUT.as_secs()));
        }
        thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::{Latencies, Moment, Usage, growth, has_saved, select};
    use std::time::Duration;

    fn usage(memory: f64, snapshot: u64, progress: Option<u64>) -> Usage {
        Usage { memory, snapshot, progress, ..Usage::default() }
    }

    #[test]
    fn memory_is_compared_with_that_just_before() {
        let saving = |memory| usage(memory, 0, Some(1));
        let idle = |memory| usage(memory, 0, None);
        let usages = vec![idle(10.0), saving(14.0), saving(12.0), idle(20.0), saving(22.0)];
        assert_eq!(growth(usages), 1.4);
        assert!(growth(vec![saving(9.0), idle(3.0)]).is_nan());
    }

    #[test]
    fn writes_before_and_after_a_busy_moment_are_told_apart() {
        let moment = |(writes, progress)| Moment {
            writes: Latencies::new(vec![Duration::ZERO; writes], Duration::ZERO),
            usages: vec![usage(1.0, 0, None), usage(1.0, 0, progress)],
        };
        // The snapshot may have ended during the third interval.
        let moments = [(1, None), (2, Some(0)), (3, None), (4, None)].map(moment);
        let counts = |busy| select(&moments, busy).map(Latencies::count).collect::<Vec<_>>();
        assert_eq!([counts(false), counts(true)], [[1, 4], [2, 3]]);
        assert!(has_saved(&[usage(1.0, 4, None), usage(1.0, 7, None)]));
        assert!(!has_saved(&[usage(1.0, 4, None)]));
    }
}
