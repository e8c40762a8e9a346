//! Measured rows, kept in `target/reproduce` until the code changes.
//!
//! An interrupted measurement continues after them. Each result has a file, whose first line is the
//! version of the code.

use super::document::label;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

/// The measured rows of one result.
pub(super) struct Record {
    file: PathBuf,
    version: String,
    rows: Vec<String>,
}

impl Record {
    /// Reads the rows of this version. Those of another version are forgotten.
    pub(super) fn open(folder: &Path, result: &str, version: &str) -> Record {
        let file = folder.join(format!("{result}.md"));
        let text = fs::read_to_string(&file).unwrap_or_default();
        let rows = text.split_once('\n').filter(|(first, _)| *first == version);
        let rows = rows.map_or("", |(_, rows)| rows).lines().map(String::from).collect();
        Record { file, version: version.into(), rows }
    }

    /// Returns the measured row with this name.
    pub(super) fn find(&self, name: &str) -> Option<&str> {
        self.rows.iter().map(String::as_str).find(|row| label(row) == Some(name))
    }

    /// Forgets the row with this name, until the next one is added.
    pub(super) fn forget(&mut self, name: &str) {
        self.rows.retain(|row| label(row) != Some(name));
    }

    /// Adds a row, or replaces the one with the same name, and saves all rows.
    pub(super) fn add(&mut self, row: &str) -> io::Result<()> {
        self.forget(label(row).unwrap_or_default());
        self.rows.push(row.into());
        let text = format!("{}\n{}\n", self.version, self.rows.join("\n"));
        // An interruption leaves the old file or the new one.
        let new = self.file.with_extension("new");
        self.file.parent().map_or(Ok(()), fs::create_dir_all)?;
        fs::write(&new, text)?;
        fs::rename(new, &self.file)
    }
}

#[cfg(test)]
mod tests {
    use super::Record;

    #[test]
    fn rows_are_kept_until_the_version_changes() {
        let folder = std::env::temp_dir().join(format!("quorate-record-{}", std::process::id()));
        let open = |version| Record::open(&folder, "speed", version);
        let mut record = open("a");
        assert_eq!(record.find("x"), None);
        for row in ["| x | 1 |", "| [y](#y) | 2 |", "| x | 3 |"] {
            record.add(row).unwrap_or_else(|error| panic!("{error}"));
        }
        let mut again = open("a");
        assert_eq!(
            [again.find("x"), again.find("y")],
            [Some("| x | 3 |"), Some("| [y](#y) | 2 |")]
        );
        again.forget("x");
        assert_eq!([again.find("x").is_some(), again.find("y").is_some()], [false, true]);
        assert_eq!(open("b").find("x"), None);
        std::fs::remove_dir_all(&folder).unwrap_or_else(|error| panic!("{error}"));
    }
}
