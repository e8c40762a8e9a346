//! Checks that **one sequence of all operations explains all replies, and respects both real time
//! and the order of each connection.**
//!
//! The search for a linearization cannot show this. It treats the commands of a pipeline as
//! concurrent, and takes unrelated keys apart. Here, keys only grow, by tokens that name their
//! operations. So the final values reveal the order of each key's writes, and no search is needed:
//!
//! - An acknowledged operation has all its tokens in the final values once, a refused one has
//!   none, and one in doubt has all or none.
//! - Each value or length in a reply is that of the first tokens of a final value.
//! - The [`Relation`]s between the operations have no cycle.

use super::Time;
use super::precedence::{Edge, Precedence};
use std::collections::BTreeMap;
use std::fmt;

/// Ends each token.
const SEPARATOR: char = ',';

/// Lengthens a token.
const PADDING: &str = "-";

/// The number of characters that a report shows of the end of a value.
const SHOWN: usize = 24;

/// The value of each key after the last reply. An empty value stands for a missing key.
pub(crate) type FinalValues = BTreeMap<String, String>;

/// Returns a token of the operation with this index.
pub(crate) fn token(operation: usize, padding: usize) -> String {
    format!("{}{operation}{SEPARATOR}", PADDING.repeat(padding))
}

/// Returns the index of the operation that a token names.
fn writer_of(token: &str) -> Option<usize> {
    token.trim_start_matches(PADDING).strip_suffix(SEPARATOR)?.parse().ok()
}

/// Returns the indices of the operations that have written a value.
fn writers_of(value: &str) -> impl Iterator<Item = usize> {
    value.split_inclusive(SEPARATOR).filter_map(writer_of)
}

/// What an operation does with one key.
pub(crate) struct Step {
    pub(crate) key: String,
    pub(crate) action: Action,
}

pub(crate) enum Action {
    /// Appends this token, and returns the new length.
    Append(String),
    Get,
    Length,
}

impl Action {
    pub(super) fn command(&self) -> &'static str {
        match self {
            Action::Append(_) => "APPEND",
            Action::Get => "GET",
            Action::Length => "STRLEN",
        }
    }
}

impl Step {
    pub(super) fn token(&self) -> Option<&str> {
        if let Action::Append(token) = &self.action { Some(token) } else { None }
    }

    fn appends_to(&self, key: &str) -> bool {
        self.token().is_some() && self.key == key
    }
}

/// The result of a step.
#[derive(PartialEq, Eq)]
pub(crate) enum Seen {
    Value(String),
    Length(usize),
}

/// What the client knows about an operation.
pub(crate) enum Fate {
    /// It may take effect at any time after it was sent, or never.
    InDoubt,
    Refused,
    /// The reply has arrived at this time, with a result for each step.
    Acknowledged {
        at: Time,
        results: Vec<Seen>,
    },
}

/// A command, a transaction or a script, with its retries. It appends to each key at most once.
pub(crate) struct Operation {
    /// Stands for the connection. A client reads no reply from one after it has opened the next.
    pub(crate) client: u64,
    pub(crate) sent: Time,
    pub(crate) steps: Vec<Step>,
    pub(crate) fate: Fate,
}

impl Operation {
    pub(super) fn is_write(&self) -> bool {
        self.steps.iter().any(|step| step.token().is_some())
    }

    fn acknowledged_at(&self) -> Option<Time> {
        if let Fate::Acknowledged { at, .. } = self.fate { Some(at) } else { None }
    }

    fn results(&self) -> &[Seen] {
        if let Fate::Acknowledged { results, .. } = &self.fate { results } else { &[] }
    }

    /// Returns each key whose value it has read, and that value.
    fn values(&self) -> impl Iterator<Item = (&str, &str)> {
        self.steps.iter().zip(self.results()).filter_map(|(step, seen)| match seen {
            Seen::Value(value) => Some((step.key.as_str(), value.as_str())),
            Seen::Length(_) => None,
        })
    }
}

/// The reason why one operation precedes another.
#[derive(Clone, Copy)]
enum Relation {
    /// A write precedes the next write of its key.
    NextWrite,
    /// A read follows the last write that it saw.
    SeenWrite,
    /// A read precedes the first write that it missed.
    MissedWrite,
    /// A success precedes the later operations of its connection.
    Connection,
    /// A success precedes each operation that was sent after its reply arrived.
    RealTime,
}

