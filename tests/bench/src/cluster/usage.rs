//! The memory and the disk that a server uses, and the state that explains them.

use super::servers::Servers;
use quorate_support::footprint;
use serde_json::Value;

/// The time limit for `/status`, in seconds. A server with a large data set may be busy.
const TIMEOUT: u64 = 5;

/// The bytes in a MiB.
pub(super) const MIB: f64 = (1 << 20) as f64;

/// A server at one moment. Sizes are in MiB.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
pub(super) struct Usage {
    pub(super) memory: f64,
    pub(super) disk: f64,
    /// The log without snapshots.
    pub(super) log: f64,
    /// The last index in the snapshot with which the log on the disk begins.
    pub(super) snapshot: u64,
    /// The number of bytes of the next snapshot, while the server saves or fetches it.
    pub(super) progress: Option<u64>,
    /// The number of snapshots that the server has begun to fetch.
    pub(super) fetched: u64,
    /// The longest time for which a snapshot has blocked the driver, in seconds.
    pub(super) longest_pause: f64,
    pub(super) last_applied: u64,
    /// The number of elections that the server has started.
    pub(super) elections: u64,
}

impl Usage {
    /// Returns the usage of a running server.
    pub(super) fn of(servers: &Servers, index: usize) -> Result<Usage, String> {
        let name = |error: String| format!("n{}: {error}", index + 1);
        let address = format!("http://127.0.0.1:{}/status", servers.cluster.http_port(index));
        let reply = minreq::get(address).with_timeout(TIMEOUT).send();
        let reply = reply.map_err(|error| name(error.to_string()))?;
        let status = serde_json::from_slice(reply.as_bytes());
        let status: Value = status.map_err(|error| name(error.to_string()))?;
        let missing = || name("the system does not report the memory of a process".into());
        let memory = footprint::memory(servers.cluster.pid(index)).ok_or_else(missing)?;
        let disk = footprint::disk(&servers.cluster.data(index))
            .map_err(|error| name(error.to_string()))?;
        Ok(Usage { memory: memory as f64 / MIB, disk: disk as f64 / MIB, ..Usage::read(&status) })
    }

    /// Reads the status of a server.
    fn read(status: &Value) -> Usage {
        let number = |path: &str| status.pointer(path).and_then(Value::as_u64);
        let count = |path: &str| number(path).unwrap_or_default();
        let pause = status.pointer("/snapshot/longest_pause_seconds").and_then(Value::as_f64);
        Usage {
            log: count("/disk/log_bytes") as f64 / MIB,
            snapshot: count("/snapshot/last_index"),
            progress: number("/snapshot/next_bytes"),
            fetched: count("/snapshot/fetched"),
            longest_pause: pause.unwrap_or(f64::NAN),
            last_applied: count("/last_applied"),
            elections: count("/elections/started"),
            ..Usage::default()
        }
    }
}

/// Waits until all servers have applied the log and none saves a snapshot, which would slow down
/// the next sample.
pub(super) fn settle(servers: &Servers) -> Result<Vec<Usage>, String> {
    let committed = servers.commit_index()?;
    let idle = |index| {
        let usage = Usage::of(servers, index).ok()?;
        (usage.last_applied >= committed && usage.progress.is_none()).then_some(usage)
    };
    let cluster = &servers.cluster;
    cluster.try_wait("the servers are idle", || cluster.running().map(idle).collect())
}

#[cfg(test)]
mod tests {
    use super::Usage;
    use crate::scratch::ScratchDirectory;
    use quorate_support::footprint::disk;
    use serde_json::json;

    #[test]
    fn usage_is_read_from_the_status() {
        let status = json!({
            "last_applied": 8,
            "disk": { "log_bytes": 3 << 20 },
            "snapshot": { "last_index": 5, "next_bytes": 0, "fetched": 1, "longest_pause_seconds": 0.5 },
            "elections": { "started": 2 },
        });
        let expected = Usage {
            log: 3.0,
            snapshot: 5,
            progress: Some(0),
            fetched: 1,
            longest_pause: 0.5,
            last_applied: 8,
            elections: 2,
            ..Usage::default()
        };
        assert_eq!(Usage::read(&status), expected);
        assert!(Usage::read(&json!({})).longest_pause.is_nan());
    }

    #[test]
    fn files_count_as_the_disk_stores_them() {
        let directory = ScratchDirectory::new("bench-usage-test").expect("created");
        assert_eq!(disk(directory.path()).expect("read"), 0);
        std::fs::write(directory.path().join("file"), vec![1; 100_000]).expect("written");
        let file = std::fs::File::open(directory.path().join("file")).expect("opened");
        file.sync_all().expect("durable");
        assert!((100_000..200_000).contains(&disk(directory.path()).expect("read")));
    }
}
