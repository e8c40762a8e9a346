//! The faults and their repair.

use super::{ON_SMALL_DISK, Torture};
use quorate_server_support::Conditions;
use quorate_support::{Process, Signal, signal, wait_until};
use std::fmt;
use std::fs::{self, File};
use std::io::{ErrorKind, Read, Write};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The server that a fault affects.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Target {
    Leader,
    /// The follower with this distance to the leader.
    Follower(usize),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fault {
    Kill(Target),
    KillAll,
    Pause(Target),
    /// All messages from the server are lost.
    DropOutgoing(Target),
    /// All messages to the server are lost.
    DropIncoming(Target),
    Isolate(Target),
    /// All messages are lost.
    IsolateAll,
    /// A percentage of frames is lost, and the others have a delay in milliseconds.
    Degrade {
        loss: u8,
        delay: u64,
    },
    /// All messages from and to the server arrive after the fault.
    Stall(Target),
    /// All connections between servers break.
    Reset,
    /// The data directory of the server is renamed.
    MoveDirectory(Target),
    /// A bit in the log of a stopped server changes.
    CorruptLog(Target),
    /// The small file system is full.
    FillDisk,
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Target::Leader => f.write_str("the leader"),
            Target::Follower(_) => f.write_str("a follower"),
        }
    }
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::Kill(target) => write!(f, "kill {target}"),
            Fault::KillAll => f.write_str("kill all servers"),
            Fault::Pause(target) => write!(f, "pause {target}"),
            Fault::DropOutgoing(target) => write!(f, "drop messages from {target}"),
            Fault::DropIncoming(target) => write!(f, "drop messages to {target}"),
            Fault::Isolate(target) => write!(f, "isolate {target}"),
            Fault::IsolateAll => f.write_str("isolate all servers"),
            Fault::Degrade { loss, delay: 0 } => write!(f, "lose {loss} % of the frames"),
            Fault::Degrade { loss, delay } => {
                write!(f, "lose {loss} % of the frames, delay the others by up to {delay} ms")
            }
            Fault::Stall(target) => write!(f, "stall the links of {target}"),
            Fault::Reset => f.write_str("close all connections"),
            Fault::MoveDirectory(target) => write!(f, "rename the directory of {target}"),
            Fault::CorruptLog(target) => write!(f, "corrupt the log of {target}"),
            Fault::FillDisk => f.write_str("fill the disk of a server"),
        }
    }
}

impl Fault {
    /// Returns whether no other fault may occur at the same time. Such a fault has an expected
    /// result.
    pub(super) fn is_exclusive(self) -> bool {
        matches!(self, Fault::MoveDirectory(_) | Fault::CorruptLog(_) | Fault::FillDisk)
    }
}

/// All faults in random order. After the last one, a new order begins.
pub(super) struct FaultSchedule {
    all: Vec<Fault>,
    left: Vec<Fault>,
    drawn: usize,
}

impl FaultSchedule {
    pub(super) fn new(has_small_disk: bool) -> FaultSchedule {
        let leader = Target::Leader;
        let mut all = vec![
            Fault::Kill(leader),
            Fault::Kill(leader),
            Fault::Kill(Target::Follower(1)),
            Fault::KillAll,
            Fault::Pause(leader),
            Fault::Pause(Target::Follower(2)),
            Fault::DropOutgoing(leader),
            Fault::DropIncoming(leader),
            Fault::DropOutgoing(Target::Follower(1)),
            Fault::Isolate(leader),
            Fault::Isolate(Target::Follower(2)),
            Fault::IsolateAll,
            Fault::Degrade { loss: 5, delay: 40 },
            Fault::Degrade { loss: 30, delay: 0 },
            Fault::Stall(leader),
            Fault::Reset,
            Fault::MoveDirectory(leader),
            Fault::MoveDirectory(Target::Follower(1)),
            Fault::CorruptLog(leader),
            Fault::CorruptLog(Target::Follower(2)),
        ];
        if has_small_disk {
            all.extend([Fault::FillDisk, Fault::FillDisk]);
        }
        FaultSchedule { all, left: Vec::new(), drawn: 0 }
    }

