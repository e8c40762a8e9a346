//! Applies the limit of the log on disk to a follower whose snapshots fail.
//!
//! A leader refuses writes when its own log is full. If only its disk has room for snapshots, the
//! logs of its followers would grow until their disks are full, which stops them.
//!
//! **The promise: while its snapshots fail, a follower takes no commands once its log exceeds the
//! limit by an eighth.** It still votes, confirms reads, and takes entries without commands.
//!
//! The margin lets a leader whose snapshots fail too stop first. Its followers then have all its
//! commands, so that no later no-op or membership change waits behind one.
//!
//! A restart forgets the failure. So a log that starts beyond the margin is limited during its
//! first snapshot too. It is not limited before: without new commits, no snapshot may be possible.

/// The limit of the log divided by the margin of a follower.
const MARGIN_DIVISOR: u64 = 8;

/// Returns the limit of the log plus the margin of a follower.
pub(crate) fn with_margin(limit: u64) -> u64 {
    limit.saturating_add(limit / MARGIN_DIVISOR)
}

/// The log of a follower. Sizes are in bytes, and those of entries are estimated by their memory.
#[derive(Clone, Copy, Default)]
pub(crate) struct FollowerLog {
    /// The size on disk.
    pub(crate) durable: u64,
    /// The entries that are not durable yet.
    pub(crate) pending: u64,
    /// The committed entries after the last snapshot.
    pub(crate) committed: u64,
    /// The entries that are not known to be committed.
    pub(crate) uncommitted: u64,
}

impl FollowerLog {
    /// Returns whether further commands must wait for a snapshot.
    pub(crate) fn is_full(self, limit: u64) -> bool {
        // No snapshot replaces uncommitted entries, and their commit may need further ones.
        if self.uncommitted >= limit && self.committed < limit {
            return false;
        }
        self.durable + self.pending >= with_margin(limit)
    }
}

#[cfg(test)]
mod tests {
    use super::FollowerLog;

    #[test]
    fn a_follower_has_a_margin_against_which_pending_writes_count() {
        let log = FollowerLog { durable: 899, committed: 899, ..FollowerLog::default() };
        assert!(!log.is_full(800));
        assert!(FollowerLog { durable: 900, ..log }.is_full(800));
        assert!(FollowerLog { pending: 1, ..log }.is_full(800));
        assert!(!log.is_full(u64::MAX));
    }

    #[test]
    fn uncommitted_entries_alone_do_not_block_a_follower() {
        let log = FollowerLog { durable: 2_000, uncommitted: 1_200, ..FollowerLog::default() };
        assert!(!log.is_full(800));
        assert!(FollowerLog { committed: 800, ..log }.is_full(800));
    }
}
