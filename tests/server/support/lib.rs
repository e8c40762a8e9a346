//! Runs clusters of the full server on loopback, for the tests and the benchmarks.
//!
//! A test program creates one [`ClusterHarness`], and starts a [`Cluster`] in each test:
//!
//! ```text
//! const SERVERS: ClusterHarness = ClusterHarness::new(HARNESS);
//!
//! let cluster = SERVERS.start("my_test", 3);
//! let reply = cluster.connect(cluster.leader()).request(&["SET", "key", "value"]);
//! ```

mod client;
mod cluster;
mod harness;
mod info;
mod proxy;

pub use client::Client;
pub use cluster::Cluster;
pub use harness::{ClusterHarness, LONG_REQUESTS, ONE_LEADER, cluster_lock};
pub use info::{Info, Leader, info};
pub use proxy::{Conditions, Link, Links};
