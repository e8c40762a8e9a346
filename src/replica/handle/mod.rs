//! The asynchronous handle of a replica.
//!
//! Its futures only wait for other threads, so they run on any executor. `dispatcher` routes writes
//! and reads. `changes`, `backup` and `catch_up` block, so they have threads of their own.

pub(crate) mod backup;
mod catch_up;
mod changes;
mod dispatcher;
mod error;
mod queue;

pub use error::HandleError;

use crate::linked_server::LinkedServer;
use crate::log_messages::Watch;
use crate::operator::Operation;
use catch_up::CatchUps;
use changes::Changes;
use dispatcher::{Call, DispatcherThread, Inbox, shut_down};
use queue::Request;
use quorate_core::Index;
use quorate_peers::certificates::Certificates;
use quorate_peers::encoding::{MAX_REQUEST, read_back};
use quorate_peers::forwarding::{PeerLinks, Replicated, RouteError, Router, Sessions};
use quorate_peers::weigh;
use quorate_runtime::mailbox::Mailbox;
use quorate_runtime::sync::{Flag, Mutex, OnceLock, thread};
use quorate_runtime::{Client, Error, Problem, SHUT_DOWN, Status, describe_removal};
use std::future::poll_fn;
use std::path::Path;
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;
use std::{fmt, io};

/// The receiver of the result of a write or a read. It has none if the dispatcher has panicked.
type Pending<R> = Result<oneshot::Receiver<Result<R, RouteError>>, RouteError>;

/// A handle to a [`Replica`](crate::Replica), for any executor. It is cheap to clone.
///
/// Dropping a future is safe. A write, backup or stop that has begun may still take effect, and a
/// membership change ends after its current step. A backup that has not begun is skipped.
///
/// At most 32 MiB of writes and reads are under way. Their number is limited too: all members share
/// half of the 16,384 requests that a leader accepts by default. Further ones wait for room, and
/// fail without effect at the request timeout. Dropping a future that still waits may discard its
/// request.
///
/// The server runs until [`Handle::stop`], or until the replica and all its handles are dropped.
/// Dropping the last handle never blocks, so its port and its directory stay in use for a moment.
/// To open them again, await [`Handle::stop`] first.
pub struct Handle<M: Replicated>(Arc<Shared<M>>);

struct Shared<M: Replicated> {
    client: Client<Sessions<M>>,
    links: Arc<PeerLinks<Sessions<M>>>,
    /// The time limit of a request.
    timeout: Duration,
    mailbox: Arc<Mailbox<Inbox<M>>>,
    is_stopping: Flag,
    /// The dispatcher, and its result once it has been joined.
    thread: Mutex<Option<DispatcherThread>>,
    ended: OnceLock<Result<(), Error>>,
    /// Held during a backup, because two with the same path would share their unfinished file.
    backup: Mutex<()>,
    catch_ups: Arc<CatchUps<M>>,
}

impl<M: Replicated> Handle<M> {
    /// Replicates a command and applies it, on any server of the cluster. If the leader fails, the
    /// next one gets the command. It takes effect only once, and ends within the request timeout.
    ///
    /// Concurrent writes can take effect in any order, even those of one task. To order two writes,
    /// await the first.
    ///
    /// # Errors
    /// There is no reply. The error tells whether the command had an effect.
    pub async fn write(&self, command: M::Command) -> Result<M::Reply, HandleError> {
        let result = match self.submit_write(&command) {
            Ok(receiver) => receiver.await.unwrap_or(Err(RouteError::InDoubt)),
            Err(error) => Err(error),
        };
        result.map_err(|error| self.classify(HandleError::of(error, true)))
    }

    /// Answers a query from the latest state, with every write that was acknowledged before the
    /// call.
    ///
    /// # Errors
    /// There is no reply.
    pub async fn read(&self, query: M::Query) -> Result<M::Reply, HandleError> {
        let result = match self.submit_read(query) {
            Ok(receiver) => receiver.await.unwrap_or_else(|_| Err(shut_down())),
            Err(error) => Err(error),
        };
        result.map_err(|error| self.classify(HandleError::of(error, false)))
    }

    /// Returns when this server has applied every write that was acknowledged before the call. Its
    /// own copy of the state is then current enough for a local read or a new subscription.
    ///
    /// It costs an entry in the log, which concurrent calls share. So it does not suit every read,
    /// or a periodic probe. The first call costs two entries.
    ///
    /// # Errors
    /// The cluster commits no entry within the request timeout, or this server does not apply it
    /// within another one. A retry is safe.
    pub async fn catch_up(&self) -> Result<(), HandleError> {
        self.finish_catch_up(self.begin_catch_up()?.await)
    }

    /// Returns the current status of this server.
    pub fn status(&self) -> Status {
        self.0.client.status()
    }

