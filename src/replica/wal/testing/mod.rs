//! A simulated file system with faults, for tests.
//!
//! It distinguishes readable from durable content. After a power failure, the test decides for each
//! unsynced sector, file length and change of a directory whether it survives. A failed sync
//! forgets its data: the data remains readable, but no later sync makes it durable, as on real
//! systems \[Rebello20\].

mod disk;

use crate::error::WalError;
use crate::files::Files;
use crate::identity::Owner;
use crate::options::Options;
use crate::wal::Wal;
use disk::{Change, Disk, Node};
use quorate_core::{Addresses, Founders, LogId, Member, ServerId};
use quorate_runtime::sync::{Guard, Mutex};
use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// The fault of one call.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Fault {
    /// The call fails and has no effect. A sync forgets its data.
    Fail(io::ErrorKind),
    /// The call succeeds without an effect. Only for syncs.
    Lie,
    /// The call writes only this number of bytes, and returns it. Only for writes.
    Short(usize),
    /// The machine stops before the call. This call and all later ones fail until
    /// [`SimulatedFiles::crash`] or [`SimulatedFiles::kill`].
    Stop,
}

/// A file system in memory. Clones are the same file system.
#[derive(Clone)]
pub struct SimulatedFiles {
    machine: Arc<Mutex<Machine>>,
}

#[derive(Default)]
struct Machine {
    disk: Disk,
    /// The number of calls so far.
    count: usize,
    /// The name and the path of each call so far, unless the file system is for a long run.
    calls: Option<Vec<String>>,
    faults: BTreeMap<usize, Fault>,
    is_stopped: bool,
    /// The paths of held locks.
    locks: Vec<PathBuf>,
    /// The number of power failures and kills. Each of them releases all locks.
    incarnation: u64,
}

/// A file of [`SimulatedFiles`], open for writing.
#[derive(Debug)]
pub struct SimulatedFile {
    inode: usize,
}

/// A lock of [`SimulatedFiles`].
pub struct SimulatedLock {
    machine: Arc<Mutex<Machine>>,
    path: PathBuf,
    incarnation: u64,
}

impl Drop for SimulatedLock {
    fn drop(&mut self) {
        let mut machine = self.machine.lock();
        if machine.incarnation == self.incarnation {
            let path = &self.path;
            machine.locks.retain(|held| held != path);
        }
    }
}

impl Machine {
    /// Records a call. Returns its fault, or an error if the machine has stopped.
    fn call(&mut self, what: &str, path: &Path) -> io::Result<Option<Fault>> {
        let fault = self.faults.remove(&self.count);
        self.count += 1;
        if let Some(calls) = &mut self.calls {
            calls.push(format!("{what} {}", path.display()));
        }
        self.is_stopped |= fault == Some(Fault::Stop);
        if self.is_stopped {
            return Err(io::Error::other("the machine has stopped"));
        }
        Ok(fault)
    }

    /// Records a call for an open file.
    fn call_for(&mut self, what: &str, file: &SimulatedFile) -> io::Result<Option<Fault>> {
        let path = self.calls.as_ref().map(|_| self.disk.path(file.inode));
        self.call(what, &path.unwrap_or_default())
    }

    /// Records a call that can only succeed or fail.
    fn plain_call(&mut self, what: &str, path: &Path) -> io::Result<()> {
        match self.call(what, path)? {
            Some(Fault::Fail(kind)) => Err(kind.into()),
            _ => Ok(()),
        }
    }
}

impl Default for SimulatedFiles {
    fn default() -> SimulatedFiles {
        SimulatedFiles::new()
    }
}

impl SimulatedFiles {
    /// Creates a file system that contains only the directory `/`.
    pub fn new() -> SimulatedFiles {
        let machine = Machine { calls: Some(Vec::new()), ..Machine::default() };
        SimulatedFiles { machine: Arc::new(Mutex::new(machine)) }
    }

    /// Creates a file system that remembers neither its calls nor its removed files.
    pub fn for_long_runs() -> SimulatedFiles {
        SimulatedFiles { machine: Arc::default() }
    }

    /// Returns a copy of this file system without locks, faults and calls.
    #[must_use]
    pub fn fork(&self) -> SimulatedFiles {
        let disk = self.machine().disk.clone();
        let machine = Machine { disk, calls: Some(Vec::new()), ..Machine::default() };
        SimulatedFiles { machine: Arc::new(Mutex::new(machine)) }
    }

