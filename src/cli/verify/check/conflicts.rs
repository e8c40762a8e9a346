//! Rejects the options of `quorate check` that exclude each other.

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::Failure;
use crate::cli::shell::invocation::QUORATE;
use crate::cli::shell::memory;
use crate::cli::verify::check::arguments::{CheckArguments, QUORUM_WITHOUT_LEADER};
use crate::cli::verify::check::resolved::{Resolved, needs_refinement};
use quorate_models::on_disk::has_checkpoint;
use quorate_models::{Bounds, Engine, Mode};
use quorate_specification::recovery::{Possibility, RECOVERABILITY};
use quorate_specification::{FORMULAS, REFINEMENT};
use std::fmt::Display;

impl CheckArguments {
    /// Rejects a property, or an option about one, that the other options exclude.
    fn validate_property(&self, bounds: &Bounds, line: &CommandLine) -> Result<(), Failure> {
        if self.minority_down.is_some() && self.recovery == Some(false) {
            return refuse("--minority-down", "--recovery yes", &line.with("--recovery", "yes"));
        }

        let Some(property) = self.property else { return Ok(()) };
        if self.minority_down.is_some() && property != RECOVERABILITY {
            let instead = line.with("--property", RECOVERABILITY);
            return refuse("--minority-down", "a check of Recoverability", &instead);
        }
        let is_given = self.changes.has("refinement");
        let subject = format!("--property: {property:?}");
        if self.continues {
            return refuse(&subject, "all properties with --continue", &line.without("--property"));
        }
        if Possibility::named(property).is_some() && self.recovery == Some(false) {
            return refuse(&subject, "--recovery yes", &line.with("--recovery", "yes"));
        }
        if property == FORMULAS && !self.formulas {
            return refuse(&subject, "--formulas", &format!("{line} --formulas"));
        }
        if needs_refinement(property) && !bounds.refinement {
            return refuse(&subject, "--refinement yes", &line.with("--refinement", "yes"));
        }
        if !needs_refinement(property) && bounds.refinement && is_given {
            let expected = "a property of the refinement";
            return refuse(&subject, expected, &line.with("--property", REFINEMENT));
        }
        Ok(())
    }

    /// Rejects conflicts between the engine and process options.
    fn validate_engine(&self, line: &CommandLine) -> Result<(), Failure> {
        let on_disk = line.with("--search", "disk");
        if self.hosts.is_some() && self.processes.is_some() {
            let expected = "either --processes or --hosts";
            return refuse("--processes", expected, &line.without("--processes"));
        }
        if self.hosts.is_some() && self.process.is_none() {
            return refuse("--hosts", "--process too", &line.with("--process", "0"));
        }
        if self.hosts.is_none() && self.process.is_some() {
            let local = line.without("--process").with("--processes", "2");
            return refuse("--process", "--hosts too", &local);
        }
        let is_distributed = self.processes.is_some() || self.hosts.is_some();
        let is_in_memory = self.search.is_some_and(|engine| engine != Engine::OnDisk);
        if is_distributed && is_in_memory {
            return refuse("--search", "disk with several processes", &on_disk);
        }
        let without_checkpoints = match self.search {
            Some(Engine::Stateright) => Some("stateright's checker"),
            Some(Engine::Covering) => Some("the covering search"),
            Some(Engine::Product) => Some("the product search"),
            _ => None,
        };
        if self.checkpoint.is_some()
            && let Some(search) = without_checkpoints
        {
            let subject = &format!("--checkpoint: {search} saves none");
            let resumable = if self.checkpoint.as_deref().is_some_and(has_checkpoint) {
                on_disk
            } else {
                line.with("--search", "dfs")
            };
            return refuse(subject, "a depth-first or on-disk search", &resumable);
        }
        if self.checkpoint.is_some() && self.search == Some(Engine::BreadthFirst) {
            return refuse("--checkpoint", "a depth-first or on-disk search", &on_disk);
        }
        Ok(())
    }

    /// Rejects incompatible options.
    pub(super) fn validate_together(
        &self,
        resolved: &Resolved,
        line: &CommandLine,
    ) -> Result<(), Failure> {
        let Resolved { model, overridden_bounds, bounds, checked_bounds, mode, .. } = resolved;
        if self.memory_limit.is_some() && !memory::IS_MEASURED {
            let subject = "--memory-limit: the memory is not measured on Windows";
            let bounded = line.without("--memory-limit").with("--state-limit", "10000000");
            return refuse(subject, "a limit of states or time, or WSL", &bounded);
        }
        self.validate_property(overridden_bounds, line)?;
        self.validate_engine(line)?;
        if self.formulas && !bounds.refinement {
            let expected = "a comparison with the abstract protocol";
            return refuse(
                "--formulas: no abstract actions",
                expected,
                &format!("{QUORATE} check refinement --formulas"),
            );
        }
        self.changes.must_take_effect(overridden_bounds, line)?;
        if self.validate && *mode == Mode::Plain {
            return refuse(
                "--validate: plain mode",
                "the fast mode",
                &format!("{QUORATE} check small --validate"),
            );
        }
        let has_other_states = *overridden_bounds != model.bounds
            || checked_bounds != bounds
            || self.has_ordered_timers()
            || !self.without.is_empty()
            || self.term_step.is_some();
        if self.update_counts && (self.property.is_some() || has_other_states) {
            let suggestion = format!("{QUORATE} check {} --update-counts", model.name);
            return refuse(
                "--update-counts",
                "every property and the bounds of the model",
                &suggestion,
            );
        }
        Ok(())
    }
}

/// Rejects the options that the leaderless quorum demonstration would ignore.
pub(super) fn must_have_only_format(line: &CommandLine) -> Result<(), Failure> {
    let is_other = |word: &&std::ffi::OsString| {
        let word = word.to_string_lossy();
        word.starts_with('-') && !word.starts_with("--format")
    };
    match line.options().iter().find(is_other) {
        Some(word) => refuse(
            &format!("option: {word:?}"),
            &format!("no option but --format with {QUORUM_WITHOUT_LEADER}"),
            &format!("{QUORATE} check {QUORUM_WITHOUT_LEADER}"),
        ),
        None => Ok(()),
    }
}

/// Rejects an option and suggests a replacement.
fn refuse(subject: &str, expected: &str, suggestion: &dyn Display) -> Result<(), Failure> {
    Err(Failure::usage(format_args!("{subject}; expected {expected}; try {suggestion}")))
}
