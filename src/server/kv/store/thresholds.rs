//! The thresholds at which a store takes snapshots, frees memory and pauses a transaction.

/// The thresholds of a [`Store`](crate::Store). They affect its state, so they must be equal on all
/// servers. Real servers use the defaults. Simulations lower them, so that short runs reach them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Thresholds {
    /// The minimum total size of the commands between two snapshots, in bytes. Default 64 MiB.
    pub min_snapshot_interval: u64,
    /// The maximum of that size. It takes precedence over the minimum. Default 1 GiB.
    pub max_snapshot_interval: u64,
    /// The maximum number of expired keys that one [`Command::Expire`](crate::Command::Expire)
    /// frees. Default 1,000.
    pub freed_keys: usize,
    /// The number of removed keys that the store remembers at least, for the WATCH of missing keys.
    /// Default 65,536.
    pub removed_keys: usize,
    /// The number of steps of transactions that a server applies before it turns to other work. A
    /// step counts once for each of its keys. Default 1,000.
    pub slice_steps: usize,
}

impl Default for Thresholds {
    fn default() -> Thresholds {
        Thresholds {
            min_snapshot_interval: 64 << 20,
            max_snapshot_interval: 1 << 30,
            freed_keys: 1000,
            removed_keys: 1 << 16,
            slice_steps: 1000,
        }
    }
}
