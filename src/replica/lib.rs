//! Replicates your own state machine over real sockets and disks.
//!
//! Implement [`StateMachine`] and open a [`Replica`] of it in each of three or five processes. All
//! replicas apply the same commands in the same order. While a majority of them runs, a write that
//! was acknowledged is never lost, and a read returns the latest state.
//!
//! ```no_run
//! use quorate_replica::{Config, Frozen, Index, Replica, ServerId, SnapshotRule, StateMachine};
//! use std::io::{self, Read};
//!
//! struct Counter(u64);
//!
//! impl StateMachine for Counter {
//!     type Command = u64;
//!     type Query = ();
//!     type Reply = u64;
//!
//!     fn apply(&mut self, _index: Index, amount: &u64) -> u64 {
//!         self.0 += amount;
//!         self.0
//!     }
//!
//!     fn query(&self, (): &()) -> u64 {
//!         self.0
//!     }
//!
//!     fn snapshot_rule() -> SnapshotRule {
//!         SnapshotRule::BoundedMemory
//!     }
//!
//!     fn freeze(&self) -> Option<Frozen> {
//!         let sum = self.0;
//!         Some(Box::new(move |out| out.write_all(&sum.to_le_bytes())))
//!     }
//!
//!     fn read(data: &mut dyn Read) -> io::Result<Counter> {
//!         let mut sum = [0; 8];
//!         data.read_exact(&mut sum)?;
//!         Ok(Counter(u64::from_le_bytes(sum)))
//!     }
//! }
//!
//! let id = |number| ServerId::new(number).expect("not zero");
//! let mut config = Config::new("counters", id(1), "data/n1", "127.0.0.1:7001");
//! config.peers = vec![(id(2), "127.0.0.1:7002".into()), (id(3), "127.0.0.1:7003".into())];
//! config.create = true;
//!
//! let counter = Replica::open(config, Counter(0))?;
//! println!("the sum is {}", counter.write(5)?);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! | to | use |
//! |---|---|
//! | write and read from any executor | [`Replica::handle`], [`Handle::write`], [`Handle::read`] |
//! | read the local copy, or subscribe to it | [`Handle::catch_up`], [`StateMachine::replace`] |
//! | add, replace or remove a server | [`Config::join`], [`Handle::change`] |
//! | save and restore the state | [`Handle::backup`], [`Replica::restore`] |
//! | recover from the loss of a majority | [`Replica::rescue`] |
//! | stop, and free the port and the directory | [`Handle::stop`], [`Replica::shutdown`] |
//!
//! The replica reports elections, connections and problems through `tracing`. The crate
//! `quorate-testkit` checks your state machine under faults.
//!
//! # Limitations
//! - A state machine without [snapshots](StateMachine::freeze) needs the whole log, which has a
//!   limit.
//! - If a write is [in doubt](RequestError::InDoubt) because there was no leader for the whole
//!   request timeout, a second call may apply it twice.
//! - Without [certificates](Config::certificates), only servers of the cluster may be able to reach
//!   the port.

// Reading order:
// 1. `replica` and `handle`. `linked_server`: their server, with its log and connections.
// 2. `startup`: the steps of each start, from the log to the connections. `log_messages`: what a
//    server reports.
// 3. `membership`: checks that a log belongs to the cluster, bootstraps a new one, or joins one.
// 4. `operator`: adds, replaces and removes servers while the cluster runs.
// 5. `address_keeper`: records the addresses of servers that have moved. `address_history`: keeps a
//    copy of a cluster away from the addresses of its original. `wrong_addresses` and `rehearsal`
//    find out whether the servers would meet again after a restart.
// 6. `rescue`: gets the data out of the survivors of a cluster.

#[doc(hidden)]
pub mod address_history;
mod address_keeper;
mod config;
mod error;
mod handle;
mod linked_server;
#[doc(hidden)]
pub mod log_messages;
#[doc(hidden)]
pub mod membership;
mod operator;
#[doc(hidden)]
pub mod rehearsal;
mod replica;
#[doc(hidden)]
pub mod rescue;
#[doc(hidden)]
pub mod startup;
mod wrong_addresses;

pub use config::Config;
#[doc(hidden)]
pub use config::{random_id, random_log_id};
pub use error::OpenError;
#[doc(hidden)]
pub use handle::backup::last_session_of_backup;
pub use handle::{Handle, HandleError};
#[doc(hidden)]
pub use linked_server::{LinkedServer, Parts, connect};
pub use membership::MembershipError;
pub use operator::Operation;
#[doc(hidden)]
pub use operator::Operator;
pub use quorate_core::{Index, ServerId, Successor, Term};
pub use quorate_peers::certificates::Certificates;
pub use quorate_peers::forwarding::{Replicated, RequestError};
pub use quorate_runtime::{
    ChangeError, ChangeProgress, ChangeResult, Client, Error, Frozen, Limits, Problem, RoleName,
    SnapshotRule, StateMachine, Status, Timing,
};
pub use quorate_wal::{Options as LogOptions, WalError};
pub use replica::Replica;
pub use rescue::{RescueError, RescueReport};
// The fields of these types lead to many more.
pub use {quorate_core, quorate_peers, quorate_runtime, quorate_wal};
