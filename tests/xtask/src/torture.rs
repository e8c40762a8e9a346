//! `cargo xtask torture`: runs the fault injection of `tests/server/cluster` for any time and with any
//! seed. The commands for upgrades and endurance run related tests in the same way.
//!
//! If this process may mount a small file system, the disk of one server also becomes full.

use crate::programs::MOUNT;
use crate::tally::{NotRun, Tally};
use crate::{USAGE_ERROR, commands};
use std::process::Command;

/// Runs the test whose name follows.
const TEST: &str = "cargo test --workspace --locked --test cluster -- \
    --ignored --exact --nocapture torture::";

/// A part of the last line of each successful test. Without the test, cargo would succeed, too.
const PASSED: &str = " PASSED";

/// The run of the step, and of the command without options.
const DEFAULT: Options = Options { minutes: 5, seed: 1, is_memory: false };

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Options {
    pub(crate) minutes: u64,
    pub(crate) seed: u64,
    /// Whether the servers have a memory limit, and greedy clients.
    pub(crate) is_memory: bool,
}

/// Parses `--minutes N --seed S --memory`. The default is these minutes with seed 1.
pub(crate) fn parse(arguments: &[String], minutes: u64) -> Result<Options, String> {
    let mut options = Options { minutes, ..DEFAULT };
    let mut arguments = arguments.iter();
    while let Some(flag) = arguments.next() {
        let value = match flag.as_str() {
            "--minutes" => &mut options.minutes,
            "--seed" => &mut options.seed,
            "--memory" => {
                options.is_memory = true;
                continue;
            }
            _ => {
                return Err(format!(
                    "option: {flag:?}; expected --minutes N, --seed S or --memory"
                ));
            }
        };
        let text = arguments.next().map(String::as_str).unwrap_or_default();
        *value = text.parse().map_err(|_| format!("{flag}: {text:?}; expected a number"))?;
    }
    Ok(options)
}

/// Runs the test. Returns the exit code: 1 after a failure, 3 if it passed without a small disk,
/// and 64 for a usage error.
pub(crate) fn run(arguments: &[String]) -> u8 {
    match parse(arguments, DEFAULT.minutes) {
        Ok(options) => inject_faults(options).report(),
        Err(error) => refuse(&error),
    }
}

/// Runs the step `torture`.
pub(crate) fn step() -> Tally {
    inject_faults(DEFAULT)
}

fn inject_faults(Options { minutes, seed, is_memory }: Options) -> Tally {
    let settings = [("QUORATE_MINUTES", minutes.to_string()), ("QUORATE_SEED", seed.to_string())];
    let (test, flag) = match is_memory {
        true => ("memory::no_client_aborts_a_server_with_default_settings", " --memory"),
        false => ("torture_of_any_length", ""),
    };
    let tally = run_test(test, &settings);
    if tally.failed > 0 {
        println!("to repeat: cargo xtask torture --minutes {minutes} --seed {seed}{flag}");
    }
    tally
}

/// Prints a usage error, and returns its exit code.
pub(crate) fn refuse(error: &str) -> u8 {
    eprintln!("{error}; try cargo xtask help");
    USAGE_ERROR
}

/// Runs a test with these environment variables.
pub(crate) fn run_test(name: &str, settings: &[(&str, String)]) -> Tally {
    let (no_disk, test) = (MOUNT.ensure().err(), format!("{TEST}{name}"));
    let mut command = if no_disk.is_none() { on_small_disk("512m", &test) } else { shell(&test) };
    command.envs(settings.iter().map(|(name, value)| (name, value)));
    let mut has_passed = false;
    let result = commands::stream(&mut command, |line| has_passed |= line.contains(PASSED));
    if let Err(error) = &result {
        println!("sh: {error}");
    }
    if !(result.unwrap_or(false) && has_passed) {
        return Tally::failure(&format!("torture::{name} has not passed"));
    }
    let not_run =
        no_disk.map(|why| NotRun { name: "the full disk".into(), why, how: MOUNT.install.into() });
    Tally { passed: 1, not_run: not_run.into_iter().collect(), ..Tally::default() }
}

/// Returns a command that runs a line of the shell.
fn shell(line: &str) -> Command {
    let mut command = Command::new("sh");
    command.args(["-c", line]);
    command
}

/// Returns a command that mounts a small file system, and passes its directory in
/// `QUORATE_SMALL_DISK`.
fn on_small_disk(size: &str, line: &str) -> Command {
    let script = format!(
        "disk=$(mktemp -d) && mount -t tmpfs -o size={size} none \"$disk\" || exit 1
         QUORATE_SMALL_DISK=$disk {line}
         result=$?; umount \"$disk\"; rmdir \"$disk\"; exit $result"
    );
    let mut command = Command::new("unshare");
    command.args(["--user", "--map-root-user", "--mount", "sh", "-c", &script]);
    command
}

#[cfg(test)]
mod tests {
    use super::{Options, parse};

    #[test]
    fn options_are_parsed_in_any_order() {
        let options = |line: &str| parse(&line.split(' ').map(String::from).collect::<Vec<_>>(), 5);
        assert_eq!(parse(&[], 5), Ok(Options { minutes: 5, seed: 1, is_memory: false }));
        assert_eq!(
            options("--seed 7 --memory --minutes 30"),
            Ok(Options { minutes: 30, seed: 7, is_memory: true })
        );
        assert_eq!(options("--minutes"), Err("--minutes: \"\"; expected a number".into()));
        assert_eq!(options("--seed x"), Err("--seed: \"x\"; expected a number".into()));
        assert!(options("30").is_err_and(|error| error.contains("\"30\"; expected --minutes")));
    }
}
