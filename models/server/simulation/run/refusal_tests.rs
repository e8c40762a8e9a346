//! Tests what clients read when a server is short of memory, in cases that random runs miss.

use crate::plan::Plan;
use crate::run::Simulation;
use crate::testing::{calm_plan, pass, started};
use crate::time::{MILLISECOND, SECOND, Time};
use crate::workload::caller::Caller;
use crate::world::process::KvServer;
use quorate_kv::resp::Value;
use std::borrow::Cow;

const REQUEST_TIMEOUT: Time = 5 * SECOND;
/// The default time after which a server may disconnect a client that has stopped.
const OUTPUT_TIMEOUT: Time = 10 * SECOND;
/// A time in which a server takes all input that it has room for.
const MOMENT: Time = SECOND / 4;

/// The default limit of a command, in bytes.
const MAX_COMMAND: usize = 4 << 20;
/// The least `max-input-bytes`.
const MAX_INPUT: usize = 64 << 10;
/// A share into which no request fits, so that each needs the turn to exceed it.
const TINY_SHARE: u64 = 1;
const AMPLE_SHARE: u64 = 16 << 20;

/// The length of the value of the key `large`.
const LARGE: usize = 1_000_000;
/// Reads whose replies exceed the buffers of the network and of the server together.
const LARGE_READS: [&str; 4] = ["GET large"; 4];

const QUEUED: Value = Value::Simple(Cow::Borrowed("QUEUED"));
const ABORTED: Value = error("EXECABORT Transaction discarded because of previous errors.");
const NO_MEMORY: Value =
    error("TRYAGAIN other requests fill the memory of this server; this attempt had no effect");
const OVERSIZED: Value = error("ERR the command is over the limit of 4194304 bytes");
const LONG_PIPELINE: Value = error(
    "ERR the pipeline exceeds the server's max-input-bytes, so the command had no effect; send \
     fewer commands before reading the replies",
);
const LONG_TRANSACTION: Value = error(
    "ERR the transactions and buffers of all clients exceed the server's max-input-bytes, so EXEC \
     will fail; retry later, or with fewer commands",
);
const UNREAD_REPLIES: Value = error(
    "TRYAGAIN the unread replies of other clients fill the server's max-input-bytes; this attempt \
     had no effect",
);

const fn error(text: &'static str) -> Value {
    Value::Error(Cow::Borrowed(text))
}

/// Returns the command that writes a value of this length.
fn set(key: &str, length: usize) -> String {
    format!("SET {key} {}", "v".repeat(length))
}

fn large_value() -> Value {
    Value::bulk("v".repeat(LARGE))
}

/// An idle cluster whose clients all connect to the leader.
struct Cluster {
    simulation: Simulation,
    leader: usize,
}

impl Cluster {
    fn start() -> Cluster {
        let plan =
            Plan { clients: 0, request_timeout: REQUEST_TIMEOUT, buffer: 1 << 20, ..calm_plan() };
        let (simulation, leader) = started(plan);
        Cluster { simulation, leader }
    }

    fn server(&self) -> &KvServer {
        self.simulation.world.machines[self.leader].server().expect("it runs")
    }

    fn set_share(&self, bytes: u64) {
        self.server().client_memory().0.set_limit(bytes);
    }

    fn pass(&mut self, time: Time) {
        pass(&mut self.simulation, time);
    }

    fn connect(&mut self) -> Caller {
        let caller = Caller::connect(&mut self.simulation.world, self.leader).expect("it runs");
        self.pass(MOMENT);
        caller
    }

    /// Sends as much of a pipeline as the network buffers, and reads none of its replies.
    fn send(&mut self, caller: &mut Caller, lines: &[&str]) {
        for line in lines {
            caller.queue(&Vec::from_iter(line.split(' ')));
        }
        caller.transfer(usize::MAX);
        self.pass(MOMENT);
    }

