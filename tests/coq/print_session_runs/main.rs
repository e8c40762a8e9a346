//! Prints random runs of the real `Sessions` as `SessionRuns.v`, which compiles only if the model
//! in `Sessions.v` gives the same replies.
//!
//! The limits are small, so that sessions and replies are often evicted. The real sessions are also
//! restored from snapshots. The model has none, so they must change no reply.

mod mixer;

use mixer::Mixer;
use quorate_core::Index;
use quorate_peers::sessions::{RequestId, SessionCommand, SessionReply, Sessions};
use quorate_runtime::StateMachine;
use std::io;
use std::sync::Arc;

const RUNS: u64 = 40;
const STEPS: u64 = 100;

/// The mean number of steps between two snapshots.
const STEPS_PER_SNAPSHOT: u8 = 10;

/// The numbers of commands rise this slowly, so that many commands are copies.
const STEPS_PER_NUMBER: u64 = 10;

/// The first number in every other run. Such a run crosses a page of 64 kept replies.
const NEAR_PAGE_END: u64 = 56;

/// The limit that the log sets, in bytes. Five replies fit only if at most two of them are long.
const REPLY_LIMIT: u64 = 607;

/// A command for the real sessions, and the same one in Coq.
struct Command {
    real: SessionCommand<u64>,
    printed: String,
}

impl Command {
    fn new(real: SessionCommand<u64>, printed: &str) -> Command {
        Command { real, printed: printed.to_owned() }
    }
}

/// The clients of one run.
struct Clients {
    random: fastrand::Rng,
    max_sessions: usize,
    first_number: u64,
    /// The real id of each session, at the position of its id in the model. No session has id 0.
    ids: Vec<u64>,
}

impl Clients {
    fn next_command(&mut self, index: u64) -> Command {
        // A run begins with a registration.
        let choices = if index == 1 { 4 } else { 50 };
        match self.random.u8(..choices) {
            0..2 => Command::new(SessionCommand::Register, "Register"),
            2..4 => Command::new(SessionCommand::RegisterClient, "Register"),
            4 => Command::new(SessionCommand::with_secret([index; 2], 0), "SetSecret"),
            5 => Command::new(SessionCommand::with_reply_limit(None, 0), "LimitReplies None"),
            6 => Command::new(
                SessionCommand::with_reply_limit(Some(REPLY_LIMIT), 0),
                &format!("LimitReplies (Some (n {REPLY_LIMIT}))"),
            ),
            7 => Command::new(SessionCommand::Always(1), "Always 1"),
            _ => self.command_in_session(index),
        }
    }

    fn command_in_session(&mut self, index: u64) -> Command {
        // There is one more candidate than the table holds, so some sessions are unknown.
        let oldest = self.ids.len().saturating_sub(self.max_sessions + 1);
        let session = self.random.usize(oldest..self.ids.len());

        let base = self.first_number + index / STEPS_PER_NUMBER;
        let number = base + self.random.u64(1..8);
        let confirmed = base + self.random.u64(..2);
        // Most commands confirm nothing, so that the kept replies reach their limits.
        let received = if self.random.u8(..4) == 0 { confirmed } else { 0 };
        let value = self.random.u64(..3);

        let id = RequestId { session: self.ids[session], number, received };
        let printed = format!("once {session} {number} {received} {value}");
        Command { real: SessionCommand::Once(id, value), printed }
    }

    /// Takes note of a reply, and returns it in Coq.
    fn receive(&mut self, reply: SessionReply<u64>) -> String {
        match reply {
            SessionReply::Reply(value) => format!("Reply {value}"),
            SessionReply::Registered(id) => format!("Registered {}", self.id_in_model(id)),
            SessionReply::UnknownSession => "UnknownSession".into(),
            SessionReply::Outdated => "Outdated".into(),
        }
    }

    /// Numbers the real ids by their first use. So an id that repeats differs from the model's.
    fn id_in_model(&mut self, id: u64) -> usize {
        if let Some(position) = self.ids.iter().position(|known| *known == id) {
            return position;
        }
        self.ids.push(id);
        self.ids.len() - 1
    }
}

/// Runs the real sessions, and returns the goal that the model agrees with them.
fn run(seed: u64) -> io::Result<String> {
    let mut random = fastrand::Rng::with_seed(seed);
    let max_sessions = random.usize(1..5);
    let max_replies = random.usize(1..6);
    let max_bytes = random.u64(2..20);
    let mut sessions = Sessions::with_limit(Mixer::default(), max_sessions)
        .with_reply_limits(max_replies, max_bytes);
    let first_number = if seed.is_multiple_of(2) { 0 } else { NEAR_PAGE_END };
    let mut clients = Clients { random, max_sessions, first_number, ids: vec![0] };

    let mut goal = format!("Goal agrees {max_sessions} {max_replies} {max_bytes}\n");
    for index in 1..=STEPS {
        let command = clients.next_command(index);
        let reply = sessions.apply(Index(index), &Arc::new(command.real));
        goal += &format!("(Step ({}) ({})\n", command.printed, clients.receive(reply));
        if clients.random.u8(..STEPS_PER_SNAPSHOT) == 0 {
            restore_from_snapshot(&mut sessions)?;
        }
    }

    let parentheses = ")".repeat(STEPS as usize);
    Ok(format!("{goal}Done{parentheses}.\nProof. compare_replies. Qed.\n"))
}

fn restore_from_snapshot(sessions: &mut Sessions<Mixer>) -> io::Result<()> {
    let mut write = sessions.freeze().ok_or(io::ErrorKind::Unsupported)?;
    let mut snapshot = Vec::new();
    write(&mut snapshot)?;
    sessions.replace(Sessions::read(&mut &snapshot[..])?);
    Ok(())
}

fn main() -> io::Result<()> {
    println!("{}", include_str!("Prelude.v"));
    for seed in 0..RUNS {
        println!("{}", run(seed)?);
    }
    Ok(())
}
