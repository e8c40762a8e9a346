//! The rules that keep a cluster in service while a large entry takes seconds to cross a link.
//!
//! To the core, their effects look like repeated, lost or reordered messages, so safety does not
//! depend on them.
//!
//! - `sign_of_life` prevents elections while a long transfer arrives.
//! - `gap` holds back entries that a follower would reject.
//! - `reverse_channel` lets reads overtake large writes.

pub(super) mod gap;
pub(crate) mod reverse_channel;
pub(super) mod sign_of_life;
