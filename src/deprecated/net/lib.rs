//! Deprecated: use `quorate-peers` and `quorate-kv`.

#![cfg_attr(doc, doc(hidden))]

pub use quorate_kv::resp;
#[expect(deprecated, reason = "a re-export")]
pub use quorate_peers::peers;
pub use quorate_peers::{frame, handshake};
