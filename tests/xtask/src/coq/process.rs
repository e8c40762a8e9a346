//! Runs a program with a time limit, because broken sessions and broken proofs can loop forever.

use std::fs::{self, File};
use std::path::Path;
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::{Duration, Instant};
use std::{fmt, io, thread};

/// The limit for a program that should end. Each needs only seconds.
pub(super) const TIME_LIMIT: Duration = Duration::from_secs(300);

const POLL_INTERVAL: Duration = Duration::from_millis(10);

/// How a program has ended.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Ending {
    Succeeded,
    /// It has failed, with this text on its standard error.
    Failed(String),
    TimedOut,
}

impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ending::Succeeded => f.write_str("succeeded"),
            Ending::Failed(errors) => write!(f, "failed: {}", errors.trim()),
            Ending::TimedOut => f.write_str("did not end in time"),
        }
    }
}

/// Runs a program, with its standard output in a file, and its errors in another one beside it.
pub(super) fn run_into(
    command: &mut Command,
    output: &Path,
    limit: Duration,
) -> Result<Ending, String> {
    let errors = output.with_extension("errors");
    command.stdin(Stdio::null());
    command.stdout(File::create(output).map_err(at(output))?);
    command.stderr(File::create(&errors).map_err(at(&errors))?);

    let status = command.spawn().and_then(|child| wait_or_kill(child, limit));
    Ok(match status.map_err(at(Path::new(command.get_program())))? {
        Some(status) if status.success() => Ending::Succeeded,
        Some(_) => Ending::Failed(fs::read_to_string(&errors).map_err(at(&errors))?),
        None => Ending::TimedOut,
    })
}

fn wait_or_kill(mut child: Child, limit: Duration) -> io::Result<Option<ExitStatus>> {
    let start = Instant::now();
    while start.elapsed() < limit {
        if let Some(status) = child.try_wait()? {
            return Ok(Some(status));
        }
        thread::sleep(POLL_INTERVAL);
    }
    child.kill()?;
    child.wait()?;
    Ok(None)
}

/// Returns a function that adds a path to an error.
pub(super) fn at(path: &Path) -> impl Fn(io::Error) -> String {
    move |error| format!("{}: {error}", path.display())
}

#[test]
fn a_program_succeeds_fails_or_is_killed() {
    let folder = std::env::temp_dir().join(format!("quorate time limit {}", std::process::id()));
    fs::create_dir_all(&folder).unwrap();
    let output = folder.join("output");
    let run = |script, limit| run_into(Command::new("sh").args(["-c", script]), &output, limit);

    assert_eq!(run("echo text", TIME_LIMIT), Ok(Ending::Succeeded));
    assert_eq!(fs::read_to_string(&output).unwrap(), "text\n");
    assert_eq!(run("echo why >&2; exit 1", TIME_LIMIT), Ok(Ending::Failed("why\n".into())));
    assert_eq!(run("exec sleep 600", POLL_INTERVAL), Ok(Ending::TimedOut));
    fs::remove_dir_all(folder).unwrap();
}
