//! One server without a driver: the real router, links, table, allowances and encodings.
//!
//! The model plays everything around them: the owners of batches, the network, the clock and the
//! driver.

use crate::bounds::MAX_CLIENTS;
use crate::journal::{Batch, Command, Journal, Machine, Reply, Request, WirePacket};
use crate::network::FakeNetwork;
use quorate_core::{Configuration, LogId, ServerId};
use quorate_peers::forwarding::{PeerLinks, PeerTransport, PendingBatch, RouteResult, Router};
use quorate_peers::mesh::network::{Event, Handlers};
use quorate_runtime::sync::Gauge;
use quorate_runtime::{
    Budget, Client, ClusterStatus, Config, Error, MessageSink, NEWEST_VERSION, Operation, Origin,
    ReplySink, SHUT_DOWN, Transport,
};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, LazyLock, mpsc};
use std::time::{Duration, Instant};

/// A time since the beginning of a run.
pub(crate) type Milliseconds = u32;

/// The default request timeout of `quorate serve`.
pub(crate) const TIMEOUT: Milliseconds = 2_500;

/// The least growth of the session ids while registrations replace the whole table of a real server.
const IDS_OF_A_TABLE: u64 = 10_000;

/// Returns all servers.
pub(crate) fn all_servers() -> [ServerId; 3] {
    [1, 2, 3].map(|number| ServerId::new(number).expect("not zero"))
}

/// The beginning of every run.
static START: LazyLock<Instant> = LazyLock::new(Instant::now);

/// The settings of one start of a server.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Boot {
    pub(crate) id: ServerId,
    pub(crate) incarnation: u8,
    pub(crate) has_memory_limit: bool,
}

/// A request that the driver must answer: its [`Job`], and its position there.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Ticket {
    pub(crate) job: usize,
    pub(crate) position: usize,
}

/// What a driver can answer.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) enum Answer {
    Done(Reply),
    NotLeader,
    Busy,
    OutOfSpace,
    Stopped,
    InDoubt,
}

/// An input of a server. A bare number is that of a client.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) enum Input {
    Start { client: usize, batch: Batch, allowance: Option<u64> },
    Poll(usize),
    Resume(usize),
    Abandon(usize),
    Cancel(usize),
    Time(Milliseconds),
    Stop,
    Packet(WirePacket),
    Leader(Option<ServerId>),
    Disconnect(ServerId),
    Reconnect(ServerId),
    FillBuffer,
    BeginTurn,
    Flush { drops: u8 },
    ManyRegistrations,
    Reserve { ticket: Ticket, bytes: u64 },
    Answer { ticket: Ticket, answer: Answer },
}

/// Requests that have reached the driver together.
#[derive(Clone, PartialEq, Hash)]
pub(crate) struct Job {
    pub(crate) number: usize,
    pub(crate) requests: Vec<Request>,
}

/// What a batch returns to its owner.
pub(crate) struct Returned {
    pub(crate) results: Vec<RouteResult<Reply>>,
    /// The requests that the owner then finds in the batch.
    pub(crate) requests: Vec<Request>,
}

/// What an input has caused.
#[derive(Default)]
pub(crate) struct Output {
    pub(crate) packets: Vec<WirePacket>,
    pub(crate) job: Option<Job>,
    pub(crate) returned: Option<Returned>,
    /// Whether [`Input::Reserve`] has succeeded.
    pub(crate) is_reserved: bool,
}

/// What the owner of a batch knows of it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
pub(crate) enum BatchView {
    #[default]
    Absent,
    Running {
        deadline: Milliseconds,
        is_woken: bool,
    },
    Paused,
}

/// What the model can see of a server.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default)]
pub(crate) struct View {
    pub(crate) batches: [BatchView; MAX_CLIENTS],
    /// Whether nothing is kept for any batch.
    pub(crate) is_idle: bool,
    pub(crate) knows_a_leader: bool,
    /// The number of packets that wait for the flush, during a turn with several inputs.
    pub(crate) unsent_packets: Option<usize>,
}

/// A job with unanswered requests.
struct OpenJob {
    sink: Arc<dyn ReplySink<Reply>>,
    unanswered: usize,
    /// The sink is opaque, so the inputs that have made and changed it stand for its state.
    inputs: Vec<Input>,
}

