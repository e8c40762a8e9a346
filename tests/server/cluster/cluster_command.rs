//! `quorate cluster`: a local cluster from one command.

use crate::harness::{HARNESS, run};
use quorate_kv::resp::Value;
use quorate_server_support::{Client, cluster_lock, info};
use quorate_support::{Process, Signal, TIMEOUT, is_alive, shell, signal, wait_for, wait_until};
use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, channel};
use std::thread;
use std::time::Instant;

/// A running `quorate cluster` with its output.
struct ClusterCommand {
    process: Process,
    lines: Receiver<String>,
    ports: Vec<u16>,
    /// The lines up to the first event.
    introduction: String,
}

impl ClusterCommand {
    fn start(arguments: &[&str], data: Option<&Path>) -> ClusterCommand {
        ClusterCommand::start_with(HARNESS.command(), arguments, data)
    }

    fn start_with(mut command: Command, arguments: &[&str], data: Option<&Path>) -> ClusterCommand {
        let temporary = concat!(env!("CARGO_TARGET_TMPDIR"), "/cluster/temporary files");
        std::fs::create_dir_all(temporary).expect("created");
        command.arg("cluster").args(arguments).env("TMPDIR", temporary);
        data.map(|data| command.arg("--data").arg(data));
        let mut process = Process(command.spawn().expect("started"));
        let lines = read_lines(&mut process.0);
        let mut cluster =
            ClusterCommand { process, lines, ports: Vec::new(), introduction: String::new() };
        loop {
            let line = cluster.line();
            cluster.introduction += &format!("{line}\n");
            if line == "Ctrl-C stops all" {
                return cluster;
            }
            let port = line.split_once("redis-cli -p ");
            cluster.ports.extend(port.and_then(|(_, port)| port.parse::<u16>().ok()));
        }
    }

    fn line(&self) -> String {
        self.lines.recv_timeout(TIMEOUT).expect("a line")
    }

    /// Returns the next line that contains a text.
    fn line_with(&self, part: &str) -> String {
        let start = Instant::now();
        loop {
            let line = self.line();
            if line.contains(part) {
                return line;
            }
            assert!(start.elapsed() < TIMEOUT, "no line with {part:?}");
        }
    }

    fn pids(&self) -> Vec<u32> {
        let pid = |port: u16| u32::try_from(info(port)?.number("process_id")?).ok();
        let wait = |port: &u16| wait_for(|| pid(*port).ok_or_else(|| format!("{port} is silent")));
        self.ports.iter().map(wait).collect()
    }

    fn client(&self, index: usize) -> Client {
        wait_until("the server answers", || info(self.ports[index]).is_some());
        Client::connect(self.ports[index], TIMEOUT).expect("connected")
    }
}

/// Repeats a command until it succeeds, even if its outcome is unknown.
fn reply(client: &mut Client, words: &[&str]) -> Value {
    client.request_until_done(words, &["TRYAGAIN ", "INDOUBT "])
}

/// Returns the words of the command that follows a text in a message.
fn command_after(text: &str, message: &str) -> Vec<String> {
    let (_, command) =
        message.split_once(text).unwrap_or_else(|| panic!("no {text:?} in {message:?}"));
    shell::words(command)
}

/// Checks that an error suggests a cluster in this directory.
fn assert_suggests(error: &str, data: &Path) {
    let data = data.to_str().expect("valid UTF-8");
    assert_eq!(command_after("; try ", error), ["quorate", "cluster", "--data", data]);
}

fn read_lines(child: &mut Child) -> Receiver<String> {
    let (sender, receiver) = channel();
    let out = BufReader::new(child.stdout.take().expect("piped"));
    thread::spawn(move || {
        for line in out.lines().map_while(Result::ok) {
            let _ = sender.send(line);
        }
    });
    receiver
}