/// The writes of one key, in their order.
struct Versions<'a> {
    final_value: &'a str,
    writers: Vec<usize>,
    /// The length of the value before the first write, and after each.
    lengths: Vec<usize>,
}

impl Versions<'_> {
    /// Returns the number of writes that lead to a result, if any number does.
    fn writes_before(&self, seen: &Seen) -> Option<usize> {
        let length = match seen {
            Seen::Value(value) if self.final_value.starts_with(value) => value.len(),
            Seen::Value(_) => return None,
            Seen::Length(length) => *length,
        };
        self.lengths.binary_search(&length).ok()
    }
}

type VersionsByKey<'a> = BTreeMap<&'a str, Versions<'a>>;

/// The operations on keys that only grow.
#[derive(Default)]
pub(crate) struct AppendHistory {
    /// Those of one client are in the order in which it has sent them.
    pub(crate) operations: Vec<Operation>,
}

impl AppendHistory {
    /// Checks the history against the final values of all its keys.
    ///
    /// # Errors
    /// No sequence explains it. The text names the operations that contradict each other.
    pub(crate) fn check(&self, final_values: &FinalValues) -> Result<(), String> {
        let mut versions = VersionsByKey::new();
        for (key, value) in final_values {
            versions.insert(key, self.versions_of(key, value)?);
        }

        let mut graph = Precedence::new(self.operations.len());
        self.add_real_time(&mut graph);
        self.add_connections(&mut graph);
        for pair in versions.values().flat_map(|versions| versions.writers.windows(2)) {
            graph.add(pair[0], pair[1], Relation::NextWrite);
        }
        for index in 0..self.operations.len() {
            self.check_effect(index, &versions)?;
            self.add_results(index, &versions, &mut graph)?;
        }

        graph.into_cycle().map_or(Ok(()), |cycle| Err(self.describe_cycle(&cycle)))
    }

    /// Returns whether the values of a later read show a write of another client that those of an
    /// earlier read have missed.
    pub(crate) fn has_foreign_write_between(&self, earlier: usize, later: usize) -> bool {
        let earlier = &self.operations[earlier];
        let mut seen = self.operations[later].values().flat_map(|(_, value)| writers_of(value));
        seen.any(|index| {
            let Some(write) = self.operations.get(index) else { return false };
            let lacks_it = |(key, value)| {
                write.steps.iter().any(|step| step.appends_to(key))
                    && writers_of(value).all(|writer| writer != index)
            };
            write.client != earlier.client && earlier.values().any(lacks_it)
        })
    }

