//! The lasting problems that a server reports to its operator.

use quorate_core::{Index, LogPosition, ServerId};
use std::fmt;

/// A fault that the protocol tolerates, but does not repair at once. Its text names the remedy, if
/// the operator has to act.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Problem {
    /// This server leads, and a follower lacks entries that it has acknowledged. Its disk went back
    /// in time, so it may also have forgotten a vote. The removal of the follower ends the problem.
    #[non_exhaustive]
    RolledBack {
        /// The follower.
        follower: ServerId,
        /// The last entry that it has acknowledged.
        acknowledged: Index,
    },
    /// This server leads, and has waited a whole request timeout for the next commit.
    NoCommit,
    /// This server has waited at least a request timeout for its disk to finish a write.
    DiskHung,
    /// This server follows, and cannot accept entries until it has fetched a snapshot.
    NeedsSnapshot,
    /// This server follows, and the leader does not send the entries that its log lacks.
    #[non_exhaustive]
    MissingEntries {
        /// The last index of the log.
        last_index: Index,
    },
    /// This server has stepped down in the last minute, because its disk was much slower than those
    /// of its followers. Its last sync was slow too.
    DiskSlow,
    /// The last attempt of this server to save a snapshot has failed, so its log keeps growing.
    SnapshotFailed,
    /// This server follows, and has fetched several snapshots in a row. The leader replaces its
    /// snapshot faster than they arrive.
    SnapshotsTooSlow,
    /// In the last minute, a peer has sent an intact message that this server cannot decode.
    #[non_exhaustive]
    Undecodable {
        /// The peer.
        peer: ServerId,
    },
    /// The directory of this server, or a file that its next start needs, is missing or was replaced.
    FilesMissing,
    /// A segment of the log of this server is damaged, so it could not start again.
    #[non_exhaustive]
    SegmentDamaged {
        /// The number of the segment.
        number: u64,
    },
    /// The snapshot of this server is damaged, so it could not start again.
    #[non_exhaustive]
    SnapshotDamaged {
        /// The last entry in the snapshot.
        last: LogPosition,
    },
    /// A peer does not answer at its address in the settings, which has replaced the one in the log.
    /// The two are connected only because the peer has found this server.
    #[non_exhaustive]
    WrongAddress {
        /// The peer.
        peer: ServerId,
    },
    /// Changed settings have replaced the address of a peer in the log, and they name no other one.
    #[non_exhaustive]
    NoAddress {
        /// The peer.
        peer: ServerId,
    },
    /// The permissions of the directory of this server, or of a file in it, deny it access.
    FilesInaccessible,
    /// The state machine cannot read a snapshot that it has written, so this server could not start
    /// again. It lasts until a later snapshot is read. See
    /// [`StateMachine::verifies_snapshots`](crate::StateMachine::verifies_snapshots).
    SnapshotUnreadable,
}

/// The remedy for files that no longer hold the data. A new server gets its data from the files of
/// the leader, so another server must lead first.
const SAVE_FIRST: &str = "save a backup now, while the data are in memory: `quorate backup`; if \
    most servers have lost files, restore that backup: `quorate restore`; otherwise, if this server \
    leads, make another one lead: `quorate transfer`; then replace this server while it runs: \
    `quorate member replace`; do not restart it";

/// The text of [`Problem::SnapshotUnreadable`]. A backup is no remedy, because it has the same data.
const SNAPSHOT_UNREADABLE: &str = "`StateMachine::read` fails on the snapshot that `freeze` has \
    written, so this server could not start again; export the data with queries now, while they \
    are in memory; restart no server until its program can read that snapshot";

impl Problem {
    /// Returns whether clients should use another server.
    pub fn prevents_service(&self) -> bool {
        match self {
            Problem::NoCommit
            | Problem::DiskHung
            | Problem::NeedsSnapshot
            | Problem::MissingEntries { .. } => true,
            Problem::RolledBack { .. }
            | Problem::DiskSlow
            | Problem::SnapshotFailed
            | Problem::SnapshotsTooSlow
            | Problem::Undecodable { .. }
            | Problem::FilesMissing
            | Problem::FilesInaccessible
            | Problem::SegmentDamaged { .. }
            | Problem::SnapshotDamaged { .. }
            | Problem::SnapshotUnreadable
            | Problem::WrongAddress { .. }
            | Problem::NoAddress { .. } => false,
        }
    }

