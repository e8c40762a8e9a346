//! A server answers INDOUBT only after it has tried for a request timeout to learn the outcome.

use crate::checks::reference::Reference;
use crate::coverage::{Coverage, Rule};
use crate::time::{MILLISECOND, Time};
use crate::violation::{Violation, WRITES_ARE_DECIDED};
use crate::workload::client::InDoubt;
use crate::world::World;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// The log can fill up, and then refuses to repeat a write.
    FullLog,
    /// Low limits of the sessions have made the cluster forget whether a write had taken effect.
    ForgottenWrite,
    /// The server is being removed, so no leader has to answer it.
    NoMember,
}

/// Checks a write that a client of the machine `home` has just found in doubt.
pub(crate) fn check(
    world: &World,
    reference: &mut Reference,
    home: usize,
    write: &InDoubt,
    coverage: &mut Coverage,
) -> Result<(), Violation> {
    let excuse = excuse(world, reference, home, write.sent);
    coverage.count(Rule::Decisions, excuse);

    // The server's clock may be fast.
    let patience = world.plan.request_timeout / 10 * 9;
    if excuse.is_none() && write.waited < patience {
        let why = format!("after {} ms: {:?}", write.waited / MILLISECOND, write.call);
        return Err(Violation::new(WRITES_ARE_DECIDED, why));
    }
    Ok(())
}

fn excuse(world: &World, reference: &mut Reference, home: usize, sent: Time) -> Option<Excuse> {
    let forgotten_at = reference.last_forgotten_write(&world.committed.lock());
    if world.plan.can_fill_log() {
        return Some(Excuse::FullLog);
    }
    if world.thresholds.forget_writes() && forgotten_at >= Some(sent) {
        return Some(Excuse::ForgottenWrite);
    }
    if !world.is_member(home) {
        return Some(Excuse::NoMember);
    }
    None
}
