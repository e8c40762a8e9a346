//! Temporary directories for measured logs.
//!
//! They are in the build directory. The temporary directory of the system is often in memory, where
//! a sync costs nothing.

use std::fs;
use std::path::{Path, PathBuf};

/// A directory that is removed when dropped.
pub(crate) struct ScratchDirectory(PathBuf);

impl ScratchDirectory {
    /// Creates a directory with this prefix. A space in its name exposes paths that lack quotes.
    pub(crate) fn new(prefix: &str) -> Result<ScratchDirectory, String> {
        let target = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target");
        let path = Path::new(target).join(format!("{prefix} {}", std::process::id()));
        fs::create_dir_all(&path).map_err(|error| format!("{}: {error}", path.display()))?;
        Ok(ScratchDirectory(path))
    }

    pub(crate) fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for ScratchDirectory {
    fn drop(&mut self) {
        // Files that remain in the build directory do no harm.
        drop(fs::remove_dir_all(&self.0));
    }
}
