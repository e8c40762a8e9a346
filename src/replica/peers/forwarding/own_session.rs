//! The session in which one thread submits its clients' writes, so that they are safe to retry.
//!
//! Each thread has its own session, so the threads need no lock to number their writes.
//!
//! The first batch of writes registers the session, and the others wait for it. A session that the
//! cluster has evicted is replaced in the same way.
//!
//! A registration ends with its batch. The waiting batch with the most time left then takes over.
//! Under load and with slow disks, the oldest one would expire first each time, and no write would
//! succeed.
//!
//! # Renewal
//! A write that meets both an evicted session and a failover ends in doubt, whereas a registration
//! is always safe to retry. So the first write after a long idle time registers a new session.
//!
//! **The promise: a renewal changes the number of no write, and does not churn the table.** Open
//! batches keep their numbers in the old session, as after an eviction. Idle time is measured in
//! registrations, because nothing else evicts a session. The writes of others therefore cause no
//! renewal, and the registrations that do cause one also evict the abandoned sessions with their
//! last replies.
//!
//! # Retirement
//! A write confirms only the replies before the oldest open batch of its session. If one batch stays
//! open for many commits, the replies to all later ones pile up until they cause an eviction. So the
//! owner of such a batch *retires* the session: open batches keep their numbers in it, and later
//! ones register a new session. The retired one is confirmed when its last batch has ended.

use crate::sessions::{MAX_SESSIONS, RequestId};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::time::Instant;

/// The growth of the session ids after which an unused session is renewed.
///
/// A registration takes one or two ids, so a quarter to a half of the table is new by then. The rest
/// is the margin for other sessions in use, and for a server that lags. The table holds at most
/// four sessions that one thread has abandoned in this way.
const RENEWAL_AGE: u64 = MAX_SESSIONS as u64 / 2;

/// The session of one thread. Like the retry, it is plain data.
#[derive(Clone, Default, Hash)]
pub(super) struct OwnSession {
    state: SessionState,
    /// The batches that wait for the session, with their count. An owner may have several.
    waiting: BTreeMap<Waiter, usize>,
    /// The owners that the router must wake.
    woken: Vec<usize>,
    /// The number of the last write.
    last: u64,
    /// The first numbers of all batches whose results are still needed.
    open: BTreeSet<u64>,
    /// The confirmation of each retired session, the oldest first. It has the last number in it.
    retired: VecDeque<RequestId>,
    /// The greatest session id that this server knew when the session was last used.
    used_at: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
enum SessionState {
    #[default]
    Missing,
    Registering,
    Open(u64),
}

/// A batch that waits for the session. The greatest one has the most time left.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Waiter {
    pub(super) deadline: Instant,
    pub(super) owner: usize,
}

/// The next step of a batch of writes.
pub(super) enum Admission {
    /// Its first write has this number, and the others follow.
    Numbered(RequestId),
    /// It registers the session first.
    Register,
    /// It waits until another batch has registered the session.
    Wait,
}

impl OwnSession {
    /// Prepares for a write in the session, and abandons one that was idle for long. `last_id` is
    /// the greatest session id that this server has applied.
    pub(super) fn before_write(&mut self, last_id: u64) {
        if let SessionState::Open(session) = self.state {
            // A server that replays its log passes ids that are older than the session.
            let age = last_id.saturating_sub(self.used_at.max(session));
            if age >= RENEWAL_AGE {
                self.on_evicted(session);
            }
        }
        self.used_at = last_id;
    }

    /// Numbers the writes of a batch, if there is a session.
    pub(super) fn admit(&mut self, writes: usize) -> Admission {
        match self.state {
            SessionState::Missing => {
                self.state = SessionState::Registering;
                Admission::Register
            }
            SessionState::Registering => Admission::Wait,
            SessionState::Open(session) => {
                let number = self.last + 1;
                self.last += writes as u64;
                Admission::Numbered(self.open_from(session, number))
            }
        }
    }

    /// Notes that a batch needs only the results from the number `next` on. Returns the id of that
    /// write, which confirms the earlier ones.
    pub(super) fn advance(&mut self, first: RequestId, next: u64) -> RequestId {
        self.complete(first);
        self.open_from(first.session, next)
    }

