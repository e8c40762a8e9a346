//! Mutations: patches that break one rule of the protocol each, and that the checks must find.
//!
//! A check that never fails proves nothing, so `models/mutants` has a patch for each rule.
//!
//! 1. The check that the patch names must pass on an unmodified copy of the source tree.
//! 2. The patch is applied to the copy, and the command is built.
//! 3. The check must find a violation of one of the properties that the patch names. It runs with
//!    all properties, and again with the end-to-end properties only.
//! 4. Each counterexample must also violate the twin of its property in the subset of TLA+.
//! 5. In `quorate ci`, the recorded check must be the first to catch the mutation.
//! 6. The first check of the README must find the best-known bugs.
//! 7. The product search must suspect a mutation for each property.
//!
//! Tests find the mutations of the runtime, and simulations those of whole servers. The search is
//! breadth-first with one thread, so its counterexample is always the same and has minimal length.
//! The copy stays in `target`. It begins with the build output of the source tree, and
//! unchanged files are not written again. The command is built with an incremental profile, so cargo
//! compiles only what a patch changes.

pub(crate) mod compile;
mod edits;
mod first_check;
mod harness;
mod in_ci;
mod matrix;
mod order;
pub(crate) mod patch;
mod product;
pub(crate) mod superset;
pub(crate) mod thin_model;
pub(crate) mod tree;
mod twins;
pub(crate) mod verdict;

use crate::USAGE_ERROR;
use crate::commands::forget_package;
use crate::passed::Passed;
use crate::programs::{CARGO, GIT};
use crate::tally::{NotRun, Tally};
use crate::workspace_root;
use edits::Judge;
use matrix::{CheckResult, MutationResult};
use patch::{END_TO_END_ONLY, EndToEndExpected, Expected, Patch};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::{Command, Output};
use std::time::{Duration, Instant};
use tree::{Tree, copy_build};
use verdict::{Pass, Verdict};

const FOLDER: &str = "models/mutants";

/// The variants of the protocol that the guide discusses. They are checked like mutations, but some
/// are correct, so the kill matrix omits them.
const VARIANTS: &str = "models/variants";

/// Unsafe edits that no small model shows. The check of each replays a scenario.
const EDITS: &str = "models/edits";

/// The page in the folder of the mutations with the catalogue and the kill matrix.
const PAGE: &str = "README.md";

/// Builds the command. The profile and the features follow.
const BUILD: [&str; 4] = ["build", "--quiet", "--locked", "--bin=quorate"];

/// Makes a build incremental. Its profile does not suffice: cargo ignores that if `CI` is set.
const INCREMENTAL: (&str, &str) = ("CARGO_INCREMENTAL", "1");

/// A place and a way to build mutations.
struct Builds {
    /// The folder in `target` with the copy of the source tree and its build output.
    folder: &'static str,
    profile: &'static str,
    /// The build output in `target` with which a new folder begins, and its place there.
    copies: &'static [[&'static str; 2]],
}

/// The builds of the gate and of the [`SAMPLE`], which are those of `cargo quorate`.
const SAMPLE_BUILDS: Builds = Builds {
    folder: "sample",
    profile: "edit-optimised",
    copies: &[["edit-optimised", "build/edit-optimised"]],
};

/// The builds of all other mutations, some of which run tests.
const BUILDS: Builds = Builds {
    folder: "mutants",
    profile: "edit-optimised",
    copies: &[["debug", "build/debug"], ["loom/debug", "loom/debug"]],
};

/// Options of all checks.
const OPTIONS: [&str; 4] = ["--format", "json", "--time-limit", "30m"];

/// Options of a deterministic search. A header may name another search.
const DETERMINISTIC: [&str; 4] = ["--search", "bfs", "--threads", "1"];

/// Options for the unmodified copy, where only the verdict matters.
const COVERING: [&str; 2] = ["--search", "covering"];

/// Words of checks that the covering search refuses, or for which it is slower.
const NOT_COVERING: [&str; 3] = ["--plain", "--validate", "in-flight"];

/// Options of a simulation. It runs one seed after the other until a check fails.
const UNTIL_A_VIOLATION: [&str; 4] = ["--seeds", "1000000", "--minimise", "no"];

/// Options for mutations that violate a safety property. Otherwise the check of the recovery could
/// fail earlier, with a less precise result.
const WITHOUT_RECOVERY: [&str; 2] = ["--recovery", "no"];

/// Options for the check with all properties. The end-to-end check has its own bounds.
const WITHOUT_END_TO_END: [&str; 2] = ["--end-to-end", "no"];

