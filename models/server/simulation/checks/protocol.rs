//! Each step of a server keeps all properties of the protocol.

use crate::coverage::{Coverage, Rule};
use crate::violation::Violation;
use crate::world::World;
use quorate_audit::LiveAudit;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// An audit is expensive and covers at most seven servers, so most runs have none.
    NoAudit,
    /// The models have no disk that goes back in time, so the audit ends with the first one.
    RolledBackDisk,
}

/// Checks that the audit has found nothing so far.
pub(crate) fn check(world: &World) -> Result<(), Violation> {
    let Some(finding) = world.audit.as_ref().and_then(LiveAudit::finding) else { return Ok(()) };
    if excuse(world).is_some() {
        return Ok(());
    }
    Err(Violation::new(finding.violation.property, finding.to_string()))
}

/// Counts whether the audit has covered a whole run.
pub(crate) fn count(world: &World, coverage: &mut Coverage) {
    coverage.count(Rule::Protocol, excuse(world));
}

fn excuse(world: &World) -> Option<Excuse> {
    if world.audit.is_none() {
        return Some(Excuse::NoAudit);
    }
    if world.machines.iter().any(|machine| machine.was_rolled_back) {
        return Some(Excuse::RolledBackDisk);
    }
    None
}