    /// Returns whether acknowledged writes can be lost unless the operator acts.
    pub fn endangers_data(&self) -> bool {
        matches!(
            self,
            Problem::RolledBack { .. }
                | Problem::FilesMissing
                | Problem::FilesInaccessible
                | Problem::SegmentDamaged { .. }
                | Problem::SnapshotDamaged { .. }
                | Problem::SnapshotUnreadable
        )
    }

    /// Returns the problem of a damaged segment.
    #[doc(hidden)]
    pub fn of_segment(number: u64) -> Problem {
        Problem::SegmentDamaged { number }
    }

    /// Returns the problem of a damaged snapshot.
    #[doc(hidden)]
    pub fn of_snapshot(last: LogPosition) -> Problem {
        Problem::SnapshotDamaged { last }
    }

    /// Returns the problem of a peer that does not answer at its address in the settings.
    #[doc(hidden)]
    pub fn of_wrong_address(peer: ServerId) -> Problem {
        Problem::WrongAddress { peer }
    }

    /// Returns the problem of a peer for which this server has no address.
    #[doc(hidden)]
    pub fn of_no_address(peer: ServerId) -> Problem {
        Problem::NoAddress { peer }
    }

    /// Returns whether this is the problem of a server whose disk went back in time.
    pub(crate) fn is_rollback_of(&self, server: ServerId) -> bool {
        matches!(self, Problem::RolledBack { follower, .. } if *follower == server)
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Problem::RolledBack { follower, acknowledged } => write!(
                f,
                "the disk of {follower} went back in time: it lacks entries up to index \
                 {acknowledged} that it has acknowledged, and may have forgotten a vote; stop \
                 {follower}, and replace it by a new server: `quorate member replace`; if a majority \
                 needs {follower}, remove it before you stop it"
            ),
            Problem::NoCommit => f.write_str(
                "no write is committed, because no majority stores it; start the other servers, and \
                 check their disks",
            ),
            Problem::DiskHung => f.write_str(
                "the log cannot catch up, because the disk does not finish a write; check the disk",
            ),
            Problem::DiskSlow => f.write_str(
                "this server gives up leadership, because its disk is much slower than those of \
                 the others; check the disk",
            ),
            Problem::SnapshotFailed => f.write_str(
                "the last snapshot has failed, so the log grows until writes are refused; make room \
                 on the disk, or repair it; the server retries by itself",
            ),
            Problem::SnapshotsTooSlow => f.write_str(
                "the log cannot catch up, because the leader replaces its snapshot faster than the \
                 link carries it; write less for a while, or give the servers a faster link or \
                 more memory",
            ),
            Problem::Undecodable { peer } => write!(
                f,
                "messages of {peer} cannot be decoded, so it runs a program with other commands, \
                 queries or replies; upgrade the server with the older program"
            ),
            Problem::FilesMissing => {
                write!(f, "the data directory, or a file in it, is gone or was replaced; {SAVE_FIRST}")
            }
            Problem::FilesInaccessible => f.write_str(
                "this server has no permission to read its data directory, or a file in it; give \
                 its user access to all of them again, with chown or chmod; it needs no restart",
            ),
            Problem::SegmentDamaged { number } => {
                write!(f, "segment {number} of the log is damaged or unreadable; {SAVE_FIRST}")
            }
            Problem::SnapshotDamaged { last } => {
                write!(f, "the snapshot at {last} is damaged or unreadable; {SAVE_FIRST}")
            }
            Problem::SnapshotUnreadable => f.write_str(SNAPSHOT_UNREADABLE),
            Problem::WrongAddress { peer } => write!(
                f,
                "{peer} does not answer at its address in `Config::peers`, so this server would not \
                 find it after a restart of both; restart this server with the address of {peer} \
                 that `quorate member list` shows"
            ),
            Problem::NoAddress { peer } => write!(
                f,
                "this server does not look for {peer} at its address in the log, because the \
                 addresses in the settings have changed; unless that ends by itself in a moment, \
                 restart this server with the present address of {peer} in `Config::peers`, and \
                 without `Config::join`"
            ),
            Problem::NeedsSnapshot => {
                f.write_str("the log cannot catch up until the leader's snapshot has arrived")
            }
            Problem::MissingEntries { last_index } => write!(
                f,
                "the log cannot catch up: it ends at index {last_index}, and the leader's entries do \
                 not continue it; if the leader reports that this disk went back in time, replace \
                 this server"
            ),
        }
    }
}
