//! Elects a new leader at once when the process of the old one has exited, as a pure state machine.
//!
//! **The promise: if all survivors of three or four voters take part, and the old leader stays
//! down, one server stands and leads, in one term and without a timer. Reports at no more than half
//! of the voters start no term.** `models/server/early_election` checks that with the real core.
//!
//! The transport reports the exit, and can be wrong. So each follower acts only on its own report,
//! and Pre-Vote still protects a leader that a majority hears. All followers would now ask for
//! pre-votes at the same time, and split the vote. A *rank* therefore replaces the random timeout:
//! the later log ranks higher, and a lot decides among equal logs.
//!
//! 1. **A voter gives up its leader at the report, and asks for pre-votes once its disk has
//!    finished.**
//! 2. **It then answers the highest request that has come too early,** before its report or during
//!    a write. Otherwise, the other server would wait for a timer to ask again.
//! 3. **A server grants a pre-vote only to the highest rank that it knows.**
//! 4. **A server that knows a higher rank ignores the pre-votes for itself.**
//! 5. **A server that has entered the next term neither grants pre-votes nor asks for them.**
//! 6. **A slow or distant server claims no rank.** Its *handicap* is the time of its last sync, or
//!    the time by which a request has preceded its report. It follows rule 2, but asks only at its
//!    first random timeout after that time. So it wins no more often than in a timed election. As
//!    always, the core asks at once if it gets the request of a server with a shorter log.
//! 7. **The ranks count for one election timeout.** If the highest one fails, the timers elect
//!    another.
//!
//! With five or more voters, a majority need not include the highest rank. Rules 3 to 5 then make a
//! second candidate rare, but not impossible.
//!
//! To the core, these rules are early timeouts, and lost or delayed messages. They cannot affect
//! safety.

use crate::interface::config::Timing;
use crate::policy::slow_disks::{has_leader, waits_for_disk};
use quorate_core::{Envelope, Follower, LogPosition, Message, ServerId, State, Term};
use std::mem;
use std::time::Duration;

/// A handicap counts from this fraction of an election timeout on. A smaller one hardly changes the
/// odds in a race of random timeouts.
const HANDICAP_DIVISOR: u32 = 10;

/// The early elections of one server.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct EarlyElection<C> {
    election_min: Duration,
    /// Without Pre-Vote, one false report would depose the leader.
    has_pre_vote: bool,
    now: Duration,
    /// The end of the election that the last report has begun.
    ends_at: Duration,
    /// The time before which a server with a handicap asks for no pre-votes.
    yields_until: Duration,
    unanswered: Option<Unanswered<C>>,
    contest: Option<Contest>,
}

/// The highest recent request for a pre-vote that the core could not answer.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Unanswered<C> {
    request: Envelope<C>,
    rank: Rank,
    arrived_at: Duration,
}

/// The view of a server that claims a rank.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Contest {
    /// The term of the old leader.
    term: Term,
    own: Rank,
    /// The highest rank among this server and those that have asked it.
    highest: Rank,
    must_ask: bool,
}

/// The claim of a server to succeed the leader of a term. All releases must agree on the order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Rank {
    last: LogPosition,
    lot: u64,
}

impl Rank {
    /// Returns the rank of a server whose log ends at `last`.
    pub fn new(server: ServerId, last: LogPosition, term: Term) -> Rank {
        // The lot changes with the term, so that no server is preferred. Mixing is a
        // bijection, so no two servers have the same lot.
        let mix = |bits: u64| (bits ^ (bits >> 32)).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        let lot = mix(mix(mix(term.0) ^ u64::from(server.get())));
        Rank { last, lot }
    }
}

impl<C> EarlyElection<C> {
    /// Creates the state of a server that has no report.
    pub fn new(timing: Timing, has_pre_vote: bool) -> EarlyElection<C> {
        EarlyElection {
            election_min: timing.election_min,
            has_pre_vote,
            now: Duration::ZERO,
            ends_at: Duration::ZERO,
            yields_until: Duration::ZERO,
            unanswered: None,
            contest: None,
        }
    }

    /// Sets the time of the next inputs, and applies rule 7.
    pub fn on_time(&mut self, now: Duration) {
        self.now = now;
        self.unanswered.take_if(|request| now >= request.arrived_at + self.election_min);
        if now >= self.ends_at {
            self.contest = None;
        }
    }