/// The properties that [`WITHOUT_RECOVERY`] switches off.
const POSSIBILITIES: [&str; 2] = ["Recoverability", "TransferCompletes"];

/// The mutations that each change must find. `cargo xtask mutants` runs all.
///
/// A mutation outside the core needs another build of the servers, which takes minutes.
const SAMPLE: [&str; 1] = ["acknowledge_before_durable"];

/// `cargo xtask mutants [NAME...]`: runs the named mutations, or all of them, and updates the kill
/// matrix. Returns the exit code.
pub(crate) fn run(wanted: &[String]) -> u8 {
    let patches = match patch::read_all(&workspace_root().join(FOLDER)) {
        Ok(patches) => patches,
        Err(problem) => return Tally::failure(&problem).report(),
    };
    if let Some(unknown) = wanted.iter().find(|name| !patches.iter().any(|p| p.name == **name)) {
        let known: Vec<&str> = patches.iter().map(|patch| patch.name.as_str()).collect();
        eprintln!("mutation: {unknown:?}; expected one of {}", known.join(", "));
        return USAGE_ERROR;
    }
    let is_wanted = |patch: &&Patch| wanted.is_empty() || wanted.contains(&patch.name);
    let chosen: Vec<&Patch> = patches.iter().filter(is_wanted).collect();
    let (mut tally, rows) = run_patches("mutations", &chosen, &BUILDS, &Passed::default());
    if !rows.is_empty() {
        let page = workspace_root().join(FOLDER).join(PAGE);
        match matrix::write(&page, &rows, &patches) {
            Ok(()) => println!("updated {}", page.display()),
            Err(problem) => tally.add(Tally::failure(&problem)),
        }
    }
    tally.report()
}

/// Runs the sample. Each mutation is one test.
pub(crate) fn run_sample(passed: &Passed) -> Tally {
    run_selection("mutations", FOLDER, &SAMPLE_BUILDS, passed, |name| SAMPLE.contains(&name))
}

/// Runs the mutations that are not in the sample.
pub(crate) fn run_others(passed: &Passed) -> Tally {
    run_selection("mutations", FOLDER, &BUILDS, passed, |name| !SAMPLE.contains(&name))
}

/// Runs the variants.
pub(crate) fn run_variants(passed: &Passed) -> Tally {
    run_selection("variants", VARIANTS, &BUILDS, passed, |_| true)
}

/// Requires that the unchanged core passes the gate.
pub(crate) fn judge_unchanged() -> Tally {
    let runner = Runner::new(&SAMPLE_BUILDS);
    Tally::of("gate", runner.and_then(|runner| runner.judge(None, |judge| judge.passes_the_gate())))
}

/// Lets the command judge one harmful edit.
pub(crate) fn judge_sample() -> Tally {
    let judged = Runner::new(&SAMPLE_BUILDS).and_then(|runner| {
        let file = workspace_root().join(VARIANTS).join(format!("{}.patch", edits::SAMPLE));
        runner.judge(Some(&patch::read(&file)?), |judge| judge.refutes(edits::SAMPLE))
    });
    Tally::of(edits::SAMPLE, judged.map(drop))
}

/// Lets the command judge all unsafe edits, all mutations that harm clients or get stuck, and all
/// variants.
pub(crate) fn judge_all(passed: &Passed) -> Tally {
    try_judge_all(passed).unwrap_or_else(|problem| Tally::failure(&problem))
}

fn try_judge_all(passed: &Passed) -> Result<Tally, String> {
    let runner = Runner::new(&BUILDS)?;
    let unit = runner.judge(None, |judge| judge.unit())?;

    let mut tally = Tally::default();
    for folder in [EDITS, VARIANTS, FOLDER] {
        let patches = patch::read_all(&workspace_root().join(folder))?;
        let mut times = Vec::new();
        for patch in &patches {
            let part = format!("edits: {}", patch.name);
            if folder == EDITS || edits::is_harmful(patch) {
                tally.add(passed.or_run(&part, || {
                    let time = runner.judge(Some(patch), |judge| {
                        if folder == EDITS {
                            judge.shows_violation(&patch.check.join(" "))?;
                        }
                        if patch.name == edits::SKIPS_TERMS {
                            judge.covers_skipped_terms()?;
                        }
                        judge.refutes(&patch.name)
                    });
                    Tally::of(&part, time.map(|time| times.push((time, patch.name.as_str()))))
                }));
            } else if folder == VARIANTS && edits::is_safe(patch) {
                tally.add(judge_safe_variant(&runner, patch, unit, passed));
            } else if folder == FOLDER && edits::is_stuck(patch) {
                tally.add(passed.or_run(&part, || {
                    let time = runner.judge(Some(patch), |judge| judge.finds_it_stuck(&patch.name));
                    Tally::of(&part, time.map(|time| times.push((time, patch.name.as_str()))))
                }));
            } else if let Some(why) = &patch.only_delays {
                println!("== edit {} only delays, so the gate may pass it: {why}", patch.name);
            }
        }
        println!("== edits of {folder}: {}", edits::summary(times));
    }
    Ok(tally)
}

