//! Runs the phases of the gate, and tells the observer of its progress.

use crate::checks::{Check, NotRun, Outcome};
use crate::duty::gap_of;
use crate::judgement::decide;
use crate::left_out::ASSUMPTIONS;
use crate::plan::{Phase, Plan, Task};
use crate::schedule::{Halt, Schedule, Sharing, Update};
use crate::{Duty, Event, GateProgress, GateVerdict, Judgement, OwnRules, Record};
use crate::{LeftOut, WeakerGate, liveness, own_rules};
use quorate_specification::custom::Properties;

/// The limit of a search that tests whether an assumption explains a violation. That is only advice,
/// so it must not delay the report for long.
const MAX_STATES_FOR_ADVICE: u64 = 200_000;

/// A running gate.
pub(crate) struct Run<'a> {
    plan: Plan,
    left_out: &'a LeftOut,
    schedule: Schedule<'a>,
    observer: &'a mut dyn FnMut(Event<'_>),
    own_rules: OwnRules,
    /// The estimated work of the tasks that have ended.
    done: u64,
    /// The estimated work of all tasks, unless the gate ends only with its budget.
    total: Option<u64>,
    /// Whether each check of safety so far has run to its end, or to its limit of states.
    is_whole: bool,
    finished_rounds: u32,
}