/// The real code of one server.
pub(crate) struct Server {
    boot: Boot,
    runtime: Client<Machine>,
    router: Router<Journal>,
    /// Whether the router collects the packets of several inputs for one flush.
    is_in_turn: bool,
    last_session_id: Arc<Gauge>,
    transport: PeerTransport<Machine>,
    handlers: Handlers<WirePacket>,
    network: FakeNetwork,
    batches: [Option<PendingBatch<Journal>>; MAX_CLIENTS],
    woken: Arc<[AtomicBool; MAX_CLIENTS]>,
    jobs: Vec<Option<OpenJob>>,
    leader: Option<ServerId>,
    now: Instant,
}

impl Server {
    pub(crate) fn new(boot: Boot) -> Server {
        let voters = Configuration::new(all_servers().into_iter().collect()).expect("three voters");
        let runtime = Client::detached(Config::new(boot.id, voters));
        if boot.has_memory_limit {
            runtime.set_budget(Budget::of(1 << 30, None));
        }

        let network = FakeNetwork::default();
        let shared_network = network.clone();
        let (sender, receiver) = mpsc::sync_channel(1);
        let connect = Box::new(move |handlers| {
            sender.send(handlers).expect("the receiver waits");
            Ok(Box::new(shared_network) as _)
        });
        let (links, mut transport) =
            PeerLinks::new(boot.id, boot.incarnation.into(), connect, |_| {});
        transport.start(MessageSink::new(|_, _| true)).expect("the first start");
        let handlers = receiver.try_recv().expect("the transport has connected");

        let mut cluster = ClusterStatus::clone(&runtime.status().cluster);
        cluster.membership.version = NEWEST_VERSION;
        transport.cluster_changed(&Arc::new(cluster));
        links.serve(runtime.clone());
        let last_session_id = Arc::clone(links.last_session_id());

        let woken = Arc::<[AtomicBool; MAX_CLIENTS]>::default();
        let flags = Arc::clone(&woken);
        let wake = move |client: usize| flags[client].store(true, Ordering::Relaxed);
        let router =
            Router::new(runtime.clone(), links, Duration::from_millis(TIMEOUT.into()), wake);

        Server {
            boot,
            runtime,
            router,
            is_in_turn: false,
            last_session_id,
            transport,
            handlers,
            network,
            batches: Default::default(),
            woken,
            jobs: Vec::new(),
            leader: None,
            now: *START,
        }
    }

    /// Handles an input. It is a whole turn of a thread, unless [`Input::BeginTurn`] has begun one.
    pub(crate) fn step(&mut self, input: &Input) -> Output {
        let mut output = self.handle(input);
        if !self.is_in_turn {
            self.router.submit();
        }
        output.job = self.take_job(input);
        output.packets = std::mem::take(&mut self.network.lock().sent);
        output
    }

    fn handle(&mut self, input: &Input) -> Output {
        let mut output = Output::default();
        match *input {
            Input::Start { client, ref batch, allowance } => {
                self.woken[client].store(false, Ordering::Relaxed);
                let router = &mut self.router;
                let batch =
                    PendingBatch::start_within(batch.clone(), allowance, client, self.now, router);
                self.batches[client] = Some(batch);
            }
            Input::Poll(client) => output.returned = self.poll(client),
            Input::Resume(client) => {
                self.batches[client].as_mut().expect("a batch").resume(self.now, &mut self.router);
            }
            Input::Abandon(client) => {
                let mut batch = self.batches[client].take().expect("a batch");
                let results = batch.give_up(&mut self.router);
                output.returned =
                    Some(Returned { results, requests: Request::all_of(batch.requests()) });
            }
            Input::Cancel(client) => {
                self.batches[client].take().expect("a batch").cancel(&mut self.router)
            }
            Input::Time(time) => self.now = *START + Duration::from_millis(time.into()),
            Input::Stop => {
                self.router.stop();
                self.woken.iter().for_each(|flag| flag.store(true, Ordering::Relaxed));
            }
            Input::Packet(ref packet) => {
                let origin = Origin { log: LogId(0), version: NEWEST_VERSION };
                (self.handlers.on_packets)(&mut vec![(origin, packet.clone())]);
            }
            Input::Leader(leader) => {
                self.leader = leader;
                self.transport.leader_changed(leader);
            }
            Input::Disconnect(peer) => {
                self.network.lock().disconnected = Some(peer);
                (self.handlers.on_event)(Event::Lost { peer, why: String::new() });
            }
            Input::Reconnect(peer) => {
                self.network.lock().disconnected = None;
                (self.handlers.on_event)(Event::Dialed { peer, incarnation: 0 });
            }
            Input::FillBuffer => self.network.lock().drops = u8::MAX,
            Input::BeginTurn => self.is_in_turn = true,
            Input::Flush { drops } => {
                self.is_in_turn = false;
                self.network.lock().drops |= drops;
            }
            Input::ManyRegistrations => self.last_session_id.add(IDS_OF_A_TABLE),
            Input::Reserve { ticket, bytes } => {
                output.is_reserved =
                    self.sink(ticket, input).reserve(ticket.position as u64, bytes);
                // Without room, the sink answers the request itself.
                if !output.is_reserved {
                    self.close(ticket);
                }
            }
            Input::Answer { ticket, ref answer } => {
                self.sink(ticket, input).deliver(ticket.position as u64, answer.result());
                self.close(ticket);
            }
        }
        output
    }

