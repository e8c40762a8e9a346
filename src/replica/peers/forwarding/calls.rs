//! Administrative RPCs to the leader, such as membership changes.
//!
//! A call does not go to the state machine. Its content is opaque bytes, which only the caller and
//! the handler interpret. A call or its answer can be lost, so calls suit only operations that are
//! safe to repeat.

use crate::forwarding::packet::BatchId;
use quorate_runtime::ReplySlot;
use quorate_runtime::sync::{Guard, Mutex, OnceLock, thread};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The maximum number of calls that a server executes at the same time.
const MAX_RUNNING: usize = 8;

/// Executes a call, and returns its answer. It may block.
pub(super) type Handler = Box<dyn Fn(&[u8]) -> Vec<u8> + Send + Sync>;

/// The place for the answer to a call, or for the news that none will come.
type Answer = ReplySlot<Option<Vec<u8>>>;

/// The calls of one server, and those that it executes.
#[derive(Default)]
pub(super) struct Calls {
    /// Each running call holds a clone.
    handler: Arc<OnceLock<Handler>>,
    waiting: Mutex<BTreeMap<BatchId, Arc<Answer>>>,
}

impl Calls {
    /// Sets the handler. Later ones have no effect.
    pub(super) fn set_handler(&self, handler: Handler) {
        let _ = self.handler.set(handler);
    }

    /// Executes a call on a new thread. Without a handler or a thread, it gets no answer.
    pub(super) fn execute(&self, call: Vec<u8>, answer: impl FnOnce(Vec<u8>) + Send + 'static) {
        let handler = Arc::clone(&self.handler);
        if Arc::strong_count(&handler) <= 1 + MAX_RUNNING {
            let run = move || handler.get().map(|handler| answer(handler(&call)));
            drop(thread::Builder::new().name("peer-call".into()).spawn(run));
        }
    }

    /// Returns the place for the answer to a new call.
    pub(super) fn begin(&self, id: BatchId) -> Arc<Answer> {
        Arc::clone(self.waiting().entry(id).or_default())
    }

    /// Ends a call, with its answer if it has one.
    pub(super) fn end(&self, id: BatchId, answer: Option<Vec<u8>>) {
        if let Some(slot) = self.waiting().remove(&id) {
            slot.put(answer);
        }
    }

    /// Ends all calls without an answer, because the leader has changed.
    pub(super) fn end_all(&self) {
        let waiting = std::mem::take(&mut *self.waiting());
        waiting.values().for_each(|slot| slot.put(None));
    }

    /// No code panics while it holds the lock.
    fn waiting(&self) -> Guard<'_, BTreeMap<BatchId, Arc<Answer>>> {
        self.waiting.lock()
    }
}
