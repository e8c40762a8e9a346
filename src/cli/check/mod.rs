//! `quorate check`: explores a model exhaustively.

pub(crate) mod arguments;
mod checkpoint;
mod counts;
mod covering;
mod finished;
mod json;
mod on_disk;
#[cfg(feature = "distributed")]
mod processes;
mod progress;
mod render;
mod selection;
mod without_leader;

use crate::cli::allocator::request_huge_pages;
use crate::cli::command_line::CommandLine;
use crate::cli::end_to_end::{EndToEnd, is_local};
use crate::cli::exit::{Exit, Failure};
use crate::cli::output_file::{COUNTEREXAMPLE, must_be_writable, write};
use crate::cli::terminal::{note, print};
use crate::cli::values::Format;
use crate::cli::{coverage, explore, formulas, inductive, interrupt, invariants};
use arguments::{CheckArguments, Engine};
use checkpoint::Subject;
use finished::{Covered, Finished};
use progress::ProgressPrinter;
use quorate_models::fast::Reductions;
use quorate_models::on_disk::{ErrorKind, Workers};
use quorate_models::{
    Coverage, Named, Options, Report, Search, StopReason, Verdict, check_on_disk_with, check_with,
};
use quorate_proofs::evaluate::Formulas;
use quorate_specification::ExtraCheck;
use quorate_specification::custom::{EVALUATION, Properties};
use std::path::PathBuf;
use std::process::Child;
use std::sync::Arc;
use std::time::Instant;

pub(crate) fn run(arguments: &CheckArguments, line: &CommandLine) -> Result<Exit, Failure> {
    let begun = on_disk::first_start();
    let (custom, mut arguments) = (arguments.invariants.load()?, arguments.clone());
    let resolve = |word| selection::resolve(word, &custom, line);
    arguments.property = arguments.property.map(resolve).transpose()?;
    let (custom, arguments) = (&custom.select(arguments.property), &arguments);
    arguments.validate_together(line)?;
    let Some(model) = arguments.model() else { return without_leader::run(arguments.format) };
    must_be_writable("--save", arguments.save.as_deref())?;
    must_be_writable("--html", arguments.html.as_deref())?;
    coverage::must_be_mergeable(arguments.coverage.as_deref())?;
    request_huge_pages();
    let formulas = arguments.formulas.then(formulas::prepared);
    let check = Check { arguments, line, model, custom, begun, formulas };
    if arguments.covers(model) {
        return check.covering();
    }
    if !arguments.is_on_disk() {
        return check.in_memory();
    }
    let mut children = Vec::new();
    let exit = check.on_disk(&mut children);
    children.iter_mut().for_each(|child| drop(child.wait()));
    exit
}

/// A check of a model of the protocol.
struct Check<'a> {
    arguments: &'a CheckArguments,
    line: &'a CommandLine,
    model: &'static Named,
    /// The properties of `--invariant` that are checked.
    custom: &'a Properties,
    begun: Instant,
    formulas: Option<Arc<Formulas>>,
}

