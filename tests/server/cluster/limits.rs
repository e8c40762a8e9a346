//! Limits for clients, and the resources that a server uses for them.

use crate::harness::HARNESS;
use crate::observe::metrics;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use quorate_kv::resp::{self, Value};
use quorate_server_support::{Client, Cluster};
use quorate_support::{footprint, wait_for, wait_until};
use std::fs;
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::thread::{self, JoinHandle};
use std::time::Duration;

/// The resources of a process.
#[derive(Clone, Copy, Debug)]
struct Usage {
    threads: usize,
    files: usize,
    /// In KiB.
    resident: usize,
}

fn count(directory: String) -> usize {
    fs::read_dir(directory).map_or(0, Iterator::count)
}

fn usage(cluster: &Cluster) -> Usage {
    let pid = cluster.pid(0);
    let resident = footprint::memory(pid).expect("a running server");
    Usage {
        threads: count(format!("/proc/{pid}/task")),
        files: count(format!("/proc/{pid}/fd")),
        resident: usize::try_from(resident >> 10).expect("a small number"),
    }
}

/// Returns the resources of a server with exactly one client. The server accepts a connection later
/// than its client sees it, and also closes it later.
fn usage_for_one_client(cluster: &Cluster) -> Usage {
    let http = cluster.http_port(0);
    wait_until("only one client is connected", || connected(http) == 1.0);
    usage(cluster)
}

/// Returns the number of clients of a server.
fn connected(http: u16) -> f64 {
    metrics(http).value("quorate_client_connections", "", &[])
}

/// Waits until a server uses no more resources than before. The allocator may keep some memory.
fn wait_until_nothing_is_left(cluster: &Cluster, before: Usage, kept: usize) {
    wait_for(|| {
        let now = usage(cluster);
        let is_less = now.threads <= before.threads && now.files <= before.files;
        let is_as_before = is_less && now.resident <= before.resident + kept;
        let left = || format!("resources: {now:?}; expected {before:?} and up to {kept} KiB");
        if is_as_before { Ok(()) } else { Err(left()) }
    });
}

fn error(client: &mut Client, words: &[&str]) -> String {
    match client.request(words).expect("a reply") {
        Value::Error(why) => why.into_owned(),
        other => panic!("{other:?}"),
    }
}

#[test]
fn clients_over_the_limit_are_refused() {
    let cluster = HARNESS.start_with("max_clients", 1, &["--max-clients", "5"]);
    let http = cluster.http_port(0);
    let refused = || metrics(http).value("quorate_clients_refused", "_total", &[]);
    let before = refused();
    let mut clients: Vec<Client> = Vec::new();
    wait_until("five clients are connected", || {
        let mut client = cluster.connect(0);
        let is_in =
            client.request(&["PING"]).is_ok_and(|reply| reply == Value::Simple("PONG".into()));
        clients.extend(is_in.then_some(client));
        clients.len() == 5
    });
    let mut sixth = cluster.connect(0);
    let reply = sixth.receive().expect("a reason");
    assert_eq!(reply, Value::Error("ERR max number of clients reached".into()));
    assert!(sixth.is_closed(), "the connection is open");
    assert!(refused() > before);
    for client in &mut clients {
        assert_eq!(client.request(&["SET", "a", "1"]).expect("a reply"), Value::OK);
    }
    drop(clients.pop());
    wait_until("the server accepts a new client", || {
        cluster
            .connect(0)
            .request(&["PING"])
            .is_ok_and(|reply| reply == Value::Simple("PONG".into()))
    });
}

#[test]
fn long_keys_and_values_are_refused() {
    let limits = ["--max-key-bytes", "10", "--max-value-bytes", "20"];
    let cluster = HARNESS.start_with("sizes", 3, &limits);
    let (key, value) = ("k".repeat(10), "v".repeat(20));
    let (long_key, long_value) = (format!("{key}k"), format!("{value}v"));
    for index in 0..3 {
        let mut client = cluster.connect(index);
        assert_eq!(client.request(&["SET", &key, &value]).expect("a reply"), Value::OK);
        let expected = "ERR a key of 11 bytes is over the limit of 10 bytes";
        for words in [
            &["GET", &long_key][..],
            &["SET", &long_key, "v"],
            &["MSET", "a", "1", &long_key, "2"],
            &["MGET", "a", &long_key],
            &["DEL", &key, &long_key],
            &["INCR", &long_key],
        ] {
            assert_eq!(error(&mut client, words), expected, "{words:?}");
        }
        let expected = "ERR a value of 21 bytes is over the limit of 20 bytes";
        for words in [&["SET", &key, &long_value][..], &["MSET", "a", "1", &key, &long_value]] {
            assert_eq!(error(&mut client, words), expected, "{words:?}");
        }
        let expected = "ERR string exceeds maximum allowed size of 20 bytes";
        assert_eq!(error(&mut client, &["APPEND", &key, "v"]), expected);
        // The refused commands have had no effect.
        assert_eq!(client.request(&["GET", &key]).expect("a reply"), Value::bulk(value.as_str()));
        assert_eq!(client.request(&["EXISTS", "a"]).expect("a reply"), Value::Integer(0));
        let value = client.request(&["CONFIG", "GET", "max-key-bytes"]).expect("a reply");
        assert_eq!(value, Value::Array(vec![Value::bulk("max-key-bytes"), Value::bulk("10")]));
    }
}

