//! Provokes the errors of servers and of operator commands, and follows the remedies that they name.
//! `repairs` does so for damaged data.

use crate::addresses::{
    PASSIVE, backup, backup_at, must_succeed, quorate, set, start_on_all_addresses, status_of_all,
    wait_until_serving,
};
use crate::harness::HARNESS;
use crate::membership::{list, operate};
use crate::observe::{readiness, status};
use crate::refusals::prevent_snapshots;
use quorate_kv::resp::Value;
use quorate_peers::certificates::Certificates;
use quorate_peers::handshake::introduction;
use quorate_peers::handshake::{self, Hello, Identity};
use quorate_peers::net::frame::{self, Decoder, FrameError};
use quorate_server_support::Cluster;
use quorate_support::shell::quoted;
use quorate_support::{Ports, wait_until};
use std::io::{Read, Write};
use std::net::TcpListener;
use std::time::Duration;
use std::{fs, thread};

/// Starts a single server beside other tests.
fn single(name: &str, options: &[&str]) -> Cluster {
    let cluster = HARNESS.concurrent().start_with(name, 1, options);
    set(&cluster, 0, name);
    cluster
}

fn restart(cluster: &mut Cluster, index: usize, options: &[&str]) {
    cluster.kill(index);
    cluster.start_server(index, options);
    wait_until_serving(cluster, index);
}

fn get(cluster: &Cluster, index: usize) -> Value {
    wait_until_serving(cluster, index);
    cluster.connect(index).request_until_done(&["GET", "key"], &["TRYAGAIN"])
}

/// Runs a command that must fail with this exit code, and name this remedy.
fn must_name(line: &str, code: i32, remedy: &str) {
    let (ended, error) = quorate(line);
    assert!(ended == Some(code) && error.contains(remedy), "{line}: {ended:?}: {error}");
}

/// Waits until a server has ended. Its last line must name this remedy.
fn must_end(cluster: &mut Cluster, index: usize, remedy: &str) {
    assert!(!cluster.servers[index].take().expect("it was started").wait().success());
    let lines = cluster.lines(index);
    assert!(lines.lines().last().is_some_and(|last| last.contains(remedy)), "{remedy}: {lines}");
}

/// The leader advertises the ports of another cluster, whose leader has the same name.
#[test]
fn a_leader_out_of_reach_is_advertised_or_named() {
    let theirs = single("their_data", &[]);
    let Ports { peers, clients } = theirs.ports[0];
    let mut ours = HARNESS.concurrent().prepare("out_of_reach", 1, &[]);
    ours.start_server(0, &["--init", &format!("--peer-advertise=127.0.0.1:{peers}")]);
    set(&ours, 0, "our data");
    let direct = ours.ports[0].clients;
    let error = backup_at(&ours, direct).expect_err("another cluster answers");
    let remedies = "--peer-advertise or quorate member move 1=HOST:PORT";
    assert!(error.contains("another cluster") && error.contains(remedies), "{error}");
    must_succeed(&format!("member move {} --at {direct}", ours.server_at(0)));
    let peers = format!("--peer-advertise=localhost:{}", ours.ports[0].peers);
    restart(&mut ours, 0, &[&peers, &format!("--client-advertise=localhost:{clients}")]);
    assert!(backup(&ours, 0).expect("a backup").contains("our data"));

    let n2 = ours.join();
    wait_until_serving(&ours, n2);
    must_succeed(&format!("member add {} --at {direct}", ours.server_at(n2)));
    set(&ours, n2, "forwarded");
    let (code, error) = quorate(&format!("transfer 1 --at {}", ours.ports[n2].clients));
    let is_named = error.contains("another cluster") && error.contains("with --at");
    assert!(code == Some(69) && is_named, "{error}");
    must_succeed(&format!("member promote 2 --at {direct}"));
    for cluster in [&ours, &theirs] {
        let keys = cluster.connect(0).request_until_done(&["KEYS", "*"], &["TRYAGAIN"]);
        assert_eq!(keys, Value::Array(vec![Value::bulk("key")]));
    }
}

#[test]
fn a_wildcard_in_the_log_gives_way_to_an_advertised_client_address() {
    let mut cluster = HARNESS.concurrent().prepare("client_advertise", 2, &PASSIVE);
    // Without a leader, the log keeps the first addresses.
    (0..2).for_each(|index| start_on_all_addresses(&mut cluster, index, &["--init"]));
    (0..2).for_each(|index| wait_until_serving(&cluster, index));
    (0..2).for_each(|index| cluster.kill(index));
    cluster.start_server_alone(0);
    wait_until_serving(&cluster, 0);
    let table = status_of_all(&cluster, 0);
    assert!(table.contains("names no host; set its --client-advertise"), "{table}");
    start_on_all_addresses(&mut cluster, 1, &["--client-advertise", "localhost"]);
    let address = format!(" localhost:{} ", cluster.ports[1].clients);
    wait_until("n2 answers at its advertised address", || {
        let table = status_of_all(&cluster, 0);
        table.contains(&address) && !table.contains("DOWN")
    });
}

