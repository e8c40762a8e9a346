//! Client threads that send the workload of the simulation to random servers.

use crate::workload::races::MAX_PADDING;
use crate::workload::{Call, ClockErrors, Recorder};
use quorate_kv::resp::{self, Value};
use quorate_linearizability::Object;
use quorate_linearizability::key_value::{Request, bytes};
use quorate_linearizability::transactions::Transactions;
use quorate_server_support::Client;
use quorate_support::wait_until;
use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Write};
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

/// The minimum number of acknowledged writes to shared keys in a history that is worth a check.
const MIN_SHARED_WRITES: u64 = 600;

/// The number of keys in one MGET of the final check. A run must write more than these once.
const KEYS_PER_CHECK: usize = 100;

/// How early a key may expire. All servers read one system clock, which no fault changes, so the
/// guide's tolerance is 0. What remains is 1 ms of rounding, and 0.1 % of the longest lifetime.
const MAX_EARLY: Duration = Duration::from_millis(2);

/// How late a key may expire: the guide's two round trips and 5 ms. The guide also counts a pause
/// within a round trip. This allows 350 ms for each, after which followers may replace the leader.
const MAX_LATE: Duration = Duration::from_millis(2 * 350 + 5);

/// The client of the final reads.
const READER: u64 = 999;

#[derive(Clone, Copy)]
pub(crate) struct LoadOptions {
    pub(crate) clients: u64,
    /// The seed of all random choices.
    pub(crate) seed: u64,
    /// The timeout of a request. It is longer than the request timeout of the servers.
    pub(crate) timeout: Duration,
    /// The maximum pause of a client between two requests.
    pub(crate) max_pause: Duration,
}

/// The common state of all clients.
struct LoadState {
    ports: Mutex<Vec<u16>>,
    options: LoadOptions,
    start: Instant,
    recorder: Mutex<Recorder>,
    is_over: AtomicBool,
    is_paused: AtomicBool,
    acknowledged: AtomicU64,
    /// The number of writes that a server has left in doubt.
    in_doubt: AtomicU64,
}

impl LoadState {
    fn now(&self) -> u64 {
        nanoseconds(self.start.elapsed())
    }

    /// The history of a run must be written even after a client has panicked.
    fn recorder(&self) -> MutexGuard<'_, Recorder> {
        self.recorder.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn nanoseconds(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).expect("a short test")
}

/// Running clients.
pub(crate) struct Load {
    shared: Arc<LoadState>,
    clients: Vec<JoinHandle<()>>,
}

/// The record of clients that have ended.
pub(crate) struct LoadResult(Arc<LoadState>);

impl Load {
    /// Starts clients of the servers at these ports.
    pub(crate) fn start(options: LoadOptions, ports: Vec<u16>) -> Load {
        let shared = Arc::new(LoadState {
            ports: Mutex::new(ports),
            options,
            start: Instant::now(),
            recorder: Mutex::default(),
            is_over: AtomicBool::new(false),
            is_paused: AtomicBool::new(false),
            acknowledged: AtomicU64::new(0),
            in_doubt: AtomicU64::new(0),
        });
        let client = |number| {
            let shared = Arc::clone(&shared);
            thread::spawn(move || LoadClient::new(number, shared).run())
        };
        let clients = (0..options.clients).map(client).collect();
        Load { shared, clients }
    }

    /// Lets one of `rarity` requests begin a race.
    pub(crate) fn use_races(&self, rarity: u8) {
        let mut recorder = self.shared.recorder();
        recorder.races.rarity = Some(rarity);
        recorder.races.max_padding = MAX_PADDING;
    }

    /// Lets clients connect to another server, too.
    pub(crate) fn add_server(&self, port: u16) {
        self.shared.ports.lock().expect("not poisoned").push(port);
    }

    /// Lets no further client connect to a server.
    pub(crate) fn remove_server(&self, port: u16) {
        self.shared.ports.lock().expect("not poisoned").retain(|known| *known != port);
    }

    /// Returns the number of acknowledged writes to shared keys.
    pub(crate) fn acknowledged(&self) -> u64 {
        self.shared.acknowledged.load(Ordering::Relaxed)
    }

    /// Returns the number of writes that a server has left in doubt.
    pub(crate) fn in_doubt(&self) -> u64 {
        self.shared.in_doubt.load(Ordering::Relaxed)
    }

    /// Lets no client send a further request, or all of them continue.
    pub(crate) fn pause(&self, is_paused: bool) {
        self.shared.is_paused.store(is_paused, Ordering::Relaxed);
    }

    /// Waits for this number of further acknowledged writes.
    pub(crate) fn wait_for(&self, more: u64) {
        let goal = self.acknowledged() + more;
        wait_until("writes are acknowledged", || self.acknowledged() >= goal);
    }

