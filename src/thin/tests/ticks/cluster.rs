//! Real drivers on one thread, with disks in memory. Time passes only when a test says so.

use quorate_core::{Configuration, Effects, Envelope, Log, Message, ServerId, State, Term};
use quorate_thin::driver::{Driver, Environment};
use quorate_thin::inbox::{Event, Request};
use quorate_thin::log_writer::Batch;
use quorate_thin::queue::Queue;
use quorate_thin::server::TIMEOUTS;
use quorate_thin::store::{Answer, Command};
use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard};

/// Three servers with the timeouts of real ones. Their indices begin at 0.
pub(crate) struct Cluster {
    pub(crate) servers: Vec<Server>,
    pub(crate) now: u64,
    /// All messages so far, each with the tick in which it was sent.
    pub(crate) sent: Vec<(u64, Envelope<Command>)>,
    in_flight: VecDeque<Envelope<Command>>,
}

pub(crate) struct Server {
    driver: Driver<Observer>,
    observer: Observer,
    disk: Disk,
    /// The batch that the disk is writing, with the tick in which it began.
    writing: Option<(u64, Batch)>,
    /// The ticks that a sync takes.
    pub(crate) sync: u64,
    /// Whether all messages from and to this server are lost.
    pub(crate) is_cut_off: bool,
}

#[derive(Clone, Default)]
struct Disk {
    term: Term,
    voted_for: Option<ServerId>,
    log: Log<Command>,
}

/// The environment of a driver.
#[derive(Clone, Default)]
struct Observer(Arc<Mutex<Seen>>);

#[derive(Default)]
struct Seen {
    term: Term,
    leads: bool,
    /// The messages of the current event.
    sent: Vec<Envelope<Command>>,
}

impl Observer {
    fn seen(&self) -> MutexGuard<'_, Seen> {
        self.0.lock().unwrap()
    }
}

impl Environment for Observer {
    fn observe(&mut self, state: &State<Command>, _: &Effects<Command>) {
        let mut seen = self.seen();
        (seen.term, seen.leads) = (state.current_term, state.role.is_leader());
    }

    fn send(&mut self, message: Envelope<Command>) {
        self.seen().sent.push(message);
    }
}

/// A client that waits for an answer.
pub(crate) struct Client(Queue<Answer>);

impl Client {
    /// Removes the answer, if it has come.
    pub(crate) fn answer(&self) -> Option<Answer> {
        // The queue has room for one item, and cannot be read without waiting.
        let was_empty = self.0.push_or_drop(Answer::Done);
        let item = self.0.pop();
        if was_empty { None } else { item }
    }
}

pub(crate) fn id(server: usize) -> ServerId {
    ServerId::new(server as u32 + 1).unwrap()
}

pub(crate) fn others(server: usize) -> [usize; 2] {
    [(server + 1) % 3, (server + 2) % 3]
}

impl Server {
    fn recover(server: usize, disk: Disk) -> Server {
        let configuration = Configuration::new((0..3).map(id).collect()).unwrap();
        let state =
            State::recover(id(server), configuration, disk.term, disk.voted_for, disk.log.clone());
        let observer = Observer::default();
        let driver = Driver::new(TIMEOUTS, observer.clone(), state);
        Server { driver, observer, disk, writing: None, sync: 0, is_cut_off: false }
    }

    pub(crate) fn leads(&self) -> bool {
        self.observer.seen().leads
    }

    pub(crate) fn term(&self) -> Term {
        self.observer.seen().term
    }
}

impl Cluster {
    pub(crate) fn new() -> Cluster {
        let servers = (0..3).map(|server| Server::recover(server, Disk::default())).collect();
        Cluster { servers, now: 0, sent: Vec::new(), in_flight: VecDeque::new() }
    }

    /// Returns a new cluster, and its first leader.
    pub(crate) fn with_leader() -> (Cluster, usize) {
        let mut cluster = Cluster::new();
        let leader = cluster.await_leader(&[0, 1, 2]);
        (cluster, leader)
    }

