//! Tests that mixing is only an optimisation: a pipeline that succeeds unmixed gets the same replies
//! mixed.
//!
//! Each case runs twice: with servers that mix nothing, and with the usual ones. Each connection
//! has its own keys, so its replies do not depend on the timing.

use crate::plan::{FaultKind, Plan};
use crate::run::Simulation;
use crate::testing::{ask, begin, calm_plan, exchange, pass, started};
use crate::time::{MILLISECOND, SECOND, Span, Time};
use crate::workload::caller::Caller;
use crate::world::machine::Machine;
use crate::world::process::KvServer;
use fastrand::Rng;
use quorate_kv::resp::Value;
use quorate_peers::forwarding::SessionCommand;
use quorate_runtime::{Budget, OLDEST_VERSION};
use quorate_server::LogCommand;
use std::ops::Range;

/// The environment variable with the first seed and the number of cases, such as `5000,100`.
const SEEDS: &str = "QUORATE_MIXING";

const TIMEOUT: Time = 5 * SECOND;
/// The length of a stall in seconds. That is below half of the timeout, but followers send copies.
const STALL: u64 = 2;
/// The room in a full store, in bytes.
const ROOM: usize = 300;

#[derive(Clone, Copy, PartialEq, Debug)]
enum Mode {
    Unmixed,
    Mixed,
}

#[derive(Clone, Copy, Debug)]
enum Stall {
    None,
    /// The leader hangs, and another one takes over.
    Process,
    /// All disks hang, so the leader stays.
    Disks,
}

/// The owners of sessions that keep more than the room for carried reads under a memory limit.
#[derive(Clone, Copy, Debug)]
enum OldSessions {
    None,
    OfClients,
    OfServers,
}

/// The servers that find their store full.
#[derive(Clone, Copy, Debug)]
enum FullStores {
    None,
    All,
    /// Followers still mix, as they do until they have applied the write that fills the store.
    OfLeader,
}

/// A part of a pipeline.
#[derive(Clone, Copy, Debug)]
enum Part {
    Increment,
    ReadCounter,
    ReadManyKeys,
    ReadValue,
    WriteValue,
    /// A write that a full store refuses.
    AddKey,
    /// A transaction that increments the counter, and reads the value.
    Transaction,
    /// A write that returns the value.
    TouchValue,
    Ping,
}

impl Part {
    const SHORT: [Part; 5] =
        [Part::Increment, Part::ReadCounter, Part::ReadManyKeys, Part::AddKey, Part::Ping];
    const WITH_VALUE: [Part; 4] =
        [Part::ReadValue, Part::WriteValue, Part::Transaction, Part::TouchValue];

    /// Returns the commands for a connection, at a position in its pipeline.
    fn lines(self, connection: usize, position: usize, length: usize) -> Vec<String> {
        let name = format!("{connection}:{position}");
        let increment = format!("INCR counter{connection}");
        let read_value = format!("GET value{connection}");
        match self {
            Part::Increment => vec![increment],
            Part::ReadCounter => vec![format!("GET counter{connection}")],
            Part::ReadManyKeys => vec![format!("MGET counter{connection}{}", " flag".repeat(19))],
            Part::ReadValue => vec![read_value],
            Part::WriteValue => vec![format!("SET value{connection} {}", padded(&name, length))],
            Part::AddKey => vec![format!("SET {name} {}", padded(&name, ROOM))],
            Part::Transaction => vec!["MULTI".into(), increment, read_value, "EXEC".into()],
            Part::TouchValue => vec![format!("GETEX value{connection} PERSIST")],
            Part::Ping => vec!["PING".into()],
        }
    }
}

fn padded(name: &str, length: usize) -> String {
    name.to_owned() + &"-".repeat(length - name.len())
}

#[derive(Clone, Debug)]
struct Case {
    seed: u64,
    has_memory_limit: bool,
    full_stores: FullStores,
    old_sessions: OldSessions,
    /// The length of each connection's value.
    length: usize,
    /// The length of a value that a write has returned to each connection before its pipeline.
    earlier_length: Option<usize>,
    sync: Time,
    stall: Stall,
    /// The server of each connection, as its distance from the leader.
    homes: Vec<usize>,
    parts: Vec<Part>,
    /// The pipeline of the first connection, if it differs.
    first_parts: Option<Vec<Part>>,
}

