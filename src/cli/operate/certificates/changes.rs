//! Writes the files of one run. No other part of `quorate certificates` changes the directory.
//!
//! Replacing a file cannot be undone, so it comes last: after each such file has proved writable,
//! and all new files exist. If the disk fails between two replacements, the error says so.

use super::failed;
use crate::cli::shell::exit::Failure;
use crate::cli::shell::terminal::note;
use quorate_text::output::{self, Destination};
use std::fs::{self, File};
use std::path::{Path, PathBuf};

/// The files that a run will write, and the warnings that hold once it has.
#[derive(Default)]
pub(super) struct Changes {
    new: Vec<PlannedFile>,
    replaced: Vec<PlannedFile>,
    warnings: Vec<String>,
}

impl Changes {
    /// Plans to write a file. New files are created in the order of these calls.
    pub(super) fn add_file(&mut self, path: &Path, content: String) {
        let files = if path.is_file() { &mut self.replaced } else { &mut self.new };
        files.push(PlannedFile { path: path.to_owned(), content });
    }

    pub(super) fn add_warning(&mut self, warning: String) {
        self.warnings.push(warning);
    }

    /// Writes the files, and prints the warnings.
    pub(super) fn apply(self) -> Result<(), Failure> {
        for PlannedFile { path, .. } in &self.replaced {
            File::options().write(true).open(path).map_err(|error| failed(path, &error))?;
        }

        let mut additions = Additions::default();
        for file in &self.new {
            additions.create(file)?;
        }

        // A full disk refuses the first replacement. Later ones reuse the space of old files.
        let mut replaced = self.replaced.iter();
        if let Some(first) = replaced.next() {
            first.write()?;
        }
        additions.keep();

        // A repeated run could no longer see the reasons for the warnings.
        for warning in &self.warnings {
            note(&format!("quorate: warning: {warning}"));
        }
        replaced.try_for_each(PlannedFile::write).map_err(|Failure { exit, message }| {
            let remedy = "only some files are renewed, so repeat the command before you copy any";
            Failure::new(exit, format_args!("{message}; {remedy}"))
        })
    }
}

struct PlannedFile {
    path: PathBuf,
    content: String,
}

impl PlannedFile {
    /// Writes the file. Only its owner can read a new one.
    fn write(&self) -> Result<(), Failure> {
        output::write(&self.path, self.content.as_bytes(), output::PRIVATE)
            .map_err(|error| failed(&self.path, &error))
    }
}

/// The files and folders that this run has created. Dropping it removes them.
#[derive(Default)]
struct Additions {
    files: Vec<PathBuf>,
    /// Each folder follows its parent.
    folders: Vec<PathBuf>,
}

impl Additions {
    fn create(&mut self, file: &PlannedFile) -> Result<(), Failure> {
        self.create_parents(&file.path)?;

        // A link or a pipe was there before, and stays.
        if let Ok(Destination::File(target)) = Destination::of(&file.path)
            && !target.exists()
        {
            self.files.push(target);
        }
        file.write()
    }

    fn create_parents(&mut self, file: &Path) -> Result<(), Failure> {
        let parents: Vec<&Path> = file.ancestors().skip(1).collect();
        for folder in parents.into_iter().rev() {
            if !folder.as_os_str().is_empty() && !folder.is_dir() {
                // Unlike `create_dir`, this accepts a folder that another process has just created.
                fs::create_dir_all(folder).map_err(|error| failed(folder, &error))?;
                self.folders.push(folder.to_owned());
            }
        }
        Ok(())
    }

    fn keep(mut self) {
        self.files.clear();
        self.folders.clear();
    }
}

impl Drop for Additions {
    fn drop(&mut self) {
        for file in self.files.iter().rev() {
            let _ = fs::remove_file(file);
        }
        for folder in self.folders.iter().rev() {
            let _ = fs::remove_dir(folder);
        }
    }
}
