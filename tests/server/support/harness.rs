//! Starts clusters with the settings for tests, each in a directory of its own.

use crate::cluster::Cluster;
use quorate_support::Harness;
use std::fs::File;
use std::path::PathBuf;
use std::process::Command;

/// The options of all tests. Requests must end before the test does.
const OPTIONS: &str = "--segment-bytes 1M --heartbeat 50ms --election-min 300ms \
    --election-max 600ms --request-timeout 3s";

/// The further options of tests without a failover. The first election comes early. After it, a busy
/// machine causes no election, and no request expires. So these tests need no retries. They also run
/// several client threads, as large machines do.
const STABLE: [&str; 6] =
    ["--client-threads", "2", "--leader-patience", "10", "--request-timeout", "20s"];

/// Keeps the leader through a stall of a second, for the tests of failover that also depend on its
/// identity or term. The first election also waits for this timeout.
pub const ONE_LEADER: [&str; 4] = ["--election-min", "1500ms", "--election-max", "2s"];

/// Lets the requests in a test of failover outlast an election on a slow disk.
pub const LONG_REQUESTS: [&str; 2] = ["--request-timeout", "20s"];

/// Waits until no other test of this program runs a cluster. The machine may have only two cores.
///
/// The tests may be threads or processes, so they lock a file beside the program.
pub fn cluster_lock() -> File {
    let program = std::env::current_exe().expect("the path of the test program");
    let file = File::create(program.with_extension("lock")).expect("a writable folder");
    file.lock().expect("a file system with locks");
    file
}

/// A [`Harness`] for the `quorate` binary that also starts clusters.
#[derive(Clone, Copy, Debug)]
pub struct ClusterHarness {
    harness: Harness,
    is_concurrent: bool,
    has_failover: bool,
}

impl ClusterHarness {
    /// Creates a harness whose clusters run one at a time, and keep their first leader.
    pub const fn new(harness: Harness) -> ClusterHarness {
        ClusterHarness { harness, is_concurrent: false, has_failover: false }
    }

    /// Returns a harness whose clusters run beside others, without the [`cluster_lock`]. It suits
    /// tests that mostly wait for a timer of the server, and that no election can disturb.
    pub const fn concurrent(self) -> ClusterHarness {
        ClusterHarness { is_concurrent: true, ..self }
    }

    /// Returns a harness whose servers notice a missing server within a second. A busy machine can
    /// then cause an election at any time.
    pub const fn with_failover(self) -> ClusterHarness {
        ClusterHarness { has_failover: true, ..self }
    }

    /// See [`Harness::command`].
    pub fn command(self) -> Command {
        self.harness.command()
    }

    /// See [`Harness::directory`].
    pub fn directory(self, name: &str) -> PathBuf {
        self.harness.directory(name)
    }

    /// Starts a cluster of `count` servers in the directory for `name`, and waits for a leader.
    pub fn start(self, name: &str, count: usize) -> Cluster {
        self.start_with(name, count, &[])
    }

    /// Like [`ClusterHarness::start`], with more options for `quorate serve`.
    pub fn start_with(self, name: &str, count: usize, options: &[&str]) -> Cluster {
        let mut cluster = self.prepare(name, count, options);
        cluster.start_all();
        cluster
    }

    /// Creates a cluster without starting its servers. It holds the [`cluster_lock`], unless the
    /// harness is [concurrent](ClusterHarness::concurrent).
    pub fn prepare(self, name: &str, count: usize, options: &[&str]) -> Cluster {
        let lock = (!self.is_concurrent).then(cluster_lock);
        let mut cluster = Cluster::new(self.harness.program().into(), self.directory(name), count);
        let stable = STABLE.into_iter().filter(|_| !self.has_failover);
        let options = OPTIONS.split(' ').chain(stable).chain(options.iter().copied());
        cluster.options = options.map(String::from).collect();
        cluster.lock = lock;
        cluster
    }
}
