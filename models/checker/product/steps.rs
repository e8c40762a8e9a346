//! Takes the steps of single servers, and remembers them.
//!
//! A step runs under all names at once. That fills the tables of the renamed states, and comparing the
//! results is the test that the core treats all names alike.

use super::checks::{CheckedStep, Checks};
use super::halt::Halt;
use super::inputs::Inputs;
use super::key::Label;
use super::names::{IDENTITY, Id, Ids, Names, Renaming, item_of};
use super::parts::Parts;
use super::reigns::NO_REIGN;
use super::trace::{Failed, Trace};
use crate::fast::MAX_PENDING_WRITES;
use crate::model::assumptions::Scope;
use crate::model::atomic_step::ServerAction;
use crate::model::budget_use::{Consequences, spends_unit};
use crate::{ASSERTIONS, Assumption, Contradiction};
use fixedbitset::FixedBitSet;
use indexmap::IndexSet;
use quorate_cluster::{Action, ActionKind, Server};
use quorate_specification::assumptions::only_refuse;
use rustc_hash::FxBuildHasher;

/// A step with an effect.
#[derive(Clone, Copy)]
pub(super) struct Step {
    pub(super) input: u32,
    /// The id of its [`Label`].
    pub(super) label: Id,
    /// The number of the new state in the view of that label.
    pub(super) number: Id,
    /// Identifies the [messages](Steps::sent) that it sends.
    pub(super) trace: Id,
    /// Its number among the [`CheckedStep`]s of its view, if it is one.
    pub(super) checked: Option<Id>,
}

/// The inputs that a state has taken, and those of their steps that have an effect.
#[derive(Default)]
pub(super) struct Remembered {
    pub(super) inputs: FixedBitSet,
    pub(super) steps: Vec<Step>,
}

/// All steps that a search has taken.
pub(super) struct Steps {
    by_member: Vec<Remembered>,
    labels: IndexSet<Label, FxBuildHasher>,
    traces: Ids,
    /// By trace, the ids of its messages.
    sent: Vec<Box<[Id]>>,
    /// The trace of the latest step.
    trace: Trace,
    taken: u64,
}

impl Steps {
    pub(super) fn new(names: &Names) -> Steps {
        Steps {
            by_member: Vec::new(),
            labels: IndexSet::default(),
            traces: Ids::new(names),
            sent: Vec::new(),
            trace: Trace::default(),
            taken: 0,
        }
    }

    /// Returns the steps of a state, if it has taken all these inputs.
    pub(super) fn of(&self, member: Id, inputs: &FixedBitSet) -> Option<&[Step]> {
        let remembered = self.by_member.get(member as usize)?;
        inputs.is_subset(&remembered.inputs).then_some(&remembered.steps)
    }

    pub(super) fn label(&self, label: Id) -> &Label {
        &self.labels[label as usize]
    }

    pub(super) fn sent(&self, trace: Id) -> &[Id] {
        &self.sent[trace as usize]
    }

    /// Returns the number of steps that the core has taken.
    pub(super) const fn taken(&self) -> u64 {
        self.taken
    }
}

/// A state under some names, and an equal copy that takes its steps.
struct Version {
    id: Id,
    view: Id,
    server: Server,
    copy: Server,
}

/// The result of a step.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    /// It has no effect, is a plain refusal, or leaves the bounds.
    Nothing,
    Failed,
    Done {
        member: Id,
        trace: Id,
    },
}

/// What the search derives from a step with an effect. Its own code treats all names alike, so it
/// derives this under one set of names.
#[derive(Clone, Copy)]
struct Derived {
    observed: Id,
    spends: Option<ActionKind>,
    needs_ghost_checks: bool,
}

/// Gives new inputs to one state.
pub(super) struct Learner<'a> {
    pub(super) scope: &'a Scope,
    pub(super) parts: &'a mut Parts,
    pub(super) inputs: &'a mut Inputs,
    pub(super) steps: &'a mut Steps,
    pub(super) checks: &'a mut Checks,
}

