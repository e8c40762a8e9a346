//! A log in which one bit has changed is refused, or opens without data loss.

use crate::coverage::{Coverage, Rule};
use crate::faults::disks::DamagedDisk;
use crate::violation::{DAMAGE_IS_DETECTED, Violation};
use crate::world::World;
use quorate_server::LogCommand;
use quorate_wal::Recovered;

/// The reasons for which a case is not judged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Excuse {
    /// The log does not open even without the damage, so there is nothing to compare with.
    NoIntactLog,
    /// Damage to the last batch looks like a torn write, unless the log was sealed.
    TornWrite,
}

/// Opens both copies of a server's disk, and compares their logs.
pub(crate) fn check(
    world: &World,
    number: usize,
    damage: DamagedDisk,
    coverage: &mut Coverage,
) -> Result<(), Violation> {
    let DamagedDisk { intact, damaged, path, byte } = damage;
    let machine = &world.machines[number];
    let Some(intact) = world.open_log(number, intact) else {
        coverage.count(Rule::DamagedLogs, Some(Excuse::NoIntactLog));
        return Ok(());
    };

    let damaged = world.open_log(number, damaged);
    let is_trimmed = damaged.as_ref().is_some_and(|log| log.notes.trimmed.is_some());
    let excuse = (is_trimmed && !machine.was_sealed).then_some(Excuse::TornWrite);
    coverage.count(Rule::DamagedLogs, excuse);

    if excuse.is_none() && damaged.is_some_and(|damaged| !are_equal(&intact, &damaged)) {
        let why =
            format!("{}: a damaged byte {byte} of {} went unnoticed", machine.id, path.display());
        return Err(Violation::new(DAMAGE_IS_DETECTED, why));
    }
    Ok(())
}

fn are_equal(one: &Recovered<LogCommand>, other: &Recovered<LogCommand>) -> bool {
    one.term == other.term && one.voted_for == other.voted_for && one.log == other.log
}
