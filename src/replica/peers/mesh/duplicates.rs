//! Tracks processes that run with the identity of another server, from a copy of its directory.
//!
//! A copy has the id and the log identity of its original, so it looks like a server that has moved.
//! Before a server admits a new process of a peer, it therefore asks at the peer's known addresses
//! (see `probes`). If another process answers there, the new one is a *duplicate*.
//!
//! The refusal lasts as long as the duplicate runs. Otherwise it would take over at the next restart
//! of the original, without the entries and votes since the copy was made. A duplicate makes and
//! accepts no more connections. It only sends a regular *notice* to the original and to the servers
//! that have refused it. They report it for as long as notices arrive.

use crate::handshake::Identity;
use quorate_core::ServerId;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::IpAddr;
use std::time::{Duration, Instant};

/// The number of refused processes that are remembered.
const MAX_REFUSED: usize = 256;

/// The time between two notices.
const NOTICE_INTERVAL: Duration = Duration::from_secs(1);

/// The time after its last notice at which a duplicate counts as stopped.
const MAX_SILENCE: Duration = Duration::from_secs(5);

/// One start of a server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Process {
    pub(crate) id: ServerId,
    pub(crate) incarnation: u64,
}

impl Process {
    pub(crate) fn of(who: &Identity) -> Process {
        Process { id: who.id(), incarnation: who.incarnation }
    }
}

/// The duplicates that one server knows.
#[derive(Default)]
pub(crate) struct Duplicates {
    /// The processes that this server refuses, each with the address of its original.
    refused: VecDeque<(Process, String)>,
    /// The time of the last notice of each duplicate, by its id, its host and its announced address.
    heard: BTreeMap<(ServerId, IpAddr, String), Instant>,
    /// Set once a peer has refused this process.
    own: Option<OwnRefusal>,
    /// Whether any peer has ever admitted this process.
    pub(crate) was_admitted: bool,
}

/// The state of a process that is a duplicate itself.
struct OwnRefusal {
    /// The address of the original.
    original: String,
    /// The addresses of the servers that have refused this process.
    refused_at: BTreeSet<String>,
    next_notice: Instant,
}

impl Duplicates {
    /// Refuses a process from now on, because another one has answered at `original`.
    pub(crate) fn refuse(&mut self, process: Process, original: String) {
        self.refused.truncate(MAX_REFUSED - 1);
        self.refused.push_front((process, original));
    }

    /// Returns the address of the original, if this server refuses the process.
    pub(crate) fn original_of(&self, process: Process) -> Option<String> {
        self.refused.iter().find(|(known, _)| *known == process).map(|(_, at)| at.clone())
    }

    /// Notes a hello from `host`, if it comes from a duplicate of `me` or of a peer.
    pub(crate) fn hear(&mut self, me: &Identity, who: &Identity, host: IpAddr, now: Instant) {
        let is_own_copy = (who.id(), who.member.log) == (me.id(), me.member.log)
            && who.incarnation != me.incarnation;
        if is_own_copy || self.original_of(Process::of(who)).is_some() {
            self.heard.retain(|_, last| now < *last + MAX_SILENCE);
            if self.heard.len() < MAX_REFUSED {
                let announced = who.member.addresses.peers.escape_debug().to_string();
                self.heard.insert((who.id(), host, announced), now);
            }
        }
    }

    /// Notes that the peer at `address` has refused this process.
    pub(crate) fn note_refusal(&mut self, address: &str, original: String, now: Instant) {
        let first = OwnRefusal { original, refused_at: BTreeSet::new(), next_notice: now };
        self.own.get_or_insert(first).refused_at.insert(address.to_owned());
    }

    /// Returns whether any peer has refused this process.
    pub(crate) fn is_refused(&self) -> bool {
        self.own.is_some()
    }

    /// Returns whether this process may connect to a peer at this address. If it was refused before
    /// any peer admitted it, it dials none, because one that restarts may not find the original.
    pub(crate) fn may_dial(&self, address: &str) -> bool {
        self.own.as_ref().is_none_or(|own| self.was_admitted && !own.refused_at.contains(address))
    }

    pub(crate) fn next_notice(&self) -> Option<Instant> {
        self.own.as_ref().map(|own| own.next_notice)
    }

    /// Returns the addresses that get a notice now.
    pub(crate) fn take_notices(&mut self, now: Instant) -> Vec<String> {
        let Some(own) = self.own.as_mut().filter(|own| own.next_notice <= now) else {
            return Vec::new();
        };
        own.next_notice = now + NOTICE_INTERVAL;
        own.refused_at.iter().chain([&own.original]).cloned().collect()
    }

    /// Describes the running duplicates to the operator of the server `me`, first this process.
    pub(crate) fn problems(&self, me: ServerId, now: Instant) -> Vec<String> {
        let own = self.own.iter().map(|OwnRefusal { original, .. }| {
            format!(
                "this process is refused, because another one ran as {me} at {original} first; stop \
                 this one; if the other one runs from a copy, stop both, and replace {me}; to copy a \
                 cluster, use `quorate restore`"
            )
        });
        let running = self.heard.iter().filter(|(_, last)| now < **last + MAX_SILENCE);
        let others = running.map(|((id, host, address), _)| {
            format!(
                "a second process runs as {id} on the host {host}, and announces {address}; stop \
                 the one that logs a refusal; if that is the original, stop both, and replace {id}"
            )
        });
        own.chain(others).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::{Duplicates, Instant, MAX_SILENCE, Process, ServerId};
    use crate::testing::identity;

    #[test]
    fn a_duplicate_is_reported_only_while_it_is_heard() {
        let ids = [1, 2].map(|number| ServerId::new(number).expect("not zero"));
        let (me, now, mut known) =
            (identity(&ids, ids[0], 1), Instant::now(), Duplicates::default());
        known.refuse(Process { id: ids[1], incarnation: 2 }, "b:1".into());
        ids.iter()
            .for_each(|id| known.hear(&me, &identity(&ids, *id, 1), [127, 0, 0, 1].into(), now));
        assert_eq!(known.problems(ids[0], now), [""; 0]);
        ids.iter()
            .for_each(|id| known.hear(&me, &identity(&ids, *id, 2), [127, 0, 0, 2].into(), now));
        assert_eq!(known.problems(ids[0], now).len(), 2);
        assert_eq!(known.problems(ids[0], now + MAX_SILENCE), [""; 0]);
    }

    #[test]
    fn a_refusal_does_not_cut_off_a_server_that_others_have_admitted() {
        for was_admitted in [false, true] {
            let mut known = Duplicates { was_admitted, ..Duplicates::default() };
            known.note_refusal("a:1", "original:1".into(), Instant::now());
            assert_eq!([known.may_dial("a:1"), known.may_dial("b:1")], [false, was_admitted]);
        }
    }
}
