//! The simulated clients, whose requests test the guarantees of the servers.
//!
//! Each client connects to one server, and sends random requests in RESP. It
//! records each reply. Sometimes it sends several requests at once, leaves in the middle of a
//! command, or reads nothing until the server disconnects it.

use crate::time::{SECOND, Time};
use crate::violation::{REPLIES_FIT_REQUESTS, Violation};
use crate::workload::history::{Call, Recorder};
use crate::world::network::{SimulatedSockets, SimulatedStream};
use quorate_kv::resp::{self, Value};
use quorate_peers::net::socket::Sockets;
use std::collections::VecDeque;
use std::io::{ErrorKind, Read, Write};

/// The delay before a client connects again.
const RETRY: Time = SECOND / 50;

/// The maximum size of a read, in bytes.
const READ: usize = 4096;

/// The time after which a server must have disconnected a client that reads nothing. The limit of
/// the server is ten seconds.
pub(crate) const UNREAD: Time = 12 * SECOND;

/// The size of all replies that such a client asks for, in bytes.
const UNREAD_BYTES: usize = 600_000;

/// A client of one server.
pub(crate) struct Client {
    number: u64,
    /// The server to which it connects.
    pub(crate) home: usize,
    pub(crate) sockets: SimulatedSockets,
    pub(crate) connection: Connection,
    pub(crate) random: fastrand::Rng,
    /// The mean time between two requests.
    pause: Time,
    /// The requests without a reply, and the times at which they were sent.
    pub(crate) pending: VecDeque<(Call, Time)>,
    /// The time since which the client reads nothing.
    pub(crate) silent_since: Option<Time>,
    /// The bytes that have reached its socket since then, as far as it has looked.
    unread: Vec<u8>,
    /// The read buffer.
    arrived: Vec<u8>,
    input: Vec<u8>,
    output: Vec<u8>,
    /// The time of the next request, or of the next attempt to connect.
    pub(crate) next_at: Time,
    /// The time of the last event for this client in the queue.
    pub(crate) planned_at: Time,
    /// The time since which no request has succeeded, if one was sent.
    pub(crate) waits_since: Option<Time>,
    /// The last time at which it has chosen to leave while requests were unanswered.
    pub(crate) abandoned_at: Time,
    /// The timeout of its last WAITWATCH. Until then, it waits by its own choice.
    blocked_until: Time,
    /// The time of the last reply.
    pub(crate) replied_at: Time,
    /// The time of the last success.
    pub(crate) served_at: Time,
    /// The writes in doubt that have not been checked yet.
    pub(crate) in_doubt: Vec<InDoubt>,
    /// Whether the server has refused a command of the open transaction.
    is_transaction_failed: bool,
}

/// A write that was answered with INDOUBT.
pub(crate) struct InDoubt {
    pub(crate) call: Call,
    pub(crate) sent: Time,
    /// The time that the server has had for it.
    pub(crate) waited: Time,
}

/// The connection of a client.
pub(crate) enum Connection {
    None,
    Dialing,
    Open(SimulatedStream),
}

impl Client {
    pub(crate) fn new(
        number: u64,
        home: usize,
        sockets: SimulatedSockets,
        random: fastrand::Rng,
        pause: Time,
    ) -> Client {
        Client {
            number,
            home,
            sockets,
            connection: Connection::None,
            random,
            pause,
            pending: VecDeque::new(),
            silent_since: None,
            unread: Vec::new(),
            arrived: vec![0; READ],
            input: Vec::new(),
            output: Vec::new(),
            next_at: 0,
            planned_at: Time::MAX,
            waits_since: None,
            abandoned_at: 0,
            blocked_until: 0,
            replied_at: 0,
            served_at: 0,
            in_doubt: Vec::new(),
            is_transaction_failed: false,
        }
    }

    /// Handles the outcome of a connection attempt.
    pub(crate) fn connected(&mut self, stream: Option<SimulatedStream>, now: Time) {
        self.connection = match stream {
            Some(mut stream) => {
                // Registration in memory cannot fail.
                let _ = self.sockets.register(&mut stream, 0);
                Connection::Open(stream)
            }
            None => Connection::None,
        };
        self.next_at =
            if matches!(self.connection, Connection::Open(_)) { now } else { now + RETRY };
    }

