//! Runs the servers of `quorate cluster`, each in its own process.
//!
//! A server stops when its standard input is closed. So no server outlives this process, even if
//! this process is killed.

use crate::cli::operate::client::{Facts, info};
use crate::cli::operate::cluster::directory::Ports;
use crate::cli::shell::program;
use std::fs::{self, File};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, ExitStatus, Stdio};
use std::thread;
use std::time::{Duration, Instant};

/// The timeout for `INFO`.
const INFO_TIMEOUT: Duration = Duration::from_millis(500);
/// How often a stopping process is polled.
const POLL: Duration = Duration::from_millis(10);
/// How long servers may take to stop. Pending client requests may take that long.
const STOP_TIMEOUT: Duration = Duration::from_secs(15);

/// The process of one server.
pub(crate) struct Process {
    pub(crate) number: usize,
    pub(crate) ports: Ports,
    /// Its configuration file.
    pub(crate) config: PathBuf,
    /// The file that receives its log output.
    pub(crate) log: PathBuf,
    process: Child,
    has_ended: bool,
}

impl Process {
    /// Starts a server from its configuration file.
    pub(crate) fn start(directory: &Path, number: usize, ports: Ports) -> io::Result<Process> {
        let config = directory.join(format!("n{number}.toml"));
        let log = directory.join(format!("n{number}.log"));
        let lines = File::options().create(true).append(true).open(&log)?;
        // A single server needs permission to bootstrap from its prepared log. A lost log stays an error.
        let files = directory.join(format!("n{number}")).read_dir().into_iter().flatten();
        let has_log = files.flatten().any(|file| file.path().extension() == Some("wal".as_ref()));
        let process = program::command()?
            .args(["serve", "--stop-on-eof", "--config"])
            .arg(&config)
            .args(has_log.then_some("--init-if-empty"))
            .stdin(Stdio::piped())
            .stdout(Stdio::null())
            .stderr(lines)
            // Ctrl-C goes to this process only, which then stops the servers.
            .process_group(0)
            .spawn()?;
        Ok(Process { number, ports, config, log, process, has_ended: false })
    }

    /// Returns the process id.
    pub(crate) fn id(&self) -> u32 {
        self.process.id()
    }

    /// Returns whether the process has not been seen to exit.
    pub(crate) fn is_running(&self) -> bool {
        !self.has_ended
    }

    /// Returns the exit status if the process has exited since the last call.
    pub(crate) fn ended(&mut self) -> Option<ExitStatus> {
        if self.has_ended {
            return None;
        }
        let status = self.process.try_wait().ok().flatten()?;
        self.has_ended = true;
        Some(status)
    }

    /// Returns the state of the server, if it answers.
    pub(crate) fn facts(&self) -> Option<Facts> {
        info(&format!("127.0.0.1:{}", self.ports.client), INFO_TIMEOUT).ok()
    }

    /// Returns the last log line.
    pub(crate) fn last_line(&self) -> String {
        let text = fs::read_to_string(&self.log).unwrap_or_default();
        text.lines().last().unwrap_or("nothing").to_owned()
    }

    /// Kills the process, as a crash would.
    pub(crate) fn kill(&mut self) {
        // An error means that it has already exited.
        let _ = self.process.kill();
        let _ = self.process.wait();
        self.has_ended = true;
    }
}

/// The processes of all servers. Dropping it kills them.
#[derive(Default)]
pub(crate) struct Processes(pub(crate) Vec<Process>);

impl Drop for Processes {
    fn drop(&mut self) {
        self.0.iter_mut().for_each(Process::kill);
    }
}

/// Stops these servers gracefully. Returns the number of those that had to be killed.
pub(crate) fn stop_all(servers: &mut [Process]) -> usize {
    for server in servers.iter_mut() {
        drop(server.process.stdin.take());
    }
    let until = Instant::now() + STOP_TIMEOUT;
    let mut killed = 0;
    for server in servers {
        while server.is_running() && server.ended().is_none() {
            if Instant::now() >= until {
                server.kill();
                killed += 1;
            }
            thread::sleep(POLL);
        }
    }
    killed
}
