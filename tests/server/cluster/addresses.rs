//! Servers that move, listen on all addresses, or find another cluster at an old address.

use crate::harness::{HARNESS, ONE_LEADER, run};
use crate::membership::list;
use crate::observe::status;
use quorate_kv::resp::Value;
use quorate_server_support::Cluster;
use quorate_support::shell::{self, quoted};
use quorate_support::{Ports, Process, wait_for, wait_until};
use std::fs;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};
use std::path::Path;

/// The options of a server that starts no election, and never stops relying on a leader.
pub(crate) const PASSIVE: [&str; 4] = ["--election-min", "1h", "--election-max", "2h"];

/// Runs a command line. Returns its exit code, and its output with its errors.
/// Paths in the line must be [`quoted`].
pub(crate) fn quorate(line: &str) -> (Option<i32>, String) {
    let words = shell::words(line);
    let (code, stdout, stderr) = run(&words.iter().map(String::as_str).collect::<Vec<_>>());
    (code, stdout + &stderr)
}

pub(crate) fn must_succeed(line: &str) -> String {
    let (code, output) = quorate(line);
    assert_eq!(code, Some(0), "{line}: {output}");
    output
}

pub(crate) fn set(cluster: &Cluster, index: usize, value: &str) {
    wait_until_serving(cluster, index);
    let again = ["TRYAGAIN", "INDOUBT"];
    let reply = cluster.connect(index).request_until_done(&["SET", "key", value], &again);
    assert_eq!(reply, Value::OK);
}

/// Returns the data in a backup through a server, or the error.
pub(crate) fn backup(cluster: &Cluster, index: usize) -> Result<String, String> {
    backup_at(cluster, cluster.ports[index].clients)
}

/// Returns the data in a backup through a client port, or the error.
pub(crate) fn backup_at(cluster: &Cluster, port: u16) -> Result<String, String> {
    let file = cluster.directory.join(format!("backup-{port}"));
    match quorate(&format!("backup {port} {}", quoted(&file))) {
        (Some(0), _) => Ok(String::from_utf8_lossy(&fs::read(file).expect("a file")).into_owned()),
        (_, error) => Err(error),
    }
}

pub(crate) fn status_of_all(cluster: &Cluster, index: usize) -> String {
    must_succeed(&format!("status --all {}", cluster.ports[index].clients))
}

/// Waits until the log of each running server has the ports of all of them, on this host.
pub(crate) fn wait_until_listed(cluster: &Cluster, host: &str) {
    for (asked, index) in cluster.running().flat_map(|a| cluster.running().map(move |b| (a, b))) {
        let Ports { peers, clients } = cluster.ports[index];
        let line = format!("n{} voter peers={host}:{peers} clients={host}:{clients} ", index + 1);
        wait_for(|| {
            let lines = list(cluster, asked);
            let is_listed = lines.iter().any(|listed| listed.starts_with(&line));
            is_listed.then_some(()).ok_or_else(|| format!("no {line:?} in {lines:#?}"))
        });
    }
}

pub(crate) fn wait_until_serving(cluster: &Cluster, index: usize) {
    wait_until("the server answers", || cluster.info(index).is_some());
}

/// Kills a server, and gives it new ports. Returns the old ones.
fn move_away(cluster: &mut Cluster, index: usize) -> Ports {
    cluster.kill(index);
    std::mem::replace(&mut cluster.ports[index], Ports::free())
}

