//! The failures that a check reports.

use std::fmt;

/// The kind of a failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Fault {
    /// A command, query or reply is too large or cannot be decoded, or a query or reply decodes as
    /// another value.
    Encoding,
    /// Fresh instances reply differently to the same commands.
    Nondeterminism,
    /// A snapshot cannot be written or read, or its state behaves unlike the original.
    Snapshot,
    /// A reply is wrong for its place in the log, although `apply` and the snapshots are right. The
    /// state machine may cache a query, or change its state in one.
    NotLinearizable,
    /// The state machine or a generator has panicked.
    Panic,
    /// No command has run.
    NothingChecked,
}

/// A fault, and its details.
pub(crate) type Finding = (Fault, String);

/// The first failure of a check.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Failure {
    /// The seed of the run.
    pub seed: u64,
    /// The kind of the failure.
    pub fault: Fault,
    /// The first wrong reply, or whatever else went wrong.
    pub details: String,
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Failure { seed, fault, details } = self;
        let summary = match fault {
            Fault::Encoding => "a value does not survive the encoding",
            Fault::Nondeterminism => {
                "the state machine is not deterministic; use no clock, random numbers or hash order"
            }
            Fault::Snapshot => {
                "a snapshot does not restore the state; check `freeze`, `read` and `replace`"
            }
            Fault::NotLinearizable => {
                "the history is not linearizable in the order of the log; a reply may depend only on \
                 the commands before it"
            }
            Fault::Panic => "a panic",
            Fault::NothingChecked => return write!(f, "nothing was checked; {details}"),
        };
        write!(
            f,
            "seed {seed}: {summary}\n{details}\nrepeat this run with .seeds({seed}..{})",
            seed + 1
        )
    }
}

impl std::error::Error for Failure {}
