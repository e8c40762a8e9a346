//! The messages that other threads send to an event loop.

use crate::clients::admission::Admitted;
use quorate_kv::ConnectionState;
use quorate_runtime::mailbox::Content;
use quorate_runtime::sync::Mutex;
use std::sync::Arc;

/// A client that has just connected.
pub(crate) struct NewConnection<S> {
    pub(crate) stream: S,
    /// The client id, unique since the server started.
    pub(crate) id: u64,
    pub(crate) state: Arc<Mutex<ConnectionState>>,
    pub(crate) admitted: Admitted,
}

/// The content of the inbox.
pub(crate) struct Messages<S> {
    /// The slots of connections whose batch is complete.
    pub(crate) complete: Vec<usize>,
    pub(crate) connections: Vec<NewConnection<S>>,
    pub(crate) is_stopping: bool,
}

impl<S> Default for Messages<S> {
    fn default() -> Messages<S> {
        Messages { complete: Vec::new(), connections: Vec::new(), is_stopping: false }
    }
}

impl<S> Content for Messages<S> {
    fn is_empty(&self) -> bool {
        self.complete.is_empty() && self.connections.is_empty() && !self.is_stopping
    }
}
