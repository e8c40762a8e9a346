//! Exports runs for other tools: as a Mermaid sequence diagram, and as an ITF trace.
//!
//! `scenario` and `recordings` produce the `step`s of a run, and `mermaid` and `itf` write them.

mod documents;
mod itf;
mod mermaid;
mod recordings;
mod scenario;
mod step;

use crate::cli::shell::exit::Failure;
use crate::cli::shell::files::Files;
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::terminal::note;
use crate::cli::shell::values;
use documents::Documents;
use quorate_audit::Report;
use quorate_models::Counterexample;
use quorate_specification::{Replay, Violation};
use std::path::PathBuf;

/// The options of a command that exports its run.
#[derive(clap::Args, Clone, Debug)]
pub(crate) struct Export {
    /// Save the run as a Mermaid sequence diagram
    #[arg(long, value_name = "FILE")]
    mermaid: Option<PathBuf>,
    /// Save the states of the run in the Informal Trace Format of Apalache and Quint
    #[arg(long, value_name = "FILE")]
    itf: Option<PathBuf>,
    /// Export only the last N steps
    #[arg(long, value_name = "N", value_parser = values::number::<u64>(1..=u64::MAX, 100))]
    last: Option<u64>,
}

impl Export {
    /// Returns the files that these options name.
    pub(crate) fn files(&self) -> Files {
        Files::default()
            .writes("--mermaid", self.mermaid.as_deref())
            .writes("--itf", self.itf.as_deref())
    }

    /// Checks the options before the work begins.
    pub(crate) fn check(&self) -> Result<(), Failure> {
        if self.last.is_some() && !self.is_wanted() {
            let expected =
                format!("expected --mermaid or --itf with it; try {QUORATE} help replay");
            return Err(Failure::usage(format_args!("--last: nothing is exported; {expected}")));
        }
        Ok(())
    }

    /// Exports the run of a scenario, up to its verdict. A diagram marks the property of that
    /// verdict, and the `selected` ones.
    pub(crate) fn scenario(
        &self,
        name: &str,
        text: &str,
        run: &Replay,
        selected: &[&str],
    ) -> Result<(), Failure> {
        let Some(mut documents) = self.begin(name, run.performed.len() as u64) else {
            return Ok(());
        };
        let mut marked = selected.to_vec();
        marked.extend(run.violation.iter().map(|found| found.property));
        scenario::export(text, &marked, &mut documents)?;
        documents.save(run.violation.as_ref())
    }

    /// Exports a run that a search has found. A goal is no violation.
    pub(crate) fn found(&self, run: &Counterexample, is_goal: bool) -> Result<(), Failure> {
        let Counterexample { property, why, steps, script, .. } = run;
        let Some(mut documents) = self.begin(property, steps.len() as u64) else { return Ok(()) };
        let marked = (!is_goal).then_some(*property);
        scenario::export(script, marked.as_slice(), &mut documents)?;
        documents.save((!is_goal).then_some(&Violation { property, why: why.clone() }))
    }

    /// Exports the steps that an audit has checked. It reads the recordings again.
    pub(crate) fn audit(&self, directories: &[PathBuf], report: &Report) -> Result<(), Failure> {
        let inputs = report.servers.iter().map(|coverage| coverage.inputs).sum();
        let Some(mut documents) = self.begin("audit", inputs) else { return Ok(()) };
        if inputs == 0 && report.finding.is_some() {
            note(
                "nothing is exported, because the violation precedes the servers' first common step",
            );
            return Ok(());
        }

        recordings::export(directories, &mut documents)?;
        documents.save(report.finding.as_ref().map(|found| &found.violation))
    }

    /// Returns the value of `--last`.
    pub(crate) const fn last(&self) -> Option<u64> {
        self.last
    }

    pub(crate) const fn is_wanted(&self) -> bool {
        self.mermaid.is_some() || self.itf.is_some()
    }

    fn begin(&self, name: &str, steps: u64) -> Option<Documents<'_>> {
        let first = self.last.map_or(0, |last| steps.saturating_sub(last));
        let (mermaid, itf) = (self.mermaid.as_deref(), self.itf.as_deref());
        self.is_wanted().then(|| Documents::new(name, first..=steps, mermaid, itf))
    }
}