impl Check<'_> {
    fn in_memory(&self) -> Result<Exit, Failure> {
        let Check { arguments, line, model, custom, begun, .. } = *self;
        let options =
            Options { checkpoint: checkpoint::open(arguments, model, custom)?, ..self.options()? };
        if arguments.begins_with_induction()
            && !inductive::precede(options.threads, arguments.time_limit, &options.stopper)?
        {
            return Ok(Exit::Violated);
        }
        let mut printer = self.announce().with_hint(self.hint(&options));
        let report = check_with(&arguments.bounds(model), &options, custom, &mut move |progress| {
            printer.show(progress)
        });
        if let Verdict::Incomplete(StopReason::Memory(limit)) = report.verdict
            && arguments.search.is_none()
            // Never discard the work of earlier runs unless the user asks.
            && report.restored == 0
            && !options.stopper.is_interrupted()
        {
            // A checkpoint that cannot be deleted only costs space.
            options.checkpoint.iter().for_each(|checkpoint| drop(checkpoint.delete()));
            return Err(on_disk::start_again(line, limit, begun));
        }
        self.finish(&options, report, None, arguments.checkpoint.clone(), 1)
    }

    /// Searches on disk. Adds the processes that it starts to `children`.
    fn on_disk(&self, children: &mut Vec<Child>) -> Result<Exit, Failure> {
        let Check { arguments, line, model, custom, .. } = *self;
        checkpoint::must_not_be_in_memory(arguments)?;
        on_disk::reserve_files(arguments.threads())?;
        let subject = Subject::of(arguments, model, custom)?;
        let workers = self.workers(&subject, children)?;
        let Workers { process, processes, .. } = workers;
        let storage = on_disk::storage(arguments, &subject, processes);
        let mut options = self.options()?;
        // A child shares its terminal with process 0, which reports for it and enforces the limits.
        let is_child = process > 0 && arguments.hosts.is_none();
        if is_child {
            (options.limits.time, options.limits.states) = (None, None);
        }
        let mut printer = (!is_child).then(|| self.announce().with_hint(self.hint(&options)));
        let bounds = arguments.bounds(model);
        let result = check_on_disk_with(&bounds, &options, custom, &storage, workers, &mut {
            move |progress| printer.iter_mut().for_each(|printer| printer.show(progress))
        });
        if arguments.checkpoint.is_none() {
            // This succeeds only after all workers have deleted their files.
            let _ = std::fs::remove_dir(&storage.folder);
        }
        let report = match result {
            Ok(report) if process == 0 => {
                return self.finish(&options, report, None, Some(storage.folder), processes);
            }
            Ok(report) => report,
            Err(error) if is_child && (error.kind, error.process) != (ErrorKind::Lost, Some(0)) => {
                return Ok(Exit::Incomplete);
            }
            Err(error) => return Err(on_disk::failure(&error, arguments, line)),
        };
        match report.verdict {
            Verdict::Incomplete(why) if !is_child || matches!(why, StopReason::Memory(_)) => {
                note(&format!("process {process}: INCOMPLETE: stopped by {why}"));
            }
            _ if is_child => {}
            _ => note(&format!("process {process}: done; process 0 prints the report")),
        }
        Ok(exit(&report.verdict))
    }

    #[cfg_attr(not(feature = "distributed"), allow(unused_variables, clippy::ptr_arg))]
    fn workers(&self, subject: &Subject, children: &mut Vec<Child>) -> Result<Workers, Failure> {
        let Check { arguments, line, .. } = *self;
        match (arguments.local_processes(), &arguments.hosts) {
            (1, None) => Ok(Workers::threads(arguments.threads())),
            #[cfg(feature = "distributed")]
            _ => processes::connect(arguments, line, subject, children),
            #[cfg(not(feature = "distributed"))]
            _ => Err(Failure::new(
                Exit::Unavailable,
                "several processes; expected a build with the feature `distributed`; try cargo \
                 install --locked --path . --features distributed",
            )),
        }
    }

    /// Returns the search options. From here on, a signal stops the search gracefully.
    fn options(&self) -> Result<Options, Failure> {
        let Check { arguments, model, begun, .. } = *self;
        Ok(Options {
            mode: arguments.mode(model),
            validate: arguments.validate,
            goal: None,
            reductions: Reductions::ALL,
            search: if arguments.search == Some(Engine::Bfs) { Search::Bfs } else { Search::Dfs },
            threads: arguments.threads(),
            property: arguments.property,
            recovery: arguments.recovery,
            limits: arguments.limits(),
            begun,
            stopper: interrupt::stopper()?,
            required: arguments.required(model),
            recorded: arguments.recorded(model).filter(|_| !arguments.update_counts),
            extra_check: self.formulas.clone().map(|formulas| -> Arc<dyn ExtraCheck> { formulas }),
            checkpoint: None,
        })
    }

    /// Announces the start of the search.
    fn announce(&self) -> ProgressPrinter {
        let Check { arguments, model, .. } = *self;
        if arguments.format == Format::Human {
            let bounds = arguments.bounds(model);
            let subject = render::subject(model.name, &arguments.changes(), &bounds);
            note(&format!("checking {subject}"));
        }
        ProgressPrinter::new(arguments.recorded(model))
    }

    /// Prints the report, and saves the files that the options name.
    fn finish(
        &self,
        options: &Options,
        mut report: Report,
        covered: Option<Covered>,
        folder: Option<PathBuf>,
        processes: usize,
    ) -> Result<Exit, Failure> {
        let Check { arguments, line, model, custom, .. } = *self;
        // With overridden bounds, the model's required goals may be unreachable, so they are only
        // listed.
        let required = model.required.iter().copied();
        report.missing = required.filter(|name| !report.reached.contains(name)).collect();
        // A search may have taken hours, so its report comes before any error in saving these
        // files.
        let (merged, failure) = match self.save_files(&report) {
            Ok(merged) => (merged, None),
            Err(failure) => (None, Some(failure)),
        };
        if let Verdict::Violated(found) = &report.verdict {
            let save = || line.with("--save", COUNTEREXAMPLE).to_string();
            let saved = arguments.save.as_deref().filter(|_| failure.is_none());
            let next = saved.map_or_else(save, explore::command);
            invariants::must_be_verdict(found.property, &found.why, next)?;
        }
        let evaluated = self.formulas.as_ref().map(|formulas| formulas.evaluated());
        let mut finished = Finished {
            end_to_end: self.end_to_end(options, &report),
            arguments,
            line,
            model,
            custom,
            report,
            covered,
            evaluated,
            merged,
            folder,
            processes,
        };
        finished.compare_sets();
        match arguments.format {
            Format::Human => print(&finished.text())?,
            Format::Json => print(&format!("{:#}\n", finished.json()))?,
        };
        let report = &finished.report;
        if arguments.update_counts {
            match report.verdict {
                Verdict::Exhausted => counts::record(&finished)?,
                _ => note("counts: not recorded; expected the verdict EXHAUSTED"),
            }
        }
        failure.map_or(Ok(exit(&report.verdict)), Err)
    }

    /// Checks the end-to-end properties, if a search for all properties has ended at a local one.
    fn end_to_end(&self, options: &Options, report: &Report) -> Option<EndToEnd> {
        let Check { arguments, model, .. } = *self;
        let time = arguments.end_to_end;
        let is_open =
            matches!(&report.verdict, Verdict::Violated(found) if is_local(found.property));
        (is_open && arguments.property.is_none() && !time.is_zero())
            .then(|| EndToEnd::search(&arguments.bounds(model), options, time))
    }

    /// Saves the counterexample and the coverage. Returns the merged coverage.
    fn save_files(&self, report: &Report) -> Result<Option<Coverage>, Failure> {
        let arguments = self.arguments;
        if let Verdict::Violated(found) = &report.verdict {
            arguments.save.iter().try_for_each(|file| write(file, &found.script))?;
            explore::save_page(arguments.html.as_deref(), found.property, &found.script)?;
        }
        coverage::merge(arguments.coverage.as_deref(), Coverage::of_check(report))
    }
}

fn exit(verdict: &Verdict) -> Exit {
    match verdict {
        Verdict::Exhausted => Exit::Holds,
        Verdict::Violated(found) if found.property == EVALUATION => Exit::BadData,
        Verdict::Violated(_) | Verdict::Vacuous | Verdict::CountChanged(_) => Exit::Violated,
        Verdict::Incomplete(_) => Exit::Incomplete,
    }
}