impl Learner<'_> {
    /// Gives a state those of some inputs that it has not taken, under all names.
    pub(super) fn learn(&mut self, member: Id, inputs: &FixedBitSet) -> Result<(), Halt> {
        let (mut versions, version_of) = self.versions(member);
        let mut lesson =
            Lesson { versions: &mut versions, version_of, input: 0, taken: Vec::new() };

        for input in inputs.ones() {
            if item_of(&mut self.steps.by_member, member).inputs.contains(input) {
                continue;
            }
            lesson.input = input;
            lesson.taken.clear();

            let own = &lesson.versions[0];
            if let Some(message) = self.inputs.message_of(own.view, input) {
                self.learn_action(&mut lesson, message)?;
                continue;
            }
            for action in self.inputs.own_actions(&self.parts.names, input, &own.server) {
                self.learn_action(&mut lesson, action)?;
            }
            for version in &*lesson.versions {
                item_of(&mut self.steps.by_member, version.id).inputs.grow_and_insert(input);
            }
        }
        self.inputs.must_have_room()
    }

    /// Returns the distinct versions of a state, its own first, and the index of that after each renaming.
    fn versions(&self, member: Id) -> (Vec<Version>, Vec<usize>) {
        let Parts { names, members, .. } = &*self.parts;
        let mut versions = Vec::<Version>::with_capacity(names.all().len());
        let mut version_of = Vec::with_capacity(names.all().len());
        for renaming in names.all() {
            let id = members.rename(member, renaming);
            let known = versions.iter().position(|version| version.id == id);
            version_of.push(known.unwrap_or(versions.len()));
            if known.is_none() {
                let server = members.server(names, id);
                let view = members.get(id).view;
                versions.push(Version { id, view, copy: server.clone(), server });
            }
        }
        (versions, version_of)
    }

    /// Takes an action under all names, and fails unless the results differ only in the names.
    fn learn_action(&mut self, lesson: &mut Lesson<'_>, action: Id) -> Result<(), Halt> {
        // Renaming another action of this input may have led to this one.
        if lesson.outcome_of(0, action).is_some() {
            return Ok(());
        }

        let mut own = Outcome::Nothing;
        let mut derived = None;
        for renaming in self.parts.names.all() {
            let index = lesson.version_of[renaming];
            let renamed_action = self.inputs.rename(action, renaming);

            let outcome = match lesson.outcome_of(index, renamed_action) {
                Some(known) => known,
                None => {
                    let version = &mut lesson.versions[index];
                    let outcome = self.take(version, renamed_action)?;
                    if renaming == IDENTITY {
                        own = outcome;
                        derived = self.derive(version, action, outcome)?;
                    }
                    version.undo();

                    let derived = derived.map(|derived| self.rename_derived(derived, renaming));
                    self.remember(version, lesson.input, renamed_action, outcome, derived);
                    lesson.taken.push((index, renamed_action, outcome));
                    outcome
                }
            };

            if outcome != self.rename_outcome(own, renaming) {
                return Err(self.asymmetry(action, renamed_action));
            }
        }
        Ok(())
    }

    /// Takes a step on the copy of a state.
    fn take(&mut self, version: &mut Version, action: Id) -> Result<Outcome, Halt> {
        let Version { id, server, copy, .. } = version;
        let Steps { trace, traces, sent, taken, .. } = &mut *self.steps;
        let action = self.inputs.action(action);

        *taken += 1;
        if let Err(Failed) = trace.perform(self.scope, copy, action) {
            return Ok(Outcome::Failed);
        }
        let is_unchanged = copy == server;
        if is_unchanged && is_idle(server, action, trace) {
            return Ok(Outcome::Nothing);
        }

        let actions = trace.actions(server, action, copy);
        if let Some(skip) = actions.iter().find_map(|done| self.scope.terms.skip_by(done)) {
            self.scope.contradict_term_step(skip);
            return Err(Halt::Contradicted);
        }
        if !actions.iter().all(|done| self.scope.allows(&done.after.state)) {
            return Ok(Outcome::Nothing);
        }
        if copy.disk.pending_writes.len() > MAX_PENDING_WRITES {
            return Err(Halt::TooLarge);
        }
        drop(actions);

        let Parts { names, members, .. } = &mut *self.parts;
        let member = if is_unchanged { *id } else { members.id(names, copy) };
        let trace = traces.of(names, trace, |_, version| {
            let arriving = version.sent().filter(|sent| self.scope.initial.can_arrive(sent));
            sent.push(arriving.map(|sent| self.inputs.message(names, sent)).collect());
        });
        Ok(Outcome::Done { member, trace })
    }

    /// Checks the step that the copy of a state has just taken, as far as that needs no ghost state.
    fn derive(
        &mut self,
        version: &Version,
        action: Id,
        outcome: Outcome,
    ) -> Result<Option<Derived>, Halt> {
        let member = match outcome {
            Outcome::Nothing => return Ok(None),
            Outcome::Failed => return Err(Halt::Suspicion(ASSERTIONS)),
            Outcome::Done { member, .. } => member,
        };

        let action = self.inputs.action(action);
        let actions = self.steps.trace.actions(&version.server, action, &version.copy);
        self.checks.check_actions(&actions)?;

        let consequences = Consequences {
            changes_server: member != version.id,
            started_election: ServerAction::starts_election(&actions[0]),
        };
        Ok(Some(Derived {
            observed: self.parts.ghosts.observe(&self.parts.names, &actions)?,
            spends: spends_unit(action.kind(), consequences).then_some(action.kind()),
            needs_ghost_checks: self.checks.need_ghost_for(&actions),
        }))
    }

    /// Remembers that a state has taken an action, and the step if that has an effect.
    fn remember(
        &mut self,
        version: &Version,
        own_input: usize,
        action: Id,
        outcome: Outcome,
        derived: Option<Derived>,
    ) {
        let remembered = item_of(&mut self.steps.by_member, version.id);
        let mut input = own_input;
        if self.inputs.action(action).kind() == ActionKind::Deliver {
            input = self.inputs.of_message(version.view, action);
            remembered.inputs.grow_and_insert(input);
        }

        // If only one of the two is there, the core is asymmetric, and the search ends.
        let (Outcome::Done { member, trace }, Some(derived)) = (outcome, derived) else { return };
        let Derived { observed, spends, needs_ghost_checks } = derived;
        let old = self.parts.members.get(version.id);
        let new = self.parts.members.get(member);

        let reign = if new.reign == old.reign { NO_REIGN } else { new.reign };
        let (label, _) =
            self.steps.labels.insert_full(Label { view: new.view, observed, reign, spends });
        let checked = needs_ghost_checks.then(|| {
            self.checks.add_step(version.view, CheckedStep { member: version.id, action, observed })
        });
        let input = input as u32;
        remembered.steps.push(Step {
            input,
            label: label as Id,
            number: new.number,
            trace,
            checked,
        });
    }

    fn rename_outcome(&self, outcome: Outcome, renaming: Renaming) -> Outcome {
        let Outcome::Done { member, trace } = outcome else { return outcome };
        Outcome::Done {
            member: self.parts.members.rename(member, renaming),
            trace: self.steps.traces.rename(trace, renaming),
        }
    }

    fn rename_derived(&self, derived: Derived, renaming: Renaming) -> Derived {
        Derived {
            observed: self.parts.ghosts.rename_observed(derived.observed, renaming),
            ..derived
        }
    }

    #[cold]
    fn asymmetry(&self, action: Id, renamed: Id) -> Halt {
        let [action, renamed] = [action, renamed].map(|id| self.inputs.action(id));
        let why = format!("the steps `{action}` and `{renamed}` differ in more than the names");
        self.scope.contradict(Contradiction::new(Assumption::Symmetry, why));
        Halt::Contradicted
    }
}

