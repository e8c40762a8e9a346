//! Reads the orders that a user types while `quorate cluster` runs, such as `kill n1`.
//!
//! It reads only in the foreground of a terminal. A script that starts the command keeps its own
//! standard input, and a background job is not stopped for reading.

use nix::sys::signal::{SigSet, Signal};
use nix::unistd::{getpgrp, tcgetpgrp};
use std::io::{self, IsTerminal};
use std::sync::mpsc::{Receiver, Sender, TryRecvError, channel};
use std::thread;
use std::time::Duration;

/// How often a background job looks whether it is in the foreground again.
const POLL: Duration = Duration::from_millis(200);

/// The first orders that a user needs.
pub(super) const USAGE: &str = "type kill n1 to crash a server, start n1 to restart it, or help";

/// The answer to a line that is no order.
const HELP: &str = "\
type one of these orders; for commands like SET, use redis-cli
  kill n1, kill leader  crashes a server
  stop n1, stop leader  shuts a server down gracefully
  start n1              restarts a server
  quit                  stops all servers, like Ctrl-C";

/// One line of the user. Servers are numbered from 1.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Order {
    Halt(usize, Halt),
    HaltLeader(Halt),
    Start(usize),
    Quit,
}

/// How an order ends the process of a server.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Halt {
    Crash,
    Graceful,
}

impl Order {
    /// Parses a line for a cluster of this size. The error says what is expected.
    pub(super) fn parse(line: &str, servers: usize) -> Result<Order, String> {
        let line = line.to_lowercase();
        let server = |word: &str| {
            let number = word.strip_prefix('n').unwrap_or(word).parse().ok();
            let known = number.filter(|number| (1..=servers).contains(number));
            known.ok_or_else(|| format!("server: {word:?}; expected n1 to n{servers}"))
        };
        match line.split_whitespace().collect::<Vec<_>>()[..] {
            ["kill", "leader"] => Ok(Order::HaltLeader(Halt::Crash)),
            ["stop", "leader"] => Ok(Order::HaltLeader(Halt::Graceful)),
            ["quit" | "exit" | "stop"] | ["stop", "all"] => Ok(Order::Quit),
            ["kill", word] => Ok(Order::Halt(server(word)?, Halt::Crash)),
            ["stop", word] => Ok(Order::Halt(server(word)?, Halt::Graceful)),
            ["start", word] => server(word).map(Order::Start),
            _ => Err(HELP.to_owned()),
        }
    }
}

/// The lines of the terminal.
pub(super) struct Console {
    /// There is none without a terminal, or after the end of its input.
    lines: Option<Receiver<String>>,
}

impl Console {
    /// Begins to read, if standard input is a terminal.
    pub(super) fn open() -> Console {
        if !io::stdin().is_terminal() {
            return Console { lines: None };
        }
        let (sender, lines) = channel();
        let thread = thread::Builder::new().name("console".into()).spawn(move || read(&sender));
        Console { lines: thread.is_ok().then_some(lines) }
    }

    /// Returns whether a user can type orders now.
    pub(super) fn is_attended(&self) -> bool {
        self.lines.is_some() && is_in_foreground()
    }

    /// Returns the next line that has been typed.
    pub(super) fn take(&mut self) -> Option<String> {
        let line = self.lines.as_ref()?.try_recv();
        if line == Err(TryRecvError::Disconnected) {
            self.lines = None;
        }
        line.ok()
    }
}

fn is_in_foreground() -> bool {
    tcgetpgrp(io::stdin()) == Ok(getpgrp())
}

fn read(lines: &Sender<String>) {
    // If the job moves to the background during a read, that read then fails instead of stopping it.
    let _ = SigSet::from(Signal::SIGTTIN).thread_block();
    loop {
        let mut line = String::new();
        let length = if is_in_foreground() { io::stdin().read_line(&mut line).ok() } else { None };
        match length {
            None => thread::sleep(POLL),
            Some(0) => return,
            Some(_) if line.trim().is_empty() => {}
            // The receiver lasts as long as the process.
            Some(_) => drop(lines.send(line)),
        }
    }
}

#[test]
fn a_server_is_named_with_or_without_its_letter() {
    let parse = |line| Order::parse(line, 3);
    assert_eq!(parse(" Kill N3\r\n"), Ok(Order::Halt(3, Halt::Crash)));
    assert_eq!(parse("start 1"), Ok(Order::Start(1)));
    assert_eq!(parse("kill n4"), Err(r#"server: "n4"; expected n1 to n3"#.into()));
    for wrong in ["kill", "start n1 n2", "set a 1", "help"] {
        assert_eq!(parse(wrong), Err(HELP.to_owned()), "{wrong}");
    }
}

#[test]
fn stop_ends_one_server_or_all() {
    let parse = |line| Order::parse(line, 3);
    assert_eq!(parse("stop n2"), Ok(Order::Halt(2, Halt::Graceful)));
    assert_eq!(parse("stop leader"), Ok(Order::HaltLeader(Halt::Graceful)));
    assert!(parse("stop n4").is_err());
    for line in ["quit", "EXIT", "stop", "stop all"] {
        assert_eq!(parse(line), Ok(Order::Quit), "{line}");
    }
}