    /// Splits a final value into its tokens. Each must have been sent for this key, and occur once.
    fn versions_of<'a>(&self, key: &str, final_value: &'a str) -> Result<Versions<'a>, String> {
        let mut versions = Versions { final_value, writers: Vec::new(), lengths: vec![0] };
        let mut length = 0;
        for token in final_value.split_inclusive(SEPARATOR) {
            let is_source = |step: &Step| step.key == key && step.token() == Some(token);
            let has_sent = |index: &usize| {
                self.operations.get(*index).is_some_and(|write| write.steps.iter().any(is_source))
            };
            let Some(writer) = writer_of(token).filter(has_sent) else {
                return Err(format!("{key} contains {}, which nobody has appended", quoted(token)));
            };
            if versions.writers.contains(&writer) {
                return Err(format!("{} has taken effect twice", self.describe(writer)));
            }

            length += token.len();
            versions.writers.push(writer);
            versions.lengths.push(length);
        }
        Ok(versions)
    }

    /// Checks that the final values have the tokens that the fate of an operation demands.
    fn check_effect(&self, index: usize, versions: &VersionsByKey<'_>) -> Result<(), String> {
        let Operation { steps, fate, .. } = &self.operations[index];
        let appends = steps.iter().filter(|step| step.token().is_some());
        let sent = appends.clone().count();
        let found = appends.filter(|step| versions[&*step.key].writers.contains(&index)).count();

        let fits = match fate {
            Fate::Acknowledged { .. } => found == sent,
            Fate::Refused => found == 0,
            Fate::InDoubt => found == sent || found == 0,
        };
        if !fits {
            return Err(format!("{} has left {found} of its {sent} tokens", self.describe(index)));
        }
        Ok(())
    }

    /// Places an operation between the writes that its results show, and those that they lack.
    fn add_results(
        &self,
        index: usize,
        versions: &VersionsByKey<'_>,
        graph: &mut Precedence<Relation>,
    ) -> Result<(), String> {
        let operation = &self.operations[index];
        for (position, seen) in operation.results().iter().enumerate() {
            let key = operation.steps[position].key.as_str();
            let Some(count) = versions[key].writes_before(seen) else {
                let operation = self.describe(index);
                return Err(format!("{operation} has seen no prefix of the final value of {key}"));
            };
            let (shown, missed) = versions[key].writers.split_at(count);

            // An operation sees its own write from that step on. Anything else is a cycle of one.
            let has_written = operation.steps[..=position].iter().any(|step| step.appends_to(key));
            if let Some(&last) = shown.last()
                && (last != index || !has_written)
            {
                graph.add(last, index, Relation::SeenWrite);
            }
            if let Some(&first) = missed.first()
                && (first != index || has_written)
            {
                graph.add(index, first, Relation::MissedWrite);
            }
        }
        Ok(())
    }

    fn add_connections(&self, graph: &mut Precedence<Relation>) {
        let mut last_successes = BTreeMap::new();
        for (index, operation) in self.operations.iter().enumerate() {
            if let Some(&success) = last_successes.get(&operation.client) {
                graph.add(success, index, Relation::Connection);
            }
            if operation.acknowledged_at().is_some() {
                last_successes.insert(operation.client, index);
            }
        }
    }

    /// Adds a chain of nodes for the times of the replies, which saves an edge for each pair.
    fn add_real_time(&self, graph: &mut Precedence<Relation>) {
        let mut instants = BTreeMap::new();
        for (index, operation) in self.operations.iter().enumerate() {
            if let Some(at) = operation.acknowledged_at() {
                let instant = *instants.entry(at).or_insert_with(|| graph.add_node());
                graph.add(index, instant, Relation::RealTime);
            }
        }

        for (&earlier, &later) in instants.values().zip(instants.values().skip(1)) {
            graph.add(earlier, later, Relation::RealTime);
        }

        for (index, operation) in self.operations.iter().enumerate() {
            if let Some((_, &instant)) = instants.range(..operation.sent).next_back() {
                graph.add(instant, index, Relation::RealTime);
            }
        }
    }

    fn describe(&self, index: usize) -> String {
        format!("#{index} ({})", self.operations[index])
    }

    /// Describes the operations of a cycle, without the nodes that stand for times.
    fn describe_cycle(&self, cycle: &[Edge<Relation>]) -> String {
        let edges = cycle.iter().filter(|edge| edge.earlier < self.operations.len());
        let successors = edges.clone().cycle().skip(1);
        let clauses = edges.zip(successors).map(|(edge, next)| {
            format!("{} {} #{}", self.describe(edge.earlier), edge.reason, next.earlier)
        });
        format!("the order of the commands has a cycle: {}", Vec::from_iter(clauses).join("; "))
    }
}

/// Returns the end of a value in quotes.
fn quoted(value: &str) -> String {
    match value.char_indices().nth_back(SHOWN - 1) {
        Some((start @ 1.., _)) => format!("'...{}'", &value[start..]),
        _ => format!("'{value}'"),
    }
}

impl fmt::Display for Relation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Relation::NextWrite => "wrote a key before",
            Relation::SeenWrite => "was seen by",
            Relation::MissedWrite => "missed",
            Relation::Connection => "was on its connection before",
            Relation::RealTime => "ended before the start of",
        })
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let seconds = |time: Time| time as f64 / 1e9;
        write!(f, "client {}, sent at {:.6} s, ", self.client, seconds(self.sent))?;
        match self.fate {
            Fate::InDoubt => write!(f, "in doubt")?,
            Fate::Refused => write!(f, "refused")?,
            Fate::Acknowledged { at, .. } => write!(f, "answered at {:.6} s", seconds(at))?,
        }

        for (position, Step { key, action }) in self.steps.iter().enumerate() {
            write!(f, ", {} {key}", action.command())?;
            match self.results().get(position) {
                Some(Seen::Value(value)) => write!(f, " = {}", quoted(value))?,
                Some(Seen::Length(length)) => write!(f, " = {length}")?,
                None => {}
            }
        }
        Ok(())
    }
}