/// What a case has led to in one mode.
struct Run {
    /// The replies on each connection, and then that to the retry of an earlier ONCE.
    replies: Vec<Vec<Value>>,
    carried_reads: usize,
}

impl Case {
    /// Returns a pipeline at a follower, without anything that could fail it.
    fn plain(round: &[Part], rounds: usize) -> Case {
        Case {
            seed: 1,
            has_memory_limit: false,
            full_stores: FullStores::None,
            old_sessions: OldSessions::None,
            length: 10,
            earlier_length: None,
            sync: MILLISECOND,
            stall: Stall::None,
            homes: vec![1],
            parts: round.repeat(rounds),
            first_parts: None,
        }
    }

    fn random(seed: u64) -> Case {
        fn one_of<T: Copy>(random: &mut Rng, choices: &[T]) -> T {
            choices[random.usize(..choices.len())]
        }

        let random = &mut Rng::with_seed(seed);
        let length = one_of(random, &[10, 4_000, 10_000, 100_000, 300_000]);
        let mut parts =
            Vec::from_iter((0..random.usize(2..150)).map(|_| one_of(random, &Part::SHORT)));
        // Longer values come less often, which keeps a case short.
        for _ in 0..(2_000_000 / length).min(parts.len()) {
            parts.insert(random.usize(..=parts.len()), one_of(random, &Part::WITH_VALUE));
        }

        let owners = [OldSessions::None, OldSessions::OfClients, OldSessions::OfServers];
        Case {
            seed,
            has_memory_limit: random.bool(),
            full_stores: one_of(
                random,
                &[FullStores::None, FullStores::None, FullStores::All, FullStores::OfLeader],
            ),
            old_sessions: one_of(random, &owners),
            length,
            sync: one_of(random, &[1, 10, 250]) * MILLISECOND,
            stall: one_of(random, &[Stall::None, Stall::Process, Stall::Disks]),
            homes: (0..random.usize(1..=3)).map(|_| random.usize(..3)).collect(),
            parts,
            first_parts: None,
            earlier_length: one_of(random, &[None, Some(10), Some(length)]),
        }
    }

    /// Starts a cluster with the keys and sessions of this case.
    fn prepare(&self, mode: Mode) -> (Simulation, usize) {
        let (mut simulation, leader) = started(Plan {
            seed: self.seed,
            clients: 0,
            request_timeout: TIMEOUT,
            buffer: 1 << 20,
            ..calm_plan()
        });
        self.leave_old_sessions(&mut simulation, leader);
        if mode == Mode::Unmixed {
            servers(&simulation).for_each(KvServer::forbid_mixing);
        }
        if self.has_memory_limit {
            servers(&simulation).for_each(|server| server.set_budget(Budget::of(1 << 30, None)));
        }

        for (connection, distance) in self.homes.iter().enumerate() {
            let value = padded(&connection.to_string(), self.length);
            let set = format!("MSET value{connection} {value} counter{connection} 1000");
            assert_eq!(ask(&mut simulation, (leader + distance) % 3, &[&set]), [Value::OK]);
        }
        (simulation, leader)
    }

    fn leave_old_sessions(&self, simulation: &mut Simulation, leader: usize) {
        let follower = (leader + 1) % 3;
        let exec = match self.old_sessions {
            OldSessions::None => return,
            OldSessions::OfClients => format!("ONCE {} 1 0 EXEC", open_session(simulation, leader)),
            OldSessions::OfServers => "EXEC".into(),
        };
        ask(simulation, leader, &[&format!("SET old {}", padded("old", 100_000))]);
        let read = format!("MGET{}", " old".repeat(16));
        let replies = ask(simulation, follower, &["MULTI", &read, "DEL old", &exec]);
        assert!(matches!(replies[3], Value::Array(_)));

        simulation.world.kill(follower);
        simulation.world.start(follower, false).expect("it starts");
        pass(simulation, SECOND);
    }

