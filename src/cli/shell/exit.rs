//! Exit codes and error messages, as scripts see them.

use std::fmt;
use std::process::ExitCode;

/// The exit code of the command. `quorate --help` lists the codes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Exit {
    /// The command did its work, and everything holds.
    Holds = 0,
    /// A property is violated, a search was vacuous, a count has changed, a goal was never reached,
    /// or a cluster rejects a change.
    Violated = 1,
    /// A search was stopped early.
    Incomplete = 2,
    /// The command line is invalid.
    Usage = 64,
    /// A file has invalid contents.
    BadData = 65,
    /// A file does not exist, or credentials cannot be used.
    NoInput = 66,
    /// A server does not answer, or a port, log or program is not available.
    Unavailable = 69,
    /// A server stopped because of an error.
    Failed = 70,
    /// A file cannot be written.
    CannotWrite = 73,
}

impl From<Exit> for ExitCode {
    fn from(exit: Exit) -> ExitCode {
        ExitCode::from(exit as u8)
    }
}

/// The list of exit codes in the help text.
pub(crate) const EXIT_CODES: &str = "\
Exit codes:
  0   success: everything holds
  1   violated, vacuous, count changed, a goal never reached, or refused by a cluster
  2   incomplete: stopped early
  64  invalid command line
  65  invalid file contents
  66  no such file, or unusable credentials
  69  no response, or a port, log or program is unavailable
  70  a server stopped because of an error
  73  a file cannot be written";

/// An error in one line, and the exit code that goes with it.
///
/// The line is a plain sentence, or "subject: value; expected ..." for a wrong value. It ends with
/// "; try" and a command that can be pasted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Failure {
    pub(crate) exit: Exit,
    pub(crate) message: String,
}

impl Failure {
    pub(crate) fn new(exit: Exit, message: impl fmt::Display) -> Failure {
        let message = without_logins(&message.to_string());
        Failure { exit, message: if exit == Exit::BadData { shortened(message) } else { message } }
    }

    pub(crate) fn usage(message: impl fmt::Display) -> Failure {
        Failure::new(Exit::Usage, message)
    }
}

/// Hides the user and the password of each URL, because a message may quote a refused value.
fn without_logins(message: &str) -> String {
    let hide = |word: &str| match word.split_once("://") {
        Some((scheme, rest)) => match rest.rsplit_once('@') {
            Some((_, host)) => format!("{scheme}://***@{host}"),
            None => word.to_owned(),
        },
        None => word.to_owned(),
    };
    message.split_inclusive(char::is_whitespace).map(hide).collect()
}

/// The number of bytes that remain at each end of a message about a file. It may quote a huge line.
const KEPT: usize = 1500;

/// Removes the middle of a long message. The subject and the remedy remain.
fn shortened(mut message: String) -> String {
    if message.len() > 2 * KEPT {
        let from = message.floor_char_boundary(KEPT);
        let to = message.ceil_char_boundary(message.len() - KEPT);
        message.replace_range(from..to, " ... ");
    }
    message
}

#[test]
fn a_message_about_a_huge_line_keeps_its_ends() {
    let message = format!("line 13: {}; expected end.", "é".repeat(1_000_000));
    let Failure { message, .. } = Failure::new(Exit::BadData, message);
    assert!(message.starts_with("line 13: é") && message.ends_with("é; expected end."));
    assert!(message.len() < 3100 && message.contains("é ... é"));
}

#[test]
fn a_message_hides_the_password_of_a_url() {
    let Failure { message, .. } = Failure::usage("\"redis://app:p@ss@db:1\"; try http://db a@b");
    assert_eq!(message, "\"redis://***@db:1\"; try http://db a@b");
}
