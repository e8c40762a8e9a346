//! The inbox: all events that are waiting for the driver.
//!
//! Every event of a server arrives here. Messages and requests have bounds, because other machines
//! decide how many there are. Everything else has a fixed size: durable writes are a count, and of
//! each timer only the newest epoch matters.

use crate::budget::log_memory::weigh;
use crate::interface::cause::Stop;
use crate::interface::clock::Timer;
use crate::interface::machine::StateMachine;
use crate::interface::request::Request;
use crate::interface::transport::{Delivery, is_sign_of_life};
use crate::membership::changes::{Answer, Step};
use crate::snapshots::Finished;
use crate::status::metrics::DiskMetrics;
use crate::sync::mailbox::Content;
use quorate_core::{Index, LogPosition, Message, ServerId};

/// The events since the last batch of the driver.
pub(crate) struct Inbox<M: StateMachine> {
    /// The number of writes that have become durable.
    pub(crate) persisted: usize,
    /// The state of the log after these writes.
    pub(crate) disk: Option<DiskReport>,
    /// The snapshot that the log has recorded.
    pub(crate) recorded: Option<LogPosition>,
    /// The result of a snapshot job.
    pub(crate) finished: Option<Finished<M>>,
    /// The reason why the storage has failed, or the panic of a thread that the server needs.
    pub(crate) failure: Option<Stop>,
    /// Messages from peers, in order of arrival.
    pub(crate) messages: Vec<Delivery<M::Command>>,
    /// The memory of the entries in those that had to wait, in bytes.
    pub(crate) message_bytes: u64,
    /// The number of messages dropped for lack of room.
    pub(crate) messages_lost: u64,
    /// Requests from clients, in order of arrival.
    pub(crate) requests: Vec<Request<M>>,
    /// The number of requests refused for lack of room.
    pub(crate) requests_refused: u64,
    /// Operators' requests.
    pub(crate) operator: Vec<(Step, Answer)>,
    /// The index of a committed configuration without this server, as a peer has reported it.
    pub(crate) removed: Option<Index>,
    /// The last peer whose message could not be decoded.
    pub(crate) undecodable: Option<ServerId>,
    /// The peers whose processes have exited.
    pub(crate) exited: Vec<ServerId>,
    /// The greatest epoch with which each timer has fired.
    pub(crate) timers: [Option<u64>; Timer::COUNT],
    /// Whether the server is to shut down.
    pub(crate) shutdown: bool,
    /// Whether the driver should run a batch, even without input.
    pub(crate) wake: bool,
}

/// The state of the log, as the log writer reports it.
pub(crate) struct DiskReport {
    pub(crate) log_bytes: u64,
    pub(crate) metrics: DiskMetrics,
}

impl<M: StateMachine> Default for Inbox<M> {
    fn default() -> Inbox<M> {
        Inbox {
            persisted: 0,
            disk: None,
            recorded: None,
            finished: None,
            failure: None,
            messages: Vec::new(),
            message_bytes: 0,
            messages_lost: 0,
            requests: Vec::new(),
            requests_refused: 0,
            operator: Vec::new(),
            removed: None,
            undecodable: None,
            exited: Vec::new(),
            timers: [None; Timer::COUNT],
            shutdown: false,
            wake: false,
        }
    }
}

impl<M: StateMachine> Inbox<M> {
    /// Moves requests from the front of the vector into the inbox, up to `limit` in total. Returns
    /// whether all had room.
    pub(crate) fn add_requests(&mut self, requests: &mut Vec<Request<M>>, limit: usize) -> bool {
        let room = limit.saturating_sub(self.requests.len());
        self.requests.extend(requests.drain(..room.min(requests.len())));
        self.requests_refused += requests.len() as u64;
        requests.is_empty()
    }

    /// Moves messages from the front of the vector into the inbox, up to `limit` in total. Drops
    /// the others, and those with commands beyond `bytes`.
    pub(crate) fn add_messages(
        &mut self,
        messages: &mut Vec<Delivery<M::Command>>,
        limit: usize,
        bytes: u64,
    ) {
        // Usually the driver runs at once, and nothing needs to be weighed.
        if bytes < u64::MAX && !self.messages.is_empty() {
            messages.retain(|delivery| {
                let message = &delivery.message.message;
                let Message::AppendEntries { entries, .. } = message else { return true };
                let has_room = self.message_bytes < bytes || is_sign_of_life(message);
                self.message_bytes += entries.iter().map(weigh::<M>).sum::<u64>();
                self.messages_lost += u64::from(!has_room);
                has_room
            });
        }

        let room = limit.saturating_sub(self.messages.len()).min(messages.len());
        self.messages.extend(messages.drain(..room));
        self.messages_lost += messages.len() as u64;
        messages.clear();
    }
}

impl<M: StateMachine> Content for Inbox<M> {
    fn is_empty(&self) -> bool {
        // Loss counters and metrics do not wake the driver. Each condition here needs a loom test:
        // see `tests/threads/wake_ups.rs`.
        self.persisted == 0
            && self.recorded.is_none()
            && self.finished.is_none()
            && self.failure.is_none()
            && self.messages.is_empty()
            && self.requests.is_empty()
            && self.operator.is_empty()
            && self.removed.is_none()
            && self.timers.iter().all(Option::is_none)
            && !self.shutdown
            && !self.wake
    }
}
