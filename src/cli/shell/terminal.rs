//! Terminal output: results go to standard output, notes and progress to standard error.
//!
//! All of it is escaped here, because any text may contain a comment, a file name or a reply.

use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::{escape, wrap};
use std::fmt::Display;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, IsTerminal, Write};
use std::sync::{LazyLock, Once};
use std::time::Duration;
use terminal_size::terminal_size_of;

/// Stands for the escape character of a colour until the text is printed. It is random, so no input
/// contains it.
static COLOUR: LazyLock<String> =
    LazyLock::new(|| format!("{:016x}", RandomState::new().hash_one(())));

/// Prints a report to standard output, wrapped to fit a terminal. A closed pipe is not an error.
pub(crate) fn print(text: &str) -> Result<(), Failure> {
    let text = escape::lines(text).replace(&*COLOUR, "\x1b");
    print_unescaped(&wrap::fitted(text, output_columns()))
}

/// Prints text whose line breaks have a meaning, such as a script.
pub(crate) fn print_unwrapped(text: &str) -> Result<(), Failure> {
    print_unescaped(&escape::lines(text))
}

/// Prints a report as JSON.
pub(crate) fn print_json(report: &serde_json::Value) -> Result<(), Failure> {
    print_unwrapped(&format!("{report:#}\n"))
}

/// Prints commands for a terminal or a CI system. The caller escapes all other text in them.
pub(crate) fn print_unescaped(text: &str) -> Result<(), Failure> {
    write_output(text).map_err(unwritable_output)
}

/// Writes to standard output. A closed pipe discards the text, so that the command still reaches
/// its verdict.
fn write_output(text: &str) -> io::Result<()> {
    let mut out = io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        written => written,
    }
}

/// Returns the failure of a command that cannot write its results.
pub(crate) fn unwritable_output(error: impl Display) -> Failure {
    Failure::new(Exit::CannotWrite, format_args!("standard output: {error}"))
}

/// Returns whether standard output is a terminal.
pub(crate) fn is_terminal() -> bool {
    io::stdout().is_terminal()
}

/// Returns the width of standard output, if it is a terminal.
pub(crate) fn output_columns() -> Option<usize> {
    // Unit tests of reports must not depend on the terminal in which they run.
    if cfg!(test) {
        return None;
    }
    terminal_size_of(io::stdout()).map(|(width, _)| usize::from(width.0))
}

/// Returns the width of standard error, if it is a terminal.
fn error_columns() -> Option<usize> {
    terminal_size_of(io::stderr()).map(|(width, _)| usize::from(width.0))
}

/// Prints one line to standard error, wrapped to fit a terminal. It ignores a failure to do so.
pub(crate) fn note(line: &str) {
    let text = wrap::fitted(escape::line(line), error_columns());
    let _ = writeln!(io::stderr().lock(), "{text}");
}

/// Like [`note`], for the error that ends a command. It stays one line, also on a terminal.
pub(crate) fn note_error(line: &str) {
    let _ = writeln!(io::stderr().lock(), "{}", escape::line(line));
}

/// Standard output for a report that is too long to collect. The caller flushes it at the end.
#[derive(Default)]
pub(crate) struct LongReport(Vec<u8>);

impl Write for LongReport {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.extend_from_slice(bytes);
        // Only whole lines can be escaped.
        if self.0.len() >= 8 << 10 && bytes.ends_with(b"\n") {
            self.flush()?;
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        let text = escape::lines(&String::from_utf8_lossy(&std::mem::take(&mut self.0)));
        write_output(&text)
    }
}

/// The colour of a verdict.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Colour {
    Green = 32,
    Yellow = 33,
    Red = 31,
}

/// Colours the first word of a verdict if standard output is a terminal. `NO_COLOR` switches
/// colours off.
pub(crate) fn coloured(verdict: &str, colour: Colour) -> String {
    let is_set = |name| std::env::var_os(name).is_some_and(|value| !value.is_empty());
    if !is_terminal() || is_set("NO_COLOR") {
        return verdict.to_owned();
    }
    let end = verdict.find([' ', ':', ',']).unwrap_or(verdict.len());
    let (word, rest) = verdict.split_at(end);
    format!("{0}[1;{1}m{word}{0}[0m{rest}", *COLOUR, colour as u8)
}

