//! A client thread: an event loop around the operating system's poller.

use crate::clients::event_loop::EventLoop;
use crate::clients::expiry::ExpiryTimer;
use crate::clients::inbox::Messages;
use crate::clients::registry::ClientRegistry;
use crate::cluster_clock::unix_time;
use crate::state_machine::SharedStore;
use mio::Poll;
use quorate_peers::forwarding::Router;
use quorate_peers::net::poll::{Acceptor, PollEvents, poll_with_inbox};
use quorate_peers::net::tls_stream::MaybeTlsStream;
use quorate_runtime::mailbox::Mailbox;
use std::io;
use std::net::TcpListener;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The inbox of a thread.
pub(crate) type Inbox = Mailbox<Messages<MaybeTlsStream>>;

/// A thread that serves clients, before it runs.
pub(crate) struct PollThread {
    poll: Poll,
    pub(crate) inbox: Arc<Inbox>,
}

impl PollThread {
    pub(crate) fn new() -> io::Result<PollThread> {
        let (poll, inbox) = poll_with_inbox()?;
        Ok(PollThread { poll, inbox })
    }

    /// Makes this thread accept connections.
    pub(crate) fn accept(&self, listener: TcpListener) -> io::Result<Acceptor> {
        Acceptor::new(&self.poll, listener)
    }

    /// Serves clients until the server stops. `timeout` is the grace period that clients then get.
    /// An acceptor distributes its connections among all threads with these inboxes.
    pub(crate) fn run(
        self,
        router: Router<SharedStore>,
        registry: &Arc<ClientRegistry>,
        mut acceptor: Option<(Acceptor, Vec<Arc<Inbox>>)>,
        timeout: Duration,
    ) {
        let PollThread { poll, inbox } = self;
        let (mut events, mut messages) = (PollEvents::default(), Messages::default());
        let now = Instant::now();
        // Only one thread accepts connections, and it also looks for expired keys.
        let expiry = acceptor.is_some().then(|| ExpiryTimer::new(now));
        let clients = Arc::clone(registry);
        let mut event_loop = EventLoop::new(poll, router, clients, timeout, now, expiry);
        while !event_loop.is_over() {
            let retry_at = acceptor.as_ref().and_then(|(acceptor, _)| acceptor.retry_at());
            let deadline = match event_loop.is_ready() || !inbox.may_sleep() {
                true => Some(now),
                false => event_loop.next_deadline().into_iter().chain(retry_at).min(),
            };
            events.wait(&mut event_loop.sockets, deadline);
            let now = Instant::now();
            inbox.take_now(&mut messages);
            if messages.is_stopping {
                acceptor = None;
            }
            if let Some((acceptor, inboxes)) = &mut acceptor {
                // If accepting fails, a later iteration tries again.
                let _ = acceptor.accept(now, &events, |tcp, address| {
                    let stream = registry.settings().certificates.accept_client(tcp, address);
                    if let Some(new) = registry.admit(stream, address, now) {
                        let inbox = &inboxes[new.id as usize % inboxes.len()];
                        let _ = inbox.push(|messages| messages.connections.push(new));
                    }
                });
            }
            event_loop.iterate(now, unix_time(), &mut messages, events.streams());
        }
        event_loop.finish();
    }
}
