//! The audit: checks every property of the protocol against the steps of real servers.
//!
//! The core is a pure function, so its inputs reproduce every step. The audit replays the steps of
//! all servers, and checks each one as the model checker does: every property, and refinement of
//! the abstract protocol.
//!
//! [`FileRecorder`] writes the inputs of a server to files, and [`audit`] checks the files of all
//! servers. [`LiveAudit`] audits servers in one process while they run, such as those of a
//! simulation:
//!
//! ```
//! use quorate_audit::LiveAudit;
//! use quorate_core::{Index, Parameters, ServerId};
//! use quorate_runtime::memory::{Disk, ManualClock, Network};
//! use quorate_runtime::{Config, Parts, Server, StateMachine, Timer};
//!
//! struct Sum(u64);
//!
//! impl StateMachine for Sum {
//!     type Command = u64;
//!     type Query = ();
//!     type Reply = u64;
//!     fn apply(&mut self, _index: Index, command: &u64) -> u64 {
//!         self.0 += command;
//!         self.0
//!     }
//!     fn query(&self, _query: &()) -> u64 {
//!         self.0
//!     }
//! }
//!
//! let audit = LiveAudit::new(1, Parameters::default());
//! let id = ServerId::new(1).unwrap();
//! let (disk, clock) = (Disk::new(), ManualClock::new());
//! let parts = Parts {
//!     machine: Sum(0),
//!     storage: disk.storage(),
//!     recovered: disk.recovered(),
//!     transport: Network::new().transport(id),
//!     clock: clock.clone(),
//!     recorder: Some(audit.recorder()),
//! };
//! let server = Server::start(Config::new(id, audit.configuration()), parts)?;
//! clock.fire(Timer::Election);
//! while server.propose(3).is_err() {}
//! server.shutdown()?;
//! assert_eq!(audit.finding(), None);
//! assert!(audit.steps() > 3);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Reading order
//! 1. The inputs of a core without the content of commands: `input`.
//! 2. The replay of one server and of the cluster: `replica`, `run`. A server may receive a
//!    `part` of a message, which then stays among the `split_messages` for a while. Messages to a
//!    silent server stay as `unanswered`.
//! 3. The checks of each step: `WindowChecker` of `quorate-specification`, and its
//!    `Monitor` for the properties of [`audit_with`].
//! 4. The audit of running servers: `live`.
//! 5. Recordings in files: `recording`, and `recording_1` for those of format 1.
//! 6. Their audit: `merge`, with a `lane` for each server. It begins in the middle of a run with a
//!    `cut`, for which each server is replayed `alone`. `applied` compares the committed entries
//!    also then. `observe` reports the steps.

mod alone;
mod applied;
mod cut;
mod input;
mod lane;
mod live;
mod merge;
mod observe;
mod part;
mod recording;
mod recording_1;
mod replica;
mod report;
mod restore;
mod run;
mod split_messages;
mod stop;
#[cfg(test)]
mod testing;
mod unanswered;

#[doc(hidden)]
pub use input::RecordedInput;
pub use live::{Finding, LiveAudit};
pub use merge::{audit, audit_with};
#[doc(hidden)]
pub use observe::{AuditedStep, observe};
pub use recording::reader::Unreadable;
pub use recording::recorder::FileRecorder;
pub use replica::{DURABLE_WRITES_SURVIVE, INPUTS_EXPLAIN_STATE};
pub use report::{Coverage, RecordedViolation, Report};
pub use run::MESSAGES_WERE_SENT;
