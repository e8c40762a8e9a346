//! What the gate demands of each check, and the ways in which a check can fall short.

use crate::checks::{Ending, NotRun};
use quorate_models::StopReason;

/// What a pass of the gate needs from a check. No check may find a violation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Duty {
    /// It must run to its end, and each of its features must happen.
    Promised,
    /// It must run to its end, or to its limit of states.
    Tried,
    /// It need not run, and a limit may stop it.
    Optional,
}

/// A reason why the gate is incomplete.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Gap {
    /// The budget has ended.
    Time,
    /// A search has reached the memory limit.
    Memory,
    /// The user has interrupted the gate.
    Interrupt,
    /// A check cannot reach a verdict.
    Undecided,
    /// Something never happened in a promised model.
    Vacuous,
    /// A property of your own was not tested.
    Unchecked,
}

/// Returns the reason why a check without a violation has not done its duty, if there is one.
pub(crate) fn gap_of(duty: Duty, ending: &Ending, halt: Option<NotRun>) -> Option<Gap> {
    use StopReason::{Interrupted, Memory, Panicked, Process, States, Time};

    match (ending, duty) {
        (Ending::Exhausted | Ending::Safe | Ending::Simulated | Ending::Kept, _) => None,
        (Ending::Violated(_), _) => None,

        // The verdict says that it leaves this model out.
        (Ending::NotRun(NotRun::NoProductSearch), _) => None,

        (Ending::Vacuous(_), Duty::Promised) => Some(Gap::Vacuous),
        (Ending::Vacuous(_), Duty::Tried | Duty::Optional) => None,

        // Only a halt keeps a promised model from its search without this limit.
        (Ending::Stopped(States(_)), Duty::Promised) => {
            Some(halt.map_or(Gap::Undecided, gap_of_halt))
        }
        (Ending::Stopped(States(_)), Duty::Tried | Duty::Optional) => None,

        (Ending::Stopped(Time(_) | Memory(_)) | Ending::NotRun(_), Duty::Optional) => None,
        (Ending::Stopped(Time(_)), _) => Some(Gap::Time),
        (Ending::Stopped(Memory(_)), _) => Some(Gap::Memory),
        (Ending::NotRun(why), _) => Some(gap_of_halt(*why)),
        (Ending::Stopped(Interrupted), _) => Some(Gap::Interrupt),

        (Ending::Stopped(Process(_) | Panicked), _) => Some(Gap::Undecided),
        (Ending::Undecided(_) | Ending::UnknownParts(_) | Ending::CountChanged(..), _) => {
            Some(Gap::Undecided)
        }
    }
}

/// Returns the gap that a check leaves which did not begin.
pub(crate) const fn gap_of_halt(why: NotRun) -> Gap {
    match why {
        NotRun::Budget => Gap::Time,
        NotRun::Interrupted => Gap::Interrupt,
        NotRun::Violation | NotRun::LaterRound | NotRun::NoProductSearch => Gap::Undecided,
    }
}
