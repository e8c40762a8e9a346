//! Child processes that do not outlive their test.

use crate::wait::{wait_for, wait_until};
use rustix::process::{Pid, kill_process};
use std::fs;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};

pub use rustix::process::Signal;

/// Returns a command with pipes for all three standard streams.
pub fn piped(program: &Path) -> Command {
    let mut command = Command::new(program);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// Sends a signal to a process.
#[track_caller]
pub fn signal(signal: Signal, pid: u32) {
    let process = i32::try_from(pid).ok().and_then(Pid::from_raw).expect("the id of a process");
    if let Err(error) = kill_process(process, signal) {
        panic!("{signal:?} to process {pid}: {error}");
    }
}

/// A process that is killed when dropped.
pub struct Process(pub Child);

impl Process {
    /// Returns the process id.
    pub fn id(&self) -> u32 {
        self.0.id()
    }

    /// Returns whether the process has exited.
    pub fn has_ended(&mut self) -> bool {
        self.0.try_wait().expect("a child").is_some()
    }

    /// Waits until the process has exited.
    #[track_caller]
    pub fn wait(&mut self) -> ExitStatus {
        wait_for(|| {
            let status = self.0.try_wait().expect("a child");
            status.ok_or_else(|| "timeout before the process ends".into())
        })
    }

    /// Makes each write to a file end at this offset. A write beyond it kills the process, without a
    /// core dump.
    #[cfg(target_os = "linux")]
    pub fn limit_file_size(&self, bytes: u64) {
        use rustix::process::{Resource, Rlimit, prlimit};
        for (resource, limit) in [(Resource::Core, 0), (Resource::Fsize, bytes)] {
            let limit = Rlimit { current: Some(limit), maximum: Some(limit) };
            prlimit(Some(Pid::from_child(&self.0)), resource, limit).expect("a child");
        }
    }

    /// Lets the process open no more files.
    #[cfg(target_os = "linux")]
    pub fn limit_open_files(&self) {
        use rustix::process::{Resource, Rlimit, prlimit};
        let none = Rlimit { current: Some(0), maximum: Some(0) };
        prlimit(Some(Pid::from_child(&self.0)), Resource::Nofile, none).expect("a child");
    }

    /// Sends SIGSTOP, and waits until all threads have stopped.
    pub fn pause(&self) {
        signal(Signal::STOP, self.id());
        wait_until("all threads have stopped", || self.is_paused());
    }

    /// Sends SIGCONT.
    pub fn resume(&self) {
        signal(Signal::CONT, self.id());
    }

    fn is_paused(&self) -> bool {
        let threads = fs::read_dir(format!("/proc/{}/task", self.id())).into_iter().flatten();
        // A thread that has exited has no file.
        let stats = threads.flatten().map(|thread| fs::read_to_string(thread.path().join("stat")));
        // By proc_pid_stat(5), the state follows the name of the program.
        let is_stopped =
            |stat: String| stat.rsplit_once(") ").is_some_and(|(_, rest)| rest.starts_with('T'));
        stats.flatten().all(is_stopped)
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // Fails if the process has already exited.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[cfg(test)]
mod tests {
    use super::Process;
    use crate::footprint::{cpu_seconds, memory};
    use crate::wait::wait_until;
    use std::path::Path;
    use std::process::Command;

    #[test]
    fn a_process_can_be_paused_and_ends_when_dropped() {
        let process = Process(Command::new("sleep").arg("600").spawn().expect("started"));
        let pid = process.id();
        wait_until("the process uses memory", || memory(pid).is_some_and(|bytes| bytes > 0));
        assert!(cpu_seconds(pid).is_some_and(|seconds| seconds < 60.0));
        assert!(!process.is_paused());
        process.pause();
        assert!(process.is_paused());
        process.resume();
        wait_until("the process resumes", || !process.is_paused());
        drop(process);
        assert!(!Path::new(&format!("/proc/{pid}")).exists());
    }
}
