//! The names that release 833d06f has for the items of this crate. Its old names of types are
//! in `quorate_specification::linearizability`.

#![expect(non_upper_case_globals, reason = "each note names the item that an alias stands for")]

use crate::{Effect, History, OperationId, RecordError};

#[doc(hidden)]
impl<Op, Response> History<Op, Response> {
    #[deprecated(note = "use `discard`")]
    pub fn no_effect(&mut self, id: OperationId) -> Result<(), RecordError> {
        self.discard(id)
    }
}

#[doc(hidden)]
impl<V> Effect<V> {
    #[deprecated(note = "use `Effect::Unchanged`")]
    pub const Same: Self = Self::Unchanged;

    #[deprecated(note = "use `Effect::Removed`")]
    pub const Nothing: Self = Self::Removed;

    #[deprecated(note = "use `Effect::Unknown`")]
    pub const Anything: Self = Self::Unknown;
}
