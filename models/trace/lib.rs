//! Checks traces of any Raft implementation against the guards of the proved abstract protocol.
//!
//! A trace lists the states of each server, and says when they became durable. A durable state is
//! an action of [`Abstract`](quorate_specification::Abstract), as a write is in quorate's core. So
//! the check needs no search and no messages. The manual of `quorate` specifies the format.
//!
//! ```
//! use quorate_trace::{Options, Source, audit};
//!
//! let trace = r#"
//! {"format":"raft-trace","version":1,"voters":["a","b","c"]}
//! {"server":"a","event":"state","term":1,"vote":"b","role":"follower","commit":0}
//! {"server":"a","event":"send","type":"vote","to":"b","term":1}
//! {"event":"end"}
//! "#;
//! let report = audit(vec![Source::new("run", trace.as_bytes())], Options::default())?;
//! let violation = report.violation.ok_or("the vote was sent before a sync")?;
//! assert_eq!((violation.rule.as_str(), violation.line), ("VoteIsDurable", 4));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Reading order
//! 1. A `source` has lines of `json` with exact `integers`: the `header`, and then each `event`.
//!    `ignored` watches the fields that the format does not have.
//! 2. Each `server` turns its events into values of `step`. Its `logs` are nodes of one tree.
//! 3. The `protocol` performs a step, or answers with a `refusal`. It also knows the safe `designs`
//!    that the proof does not cover. `applied` compares the indices that the servers apply.
//! 4. `merge` orders the lines of all files, and writes the `report`, with `frames` for a viewer.
//!    After a violation, it looks for `unsynced` writes or a `bootstrap` to explain it, and for `harm`.
//! 5. The `monitor` evaluates formulas of your own.

mod applied;
mod bootstrap;
mod event;
mod frames;
mod harm;
mod header;
mod ignored;
mod integers;
mod json;
mod logs;
mod memory;
mod merge;
mod monitor;
mod protocol;
mod refusal;
mod report;
mod server;
mod source;
mod step;
#[cfg(test)]
mod tests;
mod unsynced;

pub use merge::{Options, audit};
pub use refusal::rules;
pub use report::{Deviation, Finding, Harm, Report, ServerSummary};
pub use source::{Source, Unreadable};
