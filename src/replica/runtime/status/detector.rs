//! Detects [problems](Problem) from the replies to AppendEntries, and from the passage of time.
//!
//! The core cannot do this. It has no clock, and must take a reply that contradicts an earlier one
//! for a late message. The detector only observes: in particular, a leader never lowers the match
//! index of a follower. That would hide a disk that may have forgotten a vote [Ongaro14 §3.8].
//!
//! A healthy server pays a few comparisons for each batch. The clock is read only while something
//! is outstanding.

use crate::interface::config::Timing;
use crate::interface::problem::Problem;
use quorate_core::{Envelope, Index, Message, ServerId, State, Term};
use std::mem;
use std::time::Duration;

/// The number of election timeouts after which rejections count as a problem. Late messages and the
/// search for the last matching entry take less time.
const REJECTION_TIMEOUTS: u32 = 4;

/// How long a message that cannot be decoded stays a problem.
const UNDECODABLE_TIME: Duration = Duration::from_secs(60);

/// The observations of one server in its current term and role.
pub(crate) struct Detector {
    timing: Timing,
    /// The term, and whether this server leads.
    role: (Term, bool),
    /// The followers whose last reply has contradicted their acknowledgements.
    suspects: Vec<Suspect>,
    /// The time since which this follower has only rejected entries.
    rejects_since: Option<Duration>,
    /// Whether this follower has postponed a snapshot since it last accepted entries.
    needs_snapshot: bool,
    /// The index that should advance, and the time since which it has not.
    stall: Option<(Index, Duration)>,
    /// The problem of this server itself.
    own: Option<Problem>,
    /// The problem of its disk, which outlasts terms and roles.
    disk: Option<Problem>,
    /// The problem of its snapshots, which outlasts them too.
    snapshots: Option<Problem>,
    /// The last peer whose message could not be decoded, and the time of that.
    undecodable: Option<(ServerId, Duration)>,
    has_changed: bool,
}

/// A follower that seems to lack entries that it has acknowledged.
struct Suspect {
    follower: ServerId,
    since: Duration,
    /// Set once a late message cannot be the reason.
    problem: Option<Problem>,
}

impl Detector {
    pub(crate) fn new(timing: Timing) -> Detector {
        Detector {
            timing,
            role: (Term::ZERO, false),
            suspects: Vec::new(),
            rejects_since: None,
            needs_snapshot: false,
            stall: None,
            own: None,
            disk: None,
            snapshots: None,
            undecodable: None,
            has_changed: false,
        }
    }

    /// Returns the current problems, beginning with those of this server.
    pub(crate) fn problems(&self) -> Vec<Problem> {
        let followers = self.suspects.iter().filter_map(|suspect| suspect.problem);
        let undecodable = self.undecodable.map(|(peer, _)| Problem::Undecodable { peer });
        let own = [self.disk, self.own, self.snapshots, undecodable];
        own.into_iter().flatten().chain(followers).collect()
    }

    /// Returns the problems if they have changed since the last call.
    pub(crate) fn new_problems<C>(&mut self, state: &State<C>) -> Option<Vec<Problem>> {
        self.follow_role(state);
        mem::take(&mut self.has_changed).then(|| self.problems())
    }

    /// Observes a message before the core gets it.
    pub(crate) fn note_received<C>(
        &mut self,
        state: &State<C>,
        envelope: &Envelope<C>,
        now: impl FnOnce() -> Duration,
    ) {
        let (held, rejects) = match envelope.message {
            Message::AppendRejected { hint, .. } => (hint.index, true),
            Message::AppendAccepted { match_index, .. } if !self.suspects.is_empty() => {
                (match_index, false)
            }
            _ => return,
        };

        let follower = envelope.from;
        let leader = state.role.leader().filter(|_| envelope.term == state.current_term);
        let Some(progress) = leader.and_then(|leader| leader.progress_of(follower)) else { return };
        let acknowledged = progress.match_index;
        self.follow_role(state);

        // A leader asks only about later entries. So a follower that has the acknowledged ones
        // accepts, or hints at the last of them at least.
        if held >= acknowledged {
            return self.keep_suspects(|suspect| suspect != follower);
        }
        // Every log accepts a repeated heartbeat, and that of an overtaking read.
        if !rejects {
            return;
        }

        let now = now();
        let patience = self.patience();
        match self.suspects.iter_mut().find(|suspect| suspect.follower == follower) {
            None => self.suspects.push(Suspect { follower, since: now, problem: None }),
            Some(suspect) if suspect.problem.is_none() && now >= suspect.since + patience => {
                suspect.problem = Some(Problem::RolledBack { follower, acknowledged });
                self.has_changed = true;
            }
            Some(_) => {}
        }
    }

