//! The command that proves the core.

mod blame;
mod coverage;
mod edits;
mod mutations;
mod order;
mod parallel;

use clap::Parser;
use parallel::{in_parallel, with_progress};
use quorate_core_proof::executor::{Program, Settings, Solver, Step};
use quorate_core_proof::proof::{Options, Outcome, harness_files, prove_counting};
use quorate_core_proof::{interface, scope};
use std::path::{Path, PathBuf};
use std::process::ExitCode;

/// The name that the harness has for the file of `--transport`.
const TRANSPORT: &str = "../replica/peers/rewrite.rs";

/// Proves that the source of the core refines proofs/replication.epr and proofs/clients.epr.
///
/// The exit status is 0 if all steps that ran hold, 1 if a goal fails, 2 if the executor refuses
/// the source, and 3 if there is no solver or it keeps crashing.
#[derive(Parser)]
struct Arguments {
    /// Runs only these steps. `receive` means each `receive.*`
    steps: Vec<String>,
    /// Lists the steps
    #[arg(long)]
    list: bool,
    /// Lists the public functions of the core that have no contract
    #[arg(long, conflicts_with_all = ["steps", "list", "mutations"])]
    unproved: bool,
    /// After the proof, tries all mutations of the core in models/mutants, or the named ones
    #[arg(long, value_name = "NAME", num_args = 0.., conflicts_with = "steps")]
    mutations: Option<Vec<String>>,
    /// The folder with the source of the core
    #[arg(long, value_name = "FOLDER", default_value = "src/core")]
    core: PathBuf,
    /// The file in which the transport makes messages
    #[arg(long, value_name = "FILE", default_value = "src/replica/peers/rewrite.rs")]
    transport: PathBuf,
    /// The folder with the text of the proof
    #[arg(long, value_name = "FOLDER", default_value = "proofs/core/harness")]
    harness: PathBuf,
    /// The z3 to run
    #[arg(long, value_name = "PROGRAM", default_value = "z3")]
    solver: PathBuf,
    /// The first seed of the solver
    #[arg(long, default_value_t = 0)]
    seed: u32,
    /// The number of steps that run at once [default: the number of cores]
    #[arg(long)]
    threads: Option<std::num::NonZeroUsize>,
    /// Stops at the first failure, and begins with refusals and the steps that reach your edits
    #[arg(long)]
    first: bool,
    /// Stores the answers of the solver in this folder, and trusts those that are there
    #[arg(long, value_name = "FOLDER")]
    cache: Option<PathBuf>,
    /// Writes the query of each goal that fails to this folder, and prints repeated attempts
    #[arg(long, value_name = "FOLDER")]
    keep: Option<PathBuf>,
}

fn main() -> ExitCode {
    run(Arguments::parse()).unwrap_or_else(|why| {
        println!("NOT PROVED: {why}");
        ExitCode::from(2)
    })
}

fn run(arguments: Arguments) -> Result<ExitCode, String> {
    let files = harness_files(&arguments.harness)?;
    let harness = files.iter().map(|file| Ok((file.display().to_string(), read(file)?)));
    let harness: Vec<(String, String)> = harness.collect::<Result<_, String>>()?;
    let source = |file: &str| match file {
        TRANSPORT => read(&arguments.transport),
        _ => read(&arguments.core.join(file)),
    };
    let program = Program::parse(&source, &harness)?;
    blame::check_names(program, &files)?;
    scope::check(program, &source)?;
    let steps = select(program, &arguments.steps)?;
    if arguments.list {
        steps.iter().for_each(|step| println!("{}", step.name));
        return Ok(ExitCode::SUCCESS);
    }
    if arguments.unproved {
        interface::unproved(program).iter().for_each(|function| println!("{function}"));
        return Ok(ExitCode::SUCCESS);
    }
    for folder in arguments.cache.iter().chain(&arguments.keep) {
        std::fs::create_dir_all(folder)
            .map_err(|error| format!("{}: {error}", folder.display()))?;
    }
    let settings =
        Settings { program: arguments.solver, seed: arguments.seed, cache: arguments.cache };
    let version = match Solver::new(settings.clone()).version() {
        Ok(answer) => answer.split('"').nth(1).unwrap_or("of an unknown version").to_owned(),
        Err(why) => {
            println!("NOT RUN: {why}. Install z3, or name it with --solver.");
            return Ok(ExitCode::from(3));
        }
    };

    let threads =
        arguments.threads.or(std::thread::available_parallelism().ok()).map_or(1, usize::from);
    let first = arguments.first || arguments.mutations.is_some();
    let options = Options { settings, first, keep: arguments.keep, threads };
    let groups = if arguments.first && steps.len() > 1 {
        order::likely_failures_first(program, &steps, &options, &arguments.core)
    } else {
        vec![steps.clone()]
    };
    let outcomes = prove_all(program, &groups, &options, &arguments.core);
    if let Some(code) = report_failure(&outcomes, &version) {
        return Ok(code);
    } else if !arguments.steps.is_empty() {
        println!(
            "INCOMPLETE: the goals of {} of {} steps hold. A proof needs a run of all steps.",
            steps.len(),
            program.steps.len()
        );
    } else {
        interface::check_contracts(program, &outcomes)?;
        coverage::print(program, &outcomes);
        let cached = if options.settings.cache.is_some() { ", and stored answers" } else { "" };
        println!(
            "PROVED: {} refines replication.epr and clients.epr (z3 {version}, seed {}{cached}).",
            arguments.core.display(),
            arguments.seed
        );
    }
    let run = |names| mutations::run(&source, &harness, names, program, &outcomes, &options);
    Ok(ExitCode::from(u8::from(!arguments.mutations.as_deref().map_or(Ok(true), run)?)))
}