    fn machine(&self) -> Guard<'_, Machine> {
        self.machine.lock()
    }

    /// Returns the name and the path of each call so far.
    pub fn calls(&self) -> Vec<String> {
        self.machine().calls.clone().unwrap_or_default()
    }

    /// Sets the fault of the call that follows this number of further calls.
    pub fn fault_after(&self, calls: usize, fault: Fault) {
        let mut machine = self.machine();
        let call = machine.count + calls;
        machine.faults.insert(call, fault);
    }

    /// Forgets the faults of later calls.
    pub fn clear_faults(&self) {
        self.machine().faults.clear();
    }

    /// Returns the total length of all files in bytes.
    pub fn used(&self) -> u64 {
        self.machine().disk.used()
    }

    /// Sets the fault of the call with this number, counted from 0.
    pub fn fault_at(&self, call: usize, fault: Fault) {
        self.machine().faults.insert(call, fault);
    }

    /// Limits the total size of all files.
    pub fn set_capacity(&self, bytes: Option<u64>) {
        self.machine().disk.capacity = bytes;
    }

    /// Simulates the end of the process. All readable content survives, and locks are released.
    pub fn kill(&self) {
        let mut machine = self.machine();
        machine.is_stopped = false;
        machine.faults.clear();
        machine.locks.clear();
        machine.incarnation += 1;
    }

    /// Simulates a power failure. `keep` decides for each unsynced sector, file length and change
    /// of a directory whether it survives.
    pub fn crash(&self, keep: &mut dyn FnMut() -> bool) {
        self.kill();
        self.machine().disk.crash(keep);
    }

    /// Returns the readable content of a file.
    pub fn content(&self, path: &Path) -> Option<Vec<u8>> {
        let machine = self.machine();
        let inode = machine.disk.find(path).ok()?;
        machine.disk.inodes.get(inode).map(|inode| inode.volatile.clone())
    }

    /// Replaces the content of a file durably, or creates the file.
    pub fn set_content(&self, path: &Path, content: &[u8]) {
        let mut machine = self.machine();
        let disk = &mut machine.disk;
        let inode = disk.find(path).unwrap_or_else(|_| disk.add_inode());
        disk.change(Change::Link(path.into(), Node::File(inode)));
        disk.sync_directory(path.parent().unwrap_or(Path::new("/")));
        if let Some(inode) = disk.inodes.get_mut(inode) {
            inode.replace(content);
        }
    }

    /// Returns the paths of all files.
    pub fn paths(&self) -> Vec<PathBuf> {
        self.machine().disk.files()
    }
}

impl Files for SimulatedFiles {
    type File = SimulatedFile;
    type Lock = SimulatedLock;

    fn create_directory(&self, path: &Path) -> io::Result<()> {
        let mut machine = self.machine();
        machine.plain_call("create_directory", path)?;
        machine.disk.create_directory(path)
    }

    fn list(&self, directory: &Path) -> io::Result<Vec<String>> {
        let mut machine = self.machine();
        machine.plain_call("list", directory)?;
        machine.disk.list(directory)
    }

    fn read(&self, path: &Path) -> io::Result<Vec<u8>> {
        let mut machine = self.machine();
        machine.plain_call("read", path)?;
        let inode = machine.disk.find(path)?;
        Ok(machine.disk.inode(inode)?.volatile.clone())
    }

    fn read_at(&self, path: &Path, offset: u64, bytes: &mut [u8]) -> io::Result<usize> {
        let mut machine = self.machine();
        machine.plain_call("read", path)?;
        let inode = machine.disk.find(path)?;
        let content = &machine.disk.inode(inode)?.volatile;
        let rest = usize::try_from(offset).ok().and_then(|offset| content.get(offset..));
        io::Read::read(&mut rest.unwrap_or_default(), bytes)
    }

    fn create(&self, path: &Path) -> io::Result<SimulatedFile> {
        let mut machine = self.machine();
        machine.plain_call("create", path)?;
        let inode = machine.disk.create(path)?;
        Ok(SimulatedFile { inode })
    }

    fn open(&self, path: &Path) -> io::Result<SimulatedFile> {
        let mut machine = self.machine();
        machine.plain_call("open", path)?;
        let inode = machine.disk.find(path)?;
        Ok(SimulatedFile { inode })
    }