    fn run(&self, mode: Mode) -> Run {
        let (mut simulation, leader) = self.prepare(mode);
        let once = format!("ONCE {} 1 0 INCR payments", open_session(&mut simulation, leader));
        ask(&mut simulation, leader, &[&once]);

        let mut callers = Vec::new();
        let mut pipelines = Vec::new();
        for (connection, distance) in self.homes.iter().enumerate() {
            callers.extend(Caller::connect(&mut simulation.world, (leader + distance) % 3));
            let parts = match &self.first_parts {
                Some(first) if connection == 0 => first.iter().enumerate(),
                _ => self.parts.iter().enumerate(),
            };
            let lines = parts.flat_map(|(at, part)| part.lines(connection, at, self.length));
            pipelines.push(lines.collect());
        }

        self.return_earlier_values(&mut simulation, &mut callers);
        self.set_quotas(&mut simulation, leader);
        self.slow_down(&mut simulation, leader);
        let mut replies = exchange(&mut simulation, &mut callers, &pipelines);
        replies.push(ask(&mut simulation, leader, &[&once]));

        let log = simulation.world.committed.lock();
        let commands = log.entries.iter().filter_map(|entry| entry.command.as_ref());
        Run { replies, carried_reads: commands.filter(|command| is_carried_read(command)).count() }
    }

    /// Lets each connection expect values of the earlier length, which sets its allowances.
    fn return_earlier_values(&self, simulation: &mut Simulation, callers: &mut [Caller]) {
        let Some(length) = self.earlier_length else { return };
        // The checks identify a write by its value.
        let value = |connection: usize| padded(&format!("e{connection}"), length);
        let lines = |connection: usize| {
            let key = format!("earlier{connection}");
            vec![
                format!("SET {key} {}", value(connection)),
                format!("GETEX {key} PERSIST"),
                format!("DEL {key}"),
            ]
        };
        let pipelines = Vec::from_iter((0..callers.len()).map(lines));
        for (connection, replies) in exchange(simulation, callers, &pipelines).iter().enumerate() {
            assert!(replies[1] == Value::bulk(value(connection)));
        }
        // All servers apply the deletions, on which their quotas depend.
        pass(simulation, SECOND);
    }

    fn set_quotas(&self, simulation: &mut Simulation, leader: usize) {
        let footprint = servers(simulation).map(|server| server.store().footprint()).max();
        let quota = footprint.expect("servers") + ROOM as u64;
        for (machine, server) in servers(simulation).enumerate() {
            let is_full = match self.full_stores {
                FullStores::None => false,
                FullStores::All => true,
                // After a failover, any server can lead.
                FullStores::OfLeader => machine == leader || matches!(self.stall, Stall::Process),
            };
            if is_full {
                server.set_max_memory(quota);
            }
        }
    }

    fn slow_down(&self, simulation: &mut Simulation, leader: usize) {
        simulation.world.plan.sync = Span::exactly(self.sync);
        for machine in &mut simulation.world.machines {
            machine.around.sync = simulation.world.plan.sync;
        }
        match self.stall {
            Stall::None => {}
            Stall::Process => begin(simulation, FaultKind::Hang, leader, STALL),
            Stall::Disks => {
                (0..3).for_each(|disk| begin(simulation, FaultKind::HungDisk, disk, STALL))
            }
        }
    }

    /// Checks the rule. Returns the number of carried reads, or `None` if the case fails unmixed.
    fn check(&self) -> Option<usize> {
        let unmixed = self.run(Mode::Unmixed);
        assert_eq!(unmixed.carried_reads, 0);
        let has_failed =
            |reply: &Value| matches!(reply, Value::Error(text) if !text.starts_with("OOM "));
        if unmixed.replies.iter().flatten().any(has_failed) {
            return None;
        }

        let mixed = self.run(Mode::Mixed);
        let pairs = mixed.replies.iter().flatten().zip(unmixed.replies.iter().flatten());
        for (position, (found, expected)) in pairs.enumerate() {
            let text = |reply| format!("{reply:?}");
            assert!(
                found == expected,
                "reply {position} is {:.200} instead of {:.200} in {self:?}",
                text(found),
                text(expected),
            );
        }
        Some(mixed.carried_reads)
    }

    /// Does the same for a case that must succeed.
    fn succeeds(&self) -> usize {
        self.check().expect("it succeeds unmixed")
    }
}

fn servers(simulation: &Simulation) -> impl Iterator<Item = &KvServer> {
    simulation.world.machines.iter().filter_map(Machine::server)
}