    /// Returns the current problems of this server and, on a leader, those of its followers.
    pub fn problems(&self) -> Vec<Problem> {
        self.0.client.problems()
    }

    /// Waits until the status of this server satisfies a condition, and returns that status. The
    /// condition sees only the latest status, so it can miss a state that passes quickly.
    ///
    /// After waiting for [`Status::leads`], call [`Handle::catch_up`] before you read the local state.
    ///
    /// # Errors
    /// [`HandleError::Stopped`], if the server stops before the condition holds.
    pub async fn wait(
        &self,
        mut holds: impl FnMut(&Status) -> bool,
    ) -> Result<Status, HandleError> {
        poll_fn(|context| {
            let status = self.0.client.watch_status(context.waker());
            match &status.stopped {
                _ if holds(&status) => Poll::Ready(Ok(status)),
                Some(why) => Poll::Ready(Err(HandleError::Stopped(why.to_string()))),
                None => Poll::Pending,
            }
        })
        .await
    }

    /// Completes a membership change or a leadership transfer, on any server of the cluster. Returns
    /// the index at which the cluster is as requested.
    ///
    /// It waits for a new server that is still starting. A server with another id or log is refused
    /// at once.
    ///
    /// # Errors
    /// The change is not possible, or is [`Unfinished`](HandleError::Unfinished) after twelve request
    /// timeouts. After any error, the steps that were already taken stay.
    pub async fn change(&self, operation: Operation) -> Result<Index, HandleError> {
        self.on_thread("change", move |handle, is_abandoned| {
            let Shared { client, links, timeout, .. } = &*handle.0;
            let changes =
                Changes { client: client.clone(), links: Arc::clone(links), timeout: *timeout };
            changes.complete(&operation, is_abandoned)
        })
        .await
    }

    /// Saves the state to a file, on any server of the cluster. It includes every write that was
    /// acknowledged before the call. An existing file is replaced once the new one is durable and
    /// verified. [`Replica::restore`](crate::Replica::restore) begins a new cluster with it.
    ///
    /// Symbolic links are followed. A device or a pipe receives the backup as a stream, so the call
    /// waits for the reader of a pipe.
    ///
    /// # Errors
    /// The cluster commits nothing, the state machine has no snapshots or fails to verify this one,
    /// or the file cannot be written. The path then has the earlier file, or a whole new one that may
    /// not be durable.
    pub async fn backup(&self, path: impl AsRef<Path>) -> Result<(), HandleError> {
        let path = path.as_ref().to_owned();
        let saved = self.on_thread("backup", move |handle, is_abandoned| {
            let _only = handle.0.backup.lock();
            if is_abandoned() {
                return Err(HandleError::Unavailable("the backup was cancelled".into()));
            }
            backup::save(&handle.0.client, handle.router(|_| {}), &path)
        });
        saved.await.map_err(|error| self.classify(error))
    }

    /// Hands over if this server leads, completes all requests, and stops the server. Its directory
    /// and its port are free afterwards.
    ///
    /// # Errors
    /// [`HandleError::Stopped`], if the server had failed before.
    pub async fn stop(&self) -> Result<(), HandleError> {
        self.on_thread("stop", |handle, _| {
            handle.0.client.hand_over();
            handle.shut_down().map_err(|error| match error {
                Error::Stopped { reason } => HandleError::Stopped(reason.to_string()),
                other => HandleError::Stopped(other.to_string()),
            })
        })
        .await
    }

    /// Runs blocking work on a new thread. Its second argument tells whether the future was dropped.
    async fn on_thread<T: Send + 'static>(
        &self,
        name: &str,
        work: impl FnOnce(Handle<M>, &dyn Fn() -> bool) -> Result<T, HandleError> + Send + 'static,
    ) -> Result<T, HandleError> {
        let ((sender, receiver), handle) = (oneshot::channel(), self.clone());
        let run = move || {
            // The handle is gone before the caller continues, so dropping the replica then stops it.
            let result = work(handle, &|| sender.is_closed());
            let _ = sender.send(result);
        };
        let spawned = thread::Builder::new().name(name.into()).spawn(run);
        spawned.map_err(no_thread)?;
        receiver.await.unwrap_or_else(|_| Err(HandleError::Refused(format!("the {name} panicked"))))
    }

    /// Names the real cause of a temporary error, if this server takes no requests any more.
    fn classify(&self, error: HandleError) -> HandleError {
        let HandleError::Unavailable(_) = error else { return error };
        let (status, is_stopping) = (self.status(), self.0.is_stopping.get());
        let stopped = status.stopped.as_deref().or(is_stopping.then_some(SHUT_DOWN));
        stopped.map(String::from).or(describe_removal(&status)).map_or(error, HandleError::Stopped)
    }
}

