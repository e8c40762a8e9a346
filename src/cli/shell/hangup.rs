//! Decides whether SIGHUP, which only Unix has, stops the command.
//!
//! It counts as a request to stop, except for a server and under `nohup`. There it is blocked, which
//! has the effect of ignoring it, and needs no `unsafe`. Threads and child processes inherit that.

use nix::sys::signal::{SigSet, Signal};
use std::fs;
use std::process::Command;

/// Makes SIGHUP have no effect. Must precede the start of other threads.
pub(crate) fn ignore_hangups() {
    // The call fails only for an invalid argument.
    let _ = SigSet::from(Signal::SIGHUP).thread_block();
}

/// Keeps SIGHUP without effect if the parent has arranged that, as `nohup` does. The handler of the
/// other signals would replace this disposition. Must precede the start of other threads.
pub(crate) fn respect_nohup() {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let is_ignored = match ignored.and_then(|mask| u128::from_str_radix(mask.trim(), 16).ok()) {
        // The lowest bit stands for SIGHUP; see proc_pid_status(5).
        Some(mask) => mask & 1 == 1,
        // Other systems lack this file, but a child inherits the disposition.
        None => {
            let child = Command::new("/bin/sh").args(["-c", "kill -HUP $$"]).status();
            child.is_ok_and(|status| status.success())
        }
    };
    if is_ignored {
        ignore_hangups();
    }
}
