//! The HTTP port, which serves a server's health, status and metrics.
//!
//! Browsers, load balancers and Prometheus use this port. Their requests must not disturb the
//! server. So the port answers only GET and HEAD, one request per connection, and limits the number
//! of connections, their duration and the size of a request. If there are too many connections, the
//! oldest one is closed: a normal request finishes quickly.
//!
//! If the server has users, a request must carry a user's name and password. Either right is
//! sufficient, because this port is read-only. Only the probes `/healthz` and `/readyz` need none,
//! and then reveal nothing but their status code.
//!
//! # Reading order
//! 1. `exchange`: one connection.
//! 2. `request`, `response`: what it reads and writes.
//! 3. `pages`: the content.
//! 4. `metrics`: the OpenMetrics format. `src/guide/server/reference_metrics.md` lists all metrics.
//!    `format`: the conversion to the Prometheus text format.

mod exchange;
mod format;
mod metrics;
mod pages;
mod request;
mod response;

use crate::clients::ClientSettings;
use crate::metrics::Watcher;
use crate::strangers::{Port, Strangers};
use crate::users::Users;
use exchange::Exchange;
use quorate_peers::certificates::Certificates;
use quorate_runtime::sync::thread::{self, JoinHandle};
use quorate_runtime::sync::{Guard, Mutex, OnceLock};
use std::collections::BTreeMap;
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The maximum number of connections.
const MAX_CONNECTIONS: usize = 32;
/// The maximum number of closed connections whose threads still run.
const MAX_ENDING: usize = 32;
/// The time limit of a connection.
const TIME_LIMIT: Duration = Duration::from_secs(5);
/// The pause after an error of the listener.
const PAUSE: Duration = Duration::from_millis(50);
/// The stack size of a connection's thread, in bytes.
const STACK_SIZE: usize = 256 * 1024;

const TOO_MANY: &str = "too many connections are open";

/// The HTTP port. Dropping it closes the port.
pub struct Http {
    state: Arc<State>,
    address: SocketAddr,
    listener: Option<JoinHandle<()>>,
}

struct State {
    users: Users,
    certificates: Certificates,
    strangers: Strangers,
    /// Set once the server has started.
    watcher: OnceLock<Watcher>,
    open: Mutex<Open>,
}

#[derive(Default)]
struct Open {
    is_stopping: bool,
    next: u64,
    /// The number of threads for connections.
    running: usize,
    /// The open connections, the oldest first.
    connections: BTreeMap<u64, TcpStream>,
}

impl Http {
    /// Starts serving requests on a bound listener, with the same users and certificates as the
    /// client port. Until [`Http::show`] is called, responses say that the server is starting.
    ///
    /// # Errors
    /// The listener has no address, or a thread cannot be spawned.
    pub fn start(listener: TcpListener, clients: &ClientSettings) -> io::Result<Http> {
        let address = listener.local_addr()?;
        let ClientSettings { users, certificates, strangers, .. } = clients.clone();
        let (watcher, open) = (OnceLock::new(), Mutex::default());
        let state = Arc::new(State { users, certificates, strangers, watcher, open });
        let listening = Arc::clone(&state);
        let thread = thread::Builder::new().name("http-listener".into());
        let thread = thread.spawn(move || listening.listen(&listener))?;
        Ok(Http { state, address, listener: Some(thread) })
    }

    /// Shows a server that has started. Later calls have no effect.
    pub fn show(&self, watcher: Watcher) {
        let _ = self.state.watcher.set(watcher);
    }

    /// Returns the address of the listener.
    pub fn address(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for Http {
    fn drop(&mut self) {
        let mut open = self.state.lock();
        open.is_stopping = true;
        for stream in open.connections.values() {
            let _ = stream.shutdown(Shutdown::Both);
        }
        drop(open);
        // After each connection, the listener checks whether to stop. The process may have no file
        // descriptor left for this one, and must still exit.
        let is_woken =
            TcpStream::connect_timeout(&local(self.address), Duration::from_secs(1)).is_ok();
        if let Some(listener) = self.listener.take().filter(|_| is_woken) {
            // A panic has been reported on standard error, and the thread has ended.
            let _ = listener.join();
        }
    }
}

impl State {
    /// Accepts connections until the port is closed, and waits for all of them.
    fn listen(self: &Arc<State>, listener: &TcpListener) {
        let mut threads: Vec<JoinHandle<()>> = Vec::new();
        while !self.lock().is_stopping {
            match listener.accept() {
                Ok((stream, address)) => {
                    threads.retain(|thread| !thread.is_finished());
                    threads.extend(self.begin(stream, address));
                }
                // The client may have gone, or the system has no sockets left.
                Err(_) => thread::sleep(PAUSE),
            }
        }
        for thread in threads {
            let _ = thread.join();
        }
    }

    /// Starts a thread for a connection. If there are too many, closes the oldest one.
    fn begin(self: &Arc<State>, stream: TcpStream, address: SocketAddr) -> Option<JoinHandle<()>> {
        let second = stream.try_clone().ok()?;
        let mut open = self.lock();
        if open.is_stopping {
            return None;
        }
        if open.running >= MAX_CONNECTIONS + MAX_ENDING {
            drop(open);
            self.strangers.on_refused(Port::Http, address, TOO_MANY, Instant::now());
            return None;
        }
        if open.connections.len() >= MAX_CONNECTIONS
            && let Some((_, oldest)) = open.connections.pop_first()
        {
            let _ = oldest.shutdown(Shutdown::Both);
        }
        open.next += 1;
        let number = open.next;
        open.running += 1;
        open.connections.insert(number, second);
        drop(open);
        let state = Arc::clone(self);
        let work = move || {
            let _entry = Entry { state: &state, number };
            // An error ends only this connection.
            let tcp = mio::net::TcpStream::from_std(stream);
            let stream = state.certificates.accept_client(tcp, address);
            let mut exchange = Exchange::new(stream, address, &state.users, TIME_LIMIT);
            let _ = exchange.answer(state.watcher.get());
            let is_displaced = !state.lock().connections.contains_key(&number);
            if let Some(why) = is_displaced.then_some(TOO_MANY).or(exchange.refusal.as_deref()) {
                state.strangers.on_refused(Port::Http, address, why, Instant::now());
            }
        };
        let thread = thread::Builder::new().name("http".into()).stack_size(STACK_SIZE).spawn(work);
        if thread.is_err() {
            self.leave(number);
        }
        thread.ok()
    }

    fn leave(&self, number: u64) {
        let mut open = self.lock();
        open.connections.remove(&number);
        open.running -= 1;
    }

    /// No code panics while it holds the lock.
    fn lock(&self) -> Guard<'_, Open> {
        self.open.lock()
    }
}

/// Returns the address at which this machine reaches a listener.
fn local(mut address: SocketAddr) -> SocketAddr {
    address.set_ip(match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => IpAddr::V4(Ipv4Addr::LOCALHOST),
        IpAddr::V6(ip) if ip.is_unspecified() => IpAddr::V6(Ipv6Addr::LOCALHOST),
        ip => ip,
    });
    address
}

/// Counts a connection as running.
struct Entry<'a> {
    state: &'a State,
    number: u64,
}

impl Drop for Entry<'_> {
    fn drop(&mut self) {
        self.state.leave(self.number);
    }
}
