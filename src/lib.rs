//! Leader-follower replication (Raft): proved, exhaustively checked, and ready to run.
//!
//! In each term, at most one server is leader. It alone takes client requests and replicates them.
//! A write counts when a majority holds it durably. `quorate` is a reference implementation of this
//! pattern: the protocol is one pure function, and model checker, simulation and real servers all
//! call it.
//!
//! # Guide
//! - [Check your change or variant](guide::check_your_change)
//! - [Check every pull request](guide::check_every_pull_request)
//! - [Check a large model](guide::check_a_large_model), on disk and on several machines
//! - [Simulate whole servers](guide::simulate_whole_servers)
//! - [Replicate your own state machine](guide::replicate_your_state_machine)
//! - [Learn the protocol](guide::learn_the_protocol), with Figure 8 step by step
//! - [Run a cluster](guide::run_a_cluster)
//! - [Protect a cluster](guide::protect_a_cluster)
//! - [Change the servers of a cluster](guide::change_the_servers)
//! - [Lock a resource](guide::lock_a_resource)
//! - [Repeat a write](guide::repeat_a_write)
//!
//! # Libraries
//! This package is the command `quorate`. Without its feature `servers`, it only checks and proves
//! the protocol. Programs depend on the crates that they need:
//!
//! | crate | content |
//! |---|---|
//! | [`quorate_replica`] | a state machine of your own, on real sockets and disks |
//! | [`quorate_core`] | the protocol |
//! | [`quorate_runtime`], [`quorate_wal`], [`quorate_peers`] | threads, log and connections |
//! | [`quorate_cluster`], [`quorate_specification`] | the closed system, and its properties |
//! | [`quorate_models`], [`quorate_proofs`] | exhaustive checks, simulation and proofs |
//! | [`quorate_simulation`] | whole servers from a seed, with simulated disks and networks |
//! | [`quorate_linearizability`] | a checker of client histories, for any object |
//! | [`quorate_kv`], [`quorate_server`] | the key-value store |
//!
//! # A first look
//! A server without a leader asks its peers whether they would vote for it:
//!
//! ```
//! use quorate_core::{Configuration, Input, Parameters, ServerId, ServerSet, State, step};
//!
//! let servers: ServerSet = (1..=3).filter_map(ServerId::new).collect();
//! let n1 = ServerId::new(1).ok_or("zero is no server")?;
//! let state: State<String> = State::new(n1, Configuration::new(servers)?);
//!
//! let (_, effects) = step(&Parameters::default(), state, Input::ElectionTimeout);
//! assert_eq!(effects.send.len(), 2);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

/// The guide.
pub mod guide {
    #[doc = include_str!("guide/change_the_servers.md")]
    pub mod change_the_servers {}
    #[doc = include_str!("guide/check_a_large_model.md")]
    pub mod check_a_large_model {}
    #[doc = include_str!("guide/check_every_pull_request.md")]
    pub mod check_every_pull_request {}
    #[doc = include_str!("guide/check_your_change.md")]
    pub mod check_your_change {}
    #[doc = include_str!("guide/learn_the_protocol.md")]
    pub mod learn_the_protocol {}
    #[doc = include_str!("guide/lock_a_resource.md")]
    pub mod lock_a_resource {}
    #[doc = include_str!("guide/protect_a_cluster.md")]
    pub mod protect_a_cluster {}
    #[doc = include_str!("guide/repeat_a_write.md")]
    pub mod repeat_a_write {}
    #[doc = include_str!("guide/replicate_your_state_machine.md")]
    pub mod replicate_your_state_machine {}
    #[doc = include_str!("guide/run_a_cluster.md")]
    pub mod run_a_cluster {}
    #[doc = include_str!("guide/simulate_whole_servers.md")]
    pub mod simulate_whole_servers {}
}