fn open_session(simulation: &mut Simulation, machine: usize) -> i64 {
    let [Value::Integer(session)] = ask(simulation, machine, &["SESSION"])[..] else {
        panic!("no session")
    };
    session
}

fn seeds() -> Range<u64> {
    let text = std::env::var(SEEDS).unwrap_or_else(|_| "1,24".to_owned());
    let numbers: Vec<u64> = text.split(',').map(|number| number.parse().expect(SEEDS)).collect();
    numbers[0]..numbers[0] + numbers[1]
}

#[test]
fn a_random_pipeline_that_succeeds_unmixed_also_succeeds_mixed() {
    let judged = Vec::from_iter(seeds().filter_map(|seed| Case::random(seed).check()));
    let carrying = judged.iter().filter(|reads| **reads > 0).count();
    println!("{} cases succeed unmixed, and {carrying} of them carry reads", judged.len());
    assert!(carrying >= seeds().count() / 3);
}

#[test]
fn the_waits_at_a_full_store_do_not_add_up() {
    let round = [Part::Increment, Part::ReadCounter, Part::AddKey, Part::ReadCounter];
    let slow = |rounds| Case { sync: 250 * MILLISECOND, ..Case::plain(&round, rounds) };
    Case { full_stores: FullStores::OfLeader, ..slow(30) }.succeeds();
    Case { full_stores: FullStores::All, homes: vec![0; 24], ..slow(2) }.succeeds();
}

#[test]
fn transactions_evict_no_reply_although_their_batch_is_repeated() {
    let transactions = Case::plain(&[Part::Transaction], 28);
    Case { has_memory_limit: true, length: 300_000, stall: Stall::Process, ..transactions }
        .succeeds();
}

/// Checks pipelines that return large values beside a long mixed batch, in one stall.
fn check_large_values_beside_a_long_batch(earlier_length: Option<usize>) {
    let long = [Part::Increment, Part::ReadCounter].repeat(60);
    for part in [Part::Transaction, Part::TouchValue] {
        let mut heavy = vec![part; 100];
        if earlier_length.is_some() {
            // A cut at the first write needs no disk, and so would leave no batch in doubt.
            heavy.insert(0, Part::Increment);
        }
        // The server may read either connection first.
        for [first, second] in [[&long, &heavy], [&heavy, &long]] {
            let case = Case {
                has_memory_limit: true,
                old_sessions: OldSessions::OfServers,
                length: 100_000,
                earlier_length,
                stall: Stall::Disks,
                homes: vec![1, 1],
                first_parts: Some(first.clone()),
                ..Case::plain(second, 1)
            };
            case.succeeds();
        }
    }
}

#[test]
fn values_do_not_pile_up_behind_a_long_batch_of_the_same_stall() {
    check_large_values_beside_a_long_batch(None);
}

#[test]
fn suddenly_larger_values_do_not_pile_up_in_a_stall() {
    check_large_values_beside_a_long_batch(Some(10));
}

#[test]
fn the_values_of_hundreds_of_batches_do_not_pile_up_in_a_stall() {
    // Together, these replies exceed the share of sessions.
    for (part, earlier_length) in [(Part::TouchValue, 10), (Part::Transaction, 4_000)] {
        let mut parts = vec![part; 16];
        parts.insert(0, Part::Increment);
        let case = Case {
            has_memory_limit: true,
            old_sessions: OldSessions::OfServers,
            length: 4_000,
            earlier_length: Some(earlier_length),
            stall: Stall::Disks,
            homes: vec![1; 241],
            first_parts: Some([Part::Increment, Part::ReadCounter].repeat(60)),
            ..Case::plain(&parts, 1)
        };
        case.succeeds();
    }
}

#[test]
fn old_sessions_fail_no_read_and_those_of_clients_leave_room() {
    let short = Case::plain(&[Part::Increment, Part::ReadCounter], 10);
    let stalled = Case { has_memory_limit: true, stall: Stall::Process, ..short };
    assert_eq!(Case { old_sessions: OldSessions::OfClients, ..stalled.clone() }.succeeds(), 10);
    assert_eq!(Case { old_sessions: OldSessions::OfServers, ..stalled }.succeeds(), 0);
}