impl<'a> Run<'a> {
    pub(crate) fn new(
        plan: Plan,
        left_out: &'a LeftOut,
        schedule: Schedule<'a>,
        observer: &'a mut dyn FnMut(Event<'_>),
    ) -> Run<'a> {
        Run {
            plan,
            left_out,
            schedule,
            observer,
            own_rules: OwnRules::default(),
            done: 0,
            total: None,
            is_whole: true,
            finished_rounds: 0,
        }
    }

    pub(crate) fn judge(mut self) -> Judgement {
        let halt = self.run_phases().err();
        let why_not_run = halt.or(self.schedule.budget.why_ended());
        self.plan.give_up(why_not_run.unwrap_or(NotRun::LaterRound));

        // A violation ends the gate too early to call a formula untested.
        let properties = match halt {
            Some(NotRun::Violation) => self.schedule.properties.clone(),
            _ => self.with_untested_formulas(),
        };
        let records = self.judged_records();
        let verdict = decide(&records, halt, &properties);
        let weaker = match &verdict {
            GateVerdict::Violated(property) if liveness::is_about_progress(property) => {
                self.without_the_assumption()
            }
            GateVerdict::Incomplete(_) if properties.unchecked().is_empty() => {
                WeakerGate::passing(&records, self.left_out, self.finished_rounds, halt)
            }
            _ => None,
        };
        Judgement {
            verdict,
            records,
            own_rules: self.own_rules,
            properties,
            weaker,
            elapsed: self.schedule.budget.begun.elapsed(),
        }
    }

    /// Runs the phases. Fails with the reason why a check that a pass needs did not begin.
    fn run_phases(&mut self) -> Result<(), NotRun> {
        let phases = self.plan.phases();
        let is_open_ended = matches!(phases.last(), Some(Phase::FurtherRound(_)));

        for (index, phase) in phases.iter().copied().enumerate() {
            if !is_open_ended {
                self.total = Some(self.done + self.plan.cost_of(&phases[index..]));
            }
            match (self.run_phase(phase), self.schedule.budget.why_ended()) {
                (Ok(()), _) => {}
                (Err(Halt::Violated), _) => return Err(NotRun::Violation),
                (Err(Halt::Stopped), Some(NotRun::Budget))
                    if matches!(phase, Phase::FurtherRound(_)) =>
                {
                    break;
                }
                (Err(Halt::Stopped), why) => return Err(why.unwrap_or(NotRun::Interrupted)),
            }
        }
        Ok(())
    }

    fn run_phase(&mut self, phase: Phase) -> Result<(), Halt> {
        if phase == Phase::OwnRulesInRuns && !self.has_passed_so_far() {
            return Ok(());
        }
        (self.observer)(Event::Phase(phase));

        match phase {
            Phase::OwnRulesInSteps => {
                self.check_own_rules(own_rules::in_steps())?;
                (self.observer)(Event::OwnRules(&self.own_rules));
            }
            Phase::OwnRulesInRuns => self.check_own_rules(own_rules::in_runs(self.left_out))?,
            Phase::FirstSimulation | Phase::Promised => self.run_planned(phase, Duty::Tried)?,
            Phase::BasicLiveness | Phase::Liveness => self.run_planned(phase, Duty::Promised)?,
            Phase::Round(_) => {
                self.run_planned(phase, Duty::Tried)?;
                self.finished_rounds += u32::from(self.is_whole);
            }
            Phase::FurtherRound(_) => self.run_planned(phase, Duty::Optional)?,
        }
        Ok(())
    }

    /// Runs the checks that the plan has for a phase, and records their outcomes.
    fn run_planned(&mut self, phase: Phase, duty: Duty) -> Result<(), Halt> {
        let is_search = |task: &Task| task.check.as_search().is_some();
        let tasks = self.plan.tasks_of(phase);

        for part in tasks.chunk_by(|task, next| is_search(task) == is_search(next)) {
            // A search of a further round may need all memory, and no pass rests on its limit.
            let is_side_by_side = is_search(&part[0]) && duty != Duty::Optional;
            let sharing = if is_side_by_side { Sharing::SideBySide } else { Sharing::OneByOne };
            self.run_tasks(part, sharing, &mut |run, task, outcome| {
                if duty == Duty::Tried {
                    run.is_whole &= gap_of(duty, &outcome.ending, None).is_none();
                }
                (run.observer)(Event::Ended(run.plan.record(task, duty, outcome)));
            })?;
        }
        Ok(())
    }

    /// Runs checks of Raft's own rules. They halt the gate only if one shows harm to a client.
    fn check_own_rules(&mut self, checks: Vec<Check>) -> Result<(), Halt> {
        let task = |check| Task { check, cost: 0, model: None };
        let tasks = Vec::from_iter(checks.into_iter().map(task));
        self.own_rules.checks += tasks.len();

        let mut result = Ok(());
        let _ = self.run_tasks(&tasks, Sharing::SideBySide, &mut |run, task, outcome| {
            let record = Record::new(task.check.clone(), Duty::Optional, outcome);
            if own_rules::shows_harm(&record, run.left_out) {
                (run.observer)(Event::Ended(run.plan.record(task, record.duty, record.outcome)));
                result = Err(Halt::Violated);
            } else {
                run.own_rules.note(record);
            }
        });
        result
    }

    /// Runs tasks, reports their progress, and gives each outcome to `take`.
    fn run_tasks(
        &mut self,
        tasks: &[Task],
        sharing: Sharing,
        take: &mut dyn FnMut(&mut Self, &Task, Outcome),
    ) -> Result<(), Halt> {
        let done_before = self.done;
        self.schedule.run(tasks, sharing, &mut |task, update| match update {
            Update::Running { activity, ended_cost, has_later_violation } => {
                let share = self.share(done_before + ended_cost);
                let check = &task.check.name;
                let progress = GateProgress { share, check, activity, has_later_violation };
                (self.observer)(Event::Progress(progress));
            }
            Update::Ended(outcome) => {
                self.done += task.cost;
                take(self, task, outcome);
            }
        })
    }

    /// Returns the share of the gate's work that is `done`, or else that of its budget.
    fn share(&self, done: u64) -> f64 {
        let budget = self.schedule.budget;
        let share = match self.total {
            Some(total) => done as f64 / total.max(1) as f64,
            None => budget.begun.elapsed().div_duration_f64(budget.total),
        };
        share.min(1.0)
    }

    /// After a violation of liveness, returns the gate without the first assumption that the
    /// violation needs, if it needs one.
    fn without_the_assumption(&mut self) -> Option<WeakerGate> {
        let mut records = self.plan.records().iter();
        let is_violated =
            |record: &&Record| record.is_liveness && record.outcome.ending.finding().is_some();
        let name = records.find(is_violated)?.name().to_owned();

        for assumption in ASSUMPTIONS {
            let left_out = self.left_out.with(assumption)?;
            let same =
                liveness::models(&left_out).into_iter().find(|model| model.check.name == name);
            if left_out != *self.left_out && same.is_none_or(|model| self.passes(model.check)) {
                return Some(WeakerGate { left_out, only_rounds: None });
            }
        }
        None
    }

    fn passes(&mut self, mut check: Check) -> bool {
        check.adapt_search(|search| search.state_limit = Some(MAX_STATES_FOR_ADVICE));
        let mut has_passed = false;
        let tasks = [Task { check, cost: 0, model: None }];
        let _ = self.run_tasks(&tasks, Sharing::SideBySide, &mut |_, _, outcome| {
            has_passed = outcome.ending.is_pass();
        });
        has_passed
    }

    fn has_passed_so_far(&self) -> bool {
        decide(&self.judged_records(), None, &self.with_untested_formulas()) == GateVerdict::Passed
    }

    /// Returns the records, in which each feature is demanded that is not left out.
    fn judged_records(&self) -> Vec<Record> {
        let mut records = self.plan.records().to_vec();
        self.left_out.demand_other_features(&mut records);
        records
    }

    /// Returns the user's properties, with each formula as unchecked that no check has tested.
    fn with_untested_formulas(&self) -> Properties {
        let mut properties = self.schedule.properties.clone();
        properties.note_untested_formulas();
        properties
    }
}

