//! Writes at full speed for a long time. Memory and disk must not grow.

use super::load::Latencies;
use super::snapshots::figure;
use super::usage::Usage;
use super::watch::{Scale, Watch, disk_limit, start};
use crate::summary::Summary;
use std::path::Path;
use std::time::{Duration, Instant};

/// The number of printed lines.
const LINES: u32 = 90;
/// The peak memory of the second half, divided by that of the first half.
const GROWTH: f64 = 1.1;

/// Fills three servers, and writes for the given time.
pub(crate) fn measure(directory: &Path, scale: Scale, summary: &mut Summary) {
    let measured = start(directory, scale.data())
        .and_then(|servers| run(Watch::connect(&servers, scale.data())?, scale));
    let figures = measured.map(|(disk, growth)| {
        let limit = disk_limit(scale.data()).round();
        vec![
            figure("disk of a server", disk, "MiB", Some(limit)),
            figure("memory in the second half, relative to the first", growth, "x", Some(GROWTH)),
        ]
    });
    summary.add("endurance", figures);
}

/// Prints the peak usage of each server in each period. Returns the peak disk usage in
/// MiB, and the growth of the memory.
fn run(mut watch: Watch<'_>, scale: Scale) -> Result<(f64, f64), String> {
    let time = Duration::from_secs(60 * scale.minutes);
    let (start, mut periods) = (Instant::now(), Vec::new());
    println!("minutes    k/s  p99 ms  memory of each server, MiB  disk of each server, MiB");
    for period in 1..=LINES {
        let (mut writes, mut most) = (Vec::new(), Vec::new());
        while writes.is_empty() || start.elapsed() < time * period / LINES {
            let moment = watch.next()?;
            writes.push(moment.writes);
            most = greatest(&most, &moment.usages);
        }
        let (minutes, writes) = (start.elapsed().as_secs_f64() / 60.0, Latencies::sum(&writes));
        let (rate, p99) = (writes.rate(), writes.percentile(99));
        let column = |value: fn(&Usage) -> f64| {
            most.iter().map(|usage| format!("{:>8.0}", value(usage))).collect::<String>()
        };
        let (memory, disk) = (column(|usage| usage.memory), column(|usage| usage.disk));
        println!("{minutes:>7.1} {rate:>6.1} {p99:>7.2} {memory:>27} {disk:>25}");
        periods.push(most);
    }
    let (first, second) = periods.split_at(periods.len() / 2);
    let most = |periods: &[Vec<Usage>], value: fn(&Usage) -> f64| {
        periods.iter().flatten().map(value).fold(f64::NAN, f64::max)
    };
    let growth = most(second, |usage| usage.memory) / most(first, |usage| usage.memory);
    Ok((most(&periods, |usage| usage.disk), growth))
}

/// Returns the greater memory and disk of each server.
fn greatest(before: &[Usage], now: &[Usage]) -> Vec<Usage> {
    let mut most = now.to_vec();
    for (most, before) in most.iter_mut().zip(before) {
        most.memory = most.memory.max(before.memory);
        most.disk = most.disk.max(before.disk);
    }
    most
}