#[test]
fn a_short_read_behind_a_large_write_survives_a_stall() {
    let page = Case::plain(&[Part::WriteValue, Part::ReadManyKeys, Part::Increment], 2);
    for stall in [Stall::Process, Stall::Disks] {
        Case { has_memory_limit: true, length: 100_000, stall, ..page.clone() }.succeeds();
    }
}

#[test]
fn a_long_repeated_batch_lets_other_connections_confirm_their_replies() {
    let case = Case {
        has_memory_limit: true,
        old_sessions: OldSessions::OfServers,
        length: 300_000,
        sync: 10 * MILLISECOND,
        stall: Stall::Disks,
        ..Case::plain(&[], 0)
    };
    let (mut simulation, leader) = case.prepare(Mode::Mixed);
    let follower = (leader + 1) % 3;
    let mut repeated = Caller::connect(&mut simulation.world, follower).expect("it runs");
    case.slow_down(&mut simulation, leader);
    let rounds = 200;
    for _ in 0..rounds {
        repeated.queue(&["INCR", "visits"]);
        repeated.queue(&["GET", "visits"]);
    }
    repeated.transfer(usize::MAX);
    pass(&mut simulation, STALL * SECOND + SECOND / 10);

    // Together, these replies exceed the share of sessions.
    for _ in 0..24 {
        ask(&mut simulation, follower, &["GETEX value0 PERSIST"]);
    }
    pass(&mut simulation, TIMEOUT);

    repeated.transfer(usize::MAX);
    for count in 1..=rounds {
        assert_eq!(repeated.take_reply(), Some(Value::Integer(count)));
        assert_eq!(repeated.take_reply(), Some(Value::bulk(count.to_string())));
    }
    let log = simulation.world.committed.lock();
    let last = log.entries.last().and_then(|entry| entry.command.as_deref());
    assert!(matches!(last, Some(SessionCommand::Once(id, _)) if id.number == id.received));
}

#[test]
fn suddenly_larger_values_of_many_connections_do_not_pile_up_on_slow_disks() {
    let mut parts = vec![Part::TouchValue; 8];
    parts.insert(0, Part::Increment);
    for earlier_length in [None, Some(10)] {
        let case = Case {
            has_memory_limit: true,
            old_sessions: OldSessions::OfServers,
            length: 100_000,
            earlier_length,
            stall: Stall::Disks,
            sync: 250 * MILLISECOND,
            homes: vec![1; 20],
            first_parts: Some([Part::Increment, Part::ReadCounter].repeat(60)),
            ..Case::plain(&parts, 1)
        };
        let mut replies = case.run(Mode::Mixed).replies.into_iter().flatten();
        let error = replies.find(|reply| matches!(reply, Value::Error(_)));
        assert_eq!(error, None, "after a value of {earlier_length:?} bytes");
    }
}

/// Returns whether a command is a read that a batch of writes has carried into the log.
fn is_carried_read(command: &LogCommand) -> bool {
    match &**command {
        SessionCommand::Once(_, inner) | SessionCommand::Always(inner) => inner.is_carried_read(),
        _ => false,
    }
}

/// Another leader could replace that entry, and would then get a read that its version lacks.
#[test]
fn no_batch_is_mixed_before_the_version_is_committed() {
    let sync = Span::exactly(50 * MILLISECOND);
    let mut simulation = Simulation::new(Plan { clients: 0, sync, ..calm_plan() });
    simulation.world.start_all().expect("all servers start");
    let is_rising = |simulation: &Simulation| {
        let cluster = &simulation.world.machines[0].status().expect("it runs").cluster;
        cluster.membership.version >= OLDEST_VERSION && !cluster.is_committed
    };
    pass(&mut simulation, 100 * MILLISECOND);
    while !is_rising(&simulation) {
        assert!(simulation.world.now < 5 * SECOND, "the version does not rise");
        pass(&mut simulation, MILLISECOND);
    }

    for is_carried in [false, true] {
        ask(&mut simulation, 0, &["INCR n", "GET n"]);
        let log = simulation.world.committed.lock();
        let mut commands = log.entries.iter().filter_map(|entry| entry.command.as_ref());
        assert_eq!(commands.any(is_carried_read), is_carried);
    }
}
