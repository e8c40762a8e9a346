//! Writes a run as a Mermaid `sequenceDiagram`.
//!
//! A message is an arrow at the step that delivers or loses it. All other actions are notes.

use super::step::Step;
use crate::cli::report::diagram::{label, names_new_term};
use crate::cli::shell::escape;
use quorate_cluster::{Action, Server};
use quorate_core::{Index, Role, Term};
use quorate_specification::Violation;
use std::fmt::Write;

/// The number of characters after which a text continues on a new line.
const WIDTH: usize = 60;

/// The background of a violation. It suits light and dark themes.
const RED: &str = "rgba(220, 40, 40, 0.25)";

/// A diagram without its end.
pub(super) struct Mermaid {
    name: String,
    out: String,
    /// The first and the last server, as a note that spans all of them names them.
    everyone: String,
    /// The servers after the last step.
    known: Vec<Summary>,
}

/// The parts of a server whose changes the diagram shows.
struct Summary {
    role: &'static str,
    term: Term,
    commit: Index,
}

impl Summary {
    const fn of(Server { state, .. }: &Server) -> Summary {
        let role = match state.role {
            Role::Follower(_) => "follower",
            Role::Candidate(_) => "candidate",
            Role::Leader(_) => "leader",
        };
        Summary { role, term: state.current_term, commit: state.commit_index }
    }
}

impl Mermaid {
    pub(super) fn new(name: &str) -> Mermaid {
        let out = "sequenceDiagram\n".to_owned();
        Mermaid { name: name.to_owned(), out, everyone: String::new(), known: Vec::new() }
    }

    /// Adds a step. Returns the length of the diagram.
    pub(super) fn add(&mut self, step: &Step<'_>) -> usize {
        match step.action {
            _ if self.known.is_empty() => self.begin(step),
            None => {
                self.note_all("The recordings have a gap.");
                self.describe_servers(step);
            }
            Some(action) => {
                step.note.into_iter().for_each(|note| self.note_all(note));
                self.action(step.number, action);
                self.changes(action, step);
            }
        }
        self.known = step.servers.iter().map(|server| Summary::of(server)).collect();
        step.violated.iter().for_each(|(property, why)| self.violation(property, why));
        self.out.len()
    }

    /// Returns the diagram, with a last violation that no step has shown.
    pub(super) fn end(mut self, violation: Option<&Violation>) -> String {
        violation.into_iter().for_each(|found| self.violation(found.property, &found.why));
        self.out
    }

    fn begin(&mut self, step: &Step<'_>) {
        for server in step.servers {
            let _ = writeln!(self.out, "    participant {}", server.state.id);
        }
        self.everyone = match step.servers {
            [first, .., last] => format!("{},{}", first.state.id, last.state.id),
            only => only.iter().map(|server| server.state.id.to_string()).collect(),
        };
        let name = &self.name;
        self.note_all(&match step.number {
            0 => name.clone(),
            number => format!("{name}, after step {number}"),
        });
        self.describe_servers(step);
    }

    /// Describes the servers that are not new.
    fn describe_servers(&mut self, step: &Step<'_>) {
        for server in step.servers.iter().filter(|server| server.state.current_term.0 > 0) {
            let Summary { role, term, commit } = Summary::of(server);
            let last = server.state.log.last_position();
            let text = format!("{role} of term {term}, last entry {last}, commit index {commit}");
            self.line(&format!("Note over {}", server.state.id), &text);
        }
    }

    fn action(&mut self, number: u64, action: &Action) {
        let place = match action {
            Action::Deliver(it) | Action::Duplicate(it) => format!("{}->>{}", it.from, it.to),
            Action::Drop(it) => format!("{}-x{}", it.from, it.to),
            Action::Cut { from, to } => format!("Note over {},{}", from.min(to), from.max(to)),
            Action::Heal => format!("Note over {}", self.everyone),
            Action::ElectionTimeout(server)
            | Action::HeartbeatTimeout(server)
            | Action::Wipe(server)
            | Action::Sync { server, .. }
            | Action::Crash { server, .. }
            | Action::Propose { server, .. }
            | Action::Read { server, .. }
            | Action::Change { server, .. }
            | Action::Transfer { server, .. }
            | Action::Compact { server, .. } => format!("Note over {server}"),
        };
        let term = match action {
            Action::Deliver(it) | Action::Duplicate(it) | Action::Drop(it) => {
                format!(" (term {})", it.term)
            }
            _ => String::new(),
        };
        self.line(&place, &format!("{number}. {}{term}", label(action)));
    }

    /// Notes new roles, terms and commit indices.
    fn changes(&mut self, action: &Action, step: &Step<'_>) {
        for (server, before) in step.servers.iter().zip(std::mem::take(&mut self.known)) {
            let Summary { role, term, commit } = Summary::of(server);
            let place = format!("Note over {}", server.state.id);
            if role != before.role || (term != before.term && names_new_term(action, role)) {
                self.line(&place, &format!("{role} of term {term}"));
            }
            if commit > before.commit {
                self.line(&place, &format!("commit index {commit}"));
            }
        }
    }

    fn violation(&mut self, property: &str, why: &str) {
        let _ = writeln!(self.out, "    rect {RED}");
        self.note_all(&format!("violates {property}: {why}"));
        self.out.push_str("    end\n");
    }

    fn note_all(&mut self, text: &str) {
        self.line(&format!("Note over {}", self.everyone), text);
    }

    fn line(&mut self, statement: &str, text: &str) {
        let _ = writeln!(self.out, "    {statement}: {}", inert(text));
    }
}

/// Wraps a text, and replaces each character that could be syntax, HTML, Markdown or a formula by
/// its entity code.
fn inert(text: &str) -> String {
    let (mut out, mut column) = (String::new(), 0);
    for word in escape::line(text).split_whitespace() {
        let length = word.chars().count();
        if column > 0 {
            let fits = column + 1 + length <= WIDTH;
            out.push_str(if fits { " " } else { "<br/>" });
            column = if fits { column + 1 } else { 0 };
        }
        for character in word.chars() {
            if character.is_alphanumeric() || ".,=@()[]{}+-_'/!?".contains(character) {
                out.push(character);
            } else {
                let _ = write!(out, "#{};", u32::from(character));
            }
        }
        column += length;
    }
    // A statement needs a text.
    if out.is_empty() { "#32;".to_owned() } else { out }
}
