//! Explains in plain words why TLC rejects a run of the core.
//!
//! TLC prints a trace of `TraceRaft.tla` in which each state has only the variables that changed.
//! The last `step` in it is the input, and the last `events` begin with the rejected event.

use std::collections::BTreeMap;
use std::fmt;

/// What each event of `TraceRaft.tla` says. Braces stand for its fields.
pub(super) const SENTENCES: [(&str, &str); 20] = [
    ("BumpTerm", "n{server} enters term {term}"),
    ("BecomeCandidate", "n{server} becomes a candidate in term {term}"),
    ("GrantVote", "n{server} votes for n{candidate} in term {term}"),
    ("BecomeLeader", "n{server} becomes leader of term {term}"),
    ("LeaderAppend", "the leader of term {term} appends the command {entry}"),
    ("ChangeConfiguration", "the leader of term {term} appends the configuration {entry}"),
    ("Replicate", "n{server} stores the log of term {term} after index {previous} up to {last}"),
    ("Commit", "the leader of term {term} commits index {index}"),
    ("Disk", "the disk of n{server} has term {term}, vote {vote}, {snapshot} and then {entries}"),
    ("Apply", "n{server} applies {entry} at index {index}"),
    ("Restore", "n{server} restores the snapshot {snapshot}"),
    ("RequestVote", "n{server} asks for votes in term {term}, with the last index {lastIndex}"),
    ("VoteGranted", "n{server} sends its vote of term {term} to n{to}"),
    ("AppendEntries", "n{server} sends entries after {previous} and the commit index {commit}"),
    ("InstallSnapshot", "n{server} sends the snapshot {snapshot} in term {term}"),
    ("AppendReply", "n{server} acknowledges index {index} and round {round} of term {term}"),
    ("Read", "n{server} receives the read r{id} in term {term}"),
    ("Readable", "n{server} answers the read r{id} at index {index}"),
    ("Written", "n{server} answers that the write r{id} has index {index}"),
    (PANIC, "the core panics: {why}"),
];

/// The event that is never allowed.
pub(super) const PANIC: &str = "Panic";

/// A step of the core that the specification does not allow.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Rejection {
    /// The name of the run, such as that of its scenario.
    run: String,
    /// The number of the step in that run, from 1.
    step: usize,
    /// The input of the core, as a line of a scenario.
    pub(super) input: String,
    /// The name of the event.
    pub(super) event: String,
    sentence: String,
}

impl Rejection {
    /// Reads the trace that leads to a deadlock.
    pub(super) fn read(output: &str) -> Option<Rejection> {
        let mut steps = output.lines().filter_map(|line| line.strip_prefix("/\\ step = "));
        let run = steps.next()?.trim_matches('"').to_owned();
        let input = steps.next_back()?.trim_matches('"').to_owned();
        let step = output.matches(": <BeginStep ").count();

        let (_, events) = output.rsplit_once("/\\ events = ")?;
        let fields = first_record(events)?;
        let event = fields.get("is")?.clone();
        let (_, template) = SENTENCES.iter().find(|(name, _)| *name == event)?;
        let mut sentence = (*template).to_owned();
        for (name, value) in &fields {
            sentence = sentence.replace(&format!("{{{name}}}"), value);
        }
        Some(Rejection { run, step, input, event, sentence })
    }
}

impl fmt::Display for Rejection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "Raft.tla does not allow step {} of {}", self.step, self.run)?;
        writeln!(f, "  input  {}", self.input)?;
        write!(f, "  event  {}: {}", self.event, self.sentence)
    }
}

/// Returns the fields of the first record in a value that TLC has printed, each in one line.
fn first_record(text: &str) -> Option<BTreeMap<String, String>> {
    let (_, record) = text.split_once('[')?;
    let mut fields = BTreeMap::new();
    let mut field_start = 0;
    let mut depth = 0;
    let mut is_in_string = false;
    for (offset, letter) in record.char_indices() {
        match letter {
            '"' => is_in_string = !is_in_string,
            _ if is_in_string => {}
            ',' | ']' if depth == 0 => {
                let (name, value) = record[field_start..offset].split_once("|->")?;
                let value = Vec::from_iter(value.split_whitespace()).join(" ");
                fields.insert(name.trim().to_owned(), value.trim_matches('"').to_owned());
                if letter == ']' {
                    return Some(fields);
                }
                field_start = offset + 1;
            }
            '[' | '{' | '<' => depth += 1,
            // The arrow `|->` closes nothing.
            '>' if record[..offset].ends_with('-') => {}
            ']' | '}' | '>' => depth -= 1,
            _ => {}
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::{Rejection, SENTENCES};
    use crate::tlc::runner::source;

    const TRACE: &str = r#"Error: Deadlock reached.
State 1: <Initial predicate>
/\ step = "episode 3"
/\ events = <<>>

State 2: <BeginStep line 1, col 1 to line 2, col 2 of module TraceRaft>
/\ step = "sync n2 1"
/\ events = << [term |-> 2, is |-> "BumpTerm", server |-> 2], [is |-> "Apply"] >>

State 3: <CheckEvent line 1, col 1 to line 2, col 2 of module TraceRaft>
/\ events = << [ server |-> 2,
     entry |->
         [term |-> 1, config |-> {{1, 2}}],
     is |-> "Apply",
     rest |-> <<1, 2>>,
     index |-> 4 ],
   [is |-> "Written", server |-> 3] >>
"#;

    #[test]
    fn a_rejection_names_the_input_and_the_first_unchecked_event() {
        let expected = "Raft.tla does not allow step 1 of episode 3\n  input  sync n2 1\n  \
                        event  Apply: n2 applies [term |-> 1, config |-> {{1, 2}}] at index 4";
        assert_eq!(Rejection::read(TRACE).unwrap().to_string(), expected);
        assert_eq!(Rejection::read("Error: Deadlock reached."), None);
    }

    #[test]
    fn each_event_has_a_sentence() {
        let module = source("TraceRaft.tla").unwrap();
        let cases = module.split("e.is = \"").skip(1);
        let events = Vec::from_iter(cases.filter_map(|case| case.split('"').next()));
        assert_eq!(events, SENTENCES.map(|(event, _)| event));
    }
}
