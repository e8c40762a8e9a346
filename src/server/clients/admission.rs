//! Decides which connections count as clients, so that idle ones cannot lock out others.
//!
//! Beyond `max_clients`, a few connections wait in a *reserve*. There they can log in and send the
//! commands of operators. Any other command needs the place of a client: a free one, or that of
//! the client that has been idle for longest, which is *evicted*. So a server with room never
//! closes an idle connection, and only a client that has logged in can evict another.
//!
//! An idle timeout would break connection pools even on a server with room.

use quorate_kv::ClientTimes;
use quorate_runtime::sync::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The maximum number of connections in the reserve.
const RESERVE: usize = 32;
/// The time that a connection may spend in the reserve.
pub(crate) const RESERVE_TIMEOUT: Duration = Duration::from_secs(2);
/// The idle time after which a client can be evicted.
const MIN_IDLE: Duration = Duration::from_secs(10);
/// The pause after an unsuccessful search for an idle client. A search visits all clients.
const SEARCH_PAUSE: Duration = Duration::from_millis(100);

/// The commands that a connection can send from the reserve.
const OPERATOR_COMMANDS: [&str; 7] =
    ["auth", "hello", "quit", "info", "role", "member", "transfer"];

/// Returns whether a connection can send the command with this name from the reserve.
pub(crate) fn is_operator_command(name: &[u8]) -> bool {
    OPERATOR_COMMANDS.iter().any(|known| name.eq_ignore_ascii_case(known.as_bytes()))
}

/// The activity of one connection, as other threads see it.
pub(crate) struct Activity {
    connected_at: Instant,
    state: Mutex<ActivityState>,
}

#[derive(Default)]
struct ActivityState {
    /// The time of the last activity, unless a command is in progress.
    idle_since: Option<Instant>,
    is_evicted: bool,
    /// Asks for a visit to the connection.
    wake: Option<Box<dyn FnOnce() + Send>>,
}

impl Activity {
    /// Sets the function that an eviction calls.
    pub(crate) fn set_waker(&self, wake: impl FnOnce() + Send + 'static) {
        self.state.lock().wake = Some(Box::new(wake));
    }

    /// Prevents an eviction until [`Activity::set_idle`]. Returns `false` if that is too late.
    pub(crate) fn set_busy(&self) -> bool {
        let mut state = self.state.lock();
        state.idle_since = None;
        !state.is_evicted
    }

    /// Records that the connection has no command in progress, and when it was last active.
    pub(crate) fn set_idle(&self, since: Instant) {
        self.state.lock().idle_since = Some(since);
    }

    fn idle_since(&self) -> Option<Instant> {
        self.state.lock().idle_since
    }

    /// Evicts the connection, unless it has been active after this time.
    fn evict(&self, since: Instant) -> bool {
        let mut state = self.state.lock();
        if state.idle_since != Some(since) {
            return false;
        }
        state.is_evicted = true;
        if let Some(wake) = state.wake.take() {
            wake();
        }
        true
    }
}

/// The admission of one connection.
pub(crate) struct Admitted {
    pub(crate) activity: Arc<Activity>,
    pub(crate) is_in_reserve: bool,
}

/// The connections of a server, by client id.
pub(crate) struct Admission {
    max_clients: usize,
    clients: BTreeMap<u64, Arc<Activity>>,
    reserve: BTreeMap<u64, Arc<Activity>>,
    /// The earliest time of the next search for an idle client.
    next_search: Instant,
}

impl Admission {
    pub(crate) fn new(max_clients: usize, now: Instant) -> Admission {
        let (clients, reserve) = (BTreeMap::new(), BTreeMap::new());
        Admission { max_clients, clients, reserve, next_search: now }
    }

    /// Returns the number of clients, without the reserve.
    pub(crate) fn clients(&self) -> usize {
        self.clients.len()
    }

    /// Adds a connection. Returns `None` if the reserve is full, too.
    pub(crate) fn add(&mut self, id: u64, now: Instant) -> Option<Admitted> {
        let is_in_reserve = self.is_full();
        if is_in_reserve && self.reserve.len() >= RESERVE {
            return None;
        }
        let activity = Arc::new(Activity { connected_at: now, state: Mutex::default() });
        let connections = if is_in_reserve { &mut self.reserve } else { &mut self.clients };
        connections.insert(id, Arc::clone(&activity));
        Some(Admitted { activity, is_in_reserve })
    }

    /// Returns the age and the idle time of a connection.
    pub(crate) fn times(&self, id: u64, now: Instant) -> Option<ClientTimes> {
        let activity = self.clients.get(&id).or_else(|| self.reserve.get(&id))?;
        let idle_since = activity.idle_since().unwrap_or(now);
        let mut times = ClientTimes::default();
        times.age = now.saturating_duration_since(activity.connected_at).as_secs();
        times.idle = now.saturating_duration_since(idle_since).as_secs();
        Some(times)
    }

    /// Turns a connection of the reserve into a client. Returns `false` if there is no room.
    pub(crate) fn promote(&mut self, id: u64) -> bool {
        let activity = if self.is_full() { None } else { self.reserve.remove(&id) };
        activity.map(|activity| self.clients.insert(id, activity)).is_some()
    }

    /// Evicts the client that has been idle for longest, if there is no room and it has been idle
    /// for [`MIN_IDLE`].
    pub(crate) fn make_room(&mut self, now: Instant) {
        while self.is_full() && self.next_search <= now {
            let times =
                self.clients.iter().filter_map(|(id, client)| Some((client.idle_since()?, *id)));
            match times.min().filter(|(since, _)| *since + MIN_IDLE <= now) {
                Some((since, id)) if self.clients[&id].evict(since) => self.remove(id),
                // The client has just become active.
                Some(_) => {}
                None => self.next_search = now + SEARCH_PAUSE,
            }
        }
    }

    /// Removes a connection, unless an eviction has done so.
    pub(crate) fn remove(&mut self, id: u64) {
        self.clients.remove(&id);
        self.reserve.remove(&id);
    }

    fn is_full(&self) -> bool {
        self.clients.len() >= self.max_clients
    }
}

#[test]
fn the_reserve_is_bounded_and_busy_clients_are_never_evicted() {
    let start = Instant::now();
    let mut admission = Admission::new(2, start);
    let mut admit = |id| admission.add(id, start);
    let admitted: Vec<Admitted> = (0..100).map_while(&mut admit).collect();
    assert_eq!((admitted.len(), admission.clients()), (2 + RESERVE, 2));
    // The client 1 is idle for a moment. Connections in the reserve make no room.
    admitted[1..].iter().for_each(|admitted| admitted.activity.set_idle(start));
    assert!(admitted[1].activity.set_busy());
    let times = |id| admission.times(id, start + MIN_IDLE).map(|times| (times.age, times.idle));
    assert_eq!([times(1), times(2), times(99)], [Some((10, 0)), Some((10, 10)), None]);
    admission.make_room(start + 10 * MIN_IDLE);
    assert!(!admission.promote(2));
    admission.remove(0);
    assert!(admission.promote(2) && !admission.promote(3));
    assert!(admission.add(100, start).is_some_and(|admitted| admitted.is_in_reserve));
}
