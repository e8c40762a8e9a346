//! Applies, merges and compares versions of a few files, with git in a scratch folder.

use crate::mutants::tree::git_apply_text;
use std::collections::BTreeMap;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// The texts of some files, by their paths. A file that does not exist has none.
pub(super) type Version = BTreeMap<String, Option<String>>;

/// Reads these files from a folder.
pub(super) fn read<'a>(
    folder: &Path,
    paths: impl IntoIterator<Item = &'a String>,
) -> Result<Version, String> {
    let read = |path: &String| match fs::read_to_string(folder.join(path)) {
        Ok(text) => Ok((path.clone(), Some(text))),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok((path.clone(), None)),
        Err(error) => Err(format!("{path}: {error}")),
    };
    paths.into_iter().map(read).collect()
}

/// Replaces the content of a folder by these files.
pub(super) fn write(folder: &Path, version: &Version) -> Result<(), String> {
    let write_all = || -> io::Result<()> {
        if folder.exists() {
            fs::remove_dir_all(folder)?;
        }
        fs::create_dir_all(folder)?;
        for (path, text) in version {
            let Some(text) = text else { continue };
            let file = folder.join(path);
            fs::create_dir_all(file.parent().unwrap_or(folder))?;
            fs::write(file, text)?;
        }
        Ok(())
    };
    write_all().map_err(|error| format!("{}: {error}", folder.display()))
}

/// A folder that each operation overwrites.
pub(super) struct Scratch(pub(super) PathBuf);

impl Scratch {
    /// Returns a version after a patch, unless the patch does not apply. It may be empty.
    pub(super) fn patched(
        &self,
        version: &Version,
        patch: &str,
    ) -> Result<Option<Version>, String> {
        let folder = self.0.join("a");
        write(&folder, version)?;
        match git_apply_text(&folder, patch.as_bytes(), &["--allow-empty"])? {
            Ok(()) => read(&folder, version.keys()).map(Some),
            Err(_) => Ok(None),
        }
    }

    /// Returns the three-way merge of two versions that derive from `base`, unless they conflict.
    pub(super) fn merged(
        &self,
        base: &Version,
        ours: &Version,
        theirs: &Version,
    ) -> Result<Option<Version>, String> {
        for (name, version) in [("base", base), ("ours", ours), ("theirs", theirs)] {
            write(&self.0.join(name), version)?;
        }

        let mut merged = ours.clone();
        for (path, text) in &mut merged {
            if theirs[path] == base[path] {
                continue;
            }
            if ours[path] == base[path] {
                text.clone_from(&theirs[path]);
                continue;
            }
            // This also fails if a side has added or deleted the file.
            let [ours, base, theirs] =
                ["ours", "base", "theirs"].map(|side| format!("{side}/{path}"));
            let output = self.git(&["merge-file", "--stdout", &ours, &base, &theirs])?;
            if !output.status.success() {
                return Ok(None);
            }
            *text = Some(String::from_utf8_lossy(&output.stdout).into_owned());
        }
        Ok(Some(merged))
    }

    /// Returns the patch from one version to another, without the hashes of files.
    pub(super) fn diff(&self, old: &Version, new: &Version) -> Result<String, String> {
        write(&self.0.join("a"), old)?;
        write(&self.0.join("b"), new)?;
        let options = ["--no-index", "--no-ext-diff", "--no-prefix", "--no-renames"];
        let output = self.git(&[&["diff"], &options[..], &["a", "b"]].concat())?;
        // The exit code 1 says that the versions differ.
        if !matches!(output.status.code(), Some(0 | 1)) {
            return Err(format!("git diff: {}", String::from_utf8_lossy(&output.stderr)));
        }

        let text = String::from_utf8_lossy(&output.stdout);
        Ok(text.split_inclusive('\n').filter(|line| !line.starts_with("index ")).collect())
    }

    /// Runs git without the settings of the user and of a repository, which can change a diff.
    fn git(&self, arguments: &[&str]) -> Result<Output, String> {
        let mut git = Command::new("git");
        git.args(arguments).current_dir(&self.0);
        git.env("GIT_CONFIG_GLOBAL", "/dev/null").env("GIT_CONFIG_NOSYSTEM", "1");
        git.env_remove("GIT_DIFF_OPTS").env_remove("GIT_CONFIG_COUNT");
        git.env("GIT_CEILING_DIRECTORIES", self.0.parent().unwrap_or(&self.0));
        git.output().map_err(|error| format!("git: {error}"))
    }
}