    fn write_at(&self, file: &SimulatedFile, offset: u64, bytes: &[u8]) -> io::Result<usize> {
        let mut machine = self.machine();
        let most = match machine.call_for("write_at", file)? {
            Some(Fault::Fail(kind)) => return Err(kind.into()),
            Some(Fault::Short(most)) => most,
            _ => bytes.len(),
        };
        let bytes = bytes.get(..most).unwrap_or(bytes);
        machine.disk.write(file.inode, offset, bytes)
    }

    fn sync(&self, file: &SimulatedFile) -> io::Result<()> {
        let mut machine = self.machine();
        let fault = machine.call_for("sync", file)?;
        let inode = machine.disk.inode(file.inode)?;
        match fault {
            Some(Fault::Fail(kind)) => {
                inode.forget();
                return Err(kind.into());
            }
            Some(Fault::Lie) => {}
            _ => inode.sync(),
        }
        Ok(())
    }

    fn rename(&self, from: &Path, to: &Path) -> io::Result<()> {
        let mut machine = self.machine();
        machine.plain_call("rename", from)?;
        let inode = machine.disk.find(from)?;
        machine.disk.change(Change::Rename(from.into(), to.into(), Node::File(inode)));
        Ok(())
    }

    fn remove(&self, path: &Path) -> io::Result<()> {
        let mut machine = self.machine();
        machine.plain_call("remove", path)?;
        machine.disk.find(path)?;
        machine.disk.change(Change::Unlink(path.into()));
        Ok(())
    }

    fn sync_directory(&self, path: &Path) -> io::Result<()> {
        let mut machine = self.machine();
        match machine.call("sync_directory", path)? {
            Some(Fault::Fail(kind)) => return Err(kind.into()),
            Some(Fault::Lie) => {}
            _ => machine.disk.sync_directory(path),
        }
        if machine.calls.is_none() {
            machine.disk.free_removed_files();
        }
        Ok(())
    }

    fn lock(&self, path: &Path) -> io::Result<Option<SimulatedLock>> {
        let mut machine = self.machine();
        machine.plain_call("lock", path)?;
        if machine.disk.find(path).is_err() {
            machine.disk.create(path)?;
        }
        if machine.locks.iter().any(|held| held == path) {
            return Ok(None);
        }
        machine.locks.push(path.into());
        let incarnation = machine.incarnation;
        Ok(Some(SimulatedLock { machine: self.machine.clone(), path: path.into(), incarnation }))
    }
}

/// Returns the initial members of a cluster with only this server, without addresses.
pub fn alone(server: ServerId, log: LogId) -> Founders {
    let member = Member { id: server, log, addresses: Addresses::default() };
    Founders::new(vec![member]).unwrap_or_else(|error| unreachable!("one member: {error}"))
}

/// Creates a log that accepts writes, for the only server of a cluster.
///
/// # Errors
/// As for [`Wal::init`] and [`Wal::open`].
pub fn init_started<F: Files + Clone>(
    files: F,
    directory: &Path,
    owner: &Owner,
    log: LogId,
    options: Options,
) -> Result<(), WalError> {
    Wal::<(), F>::init(files.clone(), directory, owner, log, options)?;
    let (mut wal, _) = Wal::<(), F>::open(files, directory, owner, options)?;
    wal.found(&alone(owner.server, log))?;
    wal.start()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::files::create_directories;

    #[test]
    fn directories_survive_a_crash_at_any_call() {
        let path = Path::new("/a/b/c");
        let whole = SimulatedFiles::new();
        create_directories(&whole, path).expect("no faults");
        for call in 0..whole.calls().len() {
            for crash in [None, Some(false), Some(true)] {
                let files = SimulatedFiles::new();
                files.fault_at(call, Fault::Stop);
                create_directories(&files, path).expect_err("the machine has stopped");
                match crash {
                    None => files.kill(),
                    Some(keep) => files.crash(&mut || keep),
                }
                create_directories(&files, path).expect("the call can be repeated");
                // The creator of the log syncs the last name.
                files.sync_directory(Path::new("/a/b")).expect("the parent exists");
                files.crash(&mut || false);
                files.list(path).expect("the directory is durable");
            }
        }
    }
}