    /// Applies rules 1 and 6 to the report that a peer has exited. Returns whether the server gives
    /// up its leader, for which the core must get an election timeout next.
    pub fn on_exit(&mut self, peer: ServerId, sync_time: Duration, state: &State<C>) -> bool {
        self.forget_outdated(state);
        let follows_it = relies_on_leader(state) && state.leader_of_term() == Some(peer);
        let is_voter = state.configuration().has_voter(state.id);
        if !(self.has_pre_vote && follows_it && is_voter) {
            return false;
        }

        self.ends_at = self.now + self.election_min;
        let term = state.current_term;
        let own = Rank::new(state.id, state.log.last_position(), term);
        let lateness = match &self.unanswered {
            // A server with a shorter log may have lost its leader long before the exit.
            Some(rival) if rival.rank.last >= own.last => self.now.saturating_sub(rival.arrived_at),
            _ => Duration::ZERO,
        };

        let handicap = sync_time.max(lateness);
        if handicap >= self.election_min / HANDICAP_DIVISOR {
            self.yields_until = self.ends_at.min(self.now + handicap);
        } else {
            self.contest = Some(Contest { term, own, highest: own, must_ask: true });
        }
        true
    }

    /// Applies rule 6 when the election timer expires. Returns whether the timer only restarts.
    pub fn postpones_timeout(&self) -> bool {
        self.now < self.yields_until
    }

    /// Applies rules 2 to 5 to a message. Returns it if the core gets it now.
    pub fn admit(&mut self, envelope: Envelope<C>, state: &State<C>) -> Option<Envelope<C>> {
        self.forget_outdated(state);
        let is_admitted = match (&envelope.message, &mut self.contest) {
            (Message::RequestPreVote { .. }, _) if relies_on_leader(state) => {
                // The core would ignore it.
                self.postpone(envelope, state);
                return None;
            }
            (Message::RequestPreVote { last }, Some(contest)) => {
                let rank = Rank::new(envelope.from, *last, contest.term);
                contest.highest = contest.highest.max(rank);
                rank == contest.highest && state.current_term == contest.term
            }
            (Message::PreVoteGranted { .. }, Some(contest)) => contest.own == contest.highest,
            _ => true,
        };
        is_admitted.then_some(envelope)
    }

    /// Takes a message that the core does not get now, and keeps it if rule 2 may need it.
    pub fn postpone(&mut self, envelope: Envelope<C>, state: &State<C>) {
        let Message::RequestPreVote { last } = envelope.message else { return };
        let rank = Rank::new(envelope.from, last, state.current_term);
        let is_highest = self.unanswered.as_ref().is_none_or(|earlier| earlier.rank < rank);
        if is_highest && envelope.term == state.current_term {
            self.unanswered = Some(Unanswered { request: envelope, rank, arrived_at: self.now });
        }
    }

    /// Applies rules 1 and 5, after all other inputs. Returns whether the server asks for pre-votes
    /// now, for which the core must get an election timeout next.
    pub fn take_turn(&mut self, state: &State<C>) -> bool {
        self.forget_outdated(state);
        let Some(contest) = &mut self.contest else { return false };
        if !can_vote(state) || state.current_term > contest.term {
            return false;
        }
        mem::take(&mut contest.must_ask)
    }

    /// Applies rule 2, after that. Returns a request that the server must handle as if it arrived
    /// now.
    pub fn take_unanswered(&mut self, state: &State<C>) -> Option<Envelope<C>> {
        if self.now >= self.ends_at || !can_vote(state) {
            return None;
        }
        self.unanswered.take().map(|unanswered| unanswered.request)
    }

    /// Ends the contest if the server has a leader again, and drops a request of an earlier term.
    fn forget_outdated(&mut self, state: &State<C>) {
        if has_leader(state) {
            self.contest = None;
        }
        self.unanswered.take_if(|unanswered| unanswered.request.term < state.current_term);
    }
}

fn relies_on_leader<C>(state: &State<C>) -> bool {
    state.role.follower().is_some_and(Follower::hears_leader)
}

/// Returns whether a server can grant pre-votes and ask for them.
fn can_vote<C>(state: &State<C>) -> bool {
    !has_leader(state) && !waits_for_disk(state)
}
