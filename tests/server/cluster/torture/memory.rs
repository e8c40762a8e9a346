//! Three servers under a memory limit, with a random mix of greedy clients and faults.
//!
//! No server may end by itself. After each round, all must accept a write, and at the end all must
//! restart within their limit. Bystanders are never refused for memory, and succeed while a leader
//! serves. `cargo xtask torture --memory` runs it for any time.

use super::bystanders::{Bystander, Experience};
use super::greedy_clients::{Burst, fill};
use super::number;
use crate::harness::HARNESS;
use crate::memory::limited;
use crate::observe::metrics;
use crate::open_metrics::Metrics;
use quorate_kv::resp::Value;
use quorate_server_support::{Client, Cluster};
use quorate_support::try_wait_for;
use std::time::{Duration, Instant};
use std::{fs, thread};

/// The number of bursts in a round, and their greatest length.
const BURSTS: usize = 4;
const ROUND: Duration = Duration::from_secs(3);

/// The time in which a server must serve again. It may have to replay or fetch a full store.
const RECOVERY: Duration = Duration::from_secs(120);

const NO_FAULT: &str = "no fault";

/// A directory with the name of an old snapshot. Each new snapshot fails to remove it.
const OBSTACLE: &str = "snapshot-0-1.snap";

/// A small quota needs less memory, and the clients reach all limits sooner.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs a limit of the data segment")]
fn no_client_aborts_a_server_with_a_small_quota() {
    let mut cluster = HARNESS.with_failover().prepare(
        "greedy_clients",
        3,
        &["--max-memory", "32M", "--client-threads", "2"],
    );
    cluster.launcher = limited::<410>;
    cluster.launchers.insert(2, limited::<1024>);
    run(cluster, 1, Duration::ZERO);
}

#[test]
#[ignore = "runs for any time: cargo xtask torture --memory"]
fn no_client_aborts_a_server_with_default_settings() {
    let half = Duration::from_secs(30 * number("QUORATE_MINUTES"));
    for has_equal_limits in [true, false] {
        let mut cluster = HARNESS.with_failover().prepare("greedy_clients_long", 3, &[]);
        cluster.options.clear();
        cluster.launcher = limited::<1024>;
        if !has_equal_limits {
            // The quota of each leader must fit the smallest server.
            cluster.options.extend(["--max-memory=256M".into(), "--client-threads=4".into()]);
            cluster.launchers.insert(1, limited::<1400>);
            cluster.launchers.insert(2, limited::<2048>);
        }
        run(cluster, number("QUORATE_SEED"), half);
    }
}

/// Runs at least for this time, and until each kind of burst has occurred.
fn run(mut cluster: Cluster, seed: u64, length: Duration) {
    if let Some(program) = std::env::var_os("QUORATE_PROGRAM") {
        cluster.program = program.into();
    }
    cluster.start_all();
    let (mut random, begun) = (fastrand::Rng::with_seed(seed), Instant::now());
    let (mut kinds, mut rounds) = (Vec::new(), 0);
    let mut bystanders = [0, 1, 2].map(|server| Bystander::new(cluster.ports[server].clients));
    while rounds == 0 || !kinds.is_empty() || begun.elapsed() < length {
        if kinds.is_empty() {
            kinds.extend(0..Burst::KINDS);
            random.shuffle(&mut kinds);
            fill_without(&mut cluster, random.usize(..3));
        }
        let session = wait_for_service(&mut cluster);
        let burst = |kind| (Burst::new(kind, session, &mut random), random.usize(..3));
        let bursts = Vec::from_iter(kinds.drain(..BURSTS).map(burst));
        print!("{:6.1?}: ", begun.elapsed());
        run_round(&mut cluster, &bursts, &mut bystanders, |cluster| {
            thread::sleep(ROUND.mul_f64(random.f64()));
            disturb(cluster, &mut random)
        });
        rounds += 1;
    }
    wait_for_service(&mut cluster);
    (0..3).for_each(|server| restart(&mut cluster, server));
    wait_for_service(&mut cluster);
    assert!(!cluster.lines(0).contains("limit is too low"), "the promise does not apply");
    println!("seed {seed}: {rounds} rounds PASSED");
}

