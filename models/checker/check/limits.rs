//! The limits of a search, and the memory of the process.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

/// The limits of a search.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Limits {
    /// The time.
    pub time: Option<Duration>,
    /// The number of distinct states.
    pub states: Option<u64>,
    /// The memory of the process, in bytes. It is measured only on Unix.
    pub memory: Option<u64>,
}

/// The least time in which a counterexample may be shortened.
const SHORTENING: Duration = Duration::from_secs(30);

/// Returns the time limit for shortening a counterexample: as long as the search took, but at least
/// [`SHORTENING`], and no longer than the time that is left.
pub(crate) fn time_to_shorten(search: Duration, left: Option<Duration>) -> Duration {
    let limit = SHORTENING.max(search);
    left.map_or(limit, |left| left.min(limit))
}

/// Returns the memory of this process in bytes. Without `/proc`, the peak stands in for it, so a
/// limit is never noticed too late.
pub(crate) fn memory_used() -> Option<u64> {
    kibibytes_in("/proc/self/status", "VmRSS:").or_else(peak_by_getrusage)
}

/// Returns whether a number of bytes that is based on [`memory_used`] reaches a limit.
///
/// Without `/proc`, the number includes what earlier searches have freed. `ps` reports the current
/// memory, but starting it takes too long to do so at each poll.
pub(crate) fn reaches(bytes: u64, limit: u64) -> bool {
    let freed = || {
        if Path::new("/proc/self/status").exists() {
            return None;
        }
        let (peak, process) = (peak_by_getrusage()?, std::process::id().to_string());
        let kibibytes = number_printed_by(Command::new("ps").args(["-o", "rss=", "-p", &process]))?;
        peak.checked_sub(kibibytes.saturating_mul(1024))
    };
    bytes >= limit && bytes.saturating_sub(freed().unwrap_or(0)) >= limit
}

/// Returns the peak memory of this process in bytes, on Unix.
pub fn memory_peak() -> Option<u64> {
    kibibytes_in("/proc/self/status", "VmHWM:").or_else(peak_by_getrusage)
}

/// Returns the memory in bytes that this process can use before the system runs out, if the system
/// reports it.
///
/// On Linux, it includes the memory in use and respects the limits of its control group and of those
/// above it. On macOS, it is half of the physical memory.
pub fn memory_available() -> Option<u64> {
    let Some(free) = kibibytes_in("/proc/meminfo", "MemAvailable:") else {
        // macOS compresses memory long before it is full, and compressed pages are not resident.
        return number_printed_by(Command::new("sysctl").args(["-n", "hw.memsize"]))
            .map(|physical| physical / 2);
    };
    let machine = free + memory_used()?;
    let group = super::control_group::memory_limit("/".as_ref());
    Some(group.map_or(machine, |group| machine.min(group)))
}

/// Returns 90 % of the [available memory](memory_available) in bytes.
pub fn default_memory_limit() -> Option<u64> {
    memory_available().map(|bytes| bytes / 10 * 9)
}

/// Returns the peak memory of this process in bytes. Linux includes the peak before `exec`, which
/// can be that of a large parent, so `/proc` is the first choice.
#[cfg(unix)]
fn peak_by_getrusage() -> Option<u64> {
    use nix::sys::resource::{UsageWho, getrusage};
    let unit = if cfg!(target_vendor = "apple") { 1 } else { 1024 };
    let peak = getrusage(UsageWho::RUSAGE_SELF).ok()?.max_rss();
    u64::try_from(peak).ok().map(|peak| peak * unit)
}

#[cfg(not(unix))]
fn peak_by_getrusage() -> Option<u64> {
    None
}

/// Runs a command, and returns the number that it prints.
fn number_printed_by(command: &mut Command) -> Option<u64> {
    String::from_utf8_lossy(&command.output().ok()?.stdout).trim().parse().ok()
}

/// Returns a size from a file of `/proc` in bytes.
pub fn kibibytes_in(file: &str, name: &str) -> Option<u64> {
    let text = std::fs::read_to_string(file).ok()?;
    let line = text.lines().find_map(|line| line.strip_prefix(name))?;
    let kibibytes: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kibibytes << 10)
}

#[cfg(test)]
mod tests {
    use super::{SHORTENING, number_printed_by, peak_by_getrusage, time_to_shorten};
    use std::process::Command;
    use std::time::Duration;

    #[test]
    fn the_peak_of_getrusage_is_in_bytes() {
        let block = std::hint::black_box(vec![1_u8; 64 << 20]);
        let peak = peak_by_getrusage().expect("Unix reports it");
        // A wrong unit is a factor of 1,024 in either direction.
        assert!((block.len() / 2..block.len() * 512).contains(&(peak as usize)), "{peak}");
    }

    #[test]
    fn only_a_printed_number_counts() {
        let printed = |text: &str| number_printed_by(Command::new("echo").arg(text));
        assert_eq!(["17179869184", "unknown", ""].map(printed), [Some(16 << 30), None, None]);
        assert_eq!(number_printed_by(&mut Command::new("quorate-no-such-program")), None);
    }

    #[test]
    fn shortening_respects_the_time_limit_of_the_command() {
        let [short, long] = [1, 100].map(Duration::from_secs);
        assert_eq!(time_to_shorten(short, None), SHORTENING);
        assert_eq!(time_to_shorten(long, None), long);
        assert_eq!(time_to_shorten(long, Some(short)), short);
        assert_eq!(time_to_shorten(short, Some(long)), SHORTENING);
        assert_eq!(time_to_shorten(long, Some(Duration::ZERO)), Duration::ZERO);
    }
}
