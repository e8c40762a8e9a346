//! Finds the running program, also after its file was replaced, and behind the dynamic loader.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::Command;
use std::{env, io};

/// The link to the executable on Linux. It stays valid when the file is replaced or deleted.
const EXECUTABLE: &str = "/proc/self/exe";

/// Returns a command that runs this build of the program, without arguments of its own.
pub(crate) fn command() -> io::Result<Command> {
    let mut command = Command::new(executable()?);
    command.args(loader_arguments());
    Ok(command)
}

/// Replaces this process with a command. Returns only on failure.
#[cfg(unix)]
pub(crate) fn replace_with(command: &mut Command) -> io::Error {
    std::os::unix::process::CommandExt::exec(command)
}

#[cfg(windows)]
pub(crate) fn replace_with(_command: &mut Command) -> io::Error {
    io::Error::new(io::ErrorKind::Unsupported, "a process cannot replace itself on Windows")
}

/// Returns a path from which this build of the program can be read.
pub(crate) fn file() -> io::Result<PathBuf> {
    loader_arguments().pop().map_or_else(executable, |program| Ok(program.into()))
}

fn executable() -> io::Result<PathBuf> {
    // Linux adds " (deleted)" to the path of a replaced file. The link is only the second choice,
    // because a process that starts from it has the name `exe`.
    let path = env::current_exe()?;
    Ok(if cfg!(target_os = "linux") && !path.exists() { EXECUTABLE.into() } else { path })
}

/// Returns the words after `ld.so` in `ld.so [OPTIONS] PROGRAM ARGUMENTS`, up to the program. The
/// loader is then the executable, and hides these words. Without a loader, there are none.
#[cfg(unix)]
fn loader_arguments() -> Vec<OsString> {
    hidden_words(&std::fs::read("/proc/self/cmdline").unwrap_or_default(), env::args_os().len())
}

#[cfg(windows)]
fn loader_arguments() -> Vec<OsString> {
    Vec::new()
}

/// Returns the loader's arguments in a command line of which the program sees the last `seen` words.
#[cfg(unix)]
fn hidden_words(line: &[u8], seen: usize) -> Vec<OsString> {
    use std::ffi::OsStr;
    use std::os::unix::ffi::OsStrExt;

    let words = line.strip_suffix(&[0]).unwrap_or(line).split(|byte| *byte == 0);
    let hidden = words.clone().count().saturating_sub(seen);
    words.skip(1).take(hidden).map(|word| OsStr::from_bytes(word).to_owned()).collect()
}

#[test]
fn arguments_of_the_loader_are_found() {
    assert!(hidden_words(b"quorate\0check\0\0", 3).is_empty());
    assert!(hidden_words(b"", 2).is_empty());
    let line = b"ld.so\0--library-path\0lib\0./quorate\0check\0";
    assert_eq!(hidden_words(line, 2), ["--library-path", "lib", "./quorate"]);
}
