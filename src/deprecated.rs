//! The re-exports of release 833d06f. They are deprecated: a program depends on the crates that it
//! needs, and then builds no others.

pub use {
    quorate_cluster as cluster, quorate_core as core, quorate_models as models,
    quorate_proofs as proofs, quorate_specification as spec,
};
#[cfg(feature = "servers")]
pub use {
    quorate_kv as kv, quorate_runtime as runtime, quorate_server as server, quorate_wal as wal,
};

/// Deprecated: use the crates `quorate-peers` and `quorate-kv`.
#[cfg(feature = "servers")]
pub mod net {
    pub use quorate_kv::resp;
    #[expect(deprecated, reason = "a re-export")]
    pub use quorate_peers::peers;
    pub use quorate_peers::{frame, handshake};
}
