//! Recognises that the process of a peer has exited, so that its followers need no election
//! timeout.
//!
//! **The rule: a peer has exited if it has ended its connection to this server, that connection had
//! no proxy, and the address at which the peer has last answered refuses a new one.** Each part is
//! needed. Connections to a healthy peer can be reset, and a proxy that restarts both ends its
//! connections and refuses new ones. A dialer names its own port in its hello, so the acceptor can
//! tell that it sees the port of a proxy instead.
//!
//! This is evidence, and no proof: a firewall that resets and rejects connections looks the same.
//! The runtime's `early_election` tolerates false reports.
//!
//! Operators place their leader with unequal election timeouts, which an early election would
//! ignore. **So no exit is reported while a voter has announced other timeouts, or none.** Releases
//! without early elections announce none.

use crate::handshake::exit_hints::{ElectionTimeouts, ExitHints};
use quorate_core::{Configuration, ServerId};
use std::collections::BTreeMap;

/// What the connections of one server reveal about the processes of its peers.
#[derive(Default)]
pub(crate) struct Exits {
    /// The timeouts of this server. Without them, it takes no part in early elections.
    timeouts: Option<ElectionTimeouts>,
    /// The peers that have connected to this process.
    peers: BTreeMap<ServerId, Signs>,
}

/// What is known of a peer since its last hello.
struct Signs {
    timeouts: Option<ElectionTimeouts>,
    is_direct: bool,
    has_hung_up: bool,
    refuses: bool,
}

impl Exits {
    pub(crate) fn set_timeouts(&mut self, timeouts: ElectionTimeouts) {
        self.timeouts = Some(timeouts);
    }

    /// Returns the hints for the hello on a socket with this local port.
    pub(crate) fn hints(&self, port: Option<u16>) -> Option<ExitHints> {
        Some(ExitHints { port, timeouts: self.timeouts? })
    }

    /// Notes that a peer has connected from this port.
    pub(crate) fn on_hello(&mut self, peer: ServerId, hints: Option<ExitHints>, port: u16) {
        let timeouts = hints.map(|hints| hints.timeouts);
        let is_direct = hints.is_some_and(|hints| hints.port == Some(port));
        self.peers.insert(peer, Signs { timeouts, is_direct, has_hung_up: false, refuses: false });
    }

    /// Notes that the other side has ended that connection. Returns whether only a refusal is
    /// missing, so that the peer should be dialed at once.
    pub(crate) fn on_hang_up(&mut self, peer: ServerId) -> bool {
        let Some(signs) = self.peers.get_mut(&peer) else { return false };
        signs.has_hung_up = true;
        signs.is_direct && !signs.refuses
    }

    /// Notes whether the last attempt to connect to a peer was refused.
    pub(crate) fn on_dialed(&mut self, peer: ServerId, is_refused: bool) {
        if let Some(signs) = self.peers.get_mut(&peer) {
            signs.refuses = is_refused;
        }
    }

    /// Forgets the peers that have left the cluster.
    pub(crate) fn forget(&mut self, is_removed: impl Fn(ServerId) -> bool) {
        self.peers.retain(|peer, _| !is_removed(*peer));
    }

    /// Returns whether the exit of a peer must be reported.
    pub(crate) fn has_exited(&self, peer: ServerId, configuration: &Configuration) -> bool {
        let has_all = |signs: &Signs| signs.has_hung_up && signs.is_direct && signs.refuses;
        self.peers.get(&peer).is_some_and(has_all)
            && self.voter_with_other_timeouts(configuration).is_none()
    }

    /// Returns a voter because of which all elections wait for a timeout.
    pub(crate) fn voter_with_other_timeouts(
        &self,
        configuration: &Configuration,
    ) -> Option<ServerId> {
        let differs = |signs: &Signs| signs.timeouts != self.timeouts;
        configuration.all_voters().iter().find(|voter| self.peers.get(voter).is_some_and(differs))
    }
}
