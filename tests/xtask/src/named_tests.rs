//! `cargo xtask test --name TEXT --program PROGRAM`: runs some tests of the step `tests`.
//!
//! **A test runs in the same tier and build as without these options.** The summary counts the
//! matching tests of the built programs that have not run, and names their commands. A name that
//! selects no test is a failure.
//!
//! `--without-checker` selects the programs that a variant of Raft can pass.

use crate::checker_tests;
use crate::ignored_tests::{self, Assignment};
use crate::tally::Tally;
use crate::test_processes::{self, Test};
use crate::test_programs::{self, SecondTier};
use crate::test_targets::{self, Build, Target};
use std::collections::BTreeMap;
use std::path::Path;

pub(crate) const NAME_OPTION: &str = "--name";
pub(crate) const PROGRAM_OPTION: &str = "--program";
pub(crate) const WITHOUT_CHECKER_OPTION: &str = "--without-checker";

/// The values of the options. An empty list selects everything.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Filter {
    /// The name of a selected test contains one of these texts.
    names: Vec<String>,
    programs: Vec<String>,
    without_checker: bool,
}

impl Filter {
    /// Splits a command line into its filter and its other arguments.
    pub(crate) fn parse(arguments: &[String]) -> Result<(Filter, Vec<String>), String> {
        let mut filter = Filter::default();
        let mut others = Vec::new();
        let mut arguments = arguments.iter().map(String::as_str);
        while let Some(argument) = arguments.next() {
            let (option, attached) = match argument.split_once('=') {
                Some((option, value)) => (option, Some(value)),
                None => (argument, None),
            };
            let values = match option {
                NAME_OPTION => &mut filter.names,
                PROGRAM_OPTION => &mut filter.programs,
                WITHOUT_CHECKER_OPTION if attached.is_none() => {
                    filter.without_checker = true;
                    continue;
                }
                _ => {
                    others.push(argument.to_owned());
                    continue;
                }
            };
            match attached.or_else(|| arguments.next()) {
                Some(value) if !value.is_empty() && !value.starts_with('-') => {
                    values.push(value.to_owned());
                }
                _ => return Err(format!("{option} needs a value, as in {option} cluster")),
            }
        }
        Ok((filter, others))
    }

    /// Returns whether no option is given.
    pub(crate) fn is_empty(&self) -> bool {
        *self == Filter::default()
    }

    fn has_name(&self, name: &str) -> bool {
        self.names.is_empty() || self.names.iter().any(|text| name.contains(text))
    }

    fn has_program(&self, name: &str) -> bool {
        self.programs.is_empty() || self.programs.iter().any(|program| program == name)
    }

    fn has_kind(&self, name: &str, folder: &Path) -> bool {
        !(self.without_checker && checker_tests::has(name, folder))
    }
}

/// Runs the tests that a filter selects in the tier with this build.
pub(crate) fn run(filter: &Filter, build: Build, assignments: &[Assignment]) -> Tally {
    try_run(filter, build, assignments).unwrap_or_else(|problem| Tally::failure(&problem))
}

fn try_run(filter: &Filter, build: Build, assignments: &[Assignment]) -> Result<Tally, String> {
    let targets = test_targets::list()?;
    let second_tier = SecondTier::new(&targets)?;
    let selected = select_targets(filter, build, &targets, &second_tier)?;
    let programs = if build == Build::Unoptimised && filter.programs.is_empty() {
        build.all()?
    } else {
        build.only(&selected)?
    };

    let mut tests = Vec::new();
    let mut left_out: BTreeMap<String, usize> = BTreeMap::new();
    for test in test_processes::list(&programs)? {
        if !filter.has_name(&test.name)
            || !filter.has_kind(&test.program.name, &test.program.folder)
        {
            continue;
        }
        match why_left_out(&test, build, &second_tier, assignments) {
            Some(why) => *left_out.entry(why).or_default() += 1,
            None => tests.push(test),
        }
    }

    let unmatched = unmatched_options(filter, &tests);
    let mut tally = test_programs::run_in(build, tests);
    println!();
    for (why, count) in &left_out {
        println!("left out {count} of the matching tests: {why}");
    }
    println!("left out all other tests, the documentation tests, and the other steps");

    let remedy =
        if left_out.is_empty() { other_tier(build) } else { "see what was left out above" };
    for option in unmatched {
        let problem = format!("{option} selects no test of this tier; correct it, or {remedy}");
        tally.count(false);
        tally.failures.push(problem);
    }
    Ok(tally)
}

/// Returns the selected targets that have tests in the tier.
fn select_targets<'a>(
    filter: &Filter,
    build: Build,
    targets: &'a [Target],
    second_tier: &SecondTier,
) -> Result<Vec<&'a Target>, String> {
    let mut known = Vec::from_iter(targets.iter().map(|target| target.name.as_str()));
    known.sort_unstable();
    known.dedup();
    if let Some(unknown) = filter.programs.iter().find(|name| !known.contains(&name.as_str())) {
        return Err(format!("unknown test program {unknown:?}; use one of {}", known.join(", ")));
    }

    let is_in_tier = |target: &&Target| match build {
        Build::Unoptimised | Build::WithoutServer | Build::Instrumented => !target.is_only_in_ci(),
        Build::Optimised => second_tier.has_program(&target.name),
    };
    Ok(targets
        .iter()
        .filter(is_in_tier)
        .filter(|target| filter.has_program(&target.name))
        .filter(|target| filter.has_kind(&target.name, &target.folder))
        .collect())
}

