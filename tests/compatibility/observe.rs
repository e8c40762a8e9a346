//! Sends the request of a list to today's code: a command line, Redis commands or an HTTP request.

use crate::HARNESS;
use crate::facts::{self, Facts};
use crate::release::Release;
use quorate_support::TIMEOUT;
use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::Path;

/// The result of a command.
pub(crate) struct Run {
    pub(crate) code: i32,
    pub(crate) stdout: String,
    pub(crate) stderr: String,
}

impl Run {
    /// Runs `quorate` with the words of a line. It finds no solvers.
    pub(crate) fn of(directory: &Path, line: &str) -> Run {
        let mut command = HARNESS.command();
        command.args(line.split_whitespace()).current_dir(directory).env("PATH", "/nonexistent");
        let output = command.output().expect("the command starts");
        let text = |bytes| String::from_utf8(bytes).expect("UTF-8");
        let code = output.status.code().expect("no signal ends the command");
        Run { code, stdout: text(output.stdout), stderr: text(output.stderr) }
    }

    /// Like [`Run::of`], for a command that must succeed. Returns its output.
    #[track_caller]
    pub(crate) fn output_of(directory: &Path, line: &str) -> String {
        let Run { code, stdout, stderr } = Run::of(directory, line);
        assert_eq!(code, 0, "quorate {line}\n{stdout}{stderr}");
        stdout
    }
}

/// Runs a command, and describes its exit code and its output.
pub(crate) fn command(directory: &Path, line: &str) -> Facts {
    let Run { code, stdout, stderr } = Run::of(directory, line);
    // The test runner shows this only if the test fails.
    eprint!("$ {line}\n{stderr}");
    let mut facts = facts::of_output(&stdout);
    facts.insert(format!("exit {code}"));
    facts
}

/// Runs the commands of a list on a copy of the stored files of each release that has it.
#[track_caller]
pub(crate) fn commands_must_hold(list: &str) {
    for release in Release::with(list) {
        let files = release.unpack(HARNESS.directory(&release.scratch(list)));
        release.list(list).must_hold(|section| command(&files, &section.request));
    }
}

/// Sends bytes to a port, and returns all that arrive until the server closes the connection.
fn exchange(port: u16, request: &[u8]) -> Vec<u8> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).expect("the server listens");
    stream.set_read_timeout(Some(TIMEOUT)).expect("a timeout");
    stream.write_all(request).expect("the server reads");
    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).expect("the server answers, and closes the connection");
    answer
}

/// Sends `COMMAND; COMMAND` as inline commands on a new connection, and returns the replies.
pub(crate) fn replies(port: u16, commands: &str) -> Vec<u8> {
    let request = format!("{commands}; QUIT\r\n").replace("; ", "\r\n");
    let replies = exchange(port, request.as_bytes());
    replies.strip_suffix(b"+OK\r\n").expect("the reply to QUIT").to_vec()
}

/// Like [`replies`], but describes them.
pub(crate) fn redis(port: u16, commands: &str) -> Facts {
    facts::of_replies(&replies(port, commands))
}

/// Sends `METHOD PATH [FILE] [Accept:TYPE]`, with the file as its body, and describes the response.
pub(crate) fn http(port: u16, directory: &Path, request: &str) -> Facts {
    let (request, accept) = match request.split_once(" Accept:") {
        Some((request, media_type)) => (request, format!("Accept: {media_type}\r\n")),
        None => (request, String::new()),
    };
    let words: Vec<&str> = request.split(' ').collect();
    let read = |file: &&str| fs::read_to_string(directory.join(file)).expect(file);
    let body = words.get(2).map(read).unwrap_or_default();
    let (method, path, length) = (words[0], words[1], body.len());
    let fields = format!("Host: 127.0.0.1\r\n{accept}Content-Length: {length}\r\n");
    let request = format!("{method} {path} HTTP/1.0\r\n{fields}\r\n{body}");
    let response = String::from_utf8(exchange(port, request.as_bytes())).expect("UTF-8");
    let (head, body) = response.split_once("\r\n\r\n").expect("a head and a body");
    let head = head.to_lowercase();
    let status = head.split(' ').nth(1).expect("a status code");
    let media_type = head.split_once("content-type: ").expect("a media type").1;
    let media_type = media_type.split([';', '\r']).next().unwrap_or_default();
    let mut facts = match media_type {
        "application/json" => facts::of_json(&serde_json::from_str(body).expect("JSON")),
        _ if path == "/metrics" => facts::of_metrics(body),
        _ => Facts::new(),
    };
    facts.extend([format!("status {status}"), format!("type {media_type}")]);
    facts
}