/// The time after which a command that computes in an unoptimised build prints [`BUILD_HINT`].
const BUILD_HINT_AFTER: Duration = Duration::from_secs(20);

/// Says how to get an optimised build of the checker.
pub(crate) const BUILD_HINT: &str = "this build is not optimised, so it searches much more \
    slowly; for long runs, try cargo quorate with the same arguments";

/// The same for a command that needs the servers, which `cargo quorate` leaves out.
const BUILD_HINT_WITH_SERVERS: &str = "this build is not optimised, so it runs much more slowly; \
    for long runs, try cargo run --release -- with the same arguments";

/// The progress of a long command: one line that is rewritten on a terminal, and a line every ten
/// seconds elsewhere.
pub(crate) struct ProgressLine {
    is_terminal: bool,
    /// The time between two lines, unless they go to a terminal.
    log_interval: Duration,
    last: Option<Duration>,
    is_written: bool,
    /// Names the build that would do the work faster than an unoptimised one.
    hint: Option<&'static str>,
}

impl ProgressLine {
    /// Creates the progress line of a computation. It first appears after the usual interval.
    pub(crate) fn new() -> ProgressLine {
        ProgressLine { hint: Some(BUILD_HINT), ..ProgressLine::waiting() }
    }

    /// Like [`ProgressLine::new`], for a computation that needs the servers.
    pub(crate) fn with_servers() -> ProgressLine {
        ProgressLine { hint: Some(BUILD_HINT_WITH_SERVERS), ..ProgressLine::waiting() }
    }

    /// Like [`ProgressLine::new`], for a command that waits for other programs.
    pub(crate) fn waiting() -> ProgressLine {
        ProgressLine { last: Some(Duration::ZERO), ..ProgressLine::at_once() }
    }

    /// Creates a progress line that appears as soon as there is something to show.
    pub(crate) fn at_once() -> ProgressLine {
        let is_terminal = io::stderr().is_terminal();
        let log_interval = Duration::from_secs(10);
        ProgressLine { is_terminal, log_interval, last: None, is_written: false, hint: None }
    }

    /// Sets the time between two lines that do not go to a terminal.
    pub(crate) const fn logging_every(self, log_interval: Duration) -> ProgressLine {
        ProgressLine { log_interval, ..self }
    }

    pub(crate) const fn is_on_terminal(&self) -> bool {
        self.is_terminal
    }

    /// Returns the advice to use an optimised build, if it is due.
    fn build_hint(&self, elapsed: Duration) -> Option<&'static str> {
        if quorate_models::IS_OPTIMISED || elapsed < BUILD_HINT_AFTER { None } else { self.hint }
    }

    /// Writes the line if the last one is old enough.
    pub(crate) fn show(&mut self, elapsed: Duration, line: impl FnOnce() -> String) {
        static HINTED: Once = Once::new();
        if let Some(hint) = self.build_hint(elapsed) {
            HINTED.call_once(|| {
                self.end();
                note(hint);
            });
        }
        let interval =
            if self.is_terminal { Duration::from_millis(200) } else { self.log_interval };
        // A second search counts its time from zero again.
        let last = self.last.map(|last| if elapsed < last { Duration::ZERO } else { last });
        if last.is_some_and(|last| elapsed.saturating_sub(last) < interval) {
            self.last = last;
            return;
        }
        self.last = Some(elapsed);
        let line = line();
        if self.is_terminal {
            self.is_written = true;
            let line = escape::line(&line);
            // With auto-wrap off, the terminal truncates a long line instead of wrapping it.
            let _ = write!(io::stderr().lock(), "\r\x1b[K\x1b[?7l{line}\x1b[?7h");
        } else {
            note(&line);
        }
    }

    /// Removes the line from the terminal.
    pub(crate) fn end(&self) {
        if self.is_written {
            let _ = write!(io::stderr().lock(), "\r\x1b[K");
        }
    }
}

#[test]
fn only_a_long_computation_in_an_unoptimised_build_suggests_another_build() {
    let expected = (!quorate_models::IS_OPTIMISED).then_some(BUILD_HINT);
    assert_eq!(ProgressLine::new().build_hint(BUILD_HINT_AFTER), expected);
    assert_eq!(ProgressLine::new().build_hint(BUILD_HINT_AFTER / 2), None);
    assert_eq!(ProgressLine::waiting().build_hint(BUILD_HINT_AFTER), None);
}
