//! The contents of the simulated file system: what reads see, and what survives a power failure.

use std::collections::BTreeMap;
use std::io;
use std::mem;
use std::ops::Range;
use std::path::{Path, PathBuf};

/// The size of a sector in bytes. A power failure keeps a whole sector or nothing of it.
const SECTOR: usize = 512;

/// The target of a name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Node {
    Directory,
    /// A file, by the number of its inode.
    File(usize),
}

/// A change of a directory.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Change {
    Link(PathBuf, Node),
    Unlink(PathBuf),
    Rename(PathBuf, PathBuf, Node),
}

impl Change {
    fn directory(&self) -> Option<&Path> {
        match self {
            Change::Link(path, _) | Change::Unlink(path) | Change::Rename(path, ..) => {
                path.parent()
            }
        }
    }

    fn apply(&self, names: &mut BTreeMap<PathBuf, Node>) {
        match self {
            Change::Link(path, node) => {
                names.insert(path.clone(), *node);
            }
            Change::Unlink(path) => {
                names.remove(path);
            }
            Change::Rename(from, to, node) => {
                names.remove(from);
                names.insert(to.clone(), *node);
            }
        }
    }
}

/// The state of a sector since the last power failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Sector {
    Durable,
    /// Written; the next sync makes it durable.
    Dirty,
    /// Written before a failed sync. No later sync makes it durable.
    Forgotten,
}

/// The content of a file.
#[derive(Clone, Default, Debug)]
pub(super) struct Inode {
    pub(super) volatile: Vec<u8>,
    durable: Vec<u8>,
    sectors: Vec<Sector>,
    /// A range with all dirty sectors.
    dirty: Range<usize>,
}

impl Inode {
    fn write(&mut self, offset: usize, bytes: &[u8]) {
        // A write after the end of the file also dirties the gap before it.
        let sectors =
            offset.min(self.volatile.len()) / SECTOR..(offset + bytes.len()).div_ceil(SECTOR);

        let length = self.volatile.len().max(offset);
        self.volatile.resize(length, 0);
        let (over, beyond) = bytes.split_at(bytes.len().min(length - offset));
        self.volatile[offset..offset + over.len()].copy_from_slice(over);
        self.volatile.extend_from_slice(beyond);

        self.sectors.resize(self.sectors.len().max(sectors.end), Sector::Durable);
        self.sectors[sectors.clone()].fill(Sector::Dirty);
        self.dirty = if self.dirty.is_empty() {
            sectors
        } else {
            self.dirty.start.min(sectors.start)..self.dirty.end.max(sectors.end)
        };
    }

    /// Makes the written sectors durable.
    pub(super) fn sync(&mut self) {
        self.durable.resize(self.volatile.len(), 0);
        for sector in mem::take(&mut self.dirty) {
            if self.sectors[sector] == Sector::Dirty {
                self.sectors[sector] = Sector::Durable;
                copy_sector(&self.volatile, &mut self.durable, sector);
            }
        }
    }

    /// Replaces the whole content durably.
    pub(super) fn replace(&mut self, content: &[u8]) {
        *self = Inode { volatile: content.into(), durable: content.into(), ..Inode::default() };
    }

    /// Forgets the written sectors after a failed sync.
    pub(super) fn forget(&mut self) {
        let sectors = &mut self.sectors[mem::take(&mut self.dirty)];
        let dirty = sectors.iter_mut().filter(|sector| **sector == Sector::Dirty);
        dirty.for_each(|sector| *sector = Sector::Forgotten);
    }

    fn crash(&mut self, keep: &mut dyn FnMut() -> bool) {
        if self.volatile.len() != self.durable.len() && keep() {
            self.durable.resize(self.volatile.len(), 0);
        }
        for (sector, state) in mem::take(&mut self.sectors).into_iter().enumerate() {
            if state != Sector::Durable && keep() {
                copy_sector(&self.volatile, &mut self.durable, sector);
            }
        }
        self.dirty = 0..0;
        self.volatile.clone_from(&self.durable);
    }
}

/// Copies one sector up to the end of the target. Missing bytes of the source are zero.
fn copy_sector(from: &[u8], to: &mut [u8], sector: usize) {
    let begin = (sector * SECTOR).min(to.len());
    let end = (begin + SECTOR).min(to.len());
    let known = end.min(from.len()).max(begin);
    to[begin..known].copy_from_slice(from.get(begin..known).unwrap_or_default());
    to[known..end].fill(0);
}

/// All files and directories.
#[derive(Clone, Default, Debug)]
pub(super) struct Disk {
    pub(super) inodes: Vec<Inode>,
    pub(super) capacity: Option<u64>,
    names: BTreeMap<PathBuf, Node>,
    durable: BTreeMap<PathBuf, Node>,
    pending: Vec<Change>,
}

impl Disk {
    pub(super) fn inode(&mut self, inode: usize) -> io::Result<&mut Inode> {
        self.inodes.get_mut(inode).ok_or_else(|| io::ErrorKind::InvalidInput.into())
    }

    pub(super) fn add_inode(&mut self) -> usize {
        self.inodes.push(Inode::default());
        self.inodes.len() - 1
    }

