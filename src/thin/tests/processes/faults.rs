//! Runs three servers under load and faults, and lets `quorate` judge their traces and the history
//! of their clients. Those checks know nothing of this crate.

use crate::PROGRAM;
use crate::cluster::{Cluster, Connection, others};
use crate::history::History;
use crate::network;
use quorate_support::{Ports, wait_until};
use serde_json::Value;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError};
use std::thread;
use std::time::Duration;

const CLIENTS: u64 = 4;
const KEYS: [&str; 2] = ["a", "b"];

/// The pause of a client between two operations, which keeps the history short.
const PACE: Duration = Duration::from_millis(10);

/// A fault, and its repair.
type Fault = fn(&mut Cluster, &History, usize);

const FAULTS: [Fault; 6] =
    [kill_leader, pause_leader, tear_lines, lag_behind, leave_uncommitted_entries, kill_all];

/// Each of these takes seconds, so it happens only once.
const CUTS: [Fault; 3] = [isolate_leader, deafen_leader, mute_leader];

#[test]
#[ignore = "needs the command quorate, and nft; run cargo xtask test thin"]
fn traces_and_history_hold_under_faults() {
    network::in_own_network("faults::traces_and_history_hold_under_faults", run_and_judge);
}

fn run_and_judge() {
    let mut cluster = network::init_cluster("faults", 3);
    cluster.start_all();
    let history = History::default();
    let ports = cluster.ports.clone();

    thread::scope(|scope| {
        // Each client stops when its sender is dropped, also after a panic.
        let mut senders = Vec::new();
        for seed in 0..CLIENTS {
            let (sender, stop) = mpsc::channel();
            senders.push(sender);
            let history = &history;
            let ports = &ports;
            scope.spawn(move || run_client(seed, ports, history, &stop));
        }

        for fault in [&FAULTS[..], &CUTS, &FAULTS].concat() {
            let leader = cluster.leader();
            fault(&mut cluster, &history, leader);
            await_each_kind_of_operation(&history);
        }

        // On a busy machine, a leader may step down before it has appended an entry alone.
        wait_until("a server has replaced entries", || {
            if cluster.servers().iter().any(|at| has_replaced_entries(&cluster.file(*at))) {
                return true;
            }
            let leader = cluster.leader();
            leave_uncommitted_entries(&mut cluster, &history, leader);
            false
        });
    });
    cluster.kill_all();

    let traces: Vec<PathBuf> = cluster.servers().iter().map(|at| cluster.trace(*at)).collect();
    for trace in &traces {
        mark_end(trace);
    }
    assert_holds(&["audit", "--trace"], &traces);

    let file = cluster.folder.join("history.json");
    fs::write(&file, history.json_lines()).unwrap();
    assert_holds(&["history"], &[file]);
}

fn kill_leader(cluster: &mut Cluster, history: &History, leader: usize) {
    cluster.kill(leader);
    write(cluster, history, &others(leader));
    cluster.start(leader);
}

/// The old leader gets reads after its successor has acknowledged a write.
fn pause_leader(cluster: &mut Cluster, history: &History, leader: usize) {
    let mut readers: Vec<Connection> = (0..16).map(|_| cluster.connect(leader)).collect();
    for reader in &mut readers {
        history.perform(history.get(KEYS[0]), reader);
    }

    cluster.process(leader).pause();
    write(cluster, history, &others(leader));
    let mut reads = Vec::new();
    for reader in &mut readers {
        let read = history.get(KEYS[0]);
        reader.send(&read.command).unwrap();
        reads.push(read);
    }

    cluster.process(leader).resume();
    for (read, reader) in reads.into_iter().zip(&mut readers) {
        history.complete(read, reader.receive());
    }
}

/// Each follower restarts with half a line at the end of its file.
fn tear_lines(cluster: &mut Cluster, _: &History, leader: usize) {
    for follower in others(leader) {
        cluster.kill(follower);
        let content = fs::read_to_string(cluster.file(follower)).unwrap();
        let line = content.lines().next_back().unwrap().as_bytes();
        cluster.append(follower, &line[..line.len() / 2]);
        cluster.start(follower);
    }
}

/// A follower that lacks committed entries takes part in the next election.
fn lag_behind(cluster: &mut Cluster, history: &History, leader: usize) {
    let [behind, ahead] = others(leader);
    cluster.kill(behind);
    write(cluster, history, &[leader, ahead]);

    cluster.kill(leader);
    cluster.start(behind);
    write(cluster, history, &[behind, ahead]);
    cluster.start(leader);
}

