//! Plans the membership changes and leadership transfers that an operator requests while faults
//! occur.
//!
//! They are drawn from their own random generator, so the rest of a plan does not depend on them.

use crate::random::between;
use crate::time::{SECOND, Time};
use std::fmt;
use std::time::Duration;

/// A planned membership change or leadership transfer.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Change {
    /// The number of the change in the plan of its seed.
    pub number: usize,
    pub(crate) at: Time,
    pub(crate) kind: ChangeKind,
    /// The place of the affected server, modulo the number of places.
    pub(crate) place: usize,
    /// The time after which the machine of the new server is lost forever, if that happens.
    pub(crate) newcomer_lasts: Option<Time>,
}

impl Change {
    /// Returns the time at which the operator begins the change, unless another one is under way.
    pub fn at(&self) -> Duration {
        Duration::from_nanos(self.at)
    }
}

/// The kinds of changes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ChangeKind {
    /// A new server replaces a running one.
    Replace,
    /// The machine of a server is lost forever, with its disk, and a new server replaces it.
    ReplaceDead,
    /// A new server becomes an additional voter.
    Add,
    /// A server leaves, if an earlier change has added one.
    Remove,
    /// Another server becomes the leader.
    Transfer,
}

impl ChangeKind {
    /// Returns whether a new server joins.
    pub(crate) fn has_newcomer(self) -> bool {
        !matches!(self, ChangeKind::Remove | ChangeKind::Transfer)
    }
}

/// Each kind of change, repeated according to its frequency out of ten.
const KINDS: [ChangeKind; 10] = [
    ChangeKind::Replace,
    ChangeKind::Replace,
    ChangeKind::Replace,
    ChangeKind::ReplaceDead,
    ChangeKind::ReplaceDead,
    ChangeKind::ReplaceDead,
    ChangeKind::ReplaceDead,
    ChangeKind::Add,
    ChangeKind::Remove,
    ChangeKind::Transfer,
];

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Change { number, kind, place, newcomer_lasts, .. } = self;
        let place = place + 1;
        write!(f, "change {number}: ")?;
        match kind {
            ChangeKind::Replace => write!(f, "a new server replaces the server at place {place}")?,
            ChangeKind::ReplaceDead => {
                write!(f, "the server at place {place} is lost, and a new one replaces it")?;
            }
            ChangeKind::Add => write!(f, "a new server joins the others")?,
            ChangeKind::Remove => write!(f, "the server at place {place} leaves")?,
            ChangeKind::Transfer => write!(f, "another server becomes the leader")?,
        }
        match newcomer_lasts {
            Some(time) => {
                write!(f, "; the new one is lost after {:.3} s", *time as f64 / SECOND as f64)
            }
            None => Ok(()),
        }
    }
}

/// Draws the changes of a run. Also returns whether they happen by default.
pub(crate) fn changes(seed: u64, end: Time) -> (bool, Vec<Change>) {
    let mut random = fastrand::Rng::with_seed(seed ^ 0xd1b5_4a32_d192_ed03);
    let happen = random.u8(..3) == 0;
    let pause = between(&mut random, 0.5e9, 8e9);
    let (mut changes, mut at) = (Vec::new(), SECOND);
    loop {
        at += between(&mut random, pause / 3.0, pause * 2.0) as Time;
        let kind = KINDS[random.usize(..KINDS.len())];
        let place = random.usize(..7);
        // Half of these machines are lost at once, so that the new server never starts.
        let lasts = if random.bool() { 0 } else { between(&mut random, 1e6, 3e9) as Time };
        let is_lost = random.u8(..8) == 0 && kind.has_newcomer();
        if at >= end {
            return (happen, changes);
        }
        let newcomer_lasts = is_lost.then_some(lasts);
        changes.push(Change { number: changes.len(), at, kind, place, newcomer_lasts });
    }
}