#[test]
fn refused_membership_changes_succeed_as_their_errors_say() {
    let mut cluster = single("refused_changes", &[]);
    let at = format!("--at {}", cluster.ports[0].clients);
    let member = |words: &str| format!("member {words} {at}");
    let nobody = format!("2=127.0.0.1:{}", Ports::free().peers);
    must_name(&member(&format!("add {nobody}")), 1, "start it there with --join first");
    let [n2, n3] = [(); 2].map(|()| cluster.join());
    [n2, n3].into_iter().for_each(|index| wait_until_serving(&cluster, index));
    let (two, three) = (cluster.server_at(n2), cluster.server_at(n3));
    must_name(&member(&format!("add 2{}", &three[1..])), 1, "correct the id or the address");
    must_succeed(&member(&format!("add {two}")));
    must_name(&member(&format!("replace 2 {three}")), 1, "remove it instead");
    must_succeed(&member("remove 2 --if-learner"));
    must_name(&member(&format!("add {two}")), 1, "with a new log and id 3 or a greater one");
    must_name(&member("remove 1"), 1, "add and promote another one first");
    for words in [&format!("add {three}"), "promote 3", "remove 1"] {
        must_succeed(&member(words));
    }
    assert_eq!(get(&cluster, n3), Value::bulk("refused_changes"));
}

#[test]
fn a_cluster_without_ids_is_restored_as_a_new_one() {
    let mut old = HARNESS.concurrent().prepare("greatest_id", 1, &[]);
    old.start_server(0, &["--init", "--id", &u32::MAX.to_string()]);
    set(&old, 0, "kept");
    let add = format!("member add 2=127.0.0.1:{}", Ports::free().peers);
    let remedy = "back up the data, and restore them as a new cluster";
    must_name(&format!("{add} --at {}", old.ports[0].clients), 1, remedy);
    backup(&old, 0).expect("a backup");

    let mut new = HARNESS.concurrent().prepare("greatest_id_new", 1, &[]);
    let file = old.directory.join(format!("backup-{}", old.ports[0].clients));
    let restore = |new: &Cluster, index: usize| {
        let file = quoted(&file);
        let data = quoted(&new.data(index));
        let id = index + 1;
        must_succeed(&format!("restore {file} --cluster test --id {id} --data {data}"));
    };
    (0..2).for_each(|index| restore(&new, index));
    new.start_server(0, &[]);
    wait_until_serving(&new, 0);
    // A server that joins gets its data from the cluster.
    let n2 = new.join();
    must_end(&mut new, n2, "choose another directory");
    new.set_data_directory(n2, new.directory.join("another"));
    new.start_server(n2, &["--join", &new.server_at(0)[2..]]);
    wait_until_serving(&new, n2);
    must_succeed(&format!("member add {} --at {}", new.server_at(n2), new.ports[0].clients));
    assert_eq!(get(&new, n2), Value::bulk("kept"));
}

#[test]
fn a_bootstrap_with_wrong_settings_is_corrected() {
    let mut cluster = HARNESS.concurrent().prepare("wrong_settings", 2, &["--init-if-empty"]);
    cluster.start_server(0, &[]);
    cluster.start_server(1, &["--cluster", "typo"]);
    cluster.wait_for_line(1, "same name, and each cluster its own; a new name needs an empty");
    cluster.kill(1);
    fs::remove_dir_all(cluster.data(1)).expect("it exists");
    cluster.start_server(1, &[&format!("--peer=3=127.0.0.1:{}", Ports::free().peers)]);
    cluster.wait_for_line(1, "name the same servers in the settings of each");
    restart(&mut cluster, 1, &[]);
    set(&cluster, 1, "started");

    // A third server takes itself for an initial member.
    cluster.ports.push(Ports::free());
    cluster.servers.push(None);
    let n1 = cluster.server_at(0);
    cluster.start_server(2, &["--peer", &n1]);
    must_end(&mut cluster, 2, "to add it, start it with --join");
    cluster.start_server(2, &["--join", &n1[2..]]);
    wait_until_serving(&cluster, 2);
    must_succeed(&format!("member add {} --at {}", cluster.server_at(2), cluster.ports[0].clients));
}

#[test]
fn a_full_log_takes_writes_with_a_larger_limit() {
    let mut cluster = single("larger_log", &["--max-log-bytes", "1M"]);
    let obstacle = prevent_snapshots(&cluster, 0);
    let (mut client, value) = (cluster.connect(0), "x".repeat(200_000));
    wait_until("the log is full", || {
        let reply = client.request(&["SET", "key", &value]).expect("a reply");
        matches!(reply, Value::Error(why) if why.starts_with("OOM"))
    });
    cluster.wait_for_line(0, "start the servers again with a larger --max-log-bytes");
    cluster.kill(0);
    fs::remove_dir(obstacle).expect("it exists");
    cluster.start_server(0, &["--max-log-bytes", "8M"]);
    set(&cluster, 0, "fits");
    assert_eq!(status(&cluster, 0)["snapshot"]["last_index"], 0, "no snapshot has made room");
}

