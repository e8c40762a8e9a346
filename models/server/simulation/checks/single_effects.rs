//! No write is executed twice, even if no client notices.
//!
//! No client writes a value twice, so a value identifies its write.

use crate::checks::reference::Effect;
use crate::violation::{Violation, WRITES_TAKE_EFFECT_ONCE};
use quorate_core::Index;
use quorate_kv::Bytes;
use std::collections::BTreeMap;

/// Remembers the index at which each value was written.
#[derive(Default)]
pub(crate) struct SingleEffects {
    written_at: BTreeMap<Bytes, Index>,
}

impl SingleEffects {
    /// Checks the effect of the next committed command.
    pub(crate) fn check(&mut self, effect: Effect) -> Result<(), Violation> {
        let Effect { index, written: Some(value), has_aborted, .. } = effect else { return Ok(()) };
        if let Some(first) = self.written_at.get(&value) {
            let why = format!("the write at index {first} was executed again at index {index}");
            return Err(Violation::new(WRITES_TAKE_EFFECT_ONCE, why));
        }

        // After an abort, a script writes the same value again.
        if !has_aborted {
            self.written_at.insert(value, index);
        }
        Ok(())
    }
}
