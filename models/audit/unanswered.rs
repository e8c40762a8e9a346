//! Bounds the memory of the messages to a server that is down, cut off or removed.
//!
//! A lost message looks like a late one, so the audit cannot forget it. But a leader's messages to
//! a silent follower differ only in their read round, until its next snapshot. So once many are in
//! flight to one server, each series of them is kept as one message with a range of rounds.
//!
//! Every message that was sent can still arrive. The audit then no longer notices a surplus copy of
//! such a message with a round in that range.

use crate::part::part_of;
use quorate_cluster::Envelope;
use quorate_core::{Message, Round};
use rustc_hash::FxHashMap;
use std::ops::RangeInclusive;

/// A message as it was recorded.
type Recorded = quorate_core::Envelope<()>;

/// The number of messages in flight to one server up to which each is kept by itself.
pub(crate) const EXACT: usize = 1000;

/// AppendEntries that differ only in their round.
#[derive(Debug)]
struct Series {
    envelope: Envelope,
    rounds: RangeInclusive<Round>,
}

impl Series {
    fn in_round(&self, round: Round) -> Option<Envelope> {
        self.rounds.contains(&round).then(|| with_round(&self.envelope, round))
    }
}

/// The series of messages that have not arrived.
#[derive(Debug, Default)]
pub(crate) struct Unanswered {
    /// The key is the message with round zero.
    series: FxHashMap<Recorded, Series>,
    /// The number of single messages that the last call of `gather` has left in flight.
    left: usize,
}

impl Unanswered {
    /// Returns whether to call `gather` with this many messages. Their number has then doubled, so
    /// the work for each message is constant.
    pub(crate) fn is_due(&self, in_flight: usize) -> bool {
        in_flight > 2 * self.left.max(EXACT)
    }

    /// Takes over the series among the messages in flight. Returns the messages that it has taken.
    pub(crate) fn gather(&mut self, in_flight: &[(&Recorded, &Envelope)]) -> Vec<Recorded> {
        let mut for_server = FxHashMap::default();
        let mut in_series = FxHashMap::default();
        for (message, _) in in_flight {
            *for_server.entry(message.to).or_insert(0) += 1;
            *in_series.entry(with_round(message, Round::ZERO)).or_insert(0) += 1;
        }

        let mut taken = Vec::new();
        for &(message, envelope) in in_flight {
            let Some(round) = round_of(message) else { continue };
            let key = with_round(message, Round::ZERO);
            if for_server[&message.to] > EXACT && in_series[&key] > 1 {
                let new = || Series { envelope: envelope.clone(), rounds: round..=round };
                let rounds = &mut self.series.entry(key).or_insert_with(new).rounds;
                *rounds = round.min(*rounds.start())..=round.max(*rounds.end());
                taken.push(message.clone());
            }
        }
        self.left = in_flight.len() - taken.len();
        taken
    }

    /// Returns a message with its commands, if it belongs to a series.
    pub(crate) fn whole(&self, message: &Recorded) -> Option<Envelope> {
        let round = round_of(message)?;
        self.series.get(&with_round(message, Round::ZERO))?.in_round(round)
    }

    /// Returns a message with its commands, if it is a part of one that belongs to a series.
    pub(crate) fn part(&self, message: &Recorded) -> Option<Envelope> {
        let round = round_of(message)?;
        self.series.values().find_map(|series| part_of(&series.in_round(round)?, message))
    }

    /// Returns the number of series.
    #[cfg(test)]
    pub(crate) fn count(&self) -> usize {
        self.series.len()
    }
}

fn round_of(message: &Recorded) -> Option<Round> {
    let Message::AppendEntries { round, .. } = message.message else { return None };
    Some(round)
}

/// Returns AppendEntries with another round, and any other message unchanged.
pub(crate) fn with_round<C: Clone>(
    envelope: &quorate_core::Envelope<C>,
    other: Round,
) -> quorate_core::Envelope<C> {
    let mut envelope = envelope.clone();
    if let Message::AppendEntries { round, .. } = &mut envelope.message {
        *round = other;
    }
    envelope
}