    /// Opens a batch that begins with this number. It confirms the replies before all open ones.
    fn open_from(&mut self, session: u64, number: u64) -> RequestId {
        self.open.insert(number);
        // The numbers of all sessions ascend, and those of a retired one hold back no later one.
        let earlier = self.retired.iter().rfind(|retired| retired.number < number);
        let mut open = self.open.range(earlier.map_or(0, |retired| retired.number + 1)..);
        let received = open.next().map_or(0, |first| first - 1);
        RequestId { session, number, received }
    }

    /// Notes that the results of a batch are no longer needed.
    pub(super) fn complete(&mut self, first: RequestId) {
        self.open.remove(&first.number);
    }

    /// Numbers no further writes in a session, unless it has been replaced already.
    pub(super) fn retire(&mut self, session: u64) {
        if self.state == SessionState::Open(session) {
            self.retired.push_back(RequestId { session, number: self.last, received: self.last });
            self.on_evicted(session);
        }
    }

    /// Retires the open session, if anything was written.
    pub(super) fn retire_current(&mut self) {
        if let SessionState::Open(session) = self.state
            && self.last > 0
        {
            self.retire(session);
        }
    }

    /// Takes the confirmation of a retired session whose batches have all ended.
    pub(super) fn take_retired(&mut self) -> Option<RequestId> {
        let open = &self.open;
        self.retired
            .pop_front_if(|retired| open.first().is_none_or(|first| retired.number < *first))
    }

    /// Returns the retired sessions that are not confirmed yet.
    pub(super) fn retired(&self) -> impl Iterator<Item = u64> {
        self.retired.iter().map(|retired| retired.session)
    }

    /// Adds a batch whose owner is woken when the session [is ready](Self::is_ready_for) for it.
    pub(super) fn wait(&mut self, waiter: Waiter) {
        *self.waiting.entry(waiter).or_default() += 1;
    }

    /// Returns whether a waiting batch can get its numbers, or is the one to register the session.
    pub(super) fn is_ready_for(&self, waiter: Waiter) -> bool {
        matches!(self.state, SessionState::Open(_)) || self.successor() == Some(waiter)
    }

    /// Removes a waiting batch.
    pub(super) fn leave(&mut self, waiter: Waiter) {
        if let Some(count @ 2..) = self.waiting.remove(&waiter) {
            self.waiting.insert(waiter, count - 1);
        }
        // It may have been the one to register the session.
        self.wake_successor();
    }

    /// Ends the registration with the id of the new session.
    pub(super) fn on_registered(&mut self, session: u64) {
        self.state = SessionState::Open(session);
        self.woken.extend(self.waiting.keys().map(|waiter| waiter.owner));
    }

    /// Leaves the registration to another batch.
    pub(super) fn cancel_registration(&mut self) {
        self.state = SessionState::Missing;
        self.wake_successor();
    }

    /// Abandons a session that the cluster may have evicted, unless it has been replaced already.
    pub(super) fn on_evicted(&mut self, session: u64) {
        if self.state == SessionState::Open(session) {
            self.state = SessionState::Missing;
            self.wake_successor();
        }
    }

    /// Takes the owners that must be woken.
    pub(super) fn take_woken(&mut self) -> Vec<usize> {
        std::mem::take(&mut self.woken)
    }

    /// Returns whether nothing is kept for any batch.
    pub(super) fn is_idle(&self) -> bool {
        self.open.is_empty() && self.waiting.is_empty() && self.state != SessionState::Registering
    }

    /// Returns the waiting batch that is to register the session.
    fn successor(&self) -> Option<Waiter> {
        if self.state != SessionState::Missing {
            return None;
        }
        self.waiting.keys().next_back().copied()
    }

    fn wake_successor(&mut self) {
        self.woken.extend(self.successor().map(|waiter| waiter.owner));
    }
}

