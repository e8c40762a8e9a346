//! Formats values of the core as expressions of TLA+.
//!
//! TLC's verdict trusts this file. It prints fields and calls no rule of the core, because such a
//! call would hide a bug in that rule.

use quorate_cluster::Entry;
use quorate_core::{Configuration, Payload, ServerSet, Snapshot};
use std::collections::BTreeSet;

/// The operators that abbreviate entries and snapshots. They shorten the text that TLC parses.
pub(crate) const ABBREVIATIONS: &str = "\
E(t, v, c) == [term |-> t, value |-> v, config |-> c]
S(n, t, c) == [index |-> n, term |-> t, config |-> c]";

/// Stands for an entry that a log lacks. It equals no real entry, because terms begin at 1.
pub(crate) const MISSING_ENTRY: &str = "E(0,0,{})";

/// The value of an entry without a command. `TraceRaft.cfg` gives the same value to `NoOp`.
const NO_OP: u64 = 0;

/// The configuration of an entry or a snapshot that has none.
const NO_CONFIGURATION: &str = "{}";

pub(crate) fn entry(Entry { term, payload }: &Entry) -> String {
    let (value, config) = match payload {
        Payload::NoOp => (NO_OP, NO_CONFIGURATION.to_owned()),
        Payload::Command(command) => (command.0, NO_CONFIGURATION.to_owned()),
        Payload::Membership(membership) => (NO_OP, configuration(&membership.configuration)),
    };
    format!("E({},{value},{config})", term.0)
}

pub(crate) fn entries(entries: &[Entry]) -> String {
    sequence(entries.iter().map(entry))
}

pub(crate) fn snapshot(Snapshot { last, membership }: &Snapshot) -> String {
    let config = match membership {
        Some((_, membership)) => configuration(&membership.configuration),
        None => NO_CONFIGURATION.to_owned(),
    };
    format!("S({},{},{config})", last.index.0, last.term.0)
}

/// Formats the set of the new voters, and that of the old ones if the configuration is joint.
pub(crate) fn configuration(configuration: &Configuration) -> String {
    let fields = [configuration.voters(), configuration.outgoing()];
    let voter_sets = fields.into_iter().filter(|voters| !voters.is_empty());
    // Equal values of TLA+ must have the same text, because the count of states compares texts.
    set(BTreeSet::from_iter(voter_sets.map(servers)))
}

pub(crate) fn servers(servers: ServerSet) -> String {
    set(servers.iter().map(|id| id.get().to_string()))
}

/// Formats a string. TLC's parser accepts only printable ASCII in it.
pub(crate) fn string(text: &str) -> String {
    let printable = text.replace(|letter: char| !letter.is_ascii_graphic() && letter != ' ', "?");
    format!("{printable:?}")
}

pub(crate) fn set(elements: impl IntoIterator<Item = String>) -> String {
    format!("{{{}}}", Vec::from_iter(elements).join(","))
}

pub(crate) fn sequence(elements: impl IntoIterator<Item = String>) -> String {
    format!("<<{}>>", Vec::from_iter(elements).join(","))
}
