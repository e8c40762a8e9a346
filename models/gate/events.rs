//! What the gate tells its observer while it runs.

use crate::{Activity, OwnRules, Phase, Record};

/// Something that has happened in the gate.
#[derive(Clone, Copy, Debug)]
pub enum Event<'a> {
    /// A phase begins.
    Phase(Phase),
    /// A check runs. This event comes several times a second.
    Progress(GateProgress<'a>),
    /// A check has ended. The order of these events does not depend on the number of threads.
    Ended(&'a Record),
    /// The first checks of Raft's own rules have ended.
    OwnRules(&'a OwnRules),
}

/// How far the gate has come.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct GateProgress<'a> {
    /// An estimate of the share of the work that is done, from 0 to 1.
    pub share: f64,
    /// The name of the earliest check that still runs.
    pub check: &'a str,
    /// What that check does.
    pub activity: &'a Activity,
    /// Whether a later check has found a violation, which waits for the end of this one.
    pub has_later_violation: bool,
}