/// What a replica needs for its blocking calls.
impl<M: Replicated> Handle<M> {
    /// Takes over a server, and starts the threads for its requests and its log messages.
    pub(crate) fn start(
        server: LinkedServer<M>,
        certificates: Certificates,
    ) -> io::Result<Handle<M>> {
        let (client, links) = (server.client().clone(), Arc::clone(server.links()));
        changes::serve(client.clone(), &links);
        let timeout = server.timeout();
        let monitor = Watch::start(client.clone(), &links, certificates)?;
        let catch_ups = Arc::new(CatchUps::new(client.clone(), server.router(|_| {})));
        let (mailbox, thread) = dispatcher::start(server, monitor)?;
        Ok(Handle(Arc::new(Shared {
            client,
            links,
            timeout,
            mailbox,
            is_stopping: Flag::default(),
            thread: Mutex::new(Some(thread)),
            ended: OnceLock::new(),
            backup: Mutex::new(()),
            catch_ups,
        })))
    }

    /// Submits a command as the other servers will decode it, so that all apply the same value.
    pub(crate) fn submit_write(&self, command: &M::Command) -> Pending<M::Reply> {
        let refuse = |error| RouteError::Refused(format!("the command {error}"));
        let (command, size) = read_back(command, MAX_REQUEST).map_err(refuse)?;
        self.submit(Call::Write(command), size)
    }

    pub(crate) fn submit_read(&self, query: M::Query) -> Pending<M::Reply> {
        let size = weigh(&query) as usize;
        self.submit(Call::Read(query), size)
    }

    fn submit(&self, content: Call<M>, size: usize) -> Pending<M::Reply> {
        if self.0.is_stopping.get() {
            return Err(shut_down());
        }
        let (answer, receiver) = oneshot::channel();
        let request = Request { content, size, answer };
        self.0.mailbox.push(|inbox| inbox.requests.push(request)).map_err(|_| shut_down())?;
        Ok(receiver)
    }

    pub(crate) fn begin_catch_up(
        &self,
    ) -> Result<oneshot::Receiver<Result<(), HandleError>>, HandleError> {
        self.0.catch_ups.add()
    }

    pub(crate) fn finish_catch_up(
        &self,
        received: Result<Result<(), HandleError>, oneshot::RecvError>,
    ) -> Result<(), HandleError> {
        let panicked = |_| Err(HandleError::Refused("the catch-up panicked".into()));
        received.unwrap_or_else(panicked).map_err(|error| self.classify(error))
    }

    pub(crate) fn client(&self) -> &Client<Sessions<M>> {
        &self.0.client
    }

    pub(crate) fn links(&self) -> &Arc<PeerLinks<Sessions<M>>> {
        &self.0.links
    }

    pub(crate) fn router(&self, wake: impl Fn(usize) + Send + Sync + 'static) -> Router<M> {
        Router::new(self.0.client.clone(), Arc::clone(&self.0.links), self.0.timeout, wake)
    }

    /// Returns whether no other handle keeps the server running.
    pub(crate) fn is_last(&self) -> bool {
        Arc::strong_count(&self.0) == 1
    }

    /// Completes all requests, and waits until the server has stopped.
    pub(crate) fn shut_down(&self) -> Result<(), Error> {
        self.0.begin_shutdown();
        let join = || {
            let thread = self.0.thread.lock().take();
            let panicked = Err(Error::Stopped { reason: "a request has panicked".into() });
            thread.and_then(|thread| thread.join().ok()).unwrap_or(panicked)
        };
        self.0.ended.get_or_init(join).clone()
    }
}

fn no_thread(error: io::Error) -> HandleError {
    HandleError::Unavailable(format!("no thread starts: {error}"))
}

impl<M: Replicated> Shared<M> {
    fn begin_shutdown(&self) {
        self.is_stopping.set(true);
        // A closed mailbox means that the dispatcher has ended already.
        let _ = self.mailbox.push(|inbox| inbox.is_stopping = true);
    }
}

impl<M: Replicated> Drop for Shared<M> {
    /// Does not wait, because an executor or a thread of the server may drop the last handle.
    fn drop(&mut self) {
        self.begin_shutdown();
    }
}

impl<M: Replicated> Clone for Handle<M> {
    fn clone(&self) -> Handle<M> {
        Handle(Arc::clone(&self.0))
    }
}

impl<M: Replicated> fmt::Debug for Handle<M> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Handle").finish_non_exhaustive()
    }
}

#[test]
fn a_call_without_a_thread_may_be_repeated() {
    let error = no_thread(io::Error::other("the limit is reached"));
    let HandleError::Unavailable(why) = error else { panic!("{error} is final") };
    assert!(why.contains("the limit is reached"), "{why}");
}
