//! The names that release 833d06f has for the items of this crate.

#![expect(
    missing_docs,
    non_upper_case_globals,
    reason = "each note names the item that an alias stands for"
)]

use crate::{CommitNotice, PendingWrite};

#[deprecated(note = "use `CommitNotice`")]
pub type Spreading = CommitNotice;
#[deprecated(note = "use `PendingWrite`")]
pub type UnfinishedWrite = PendingWrite;

impl CommitNotice {
    #[deprecated(note = "use `CommitNotice::Immediate`")]
    pub const AtOnce: Self = Self::Immediate;

    #[deprecated(note = "use `CommitNotice::Piggybacked`")]
    pub const WithNextMessage: Self = Self::Piggybacked;
}
