//! The file system interface, and its implementation on the operating system.
//!
//! The log must keep its promises even if the disk fails. Tests therefore replace the few calls of
//! [`Files`] by a simulation with faults and crashes.

use crate::error::WalError;
use quorate_runtime::sync::Mutex;
use quorate_runtime::sync::thread::{self, JoinHandle};
use std::fs::{DirBuilder, File, OpenOptions, TryLockError};
use std::io;
use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The maximum pause after a write in the background. A write can be slow for other reasons, for
/// example if the process was stopped meanwhile.
const LONGEST_REST: Duration = Duration::from_millis(100);

/// The largest unit of the page cache (a folio) on systems with pages of 4 KiB, in bytes.
#[cfg(target_os = "linux")]
const LARGEST_FOLIO: u64 = 2 << 20;

/// The default read-ahead of a disk, in bytes. Linux may cut a longer request to this length.
#[cfg(target_os = "linux")]
const READ_AHEAD: u64 = 128 << 10;

/// Background work, for which no write has to wait.
pub type Aside = Box<dyn FnOnce() -> Result<(), WalError> + Send>;

/// A file system.
///
/// The content of a file is durable after [`Files::sync`], and a name after
/// [`Files::sync_directory`]. All methods return the errors of the operating system.
pub trait Files: Clone + Send + Sync + 'static {
    /// A file that is open for writing.
    type File: Send;
    /// A lock that is held until this value is dropped or the process ends.
    type Lock: Send;

    /// Creates a directory that only its owner can enter, unless it exists.
    ///
    /// # Errors
    /// Any error of the operating system.
    fn create_directory(&self, path: &Path) -> io::Result<()>;

    /// Returns the names in a directory, in any order.
    ///
    /// # Errors
    /// Any error of the operating system.
    fn list(&self, directory: &Path) -> io::Result<Vec<String>>;

    /// Returns the content of a file.
    ///
    /// # Errors
    /// Any error of the operating system.
    fn read(&self, path: &Path) -> io::Result<Vec<u8>>;

    /// Reads bytes of a file at an offset. Returns their number: fewer than there is room for, or
    /// zero at the end of the file.
    ///
    /// # Errors
    /// Any error of the operating system.
    fn read_at(&self, path: &Path, offset: u64, bytes: &mut [u8]) -> io::Result<usize>;

    /// Hints that these bytes will be read soon, so that the system can read ahead.
    fn read_ahead(&self, _path: &Path, _offset: u64, _length: u64) {}

    /// Drops a file from the page cache, so that the next reads reach the disk.
    #[doc(hidden)]
    fn uncache(&self, _path: &Path) {}

    /// Does the same for the bytes before an offset. Later ones stay cached, if that is possible.
    #[doc(hidden)]
    fn uncache_before(&self, path: &Path, _end: u64) {
        self.uncache(path);
    }

    /// Creates an empty file that only its owner can read and write. Replaces an existing one.
    ///
    /// # Errors
    /// Any error of the operating system.
    fn create(&self, path: &Path) -> io::Result<Self::File>;

    /// Opens an existing file for writing. Its content stays.
    ///
    /// # Errors
    /// Any error of the operating system.
    fn open(&self, path: &Path) -> io::Result<Self::File>;

    /// Writes bytes at an offset. Returns the number of written bytes, which may be smaller.
    ///
    /// # Errors
    /// Any error of the operating system.
    fn write_at(&self, file: &Self::File, offset: u64, bytes: &[u8]) -> io::Result<usize>;

    /// Makes all later writes to a file bypass the page cache (direct I/O), if the system supports
    /// it. Syncing the file is then fast, even after a lot of data.
    fn write_directly(&self, _file: &Self::File) {}

    /// Makes the content and the length of a file durable.
    ///
    /// # Errors
    /// Any error of the operating system. Some written bytes may then never become durable,
    /// although they can be read \[Rebello20\].
    fn sync(&self, file: &Self::File) -> io::Result<()>;

    /// Renames a file. Replaces an existing one.
    ///
    /// # Errors
    /// Any error of the operating system.
    fn rename(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Removes a file.
    ///
    /// # Errors
    /// Any error of the operating system.
    fn remove(&self, path: &Path) -> io::Result<()>;

    /// Makes the names in a directory durable.
    ///
    /// # Errors
    /// Any error of the operating system.
    fn sync_directory(&self, path: &Path) -> io::Result<()>;

    /// Locks a file, which is created if it does not exist. Returns `None` if another process holds
    /// the lock.
    ///
    /// # Errors
    /// Any error of the operating system.
    fn lock(&self, path: &Path) -> io::Result<Option<Self::Lock>>;

    /// Locks an existing file against [`Files::lock`], without write permission. Returns `None` if
    /// another process holds that lock.
    ///
    /// # Errors
    /// Any error of the operating system.
    fn lock_shared(&self, path: &Path) -> io::Result<Option<Self::Lock>> {
        self.lock(path)
    }

    /// Waits as long as a write has taken, but at most 0.1 s, if the thread has a lower priority
    /// than others. So the log has the disk to itself half of the time. A simulated file system
    /// does not wait.
    fn rest(&self, _begun: Instant) {}

    /// Runs some work on another thread, and returns that thread. A simulated file system runs it
    /// immediately.
    ///
    /// # Errors
    /// The error of the work, if it runs immediately.
    fn aside(&self, work: Aside) -> Result<Option<JoinHandle<Result<(), WalError>>>, WalError> {
        work().map(|()| None)
    }
}

