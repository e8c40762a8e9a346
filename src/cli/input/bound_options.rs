//! The options of `check` and `show` that override the bounds of a model.

use crate::cli::shell::command_line::CommandLine;
use crate::cli::shell::exit::Failure;
use crate::cli::shell::text::count;
use crate::cli::shell::values::{self, one_of};
use clap::{ArgMatches, Command, FromArgMatches};
use quorate_cluster::{NetworkKind, Setup};
use quorate_core::Configuration;
use quorate_models::{BOUNDS, Bound, Bounds, Domain};

/// The value of `--leader-timeouts` that means `yes`, and also assumes ordered timers.
const ORDERED: &str = "ordered";

/// Overrides of a model's bounds: one option for each row of [`BOUNDS`].
#[derive(Clone, Debug)]
pub(crate) struct BoundOptions(Vec<(&'static Bound, String)>);

impl BoundOptions {
    /// Returns whether the command line sets the bound with this flag.
    pub(crate) fn has(&self, flag: &str) -> bool {
        self.0.iter().any(|(bound, _)| bound.flag == flag)
    }

    /// Returns the bounds that the command line sets.
    pub(crate) fn bounds(&self) -> impl Iterator<Item = &'static Bound> {
        self.0.iter().map(|(bound, _)| *bound)
    }

    /// Returns whether the command line sets no bound.
    pub(crate) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether the command line assumes an order of the election timers.
    pub(crate) fn has_ordered_timers(&self) -> bool {
        self.0.iter().any(|(_, value)| value == ORDERED)
    }

    /// Returns the options as they were given, each after a space.
    pub(crate) fn words(&self) -> String {
        self.0.iter().map(|(bound, value)| format!(" --{} {value}", bound.flag)).collect()
    }

    /// Returns the options of the faults that an edit has added. No model has those, so each
    /// suggested command must keep them.
    pub(crate) fn added_faults(&self) -> BoundOptions {
        let flags = self.apply(Bounds::LEAST).added_faults();
        let kept = self.0.iter().filter(|(bound, _)| flags.contains(&bound.flag));
        BoundOptions(kept.cloned().collect())
    }

    /// Returns a command line without these options, except for added faults.
    pub(crate) fn removed_from(&self, line: &CommandLine) -> CommandLine {
        let faults = self.added_faults();
        let removed = self.bounds().filter(|bound| !faults.has(bound.flag));
        removed.fold(line.clone(), |line, bound| line.without(&format!("--{}", bound.flag)))
    }

    /// Rejects `--duplicates` in a network that would ignore it, and voters or learners without a
    /// server.
    pub(crate) fn must_take_effect(
        &self,
        bounds: &Bounds,
        line: &CommandLine,
    ) -> Result<(), Failure> {
        if self.has("duplicates") && bounds.duplicates > 0 && bounds.network == NetworkKind::Facts {
            return Err(Failure::usage(format_args!(
                "--duplicates; expected 0 in the network of facts, which repeats any message; try {}",
                line.with("--network", "in-flight")
            )));
        }

        if self.has("voters") && bounds.voters > bounds.servers {
            let needed = (bounds.voters + bounds.learners).min(Configuration::MAX_VOTERS as u8);
            return Err(Failure::usage(format_args!(
                "--voters: {}; expected at most the number of servers; try {}",
                bounds.voters,
                line.with("--servers", &needed.to_string())
            )));
        }

        let Setup { voters, learners, .. } = bounds.setup();
        if learners < bounds.learners {
            let needed = voters + bounds.learners;
            let remedy = if usize::from(needed) <= Configuration::MAX_VOTERS {
                line.with("--servers", &needed.to_string())
            } else {
                line.with("--learners", &learners.to_string())
            };
            return Err(Failure::usage(format_args!(
                "--learners {}; expected at most {learners} beside {}; try {remedy}",
                bounds.learners,
                count(voters.into(), "voter")
            )));
        }
        Ok(())
    }

    /// Returns the bounds of a model with these overrides.
    pub(crate) fn apply(&self, mut bounds: Bounds) -> Bounds {
        for (bound, value) in &self.0 {
            let value = if value == ORDERED { "yes" } else { value };
            bound.parse(&mut bounds, value).expect("the command line was parsed");
        }
        bounds
    }
}

impl clap::Args for BoundOptions {
    fn augment_args(command: Command) -> Command {
        command.next_help_heading("Bounds (override the model's)").args(BOUNDS.iter().map(argument))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

/// Returns the option that sets a bound.
fn argument(bound: &'static Bound) -> clap::Arg {
    let (first, rest) = bound.meaning.split_at(1);
    let help = first.to_uppercase() + rest;
    let argument = clap::Arg::new(bound.flag).long(bound.flag).help(help.clone());
    let (name, range) = match bound.domain {
        Domain::Word(words) if bound.flag == "leader-timeouts" => {
            let help =
                format!("{help}; `{ORDERED}` also assumes the order of timers that leases need");
            let words = words.iter().chain(&[ORDERED]).map(|word| (*word, (*word).to_owned()));
            return argument.help(help).value_name("WORD").value_parser(one_of(words));
        }
        Domain::Word(words) => {
            let words = words.iter().map(|word| (*word, (*word).to_owned()));
            return argument.value_name("WORD").value_parser(one_of(words));
        }
        Domain::Number(least, most) => ("N", least..=most),
        Domain::Budget(most) => ("N|any", 0..=most),
    };
    let parse = move |text: &str| match values::number::<u64>(range.clone(), 1)(text) {
        Ok(number) => Ok(number.to_string()),
        Err(_) if name == "N|any" && values::is_name(text, "any") => Ok("any".to_owned()),
        Err(wrong) => Err(values::Expected::new(bound.domain, wrong.correction)),
    };
    argument.value_name(name).value_parser(parse)
}

impl FromArgMatches for BoundOptions {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let given =
            |bound: &'static Bound| Some((bound, matches.get_one::<String>(bound.flag)?.clone()));
        Ok(BoundOptions(BOUNDS.iter().filter_map(given).collect()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}
