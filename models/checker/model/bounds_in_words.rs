//! Describes the bounds of an exhaustive check in prose.

use crate::{ANY, Bounds};
use quorate_cluster::{ActionKind, Changes, NetworkKind, Snapshots, SyncGranularity};
use quorate_core::CommitNotice;

/// The kinds of actions whose budgets have words of their own below. Any other gets a general sentence.
const HAVE_SENTENCES: &[ActionKind] = {
    use ActionKind::*;
    &[ElectionTimeout, Crash, Propose, Read, HeartbeatTimeout, Duplicate, Change, Transfer, Wipe]
};

impl Bounds {
    /// Describes the bounds in sentences, without the last full stop.
    pub fn in_words(&self) -> String {
        let mut sentences = self.events_in_words();
        sentences.extend(self.options_in_words());
        sentences.join(". ")
    }

    /// Describes the sizes and the events.
    fn events_in_words(&self) -> Vec<String> {
        let servers = match self.servers {
            1 => "One server".to_owned(),
            servers => format!("{servers} servers"),
        };
        let kept = "keeping any prefix of the pending writes";
        let crashes = match self.crashes {
            0 => "no crash".to_owned(),
            1 => format!("one crash {kept}"),
            crashes => format!("{}, each {kept}", count(crashes, "crash", "crashes")),
        };
        let network = match self.network {
            NetworkKind::Facts => {
                "Messages lost, delayed, reordered and repeated without limit".to_owned()
            }
            NetworkKind::InFlight | NetworkKind::Faulty => format!(
                "Messages lost, delayed and reordered; {}",
                count(self.duplicates, "duplicate", "duplicates")
            ),
        };
        let commit_notice = match self.commit_notice {
            CommitNotice::Immediate => "at once",
            CommitNotice::Piggybacked => "with the next message",
        };
        let sync = match self.sync {
            SyncGranularity::WholeQueue => "all pending writes at once",
            SyncGranularity::OneWrite => "one write at a time",
            SyncGranularity::AnyPrefix => "any number of writes at once",
            SyncGranularity::Immediate => "each write before anything else happens",
        };

        vec![
            format!(
                "{servers}, terms to {}, logs to {}, batches of {}, window {}",
                self.max_term, self.max_log, self.batch, self.window
            ),
            format!(
                "Events: {}; {crashes}; {}, {}, {}",
                count(self.elections, "election", "elections"),
                count(self.commands, "command", "commands"),
                count(self.reads, "read", "reads"),
                count(self.heartbeats, "heartbeat", "heartbeats"),
            ),
            network,
            format!("Followers learn of commits {commit_notice}"),
            format!("Disks finish {sync}"),
        ]
    }

    /// Describes what only some models have.
    fn options_in_words(&self) -> Vec<String> {
        let mut sentences = Vec::new();
        match self.snapshots {
            Snapshots::Never => {}
            Snapshots::Immediate => {
                sentences.push("Snapshots replace entries as soon as they are applied".to_owned())
            }
            Snapshots::AnyTime => {
                sentences.push("Snapshots replace applied entries at any time".to_owned())
            }
        }
        if self.leader_timeouts {
            sentences.push("The election timers of leaders expire".to_owned());
        }

        if self.setup().voters < self.servers {
            sentences.push(format!("At first, {} of the servers vote", self.setup().voters));
        }
        match self.setup().learners {
            0 => {}
            1 => sentences.push("At first, one server is a learner".to_owned()),
            learners => sentences.push(format!("At first, {learners} servers are learners")),
        }
        if self.changes > 0 {
            let changes = count(self.changes, "change", "changes");
            sentences.push(match self.requested_changes {
                Changes::OneVoter => format!("Operators request {changes} of one voter"),
                Changes::Joint => format!("Operators request {changes} to any other voters"),
                Changes::Operators => format!("Operators request {changes} of one server"),
            });
        }
        if self.transfers > 0 {
            sentences.push(format!("Leaders hand over {}", count(self.transfers, "time", "times")));
        }

        if self.pre_vote {
            sentences.push("Servers ask for pre-votes before an election".to_owned());
        }
        if self.refinement {
            sentences.push("Every step is compared with the abstract protocol".to_owned());
        }
        if self.wipes > 0 {
            let wipes = count(self.wipes, "disk", "disks");
            sentences.push(format!("UNSAFE: {wipes} can lose everything"));
        }

        for (kind, budget, limit) in self.budgets() {
            if limit > 0 && !HAVE_SENTENCES.contains(&kind) {
                let warning = if kind.loses_durable_data() { "UNSAFE: " } else { "" };
                let limit = if limit == ANY { "unlimited".to_owned() } else { limit.to_string() };
                sentences.push(format!("{warning}The budget of {} is {limit}", budget.name));
            }
        }
        sentences
    }
}

/// Returns how often something can happen, in words.
fn count(number: u64, one: &str, many: &str) -> String {
    match number {
        0 => format!("no {one}"),
        1 => format!("one {one}"),
        ANY => format!("any number of {many}"),
        _ => format!("up to {number} {many}"),
    }
}
