//! Readiness polling and accepting with `mio`, for event loops on real sockets.

use crate::net::socket::{Readiness, Sockets};
use crate::net::tls_stream::MaybeTlsStream;
use mio::event::Event;
use mio::net::{TcpListener, TcpStream};
use mio::{Events, Interest, Poll, Token, Waker};
use quorate_runtime::mailbox::{Content, Mailbox};
use quorate_runtime::sync::thread;
use socket2::{SockRef, TcpKeepalive};
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The token of the inbox.
const INBOX: Token = Token(usize::MAX);
/// The token of the listener.
const LISTENER: Token = Token(usize::MAX - 1);
/// The maximum number of events of one poll.
const MAX_EVENTS: usize = 1024;
/// The maximum number of connections that are accepted in one turn.
const MAX_ACCEPTS: usize = 64;
/// The pause after an error of the listener or of the poll.
const PAUSE: Duration = Duration::from_millis(50);
/// The listen backlog. The system lowers it to its own limit, `somaxconn`. With the 128 of the
/// standard library, most clients of a burst would wait a second to retransmit their SYN.
const BACKLOG: i32 = 65_535;
/// The TCP keepalive of accepted connections. A machine that loses power sends nothing, so its
/// connections would stay open forever. These probes close them after two minutes.
const KEEPALIVE: TcpKeepalive = TcpKeepalive::new()
    .with_time(Duration::from_secs(60))
    .with_interval(Duration::from_secs(10))
    .with_retries(6);

impl Sockets for Poll {
    type Stream = MaybeTlsStream;

    fn register(&mut self, stream: &mut MaybeTlsStream, slot: usize) -> io::Result<()> {
        let interests = Interest::READABLE | Interest::WRITABLE;
        self.registry().register(stream.tcp(), Token(slot), interests)
    }

    fn deregister(&mut self, stream: &mut MaybeTlsStream) {
        // A closed stream has no events anyway.
        let _ = self.registry().deregister(stream.tcp());
    }
}

/// Creates a poll, and an inbox whose messages wake it.
///
/// # Errors
/// The system has no resources left.
pub fn poll_with_inbox<C: Content>() -> io::Result<(Poll, Arc<Mailbox<C>>)> {
    let poll = Poll::new()?;
    let waker = Waker::new(poll.registry(), INBOX)?;
    let inbox = Mailbox::with_waker(move || {
        // If the system has no memory for the event, the thread wakes up at its next deadline.
        let _ = waker.wake();
    });
    Ok((poll, Arc::new(inbox)))
}

/// The events of one poll.
#[derive(Debug)]
pub struct PollEvents {
    events: Events,
}

impl Default for PollEvents {
    fn default() -> PollEvents {
        PollEvents { events: Events::with_capacity(MAX_EVENTS) }
    }
}

impl PollEvents {
    /// Waits for events, at most until the deadline, if there is one.
    pub fn wait(&mut self, poll: &mut Poll, deadline: Option<Instant>) {
        let limit = deadline.map(|at| at.saturating_duration_since(Instant::now()));
        if let Err(error) = poll.poll(&mut self.events, limit) {
            self.events.clear();
            // An unexpected error must not turn this into a busy loop.
            if error.kind() != ErrorKind::Interrupted {
                thread::sleep(PAUSE);
            }
        }
    }

    /// Returns the slots of the streams that have changed.
    pub fn streams(&self) -> impl Iterator<Item = (usize, Readiness)> + '_ {
        let streams = self.events.iter().filter(|event| event.token() < LISTENER);
        streams.map(|event| (event.token().0, readiness(event)))
    }
}

fn readiness(event: &Event) -> Readiness {
    Readiness {
        is_readable: event.is_readable(),
        is_writable: event.is_writable() || event.is_write_closed(),
        is_ended: event.is_read_closed() || event.is_error(),
    }
}

/// Accepts connections on a thread with a poll.
#[derive(Debug)]
pub struct Acceptor {
    listener: TcpListener,
    /// The time of the next attempt, if there is one without an event.
    retry_at: Option<Instant>,
}

impl Acceptor {
    /// Registers a bound listener, and raises its backlog.
    ///
    /// # Errors
    /// The system has no resources left.
    pub fn new(poll: &Poll, listener: std::net::TcpListener) -> io::Result<Acceptor> {
        SockRef::from(&listener).listen(BACKLOG)?;
        listener.set_nonblocking(true)?;
        let mut listener = TcpListener::from_std(listener);
        poll.registry().register(&mut listener, LISTENER, Interest::READABLE)?;
        Ok(Acceptor { listener, retry_at: None })
    }

    /// Returns the time of the next attempt, if there is one without an event.
    pub fn retry_at(&self) -> Option<Instant> {
        self.retry_at
    }

    /// Accepts the connections that wait, if there may be any.
    ///
    /// # Errors
    /// The system cannot accept connections at the moment. The next attempt is soon.
    pub fn accept(
        &mut self,
        now: Instant,
        events: &PollEvents,
        mut on_connection: impl FnMut(TcpStream, SocketAddr),
    ) -> io::Result<()> {
        let has_event = events.events.iter().any(|event| event.token() == LISTENER);
        if !has_event && self.retry_at.is_none_or(|at| at > now) {
            return Ok(());
        }
        self.retry_at = None;
        for _ in 0..MAX_ACCEPTS {
            match self.listener.accept() {
                Ok((stream, address)) => {
                    // The connection also works without these options.
                    let _ = stream.set_nodelay(true);
                    let _ = SockRef::from(&stream).set_tcp_keepalive(&KEEPALIVE);
                    on_connection(stream, address);
                }
                Err(error) => match error.kind() {
                    ErrorKind::WouldBlock => return Ok(()),
                    ErrorKind::Interrupted
                    | ErrorKind::ConnectionAborted
                    | ErrorKind::ConnectionReset => {}
                    // The system may have no sockets left.
                    _ => {
                        self.retry_at = Some(now + PAUSE);
                        return Err(error);
                    }
                },
            }
        }
        self.retry_at = Some(now);
        Ok(())
    }
}

#[test]
fn a_burst_of_connections_is_accepted_with_keepalive() {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("it is bound");
    let mut poll = Poll::new().expect("a poll");
    let mut acceptor = Acceptor::new(&poll, listener).expect("it is registered");
    let system = std::fs::read_to_string("/proc/sys/net/core/somaxconn").unwrap_or_default();
    let burst = system.trim().parse().unwrap_or(100).min(200);
    // Nothing accepts yet, so a connection beyond the backlog would time out.
    let connect = |_| std::net::TcpStream::connect_timeout(&address, Duration::from_secs(10));
    let _clients: Vec<_> = (0..burst).map(connect).collect::<io::Result<_>>().expect("a backlog");
    let (mut events, mut keepalives) = (PollEvents::default(), Vec::new());
    events.wait(&mut poll, None);
    let record = |stream, _| keepalives.push(SockRef::from(&stream).keepalive().ok());
    acceptor.accept(Instant::now(), &events, record).expect("they are accepted");
    assert_eq!(keepalives, [Some(true); MAX_ACCEPTS]);
}
