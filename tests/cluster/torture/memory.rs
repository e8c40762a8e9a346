//! Three servers under a memory limit, with a random mix of greedy clients and faults.
//!
//! No server may end by itself. After each round, all must accept a write, and at the end all must
//! restart within their limit. `cargo xtask torture --memory` runs it for any time.

use super::greedy_clients::{Burst, fill};
use super::number;
use crate::harness::HARNESS;
use crate::memory::limited;
use quorate_kv::resp::Value;
use quorate_support::{Client, Cluster, try_wait_for};
use std::time::{Duration, Instant};
use std::{fs, thread};

/// The number of bursts in a round, and their greatest length.
const BURSTS: usize = 4;
const ROUND: Duration = Duration::from_secs(3);

/// The time in which a server must serve again. It may have to replay or fetch a full store.
const RECOVERY: Duration = Duration::from_secs(120);

/// A directory with the name of an old snapshot. Each new snapshot fails to remove it.
const OBSTACLE: &str = "snapshot-obstacle.snap";

/// A small quota needs less memory, and the clients reach all limits sooner.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs a limit of the data segment")]
fn no_client_aborts_a_server_with_a_small_quota() {
    let mut cluster =
        HARNESS.with_failover().prepare("greedy_clients", 3, &["--max-memory", "32M"]);
    cluster.launcher = limited::<400>;
    run(cluster, 1, Duration::ZERO);
}

#[test]
#[ignore = "runs for any time: cargo xtask torture --memory"]
fn no_client_aborts_a_server_with_default_settings() {
    let mut cluster = HARNESS.with_failover().prepare("greedy_clients_long", 3, &[]);
    (cluster.options, cluster.launcher) = (Vec::new(), limited::<1024>);
    run(cluster, number("QUORATE_SEED"), Duration::from_secs(60 * number("QUORATE_MINUTES")));
}

/// Runs at least for this time, and until each kind of burst has occurred.
fn run(mut cluster: Cluster, seed: u64, length: Duration) {
    if let Some(program) = std::env::var_os("QUORATE_PROGRAM") {
        cluster.program = program.into();
    }
    cluster.start_all();
    let (mut random, begun) = (fastrand::Rng::with_seed(seed), Instant::now());
    let (mut kinds, mut rounds) = (Vec::new(), 0);
    while rounds == 0 || !kinds.is_empty() || begun.elapsed() < length {
        if kinds.is_empty() {
            kinds.extend(0..Burst::KINDS);
            random.shuffle(&mut kinds);
            fill_without(&mut cluster, random.usize(..3));
        }
        let session = wait_for_service(&mut cluster);
        let burst = |kind| (Burst::new(kind, session, &mut random), random.usize(..3));
        let bursts = Vec::from_iter(kinds.drain(..BURSTS).map(burst));
        let names = Vec::from_iter(bursts.iter().map(|(burst, server)| (burst.name, server + 1)));
        print!("{:6.1?}: {names:?}", begun.elapsed());
        thread::scope(|scope| {
            for (burst, server) in &bursts {
                let port = cluster.ports[*server].clients;
                scope.spawn(move || burst.send(port, ROUND));
            }
            thread::sleep(ROUND.mul_f64(random.f64()));
            println!(", {}", disturb(&mut cluster, &mut random));
        });
        rounds += 1;
    }
    wait_for_service(&mut cluster);
    (0..3).for_each(|server| restart(&mut cluster, server));
    wait_for_service(&mut cluster);
    assert!(!cluster.lines(0).contains("limit is too low"), "the promise does not apply");
    println!("seed {seed}: {rounds} rounds PASSED");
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
        _ => return "no fault".into(),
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
