//! Runs the `redis` and `shell-session` blocks of the manual on a cluster of three servers.
//!
//! | line | meaning |
//! |---|---|
//! | `> GET a` | a Redis command to the leader n1. `B> GET a` uses another connection. |
//! | `$ quorate status 10.0.0.2:6379` | a command that must succeed. Server N is at 10.0.0.N. |
//! | `$ curl http://10.0.0.2:8080/readyz` | a request to the HTTP port. `curl -i` also shows the head. |
//! | any other | [quotes](crate::quotation) the output of the commands above it |
//!
//! Consecutive Redis commands are sent together, as a pipeline. Their replies look as in `redis-cli`,
//! and only `...` omits one. Each block begins with an empty store, and with new connections.
//!
//! Session ids are random, so a block calls its latest session 17.

use crate::page::Page;
use crate::{HARNESS, SERVERS, quotation};
use quorate_kv::resp::{self, Value};
use quorate_server_support::{Client, Cluster, ONE_LEADER};
use quorate_support::{TIMEOUT, shell, try_wait_for, wait_for};
use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::TcpStream;

/// The commands that change nothing. They are repeated until the followers have caught up.
const OBSERVERS: [&str; 3] = ["curl ", "quorate health", "quorate status"];

/// The id that a page shows in the reply to `SESSION`, and sends with `ONCE`.
const SHOWN_SESSION: i64 = 17;

/// Returns the name of the connection and the command, if a line is a Redis command.
fn request(line: &str) -> Option<(&str, &str)> {
    line.split_once("> ").filter(|(name, _)| ["", "A", "B", "C"].contains(name))
}

fn is_output(line: &str) -> bool {
    !line.starts_with("$ ") && request(line).is_none()
}

/// Returns a reply as `redis-cli` shows it, except for the indentation.
fn shown(reply: &Value) -> String {
    let lines = |items: Vec<String>| items.join("\n");
    match reply {
        Value::Simple(text) => text.to_string(),
        Value::Text(text) => text.clone(),
        Value::Error(text) => format!("(error) {text}"),
        Value::Integer(number) => format!("(integer) {number}"),
        Value::Double(number) => format!("(double) {number}"),
        Value::Boolean(value) => format!("({value})"),
        Value::Null => "(nil)".to_owned(),
        // A report, such as that of `INFO`.
        Value::Bulk(bytes) if bytes.ends_with(b"\n") => String::from_utf8_lossy(bytes).into_owned(),
        Value::Bulk(bytes) => format!("{:?}", String::from_utf8_lossy(bytes)),
        Value::Array(items) if items.is_empty() => "(empty array)".to_owned(),
        Value::Array(items) | Value::Set(items) => {
            lines((1..).zip(items).map(|(n, item)| format!("{n}) {}", shown(item))).collect())
        }
        Value::Map(pairs) => {
            let pair = |(n, (key, value)): (u32, &(Value, Value))| {
                format!("{n}# {} => {}", shown(key), shown(value))
            };
            lines((1..).zip(pairs).map(pair).collect())
        }
    }
}

/// The clients of one block.
#[derive(Default)]
struct Clients<'a> {
    connections: BTreeMap<&'a str, Client>,
    /// The real id behind [`SHOWN_SESSION`], once the block has opened a session.
    session: Option<i64>,
}

impl Clients<'_> {
    /// Puts the real id of the session into a command.
    fn in_session(&self, command: &str) -> String {
        match self.session {
            Some(id) => command.replace(&format!("ONCE {SHOWN_SESSION} "), &format!("ONCE {id} ")),
            None => command.to_owned(),
        }
    }

    /// Receives the reply to a command, and remembers the id of a new session.
    fn receive(&mut self, name: &str, command: &str) -> Result<Value, String> {
        let client = self.connections.get_mut(name).expect("it has sent");
        match client.receive().map_err(|error| error.to_string())? {
            Value::Integer(id) if command == "SESSION" => {
                self.session = Some(id);
                Ok(Value::Integer(SHOWN_SESSION))
            }
            reply => Ok(reply),
        }
    }
}

/// The cluster, as the pages see it.
struct Servers {
    cluster: Cluster,
    /// Each address of the pages, with the real one.
    addresses: Vec<[String; 2]>,
}

impl Servers {
    fn start(name: &str, count: usize) -> Servers {
        let cluster = SERVERS.concurrent().start_with(name, count, &ONE_LEADER);
        let mut addresses = Vec::new();
        for (index, ports) in cluster.ports.iter().enumerate() {
            let http = cluster.http_port(index);
            for (usual, port) in [(6379, ports.clients), (7379, ports.peers), (8080, http)] {
                addresses
                    .push([format!("10.0.0.{}:{usual}", index + 1), format!("127.0.0.1:{port}")]);
            }
        }
        Servers { cluster, addresses }
    }

    fn localised(&self, command: &str) -> String {
        self.addresses.iter().fold(command.into(), |text, [usual, real]| text.replace(usual, real))
    }

    fn as_on_a_page(&self, output: &str) -> String {
        self.addresses.iter().fold(output.into(), |text, [usual, real]| text.replace(real, usual))
    }

    /// Lets n1 lead, with an empty store and no scripts.
    fn reset(&self) {
        if self.cluster.leader() != 0 {
            wait_for(|| self.run_command("quorate transfer 1 --at 10.0.0.1:6379"));
        }
        // A deadline needs the newest cluster version and the clocks of the peers.
        for words in [&["SET", "ready", "1", "EX", "1"][..], &["FLUSHALL"], &["SCRIPT", "FLUSH"]] {
            wait_for(|| match self.cluster.connect(0).request(words) {
                Ok(reply) if reply == Value::OK => Ok(()),
                other => Err(format!("{words:?}: {other:?}")),
            });
        }
    }

