//! Slows disks down gradually, and damages copies of them.

use crate::plan::{Fault, FaultKind};
use crate::time::{MILLISECOND, Span};
use crate::world::World;
use crate::world::machine::Machine;
use quorate_wal::testing::SimulatedFiles;
use std::path::PathBuf;

/// The number of bytes at the end of a log that count as its last batch.
const LAST_BATCH: usize = 1024;

/// Two copies of a disk that differ in one bit. The server itself keeps its intact disk.
pub(crate) struct DamagedDisk {
    pub(crate) intact: SimulatedFiles,
    pub(crate) damaged: SimulatedFiles,
    pub(crate) path: PathBuf,
    pub(crate) byte: usize,
}

/// Makes each disk that slows down a fifth slower.
pub(crate) fn slow_down_disks(world: &mut World) {
    for Machine { fault, around, .. } in &mut world.machines {
        if let Some(Fault { kind: FaultKind::SlowingDisk { limit }, .. }) = *fault {
            let most = (around.sync.most / 5 * 6).clamp(40 * MILLISECOND, limit);
            around.sync = Span { least: most / 4 * 3, most };
        }
    }
}

/// Damages a copy of a machine's disk, if that is its fault, and the chosen file is not empty.
pub(crate) fn damage_copy(machine: &mut Machine) -> Option<DamagedDisk> {
    if machine.fault?.kind != FaultKind::DamagedDisk {
        return None;
    }
    let intact = machine.around.files.fork();
    let damaged = machine.around.files.fork();
    let paths = damaged.paths();
    let mut path = &paths[machine.random.usize(..paths.len())];
    let mut content = damaged.content(path).unwrap_or_default();
    let mut range = 0..content.len();

    // Few bytes are in the last batch, which a torn write can damage too.
    let aims_at_last_batch = machine.random.bool();
    let is_segment = |path: &&PathBuf| path.extension().is_some_and(|extension| extension == "wal");
    if aims_at_last_batch && let Some(last) = paths.iter().rfind(is_segment) {
        path = last;
        content = damaged.content(last).unwrap_or_default();
        let end = content.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
        range = end.saturating_sub(LAST_BATCH)..end;
    }
    if range.is_empty() {
        return None;
    }

    let byte = machine.random.usize(range);
    content[byte] ^= 1 << machine.random.u8(..8);
    damaged.set_content(path, &content);
    Some(DamagedDisk { intact, damaged, path: path.clone(), byte })
}
