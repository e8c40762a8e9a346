//! A copy of the Coq sources in `target`, where they are compiled.

use super::printers::PRINTERS;
use super::process::{Ending, TIME_LIMIT, at, run_into};
use crate::workspace_root;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// The list of all files in the order of compilation, including the printed ones.
const LIST: &str = "_CoqProject";

/// The folder and the name of the library.
pub(super) const LIBRARY: [&str; 3] = ["-Q", ".", "Quorate"];

/// A folder with the sources.
#[derive(Debug)]
pub(super) struct Project {
    pub(super) folder: PathBuf,
    /// The files without `.v`, in the order of compilation.
    pub(super) modules: Vec<String>,
}

impl Project {
    /// Copies `proofs/coq` to an empty folder in `target`. The printed files are still missing.
    pub(super) fn create(name: &str) -> Result<Project, String> {
        let root = workspace_root();
        Project::copy(&root.join("proofs/coq"), &root.join("target").join(name))
    }

    fn copy(sources: &Path, folder: &Path) -> Result<Project, String> {
        let list = sources.join(LIST);
        let text = fs::read_to_string(&list).map_err(at(&list))?;
        let listed = text.lines().filter_map(|line| line.trim().strip_suffix(".v"));
        let modules: Vec<String> = listed.map(String::from).collect();
        let require_listed = |module: &str| {
            if modules.iter().any(|listed| listed == module) {
                return Ok(());
            }
            Err(format!("{}: {module}.v is not listed", list.display()))
        };
        PRINTERS.iter().try_for_each(|printer| require_listed(printer.module))?;

        if folder.exists() {
            fs::remove_dir_all(folder).map_err(at(folder))?;
        }
        fs::create_dir_all(folder).map_err(at(folder))?;

        for entry in fs::read_dir(sources).map_err(at(sources))? {
            let name = entry.map_err(at(sources))?.file_name().to_string_lossy().into_owned();
            let Some(module) = name.strip_suffix(".v") else { continue };
            let source = sources.join(&name);
            require_listed(module)?;
            if PRINTERS.iter().any(|printer| printer.module == module) {
                return Err(format!("{}: each run prints this file; delete it", source.display()));
            }
            fs::copy(&source, folder.join(&name)).map_err(at(&source))?;
        }
        Ok(Project { folder: folder.to_owned(), modules })
    }

    /// Reads a file of the folder.
    pub(super) fn read(&self, name: &str) -> Result<String, String> {
        let file = self.folder.join(name);
        fs::read_to_string(&file).map_err(at(&file))
    }

    /// Compiles a file that must be correct, and returns the output of Coq.
    pub(super) fn compile(&self, module: &str) -> Result<String, String> {
        match self.coqc(module)? {
            Ending::Succeeded => self.read(&format!("{module}.out")),
            ending => Err(format!("coqc {module}.v in {}: {ending}", self.folder.display())),
        }
    }

    /// Compiles a file that Coq must reject, and returns the error. A timeout is no rejection.
    pub(super) fn rejection(&self, module: &str) -> Result<String, String> {
        match self.coqc(module)? {
            Ending::Failed(error) => Ok(error),
            ending => Err(format!("coqc {module}.v: {ending}; expected an error")),
        }
    }

    fn coqc(&self, module: &str) -> Result<Ending, String> {
        let mut command = Command::new("coqc");
        // Some tactics write a cache into the working directory.
        command.args(LIBRARY).arg(format!("{module}.v")).current_dir(&self.folder);
        run_into(&mut command, &self.folder.join(format!("{module}.out")), TIME_LIMIT)
    }
}

#[test]
fn all_files_are_listed_and_no_printed_one_is_a_source() {
    let sources = std::env::temp_dir().join(format!("quorate coq {}", std::process::id()));
    fs::create_dir_all(&sources).unwrap();
    let copy_with = |name: &str, text: &str| {
        fs::write(sources.join(name), text).unwrap();
        Project::copy(&sources, &sources.join("target"))
    };

    assert!(copy_with(LIST, "Epr.v\n").unwrap_err().ends_with("SessionRuns.v is not listed"));
    assert!(copy_with(LIST, "Epr.v\nSessionRuns.v\n").is_ok());
    assert!(copy_with("A.v", "text").unwrap_err().ends_with("A.v is not listed"));

    let project = copy_with(LIST, "-Q . Quorate\nEpr.v\nA.v\nSessionRuns.v\n").unwrap();
    assert_eq!(project.modules, ["Epr", "A", "SessionRuns"]);
    assert_eq!(project.read("A.v").unwrap(), "text");

    assert!(copy_with("Epr.v", "").unwrap_err().ends_with("delete it"));
    fs::remove_dir_all(&sources).unwrap();
}