/// The file system of the operating system.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct RealFiles;

/// The lock on a file of the operating system.
#[derive(Debug)]
pub struct RealLock(File);

impl RealLock {
    /// Returns the lock after an attempt to take it, or `None` if another process holds it.
    fn after(attempt: Result<(), TryLockError>, file: File) -> io::Result<Option<RealLock>> {
        match attempt {
            Ok(()) => Ok(Some(RealLock(file))),
            Err(TryLockError::WouldBlock) => Ok(None),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }
}

impl Drop for RealLock {
    fn drop(&mut self) {
        // Closing is not enough: a process that another thread starts shares the open file, and so
        // its lock, for a moment. After an error, the lock ends when both have closed the file.
        let _ = self.0.unlock();
    }
}

impl Files for RealFiles {
    type File = File;
    type Lock = RealLock;

    fn create_directory(&self, path: &Path) -> io::Result<()> {
        match DirBuilder::new().mode(0o700).create(path) {
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists && path.is_dir() => Ok(()),
            result => result,
        }
    }

    fn list(&self, directory: &Path) -> io::Result<Vec<String>> {
        let name = |entry: io::Result<std::fs::DirEntry>| {
            Ok(entry?.file_name().to_string_lossy().into_owned())
        };
        std::fs::read_dir(directory)?.map(name).collect()
    }

    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        std::fs::read(path)
    }

    fn read_at(&self, path: &Path, offset: u64, bytes: &mut [u8]) -> io::Result<usize> {
        File::open(path)?.read_at(bytes, offset)
    }

    #[cfg(target_os = "linux")]
    fn read_ahead(&self, path: &Path, offset: u64, length: u64) {
        use rustix::fs::{Advice, fadvise};
        if let Ok(file) = File::open(path) {
            // This is only a hint. If it fails, the bytes are read on demand.
            let _ = fadvise(file, offset, length.try_into().ok(), Advice::WillNeed);
        }
    }

    #[cfg(target_os = "linux")]
    fn uncache(&self, path: &Path) {
        use rustix::fs::{Advice, fadvise};
        // If this fails, the cached bytes are read, as at a restart of the process.
        let _ = File::open(path).map(|file| fadvise(file, 0, None, Advice::DontNeed));
    }

    #[cfg(target_os = "linux")]
    fn uncache_before(&self, path: &Path, end: u64) {
        use rustix::fs::{Advice, fadvise};
        // Linux keeps a folio that lies partly outside the range. So the range includes the whole
        // folio at `end`, and the bytes from `end` on are read back.
        let boundary = (end + 1).next_multiple_of(LARGEST_FOLIO);
        if let Ok(file) = File::open(path) {
            // If this fails, the cached bytes are read, as at a restart of the process.
            let _ = fadvise(file, 0, boundary.try_into().ok(), Advice::DontNeed);
        }
        for offset in (end..boundary).step_by(READ_AHEAD as usize) {
            self.read_ahead(path, offset, READ_AHEAD);
        }
    }

    fn create(&self, path: &Path) -> io::Result<File> {
        OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(path)
    }

    fn open(&self, path: &Path) -> io::Result<File> {
        OpenOptions::new().write(true).open(path)
    }

    fn write_at(&self, file: &File, offset: u64, bytes: &[u8]) -> io::Result<usize> {
        match file.write_at(bytes, offset) {
            // Only whole blocks can bypass the page cache.
            Err(error)
                if error.kind() == io::ErrorKind::InvalidInput && set_direct_io(file, false) =>
            {
                file.write_at(bytes, offset)
            }
            result => result,
        }
    }

    fn write_directly(&self, file: &File) {
        set_direct_io(file, true);
    }

    fn sync(&self, file: &File) -> io::Result<()> {
        file.sync_data()
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        std::fs::rename(from, to)
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        std::fs::remove_file(path)
    }

    fn sync_directory(&self, path: &Path) -> io::Result<()> {
        File::open(path)?.sync_all()
    }

    fn lock(&self, path: &Path) -> io::Result<Option<RealLock>> {
        let opened =
            OpenOptions::new().write(true).create(true).truncate(false).mode(0o600).open(path);
        let file = opened?;
        RealLock::after(file.try_lock(), file)
    }

    fn lock_shared(&self, path: &Path) -> io::Result<Option<RealLock>> {
        let file = File::open(path)?;
        RealLock::after(file.try_lock_shared(), file)
    }

