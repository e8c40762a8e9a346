//! The runtime: runs the sans-I/O protocol core on threads, with a disk, a network and a clock.
//!
//! The protocol is a pure function, [`quorate_core::step`]. The runtime calls it for every timeout,
//! message, durable write and client request, and performs its effects. So the checked code is the
//! code that runs. Safety depends on only one rule of the runtime itself: it refuses a server whose
//! disk was replaced. Its other rules, such as those for slow disks, look to the core like early or
//! late timeouts, and like a network that loses, delays or repeats messages.
//!
//! # Embedding a server
//! An application implements [`StateMachine`]. [`Server::start`] runs it with a [`Storage`], a
//! [`Transport`] and a [`Clock`]. Requests go through a [`Client`]: [`propose`](Client::propose)
//! and [`read`](Client::read) wait for the reply, [`submit`](Client::submit) does not. Every
//! request ends within the request timeout, with a reply or an [`Error`] that says whether it had
//! an effect.
//!
//! ```
//! use quorate_core::{Configuration, Index, ServerId, ServerSet};
//! use quorate_runtime::memory::{Disk, Network};
//! use quorate_runtime::{Config, Error, Parts, Server, StateMachine, SystemClock};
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
//! let id = ServerId::new(1).unwrap();
//! let single = Configuration::new(ServerSet::only(id))?;
//! let disk = Disk::new();
//! let server = Server::start(
//!     Config::new(id, single),
//!     Parts {
//!         machine: Sum(0),
//!         storage: disk.storage(),
//!         recovered: disk.recovered(),
//!         transport: Network::new().transport(id),
//!         clock: SystemClock::new(),
//!         recorder: None,
//!     },
//! )?;
//! // A server refuses requests until it is elected. A follower always does, and names the leader.
//! let sum = loop {
//!     match server.propose(3) {
//!         Err(Error::NotLeader { .. }) => std::thread::yield_now(),
//!         outcome => break outcome?,
//!     }
//! };
//! assert_eq!(sum, 3);
//! server.shutdown()?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Threads
//! ```text
//!  clients ─────┐                    ┌── writes ───> log writer ──> Storage
//!  peers ───────┼──> inbox ──> driver                    │
//!  timers ──────┤                │   ├── messages ─> Transport
//!  log writer ──┘ <──────────────┼───┼── durable ────────┘
//!                                │   └── timers ───> Clock
//!                                └── apply, reply
//! ```
//! - The **driver** processes its whole inbox as one batch, and performs the effects together.
//! - The **log writer** makes all writes of a batch durable with one sync. Meanwhile the next batch
//!   accumulates (group commit).
//! - If the driver is idle, the thread that brings an event runs the next batch itself. A client's
//!   write then needs two context switches: to the log writer and to the client.
//!
//! # Reading order
//! The loop is in the first three rows. The others can be read when they are needed.
//!
//! | module | content |
//! |---|---|
//! | `interface` | the traits of the environment, the settings and the errors |
//! | `driver` | inputs, `step`, effects |
//! | `threads`, `sync` | the inbox, the log writer and the clock; the primitives between them |
//! | `requests`, `client` | a request, from its submission to its outcome |
//! | `policy` | the rules for slow disks, slow links and early elections, with a table of them |
//! | `snapshots`, `membership` | compaction; membership changes, and the refusal of replaced disks |
//! | `budget` | the memory limit |
//! | `status` | status, metrics and problems |
//! | `server`, `simulation` | the start and the end of a server, with threads and without |
//! | [`memory`] | an in-memory disk, network and clock |
//!
//! # Limitations
//! - A state machine without snapshots needs the whole log, which has a limit.
//! - There are no client sessions. Retrying a write that is in doubt may apply it twice.
//! - A follower does not forward requests. It names the leader.

mod budget;
mod client;
mod driver;
mod interface;
mod membership;
pub mod memory;
mod policy;
mod requests;
mod server;
#[doc(hidden)]
pub mod simulation;
mod snapshots;
mod status;
#[doc(hidden)]
pub mod sync;
mod threads;

#[doc(hidden)]
pub use budget::{Budget, Charge, Memory, SMALL_REQUEST, SNAPSHOT_INTERVAL, Share};
pub use client::Client;
#[doc(hidden)]
pub use interface::cause::{Cause, SHUT_DOWN};
pub use interface::clock::{Clock, Timer, TimerSink};
pub use interface::cluster_status::ClusterStatus;
pub use interface::config::{Config, InvalidConfig, Limits, Timing};
pub use interface::error::Error;
pub use interface::machine::{Frozen, SnapshotRule, StateMachine};
#[doc(hidden)]
pub use interface::machine::{QuerySlices, StateSize};
pub use interface::problem::Problem;
pub use interface::recorder::Recorder;
pub use interface::request::{Operation, PendingReply, ReplySink, Request};
#[doc(hidden)]
pub use interface::retired_ids::RetiredIds;
pub use interface::snapshot_store::{Part, SnapshotData, SnapshotSource, SnapshotStore, WriteData};
pub use interface::start_error::StartError;
#[doc(hidden)]
pub use interface::start_error::StartFailure;
#[doc(hidden)]
pub use interface::storage::Scrub;
pub use interface::storage::{Recovered, Storage, StorageError};
#[doc(hidden)]
pub use interface::transport::is_sign_of_life;
pub use interface::transport::{Delivery, MessageSink, Origin, Transport};
pub use interface::versions::NEWEST_VERSION;
#[doc(hidden)]
pub use interface::versions::OLDEST_VERSION;
pub use membership::changes::{
    ChangeError, ChangeProgress, ChangeResult, MemberChange, check_version,
};
#[doc(hidden)]
pub use membership::changes::{OperatorRequest, check_new_id};
#[doc(hidden)]
pub use policy::early_election;
#[doc(hidden)]
pub use policy::slow_disks::waits_for_disk;
#[doc(hidden)]
pub use policy::vote_requests::VoteRequests;
#[doc(hidden)]
pub use requests::applier::name_index_on_panic;
pub use requests::proposer::{Leadership, Preparation, Proposer};
pub use server::{Parts, Server};
#[doc(hidden)]
pub use snapshots::verification::{
    SNAPSHOT_PIECE, Verification, VerificationError, write_and_verify,
};
pub use snapshots::{SnapshotProgress, SnapshotStatus};
#[doc(hidden)]
pub use status::events::ElectionCause;
pub use status::events::ServerEvent;
#[doc(hidden)]
pub use status::leader_view::{Evidence, LeaderView};
pub use status::metrics::{
    DiskMetrics, Histogram, Metrics, OutcomeCounts, RequestMetrics, StepDowns,
};
pub use status::removal::describe_removal;
pub use status::{FollowerStatus, LogState, LogTerm, QueueLengths, RoleName, Status};
#[doc(hidden)]
pub use sync::mailbox;
#[doc(hidden)]
pub use sync::reply_slot::ReplySlot;
pub use threads::system_clock::SystemClock;