    /// Lets time pass until one of these servers leads, and returns it.
    pub(crate) fn await_leader(&mut self, servers: &[usize]) -> usize {
        for _ in 0..1_000 {
            if let Some(leader) = servers.iter().find(|server| self.servers[**server].leads()) {
                return *leader;
            }
            self.pass(1);
        }
        panic!("none of {servers:?} has become leader");
    }

    pub(crate) fn restart(&mut self, server: usize) {
        self.servers[server] = Server::recover(server, self.servers[server].disk.clone());
    }

    /// Lets the disks of these servers hang, or work again.
    pub(crate) fn hang_disks(&mut self, servers: &[usize], hang: bool) {
        for server in servers {
            self.servers[*server].sync = if hang { u64::MAX } else { 0 };
        }
    }

    pub(crate) fn submit(&mut self, server: usize, command: Command) -> Client {
        let answer = Queue::new(1);
        self.handle(server, Event::Request(Request { command, answer: answer.clone() }));
        self.settle();
        Client(answer)
    }

    pub(crate) fn status(&mut self, server: usize) -> String {
        let answer = Queue::new(1);
        self.handle(server, Event::Status(answer.clone()));
        answer.close();
        answer.pop().expect("the driver answers at once").to_string()
    }

    pub(crate) fn pass(&mut self, ticks: u64) {
        for _ in 0..ticks {
            self.now += 1;
            for server in 0..3 {
                self.handle(server, Event::Tick);
            }
            self.settle();
        }
    }

    /// Hands a message to its receiver, even if that is cut off.
    pub(crate) fn inject(&mut self, message: Envelope<Command>) {
        self.handle(message.to.get() as usize - 1, Event::Received(message));
        self.settle();
    }

    /// Returns the ticks in which one server has sent such a message to another.
    pub(crate) fn times(
        &self,
        [from, to]: [usize; 2],
        is_wanted: fn(&Message<Command>) -> bool,
    ) -> Vec<u64> {
        let sent = self.sent.iter().filter(|(_, sent)| (sent.from, sent.to) == (id(from), id(to)));
        sent.filter(|(_, sent)| is_wanted(&sent.message)).map(|(tick, _)| *tick).collect()
    }

    /// Delivers messages and finishes the syncs that are due, until nothing is left to do.
    fn settle(&mut self) {
        for _ in 0..100_000 {
            if let Some(message) = self.in_flight.pop_front() {
                let ends = [message.from, message.to].map(|id| id.get() as usize - 1);
                if !ends.iter().any(|server| self.servers[*server].is_cut_off) {
                    self.handle(ends[1], Event::Received(message));
                }
            } else if let Some(server) = (0..3).find(|server| self.is_sync_due(*server)) {
                self.finish_sync(server);
            } else {
                return;
            }
        }
        panic!("the servers do not come to rest");
    }

    fn is_sync_due(&self, server: usize) -> bool {
        let Server { writing, sync, .. } = &self.servers[server];
        writing.as_ref().is_some_and(|(begun, _)| self.now - begun >= *sync)
    }

    fn finish_sync(&mut self, server: usize) {
        let Server { writing, disk, .. } = &mut self.servers[server];
        let (_, batch) = writing.take().unwrap();
        for write in &batch {
            (disk.term, disk.voted_for) = (write.term, write.voted_for);
            disk.log.replace_after(write.truncate_to, &write.entries);
        }
        self.handle(server, Event::Persisted(batch.len()));
    }

    fn handle(&mut self, server: usize, event: Event) {
        let server = &mut self.servers[server];
        if let Some(batch) = server.driver.handle(event) {
            let other = server.writing.replace((self.now, batch));
            assert!(other.is_none(), "the log writer gets one batch at a time");
        }
        for message in server.observer.seen().sent.drain(..) {
            self.sent.push((self.now, message.clone()));
            self.in_flight.push_back(message);
        }
    }
}