    fn rest(&self, begun: Instant) {
        if quorate_runtime::sync::has_low_priority() {
            thread::sleep(begun.elapsed().min(LONGEST_REST));
        }
    }

    fn aside(&self, work: Aside) -> Result<Option<JoinHandle<Result<(), WalError>>>, WalError> {
        // A failed spawn drops its closure, so the work is shared with the fallback.
        let work = Arc::new(Mutex::new(Some(work)));
        let run = move || {
            let work = work.lock().take();
            work.map_or(Ok(()), |work| work())
        };
        match thread::Builder::new().name("wal-aside".into()).spawn(run.clone()) {
            Ok(thread) => Ok(Some(thread)),
            // No thread can be spawned, so the caller has to wait.
            Err(_) => run().map(|()| None),
        }
    }
}

/// Turns direct I/O on or off for a file. Returns whether the setting has changed.
#[cfg(target_os = "linux")]
fn set_direct_io(file: &File, is_direct: bool) -> bool {
    use rustix::fs::{OFlags, fcntl_getfl, fcntl_setfl};
    let Ok(flags) = fcntl_getfl(file) else { return false };
    let new = if is_direct { flags | OFlags::DIRECT } else { flags - OFlags::DIRECT };
    // Some file systems refuse, for example in-memory ones.
    new != flags && fcntl_setfl(file, new).is_ok()
}

/// Other systems have different mechanisms, which are not used.
#[cfg(not(target_os = "linux"))]
fn set_direct_io(_: &File, _: bool) -> bool {
    false
}

/// Creates a directory and its missing parents. The name of each parent is synced before anything
/// is created in it, even if the parent exists: an earlier call may have been killed before the
/// sync. After a crash, every existing directory therefore has durable parents, and the call can be
/// repeated. Returns whether the directory is new.
pub(crate) fn create_directories<F: Files>(files: &F, path: &Path) -> io::Result<bool> {
    if files.list(path).is_ok() {
        return Ok(false);
    }

    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    if let Some(parent) = parent {
        create_directories(files, parent)?;
        let above = parent.parent().map(|above| match above.as_os_str().is_empty() {
            true => Path::new("."),
            false => above,
        });
        match above.map_or(Ok(()), |above| files.sync_directory(above)) {
            // The directory belongs to another user, who has created the parent.
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {}
            synced => synced?,
        }
    }
    files.create_directory(path).map(|()| true)
}

/// Fills a buffer with the bytes at an offset.
///
/// # Errors
/// [`io::ErrorKind::UnexpectedEof`] if the file ends too early, or any error of the operating
/// system.
pub(crate) fn read_all<F: Files>(
    files: &F,
    path: &Path,
    offset: u64,
    buffer: &mut [u8],
) -> io::Result<()> {
    let mut filled = 0;
    while filled < buffer.len() {
        match files.read_at(path, offset + filled as u64, &mut buffer[filled..]) {
            Ok(0) => return Err(io::ErrorKind::UnexpectedEof.into()),
            Ok(more) => filled += more,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Replaces a small file atomically and durably, through one with the extension `tmp`.
#[doc(hidden)]
pub fn replace_file(files: &impl Files, path: &Path, bytes: &[u8]) -> io::Result<()> {
    let temporary = path.with_extension("tmp");
    let file = files.create(&temporary)?;
    write_all(files, &file, 0, bytes)?;
    files.sync(&file)?;
    files.rename(&temporary, path)?;
    path.parent().map_or(Ok(()), |directory| files.sync_directory(directory))
}

/// Writes all bytes at an offset. A short write is not an error: the next call continues it or
/// returns the cause.
#[doc(hidden)]
pub fn write_all<F: Files>(
    files: &F,
    file: &F::File,
    mut offset: u64,
    mut bytes: &[u8],
) -> io::Result<()> {
    while !bytes.is_empty() {
        match files.write_at(file, offset, bytes) {
            Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
            Ok(written) => {
                bytes = bytes.get(written..).unwrap_or_default();
                offset += written as u64;
            }
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

#[cfg(target_os = "linux")]
#[test]
fn a_background_thread_yields_the_cpu_and_the_disk_at_any_nice_value() {
    use quorate_runtime::sync::{has_low_priority, lower_priority};
    use rustix::process::{getpriority_process, setpriority_process};

    let check = |wanted| {
        // Without the privilege for a lower value, the thread keeps that of the process.
        let _ = setpriority_process(None, wanted);
        let before = getpriority_process(None).expect("a nice value");
        assert!(!has_low_priority());

        lower_priority();
        assert_eq!(getpriority_process(None), Ok((before + 10).min(19)));
        let worked = Duration::from_millis(5);
        let begun = Instant::now();
        RealFiles.rest(begun - worked);
        assert!(begun.elapsed() >= worked, "no rest at {before}");
    };
    for wanted in [-10, 0, 5, 19] {
        let thread = thread::Builder::new().spawn(move || check(wanted)).expect("a thread");
        thread.join().expect("no panic");
    }
}