    /// Returns the inode of a file.
    pub(super) fn find(&self, path: &Path) -> io::Result<usize> {
        match self.names.get(path) {
            Some(Node::File(inode)) => Ok(*inode),
            Some(Node::Directory) => Err(io::ErrorKind::IsADirectory.into()),
            None => Err(io::ErrorKind::NotFound.into()),
        }
    }

    /// Returns the current name of a file, or an empty path.
    pub(super) fn path(&self, inode: usize) -> PathBuf {
        let mut names = self.names.iter().filter(|(_, node)| **node == Node::File(inode));
        names.next().map(|(path, _)| path.clone()).unwrap_or_default()
    }

    fn need_directory(&self, path: &Path) -> io::Result<()> {
        let is_there = path == Path::new("/") || self.names.get(path) == Some(&Node::Directory);
        if is_there { Ok(()) } else { Err(io::ErrorKind::NotFound.into()) }
    }

    pub(super) fn create_directory(&mut self, path: &Path) -> io::Result<()> {
        self.need_directory(path.parent().unwrap_or(Path::new("/")))?;
        if self.names.get(path) != Some(&Node::Directory) {
            self.change(Change::Link(path.into(), Node::Directory));
        }
        Ok(())
    }

    pub(super) fn list(&self, directory: &Path) -> io::Result<Vec<String>> {
        self.need_directory(directory)?;
        let names = self.names.keys().filter(|path| path.parent() == Some(directory));
        let name = |path: &PathBuf| Some(path.file_name()?.to_string_lossy().into_owned());
        Ok(names.filter_map(name).collect())
    }

    pub(super) fn files(&self) -> Vec<PathBuf> {
        let files = self.names.iter().filter(|(_, node)| matches!(node, Node::File(_)));
        files.map(|(path, _)| path.clone()).collect()
    }

    /// Creates an empty file, or empties an existing one.
    pub(super) fn create(&mut self, path: &Path) -> io::Result<usize> {
        self.need_directory(path.parent().unwrap_or(Path::new("/")))?;
        if let Ok(inode) = self.find(path) {
            self.inode(inode)?.volatile.clear();
            return Ok(inode);
        }
        let inode = self.add_inode();
        self.change(Change::Link(path.into(), Node::File(inode)));
        Ok(inode)
    }

    /// Returns the total length of all files.
    pub(super) fn used(&self) -> u64 {
        let inode = |node: &Node| match node {
            Node::File(inode) => self.inodes.get(*inode),
            Node::Directory => None,
        };
        self.names.values().filter_map(inode).map(|inode| inode.volatile.len() as u64).sum()
    }

    /// Writes as many bytes as the disk has room for.
    pub(super) fn write(&mut self, inode: usize, offset: u64, bytes: &[u8]) -> io::Result<usize> {
        let offset = usize::try_from(offset).map_err(|_| io::ErrorKind::FileTooLarge)?;
        let free = self.capacity.map_or(u64::MAX, |capacity| capacity.saturating_sub(self.used()));
        let inode = self.inode(inode)?;
        let room = inode.volatile.len().saturating_sub(offset) as u64;
        let most = usize::try_from(room.saturating_add(free)).unwrap_or(usize::MAX);
        if most == 0 && !bytes.is_empty() {
            return Err(io::ErrorKind::StorageFull.into());
        }

        let bytes = bytes.get(..most).unwrap_or(bytes);
        inode.write(offset, bytes);
        Ok(bytes.len())
    }

    /// Changes a directory. The change is durable after a sync.
    pub(super) fn change(&mut self, change: Change) {
        change.apply(&mut self.names);
        self.pending.push(change);
    }

    pub(super) fn sync_directory(&mut self, path: &Path) {
        let (synced, pending) =
            self.pending.drain(..).partition(|change| change.directory() == Some(path));
        self.pending = pending;
        let synced: Vec<Change> = synced;
        synced.iter().for_each(|change| change.apply(&mut self.durable));
    }

    /// Frees the content of the files whose removal is durable.
    pub(super) fn free_removed_files(&mut self) {
        let pending = self.pending.iter().filter_map(|change| match change {
            Change::Link(_, node) | Change::Rename(.., node) => Some(node),
            Change::Unlink(_) => None,
        });
        let mut is_named = vec![false; self.inodes.len()];
        for node in self.names.values().chain(self.durable.values()).chain(pending) {
            if let Node::File(inode) = node {
                is_named[*inode] = true;
            }
        }

        let removed = self.inodes.iter_mut().zip(is_named).filter(|(_, is_named)| !is_named);
        removed.for_each(|(inode, _)| *inode = Inode::default());
    }

    /// Simulates a power failure.
    pub(super) fn crash(&mut self, keep: &mut dyn FnMut() -> bool) {
        for change in mem::take(&mut self.pending) {
            if keep() {
                change.apply(&mut self.durable);
            }
        }

        // Files in a lost directory are lost, too.
        let durable = self.durable.clone();
        let is_reachable = |path: &Path| {
            let mut folders = path.ancestors().skip(1).filter(|folder| *folder != Path::new("/"));
            folders.all(|folder| durable.get(folder) == Some(&Node::Directory))
        };
        self.durable.retain(|path, _| is_reachable(path));

        self.names = self.durable.clone();
        self.inodes.iter_mut().for_each(|inode| inode.crash(keep));
    }
}