/// The leader appends entries that reach no follower, so its successor replaces them.
fn leave_uncommitted_entries(cluster: &mut Cluster, history: &History, leader: usize) {
    for follower in others(leader) {
        cluster.kill(follower);
    }
    let mut connection = cluster.connect(leader);
    assert_eq!(history.perform(history.set(KEYS[0]), &mut connection), None);

    cluster.kill(leader);
    for follower in others(leader) {
        cluster.start(follower);
    }
    write(cluster, history, &others(leader));
    cluster.start(leader);
}

fn kill_all(cluster: &mut Cluster, _: &History, _: usize) {
    cluster.kill_all();
    cluster.start_all();
}

/// The cut lasts until the old leader has given up its connections. Then a write needs that server.
fn isolate_leader(cluster: &mut Cluster, history: &History, leader: usize) {
    let [a, b] = others(leader);
    let losses = |cluster: &Cluster| cluster.log(leader).matches("cannot reach").count();
    let before = losses(cluster);
    network::cut(cluster, &[[leader, a], [leader, b], [a, leader], [b, leader]]);
    write(cluster, history, &[a, b]);
    wait_until("the old leader reports a loss", || losses(cluster) > before);

    network::repair();
    cluster.kill(a);
    write(cluster, history, &[leader, b]);
    cluster.start(a);
}

/// The followers hear the leader, but it gets no answers.
fn deafen_leader(cluster: &mut Cluster, history: &History, leader: usize) {
    network::cut(cluster, &others(leader).map(|follower| [follower, leader]));
    write(cluster, history, &others(leader));
    network::repair();
}

/// The leader hears the followers, but they do not hear it.
fn mute_leader(cluster: &mut Cluster, history: &History, leader: usize) {
    network::cut(cluster, &others(leader).map(|follower| [leader, follower]));
    write(cluster, history, &others(leader));
    network::repair();
}

/// Waits until one of these servers acknowledges a write.
fn write(cluster: &Cluster, history: &History, servers: &[usize]) {
    let mut servers = servers.iter().copied().cycle();
    wait_until("a write succeeds", || {
        let mut connection = cluster.connect(servers.next().unwrap());
        history.perform(history.set(KEYS[0]), &mut connection).is_some()
    });
}

fn await_each_kind_of_operation(history: &History) {
    for function in ["set", "cas", "get"] {
        let before = history.successes(function);
        wait_until(&format!("a {function} succeeds"), || history.successes(function) > before);
    }
}

/// Performs random operations. Tries another server whenever one is not executed.
fn run_client(seed: u64, ports: &[Ports], history: &History, stop: &Receiver<()>) {
    let mut random = fastrand::Rng::with_seed(seed);
    let mut connection = None;
    while stop.recv_timeout(PACE) == Err(RecvTimeoutError::Timeout) {
        let Some(open) = &mut connection else {
            connection = Connection::open(random.choice(ports).unwrap().clients).ok();
            continue;
        };

        let key = random.choice(KEYS).unwrap();
        let operation = if random.bool() { history.get(key) } else { history.set(key) };
        let mut answer = history.perform(operation, open);
        if let Some(value) = answer.as_deref().and_then(|answer| answer.strip_prefix("value ")) {
            answer = history.perform(history.cas(key, value), open);
        }
        if answer.is_none() {
            connection = None;
        }
    }
}

/// Returns whether a write in the file of a server has truncated its log.
fn has_replaced_entries(file: &Path) -> bool {
    let mut length = 0;
    for line in fs::read_to_string(file).unwrap().lines().skip(2) {
        let json = line.split_once(' ').unwrap_or_default().1;
        // The server may be writing its last line.
        let Ok(write) = serde_json::from_str::<Value>(json) else { break };
        let kept = write["truncate_to"].as_u64().unwrap();
        if kept < length {
            return true;
        }
        length = kept + write["entries"].as_array().unwrap().len() as u64;
    }
    false
}

/// Ends a trace after its last complete line.
fn mark_end(trace: &Path) {
    let content = fs::read_to_string(trace).unwrap();
    let (complete, _) = content.rsplit_once('\n').unwrap();
    fs::write(trace, format!("{complete}\n{{\"event\":\"end\"}}\n")).unwrap();
}

fn assert_holds(arguments: &[&str], files: &[PathBuf]) {
    let quorate = Path::new(PROGRAM).with_file_name("quorate");
    let output = Command::new(quorate).args(arguments).args(files).output();
    let output = output.expect("cargo xtask test thin builds the command quorate");

    let report = String::from_utf8_lossy(&output.stdout);
    println!("{report}{}", String::from_utf8_lossy(&output.stderr));
    assert!(output.status.success() && report.starts_with("HOLDS"), "quorate {arguments:?}");
}
