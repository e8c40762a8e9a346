//! Each step of an audited run keeps all properties of the protocol.
//!
//! The models have no disk that goes back in time, so the audit ends with the first one.

use crate::violation::Violation;
use crate::world::World;
use quorate_audit::LiveAudit;

/// Checks that the audit has found nothing so far.
pub(crate) fn check(world: &World) -> Result<(), Violation> {
    let Some(finding) = world.audit.as_ref().and_then(LiveAudit::finding) else { return Ok(()) };
    if world.machines.iter().any(|machine| machine.was_rolled_back) {
        return Ok(());
    }
    Err(Violation::new(finding.violation.property, finding.to_string()))
}
