//! Waits until this server has applied every write that was acknowledged before a call.
//!
//! The server commits an entry of its own, the *barrier*, and waits until it has applied that. All
//! earlier writes precede it in the log. Calls that arrive meanwhile share the next barrier, because
//! the current one may precede a write that they must see.

use super::HandleError;
use quorate_peers::forwarding::{
    PendingBatch, Replicated, Requests, Router, SessionCommand, SessionReply, Sessions,
};
use quorate_runtime::Client;
use quorate_runtime::sync::{Mutex, thread};
use std::mem;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How often the thread looks whether its barrier is committed and applied.
const POLL: Duration = Duration::from_millis(2);

type Outcome = Result<(), HandleError>;

/// The calls of one server that wait for the next barrier.
pub(super) struct CatchUps<M: Replicated> {
    client: Client<Sessions<M>>,
    /// It outlives the threads, because each new router costs an entry for its session.
    router: Mutex<Router<M>>,
    waiting: Mutex<Waiting>,
}

#[derive(Default)]
struct Waiting {
    callers: Vec<oneshot::Sender<Outcome>>,
    /// Whether a thread will take them. It clears this under the same lock that shows it no caller.
    has_thread: bool,
}

impl<M: Replicated> CatchUps<M> {
    pub(super) fn new(client: Client<Sessions<M>>, router: Router<M>) -> CatchUps<M> {
        let router = Mutex::new(router.never_running_the_driver());
        CatchUps { client, router, waiting: Mutex::default() }
    }

    /// Adds a call, and starts a thread for it unless one runs.
    pub(super) fn add(self: &Arc<Self>) -> Result<oneshot::Receiver<Outcome>, HandleError> {
        let mut waiting = self.waiting.lock();
        if !waiting.has_thread {
            let calls = Arc::clone(self);
            let serve = move || calls.serve();
            thread::Builder::new()
                .name("catch-up".into())
                .spawn(serve)
                .map_err(super::no_thread)?;
            waiting.has_thread = true;
        }

        // Dropped futures make room before the list grows.
        if waiting.callers.len() == waiting.callers.capacity() {
            waiting.callers.retain(|caller| !caller.is_closed());
        }
        let (sender, receiver) = oneshot::channel();
        waiting.callers.push(sender);
        Ok(receiver)
    }

    /// Passes one barrier after the other, until no call waits.
    fn serve(&self) {
        while let Some(callers) = self.take() {
            let outcome = after_barrier(&self.client, &mut self.router.lock(), |_| ());
            for caller in callers {
                // The caller may have dropped its future.
                let _ = caller.send(outcome.clone());
            }
        }
    }

    fn take(&self) -> Option<Vec<oneshot::Sender<Outcome>>> {
        let mut waiting = self.waiting.lock();
        waiting.has_thread = !waiting.callers.is_empty();
        waiting.has_thread.then(|| mem::take(&mut waiting.callers))
    }
}

/// Reads the state machine of this server, once it has every write that was acknowledged before the
/// call.
pub(super) fn after_barrier<M: Replicated, T>(
    client: &Client<Sessions<M>>,
    router: &mut Router<M>,
    read: impl Fn(&M) -> T,
) -> Result<T, HandleError> {
    let barrier = commit_barrier(router)?;
    let deadline = Instant::now() + router.timeout();
    let read = |state: &Sessions<M>| state.has_registered(barrier).then(|| read(state.machine()));
    loop {
        match client.read_machine(read) {
            Some(Some(result)) => return Ok(result),
            Some(None) if Instant::now() < deadline => thread::sleep(POLL),
            _ => return Err(HandleError::Unavailable("this server has not caught up".into())),
        }
    }
}

/// Commits the only entry that needs no command of the application: a new session. Returns its id.
fn commit_barrier<M: Replicated>(router: &mut Router<M>) -> Result<u64, HandleError> {
    let register = Requests::Writes(vec![SessionCommand::Register]);
    let mut batch = PendingBatch::start(register, 0, Instant::now(), router);
    loop {
        router.submit();
        match batch.advance(Instant::now(), router).and_then(|mut results| results.pop()) {
            Some(Ok(SessionReply::Registered(id))) => return Ok(id),
            Some(result) => {
                let why = result.err().map(|error| format!(": {error}")).unwrap_or_default();
                return Err(HandleError::Unavailable(format!("the cluster commits no entry{why}")));
            }
            None => thread::sleep(POLL),
        }
    }
}