    /// Sends the rest of the pipeline, and requires that these replies come next.
    #[track_caller]
    fn receive(&mut self, caller: &mut Caller, replies: &[Value]) {
        let deadline = self.simulation.world.now + 60 * SECOND;
        for (position, expected) in replies.iter().enumerate() {
            let found = loop {
                caller.transfer(usize::MAX);
                if let Some(reply) = caller.take_reply() {
                    break reply;
                }
                assert!(self.simulation.world.now < deadline, "reply {position} is missing");
                self.pass(MILLISECOND);
            };

            let text = |reply: &Value| format!("{reply:?}");
            assert!(
                found == *expected,
                "reply {position} is {:.200} instead of {:.200}",
                text(&found),
                text(expected),
            );
        }
    }

    /// Sends a pipeline, and requires these replies.
    #[track_caller]
    fn check(&mut self, caller: &mut Caller, lines: &[&str], replies: &[Value]) {
        self.send(caller, lines);
        self.receive(caller, replies);
    }

    /// Leaves no memory for any request. Returns the client whose unfinished upload holds it.
    fn fill_share(&mut self) -> Caller {
        self.set_share(TINY_SHARE);
        let mut uploader = self.connect();
        uploader.queue(&["SET", "upload", &"v".repeat(40_000)]);
        uploader.transfer(20_000);
        self.pass(MOMENT);
        uploader
    }

    fn free_share(&mut self, uploader: Caller) {
        drop(uploader);
        self.set_share(AMPLE_SHARE);
        self.pass(MOMENT);
    }
}

#[test]
fn a_full_share_refuses_no_command_that_changes_the_meaning_of_later_ones() {
    let mut cluster = Cluster::start();
    let mut client = cluster.connect();
    let uploader = cluster.fill_share();

    let lines = ["RESET", "READONLY", "READWRITE", "MULTI", "DISCARD", "MULTI", "INCR n"];
    let reset = Value::Simple("RESET".into());
    let replies = [reset, Value::OK, Value::OK, Value::OK, Value::OK, Value::OK, NO_MEMORY];
    cluster.check(&mut client, &lines, &replies);

    cluster.free_share(uploader);
    cluster.check(&mut client, &["INCR n", "EXEC", "GET n"], &[QUEUED, ABORTED, Value::Null]);
}

#[test]
fn a_refused_exec_ends_its_transaction() {
    for exec in ["EXEC", "ONCE 1 1 0 EXEC"] {
        let mut cluster = Cluster::start();
        let mut client = cluster.connect();
        cluster.check(&mut client, &["MULTI", "INCR n"], &[Value::OK, QUEUED]);

        let uploader = cluster.fill_share();
        cluster.check(&mut client, &[exec], &[NO_MEMORY]);

        cluster.free_share(uploader);
        let replies = [Value::Null, error("ERR EXEC without MULTI")];
        cluster.check(&mut client, &["GET n", "EXEC"], &replies);
    }
}

#[test]
fn a_refused_wait_keeps_the_watches() {
    let mut cluster = Cluster::start();
    let mut caller = cluster.connect();
    cluster.check(&mut caller, &["WATCH a", "SET a 1"], &[Value::OK, Value::OK]);

    let uploader = cluster.fill_share();
    cluster.check(&mut caller, &["WAITWATCH 1"], &[NO_MEMORY]);
    cluster.free_share(uploader);
    cluster.check(&mut caller, &["WAITWATCH 1"], &[Value::Integer(1)]);
}

#[test]
fn a_transaction_that_outgrows_the_input_limit_fails() {
    let mut cluster = Cluster::start();
    cluster.server().set_max_input(MAX_INPUT);
    let mut client = cluster.connect();

    let long = set("long", 2 * MAX_INPUT);
    let replies = [Value::OK, QUEUED, LONG_TRANSACTION, ABORTED, Value::Null];
    cluster.check(&mut client, &["MULTI", "INCR n", &long, "EXEC", "GET n"], &replies);
}

#[test]
fn a_transaction_fails_when_the_server_takes_its_memory_back() {
    let mut cluster = Cluster::start();
    cluster.set_share(AMPLE_SHARE);
    let mut client = cluster.connect();
    let write = set("large", LARGE);
    cluster.check(&mut client, &["MULTI", &write, &write], &[Value::OK, QUEUED, QUEUED]);

    cluster.set_share(MAX_INPUT as u64);
    cluster.pass(MOMENT);
    cluster.set_share(AMPLE_SHARE);
    cluster.check(&mut client, &["EXEC", "GET large"], &[ABORTED, Value::Null]);
}