/// One input of a state, under all names.
struct Lesson<'a> {
    versions: &'a mut [Version],
    /// By renaming, the index of a version.
    version_of: Vec<usize>,
    input: usize,
    /// The steps so far: the index of a version, an action, and the result.
    taken: Vec<(usize, Id, Outcome)>,
}

impl Lesson<'_> {
    /// Returns the result of a step that was taken. Several renamings can lead to the same step.
    fn outcome_of(&self, version: usize, action: Id) -> Option<Outcome> {
        let mut taken = self.taken.iter();
        let same = taken
            .find(|(own_version, own_action, _)| *own_action == action && *own_version == version);
        same.map(|(.., outcome)| *outcome)
    }
}

impl Version {
    /// Makes the copy equal to the state again. Most steps leave the disk and the log as they are.
    fn undo(&mut self) {
        let Version { server, copy, .. } = self;
        if copy.disk != server.disk {
            copy.disk = server.disk.clone();
        }
        if copy.state.role != server.state.role {
            copy.state.role = server.state.role.clone();
        }
        if copy.state != server.state {
            copy.state = server.state.clone();
        }
    }
}

/// Returns whether a step that keeps its server is no step of the model: a message without effect, or
/// the plain refusal of a request by a server that does not lead.
fn is_idle(server: &Server, action: &Action, trace: &Trace) -> bool {
    let Some(effects) = trace.only_effects() else { return false };
    match action.kind() {
        ActionKind::Deliver => effects.is_empty(),
        _ => !server.state.role.is_leader() && only_refuse(action, effects.clone()),
    }
}