#[cfg(test)]
mod tests {
    use crate::checks::{Ending, NotRun};
    use crate::models::Model;
    use crate::plan::{Extent, Plan};
    use crate::testing::{adapted, model, wiped};
    use crate::{Event, Gap, Gate, GateVerdict, Judgement, Phase};
    use quorate_models::Stopper;
    use quorate_specification::custom::Properties;
    use std::time::Duration;

    const NO_ROUNDS: Extent = Extent { rounds: 0, exhausts: true, searches_longer: false };

    /// Runs a gate without rounds, which promises these models.
    fn judge(gate: Gate, models: Vec<Model>, observer: &mut dyn FnMut(Event<'_>)) -> Judgement {
        let promised = models.into_iter().map(|model| Model { is_promised: true, ..model });
        gate.threads(1).run_plan(Plan::of(promised.collect(), NO_ROUNDS), observer)
    }

    fn incomplete(gap: Gap) -> GateVerdict {
        GateVerdict::Incomplete([gap].into())
    }

    #[test]
    fn a_pass_goes_through_each_phase_and_its_progress_only_grows() {
        let mut phases = Vec::new();
        let mut shares = Vec::new();
        let models = vec![model("2of2/read"), model("2of2/command")];
        let judgement = judge(Gate::default(), models, &mut |event| match event {
            Event::Phase(phase) => phases.push(phase),
            Event::Progress(progress) => shares.push(progress.share),
            Event::Ended(_) | Event::OwnRules(_) => {}
        });

        assert_eq!(judgement.verdict, GateVerdict::Passed);
        assert_eq!((judgement.own_rules.ended, judgement.own_rules.checks), (9, 9));
        assert_eq!(phases, Plan::of(Vec::new(), NO_ROUNDS).phases());
        assert!(shares.is_sorted());
        assert_eq!((shares.first(), shares.last()), (Some(&0.0), Some(&1.0)));
    }

    #[test]
    fn the_first_violation_ends_the_gate() {
        let models = vec![wiped("2of2/split-vote"), model("2of2/read")];
        let judgement = judge(Gate::default(), models, &mut |_| {});
        assert!(matches!(judgement.verdict, GateVerdict::Violated(_)));
        assert_eq!(judgement.violation().unwrap().0.name(), "2of2/split-vote");
        assert!(matches!(judgement.records[1].outcome.ending, Ending::NotRun(NotRun::Violation)));
    }

    #[test]
    fn a_promised_model_without_its_feature_is_no_pass() {
        let models = vec![adapted("2of2/transfer", |bounds| bounds.transfers = 0)];
        assert_eq!(judge(Gate::default(), models, &mut |_| {}).verdict, incomplete(Gap::Vacuous));
    }

    #[test]
    fn a_formula_that_no_check_has_tested_is_no_pass() {
        for text in ["Idle == Len(committed) > 9999 => Len(committed) > 0", "Live == <>[]TRUE"] {
            let gate = Gate::default().properties(&Properties::parse(text).unwrap());
            let judgement = judge(gate, vec![model("2of2/read")], &mut |_| {});
            assert_eq!(judgement.verdict, incomplete(Gap::Unchecked), "{text}");
        }
    }

    #[test]
    fn a_gate_without_time_is_no_pass_even_if_it_promises_nothing() {
        let judgement = judge(Gate::default().budget(Duration::ZERO), Vec::new(), &mut |_| {});
        assert_eq!(judgement.verdict, incomplete(Gap::Time));
    }

    #[test]
    fn an_interrupt_ends_a_gate_that_searches_longer_without_a_pass() {
        let stopper = Stopper::default();
        let plan = Plan::of(Vec::new(), Extent { searches_longer: true, ..NO_ROUNDS });
        let judgement = Gate::default().stopper(stopper.clone()).run_plan(plan, &mut |event| {
            if matches!(event, Event::Phase(Phase::FurtherRound(_))) {
                stopper.interrupt();
            }
        });
        assert_eq!(judgement.verdict, incomplete(Gap::Interrupt));
    }
}