#[test]
fn an_oversized_command_gets_one_error_and_fails_its_transaction() {
    let oversized = set("n", MAX_COMMAND + 1);
    for share in [u64::MAX, AMPLE_SHARE] {
        let mut cluster = Cluster::start();
        cluster.set_share(share);
        let mut client = cluster.connect();

        let replies = [Value::OK, OVERSIZED, QUEUED, ABORTED, Value::Null];
        cluster.check(&mut client, &["MULTI", &oversized, "INCR n", "EXEC", "GET n"], &replies);
    }
}

#[test]
fn an_oversized_command_in_an_overflowed_pipeline_gets_one_error() {
    let mut cluster = Cluster::start();
    cluster.server().set_max_input(MAX_INPUT);
    let mut client = cluster.connect();
    cluster.check(&mut client, &[&set("large", LARGE)], &[Value::OK]);

    // The first write fills the backlog, which overflows a second later.
    let long = set("n", 8 * MAX_INPUT);
    let oversized = set("n", MAX_COMMAND + 1);
    let mut lines = LARGE_READS.to_vec();
    lines.extend([long.as_str(), oversized.as_str(), "INCR n"]);
    cluster.send(&mut client, &lines);
    cluster.pass(2 * SECOND);

    cluster.receive(&mut client, &LARGE_READS.map(|_| large_value()));
    cluster.receive(&mut client, &[LONG_PIPELINE; 3]);
    cluster.pass(2 * SECOND);
    assert!(client.is_at_end());

    let mut other = cluster.connect();
    cluster.check(&mut other, &["GET n"], &[Value::Null]);
}

#[test]
fn only_large_reads_fail_while_unread_replies_fill_the_input_limit() {
    let mut cluster = Cluster::start();
    cluster.server().set_max_input(MAX_INPUT);
    let mut client = cluster.connect();
    cluster.check(&mut client, &[&set("large", LARGE)], &[Value::OK]);

    let mut silent = cluster.connect();
    cluster.send(&mut silent, &LARGE_READS);
    for mode in ["READONLY", "READWRITE"] {
        let replies = [Value::OK, UNREAD_REPLIES, Value::Null];
        cluster.check(&mut client, &[mode, "GET large", "GET n"], &replies);
    }

    cluster.receive(&mut silent, &LARGE_READS.map(|_| large_value()));
    cluster.check(&mut client, &["GET large"], &[large_value()]);
}

#[test]
fn a_client_that_stops_within_a_command_is_disconnected_only_when_another_waits() {
    let mut cluster = Cluster::start();
    let mut client = cluster.connect();
    let mut uploader = cluster.fill_share();
    cluster.pass(OUTPUT_TIMEOUT + SECOND);
    assert!(!uploader.is_at_end());

    cluster.check(&mut client, &["GET upload"], &[Value::Null]);
    cluster.pass(MOMENT);
    assert!(uploader.is_at_end());
}

#[test]
fn a_command_after_a_script_waits_for_memory_behind_older_ones() {
    let mut cluster = Cluster::start();
    let mut first = cluster.connect();
    let mut second = cluster.connect();

    // The script has to wait, and so gets the first position in the queue.
    let uploader = cluster.fill_share();
    cluster.send(&mut second, &["EVAL return(7) 0"]);
    cluster.free_share(uploader);
    cluster.receive(&mut second, &[Value::Integer(7)]);
    // The server tries another read, which would get a position too if memory were short.
    cluster.pass(MOMENT);

    let uploader = cluster.fill_share();
    cluster.send(&mut first, &["INCR n"]);
    cluster.send(&mut second, &["INCR n"]);
    drop(uploader);
    cluster.receive(&mut first, &[Value::Integer(1)]);
    cluster.receive(&mut second, &[Value::Integer(2)]);
}