    /// Returns the next fault.
    pub(super) fn next(&mut self, random: &mut fastrand::Rng) -> Fault {
        if self.left.is_empty() {
            self.left.clone_from(&self.all);
            random.shuffle(&mut self.left);
        }
        self.drawn += 1;
        self.left.pop().expect("a fault")
    }

    /// Returns a random fault that can occur together with another one.
    pub(super) fn second(&self, random: &mut fastrand::Rng) -> Option<Fault> {
        random.choice(&self.all).copied().filter(|fault| !fault.is_exclusive())
    }

    /// Returns the number of faults until each has occurred.
    pub(super) fn len(&self) -> u32 {
        u32::try_from(self.all.len()).expect("a short list")
    }

    /// Returns whether each fault has occurred.
    pub(super) fn is_complete(&self) -> bool {
        self.drawn >= self.all.len()
    }
}

impl Torture {
    /// Returns the index of a server.
    fn server(&self, target: Target) -> usize {
        match target {
            Target::Leader => self.leader,
            Target::Follower(after) => (self.leader + after) % 3,
        }
    }

    /// Injects a fault that lasts until [`Torture::repair`].
    pub(super) fn inject(&mut self, fault: Fault) {
        let target = match fault {
            Fault::Kill(target)
            | Fault::Pause(target)
            | Fault::DropOutgoing(target)
            | Fault::DropIncoming(target)
            | Fault::Isolate(target)
            | Fault::Stall(target) => self.server(target),
            _ => 0,
        };
        let links = self.cluster.links.as_ref().expect("proxies");
        match fault {
            Fault::Kill(_) => self.kill(target),
            Fault::KillAll => (0..3).for_each(|index| self.kill(index)),
            Fault::Pause(_) => {
                if let Some(server) = &self.cluster.servers[target] {
                    signal(Signal::STOP, server.id());
                }
            }
            Fault::DropOutgoing(_) => links.set(Conditions::CUT, |from, _| from == target),
            Fault::DropIncoming(_) => links.set(Conditions::CUT, |_, to| to == target),
            Fault::Isolate(_) => {
                links.set(Conditions::CUT, |from, to| from == target || to == target)
            }
            Fault::IsolateAll => links.set(Conditions::CUT, |_, _| true),
            Fault::Degrade { loss, delay } => {
                let delay = Duration::from_millis(delay);
                links.set(Conditions { loss, delay, stalled: false }, |_, _| true);
            }
            Fault::Stall(_) => {
                let stalled = Conditions { stalled: true, ..Conditions::default() };
                links.set(stalled, |from, to| from == target || to == target);
            }
            Fault::Reset => links.each(|_, _| true).for_each(|link| link.reset()),
            Fault::MoveDirectory(_) | Fault::CorruptLog(_) | Fault::FillDisk => {
                self.run_exclusive(fault)
            }
        }
    }

    fn kill(&mut self, index: usize) {
        if self.cluster.is_running(index) {
            self.cluster.kill(index);
        }
    }

    /// Repairs all links, and restarts or continues all servers.
    pub(super) fn repair(&mut self) {
        self.cluster.links.as_ref().expect("proxies").repair();
        for index in 0..3 {
            match &self.cluster.servers[index] {
                Some(server) => signal(Signal::CONT, server.id()),
                None => self.cluster.start_server(index, &[]),
            }
        }
    }

    /// Runs a fault with an expected result: a server stops or refuses to start, and logs the
    /// reason. The other servers continue. Then the cause is removed.
    pub(super) fn run_exclusive(&mut self, fault: Fault) {
        match fault {
            Fault::MoveDirectory(target) => self.move_directory(self.server(target)),
            Fault::CorruptLog(target) => self.corrupt_log(self.server(target)),
            Fault::FillDisk => self.fill_disk(),
            _ => self.inject(fault),
        }
    }