/// All commands of a pipeline arrive at once. The server executes some at a time.
#[test]
fn long_pipelines_are_answered_in_order() {
    const MANY: i64 = 1_000;
    let limits = ["--max-pipeline", "7", "--max-output-bytes", "1K"];
    let cluster = HARNESS.start_with("pipelines", 1, &limits);
    let mut client = cluster.connect(0);
    let mut writer = client.stream.try_clone().expect("an open connection");
    let writing = thread::spawn(move || {
        let commands = b"INCR a\r\nGET a\r\n".repeat(MANY as usize);
        writer.write_all(&commands).expect("written");
    });
    for number in 1..=MANY {
        assert_eq!(client.receive().expect("a reply"), Value::Integer(number));
        assert_eq!(client.receive().expect("a reply"), Value::bulk(number.to_string()));
    }
    writing.join().expect("no panic");
}

/// More replies of 7 bytes than two connections can hold, with 64 MiB of socket buffers each.
const MAX_UNREAD_REPLIES: u64 = 20_000_000;

/// Returns the number of commands that the server has processed for all clients.
fn commands_processed(client: &mut Client) -> u64 {
    let reply = client.request(&["INFO", "stats"]).expect("a reply");
    let Value::Bulk(text) = reply else { panic!("{reply:?}") };
    let text = String::from_utf8_lossy(&text);
    let count = text.lines().find_map(|line| line.strip_prefix("total_commands_processed:"));
    count.and_then(|count| count.parse().ok()).expect("a number")
}

/// The clients send endless pipelines and never read. Other clients must not notice, and the server
/// must close the connections.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "counts threads and files in /proc")]
fn clients_that_never_read_are_disconnected() {
    let options =
        ["--output-timeout", "2s", "--max-output-bytes", "64K", "--max-input-bytes", "4M"];
    let cluster = HARNESS.start_with("never_read", 1, &options);
    let http = cluster.http_port(0);
    let mut good = cluster.connect(0);
    let value = "v".repeat(50_000);
    assert_eq!(good.request(&["SET", "large", &value]).expect("a reply"), Value::OK);
    let before = usage_for_one_client(&cluster);
    let flood = |commands: Vec<u8>| {
        let mut stream =
            TcpStream::connect(("127.0.0.1", cluster.ports[0].clients)).expect("connected");
        // The thread ends when the server closes the connection.
        thread::spawn(move || while stream.write_all(&commands).is_ok() {})
    };
    let lines = ["GET large\r\n", "PING\r\n", "ECHO a\r\n", "READONLY\r\nGET large\r\n"];
    let clients: Vec<_> = lines.iter().map(|line| flood(line.repeat(100).into_bytes())).collect();

    // The timeout begins when the socket buffers are full, which takes about a million small
    // replies. So the test limits the number of commands, and only the time without any.
    let timed_out = || metrics(http).value("quorate_clients_timed_out", "_total", &[]);
    let mut own_commands = 0;
    let mut answered = 0;
    let mut are_disconnected = false;
    while !are_disconnected {
        let previous = answered;
        wait_until("the server answers or disconnects the clients", || {
            assert_eq!(good.request(&["SET", "a", "1"]).expect("a reply"), Value::OK);
            let resident = usage(&cluster).resident;
            assert!(resident < before.resident + 32 * 1024, "{resident} KiB, after {before:?}");

            // The count includes this client's SET and INFO, though perhaps not yet the last ones.
            own_commands += 2;
            answered = commands_processed(&mut good).saturating_sub(own_commands);
            are_disconnected = timed_out() == clients.len() as f64;
            are_disconnected || answered > previous
        });
        assert!(answered < MAX_UNREAD_REPLIES, "the server answers without end");
        thread::sleep(Duration::from_millis(5));
    }

    wait_until("the connections are closed", || clients.iter().all(JoinHandle::is_finished));
    cluster.wait_for_line(0, "disconnected clients that read nothing for 2s");
    wait_until_nothing_is_left(&cluster, before, 16 * 1024);
}