/// Sends each burst to its server, beside the bystanders. `fault` returns what it has done.
fn run_round(
    cluster: &mut Cluster,
    bursts: &[(Burst, usize)],
    bystanders: &mut [Bystander; 3],
    fault: impl FnOnce(&mut Cluster) -> String,
) {
    bystanders.iter_mut().for_each(Bystander::prepare);
    print!("{:?}", Vec::from_iter(bursts.iter().map(|(burst, server)| (burst.name, server + 1))));
    let before = setbacks(cluster);
    let mut is_calm = false;
    let end = Instant::now() + ROUND;
    let experiences = thread::scope(|scope| {
        for (burst, server) in bursts {
            let port = cluster.ports[*server].clients;
            scope.spawn(move || burst.send(port, ROUND));
        }
        let threads =
            bystanders.each_mut().map(|one| scope.spawn(move || one.run(|| Instant::now() >= end)));
        let fault = fault(cluster);
        is_calm = fault == NO_FAULT;
        print!(", {fault}");
        threads.map(|thread| thread.join().expect("no panic"))
    });
    experiences.iter().for_each(Experience::assert_no_refusal);

    assert_running(cluster);
    if is_calm {
        let after = setbacks(cluster);
        for (place, command) in ["GET", "SET"].into_iter().enumerate() {
            if before[place] == after[place] {
                experiences.iter().for_each(|experience| experience.assert_served(command));
            }
        }
    }
    let successes: usize = experiences.iter().map(|experience| experience.successes).sum();
    let failures: usize = experiences.iter().map(|experience| experience.failures.len()).sum();
    println!("; bystanders: {successes} served, {failures} not");
}

/// Returns a number for reads and one for writes, which stays the same while a leader serves them:
/// its office lasts, and neither its log nor its state machine falls behind.
fn setbacks(cluster: &Cluster) -> [u64; 2] {
    let servers = [0, 1, 2].map(|server| metrics(cluster.http_port(server)));
    ["read", "write"].map(|kind| {
        let of_server = |server: &Metrics| {
            let ended = |outcome| {
                server.value("quorate_requests", "_total", &[("kind", kind), ("outcome", outcome)])
            };
            server.value("quorate_term", "", &[])
                + server.value("quorate_step_downs", "_total", &[("reason", "majority_silent")])
                + server.value("quorate_requests_refused", "_total", &[])
                + ended("busy")
        };
        servers.iter().map(of_server).sum::<f64>() as u64
    })
}

/// Fills the store while one server is down, which must then fetch a snapshot beside its own store.
fn fill_without(cluster: &mut Cluster, absent: usize) {
    wait_for_service(cluster);
    cluster.kill(absent);
    let filled = fill(cluster.ports[(absent + 1) % 3].clients);
    assert_running(cluster);
    filled.expect("the server answers");
    cluster.start_server(absent, &[]);
}

/// Injects a fault, and returns its name.
fn disturb(cluster: &mut Cluster, random: &mut fastrand::Rng) -> String {
    let (server, kind) = (random.usize(..3), random.u8(..8));
    let all = if random.bool() { 0..3 } else { server..server + 1 };
    let what = match kind {
        0 | 1 => {
            all.clone().for_each(|server| restart(cluster, server));
            "restart"
        }
        2 => {
            cluster.process(server).pause();
            thread::sleep(ROUND);
            cluster.process(server).resume();
            return format!("pause of n{}", server + 1);
        }
        3 | 4 => {
            for server in all.clone() {
                fs::create_dir(cluster.data(server).join(OBSTACLE)).expect("a new name");
            }
            thread::sleep(2 * ROUND);
            "failing snapshots"
        }
        _ => return NO_FAULT.into(),
    };
    // After half of the failures, a server must start with the log that they have left.
    for server in all.clone().filter(|_| what != "restart") {
        fs::remove_dir(cluster.data(server).join(OBSTACLE)).expect("it was created");
        if kind == 4 {
            restart(cluster, server);
        }
    }
    format!("{what} of {:?}", all.start + 1..=all.end)
}

fn restart(cluster: &mut Cluster, server: usize) {
    assert_running(cluster);
    cluster.kill(server);
    cluster.start_server(server, &[]);
}

fn assert_running(cluster: &mut Cluster) {
    for server in 0..3 {
        let has_ended = cluster.servers[server].as_mut().is_some_and(|it| it.has_ended());
        assert!(!has_ended, "n{} has ended:\n{}", server + 1, cluster.lines_since_start(server));
    }
}

/// Waits until each server has accepted a write, and has applied it. Returns a new session.
fn wait_for_service(cluster: &mut Cluster) -> i64 {
    let mut open_session = |server: usize| {
        assert_running(cluster);
        let client = Client::connect(cluster.ports[server].clients, RECOVERY);
        let reply = client.and_then(|mut client| client.request(&["SESSION"]));
        let Ok(Value::Integer(session)) = reply else {
            return Err(format!("n{}: {reply:?}", server + 1));
        };
        Ok(session)
    };
    let sessions =
        [0, 1, 2].map(|server| try_wait_for(RECOVERY, || open_session(server)).expect("service"));
    let index =
        (0..3).filter_map(|server| cluster.try_commit_index(server).ok()).max().unwrap_or(0);
    let has_caught_up = || {
        assert_running(cluster);
        (0..3)
            .all(|server| cluster.has_applied(server, index))
            .then_some(())
            .ok_or("a server lags".into())
    };
    try_wait_for(RECOVERY, has_caught_up).expect("all servers catch up");
    sessions[0]
}