    /// Reads replies. Returns whether the other side has closed the connection.
    ///
    /// # Errors
    /// A reply is impossible.
    pub(crate) fn receive(
        &mut self,
        now: Time,
        recorder: &mut Recorder,
    ) -> Result<bool, Violation> {
        if self.silent_since.is_some() {
            self.flush();
            return Ok(false);
        }
        loop {
            let Connection::Open(stream) = &mut self.connection else { return Ok(false) };
            match stream.read(&mut self.arrived) {
                Ok(0) => break,
                Ok(count) => {
                    self.input.extend_from_slice(&self.arrived[..count]);
                    self.take_replies(now, recorder)?;
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => {
                    self.flush();
                    return Ok(false);
                }
                Err(_) => break,
            }
        }
        self.leave(now, recorder);
        Ok(true)
    }

    /// Requests more replies of this length than the connection can hold, and stops reading.
    pub(crate) fn stop_reading(&mut self, length: usize, now: Time) {
        let text = "-".repeat(length);
        for _ in 0..UNREAD_BYTES.div_ceil(length) {
            self.request(Call::Echo(text.clone()), &["ECHO".into(), text.clone()], now);
        }
        self.flush();
        self.silent_since = Some(now);
        self.unread = Vec::new();
    }

    /// Returns whether the server still holds replies for a silent client, by draining its socket.
    /// A server without memory for the commands refuses them. If all replies then fit into the
    /// socket, the server holds none.
    pub(crate) fn is_kept(&mut self) -> bool {
        let Connection::Open(stream) = &mut self.connection else { return false };
        let end = stream.read_to_end(&mut self.unread);
        let mut rest = &self.unread[..];
        let replies = std::iter::from_fn(|| rest.split_off(..resp::decode(rest).ok()??.1));
        end.is_err_and(|error| error.kind() == ErrorKind::WouldBlock)
            && replies.count() < self.pending.len()
    }

    /// Leaves in the middle of a command, and sometimes of a transaction.
    pub(crate) fn break_off(&mut self, now: Time, recorder: &mut Recorder) {
        if !self.pending.is_empty() {
            self.abandoned_at = now;
        }
        if self.random.bool() {
            for (call, words) in recorder.unfinished_transaction(now) {
                self.request(call, &words, now);
            }
        }
        let length = self.random.usize(..24);
        self.output.extend_from_slice(&b"*3\r\n$3\r\nSET\r\n$8\r\nunwritten"[..length]);
        self.flush();
        self.leave(now, recorder);
    }

    fn take_replies(&mut self, now: Time, recorder: &mut Recorder) -> Result<(), Violation> {
        let unfit = |why: String| Violation::new(REPLIES_FIT_REQUESTS, why);
        let mut taken = 0;
        let mut first_sent = None;
        while let Some((value, length)) = resp::decode(&self.input[taken..]).map_err(unfit)? {
            taken += length;
            let (call, sent) =
                self.pending.pop_front().ok_or_else(|| unfit("there was no request".into()))?;
            // Commands that are executed together share the timeout of the first.
            let waited = now - *first_sent.get_or_insert(sent);
            let is_in_doubt = matches!(&value, Value::Error(why) if why.starts_with("INDOUBT "));
            if is_in_doubt {
                self.in_doubt.push(InDoubt { call: call.clone(), sent, waited });
            }
            self.replied_at = now;
            self.blocked_until = self.blocked_until.min(now);
            // A server answers ECHO and MULTI alone, so that is no sign of a working cluster.
            let is_local = call.is_local();
            let is_status = matches!(call, Call::Status(_));
            // The quota refuses a write by a committed entry, so that reply is such a sign.
            let is_over_quota = matches!(&value, Value::Error(why) if why.contains("'maxmemory'"));
            let has_succeeded = self.record(call, value, now, recorder)?;
            if (has_succeeded || is_over_quota) && !is_local && !is_status {
                self.waits_since = None;
                self.served_at = now;
            } else if self.waits_since.is_some() && (!is_status || self.pending.is_empty()) {
                // The wait ends only with a success, so the client must ask again.
                self.next_at = self.next_at.min(now + RETRY);
            }
        }
        self.input.drain(..taken);
        Ok(())
    }

    /// Records a reply. Returns whether the request has succeeded.
    fn record(
        &mut self,
        call: Call,
        reply: Value,
        now: Time,
        recorder: &mut Recorder,
    ) -> Result<bool, Violation> {
        // A WAITWATCH that is refused before it begins keeps the watches. No server refuses these
        // two commands, which end them.
        if call.timeout().is_some() && matches!(reply, Value::Error(_)) {
            for word in ["MULTI", "DISCARD"] {
                self.request(Call::Status("OK"), &[word.to_owned()], now);
            }
            self.flush();
        }

        // The first call behind the queued commands is their EXEC.
        if call == Call::Status("QUEUED") {
            self.is_transaction_failed |= matches!(reply, Value::Error(_));
        } else if std::mem::take(&mut self.is_transaction_failed) {
            recorder.complete_discarded(call, &reply)?;
            return Ok(false);
        }
        Ok(recorder.complete(call, reply, now)?)
    }

    /// Returns the time until which the client waits by its own choice. The timeout of a WAITWATCH
    /// begins when the server reads it, which a server that was disturbed does only afterwards.
    pub(crate) fn end_of_wait(&self, disturbed_at: Time) -> Time {
        let timeout = self.pending.front().and_then(|(call, _)| call.timeout());
        self.blocked_until.max(timeout.map_or(0, |timeout| disturbed_at.saturating_add(timeout)))
    }

    pub(crate) fn is_connected(&self) -> bool {
        matches!(self.connection, Connection::Open(_))
    }

    /// Returns whether the next reply is that of a script with keys.
    pub(crate) fn awaits_script(&self) -> bool {
        self.pending.front().is_some_and(|(call, _)| call.is_script_with_keys())
    }

    /// Returns whether the client only waits for the time of its next request.
    pub(crate) fn is_between_requests(&self) -> bool {
        self.is_connected() && self.pending.is_empty() && self.next_at < Time::MAX
    }

    /// Sends one request, or a few at once.
    pub(crate) fn send(&mut self, now: Time, recorder: &mut Recorder) {
        if self.pending.is_empty()
            && let Some((call, words)) =
                recorder.transactions.wait(self.number, &mut self.random, now)
        {
            self.blocked_until = now + call.timeout().unwrap_or(0);
            self.request(call, &words, now);
            self.flush();
        }
        if self.pending.front().is_some_and(|(call, _)| call.timeout().is_some()) {
            self.next_at = now + self.pause.min(RETRY);
            return;
        }
        let count = if self.random.u8(..10) == 0 { self.random.usize(2..6) } else { 1 };
        for _ in 0..count {
            for (call, words) in recorder.next_calls(self.number, &mut self.random, now) {
                self.request(call, &words, now);
            }
        }
        self.flush();
        self.next_at = now + self.random.u64(self.pause / 2..=self.pause * 3 / 2) * count as Time;
    }

    /// Adds a request to the output.
    pub(crate) fn request(&mut self, call: Call, words: &[String], now: Time) {
        resp::write_array(&mut self.output, words.len());
        words.iter().for_each(|word| resp::write_bulk(&mut self.output, word.as_bytes()));
        self.pending.push_back((call, now));
        self.waits_since.get_or_insert(now);
    }

    /// Writes as much as the connection accepts.
    pub(crate) fn flush(&mut self) {
        let Connection::Open(stream) = &mut self.connection else { return };
        while !self.output.is_empty() {
            match stream.write(&self.output) {
                Ok(count) => drop(self.output.drain(..count)),
                // The next read reports a failure, and the next event reports room.
                Err(_) => return,
            }
        }
    }

    /// Closes the connection. Requests without a reply have an unknown outcome.
    pub(crate) fn leave(&mut self, now: Time, recorder: &mut Recorder) {
        self.connection = Connection::None;
        if self.silent_since.take().is_some() {
            self.waits_since = None;
        }
        self.pending.drain(..).for_each(|(call, _)| recorder.give_up(call));
        recorder.disconnect(self.number);
        self.is_transaction_failed = false;
        self.input.clear();
        self.output.clear();
        self.next_at = now + RETRY;
    }
}

#[cfg(test)]
mod tests {
    use super::{Call, Client, REPLIES_FIT_REQUESTS, Recorder, Value};
    use crate::run::Simulation;
    use crate::testing::calm_plan;