#[test]
fn the_waiting_batch_with_the_most_time_takes_over_a_registration() {
    let now = Instant::now();
    let mut session = OwnSession::default();
    assert!(matches!(session.admit(1), Admission::Register));
    let waiters = [1, 3, 2, 0].map(|seconds| Waiter {
        deadline: now + std::time::Duration::from_secs(seconds),
        owner: 10 - seconds as usize,
    });
    waiters.iter().for_each(|waiter| session.wait(*waiter));

    session.cancel_registration();
    assert_eq!(session.take_woken(), [7]);
    assert_eq!(waiters.map(|waiter| session.is_ready_for(waiter)), [false, true, false, false]);
    session.leave(waiters[1]);
    assert_eq!(session.take_woken(), [8]);
    session.on_registered(2);
    assert_eq!(session.take_woken(), [10, 9, 8]);
}

#[test]
fn an_open_batch_is_never_confirmed() {
    for order in [[0, 1], [1, 0]] {
        let mut session = OwnSession::default();
        session.on_registered(2);
        session.retire_current();
        assert_eq!(session.take_retired(), None, "nothing was written");

        let batches = [3, 2].map(|writes| match session.admit(writes) {
            Admission::Numbered(first) => first,
            Admission::Register | Admission::Wait => panic!("the session is open"),
        });
        session.retire_current();
        for batch in order {
            assert_eq!(session.take_retired(), None);
            session.complete(batches[batch]);
        }
        assert_eq!(session.take_retired(), Some(RequestId { session: 2, number: 5, received: 5 }));
    }
}

#[test]
fn a_retired_session_holds_back_no_other_and_is_confirmed_after_its_last_batch() {
    let admit = |session: &mut OwnSession| match session.admit(10) {
        Admission::Numbered(first) => Some(first),
        Admission::Register | Admission::Wait => None,
    };
    let mut session = OwnSession::default();
    session.on_registered(2);
    let [first, second] = [(); 2].map(|()| admit(&mut session).expect("it is open"));

    session.retire(2);
    assert_eq!(admit(&mut session), None);
    session.on_registered(4);
    session.retire(2);
    assert_eq!(admit(&mut session), Some(RequestId { session: 4, number: 21, received: 20 }));

    let second = session.advance(second, 15);
    assert_eq!(second, RequestId { session: 2, number: 15, received: 0 });
    session.complete(first);
    let second = session.advance(second, 20);
    assert_eq!((second.received, session.take_retired()), (19, None));

    session.complete(second);
    assert_eq!(session.take_retired(), Some(RequestId { session: 2, number: 20, received: 20 }));
    assert_eq!(session.take_retired(), None);
}

#[cfg(test)]
mod renewal {
    use super::{Admission, OwnSession, RENEWAL_AGE};

    const ID: u64 = 10 * RENEWAL_AGE;

    fn registered() -> OwnSession {
        let mut session = OwnSession::default();
        session.on_registered(ID);
        session
    }

    /// Completes a write, unless it must register a session first. Returns whether it must.
    fn renews(session: &mut OwnSession, last_id: u64) -> bool {
        session.before_write(last_id);
        let Admission::Numbered(first) = session.admit(1) else { return true };
        session.complete(first);
        false
    }

    #[test]
    fn the_age_counts_from_the_last_write() {
        let mut session = registered();
        let mut last_id = ID;
        for _ in 0..10 {
            last_id += RENEWAL_AGE - 1;
            assert!(!renews(&mut session, last_id));
        }
        assert!(renews(&mut session, last_id + RENEWAL_AGE));
    }

    #[test]
    fn the_replay_of_older_registrations_does_not_count() {
        let mut session = registered();
        assert!(!renews(&mut session, 0));
        assert!(!renews(&mut session, ID));
    }

    #[test]
    fn an_open_batch_keeps_its_numbers_and_prevents_no_renewal() {
        let mut session = registered();
        let Admission::Numbered(open) = session.admit(2) else { panic!("the session is open") };
        assert!(renews(&mut session, ID + RENEWAL_AGE));

        session.on_registered(ID + RENEWAL_AGE + 2);
        let rest = session.advance(open, 2);
        assert_eq!((rest.session, rest.number, rest.received), (ID, 2, 1));
    }
}
