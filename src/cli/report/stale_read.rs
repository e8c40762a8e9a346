//! Finds out whether a client saw the harm of a run that violates `ReadNeverStale`.
//!
//! The property is stricter than linearizability: an entry counts as soon as a leader commits it.
//! A client sees harm only if its read misses a command that some answer had shown before the read
//! was sent. The answer to a write shows the commands up to its own, and the answer to a read shows
//! all applied commands. No answer shows a no-op or a configuration.

use quorate_cluster::{Action, Cluster, Command, ServerStep, State};
use quorate_core::{Index, Outcome, Payload, RequestId};
use quorate_specification::properties::{Property, ReadNeverStale};
use quorate_specification::{CheckedCluster, Scenario, replay};
use std::collections::BTreeMap;

/// What the clients of a run have noticed of its stale read.
#[derive(Clone, Copy)]
pub(crate) enum Harm {
    /// A read missed a command that an earlier answer had shown.
    Seen { read: RequestId, missed: ShownCommand },
    /// No read did so in this run.
    Unseen,
}

/// A command that the answer to a request has shown to a client.
#[derive(Clone, Copy)]
pub(crate) struct ShownCommand {
    command: Command,
    index: Index,
    request: RequestId,
}

impl Harm {
    /// Replays the counterexample of a property. Returns `None` for another property than
    /// `ReadNeverStale`, and for a script that does not reproduce the violation.
    pub(crate) fn of(property: &str, script: &str) -> Option<Harm> {
        if property != ReadNeverStale::NAME {
            return None;
        }
        let scenario = Scenario::parse(script).ok()?;
        let run = replay(&scenario).ok()?;
        if run.violation?.property != property || scenario.properties().contains(property) {
            return None;
        }

        let mut cluster = CheckedCluster::begin(&scenario).cluster().clone();
        let mut knowledge = ClientKnowledge::default();
        for performed in &run.performed {
            if let Action::Read { request, .. } = performed.action {
                knowledge.note_read(request);
            }
            // A replay that ends at a violation of this property has failed no assertion.
            let result = cluster.perform(&performed.parameters, &performed.action).ok()?;
            if let Some(step) = &result.step
                && let Some(harm) = knowledge.note_answers(&cluster, step)
            {
                return Some(harm);
            }
        }
        Some(Harm::Unseen)
    }

    pub(crate) const fn is_seen(self) -> bool {
        matches!(self, Harm::Seen { .. })
    }

    /// Returns the finding in sentences.
    pub(crate) fn text(self) -> String {
        match self {
            Harm::Seen { read, missed: ShownCommand { index, request, .. } } => format!(
                "A client saw the harm: read {read} missed the write at index {index}, which the \
                 answer to {request} had shown before {read} was sent. This run is not linearizable."
            ),
            Harm::Unseen => "In this run, no client had seen the missing entries when the read \
                was sent. That does not make the protocol safe: short runs of broken protocols \
                often end like this, and a longer run may still show harm."
                .to_owned(),
        }
    }
}

/// What clients have learned from answers. The last command stands for all before it.
#[derive(Default)]
struct ClientKnowledge {
    /// The shown command with the greatest index.
    latest: Option<ShownCommand>,
    /// The value of `latest` when each read was sent.
    before_read: BTreeMap<RequestId, ShownCommand>,
}

impl ClientKnowledge {
    fn note_read(&mut self, read: RequestId) {
        if let Some(latest) = self.latest {
            self.before_read.insert(read, latest);
        }
    }

    /// Records the answers of a step that has led to `cluster`. Returns the harm that one shows.
    fn note_answers(&mut self, cluster: &Cluster, step: &ServerStep) -> Option<Harm> {
        let state = &cluster.server(step.server)?.state;
        for reply in &step.effects.reply {
            let request = reply.request;
            let last_shown = match reply.outcome {
                Outcome::Written(index) => index,
                Outcome::Readable(_) => state.last_applied,
                Outcome::NotLeader(_)
                | Outcome::Busy
                | Outcome::Unknown
                | Outcome::ReadFailed(_) => continue,
            };

            if let Some(known) = self.before_read.remove(&request) {
                let has_command = command_at(cluster, state, known.index) == Some(known.command);
                if last_shown < known.index || !has_command {
                    return Some(Harm::Seen { read: request, missed: known });
                }
            }

            let first_new = self.latest.map_or(Index::ZERO, |latest| latest.index).next();
            let last_new = last_shown.min(state.log.last_index());
            for index in (first_new.0..=last_new.0).map(Index) {
                if let Some(command) = command_at(cluster, state, index) {
                    self.latest = Some(ShownCommand { command, index, request });
                }
            }
        }
        None
    }
}

/// Returns the command of a server at an index. The entries in its snapshot are the committed ones.
fn command_at(cluster: &Cluster, state: &State, index: Index) -> Option<Command> {
    let entry = if index <= state.log.snapshot().last.index {
        &cluster.history.committed.get(index.previous().0 as usize)?.entry
    } else {
        state.log.get(index)?
    };
    match entry.payload {
        Payload::Command(command) => Some(command),
        Payload::NoOp | Payload::Membership(_) => None,
    }
}