/// Prints the verdict and returns its exit code, unless all steps hold.
fn report_failure(outcomes: &[Outcome], version: &str) -> Option<ExitCode> {
    let has_failed = |outcome: &&Outcome| !outcome.is_proved() && outcome.crash.is_none();
    let failed: Vec<&Outcome> = outcomes.iter().filter(has_failed).collect();
    if !failed.is_empty() {
        println!("NOT PROVED: {} of the {} steps that ran failed.", failed.len(), outcomes.len());
        let fails_at_goal = failed.iter().any(|outcome| !outcome.failures.is_empty());
        return Some(ExitCode::from(if fails_at_goal { 1 } else { 2 }));
    }

    let status = outcomes.iter().find_map(|outcome| outcome.crash)?;
    println!(
        "NOT RUN: z3 {version} keeps crashing ({status}). Name another version with --solver."
    );
    Some(ExitCode::from(3))
}

/// Runs the steps of each group in parallel, and prints their results. A group that fails is the
/// last. Returns the outcomes in the order of the program's steps.
fn prove_all(
    program: &'static Program,
    groups: &[Vec<&'static Step>],
    options: &Options,
    core: &Path,
) -> Vec<Outcome> {
    let mut outcomes = Vec::new();
    for group in groups {
        outcomes.extend(with_progress(|progress| {
            in_parallel(group, options.threads, &|step| {
                let outcome = progress
                    .of_step(&step.name, |on_path| prove_counting(program, step, options, on_path));
                let outcome = blame::with_edits(outcome, program, core);
                print_step(step, &outcome);
                let goes_on = outcome.is_proved() || !options.first;
                ((&step.name, outcome), goes_on)
            })
        }));
        if outcomes.iter().any(|(_, outcome)| !outcome.is_proved()) {
            break;
        }
    }

    outcomes.sort_by_key(|(name, _)| program.steps.iter().position(|step| step.name == **name));
    outcomes.into_iter().map(|(_, outcome)| outcome).collect()
}

fn read(file: &Path) -> Result<String, String> {
    quorate_text::read(file, 1 << 20).map_err(|error| format!("{}: {error}", file.display()))
}

/// Returns the steps with these names in this order, or all steps.
fn select(program: &'static Program, names: &[String]) -> Result<Vec<&'static Step>, String> {
    let mut steps: Vec<&Step> = program.steps.iter().filter(|_| names.is_empty()).collect();
    for name in names {
        let mut named = program.steps.iter().filter(|step| step.is_named(name)).peekable();
        named.peek().ok_or(format!("there is no step {name:?}. --list names the steps."))?;
        let new: Vec<&Step> =
            named.filter(|step| steps.iter().all(|other| other.name != step.name)).collect();
        steps.extend(new);
    }
    if steps.is_empty() { Err("the harness has no steps".into()) } else { Ok(steps) }
}

fn print_step(step: &Step, outcome: &Outcome) {
    let _together = std::io::stdout().lock();
    let verdict = match outcome.crash {
        Some(_) => "no verdict: z3 crashed",
        None if outcome.is_proved() => "holds",
        None => "FAILED",
    };
    println!("{:<40}{:>5} paths{:>6} goals  {verdict}", step.name, outcome.paths, outcome.goals);
    outcome.failures.iter().for_each(|failure| print!("{}", failure.report));
    outcome.refusal.iter().for_each(|why| println!("  step {}: refused: {why}", step.name));
}