/// Says why a test does not run in the tier with this build, and how to run it.
fn why_left_out(
    test: &Test<'_>,
    build: Build,
    second_tier: &SecondTier,
    assignments: &[Assignment],
) -> Option<String> {
    if test.is_ignored {
        return Some(match ignored_tests::command_for(test, assignments) {
            Some(command) => format!("ignored; run cargo xtask {command}"),
            None => "ignored on this system".to_owned(),
        });
    }

    if second_tier.has(test) != (build == Build::Optimised) {
        return Some(format!("in the other tier; {}", other_tier(build)));
    }
    None
}

/// Says how to select the tier with the other build.
fn other_tier(build: Build) -> &'static str {
    match build {
        Build::Unoptimised | Build::Instrumented => "add --ci",
        Build::WithoutServer => "replace --without-server by --ci, or omit it",
        Build::Optimised => "omit --ci",
    }
}

/// Returns the options that select none of the tests, so that a typo cannot pass.
fn unmatched_options(filter: &Filter, tests: &[Test<'_>]) -> Vec<String> {
    let mut options = Vec::new();
    for text in &filter.names {
        if !tests.iter().any(|test| test.name.contains(text)) {
            options.push(format!("{NAME_OPTION} {text}"));
        }
    }
    for program in &filter.programs {
        if !tests.iter().any(|test| test.program.name == *program) {
            options.push(format!("{PROGRAM_OPTION} {program}"));
        }
    }
    options
}

#[cfg(test)]
mod tests {
    use super::{Assignment, Build, Filter, SecondTier, Test, test_targets};
    use super::{select_targets, unmatched_options, why_left_out};
    use crate::artifacts::TestProgram;
    use crate::ignored_tests::ignored;

    fn parse(line: &str) -> Result<(Filter, Vec<String>), String> {
        Filter::parse(&Vec::from_iter(line.split_whitespace().map(String::from)))
    }

    fn program(name: &str) -> TestProgram {
        TestProgram { name: name.into(), path: "".into(), folder: "".into() }
    }

    #[test]
    fn names_match_in_part_and_programs_as_a_whole() {
        let (filter, others) = parse("--name sync --ci --name=disk --program wal tests").unwrap();
        assert_eq!(others, ["--ci", "tests"]);
        assert!(filter.has_name("a::syncs") && filter.has_name("full_disk"));
        assert!(!filter.has_name("wal"));
        assert!(filter.has_program("wal") && !filter.has_program("quorate_wal"));

        for wrong in ["--name", "--name --ci", "--program="] {
            assert!(parse(wrong).unwrap_err().contains("needs a value"), "{wrong}");
        }
    }

    #[test]
    fn each_option_must_select_a_test() {
        let (filter, _) = parse("--name sync --name snyc --program wal --program core").unwrap();
        let test = Test { program: &program("wal"), name: "a::syncs".into(), is_ignored: false };
        assert_eq!(unmatched_options(&filter, &[test]), ["--name snyc", "--program core"]);
    }

    #[test]
    fn only_selected_programs_of_the_tier_are_built() {
        let targets = test_targets::list().unwrap();
        let second_tier = SecondTier::new(&targets).unwrap();
        let built = |line, build| {
            let selected = select_targets(&parse(line)?.0, build, &targets, &second_tier)?;
            Ok::<_, String>(Vec::from_iter(selected.iter().map(|target| target.name.clone())))
        };

        let line = "--program xtask --program executor";
        assert_eq!(built(line, Build::Unoptimised).unwrap(), ["xtask"]);
        assert_eq!(built(line, Build::Optimised).unwrap(), ["executor"]);
        assert!(built("--program xtsak", Build::Optimised).unwrap_err().contains(", xtask"));
    }

    #[test]
    fn a_variant_keeps_the_tests_of_the_core_and_the_servers() {
        let targets = test_targets::list().unwrap();
        let second_tier = SecondTier::new(&targets).unwrap();
        let (filter, _) = parse("--without-checker").unwrap();
        let selected = select_targets(&filter, Build::Unoptimised, &targets, &second_tier).unwrap();
        let has = |name| selected.iter().any(|target| target.name == name);

        for kept in ["quorate_core", "core", "properties", "thin", "wal", "cluster", "xtask"] {
            assert!(has(kept), "{kept}");
        }
        for dropped in ["quorate_models", "specification", "evaluate", "scenarios", "command_line"]
        {
            assert!(!has(dropped), "{dropped}");
        }
    }

    #[test]
    fn a_test_that_is_left_out_names_its_command() {
        let second_tier = SecondTier::new(&test_targets::list().unwrap()).unwrap();
        let assignments = [Assignment { tests: ignored("wal"), command: "test disks".into() }];
        let why = |name, is_ignored, build| {
            let test = Test { program: &program(name), name: "a".into(), is_ignored };
            why_left_out(&test, build, &second_tier, &assignments)
        };

        assert_eq!(why("wal", false, Build::Unoptimised), None);
        assert_eq!(why("executor", false, Build::Optimised), None);
        assert!(why("wal", false, Build::Optimised).unwrap().ends_with("omit --ci"));
        assert!(why("executor", false, Build::Unoptimised).unwrap().ends_with("add --ci"));
        assert!(why("wal", true, Build::Unoptimised).unwrap().ends_with("cargo xtask test disks"));
    }
}