#[test]
fn a_cluster_survives_a_killed_leader_and_a_restart() {
    let _lock = cluster_lock();
    let data = HARNESS.directory("whole").join("data");
    let mut cluster = ClusterCommand::start(&[], Some(&data));
    let mut leads = cluster.line_with(" leads in term ");
    let hint = cluster.line_with("try: ");
    assert_eq!(hint, format!("try: redis-cli -p {} set greeting hello", cluster.ports[0]));
    assert_eq!(reply(&mut cluster.client(1), &["SET", "a", "1"]), Value::OK);
    let pids = cluster.pids();
    assert_eq!(pids.len(), 3);
    assert!(cluster.introduction.contains(&format!("  n3  process {}\n", pids[2])));
    let url = cluster.introduction.split_whitespace().rfind(|word| word.starts_with("http:"));
    let (code, status, _) = run(&["status", url.expect("an HTTP address")]);
    let expected = format!("n3 at 127.0.0.1:{}: ", cluster.ports[2]);
    assert!(code == Some(0) && status.starts_with(&expected), "{status}");
    let (code, _, stderr) = run(&["cluster", "--data", data.to_str().expect("valid UTF-8")]);
    assert!(code == Some(69) && stderr.contains("n1 still runs from it"), "{stderr}");

    let leader: usize = leads[1..2].parse().expect("n1, n2 or n3");
    signal(Signal::KILL, pids[leader - 1]);
    // An unplanned election may have replaced that leader already.
    let end = loop {
        match cluster.line() {
            line if line.contains(" has ended: ") => break line,
            line if line.contains(" leads in term ") => leads = line,
            _ => {}
        }
    };
    assert!(end.starts_with(&format!("n{leader} has ended: signal: 9")), "{end}");
    let restart = command_after("to start it again: ", &cluster.line());
    assert!(
        restart[0].ends_with("quorate") && restart[1..3] == ["serve", "--config"],
        "{restart:?}"
    );
    if leads[..2] == end[..2] {
        assert_ne!(cluster.line_with(" leads in term ")[..2], end[..2]);
    }
    for index in (0..3).filter(|index| index + 1 != leader) {
        let mut client = cluster.client(index);
        assert_eq!(reply(&mut client, &["GET", "a"]), Value::bulk("1"));
        assert_eq!(reply(&mut client, &["SET", "b", "2"]), Value::OK);
    }
    signal(Signal::INT, cluster.process.id());
    assert_eq!(cluster.process.wait().code(), Some(0));
    assert!(!pids.iter().any(|pid| is_alive(*pid)), "a server still runs");

    let again = ClusterCommand::start(&["--servers", "3"], Some(&data));
    again.line_with(" leads in term ");
    let mut client = again.client(leader - 1);
    assert_eq!(reply(&mut client, &["GET", "b"]), Value::bulk("2"));
    // Another number of servers would be another cluster.
    let mut command = HARNESS.command();
    let output = command.args(["cluster", "--servers", "5", "--data"]).arg(&data).output();
    let output = output.expect("started");
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(64), "{stderr}");
    assert!(stderr.contains("--servers: 5; expected 3"), "{stderr}");
    assert_suggests(&stderr, &data.canonicalize().expect("it exists"));
}

#[test]
fn servers_and_temporary_data_do_not_outlive_the_command() {
    let _lock = cluster_lock();
    let mut cluster = ClusterCommand::start(&["--servers", "2"], None);
    cluster.line_with(" leads in term ");
    let pids = cluster.pids();
    assert_eq!(pids.len(), 2);
    // The command cannot handle this signal.
    signal(Signal::KILL, cluster.process.id());
    cluster.process.wait();
    wait_until("the servers have ended", || !pids.iter().any(|pid| is_alive(*pid)));

    // The command resolves symbolic links, such as `/tmp` on macOS.
    let temporary = HARNESS.directory("whole_temporary").canonicalize().expect("it exists");
    let mut command = HARNESS.command();
    command.args(["cluster", "--servers", "1"]).env("TMPDIR", &temporary);
    let mut process = Process(command.spawn().expect("started"));
    let lines = read_lines(&mut process.0);
    let first = lines.recv_timeout(TIMEOUT).expect("a line");
    assert!(first.contains(temporary.to_str().expect("valid UTF-8")), "{first}");
    assert!(first.ends_with(", removed at the end"), "{first}");
    let entries = || std::fs::read_dir(&temporary).expect("exists").count();
    assert_eq!(entries(), 1);
    signal(Signal::TERM, process.id());
    assert_eq!(process.wait().code(), Some(0));
    assert_eq!(entries(), 0);
}