/// Requires that a safe variant passes the gate, and that further rounds do not refute it.
fn judge_safe_variant(runner: &Runner, variant: &Patch, unit: Duration, passed: &Passed) -> Tally {
    let judge = |part: &str, work: &dyn Fn(&Judge<'_>) -> Result<(), String>| {
        let part = format!("edits: {}{part}", variant.name);
        passed.or_run(&part, || Tally::of(&part, runner.judge(Some(variant), work)))
    };
    let mut tally = judge("", &|judge| judge.finds_nothing(variant, unit));
    tally.add(judge(", one round", &|judge| judge.passes_one_round(variant)));
    if variant.name == edits::PASSES_THE_WHOLE_GATE {
        tally.add(judge(", whole gate", &|judge| judge.passes_the_gate()));
    }
    tally
}

/// Reads the mutations, the variants and the unsafe edits.
fn read_with_variants() -> Result<Vec<Patch>, String> {
    let mut patches = patch::read_all(&workspace_root().join(FOLDER))?;
    patches.extend(patch::read_all(&workspace_root().join(VARIANTS))?);
    patches.extend(patch::read_all(&workspace_root().join(EDITS))?);
    Ok(patches)
}

/// Runs the patches of a folder that have a wanted name, and leaves the kill matrix as it is.
fn run_selection(
    step: &str,
    folder: &str,
    builds: &Builds,
    passed: &Passed,
    is_wanted: fn(&str) -> bool,
) -> Tally {
    let patches = match patch::read_all(&workspace_root().join(folder)) {
        Ok(patches) => patches,
        Err(problem) => return Tally::failure(&problem),
    };
    let wanted: Vec<&Patch> = patches.iter().filter(|patch| is_wanted(&patch.name)).collect();
    if wanted.is_empty() {
        return Tally::failure(&format!("{folder}: no patch for the step {step}"));
    }
    run_patches(step, &wanted, builds, passed).0
}

/// Runs the mutations of a step that have not passed yet, and prints and returns their results.
fn run_patches<'a>(
    step: &str,
    patches: &[&'a Patch],
    builds: &Builds,
    passed: &Passed,
) -> (Tally, Vec<(&'a Patch, Option<MutationResult>)>) {
    for program in [CARGO, GIT] {
        if let Err(why) = program.ensure() {
            let how = program.install.to_string();
            let not_run = NotRun { name: step.into(), why, how };
            return (Tally { not_run: vec![not_run], ..Tally::default() }, Vec::new());
        }
    }
    let part = |patch: &Patch| format!("{step}: {}", patch.name);
    let patches = order::by_build(patches);
    let mut runner = match Runner::new(builds) {
        Ok(runner) => runner,
        Err(problem) => return (Tally::failure(&problem), Vec::new()),
    };
    // All baselines run first, so that the unmodified copy is built once. Their errors appear
    // later.
    for patch in patches.iter().filter(|patch| !passed.has(&part(patch))) {
        let _ = runner.baselines_of(patch);
    }
    let mut tally = Tally::default();
    let mut rows: Vec<(&Patch, Option<MutationResult>)> = Vec::new();
    for patch in patches {
        tally.add(passed.or_run(&part(patch), || {
            let result = runner.run_and_print(patch);
            let mut tally = Tally::default();
            tally.count(result.is_some());
            rows.push((patch, result));
            tally
        }));
    }
    println!("{}", matrix::printed(&rows));
    (tally, rows)
}

/// The subcommands in a build of the command. Those for servers take longer to build.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Subcommands {
    OfTheChecker,
    All,
}

impl Subcommands {
    fn for_check(check: &[String]) -> Subcommands {
        if patch::is_simulation(check) { Subcommands::All } else { Subcommands::OfTheChecker }
    }
}

