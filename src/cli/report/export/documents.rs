//! Passes the selected steps of a run to the formats, and saves their files.

use super::itf::Itf;
use super::mermaid::Mermaid;
use super::step::Step;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::output_file::write;
use crate::cli::shell::terminal::note;
use crate::cli::shell::text::shown;
use quorate_specification::Violation;
use std::ops::RangeInclusive;
use std::path::Path;

/// The maximum length of a document. Each state of a trace has whole logs.
const MAX_BYTES: usize = 64 << 20;

/// The length of the longest diagram that Mermaid draws with its default settings.
const MERMAID_DEFAULT_LIMIT: usize = 50_000;

/// The documents of one run.
pub(super) struct Documents<'a> {
    /// The numbers of the exported steps. The first one only gives the initial state.
    numbers: RangeInclusive<u64>,
    mermaid: Option<(&'a Path, Mermaid)>,
    itf: Option<(&'a Path, Itf)>,
    /// The properties whose violation an exported step shows.
    violated: Vec<&'static str>,
    /// The number of steps after which a document was too long.
    overflow: Option<u64>,
}

impl<'a> Documents<'a> {
    pub(super) fn new(
        name: &str,
        numbers: RangeInclusive<u64>,
        mermaid: Option<&'a Path>,
        itf: Option<&'a Path>,
    ) -> Documents<'a> {
        let mermaid = mermaid.map(|file| (file, Mermaid::new(name)));
        let itf = itf.map(|file| (file, Itf::new(name)));
        Documents { numbers, mermaid, itf, violated: Vec::new(), overflow: None }
    }

    /// Returns whether a format reads the history of a step.
    pub(super) const fn need_history(&self) -> bool {
        self.itf.is_some()
    }

    /// Notes a line of a scenario, such as `loop`, that stands after the next added step.
    pub(super) fn mark(&mut self, line: &str) {
        match (&mut self.itf, line) {
            (Some((_, itf)), "loop") => itf.begin_loop(),
            (Some((_, itf)), "repeat") => itf.end_loop(),
            _ => {}
        }
    }

    pub(super) fn add(&mut self, step: &Step<'_>) {
        // A trace has the whole loop, even if the selected steps begin within it.
        if step.number < *self.numbers.start()
            && let Some((_, itf)) = &mut self.itf
            && itf.has_begun_loop()
        {
            itf.add(step);
        }

        if !self.numbers.contains(&step.number) || self.overflow.is_some() {
            return;
        }
        self.violated.extend(step.violated.iter().map(|(property, _)| *property));
        let lengths = [
            self.mermaid.as_mut().map(|(_, mermaid)| mermaid.add(step)),
            self.itf.as_mut().map(|(_, itf)| itf.add(step)),
        ];
        if lengths.into_iter().flatten().any(|length| length > MAX_BYTES) {
            self.overflow = Some(step.number - self.numbers.start());
        }
    }

    /// Writes the files. The run ends with this verdict.
    pub(super) fn save(self, violation: Option<&Violation>) -> Result<(), Failure> {
        if let Some(steps) = self.overflow {
            let (limit, fewer) = (MAX_BYTES >> 20, (steps / 10).clamp(1, 100));
            let message = format!(
                "export: more than {limit} MiB after {steps} steps; expected fewer; try --last {fewer}"
            );
            return Err(Failure::new(Exit::CannotWrite, message));
        }
        if let Some((file, mermaid)) = self.mermaid {
            let text =
                mermaid.end(violation.filter(|found| !self.violated.contains(&found.property)));
            write(file, &text)?;
            if text.len() > MERMAID_DEFAULT_LIMIT {
                let remedy = "try --last 200, or raise its setting maxTextSize";
                note(&format!("{}: too long for Mermaid's default limit; {remedy}", shown(file)));
            }
        }
        self.itf.map_or(Ok(()), |(file, itf)| write(file, &itf.end(violation)))
    }
}
