//! The files of one worker, and the checkpoints of all.
//!
//! The folder `worker-N` holds:
//!
//! - `visited`: the sorted runs of the fingerprints that this worker owns
//! - `level-N`: the paths to pending states
//! - `committed` and `prepared`: checkpoints, which say how much of these files counts
//! - `lock`, which keeps other searches out.
//!
//! # Checkpoints
//! All workers must resume from the same point, wherever each was killed. So a checkpoint has two
//! phases. Each worker makes its part durable as `prepared`. When all have done so, each renames it
//! to `committed`. After a restart, the workers take the latest checkpoint that all of them have.

use super::blocks::{BlockFile, Extent};
use super::error::{Error, ErrorKind};
use super::exchange::Group;
use super::status::Counts;
use crate::checkpoint_file::{self, CheckpointError};
use serde::{Deserialize, Serialize};
use std::fs;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

const PREPARED: &str = "prepared";
const COMMITTED: &str = "committed";
const VISITED: &str = "visited";
const LOCK: &str = "lock";
const LEVEL: &str = "level-";

/// The disk and the memory of a search.
#[derive(Clone, Debug)]
pub struct Storage {
    /// The folder. Processes can share one, but need not. A finished search deletes its files.
    pub folder: PathBuf,
    /// The model and the program, in one line. A checkpoint with another subject is refused.
    pub subject: String,
    /// The memory for the batches of this process, in bytes.
    pub memory: u64,
    /// The least time between two checkpoints. A slow disk makes it longer, unless it is zero.
    pub checkpoint_interval: Duration,
}

/// Returns whether a folder holds a checkpoint of process 0.
pub fn has_checkpoint(folder: &Path) -> bool {
    folder.join("worker-0").join(COMMITTED).exists()
}

/// The part of one worker in a checkpoint.
#[derive(Serialize, Deserialize)]
pub(super) struct Saved {
    /// A random number that all parts of a checkpoint share.
    id: u64,
    next_depth: u64,
    /// The blocks of the runs, of the current level and of the next one.
    extents: [Extent; 3],
    pub(super) counts: Counts,
    /// The notes of the model, if this worker is the first of its process.
    #[serde(skip)]
    pub(super) notes: Vec<u8>,
}

/// The open files of a worker.
pub(super) struct Files {
    pub(super) visited: BlockFile,
    /// The pending states of the current level, and of the next one.
    pub(super) current: BlockFile,
    pub(super) next: BlockFile,
    /// The depth of the next level. An empty level precedes the initial state.
    next_depth: u64,
    /// The same in the last checkpoint, which still needs its two levels.
    saved_depth: u64,
    folder: Folder,
}

impl Files {
    /// Opens the files as the last checkpoint has left them. Returns this checkpoint too, if there
    /// is one. All workers must call this together.
    pub(super) fn open(
        storage: &Storage,
        group: &mut Group,
    ) -> Result<(Files, Option<Saved>), Error> {
        let folder = Folder::lock(storage, group)?;
        let saved = folder.recover(group)?;
        let (next_depth, [visited, current, next]) =
            saved.as_ref().map(|saved| (saved.next_depth, saved.extents)).unwrap_or_default();
        let files = Files {
            visited: BlockFile::open(folder.path.join(VISITED), visited)?,
            current: folder.level(next_depth, current)?,
            next: folder.level(next_depth + 1, next)?,
            next_depth,
            saved_depth: next_depth,
            folder,
        };
        Ok((files, saved))
    }

    const fn all(&self) -> [&BlockFile; 3] {
        [&self.visited, &self.current, &self.next]
    }

    /// Returns the size of the open files, in bytes.
    pub(super) fn size(&self) -> u64 {
        self.all().iter().map(|file| file.extent.end).sum()
    }

    /// Makes the next level the current one.
    pub(super) fn begin_level(&mut self) -> Result<(), Error> {
        self.next_depth += 1;
        let next = self.folder.level(self.next_depth + 1, Extent::default())?;
        self.current = std::mem::replace(&mut self.next, next);
        self.remove_old_levels();
        Ok(())
    }

    fn remove_old_levels(&self) {
        let Files { next_depth, saved_depth, .. } = *self;
        self.folder.remove_levels_except(&[
            next_depth,
            next_depth + 1,
            saved_depth,
            saved_depth + 1,
        ]);
    }

    /// Makes a checkpoint. All workers must call this together, with empty batches.
    pub(super) fn save(
        &mut self,
        group: &mut Group,
        counts: Counts,
        notes: Vec<u8>,
    ) -> Result<(), Error> {
        let id = group.gather(&RandomState::new().hash_one(()))?[0];
        self.all().iter().try_for_each(|file| file.sync())?;
        let extents = self.all().map(|file| file.extent);
        self.folder.prepare(&Saved { id, next_depth: self.next_depth, extents, counts, notes })?;
        group.barrier()?;
        self.folder.commit()?;
        self.saved_depth = self.next_depth;
        self.remove_old_levels();
        Ok(())
    }