    fn poll(&mut self, client: usize) -> Option<Returned> {
        self.woken[client].store(false, Ordering::Relaxed);
        let batch = self.batches[client].as_mut().expect("a batch");
        let results = batch.advance(self.now, &mut self.router)?;
        let requests = Request::all_of(batch.requests());
        if batch.wanted().is_none() {
            self.batches[client] = None;
        }
        Some(Returned { results, requests })
    }

    /// Returns the sink of a request, and records the input that is about to change it.
    fn sink(&mut self, ticket: Ticket, input: &Input) -> &dyn ReplySink<Reply> {
        let job = self.jobs[ticket.job].as_mut().expect("an open job");
        job.inputs.push(input.clone());
        &*job.sink
    }

    /// Notes that a request has its answer.
    fn close(&mut self, ticket: Ticket) {
        let job = self.jobs[ticket.job].as_mut().expect("an open job");
        job.unanswered -= 1;
        if job.unanswered == 0 {
            self.jobs[ticket.job] = None;
        }
        // Reusing numbers makes more states equal.
        while self.jobs.last().is_some_and(Option::is_none) {
            self.jobs.pop();
        }
        self.transport.outcomes_delivered();
    }

    /// Takes the requests that an input has submitted to the driver.
    fn take_job(&mut self, input: &Input) -> Option<Job> {
        let submitted = self.runtime.take_requests();
        let sink = Arc::clone(&submitted.first()?.sink);
        let is_one_batch = submitted.iter().all(|request| Arc::ptr_eq(&request.sink, &sink));
        assert!(is_one_batch, "an input submits at most one batch");

        let number = self.jobs.len();
        self.jobs.push(Some(OpenJob {
            sink,
            unanswered: submitted.len(),
            inputs: vec![input.clone()],
        }));
        let requests = submitted.into_iter().map(|request| match request.operation {
            Operation::Write(command) => Request::Write(Command::clone(&command)),
            Operation::Read(query) => Request::Read(query),
        });
        Some(Job { number, requests: requests.collect() })
    }

    pub(crate) fn view(&self) -> View {
        let batches = std::array::from_fn(|client| match &self.batches[client] {
            None => BatchView::Absent,
            Some(batch) if batch.wanted().is_some() => BatchView::Paused,
            Some(batch) => BatchView::Running {
                deadline: (batch.deadline() - *START).as_millis() as Milliseconds,
                is_woken: self.woken[client].load(Ordering::Relaxed),
            },
        });
        let is_idle = self.router.is_idle() && self.runtime.memory().forwarded.used() == 0;
        let unsent_packets = self.is_in_turn.then(|| self.router.unsent_packets());
        View { batches, is_idle, knows_a_leader: self.leader.is_some(), unsent_packets }
    }

    /// Returns a hash of everything that later steps depend on.
    pub(crate) fn fingerprint(&self) -> u64 {
        let mut hasher = DefaultHasher::new();
        (self.boot, self.now, self.is_in_turn, &*self.network.lock()).hash(&mut hasher);
        self.router.fingerprint(&mut hasher);
        for job in &self.jobs {
            // The count shows whether a batch of this server still waits for the job.
            job.as_ref().map(|job| (&job.inputs, Arc::strong_count(&job.sink))).hash(&mut hasher);
        }
        for (batch, is_woken) in self.batches.iter().zip(&*self.woken) {
            if let Some(batch) = batch {
                batch.fingerprint(&mut hasher);
                is_woken.load(Ordering::Relaxed).hash(&mut hasher);
            }
        }
        hasher.finish()
    }
}

impl Answer {
    fn result(&self) -> Result<Reply, Error> {
        match self {
            Answer::Done(reply) => Ok(reply.clone()),
            Answer::NotLeader => Err(Error::NotLeader { hint: None }),
            Answer::Busy => Err(Error::Busy),
            Answer::OutOfSpace => Err(Error::OutOfSpace { limit: 0 }),
            Answer::Stopped => Err(Error::Stopped { reason: SHUT_DOWN.into() }),
            Answer::InDoubt => Err(Error::InDoubt),
        }
    }
}
