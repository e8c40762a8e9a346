//! Runs server processes on loopback, for the tests and the benchmarks.
//!
//! A test program creates one [`Harness`], and starts a [`Cluster`] in each test:
//!
//! ```text
//! const HARNESS: Harness = Harness::new(
//!     env!("CARGO_BIN_EXE_quorate"),
//!     concat!(env!("CARGO_TARGET_TMPDIR"), "/my_tests"),
//! );
//!
//! let cluster = HARNESS.start("my_test", 3);
//! let reply = cluster.connect(cluster.leader()).request(&["SET", "key", "value"]);
//! ```
//!
//! Most functions panic on a failure, which fails the test. The benchmarks report a failure and
//! continue, so they call the variants named `try_*`.

mod client;
mod cluster;
pub mod footprint;
mod harness;
mod info;
mod ports;
mod process;
mod progress;
mod proxy;
pub mod shell;
mod wait;

pub use client::Client;
pub use cluster::Cluster;
pub use harness::{Harness, LONG_REQUESTS, ONE_LEADER, cluster_lock};
pub use info::{Info, Leader, info};
pub use ports::{Ports, free_ports};
pub use process::{Process, Signal, is_alive, piped, signal};
pub use progress::is_progress;
pub use proxy::{Conditions, Link, Links};
pub use wait::{TIMEOUT, try_wait_for, wait_for, wait_until};