/// Runs mutations on a copy of the source tree.
struct Runner {
    tree: Tree,
    /// The target directory.
    build: PathBuf,
    /// The profile of the command.
    profile: &'static str,
    /// The result of each check, with its options, on the unmodified copy.
    baselines: BTreeMap<Vec<String>, Result<Pass, String>>,
}

impl Runner {
    fn new(builds: &Builds) -> Result<Runner, String> {
        let root = workspace_root();
        let target = root.join("target");
        let folder = target.join(builds.folder);
        let (copy, build) = (folder.join("tree"), folder.join("build"));
        let is_new = !folder.exists();
        let tree = Tree::new(root, copy);
        tree.restore()?;
        if is_new {
            tree.keep_times()?;
            for [from, to] in builds.copies {
                copy_build(&target.join(from), &folder.join(to))?;
            }
        }
        Ok(Runner { tree, build, profile: builds.profile, baselines: BTreeMap::new() })
    }

    /// Runs a mutation and prints its result. Returns the result if it is the expected one.
    fn run_and_print(&mut self, patch: &Patch) -> Option<MutationResult> {
        println!("== mutation {}: {}", patch.name, patch.check.join(" "));
        let begun = Instant::now();
        let result = self.run(patch);
        let seconds = begun.elapsed().as_secs_f64();
        match &result {
            Ok(result) => println!("== {}: {} in {seconds:.1} s", patch.name, result.in_words()),
            Err(problem) => println!("== {}: FAILED in {seconds:.1} s: {problem}", patch.name),
        }
        if let (Ok(_), Some(why)) = (&result, patch.why_not_killed()) {
            println!("   {why}");
        }
        result.ok()
    }

    /// Applies a patch, runs its checks, and restores the copy. An unexpected result is an error.
    fn run(&mut self, patch: &Patch) -> Result<MutationResult, String> {
        let baselines = self.baselines_of(patch)?;
        self.tree.apply(&patch.files())?;
        let result = self.check_mutation(patch, &baselines);
        self.tree.restore()?;
        result
    }

