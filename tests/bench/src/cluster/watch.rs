//! Load on a large data set, with the usage of the servers at short intervals.

use super::load::{Clients, Data, Latencies, Operation, Until, fill};
use super::servers::{Options, Servers};
use super::usage::{MIB, Usage};
use std::path::Path;
use std::time::{Duration, Instant};

const CLIENTS: usize = 64;
/// The sampling interval.
const INTERVAL: Duration = Duration::from_millis(500);
/// The maximum time until the servers reach an expected state.
const TIMEOUT: Duration = Duration::from_secs(600);

/// The size of the data, and the duration of the endurance test.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Scale {
    pub(crate) megabytes: usize,
    pub(crate) minutes: u64,
}

impl Scale {
    /// Returns data of this size with values of 1,000 bytes.
    pub(super) fn data(self) -> Data {
        Data { keys: self.megabytes * 1_000, value_bytes: 1_000 }
    }
}

/// Returns the size of a snapshot of the data, in MiB. Each key has two lengths and a deadline.
pub(super) fn snapshot_size(data: Data) -> f64 {
    data.keys as f64 * (10 + data.value_bytes + 24) as f64 / MIB
}

/// Returns the size of the log between two snapshots, in MiB: that of the data, but at least 64.
pub(super) fn log_size(data: Data) -> f64 {
    snapshot_size(data).clamp(64.0, 1024.0)
}

/// Returns the maximum size of a server's directory in MiB: two snapshots, twice the log between
/// them, and a segment.
pub(super) fn disk_limit(data: Data) -> f64 {
    2.0 * snapshot_size(data) + 2.0 * log_size(data) + 64.0
}

/// Starts three servers, and sets each key once.
pub(super) fn start(directory: &Path, data: Data) -> Result<Servers, String> {
    eprintln!("-- {} keys with values of {} bytes", data.keys, data.value_bytes);
    let servers = Servers::start(Options::default(), directory)?;
    fill(&servers, data)?;
    Ok(servers)
}

/// Writes of the last interval, and the usage of the servers after it.
pub(super) struct Moment {
    pub(super) writes: Latencies,
    pub(super) usages: Vec<Usage>,
}

impl Moment {
    /// Returns whether a server saves or fetches a snapshot.
    pub(super) fn is_busy(&self) -> bool {
        self.usages.iter().any(|usage| usage.progress.is_some())
    }
}

/// Clients that write random keys, and the servers that are watched.
pub(super) struct Watch<'a> {
    servers: &'a Servers,
    watched: Vec<usize>,
    pub(super) clients: Clients,
}

impl<'a> Watch<'a> {
    /// Connects clients to the leader. Watches all running servers.
    pub(super) fn connect(servers: &'a Servers, data: Data) -> Result<Watch<'a>, String> {
        let clients = Clients::connect(servers, 0, CLIENTS, Operation::Set, data)?;
        Ok(Watch { servers, watched: servers.cluster.running().collect(), clients })
    }

    /// Watches all servers except for one.
    pub(super) fn without(mut self, server: usize) -> Watch<'a> {
        self.watched.retain(|index| *index != server);
        self
    }

    /// Returns the usage of the watched servers.
    pub(super) fn usages(&self) -> Result<Vec<Usage>, String> {
        self.watched.iter().map(|index| Usage::of(self.servers, *index)).collect()
    }

    /// Writes for a short time.
    pub(super) fn next(&mut self) -> Result<Moment, String> {
        let writes = self.clients.run(Until::Time(INTERVAL))?;
        Ok(Moment { writes, usages: self.usages()? })
    }

    /// Writes until a condition holds. Returns all moments.
    pub(super) fn write_until(
        &mut self,
        what: &str,
        holds: impl Fn(&[Moment]) -> bool,
    ) -> Result<Vec<Moment>, String> {
        let (start, mut moments) = (Instant::now(), Vec::new());
        while !holds(&moments) {
            if start.elapsed() > TIMEOUT {
                return Err(format!("no {what} after {} s", TIMEOUT.as_secs()));
            }
            moments.push(self.next()?);
        }
        Ok(moments)
    }
}

#[cfg(test)]
mod tests {
    use super::{Scale, disk_limit, log_size, snapshot_size};

    #[test]
    fn the_limit_of_the_disk_follows_from_the_data() {
        let data = Scale { megabytes: 1_000, minutes: 0 }.data();
        assert_eq!(snapshot_size(data).round(), 986.0);
        assert_eq!(disk_limit(data).round(), 4_008.0);
        assert_eq!(log_size(Scale { megabytes: 10, minutes: 0 }.data()), 64.0);
    }
}
