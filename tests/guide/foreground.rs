//! A command that runs until it is stopped, such as `quorate cluster`.

use crate::clone;
use quorate_support::{Process, Signal, or_panic, signal, try_wait_for};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The file for standard output and standard error, in the working directory.
const OUTPUT: &str = "foreground.out";

/// A running command.
pub(crate) struct Foreground {
    process: Process,
    output: PathBuf,
}

impl Foreground {
    /// Starts a command line in a folder.
    pub(crate) fn start(line: &str, folder: &Path) -> Foreground {
        let output = folder.join(OUTPUT);
        let file = File::create(&output).expect("a writable folder");

        // `cargo run` also replaces itself by the program, so a signal reaches that program.
        let mut command = clone::command(&format!("exec {line}"), folder);
        command.stdout(file.try_clone().expect("a second handle")).stderr(file);
        Foreground { process: Process(command.spawn().expect("the shell starts")), output }
    }

    /// Waits until the command has printed a text, and returns all its output.
    pub(crate) fn wait_for(&mut self, text: &str, patience: Duration) -> String {
        or_panic(try_wait_for(patience, || {
            let has_ended = self.process.has_ended();
            let output = fs::read(&self.output).expect("a readable file");
            let output = String::from_utf8_lossy(&output).into_owned();
            assert!(!has_ended, "the command has ended:\n{output}");

            if output.contains(text) { Ok(output) } else { Err(format!("no {text:?}:\n{output}")) }
        }))
    }

    /// Stops the command, and waits until it has ended. SIGINT would not do: a shell lets its
    /// background jobs ignore that signal, and their children inherit this.
    pub(crate) fn stop(mut self) {
        signal(Signal::TERM, self.process.id());
        self.process.wait();
    }
}