#[test]
#[cfg_attr(not(all(target_os = "linux", target_env = "gnu")), ignore = "needs ld.so")]
fn a_cluster_runs_behind_the_loader_and_outlives_its_file() {
    use quorate_support::piped;
    let maps = std::fs::read_to_string("/proc/self/maps").expect("readable");
    let loader = maps.split_whitespace().find(|word| word.contains("/ld-")).expect("a loader");
    for has_loader in [true, false] {
        let directory = HARNESS.directory("whole_loader");
        let program = directory.join("quorate");
        std::fs::hard_link(HARNESS.command().get_program(), &program).expect("one file system");
        let mut command = piped(if has_loader { Path::new(loader) } else { &program });
        command.args(has_loader.then_some(&program));
        let data = directory.join("data");
        let cluster = ClusterCommand::start_with(command, &["--servers", "1"], Some(&data));
        cluster.line_with(" leads in term ");
        std::fs::remove_file(&program).expect("it exists");
        signal(Signal::KILL, cluster.pids()[0]);
        let again = cluster.line_with("to start it again: ");
        assert!(shell::words(&again).join(" ").contains("/quorate serve --config "), "{again}");
        assert_eq!(again.contains(loader), has_loader, "{again}");
    }
}

#[test]
fn servers_that_were_restarted_by_hand_count_and_keep_their_directory() {
    let _lock = cluster_lock();
    let mut cluster = ClusterCommand::start(&["--servers", "2"], None);
    cluster.line_with(" leads in term ");
    let mut by_hand = Vec::new();
    let mut config = String::new();
    for (index, pid) in cluster.pids().into_iter().enumerate() {
        signal(Signal::KILL, pid);
        let again = cluster.line_with("to start it again: ");
        config = command_after("--config ", &again).remove(0);
        let mut command = HARNESS.command();
        command.args(["serve", "--stop-on-eof", "--config", &config]).stderr(Stdio::null());
        by_hand.push(Process(command.spawn().expect("started")));
        assert_eq!(reply(&mut cluster.client(index), &["SET", "a", "1"]), Value::OK);
    }

    signal(Signal::TERM, cluster.process.id());
    assert_eq!(cluster.process.wait().code(), Some(0));
    let directory = Path::new(&config).parent().expect("a directory");
    assert!(directory.join("n1/segment-00000001.wal").exists());
    drop(by_hand);
    std::fs::remove_dir_all(directory).expect("it is kept");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs the command setsid")]
fn in_a_terminal_servers_are_killed_and_started() {
    let _lock = cluster_lock();
    let terminal = nix::pty::openpty(None, None).expect("a terminal");
    let mut keyboard = File::from(terminal.master);
    let mut command = quorate_support::piped(Path::new("setsid"));
    command.arg("--ctty").arg(HARNESS.command().get_program()).stdin(terminal.slave);
    let mut cluster = ClusterCommand::start_with(command, &["--servers", "1"], None);
    assert!(cluster.introduction.contains("type kill n1"), "{}", cluster.introduction);
    cluster.line_with(" leads in term ");
    assert_eq!(reply(&mut cluster.client(0), &["SET", "a", "1"]), Value::OK);
    let first = cluster.pids()[0];

    let mut enter = |line: &str, answer: &str| {
        writeln!(keyboard, "{line}").expect("typed");
        cluster.line_with(answer)
    };
    enter("start n1", "n1 is already running");
    enter("kill n2", "expected n1 to n1");
    enter("kill leader", "n1 is killed");
    assert!(!is_alive(first));
    enter("kill n1", "n1 is not running");
    let started = enter("start n1", "n1 starts as process ");
    assert!(started.ends_with(&cluster.pids()[0].to_string()), "{started}");
    assert_eq!(reply(&mut cluster.client(0), &["GET", "a"]), Value::bulk("1"));

    let second = cluster.pids()[0];
    enter("stop n1", "n1 has stopped");
    assert!(!is_alive(second));
    enter("start n1", "n1 starts as process ");
    let third = cluster.pids()[0];
    enter("quit", "stopping");
    assert_eq!(cluster.process.wait().code(), Some(0));
    assert!(!is_alive(third));
}

#[test]
fn without_a_terminal_the_input_is_not_read() {
    let _lock = cluster_lock();
    let (mut input, mut script) = std::io::pipe().expect("a pipe");
    script.write_all(b"kill n1\n").expect("written");
    drop(script);
    let mut command = HARNESS.command();
    command.stdin(input.try_clone().expect("a descriptor"));
    let mut cluster = ClusterCommand::start_with(command, &["--servers", "1"], None);
    cluster.line_with(" leads in term ");
    signal(Signal::TERM, cluster.process.id());
    assert_eq!(cluster.process.wait().code(), Some(0));
    assert_eq!(std::io::read_to_string(&mut input).expect("text"), "kill n1\n");
}

#[test]
fn an_unknown_directory_is_refused() {
    let data = HARNESS.directory("whole_other");
    std::fs::write(data.join("notes.txt"), "mine").expect("written");
    let mut command = HARNESS.command();
    let output = command.args(["cluster", "--data"]).arg(&data).output();
    let output = output.expect("started");
    let stderr = String::from_utf8_lossy(&output.stderr).into_owned();
    assert_eq!(output.status.code(), Some(73), "{stderr}");
    assert!(stderr.contains("not empty, and without cluster.toml; expected an empty"), "{stderr}");
    assert_suggests(&stderr, &data.join("new"));
    assert_eq!(std::fs::read_dir(&data).expect("exists").count(), 1);
}

#[test]
fn the_option_port_chooses_consecutive_ports() {
    let _lock = cluster_lock();
    let bind = |port: u16| TcpListener::bind(("127.0.0.1", port));
    let is_free = |first: &u16| (*first..first + 6).all(|port| bind(port).is_ok());
    // No other test takes a port of this range.
    let first = (32_000..32_760).find(is_free).expect("six free ports");
    let arguments = ["cluster", "--servers", "2", "--port", &first.to_string()];
    let taken = bind(first + 5).expect("a free port");
    let (code, _, stderr) = run(&arguments);
    assert!(code == Some(69) && stderr.contains(&format!("port {}: ", first + 5)), "{stderr}");
    drop(taken);
    let (code, _, stderr) = run(&["cluster", "--port", "65528"]);
    assert!(code == Some(64) && stderr.contains("expected at most 65527"), "{stderr}");

    let mut cluster = ClusterCommand::start(&arguments[1..], None);
    assert_eq!(cluster.ports, [first, first + 1]);
    cluster.line_with(" leads in term ");
    assert_eq!(reply(&mut cluster.client(1), &["SET", "a", "1"]), Value::OK);
    assert!((first..first + 6).all(|port| bind(port).is_err()));
    signal(Signal::TERM, cluster.process.id());
    assert_eq!(cluster.process.wait().code(), Some(0));
}

#[test]
fn only_an_unoptimised_cluster_says_that_it_is_no_benchmark() {
    let _lock = cluster_lock();
    let cluster = ClusterCommand::start(&["--servers", "1"], None);
    let warns = cluster.introduction.contains("so it is no benchmark");
    assert_eq!(warns, !quorate_models::IS_OPTIMISED, "{}", cluster.introduction);
}