/// Starts the first server after a line of the shell.
fn start_after(cluster: &mut Cluster, line: &str) {
    let (server, mut shell) = (cluster.command(0), quorate_support::piped("sh".as_ref()));
    shell.args(["-c", &format!("{line}; exec \"$0\" \"$@\"")]);
    shell.arg(server.get_program()).args(server.get_args());
    cluster.try_start(0, &mut shell).expect("the system has a shell");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs prlimit")]
fn a_server_restarts_with_higher_limits_on_files() {
    let mut cluster = single("file_limits", &["--max-clients", "100"]);
    cluster.kill(0);
    // With the default disposition, the signal ends the server without a message.
    start_after(&mut cluster, "trap '' XFSZ; ulimit -f 100");
    must_end(&mut cluster, 0, "raise the limit on the size of files, then restart the server");

    start_after(&mut cluster, "ulimit -n 300");
    cluster.wait_for_line(0, "accepts 44 clients; try ulimit -n 356");
    assert_eq!(get(&cluster, 0), Value::bulk("file_limits"));
    let (mut client, value) = (cluster.connect(0), "x".repeat(400_000));
    assert!(client.request(&["PING"]).is_ok());
    cluster.process(0).limit_open_files();
    wait_until("the log needs another segment", || {
        client.request(&["SET", "large", &value]).ok() != Some(Value::OK)
    });
    must_end(&mut cluster, 0, "raise the limit on open files, then restart the server");

    start_after(&mut cluster, "ulimit -n 356");
    set(&cluster, 0, "raised");
    assert_eq!(cluster.lines(0).matches("try ulimit").count(), 1);
}

#[test]
fn a_server_whose_id_was_skipped_is_not_called_removed() {
    let mut cluster = single("skipped_id", &[]);
    let [n2, n3] = [(); 2].map(|()| cluster.join());
    [n2, n3].into_iter().for_each(|index| wait_until_serving(&cluster, index));
    let member = |words: &str| format!("member {words} --at {}", cluster.ports[0].clients);
    let two = cluster.server_at(n2);
    must_succeed(&member(&format!("add {}", cluster.server_at(n3))));
    must_name(&member(&format!("add {two}")), 1, "ids must increase and have reached n3");
    for words in ["promote 2", &format!("move {two}")] {
        must_name(&member(words), 1, "n2 is not a server of the cluster");
    }
    wait_until("n2 knows", || list(&cluster, n2)[0].contains(" removed="));
    cluster.wait_for_line(n2, "its id is retired");
    let write = cluster.connect(n2).request(&["SET", "key", "lost"]);
    let listed = quorate(&format!("member list --at {}", cluster.ports[n2].clients)).1;
    let page = readiness(&cluster, n2).1;
    for text in [format!("{write:?}"), listed, page, cluster.lines(0), cluster.lines(n2)] {
        assert!(!text.contains("was removed"), "{text}");
    }
}

/// Answers the hello of one connection with this identity, as a server of the versions 1 to 4.
fn introduce_as_old(listener: &TcpListener, who: &Identity) {
    let (mut stream, _) = listener.accept().expect("a connection");
    let (mut input, mut byte) = (Decoder::new(8192), [0]);
    let hello = loop {
        stream.read_exact(&mut byte).expect("a whole hello");
        input.feed(&byte);
        if let Some(payload) = handshake::read_hello(&mut input).expect("a hello") {
            break Hello::decode(payload).expect("a hello");
        }
    };

    // The two versions follow the kind of the frame.
    let mut payload = handshake::welcome(who, hello.from.id()).split_off(frame::HEADER);
    payload[1..5].copy_from_slice(&[1, 0, 4, 0]);
    let mut welcome = Vec::new();
    let fill = |out: &mut Vec<u8>| {
        out.extend(&payload);
        Ok::<(), FrameError>(())
    };
    frame::append(&mut welcome, usize::MAX, fill).expect("no limit");
    stream.write_all(&welcome).expect("sent");
}

#[test]
fn a_server_of_an_older_version_is_refused_by_the_leader_and_by_the_command() {
    let mut cluster = single("older_version", &[]);
    let n2 = cluster.join();
    wait_until_serving(&cluster, n2);
    let (real, limit) = (cluster.server_at(n2), Duration::from_secs(30));
    let who =
        introduction::ask(&real[2..], &introduction::visitor(), &Certificates::default(), limit);
    let older = who.expect("n2 answers");
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let two = format!("2={}", listener.local_addr().expect("it is bound"));
    thread::spawn(move || (0..4).for_each(|_| introduce_as_old(&listener, &older)));
    let at = cluster.ports[0].clients;
    let refusal = "protocol version 1 to 4 there, 5 here; upgrade the older servers to 0.1.8 first";
    for command in [format!("member add {two}"), format!("member replace 1 {two}")] {
        let reply = operate(&cluster, &command);
        assert!(reply.starts_with("ERR n2") && reply.contains(refusal), "{reply}");
        must_name(&format!("{command} --at {at}"), 1, refusal);
    }
    assert_eq!(list(&cluster, 0).len(), 2, "the configuration and n1");
    must_succeed(&format!("member add {real} --at {at}"));
}