    /// Observes a leader at a heartbeat.
    pub(crate) fn note_heartbeat<C>(&mut self, state: &State<C>, now: impl FnOnce() -> Duration) {
        if !state.role.is_leader() {
            return;
        }
        self.follow_role(state);
        self.keep_suspects(|suspect| state.configuration().has_member(suspect));

        let is_waiting = state.log.last_index() > state.commit_index;
        let is_stalled = self.note_progress(is_waiting.then_some(state.commit_index), now);
        self.set_own(is_stalled.then_some(Problem::NoCommit));
    }

    /// Notes that this follower cannot install the snapshot of its leader yet.
    pub(crate) fn note_postponed_snapshot<C>(&mut self, state: &State<C>) {
        self.follow_role(state);
        self.needs_snapshot = true;
    }

    /// Notes the problem of this server's disk, or that it has none.
    pub(crate) fn note_disk(&mut self, disk: Option<Problem>) {
        self.has_changed |= mem::replace(&mut self.disk, disk) != disk;
    }

    /// Notes the problem of this server's snapshots, or that they have none.
    pub(crate) fn note_snapshots(&mut self, snapshots: Option<Problem>) {
        self.has_changed |= mem::replace(&mut self.snapshots, snapshots) != snapshots;
    }

    /// Notes the peer whose message could not be decoded since the last batch, if there is one.
    pub(crate) fn note_undecodable(
        &mut self,
        peer: Option<ServerId>,
        now: impl FnOnce() -> Duration,
    ) {
        if peer.is_none() && self.undecodable.is_none() {
            return;
        }

        let now = now();
        let before = self.undecodable.map(|(peer, _)| peer);
        let recent = self.undecodable.filter(|(_, last)| now < *last + UNDECODABLE_TIME);
        self.undecodable = peer.map(|peer| (peer, now)).or(recent);
        self.has_changed |= self.undecodable.map(|(peer, _)| peer) != before;
    }

    /// Observes the messages that a batch sends. A follower answers each heartbeat, so it needs no
    /// timer.
    pub(crate) fn note_sent<C>(
        &mut self,
        state: &State<C>,
        messages: &[Envelope<C>],
        now: impl FnOnce() -> Duration,
    ) {
        if state.role.is_leader() {
            return;
        }

        let is_rejection = |envelope: &Envelope<C>| match envelope.message {
            // Every log accepts a repeated heartbeat, and that of an overtaking read.
            Message::AppendAccepted { match_index: Index::ZERO, .. } => None,
            Message::AppendAccepted { .. } => Some(false),
            Message::AppendRejected { .. } => Some(true),
            _ => None,
        };
        // Only the last reply of the batch counts.
        let Some(rejects) = messages.iter().rev().find_map(is_rejection) else { return };

        self.follow_role(state);
        if !rejects {
            self.rejects_since = None;
            self.needs_snapshot = false;
        }

        let own = if self.needs_snapshot {
            Some(Problem::NeedsSnapshot)
        } else if rejects && self.note_rejection(now()) {
            Some(Problem::MissingEntries { last_index: state.log.last_index() })
        } else {
            None
        };
        self.set_own(own);
    }

    fn patience(&self) -> Duration {
        REJECTION_TIMEOUTS * self.timing.election_max
    }

    /// Notes a rejection. Returns whether this follower has accepted nothing for too long.
    fn note_rejection(&mut self, now: Duration) -> bool {
        let since = *self.rejects_since.get_or_insert(now);
        now >= since + self.patience()
    }

    /// Notes an index that should advance. Returns whether it has stalled for a request timeout.
    fn note_progress(&mut self, index: Option<Index>, now: impl FnOnce() -> Duration) -> bool {
        let Some(index) = index else {
            self.stall = None;
            return false;
        };
        let now = now();
        let since = self.stall.filter(|(known, _)| *known == index).map_or(now, |(_, since)| since);
        self.stall = Some((index, since));
        now >= since + self.timing.request_timeout
    }

    fn set_own(&mut self, own: Option<Problem>) {
        self.has_changed |= mem::replace(&mut self.own, own) != own;
    }

    fn keep_suspects(&mut self, is_kept: impl Fn(ServerId) -> bool) {
        let cleared = self.suspects.extract_if(.., |suspect| !is_kept(suspect.follower));
        self.has_changed |= cleared.filter(|suspect| suspect.problem.is_some()).count() > 0;
    }

    /// Forgets the observations of an earlier term or role.
    fn follow_role<C>(&mut self, state: &State<C>) {
        let role = (state.current_term, state.role.is_leader());
        if role != self.role {
            let has_changed = self.has_changed || !self.problems().is_empty();
            let Detector { disk, snapshots, undecodable, .. } = *self;
            let new = Detector::new(self.timing);
            *self = Detector { role, has_changed, disk, snapshots, undecodable, ..new };
        }
    }
}