    /// Answers the commands of one transaction of a client. Returns the check that fails, if any.
    fn answer(client: &mut Client, queued: &Value, executed: &Value) -> Option<&'static str> {
        let mut recorder = Recorder::default();
        let calls = std::iter::repeat_with(|| recorder.next_calls(0, &mut client.random, 0))
            .find(|calls| calls[0].1 == ["MULTI"] && calls.len() > 2)
            .expect("the draws do not end");

        for (call, words) in calls {
            let reply = match call {
                Call::Status("OK") => &Value::OK,
                Call::Status("QUEUED") => queued,
                _ => executed,
            };
            if let Err(violation) = client.record(call, reply.clone(), 1, &mut recorder) {
                return Some(violation.check);
            }
            if words == ["EXEC"] {
                break;
            }
        }
        None
    }

    #[test]
    fn a_transaction_is_discarded_exactly_if_one_of_its_commands_was_refused() {
        let client = &mut Simulation::new(calm_plan()).workload.clients[0];
        let accepted = Value::Simple("QUEUED".into());
        let refused = Value::Error("TRYAGAIN other requests fill the memory".into());
        let discarded = Value::Error("EXECABORT Transaction discarded".into());
        let in_doubt = Value::Error("INDOUBT the leader has changed".into());

        assert_eq!(answer(client, &refused, &discarded), None);
        assert_eq!(answer(client, &accepted, &discarded), Some(REPLIES_FIT_REQUESTS));
        assert_eq!(answer(client, &refused, &refused), None);
        assert_eq!(answer(client, &refused, &in_doubt), Some(REPLIES_FIT_REQUESTS));
        assert_eq!(answer(client, &accepted, &in_doubt), None);
    }
}
