//! Builds the tests of the workspace, and finds the programs and libraries that cargo has written.

use crate::commands::forget_package;
use crate::workspace_root;
use serde_json::Value;
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

/// Builds test programs. The selection follows.
const BUILD_TESTS: [&str; 3] = ["test", "--locked", "--no-run"];

/// Lets cargo print a line of JSON for each artifact, also for a fresh one.
const AS_JSON: &str = "--message-format=json-render-diagnostics";

/// A program with a test harness.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct TestProgram {
    /// The name of its target, as in `cargo test --test NAME`.
    pub(crate) name: String,
    pub(crate) path: PathBuf,
    /// The folder of its package, in which it runs.
    pub(crate) folder: PathBuf,
}

/// A compiled library of the workspace.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Library {
    /// The name in Rust code.
    pub(crate) name: String,
    pub(crate) path: PathBuf,
}

/// The output of a build.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Artifacts {
    pub(crate) tests: Vec<TestProgram>,
    pub(crate) libraries: Vec<Library>,
    /// The folders of all compiled files. Cargo gives each crate a folder of its own.
    folders: BTreeSet<PathBuf>,
}

impl Artifacts {
    /// Builds the tests that these options of cargo select. Cargo shows its progress and its errors.
    pub(crate) fn build(options: &[impl AsRef<str>]) -> Result<Artifacts, String> {
        Artifacts::build_with(options, &[])
    }

    /// Like [`Artifacts::build`], with these environment variables.
    pub(crate) fn build_with(
        options: &[impl AsRef<str>],
        environment: &[(&str, &str)],
    ) -> Result<Artifacts, String> {
        let words: Vec<&str> =
            BUILD_TESTS.into_iter().chain(options.iter().map(AsRef::as_ref)).collect();
        println!("== cargo {}", words.join(" "));
        let mut cargo = Command::new("cargo");
        cargo.args(words).arg(AS_JSON).current_dir(workspace_root()).stderr(Stdio::inherit());
        forget_package(&mut cargo);
        cargo.envs(environment.iter().copied());
        let output = cargo.output().map_err(|error| format!("cargo: {error}"))?;
        if !output.status.success() {
            return Err("the tests do not compile; see the errors above".into());
        }
        Ok(Artifacts::read(&String::from_utf8_lossy(&output.stdout)))
    }

    /// Returns the options with which rustc finds the dependencies of the libraries.
    pub(crate) fn search_paths(&self) -> impl Iterator<Item = String> {
        self.folders.iter().map(|folder| format!("-Ldependency={}", folder.display()))
    }

    /// Reads the messages of cargo.
    pub(crate) fn read(messages: &str) -> Artifacts {
        let mut artifacts = Artifacts::default();
        for message in messages.lines().filter_map(|line| serde_json::from_str(line).ok()) {
            artifacts.add(&message);
        }
        artifacts
    }

    /// Adds the artifact of a message. Returns nothing for other messages.
    fn add(&mut self, message: &Value) -> Option<()> {
        let text = |pointer: &str| message.pointer(pointer)?.as_str();
        let name = text("/target/name")?.to_owned();
        let files = message.pointer("/filenames")?.as_array()?.iter().filter_map(Value::as_str);
        self.folders.extend(files.filter_map(|file| Path::new(file).parent()).map(PathBuf::from));

        if message.pointer("/profile/test")?.as_bool()? {
            let folder = Path::new(text("/manifest_path")?).parent()?.to_owned();
            self.tests.push(TestProgram { name, path: text("/executable")?.into(), folder });
        } else if text("/package_id")?.starts_with("path+") && text("/target/kind/0")? == "lib" {
            self.libraries.push(Library { name, path: text("/filenames/0")?.into() });
        }
        Some(())
    }
}

#[test]
fn test_programs_and_libraries_of_the_workspace_are_found() {
    let message = |source: &str, name: &str, is_test: bool| {
        let message = serde_json::json!({
            "package_id": source, "manifest_path": "/w/src/wal/Cargo.toml",
            "target": { "name": name, "kind": ["lib"] }, "profile": { "test": is_test },
            "filenames": [format!("/t/{name}/lib.rlib")], "executable": is_test.then_some("/t/program"),
        });
        format!("{message}\n")
    };
    let messages = message("registry+x", "serde", false)
        + &message("path+x", "quorate_wal", false)
        + &message("path+x", "wal", true)
        + "{\"reason\":\"build-finished\"}\n";
    let (path, folder) = ("/t/program".into(), "/w/src/wal".into());
    let tests = vec![TestProgram { name: "wal".into(), path, folder }];
    let path = "/t/quorate_wal/lib.rlib".into();
    let libraries = vec![Library { name: "quorate_wal".into(), path }];
    let folders = ["/t/serde", "/t/quorate_wal", "/t/wal"].map(PathBuf::from).into();
    assert_eq!(Artifacts::read(&messages), Artifacts { tests, libraries, folders });
}