    /// Builds the command with a patch or without one, and calls `work` with it.
    fn judge<T>(
        &self,
        patch: Option<&Patch>,
        work: impl FnOnce(&Judge<'_>) -> Result<T, String>,
    ) -> Result<T, String> {
        self.tree.restore()?;
        if let Some(patch) = patch {
            println!("== edit {}", patch.name);
            self.tree.apply(&patch.files())?;
        }
        self.build(Subcommands::OfTheChecker)?;
        work(&Judge { program: &self.program(), tree: self.tree.path() })
    }

    /// Runs the checks of an applied patch.
    fn check_mutation(&self, patch: &Patch, baselines: &[Pass]) -> Result<MutationResult, String> {
        let mut checks = patch.check.split(|word| word == ";");
        let verdict = self.build_and_check(checks.next().unwrap_or_default(), &options(patch))?;
        let all = match &patch.expected {
            Expected::Holds(goals) => {
                let pass = verdict.no_violation()?;
                verdict.reaches(goals)?;
                if patch.name == compile::RECIPE {
                    let judge = Judge { program: &self.program(), tree: self.tree.path() };
                    judge.names_the_unknown_parts()?;
                }
                for check in checks {
                    self.check(check, &options(patch))?.no_violation()?;
                }
                CheckResult::NotKilled(pass.states)
            }
            Expected::Killed(killed_by) => CheckResult::Killed(verdict.kill(killed_by)?),
            Expected::Equivalent(_) => {
                let pass = verdict.pass()?;
                if baselines.first() != Some(&pass) {
                    let (states, before) = (pass.states, baselines.first().map(|p| p.states));
                    return Err(format!(
                        "{states:?} states, and {before:?} without the mutation; expected equal numbers"
                    ));
                }
                CheckResult::NotKilled(pass.states)
            }
        };
        first_check::must_find(&patch.name, &self.program(), self.tree.path())?;
        product::must_judge(&patch.name, &self.program(), self.tree.path())?;
        in_ci::compare(&patch.name, &self.program(), self.tree.path())?;
        let Some(end_to_end) = &patch.end_to_end else {
            return Ok(MutationResult { all, end_to_end: None });
        };
        let has_search = end_to_end.check.iter().any(|word| word == "--search");
        let search = if has_search { &[] } else { DETERMINISTIC.as_slice() };
        let options = [END_TO_END_ONLY.as_slice(), search].concat();
        let verdict = self.check(&end_to_end.check, &options)?;
        let result = match &end_to_end.expected {
            EndToEndExpected::Killed(names) => verdict.kill(names).map(CheckResult::Killed),
            EndToEndExpected::NotKilled(_) => {
                verdict.no_violation().map(|pass| CheckResult::NotKilled(pass.states))
            }
        };
        let result = result.map_err(|problem| format!("end to end: {problem}"))?;
        Ok(MutationResult { all, end_to_end: Some(result) })
    }

    /// Returns the results of the checks of a patch without the mutation.
    fn baselines_of(&mut self, patch: &Patch) -> Result<Vec<Pass>, String> {
        patch.checks().map(|check| self.baseline(baseline_check(check, &patch.expected))).collect()
    }

    /// Returns the result of a check without a mutation. Each check runs once.
    fn baseline(&mut self, check: Vec<String>) -> Result<Pass, String> {
        if let Some(known) = self.baselines.get(&check) {
            return known.clone();
        }
        println!("== without mutation: {}", check.join(" "));
        let result = self.run_baseline(&check);
        self.baselines.insert(check, result.clone());
        result
    }

    /// Runs a check on the unmodified copy, where it must pass.
    fn run_baseline(&self, check: &[String]) -> Result<Pass, String> {
        self.tree.restore()?;
        let verdict = self
            .build_and_check(check, &[])
            .map_err(|why| format!("without the mutation {why}"))?;
        verdict
            .pass()
            .map_err(|problem| format!("without the mutation `{}`: {problem}", check.join(" ")))
    }

    /// Runs the check or the tests of a patch on the copy.
    fn build_and_check(&self, check: &[String], options: &[&str]) -> Result<Verdict, String> {
        match harness::tests_of(check) {
            Some(tests) => harness::check(self.tree.path(), tests),
            None => {
                self.build(Subcommands::for_check(check))?;
                self.check(check, options)
            }
        }
    }

    fn build(&self, subcommands: Subcommands) -> Result<(), String> {
        let mut cargo = Command::new("cargo");
        cargo.args(BUILD).args(["--profile", self.profile]);
        if subcommands == Subcommands::OfTheChecker {
            cargo.arg("--no-default-features");
        }
        cargo.envs([INCREMENTAL]);
        cargo.current_dir(self.tree.path()).env("CARGO_TARGET_DIR", &self.build);
        forget_package(&mut cargo);
        match cargo.status() {
            Ok(status) if status.success() => Ok(()),
            Ok(_) => Err("the mutation does not compile; adjust the patch to the code".into()),
            Err(error) => Err(format!("cargo: {error}")),
        }
    }

    fn program(&self) -> PathBuf {
        self.build.join(self.profile).join("quorate")
    }

    fn check(&self, arguments: &[String], options: &[&str]) -> Result<Verdict, String> {
        let program = self.program();
        let mut command = Command::new(&program);
        command.args(arguments).args(OPTIONS).args(options).current_dir(self.tree.path());
        let Output { status, stdout, stderr } =
            command.output().map_err(|error| format!("{}: {error}", program.display()))?;
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let verdict = Verdict::new(status.code(), &text(&stdout), &text(&stderr));
        twins::compare(&verdict, &program, self.tree.path())?;
        Ok(verdict)
    }
}

/// Returns the form of a check that must pass on the unmodified copy.
///
/// The covering search reaches the same verdict several times as fast. It does not fit an equivalent
/// mutation, whose count of states is compared.
fn baseline_check(check: &[String], expected: &Expected) -> Vec<String> {
    let fits = check.first().is_some_and(|word| word == "check")
        && matches!(expected, Expected::Killed(_))
        && !check.iter().any(|word| word == "--search" || NOT_COVERING.contains(&word.as_str()));
    let search = COVERING.iter().filter(|_| fits).map(|word| (*word).to_owned());
    check.iter().cloned().chain(search).collect()
}

/// Returns the options for the check of an applied patch.
fn options(patch: &Patch) -> Vec<&'static str> {
    if patch.is_simulated() {
        return UNTIL_A_VIOLATION.to_vec();
    }
    let has_search = patch.check.iter().any(|word| word == "--search");
    let search = if has_search { &DETERMINISTIC[2..] } else { DETERMINISTIC.as_slice() };
    let mut options = [search, WITHOUT_END_TO_END.as_slice()].concat();
    if let Expected::Killed(killed_by) = &patch.expected
        && !killed_by.iter().any(|name| POSSIBILITIES.contains(&name.as_str()))
    {
        options.extend(WITHOUT_RECOVERY);
    }
    options
}

#[cfg(test)]
mod tests;
