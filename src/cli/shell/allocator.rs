//! Tunes the glibc allocator on Linux.
//!
//! The allocator reads its settings from an environment variable at process start. A command that
//! benefits from a setting therefore re-executes itself with that variable. If the user has set
//! `GLIBC_TUNABLES`, that value is left alone.
//!
//! **Call these functions before reading a file that the user names.** It may be a pipe, which the
//! second start would find empty.

use quorate_models::ProcessLimit;
use std::env;
use std::ffi::OsStr;
use std::process::Command;

/// The variable that the allocator reads.
const TUNABLES: &str = "GLIBC_TUNABLES";
/// The variable that marks the second start. `GLIBC_TUNABLES` cannot: glibc removes it for a program
/// with a file capability or a setgid bit, which would then execute itself forever.
const SECOND_START: &str = "QUORATE_SECOND_START";
/// The value that requests pages of 2 MiB instead of 4 KiB.
const HUGE_PAGES: &str = "glibc.malloc.hugetlb=1";
/// The same, with heaps that grow by 64 MiB at once, which is the whole heap of a thread.
const HUGE_HEAPS: &str = "glibc.malloc.hugetlb=1:glibc.malloc.top_pad=67108864";
/// The value that makes all threads share one malloc arena. Each thread caches the small blocks of a
/// whole batch instead of seven, so it seldom needs the lock of the arena. A cache holds at most
/// 1.2 MiB.
const ONE_ARENA: &str =
    "glibc.malloc.arena_max=1:glibc.malloc.tcache_count=512:glibc.malloc.tcache_max=256";
/// The value that limits the malloc arenas to the number after it.
const MAX_ARENAS: &str = "glibc.malloc.arena_max=";
/// The limit of the process in bytes that allows one more malloc arena. Each reserves 64 MiB of
/// addresses, which `ulimit -v` counts.
const LIMIT_PER_ARENA: u64 = 512 << 20;
/// The file that holds Linux's policy for transparent huge pages.
const POLICY: &str = "/sys/kernel/mm/transparent_hugepage/enabled";

/// Re-executes a search with huge pages, if the system grants them only on request.
///
/// A search looks up states at random positions in a table of several gigabytes. With small pages,
/// address translation takes most of that time.
///
/// A search that `covers` keeps its states in small blocks instead. By default, the heap of a thread
/// grows by one small page at a time, with a system call for each, and never gets a huge page.
///
/// A [`ProcessLimit`] also counts reserved memory. Under one, heaps grow only as needed, and threads
/// may share them.
pub(crate) fn request_huge_pages(covers: bool) {
    let policy = std::fs::read_to_string(POLICY).unwrap_or_default();
    let tunables = env::var_os(TUNABLES);
    let is_useful = is_useful(&policy, tunables.as_deref());
    match ProcessLimit::all().map(|limit| limit.bytes).min() {
        Some(limit) if tunables.is_none() => {
            let arenas = format!("{MAX_ARENAS}{}", 1 + limit / LIMIT_PER_ARENA);
            start_again(&if is_useful { format!("{HUGE_PAGES}:{arenas}") } else { arenas });
        }
        _ if is_useful => start_again(if covers { HUGE_HEAPS } else { HUGE_PAGES }),
        _ => {}
    }
}

/// Re-executes a server with one malloc arena for all threads.
///
/// Otherwise, memory freed by one thread cannot be reused by the others. A leader that steps down
/// receives its data on a different thread, and would need twice the memory.
///
/// A server does not request huge pages: to provide one, Linux may stop it to compact memory.
pub(crate) fn share_memory() {
    if env::var_os(TUNABLES).is_none() {
        start_again(ONE_ARENA);
    }
}

/// Lets another search choose its own settings, unless the present ones are the user's.
pub(crate) fn forget_settings(command: &mut Command) {
    if env::var_os(SECOND_START).is_some() {
        command.env_remove(TUNABLES).env_remove(SECOND_START);
    }
}

fn is_useful(policy: &str, tunables: Option<&OsStr>) -> bool {
    policy.contains("[madvise]") && tunables.is_none()
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
fn start_again(tunables: &str) {
    use std::os::unix::process::CommandExt;
    let mut arguments = env::args_os();
    // After `ld.so quorate serve`, the executable is the loader, which hides its own arguments.
    let words = std::fs::read("/proc/self/cmdline").unwrap_or_default();
    let is_this_program = words.iter().filter(|byte| **byte == 0).count() == arguments.len();
    if !is_this_program || env::var_os(SECOND_START).is_some() {
        return;
    }
    let Ok(program) = env::current_exe() else { return };
    let mut again = Command::new(program);
    if let Some(name) = arguments.next() {
        again.arg0(name);
    }
    // `exec` returns only if it fails. The command then continues without the tunables.
    let _ = again.args(arguments).env(TUNABLES, tunables).env(SECOND_START, "1").exec();
}

/// Other C libraries have no such variable.
#[cfg(not(all(target_os = "linux", target_env = "gnu")))]
fn start_again(_: &str) {}

#[test]
fn huge_pages_are_requested_once_and_only_where_that_helps() {
    assert!(is_useful("always [madvise] never\n", None));
    assert!(!is_useful("always [madvise] never\n", Some(OsStr::new(HUGE_PAGES))));
    assert!(!is_useful("always [madvise] never\n", Some(OsStr::new(""))));
    assert!(!is_useful("[always] madvise never\n", None));
    assert!(!is_useful("always madvise [never]\n", None));
    assert!(!is_useful("", None));
}
