//! The trait bounds for values that servers send to each other.

use quorate_runtime::StateMachine;
use serde::Serialize;
use serde::de::DeserializeOwned;

/// A value that can travel between servers.
pub trait Wire: Clone + Serialize + DeserializeOwned + Send + Sync + 'static {}

impl<T: Clone + Serialize + DeserializeOwned + Send + Sync + 'static> Wire for T {}

/// A state machine with commands, queries and replies that can travel between servers.
pub trait Replicated: StateMachine<Command: Wire, Query: Wire, Reply: Wire> {}

impl<M: StateMachine<Command: Wire, Query: Wire, Reply: Wire>> Replicated for M {}
