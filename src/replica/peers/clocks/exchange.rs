//! Asks the peers for their clocks, and answers their questions.
//!
//! Both frames travel from an acceptor to a dialer. That direction of a connection is nearly idle,
//! so a backlog of entries does not delay them.
//!
//! The event loop reads the own clocks at the end of a turn: after all questions and answers of the
//! turn have arrived, and before it writes any. So each reading is on the safe side of its frame,
//! wherever the thread pauses.

use crate::clocks::{ClockReading, Clocks, MAX_AGE};
use crate::net::frame::{self, FrameError};
use quorate_core::ServerId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

/// The first byte of a frame with a question or an answer.
pub(crate) const CLOCK_EXCHANGE: u8 = 8;

/// The interval between questions.
const INTERVAL: Duration = Duration::from_millis(500);

/// A process that asks, and its clocks. The answer echoes it.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct Question {
    incarnation: u64,
    uptime: Duration,
    system: Duration,
}

/// The questions and answers of one event loop.
pub(crate) struct ClockExchange {
    incarnation: u64,
    started: Instant,
    /// The time of the last question, or `None` if the next one is due.
    asked: Option<ClockReading>,
    /// The clocks at each question whose answer can still count. A question has no room for a slew.
    recent: Vec<ClockReading>,
    /// The last question of each peer in this turn.
    questions: BTreeMap<ServerId, Question>,
    /// The last answer of each peer in this turn: when it was asked, and its system clock.
    answers: BTreeMap<ServerId, (ClockReading, Duration)>,
}

impl ClockExchange {
    pub(crate) fn new(incarnation: u64, started: Instant) -> ClockExchange {
        let (questions, answers) = (BTreeMap::new(), BTreeMap::new());
        ClockExchange { incarnation, started, asked: None, recent: Vec::new(), questions, answers }
    }

    /// Asks in this turn, because a connection has opened. A round trip needs both connections.
    pub(crate) fn ask_now(&mut self) {
        self.asked = None;
    }

    pub(crate) fn next_deadline(&self) -> Option<Instant> {
        self.asked.map(|asked| asked.monotonic + INTERVAL)
    }

    /// Takes the content of a frame.
    ///
    /// # Errors
    /// It is neither a question nor an answer.
    pub(crate) fn receive(&mut self, peer: ServerId, content: &[u8]) -> Result<(), String> {
        let (question, answer): (Question, Option<Duration>) = postcard::from_bytes(content)
            .map_err(|error| format!("a clock cannot be decoded: {error}"))?;
        match (answer, self.started.checked_add(question.uptime)) {
            (None, _) => _ = self.questions.insert(peer, question),
            (Some(time), Some(monotonic)) if question.incarnation == self.incarnation => {
                let asked = self.recent.iter().find(|asked| asked.monotonic == monotonic);
                self.answers.extend(asked.map(|asked| (peer, (*asked, time))));
            }
            // An earlier start of this server has asked.
            (Some(_), _) => {}
        }
        Ok(())
    }

    /// Returns whether [`ClockExchange::end_turn`] has anything to do.
    pub(crate) fn has_work(&self, now: ClockReading) -> bool {
        !self.questions.is_empty() || !self.answers.is_empty() || self.is_due(now)
    }

    /// A suspension or a step of the system clock widens the bounds, so it causes a question too.
    fn is_due(&self, now: ClockReading) -> bool {
        self.asked.is_none_or(|asked| {
            now.monotonic >= asked.monotonic + INTERVAL
                || now.system.abs_diff(asked.system) >= INTERVAL
        })
    }

    /// Notes the answers of this turn. Returns a function that gives the frames for a peer.
    pub(crate) fn end_turn(
        &mut self,
        now: ClockReading,
        clocks: &mut Clocks,
    ) -> impl Fn(ServerId) -> Vec<u8> + use<> {
        for (peer, (asked, time)) in std::mem::take(&mut self.answers) {
            clocks.note(peer, asked, time, now);
        }
        let mut own = Vec::new();
        if self.is_due(now) {
            self.asked = Some(now);
            self.recent.retain(|asked| now.monotonic < asked.monotonic + MAX_AGE);
            self.recent.push(now);
            let uptime = now.monotonic.saturating_duration_since(self.started);
            let question = Question { incarnation: self.incarnation, uptime, system: now.system };
            append(&mut own, question, None);
        }
        let questions = std::mem::take(&mut self.questions);
        move |peer| {
            let mut frames = own.clone();
            if let Some(question) = questions.get(&peer) {
                append(&mut frames, *question, Some(now.system));
            }
            frames
        }
    }
}

/// Appends a frame. A few numbers can always be encoded, and are within any limit.
fn append(frames: &mut Vec<u8>, question: Question, answer: Option<Duration>) {
    let _: Result<(), FrameError> = frame::append(frames, usize::MAX, |out| {
        out.extend(
            postcard::to_extend(&(question, answer), vec![CLOCK_EXCHANGE]).unwrap_or_default(),
        );
        Ok(())
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::clocks::ClockBounds;
    use quorate_core::Configuration;

    fn deliver(frames: &[u8], from: ServerId, to: &mut ClockExchange) {
        let mut decoder = frame::Decoder::new(100);
        decoder.feed(frames);
        while let Some(payload) = decoder.next_frame().unwrap() {
            assert!(to.receive(from, &payload[1..payload.len() - 1]).is_err());
            to.receive(from, &payload[1..]).unwrap();
        }
    }

    #[test]
    fn an_answer_counts_from_its_question_and_only_for_the_process_that_asked() {
        let ([me, peer], start) = ([1, 2].map(|id| ServerId::new(id).unwrap()), Instant::now());
        let at = |time| {
            let system = Duration::from_millis(time);
            ClockReading { monotonic: start + system, system, slew: 0 }
        };
        let bounds = ClockBounds { earliest: 130, latest: 231 };
        for (incarnation, expected) in [(1, bounds), (2, ClockBounds::UNKNOWN)] {
            let [mut asker, mut other, mut receiver] =
                [1, 9, incarnation].map(|incarnation| ClockExchange::new(incarnation, start));
            let mut clocks = Clocks::new(me);
            clocks.follow(Configuration::new([me, peer].into_iter().collect()).unwrap());
            deliver(&asker.end_turn(at(100), &mut clocks)(peer), me, &mut other);
            let _ = receiver.end_turn(at(100), &mut clocks);
            deliver(&other.end_turn(at(130), &mut Clocks::new(peer))(me), peer, &mut receiver);
            let _ = receiver.end_turn(at(200), &mut clocks);
            assert_eq!(clocks.bounds(at(200)), expected);
            let suspended = ClockReading { system: at(600).system, ..at(100) };
            assert_eq!(
                [at(599), at(600), suspended].map(|now| asker.has_work(now)),
                [false, true, true]
            );
        }
    }
}