/// Raises the limit of open files if possible, and returns it.
fn open_files(wanted: u64) -> u64 {
    let (now, most) = getrlimit(Resource::RLIMIT_NOFILE).expect("a limit");
    let raised = now.max(wanted.min(most));
    setrlimit(Resource::RLIMIT_NOFILE, raised, most).expect("a permitted limit");
    raised
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "counts threads and files in /proc")]
fn idle_clients_need_little_memory_and_no_threads() {
    // Concurrent tests need files too.
    let count = usize::try_from(open_files(3_000) - 500).expect("a small number").min(2_000);
    assert!(count >= 500, "this process may open {count} files more; try ulimit -n 3000");
    let cluster = HARNESS.start("idle", 1);
    let http = cluster.http_port(0);
    let mut good = cluster.connect(0);
    let before = usage_for_one_client(&cluster);
    let mut idle: Vec<Client> = Vec::new();
    for number in 0..count {
        let mut client = cluster.connect(0);
        if number % 2 == 0 {
            assert_eq!(client.request(&["PING"]).expect("a reply"), Value::Simple("PONG".into()));
            // An incomplete command follows.
            client.stream.write_all(b"*2\r\n$3\r\nGET\r\n$100\r\nk").expect("an open connection");
        }
        idle.push(client);
    }
    wait_until("all clients are connected", || connected(http) == 1.0 + count as f64);
    // A request for the metrics has a thread for a moment.
    wait_until("no idle client has a thread", || usage(&cluster).threads <= before.threads);
    let during = usage(&cluster);
    let each = during.resident.saturating_sub(before.resident) * 1024 / count;
    println!("{count} idle clients, {each} bytes each; {before:?}, {during:?}");
    assert!(each < 16 * 1024, "{each} bytes for each idle client");
    assert_eq!(good.request(&["SET", "a", "1"]).expect("a reply"), Value::OK);
    drop(idle);
    wait_until("all clients are disconnected", || connected(http) == 1.0);
    wait_until_nothing_is_left(&cluster, before, 16 * 1024);
    assert_eq!(good.request(&["GET", "a"]).expect("a reply"), Value::bulk("1"));
}

#[test]
fn invalid_commands_keep_the_connection_open() {
    let cluster = HARNESS.start("wrong_commands", 3);
    for index in 0..3 {
        let mut client = cluster.connect(index);
        assert_eq!(client.request(&["SET", "text", "abc"]).expect("a reply"), Value::OK);
        for (words, expected) in [
            (&["NOSUCH", "a"][..], "ERR unknown command 'NOSUCH', with args beginning with: 'a' "),
            (
                &["LPUSH", "k", "v"],
                "ERR unknown command 'LPUSH', with args beginning with: 'k' 'v' ",
            ),
            (&[""], "ERR unknown command '', with args beginning with: "),
            (&["GET"], "ERR wrong number of arguments for 'get' command"),
            (&["SET", "k"], "ERR wrong number of arguments for 'set' command"),
            (&["MSET", "a", "1", "b"], "ERR wrong number of arguments for 'mset' command"),
            (&["INCR", "text"], "ERR value is not an integer or out of range"),
            (&["INCRBY", "n", "1.5"], "ERR value is not an integer or out of range"),
            (&["SET", "k", "v", "NX", "XX"], "ERR syntax error"),
            (&["SELECT", "1"], "ERR DB index is out of range"),
            (&["CONFIG", "NOSUCH"], "ERR unknown subcommand 'NOSUCH'. Try CONFIG HELP."),
            (&["HELLO", "9"], "NOPROTO unsupported protocol version"),
        ] {
            assert_eq!(error(&mut client, words), expected, "{words:?}");
        }
        let name = "x".repeat(1 << 20);
        assert!(
            error(&mut client, &[&name, &name]).len() < 400,
            "the error repeats the whole command"
        );
        assert_eq!(client.request(&["GET", "text"]).expect("a reply"), Value::bulk("abc"));
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "counts threads and files in /proc")]
fn random_bytes_leak_no_resources() {
    let cluster = HARNESS.start("any_bytes", 1);
    let mut good = cluster.connect(0);
    assert_eq!(good.request(&["SET", "a", "1"]).expect("a reply"), Value::OK);
    let before = usage_for_one_client(&cluster);
    let mut random = fastrand::Rng::with_seed(5);
    let parts: [&[u8]; 8] = [
        b"*3\r\n",
        b"$3\r\n",
        b"GET",
        b"\r\n",
        b"*-1\r\n",
        b"$99999999\r\n",
        b"\"",
        b"*1000000\r\n",
    ];
    for number in 0..500 {
        let mut bytes = Vec::new();
        for _ in 0..random.usize(1..30) {
            let length = random.usize(..40);
            match random.bool() {
                true => bytes.extend_from_slice(parts[random.usize(..parts.len())]),
                false => bytes.extend((0..length).map(|_| random.u8(..))),
            }
        }
        let mut stream =
            TcpStream::connect(("127.0.0.1", cluster.ports[0].clients)).expect("connected");
        stream.set_read_timeout(Some(Duration::from_millis(1))).expect("set");
        let _ = stream.write_all(&bytes);
        if let Err(error) = stream.read_to_end(&mut Vec::new()) {
            let kind = error.kind();
            let is_good = matches!(kind, ErrorKind::WouldBlock | ErrorKind::ConnectionReset);
            assert!(is_good, "{number}: {error}");
        }
    }
    // A client announces a large command but sends only a part.
    let mut claims = cluster.connect(0);
    let mut out = Vec::new();
    resp::write_array(&mut out, 1_000_000);
    out.extend_from_slice(b"$4000000\r\nx");
    claims.stream.write_all(&out).expect("an open connection");
    assert_eq!(good.request(&["GET", "a"]).expect("a reply"), Value::bulk("1"));
    drop(claims);
    wait_until_nothing_is_left(&cluster, before, 8 * 1024);
}