    /// The server cannot create the next segment and stops.
    fn move_directory(&mut self, index: usize) {
        let data = self.cluster.data(index);
        let away = data.with_extension("away");
        fs::rename(&data, &away).expect("renamed");
        self.assert_stops(index, "No such file or directory");
        self.load().wait_for(50);
        self.assert_refused(index, 66, "contains no log");
        fs::rename(&away, &data).expect("renamed");
    }

    /// The server has no space for the next segment and stops.
    fn fill_disk(&mut self) {
        let disk = self.small_disk.clone().expect("a small disk");
        let ballast = disk.join("ballast");
        fill(&ballast);
        self.assert_stops(ON_SMALL_DISK, "make room for at least one more segment");
        self.load().wait_for(50);
        // A restart removes the incomplete segment and writes another one, so the disk must be
        // filled again.
        files(&self.cluster.data(ON_SMALL_DISK), "tmp").iter().for_each(|file| {
            fs::remove_file(file).expect("exists");
        });
        fill(&ballast);
        self.assert_refused(ON_SMALL_DISK, 73, "make room for at least one more segment");
        fs::remove_file(&ballast).expect("exists");
    }

    /// Changes a bit in a batch that is not the last one, so it cannot be a torn write. The server
    /// must refuse the log. Then the file is restored.
    fn corrupt_log(&mut self, index: usize) {
        let data = self.cluster.data(index);
        wait_until("the log has a complete segment", || files(&data, "wal").len() > 1);
        self.kill(index);
        let mut segments = files(&data, "wal");
        segments.pop();
        let file = self.random.choice(segments).expect("a segment");
        let intact = fs::read(&file).expect("read");
        let headers =
            (512..intact.len()).step_by(512).filter(|at| intact[*at..].starts_with(b"QBAT"));
        let header = self.random.choice(headers.collect::<Vec<_>>()).expect("a batch");
        let mut damaged = intact.clone();
        damaged[header + self.random.usize(..32)] ^= 1 << self.random.u8(..8);
        fs::write(&file, &damaged).expect("written");
        self.load().wait_for(50);
        let name = file.file_name().expect("a file name").to_string_lossy().into_owned();
        self.assert_refused(index, 65, &format!("{name}: offset "));
        assert_eq!(fs::read(&file).expect("exists"), damaged, "the refused log has changed");
        fs::write(&file, &intact).expect("written");
    }

    /// Waits until a server has stopped with this reason.
    fn assert_stops(&mut self, index: usize, why: &str) {
        let mut process = self.cluster.servers[index].take().expect("a running server");
        let status = process.wait();
        let lines = self.cluster.lines(index);
        assert_eq!(status.code(), Some(70), "{lines}");
        let mut last = lines.lines().rev().take(3);
        assert!(last.any(|line| line.contains(why)), "no {why:?} in the log: {lines}");
    }

    /// Checks that a server refuses to start with this code and reason.
    fn assert_refused(&mut self, index: usize, code: i32, why: &str) {
        let mut process = Process(self.cluster.command(index).spawn().expect("started"));
        let mut stderr = process.0.stderr.take().expect("piped");
        let status = process.wait();
        let mut text = String::new();
        stderr.read_to_string(&mut text).expect("read");
        assert_eq!(status.code(), Some(code), "{text}");
        assert!(text.contains(why), "no {why:?} in the error: {text}");
    }
}

/// Writes to a file until the disk is full.
fn fill(file: &Path) {
    let mut file = File::options().create(true).append(true).open(file).expect("created");
    let piece = vec![1; 4096];
    loop {
        match file.write(&piece) {
            Ok(_) => {}
            Err(error) if error.kind() == ErrorKind::StorageFull => return,
            Err(error) => panic!("the disk does not become full: {error}"),
        }
    }
}

/// Returns the files of a directory with this extension in order.
fn files(data: &Path, ending: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(data).into_iter().flatten().flatten().map(|entry| entry.path());
    let mut files: Vec<PathBuf> =
        entries.filter(|path| path.extension().is_some_and(|found| found == ending)).collect();
    files.sort();
    files
}
