//! Lists the test programs of the workspace without compiling them, and builds some of them.
//!
//! **A partial build shares all libraries with the whole one.** cargo derives the features of each
//! dependency from the selected packages, so a plain `--package` would compile most crates again.

use crate::artifacts::{Artifacts, TestProgram};
use crate::commands::{BUILD, UNOPTIMISED, output, run_line};
use crate::tally::Tally;
use crate::{ci_packages, full_server};
use serde_json::Value;
use std::path::PathBuf;
use std::process::Command;

/// The target directory of [`Build::Instrumented`].
pub(crate) const INSTRUMENTED_FOLDER: &str = "target/coverage";

/// The environment of that build.
const INSTRUMENTATION: &[(&str, &str)] = &[
    ("CARGO_TARGET_DIR", INSTRUMENTED_FOLDER),
    ("RUSTFLAGS", "-C instrument-coverage"),
    // Build scripts and macros are instrumented too, and would write beside their sources.
    ("LLVM_PROFILE_FILE", "/dev/null"),
];

/// A target of cargo that has tests.
pub(crate) struct Target {
    /// The name of its test program. Targets of different packages can have the same name.
    pub(crate) name: String,
    package: String,
    /// The folder of that package.
    pub(crate) folder: PathBuf,
    /// `lib`, `bin`, `test` or `example`.
    kind: String,
}

/// One of the builds of the tests.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Build {
    /// That of the test command, without the [packages of CI](ci_packages).
    Unoptimised,
    /// Like `Unoptimised`, without the [full server](full_server).
    WithoutServer,
    /// That of the later tiers.
    Optimised,
    /// Like `Unoptimised`, with counters for coverage.
    Instrumented,
}

impl Target {
    /// Returns whether only CI compiles and runs these tests.
    pub(crate) fn is_only_in_ci(&self) -> bool {
        ci_packages::PACKAGES.contains(&self.package.as_str())
    }
}

/// Returns all targets with tests. cargo lists them, so that no tier misses a new one.
pub(crate) fn list() -> Result<Vec<Target>, String> {
    let text = output(Command::new("cargo").args(["metadata", "--no-deps", "--format-version=1"]))?;
    let metadata: Value =
        serde_json::from_str(&text).map_err(|error| format!("cargo metadata: {error}"))?;

    let mut targets = Vec::new();
    for package in elements(&metadata["packages"]) {
        let mut folder = PathBuf::from(string(&package["manifest_path"]));
        folder.pop();
        for described in elements(&package["targets"]) {
            let target = Target {
                name: string(&described["name"]),
                package: string(&package["name"]),
                folder: folder.clone(),
                kind: string(&described["kind"][0]),
            };
            if target.is_only_in_ci() && described["doctest"] == true {
                let package = target.package;
                return Err(format!("no step runs the doctests of {package}; set doctest = false"));
            }
            if described["test"] == true {
                targets.push(target);
            }
        }
    }
    Ok(targets)
}

fn elements(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

fn string(value: &Value) -> String {
    value.as_str().unwrap_or_default().to_owned()
}

impl Build {
    /// Builds all test programs and examples.
    pub(crate) fn all(self) -> Result<Vec<TestProgram>, String> {
        self.run(self.workspace())
    }

    /// Runs `cargo test` with these arguments on all packages of this build.
    pub(crate) fn cargo_test(self, step: &str, arguments: &[&str]) -> Tally {
        let packages = self.workspace();
        let mut words = vec!["cargo", "test", "--locked"];
        if self != Build::Optimised {
            words.push(UNOPTIMISED);
        }
        words.extend(packages.iter().map(String::as_str));
        words.extend(arguments);
        run_line(step, &words, BUILD.environment)
    }

    /// Builds the test programs of some targets.
    pub(crate) fn only(self, targets: &[&Target]) -> Result<Vec<TestProgram>, String> {
        let mut programs = match self {
            // A target that this build lacks must not bring the server back.
            Build::WithoutServer => self.all()?,
            _ => self.at_least(targets)?,
        };
        programs.retain(|program| targets.iter().any(|target| target.name == program.name));
        Ok(programs)
    }

    fn at_least(self, targets: &[&Target]) -> Result<Vec<TestProgram>, String> {
        // `--lib` takes no name, so libraries are selected by package, in a separate command.
        let mut libraries = Vec::new();
        let mut others = Vec::new();
        for Target { name, package, kind, .. } in targets {
            if kind == "lib" {
                libraries.push(format!("--package={package}"));
            } else {
                others.push(format!("--{kind}={name}"));
            }
        }

        let mut programs = Vec::new();
        if !libraries.is_empty() {
            libraries
                .extend(self.with_all_features().iter().map(|name| format!("--package={name}")));
            libraries.push("--lib".to_owned());
            programs.extend(self.run(libraries)?);
        }
        if !others.is_empty() {
            programs.extend(self.run([self.workspace(), others].concat())?);
        }
        Ok(programs)
    }

    fn run(self, mut options: Vec<String>) -> Result<Vec<TestProgram>, String> {
        if self != Build::Optimised {
            options.push(UNOPTIMISED.into());
        }
        let environment = if self == Build::Instrumented { INSTRUMENTATION } else { &[] };
        Ok(Artifacts::build_with(&options, environment)?.tests)
    }

    /// Returns the options of cargo that select all packages of this build.
    fn workspace(self) -> Vec<String> {
        match self {
            Build::Unoptimised | Build::Instrumented => ci_packages::select_others(),
            Build::WithoutServer => full_server::select_others(),
            Build::Optimised => vec!["--workspace".to_owned()],
        }
    }

    /// Returns packages that together give each dependency the features that it has in this build.
    fn with_all_features(self) -> &'static [&'static str] {
        match self {
            Build::Unoptimised | Build::WithoutServer | Build::Instrumented => &["quorate"],
            Build::Optimised => &["quorate", "quorate-distributed", "quorate-redis-crate"],
        }
    }
}

#[test]
fn unit_tests_and_integration_tests_are_listed() {
    let targets = list().unwrap();
    let of_ci = targets.iter().filter(|target| target.is_only_in_ci());
    let mut names = Vec::from_iter(of_ci.map(|target| target.name.as_str()));
    names.sort_unstable();
    assert_eq!(names, ["executor", "quorate-bench", "quorate_distributed", "redis_crate", "seeds"]);
}
