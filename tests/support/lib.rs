//! Processes, ports, directories and waits, for the tests and the benchmarks of all crates.
//!
//! A test program creates one [`Harness`], and each test gets a directory from it:
//!
//! ```text
//! const HARNESS: Harness = Harness::new(
//!     env!("CARGO_BIN_EXE_quorate"),
//!     concat!(env!("CARGO_TARGET_TMPDIR"), "/my_tests"),
//! );
//!
//! let output = HARNESS.command().current_dir(HARNESS.directory("my_test")).arg("list").output();
//! ```
//!
//! Most functions panic on a failure, which fails the test. The benchmarks report a failure and
//! continue, so they call the variants named `try_*`.

pub mod footprint;
mod harness;
mod ports;
mod process;
mod progress;
pub mod shell;
mod wait;

pub use harness::Harness;
pub use ports::{Ports, free_ports};
pub use process::{Process, Signal, is_alive, piped, signal};
pub use progress::is_progress;
pub use wait::{TIMEOUT, or_panic, try_wait_for, wait_for, wait_until};