    /// Deletes the files, because the search is finished. Remaining files only cost space.
    pub(super) fn delete(self) {
        for name in [COMMITTED, VISITED, LOCK] {
            let _ = fs::remove_file(self.folder.path.join(name));
        }
        self.folder.remove_levels_except(&[]);
        let _ = fs::remove_dir(&self.folder.path);
    }
}

/// The folder of a worker, which no other search can use.
struct Folder {
    path: PathBuf,
    /// The subject, with the numbers that determine the owners of fingerprints.
    subject: String,
    _lock: checkpoint_file::Locked,
}

impl Folder {
    fn lock(storage: &Storage, group: &Group) -> Result<Folder, CheckpointError> {
        let Group { index, processes, threads, .. } = group;
        let path = storage.folder.join(format!("worker-{index}"));
        let subject = format!("{}; processes {processes}, threads {threads}", storage.subject);
        Ok(Folder { _lock: checkpoint_file::lock(&path, LOCK)?, path, subject })
    }

    fn failed(&self, error: io::Error) -> Error {
        Error::disk(&self.path, error)
    }

    fn level(&self, number: u64, extent: Extent) -> Result<BlockFile, Error> {
        BlockFile::open(self.path.join(format!("{LEVEL}{number}")), extent)
    }

    fn remove_levels_except(&self, kept: &[u64]) {
        for file in fs::read_dir(&self.path).into_iter().flatten().flatten() {
            let name = file.file_name();
            let number = name.to_str().and_then(|name| name.strip_prefix(LEVEL)?.parse().ok());
            if number.is_some_and(|number| !kept.contains(&number)) {
                let _ = fs::remove_file(file.path());
            }
        }
    }

    fn prepare(&self, saved: &Saved) -> Result<(), Error> {
        // The names of new levels must be durable before the checkpoint that needs them.
        self.sync()?;
        checkpoint_file::write(&self.path, PREPARED, &self.subject, saved, &saved.notes)
            .map_err(|error| self.failed(error))
    }

    fn commit(&self) -> Result<(), Error> {
        fs::rename(self.path.join(PREPARED), self.path.join(COMMITTED))
            .map_err(|error| self.failed(error))?;
        self.sync()
    }

    fn sync(&self) -> Result<(), Error> {
        checkpoint_file::sync_folder(&self.path).map_err(|error| self.failed(error))
    }

    /// Commits or discards an interrupted checkpoint. Returns the latest one that all workers have.
    fn recover(&self, group: &mut Group) -> Result<Option<Saved>, Error> {
        let read = |name| {
            let found = checkpoint_file::read(&self.path, name, &self.subject);
            found.map(|found| found.map(|(saved, notes)| Saved { notes, ..saved }))
        };
        let (prepared, mut committed) = (read(PREPARED)?, read(COMMITTED)?);
        let id = |saved: &Option<Saved>| saved.as_ref().map(|saved| saved.id);
        let all = group.gather(&[id(&prepared), id(&committed)])?;
        let is_complete = |id: &u64| was_prepared_by_all(*id, &all);
        let latest: Vec<Option<u64>> =
            all.iter().map(|[prepared, last]| prepared.filter(is_complete).or(*last)).collect();
        if latest.iter().flatten().next() != latest[group.index].as_ref() {
            let message = format!(
                "{}: the checkpoint of the other workers is missing here; give each process its \
                 earlier folder, or delete all folders to begin again",
                self.path.display()
            );
            return Err(Error::new(ErrorKind::Folder, message));
        }
        // No file changes unless all workers can resume.
        group.barrier()?;
        if id(&prepared).is_some_and(|id| is_complete(&id)) {
            self.commit()?;
            committed = prepared;
        } else if prepared.is_some() {
            fs::remove_file(self.path.join(PREPARED)).map_err(|error| self.failed(error))?;
        }
        Ok(committed)
    }
}

/// Returns whether all workers have prepared a checkpoint, given the ids of each one's `prepared` and
/// `committed`. One commit proves that, even if another worker has lost its folder since.
fn was_prepared_by_all(id: u64, workers: &[[Option<u64>; 2]]) -> bool {
    workers.iter().all(|[prepared, _]| *prepared == Some(id))
        || workers.iter().any(|[_, committed]| *committed == Some(id))
}

#[test]
fn a_lost_folder_does_not_undo_a_partly_committed_checkpoint() {
    let prepared = [Some(2), Some(1)];
    let committed = [None, Some(2)];
    let lost = [None, None];
    assert!(was_prepared_by_all(2, &[prepared, prepared]));
    assert!(was_prepared_by_all(2, &[prepared, committed, lost]));
    assert!(!was_prepared_by_all(2, &[prepared, [None, Some(1)]]));
}
