//! The folder of a release. Tests only read it, and work on copies of its stored files.

use crate::list::List;
use std::fs::{self, File};
use std::path::{Path, PathBuf};

/// The folder of a release.
pub(crate) struct Release {
    folder: PathBuf,
}

impl Release {
    /// Returns all releases that `record.sh` has recorded, which are all but the first.
    pub(crate) fn all() -> Vec<Release> {
        Release::with("content/logs.txt")
    }

    /// Returns the release that `tests/previous_release` names. Only its folder has a `surface`.
    pub(crate) fn previous() -> Release {
        let commit = include_str!("../previous_release");
        let is_previous = |release: &Release| commit.starts_with(&release.name());
        let found = Release::all().into_iter().find(is_previous);
        found.unwrap_or_else(|| panic!("the previous release is not recorded: {commit}"))
    }

    /// Returns the release whose folder has this name.
    pub(crate) fn named(name: &str) -> Release {
        Release { folder: root().join(name) }
    }

    /// Returns the releases whose folder has a file. Each folder beside this file is a release.
    pub(crate) fn with(file: &str) -> Vec<Release> {
        let root = root();
        let folders = entries(&root).into_iter().filter(|path| path.join(file).exists());
        let releases: Vec<Release> = folders.map(|folder| Release { folder }).collect();
        assert!(!releases.is_empty(), "no release in {} has {file}", root.display());
        releases
    }

    /// Returns the name of the folder, which is the beginning of the release's commit.
    pub(crate) fn name(&self) -> String {
        name_of(&self.folder)
    }

    /// Returns a name for the scratch directory of one test of this release.
    pub(crate) fn scratch(&self, test: &str) -> String {
        format!("{}/{test}", self.name())
    }

    /// Returns the text of a file in the folder.
    pub(crate) fn text(&self, file: &str) -> String {
        let path = self.folder.join(file);
        fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
    }

    /// Returns a list in the folder.
    pub(crate) fn list(&self, file: &str) -> List {
        List::parse(format!("{}/{file}", self.name()), &self.text(file))
    }

    /// Returns the names in a subfolder, of which there is at least one.
    pub(crate) fn names_in(&self, subfolder: &str) -> Vec<String> {
        let paths = entries(&self.folder.join(subfolder));
        assert!(!paths.is_empty(), "{subfolder} is empty");
        paths.iter().map(|path| name_of(path)).collect()
    }

    /// Copies the stored files into a directory, and restores the zeros at the end of each segment.
    pub(crate) fn unpack(&self, directory: PathBuf) -> PathBuf {
        copy(&self.folder.join("files"), &directory);
        for line in self.text("lengths.txt").lines() {
            let (length, name) = line.split_once(' ').expect("a length and a file");
            let file = File::options().write(true).open(directory.join(name)).expect(name);
            file.set_len(length.parse().expect("a length")).expect(name);
        }
        directory
    }
}

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compatibility")
}

fn name_of(path: &Path) -> String {
    path.file_name().expect("a name").to_string_lossy().into_owned()
}

fn entries(directory: &Path) -> Vec<PathBuf> {
    let entries =
        fs::read_dir(directory).unwrap_or_else(|error| panic!("{}: {error}", directory.display()));
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.expect("an entry").path()).collect();
    paths.sort();
    paths
}

fn copy(from: &Path, to: &Path) {
    if from.is_dir() {
        fs::create_dir_all(to).expect("a writable directory");
        entries(from).iter().for_each(|path| copy(path, &to.join(name_of(path))));
    } else {
        // `fs::copy` would keep the permissions of a read-only checkout.
        fs::write(to, fs::read(from).expect("a readable file")).expect("a writable file");
    }
}