    /// Runs the commands of a block, and compares their output.
    fn check_block(&self, lines: &[&str]) -> Result<(), String> {
        self.reset();
        let mut clients = Clients::default();
        let is_pipelined = |a: &str, b: &str| request(a).is_some() && request(b).is_some();
        for exchange in lines.chunk_by(|a, b| is_output(b) || is_pipelined(a, b)) {
            let (commands, quoted) = exchange.split_at(exchange.partition_point(|x| !is_output(x)));
            let first = commands.first().ok_or("a block must begin with a command")?;
            let checked = match first.strip_prefix("$ ") {
                Some(command) => self.check_command(command, quoted),
                None => self.check_pipeline(&mut clients, commands, quoted),
            };
            checked.map_err(|why| format!("{first}: {why}"))?;
        }
        Ok(())
    }

    fn check_pipeline<'a>(
        &self,
        clients: &mut Clients<'a>,
        commands: &[&'a str],
        quoted: &[&str],
    ) -> Result<(), String> {
        let requests = Vec::from_iter(commands.iter().filter_map(|line| request(line)));
        for pipeline in requests.chunk_by(|a, b| a.0 == b.0) {
            let mut bytes = Vec::new();
            for (_, command) in pipeline {
                let words = shell::words(&self.localised(&clients.in_session(command)));
                resp::write_array(&mut bytes, words.len());
                words.iter().for_each(|word| resp::write_bulk(&mut bytes, word.as_bytes()));
            }
            let connection = clients.connections.entry(pipeline[0].0);
            let client = connection.or_insert_with(|| self.cluster.connect(0));
            client.stream.write_all(&bytes).map_err(|error| error.to_string())?;
        }

        let mut replies = String::new();
        for (name, command) in requests {
            replies += &(shown(&clients.receive(name, command)?) + "\n");
        }
        quotation::compare_whole(quoted, &self.as_on_a_page(&replies))
    }

    fn check_command(&self, command: &str, quoted: &[&str]) -> Result<(), String> {
        let check = || {
            let output = self.run_command(command)?;
            quotation::compare_part(quoted, &self.as_on_a_page(&output))
        };
        if OBSERVERS.iter().any(|observer| command.starts_with(observer)) {
            return try_wait_for(TIMEOUT, check);
        }
        check()
    }

    fn run_command(&self, command: &str) -> Result<String, String> {
        let command = self.localised(command);
        if let Some(url) = command.strip_prefix("curl -i http://") {
            return get(url).map_err(|error| error.to_string());
        }
        if let Some(url) = command.strip_prefix("curl http://") {
            let response = get(url).map_err(|error| error.to_string())?;
            let (_, body) = response.split_once("\r\n\r\n").expect("a head");
            return Ok(body.to_owned());
        }

        let arguments = command.strip_prefix("quorate ").ok_or("an unknown program")?;
        let mut program = HARNESS.command();
        program.args(shell::words(arguments)).current_dir(&self.cluster.directory);
        let output = program.output().expect("started");
        let text = String::from_utf8_lossy(&[output.stderr, output.stdout].concat()).into_owned();
        if output.status.success() { Ok(text) } else { Err(text) }
    }
}

/// Returns the whole response to a URL without its scheme.
fn get(url: &str) -> std::io::Result<String> {
    let (address, path) = url.split_once('/').expect("a path");
    assert!(address.starts_with("127.0.0.1:"), "{address} is no server of the test");
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    write!(stream, "GET /{path} HTTP/1.0\r\nAccept: */*\r\n\r\n")?;

    let mut response = String::new();
    stream.read_to_string(&mut response)?;
    Ok(response)
}

#[test]
fn a_cluster_answers_as_the_pages_show() {
    let servers = Servers::start("sessions", 3);
    let mut count = 0;
    let mut complaints = Vec::new();
    for page in Page::all() {
        for block in page.blocks() {
            if ["redis", "shell-session"].contains(&block.language) {
                let lines = Vec::from_iter(block.lines.iter().map(|line| line.trim_start()));
                let complaint = servers.check_block(&lines).err();
                complaints.extend(complaint.map(|why| format!("{}: {why}", page.name)));
                count += 1;
            }
        }
    }
    assert!(complaints.is_empty(), "{}", complaints.join("\n\n"));
    assert!(count >= 20, "only {count} blocks were found");
}

#[test]
fn other_and_missing_replies_are_found() {
    let servers = Servers::start("wrong_sessions", 1);
    let agrees = |block: &str| servers.check_block(&Vec::from_iter(block.lines())).is_ok();
    assert!(agrees("> SET a 1\n> MGET a b\nOK\n1) \"1\"\n2) (nil)"));
    assert!(agrees("A> MULTI\nOK\nB> GET a\n(nil)"));
    assert!(!agrees("> INCR a\n(integer) 2"));
    assert!(!agrees("> INCR a\n> INCR a\n(integer) 1"));
    assert!(!agrees("$ quorate snapshot missing.backup"));

    let once = "> ONCE 17 1 0 INCR a\n(integer) 1";
    assert!(agrees(&format!("> SESSION\n(integer) 17\n{once}")));
    assert!(!agrees(once), "the session of another block is unknown");
}