    /// Waits until this number of further reads have been checked against their pipelines.
    pub(crate) fn wait_for_pipelined_reads(&self, more: u64) {
        let checked = || self.shared.recorder().pipelines.checked_reads;
        let goal = checked() + more;
        wait_until("pipelined reads are answered", || checked() >= goal);
    }

    /// Waits until this number of pipelines have seen a foreign write between two reads. The
    /// timeout applies to each of them.
    pub(crate) fn wait_for_interleaved_pipelines(&self, count: usize) {
        let interleaved = || self.shared.recorder().races.interleaved_pipelines();
        for goal in 1..=count {
            wait_until("a write takes effect between two reads", || interleaved() >= goal);
        }
    }

    /// Stops all clients, when they have written enough for a check.
    pub(crate) fn end(self) -> LoadResult {
        self.wait_for(MIN_SHARED_WRITES.saturating_sub(self.acknowledged()));
        let written_once = || self.shared.recorder().acknowledged.len();
        wait_until("enough keys are written once", || written_once() > KEYS_PER_CHECK);
        self.stop()
    }

    /// Stops all clients after their current requests.
    pub(crate) fn stop(self) -> LoadResult {
        self.shared.is_over.store(true, Ordering::Relaxed);
        self.clients.into_iter().for_each(|client| client.join().expect("no panic"));
        LoadResult(self.shared)
    }

    /// Writes the history to a file, with a line for each operation.
    pub(crate) fn write(&self, file: &Path) -> io::Result<()> {
        write_history(&self.shared.recorder(), file)
    }
}

fn write_history(recorder: &Recorder, file: &Path) -> io::Result<()> {
    let mut out = io::BufWriter::new(File::create(file)?);
    recorder.history.operations().try_for_each(|(_, operation)| writeln!(out, "{operation}"))?;
    let mut transactions = recorder.transactions.history.operations();
    transactions.try_for_each(|(_, operation)| writeln!(out, "{operation}"))?;
    out.flush()
}

impl LoadResult {
    /// Returns the number of keys with a single, acknowledged write.
    pub(crate) fn written_once(&self) -> usize {
        self.0.recorder().acknowledged.len()
    }

    /// Reads all shared keys, and checks that the history is linearizable. Returns the number of
    /// operations, and of those with an unknown outcome.
    pub(crate) fn assert_linearizable(self, client: &mut Client) -> (usize, usize) {
        let mut recorder = self.0.recorder();
        for key in written_keys(&recorder) {
            let read = recorder.history.invoke(READER, Request::Get(bytes(&key)), self.0.now());
            self.read(&mut recorder, client, Call::Shared(read), &["GET".into(), key]);
        }
        let transactions = recorder.transactions.history.operations();
        let keys = transactions.flat_map(|(_, operation)| Transactions::keys(&operation.op));
        for key in keys.collect::<BTreeSet<_>>() {
            let key = String::from_utf8_lossy(&key.0);
            let (call, words) = recorder.transactions.read(READER, &key, self.0.now());
            self.read(&mut recorder, client, call, &words);
        }
        let basic = recorder.history.operations().map(|(_, op)| op.completed.is_some());
        let others =
            recorder.transactions.history.operations().map(|(_, op)| op.completed.is_some());
        let are_known: Vec<bool> = basic.chain(others).collect();
        let (count, known) = (are_known.len(), are_known.iter().filter(|known| **known).count());
        println!("{count} operations, {} with an unknown outcome", count - known);
        assert!(known > 500, "{known} operations are too few");
        let clocks = |_| ClockErrors { early: nanoseconds(MAX_EARLY), late: nanoseconds(MAX_LATE) };
        let is_complete = recorder.check(&clocks).unwrap_or_else(|anomaly| panic!("{anomaly:?}"));
        assert!(is_complete, "INCOMPLETE: the search for a linearization is out of budget");
        (count, count - known)
    }

    /// Reads the keys of all races, and checks that one order explains their replies.
    pub(crate) fn assert_one_order(&self, client: &mut Client) {
        let races = &self.0.recorder().races;
        let interleaved = races.interleaved_pipelines();
        println!("{interleaved} pipelines have seen a foreign write between two reads");

        let mut get_many =
            |keys: &[&str]| client.request_until_done(&[&["MGET"], keys].concat(), &["TRYAGAIN "]);
        races.check(&mut get_many).unwrap_or_else(|anomaly| panic!("{anomaly:?}"));
    }

    /// Checks that the store contains each acknowledged write.
    pub(crate) fn assert_nothing_lost(&self, client: &mut Client) {
        let mut recorder = self.0.recorder();
        let keys = recorder.acknowledged.len();
        assert!(keys > KEYS_PER_CHECK, "{keys} are too few");
        for from in (0..keys).step_by(KEYS_PER_CHECK) {
            let (call, words) = recorder.check_call(from, KEYS_PER_CHECK.min(keys - from));
            self.read(&mut recorder, client, call, &words);
        }
    }

