//! A deterministic simulation of whole servers, driven by one seed.
//!
//! Some failures need a power cut, a slow disk and an unlucky order of messages at the same time.
//! On real machines they are rare, and hard to reproduce. Here, a whole cluster and its clients run
//! in one thread. Time, disks, network and faults are simulated, and are all derived from a seed.
//! The same seed leads to the same run. FoundationDB is tested in the same way \[Zhou21\].
//!
//! ```
//! use quorate_simulation::{Choices, Plan, run};
//! use std::time::Duration;
//!
//! let (servers, duration) = (Some(3), Some(Duration::from_secs(5)));
//! let plan = Plan::new(1, &Choices { servers, duration, ..Choices::default() });
//! let outcome = run(plan.clone());
//! assert_eq!(outcome.violation, None);
//! assert_eq!(outcome, run(plan));
//! ```
//!
//! The command `quorate simulate-servers` runs one seed after another.
//!
//! # Real and simulated parts
//! The servers are real: protocol, runtime, log, connections to peers and clients, forwarding, and
//! cluster bootstrap. Only their environment is replaced:
//!
//! | on a real machine | here |
//! |---|---|
//! | threads | functions, called one at a time in a random order |
//! | clocks | the time of the current event; each monotonic clock is up to 2 % fast or slow |
//! | network | connections in memory: delays, split and lost packets, full buffers, resets |
//! | file system | files in memory; a power failure keeps any part of the unsynced writes |
//! | random numbers | generators that begin with the seed |
//!
//! The threads for the driver, log, snapshots, peers, clients and scripts each do their work in one
//! function. The simulation calls that function when its thread would wake up. It may also call it
//! later, as under a busy operating system. The other threads of a server do not run.
//!
//! # A run
//! A [`Plan`] says how many servers and clients there are, how slow disks and network are, and
//! which faults happen. There are 24 kinds of faults, from a killed process to wrong settings. Some
//! runs also lose packets, have short request timeouts, or limit the log to a small size.
//!
//! The seed also lowers some thresholds of the servers, so that rare paths are common: the snapshot
//! interval and the number of sessions in half of the runs, and the size of each queue in a sixth.
//! In a fifth of the runs, the servers have quotas, which differ. In a third, they have small budgets
//! of memory.
//!
//! In a third of the runs, an operator also makes membership changes. Most changes replace a
//! server. More than half of the replaced servers have first been lost forever, along with their
//! disks. Some new servers are lost too, before or after they become voters. Like the command line,
//! the operator repeats each request until the change is complete.
//!
//! All events wait in one queue, in the order of their times. The simulation takes the next event:
//! bytes arrive, a timer is due, a client sends, or a fault begins. Then the affected servers run
//! until all of their threads would wait. The bytes that they have sent become new events.
//!
//! A run has three phases:
//!
//! 1. The servers bootstrap a cluster. Clients send requests, while faults begin and end. Some
//!    clients leave in the middle of a command, or read no replies.
//! 2. All faults end. Every server and every client must soon work again, and the last membership
//!    change must complete. Its new server may take longer, as long as it gains on the leader.
//! 3. Clients read the keys that were written once, and leave. All servers must have the same data,
//!    all keys with a deadline must be gone, and no log may be much longer than its limit. Nothing
//!    may remain of old requests and connections.
//!
//! [`ALL_CHECKS`] lists what must hold. The simulation collects the committed log from the cores of
//! all servers. Throughout a run, it checks stores, snapshots and the answers to the operator
//! against this log.
//!
//! Many rules have excuses, such as a recent fault. Each counts the cases that it has judged and
//! excused, and the command names the rules that have judged none.
//!
//! In about one of 16 runs, `quorate_audit` also checks every property of the protocol on every
//! step. An audit covers at most seven servers, so runs with more new servers have none. It ends
//! when a disk goes back in time.
//!
//! # A failure
//! A failing run can be long. [`minimise()`] leaves out faults and clients, and shortens the time,
//! as long as the same check fails. The command prints the remaining faults, and a command that
//! reproduces the run with a log. A seed belongs to one version of the code: after a change, it can
//! lead to another run.
//!
//! # Limitations
//! - A function is never interrupted by another one. A bug that needs a context switch inside a
//!   function stays hidden. loom finds it in the runtime (`src/replica/runtime/tests/threads`).
//! - Functions take no simulated time. The simulation cannot measure throughput.
//! - A server reads the snapshot of another one without a connection. In the first phase, half of
//!   these transfers are interrupted, and some find a damaged file.
//! - The thread that updates the addresses in the log does not run, because it blocks. So servers
//!   move only in runs without membership changes, and restart with the addresses of their peers.
//! - A second process of a server only sends its hello. No copy of a whole cluster runs.
//! - A server on an old copy of its disk is killed before it writes, which could break safety.
//! - Thresholds that depend on the size of a frame keep their defaults, and so do the constants of
//!   timers and retries.
//! - All servers run the current code. `cargo xtask upgrade` runs the previous release.
//! - The system calls themselves, the HTTP port and the command line do not run. `tests/server/cluster`
//!   tests them with real processes.
//! - Random runs do not cover all cases. `quorate check` does, for the protocol in small clusters.
//!
//! # Reading order
//! Each of the first six modules uses only those before it.
//!
//! 1. `plan`: everything that a seed decides.
//! 2. `world`: the queue of events, the machines with their processes, the network and the clocks.
//!    It also records the committed log, and what has disturbed the cluster.
//! 3. `faults`: the beginning and the end of each kind of fault.
//! 4. `workload`: clients with their history, the operator, bursts and crowds.
//! 5. `checks`: one file for each promise, with its excuses. A check only reads the world.
//! 6. `run`: the phases of a run, and what each event calls.
//! 7. `violation` and `coverage`: the names of the checks, and the cases that they have judged.
//! 8. `series` and `minimise`: many runs, and the shortest failure.

mod address;
mod checks;
mod coverage;
mod faults;
mod minimise;
mod plan;
mod random;
mod run;
mod series;
#[cfg(test)]
mod testing;
mod time;
mod violation;
mod workload;
mod world;

#[doc(hidden)]
pub use coverage::Coverage;
pub use minimise::minimise;
pub use plan::changes::Change;
pub use plan::{Choices, ChosenChanges, Fault, Plan};
#[doc(hidden)]
pub use run::run_with_coverage;
pub use run::{Outcome, run};
#[doc(hidden)]
pub use series::run_series_with_coverage;
pub use series::{Failure, Goal, Total, run_series};
#[doc(hidden)]
pub use violation::CHECKS;
pub use violation::{ALL_CHECKS, Violation};
#[doc(hidden)]
pub use world::clock::simulated_time;
