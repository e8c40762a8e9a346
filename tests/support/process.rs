//! Child processes that do not outlive their test.

use crate::wait::{wait_for, wait_until};
use rustix::process::{Pid, Resource, kill_process};
use std::fs;
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};

pub use rustix::process::Signal;

/// Returns a command with pipes for all three standard streams.
pub fn piped(program: &Path) -> Command {
    let mut command = Command::new(program);
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    // With this variable, the hints of a release build would begin with `cargo run`.
    command.env_remove("CARGO_PKG_NAME");
    // `quorate ci` must not report to the job that runs the tests.
    command.env_remove("GITHUB_ACTIONS").env_remove("GITHUB_STEP_SUMMARY");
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

/// Returns whether a process exists, and is no zombie.
pub fn is_alive(pid: u32) -> bool {
    states(pid).iter().any(|state| !matches!(state, 'Z' | 'X'))
}

/// Returns the state of each thread of a process as a letter of ps(1). Without `/proc`, the whole
/// process has one state.
fn states(pid: u32) -> Vec<char> {
    if !Path::new("/proc/self/task").exists() {
        return state_by_ps(pid).into_iter().collect();
    }
    let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten();
    // A thread that has exited has no file.
    let stats = threads.flatten().map(|thread| fs::read_to_string(thread.path().join("stat")));
    // By proc_pid_stat(5), the state follows the name of the program.
    stats.flatten().filter_map(|stat| stat.rsplit_once(") ")?.1.chars().next()).collect()
}

fn state_by_ps(pid: u32) -> Option<char> {
    let ps = Command::new("ps").args(["-o", "stat=", "-p", &pid.to_string()]).output();
    String::from_utf8_lossy(&ps.expect("the system has ps").stdout).trim().chars().next()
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
    /// core dump. Needs Linux.
    pub fn limit_file_size(&self, bytes: u64) {
        self.limit(Resource::Core, 0);
        self.limit(Resource::Fsize, bytes);
    }

    /// Lets the process open no more files. Needs Linux.
    pub fn limit_open_files(&self) {
        self.limit(Resource::Nofile, 0);
    }

    #[cfg(target_os = "linux")]
    fn limit(&self, resource: Resource, limit: u64) {
        let limit = rustix::process::Rlimit { current: Some(limit), maximum: Some(limit) };
        rustix::process::prlimit(Some(Pid::from_child(&self.0)), resource, limit).expect("a child");
    }

    #[cfg(not(target_os = "linux"))]
    fn limit(&self, _: Resource, _: u64) {
        panic!("only Linux can change the limits of another process");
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
        states(self.id()).iter().all(|state| *state == 'T')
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
    use super::{Process, is_alive, state_by_ps, states};
    use crate::footprint::{cpu_seconds, memory};
    use crate::wait::wait_until;
    use std::process::Command;

    fn sleeper() -> Process {
        Process(Command::new("sleep").arg("600").spawn().expect("started"))
    }

    #[test]
    fn a_process_can_be_paused_and_ends_when_dropped() {
        let process = sleeper();
        let pid = process.id();
        assert!(is_alive(pid) && !process.is_paused());
        process.pause();
        assert!(process.is_paused());
        process.resume();
        wait_until("the process resumes", || !process.is_paused());
        drop(process);
        assert!(states(pid).is_empty() && !is_alive(pid));
    }

    #[test]
    #[cfg_attr(not(target_os = "linux"), ignore = "reads /proc")]
    fn a_process_has_memory_and_cpu_time() {
        let process = sleeper();
        let pid = process.id();
        wait_until("the process uses memory", || memory(pid).is_some_and(|bytes| bytes > 0));
        assert!(cpu_seconds(pid).is_some_and(|seconds| seconds < 60.0));
    }

    #[test]
    #[ignore = "needs ps"]
    fn without_proc_ps_reports_the_state() {
        let process = sleeper();
        let pid = process.id();
        wait_until("the process sleeps", || state_by_ps(pid) == Some('S'));
        process.pause();
        assert_eq!(state_by_ps(pid), Some('T'));
        drop(process);
        assert_eq!(state_by_ps(pid), None);
    }
}
