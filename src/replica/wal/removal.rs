//! Removes old segments in the background.
//!
//! Freeing a segment takes the file system some time, and a snapshot replaces many segments. So
//! another thread removes them, and no write waits. A crash can leave some of them behind, and the
//! log then starts with those.

use crate::directory::Directory;
use crate::error::WalError;
use crate::files::Files;
use quorate_runtime::sync::thread::JoinHandle;
use std::io;
use std::path::PathBuf;

/// The thread that removes old segments. Dropping this waits for its end.
#[derive(Default)]
pub(crate) struct Removal(Option<JoinHandle<Result<(), WalError>>>);

impl Removal {
    /// Removes segments, the oldest first. Each removal is durable before the next one, so the
    /// remaining numbers have no gap. Waits for the previous call, and returns its failure.
    pub(crate) fn start<F: Files>(
        &mut self,
        directory: &Directory<F>,
        segments: Vec<PathBuf>,
    ) -> Result<(), WalError> {
        if segments.is_empty() {
            return Ok(());
        }
        self.finish()?;
        let files = directory.files.clone();
        let directory = Directory { files: files.clone(), path: directory.path.clone() };
        let remove = move || segments.chunks(1).try_for_each(|segment| directory.remove(segment));
        self.0 = files.aside(Box::new(remove))?;
        Ok(())
    }

    /// Waits until the segments are removed.
    fn finish(&mut self) -> Result<(), WalError> {
        let Some(thread) = self.0.take() else { return Ok(()) };
        let panicked = |_| WalError::io("remove", "old segments")(io::Error::other("panic"));
        thread.join().map_err(panicked)?
    }
}

impl Drop for Removal {
    fn drop(&mut self) {
        // The next start finds the segments that are left.
        let _ = self.finish();
    }
}