    /// Repeats a read until it succeeds, and records the reply.
    fn read(&self, recorder: &mut Recorder, client: &mut Client, call: Call, words: &[String]) {
        let words: Vec<&str> = words.iter().map(String::as_str).collect();
        let reply = client.request_until_done(&words, &["TRYAGAIN "]);
        assert_eq!(recorder.complete(call, reply, self.0.now()), Ok(true), "{words:?}");
    }

    /// Writes the history to a file, with a line for each operation.
    pub(crate) fn write(&self, file: &Path) -> io::Result<()> {
        write_history(&self.0.recorder(), file)
    }
}

/// Returns the shared keys that a client may have given a value.
fn written_keys(recorder: &Recorder) -> BTreeSet<String> {
    let keys = recorder.history.operations().flat_map(|(_, operation)| match &operation.op {
        Request::Set(key, _) | Request::Increment(key, _) => vec![key],
        Request::SetAll(pairs) => pairs.iter().map(|(key, _)| key).collect(),
        _ => Vec::new(),
    });
    keys.map(|key| String::from_utf8_lossy(&key.0).into_owned()).collect()
}

/// One client thread.
struct LoadClient {
    number: u64,
    shared: Arc<LoadState>,
    random: fastrand::Rng,
    client: Option<Client>,
}

impl LoadClient {
    fn new(number: u64, shared: Arc<LoadState>) -> LoadClient {
        let random = fastrand::Rng::with_seed(shared.options.seed + number);
        LoadClient { number, shared, random, client: None }
    }

    fn run(mut self) {
        while !self.shared.is_over.load(Ordering::Relaxed) {
            if self.shared.is_paused.load(Ordering::Relaxed) {
                thread::sleep(Duration::from_millis(5));
                continue;
            }
            // Clients sometimes move to another server.
            if self.client.is_none() || self.random.u16(..200) == 0 {
                self.connect();
            }
            self.request();
            thread::sleep(self.shared.options.max_pause.mul_f64(self.random.f64()));
        }
    }

    /// Connects to a random server, unless it is down.
    fn connect(&mut self) {
        let ports = self.shared.ports.lock().expect("not poisoned").clone();
        let port = self.random.choice(ports).expect("a server");
        self.shared.recorder().disconnect(self.number);
        self.client = Client::connect(port, self.shared.options.timeout).ok();
    }

    /// Sends the commands of a random request to the current server, or those of a few requests.
    /// Sometimes the client then leaves in the middle of a transaction.
    fn request(&mut self) {
        if self.client.is_none() {
            return;
        }
        let (mut recorder, now) = (self.shared.recorder(), self.shared.now());
        let mut calls = recorder.next_calls(self.number, &mut self.random, now);
        let is_pipelined = self.random.u8(..4) > 0;
        if is_pipelined && self.random.u8(..10) == 0 {
            for _ in 0..self.random.u8(1..=4) {
                calls.extend(recorder.next_calls(self.number, &mut self.random, now));
            }
        }
        let leaves = self.random.u16(..400) == 0;
        if leaves {
            calls.extend(recorder.unfinished_transaction(now));
        }
        drop(recorder);

        for pipeline in calls.chunks(if is_pipelined { calls.len() } else { 1 }) {
            self.send(pipeline);
            pipeline.iter().for_each(|(call, words)| self.receive(call.clone(), words));
        }
        self.client.take_if(|_| leaves);
    }

    /// Sends commands in one write, so that the server can batch them.
    fn send(&mut self, pipeline: &[(Call, Vec<String>)]) {
        let Some(client) = &mut self.client else { return };
        let mut bytes = Vec::new();
        for (_, words) in pipeline {
            resp::write_array(&mut bytes, words.len());
            words.iter().for_each(|word| resp::write_bulk(&mut bytes, word.as_bytes()));
        }
        if client.stream.write_all(&bytes).is_err() {
            self.client = None;
        }
    }

    /// Waits for the reply to a command, and records its outcome.
    fn receive(&mut self, call: Call, words: &[String]) {
        let shared = &self.shared;
        let Some(client) = &mut self.client else { return shared.recorder().give_up(call) };
        let Ok(reply) = client.receive() else {
            shared.recorder().give_up(call);
            self.client = None;
            return;
        };
        let now = shared.now();
        if let Value::Error(why) = &reply {
            // The workload allows this error, but no test fills a log.
            assert!(!why.starts_with("OOM "), "{words:?}: {why}");
            shared.in_doubt.fetch_add(u64::from(why.starts_with("INDOUBT ")), Ordering::Relaxed);
        }
        let is_write = matches!(call, Call::Shared(_)) && !matches!(&*words[0], "GET" | "MGET");
        let outcome = shared.recorder().complete(call, reply, now);
        if outcome.unwrap_or_else(|anomaly| panic!("{anomaly:?}")) {
            shared.acknowledged.fetch_add(u64::from(is_write), Ordering::Relaxed);
        }
    }
}
