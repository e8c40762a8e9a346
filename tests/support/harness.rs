//! Gives a test its program, and a directory of its own.

use crate::process::piped;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The binary under test, and the directory for the files of a test program.
#[derive(Clone, Copy, Debug)]
pub struct Harness {
    program: &'static str,
    root: &'static str,
}

impl Harness {
    /// Creates a harness for the binary at `program`. Tests keep their files below `root`.
    pub const fn new(program: &'static str, root: &'static str) -> Harness {
        Harness { program, root }
    }

    /// Returns the path of the binary.
    pub fn program(self) -> &'static Path {
        Path::new(self.program)
    }

    /// Returns the command for the binary, with pipes for its standard streams.
    pub fn command(self) -> Command {
        piped(self.program())
    }

    /// Creates an empty directory for one test. It is kept after the test, for analysis.
    ///
    /// Its name contains a space, so a path that lacks quotes fails in every clone.
    pub fn directory(self, name: &str) -> PathBuf {
        let directory = Path::new(self.root).join(format!("{name} files"));
        let _ = fs::remove_dir_all(&directory);
        fs::create_dir_all(&directory).expect("a writable directory");
        directory
    }
}