#[test]
fn any_set_of_servers_restarts_at_new_addresses() {
    let mut cluster = HARNESS.with_failover().start("moves", 3);
    set(&cluster, 0, "first");
    // The settings of the others have the old addresses.
    move_away(&mut cluster, 1);
    cluster.start_server_alone(1);
    wait_until_listed(&cluster, "127.0.0.1");
    let (at, n2) = (cluster.ports[0].clients, cluster.ports[1].clients);
    must_succeed(&format!("member move {} --at {at}", cluster.server_at(1)));
    let redirection = format!("NOTLEADER n2 127.0.0.1:{n2} ");
    wait_for(|| {
        must_succeed(&format!("transfer 2 --at {at}"));
        match cluster.connect(0).request(&["TRANSFER", "3"]).expect("a reply") {
            Value::Error(text) if text.starts_with(&redirection) => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });

    // All at once, with the new addresses in the settings. Then they exchange their ports.
    for are_new in [true, false] {
        (0..3).for_each(|index| cluster.kill(index));
        match are_new {
            true => cluster.ports.fill_with(Ports::free),
            false => cluster.ports.rotate_left(1),
        }
        (0..3).for_each(|index| cluster.start_server(index, &[]));
        (0..3).for_each(|index| set(&cluster, index, "moved"));
        let table = status_of_all(&cluster, 0);
        assert_eq!(table.matches(" voter\n").count(), 3, "{table}");
        assert!(backup(&cluster, 1).expect("a backup").contains("moved"));
        wait_until_listed(&cluster, "127.0.0.1");
    }

    // Two servers know only the third one, which never leads.
    (1..3).for_each(|index| _ = move_away(&mut cluster, index));
    cluster.kill(0);
    let options = cluster.options.len();
    cluster.options.extend(PASSIVE.map(String::from));
    cluster.start_server_alone(0);
    cluster.options.truncate(options);
    (1..3).for_each(|index| cluster.start_server_alone(index));
    wait_until_listed(&cluster, "127.0.0.1");
}

/// Starts a server that listens on all addresses.
pub(crate) fn start_on_all_addresses(cluster: &mut Cluster, index: usize, more: &[&str]) {
    let Ports { peers, clients } = cluster.ports[index];
    let (peers, clients) = (format!("0.0.0.0:{peers}"), format!("0.0.0.0:{clients}"));
    let listen = ["--insecure", "--peer-listen", &peers, "--client-listen", &clients];
    cluster.start_server(index, &[&listen, more].concat());
}

#[test]
fn wildcards_heal_and_advertised_names_stay_unresolved() {
    let mut cluster = HARNESS.with_failover().prepare("wildcards", 3, &[]);
    (0..3).for_each(|index| start_on_all_addresses(&mut cluster, index, &["--init"]));
    cluster.leader();
    wait_until_listed(&cluster, "127.0.0.1");
    (0..3).for_each(|index| cluster.kill(index));
    let advertise = ["--peer-advertise", "localhost", "--http-advertise", "localhost:1"];
    (0..3).for_each(|index| start_on_all_addresses(&mut cluster, index, &advertise));
    wait_until_listed(&cluster, "localhost");
    assert_eq!(status(&cluster, 0)["cluster"]["servers"][2]["http"], "localhost:1");
    set(&cluster, 0, "named");
    let table = status_of_all(&cluster, 0);
    assert!(table.matches(" localhost:").count() == 3 && !table.contains("DOWN"), "{table}");
    assert!(backup(&cluster, 2).expect("a backup").contains("named"));

    let (at, n3) = (cluster.ports[0].clients, format!("127.0.0.1:{}", cluster.ports[2].peers));
    let (code, error) = quorate(&format!("member move 3={n3} --at {at}"));
    assert!(code == Some(1) && error.contains(&format!("--peer-advertise {n3}")), "{error}");
    cluster.kill(2);
    start_on_all_addresses(&mut cluster, 2, &["--peer-advertise", &n3]);
    cluster.wait_until_caught_up(2);
    must_succeed(&format!("member move 3={n3} --at {at}"));
}

#[test]
fn a_name_in_peer_listen_gives_way_to_member_move() {
    let mut cluster = HARNESS.concurrent().prepare("listen_name", 1, &["--init-if-empty"]);
    let Ports { peers, clients } = cluster.ports[0];
    let name = format!("localhost:{peers}");
    cluster.start_server(0, &["--peer-listen", &name]);
    set(&cluster, 0, "named");
    assert!(list(&cluster, 0)[1].contains(&format!(" peers={name} ")));
    let ip = name.to_socket_addrs().expect("a known name").next().expect("an address");
    must_succeed(&format!("member move 1={ip} --at {clients}"));
    // The leader records the new HTTP address, and keeps the peer address.
    cluster.kill(0);
    cluster.start_server(0, &["--peer-listen", &name, "--http-advertise", "localhost:1"]);
    wait_until_serving(&cluster, 0);
    wait_until("the log has changed", || list(&cluster, 0)[1].contains(" http=localhost:1"));
    assert!(list(&cluster, 0)[1].contains(&format!(" peers={ip} ")));
}

#[test]
fn a_dead_server_is_replaced_at_its_own_address() {
    for has_wildcard in [false, true] {
        let mut cluster = HARNESS.with_failover().prepare("same_address", 3, &[]);
        // n3 dies before there is a leader, so the log keeps its first address.
        let first = [&PASSIVE[..], &["--init"]].concat();
        (0..2).for_each(|index| cluster.start_server(index, &first));
        match has_wildcard {
            true => start_on_all_addresses(&mut cluster, 2, &first),
            false => cluster.start_server(2, &first),
        }
        (0..3).for_each(|index| wait_until_serving(&cluster, index));
        (0..3).for_each(|index| cluster.kill(index));
        (0..2).for_each(|index| cluster.start_server(index, &[]));
        set(&cluster, 0, "kept");
        cluster.ports.push(cluster.ports[2]);
        cluster.servers.push(None);
        let join = format!("127.0.0.1:{}", cluster.ports[0].peers);
        cluster.start_server(3, &["--join", &join, "--peer-advertise", "localhost"]);
        wait_until_serving(&cluster, 3);
        let (at, n4) = (cluster.ports[0].clients, cluster.server_at(3));
        let replace = format!("member replace 3 {n4}");
        if !has_wildcard {
            let table = status_of_all(&cluster, 0);
            assert!(table.contains("DOWN: another server has its address"), "{table}");
            let (code, error) = quorate(&format!("member add {n4} --at {at}"));
            assert!(code == Some(1) && error.contains(&replace), "{error}");
        }
        must_succeed(&format!("{replace} --at {at}"));
        cluster.kill(1);
        set(&cluster, 3, "needs n4");
        // The command still finds its change complete when the log has the advertised address.
        wait_until("the log has the name", || list(&cluster, 0)[3].contains("peers=localhost:"));
        must_succeed(&format!("{replace} --at {at}"));
    }
}

/// Returns the answers of the live page that is opened with the HTTP port of a server.
fn live_servers(cluster: &Cluster, index: usize) -> String {
    let address = format!("http://127.0.0.1:{}", cluster.http_port(index));
    let mut command = HARNESS.command();
    let mut page =
        Process(command.args(["explore", &address, "--port", "0"]).spawn().expect("started"));
    let mut url = String::new();
    BufReader::new(page.0.stdout.as_mut().expect("piped")).read_line(&mut url).expect("a line");
    let host = url.split('/').nth(2).expect("a host");
    let mut stream = TcpStream::connect(host).expect("it listens");
    write!(stream, "GET /servers HTTP/1.0\r\nHost: {host}\r\n\r\n").expect("it reads");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("an answer");
    answer
}

/// The leader dies, and the server with its id in another cluster of the same name takes all of its
/// addresses. The followers wait for it, so they keep naming it. `program` runs the servers.
pub(crate) fn commands_check_who_answers(name: &str, program: Option<&Path>) {
    let mut ours = HARNESS.with_failover().prepare(name, 3, &[]);
    let mut theirs = HARNESS.with_failover().concurrent().prepare(&format!("{name}_other"), 1, &[]);
    for cluster in [&mut ours, &mut theirs] {
        cluster.programs.extend((0..3).filter_map(|index| Some((index, program?.to_owned()))));
    }
    // The followers would not elect it again, so a busy machine must not make it step down.
    ours.start_server(0, &[&ONE_LEADER[..], &["--init"]].concat());
    (1..3).for_each(|index| ours.start_server(index, &[&PASSIVE[..], &["--init"]].concat()));
    (0..3).for_each(|index| set(&ours, index, "our data"));
    let at = ours.ports[1].clients;
    assert_eq!(status_of_all(&ours, 1).matches(" voter\n").count(), 3);
    assert!(backup(&ours, 1).expect("a backup").contains("our data"));
    assert_eq!(must_succeed(&format!("transfer 1 --at {at}")), "n1 leads\n");
    assert_eq!(live_servers(&ours, 1).matches("\"found\":true").count(), 2);

    let http = format!("127.0.0.1:{}", ours.http_port(0));
    theirs.ports[0] = move_away(&mut ours, 0);
    theirs.start_server(0, &["--init", "--http-listen", &http]);
    set(&theirs, 0, "their data");
    let other = "a server of another cluster";
    let table = status_of_all(&ours, 1);
    assert!(table.contains(&format!("voter, DOWN: {other}")), "{table}");
    assert_eq!(live_servers(&ours, 1).matches("\"found\":true").count(), 1);
    std::thread::scope(|scope| {
        for command in ["transfer 1", "member promote 1"] {
            scope.spawn(move || {
                let (code, error) = quorate(&format!("{command} --at {at}"));
                assert!(code == Some(69) && error.contains(other), "{command}: {error}");
            });
        }
        let error = backup(&ours, 1).expect_err("the leader is another one");
        assert!(error.contains(other), "{error}");
    });

    // n1 is back at new addresses.
    (1..3).for_each(|index| ours.kill(index));
    ours.start_server(0, &PASSIVE);
    (1..3).for_each(|index| ours.start_server(index, &[]));
    set(&ours, 0, "our new data");
    assert!(backup(&ours, 0).expect("a backup").contains("our new data"));
}

#[test]
fn no_command_reaches_another_cluster() {
    commands_check_who_answers("who_answers", None);
}
