//! Logs the events of elections, and messages that the core has refused.

use super::{RateLimit, names};
use quorate_core::{AbstractAction, Refusal, StepDown};
use quorate_runtime::{ElectionCause, ServerEvent};
use std::time::{Duration, Instant};

/// The minimum interval between log lines about refused messages.
const REFUSAL_INTERVAL: Duration = Duration::from_secs(10);

/// Logs the events of one server.
pub struct EventLog {
    refusals: RateLimit,
}

impl Default for EventLog {
    fn default() -> EventLog {
        EventLog { refusals: RateLimit::new(REFUSAL_INTERVAL) }
    }
}

impl EventLog {
    /// Logs events, and the number of those that were dropped.
    pub fn write(&self, events: &[ServerEvent], lost: u64) {
        events.iter().for_each(|event| log_event(event, &self.refusals));
        if lost > 0 {
            tracing::warn!(lost, "some events were lost");
        }
    }
}

/// Logs why the runtime changes the leader.
pub fn log_election_causes(causes: &[ElectionCause]) {
    for cause in causes {
        match cause {
            ElectionCause::LeaderExited(leader) => tracing::info!(
                "the leader {leader} has closed its connection and refuses new ones, so the \
                 election begins early"
            ),
            ElectionCause::LogIsStuck(successor) => tracing::warn!(
                "hands over to {successor}: the log is full, and its snapshot does not advance; \
                 check the disk"
            ),
        }
    }
}

fn log_event(event: &ServerEvent, refusals: &RateLimit) {
    match event {
        ServerEvent::Performs(AbstractAction::BecomeCandidate { term, .. }) => {
            tracing::info!("starts an election for term {term}");
        }
        ServerEvent::Performs(AbstractAction::GrantVote { candidate, term, .. }) => {
            tracing::info!("votes for {candidate} in term {term}");
        }
        ServerEvent::Performs(AbstractAction::BecomeLeader { term, votes, .. }) => {
            tracing::info!("leads in term {term}, elected by {}", names(votes.iter()));
        }
        // The runtime reports only the actions of elections.
        ServerEvent::Performs(_) => {}
        ServerEvent::Follows { term, leader: Some(leader) } => {
            tracing::info!("follower term={term} leader={leader}");
        }
        ServerEvent::Follows { term, leader: None } => tracing::info!("follower term={term}"),
        ServerEvent::SteppedDown { term, reason: StepDown::HigherTerm } => {
            tracing::info!("stepped down, term={term}: a greater term exists");
        }
        ServerEvent::SteppedDown { term, reason: StepDown::MajoritySilent } => {
            tracing::warn!("stepped down, term={term}: no majority answers");
        }
        ServerEvent::SteppedDown { term, reason: StepDown::DiskHung } => {
            tracing::warn!("stepped down, term={term}: the disk does not finish a write");
        }
        ServerEvent::SteppedDown { term, reason: StepDown::HandedOver } => {
            tracing::info!("stepped down, term={term}: another server takes over");
        }
        ServerEvent::Refused { from, reason } => {
            if let Some(refused) = refusals.record(Instant::now()) {
                let why = in_words(*reason);
                tracing::warn!(refused, "refused a message from {from}: {why}");
            }
        }
    }
}

fn in_words(why: Refusal) -> &'static str {
    match why {
        Refusal::Misaddressed => "sender or receiver is wrong",
        Refusal::Malformed => "its fields contradict each other",
        Refusal::NeverRequested => "it answers no request of this server",
        Refusal::SecondLeader => "it claims to lead a term that has another leader",
        Refusal::ReplacesCommitted => "it would replace a committed entry",
    }
}
