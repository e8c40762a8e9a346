//! The folder of the cross-check: a copy of the source tree, and the results of earlier runs.

use crate::mutants::tree::Tree;
use crate::workspace_root;
use std::fs::{self, File};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::io;
use std::path::{Path, PathBuf};

pub(super) struct Workspace {
    pub(super) folder: PathBuf,
    pub(super) tree: Tree,
    /// Two runs in one copy would read each other's mutants.
    _lock: File,
}

impl Workspace {
    /// Locks the folder in `target`, and updates the copy.
    pub(super) fn open() -> Result<Workspace, String> {
        let workspace = Workspace::lock(workspace_root().join("target/cross-check"))?;
        workspace.tree.restore()?;
        Ok(workspace)
    }

    fn lock(folder: PathBuf) -> Result<Workspace, String> {
        fs::create_dir_all(folder.join("results")).map_err(at(&folder))?;
        let lock = File::create(folder.join("lock")).map_err(at(&folder))?;
        lock.try_lock().map_err(|_| "another cross-check is running; wait for its end")?;
        let tree = Tree::new(workspace_root(), folder.join("tree"));
        Ok(Workspace { folder, tree, _lock: lock })
    }

    /// Returns the file for a result with these inputs.
    pub(super) fn file(&self, inputs: impl Hash) -> PathBuf {
        self.folder.join(format!("results/{:016x}", hash(inputs)))
    }

    /// Returns the stored result for these inputs, or computes and stores it.
    pub(super) fn cached(
        &self,
        inputs: impl Hash,
        compute: impl FnOnce() -> Result<String, String>,
    ) -> Result<String, String> {
        let file = self.file(inputs);
        fs::read_to_string(&file).or_else(|_| {
            let (result, unfinished) = (compute()?, file.with_extension("tmp"));
            let written = fs::write(&unfinished, &result);
            written.and_then(|()| fs::rename(&unfinished, &file)).map_err(at(&file))?;
            Ok(result)
        })
    }

    /// Replaces a file of the copy.
    pub(super) fn write(&self, file: &str, text: &str) -> Result<(), String> {
        let path = self.tree.path().join(file);
        fs::write(&path, text).map_err(at(&path))
    }
}

/// Returns a hash that is the same in each run.
pub(super) fn hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

/// Returns a function that adds a path to an error.
pub(super) fn at(path: &Path) -> impl Fn(io::Error) -> String {
    move |error| format!("{}: {error}", path.display())
}

#[test]
fn results_are_kept_for_the_same_inputs_and_errors_are_not() {
    let folder = std::env::temp_dir().join(format!("quorate-cross-check-{}", std::process::id()));
    let workspace = Workspace::lock(folder.clone()).unwrap();
    assert!(Workspace::lock(folder.clone()).is_err());
    assert!(workspace.cached(1, || Err("interrupted".into())).is_err());
    for (inputs, computed, expected) in [(1, "a", "a"), (2, "b", "b"), (1, "c", "a")] {
        assert_eq!(workspace.cached(inputs, || Ok(computed.into())).unwrap(), expected);
    }
    fs::remove_dir_all(folder).unwrap();
}
