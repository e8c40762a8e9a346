//! The names of all checks, and the violations that they report.

use std::fmt;

/// A property of a run that does not hold.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Violation {
    /// The name of the check: one of [`ALL_CHECKS`], or a property of the protocol.
    pub check: &'static str,
    /// The reason.
    pub why: String,
}

impl Violation {
    pub(crate) fn new(check: &'static str, why: impl Into<String>) -> Violation {
        Violation { check, why: why.into() }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.check, self.why)
    }
}

/// The history of all requests is linearizable. In races, the order also respects each connection.
pub(crate) const HISTORIES_ARE_LINEARIZABLE: &str = "HistoriesAreLinearizable";
/// Each acknowledged write is found at the end.
pub(crate) const ACKNOWLEDGED_WRITES_SURVIVE: &str = "AcknowledgedWritesSurvive";
/// Each reply has the form that its request demands, and the times of scripts keep their bounds.
pub(crate) const REPLIES_FIT_REQUESTS: &str = "RepliesFitRequests";
/// A write is in doubt only if no leader has answered in time.
pub(crate) const WRITES_ARE_DECIDED: &str = "WritesAreDecided";
/// A running server replies to each request in time, even if only with an error.
pub(crate) const REQUESTS_END: &str = "RequestsEnd";
/// No client waits longer than promised while a majority works.
pub(crate) const WRITES_CONTINUE: &str = "WritesContinue";
/// All servers work again after the last fault.
pub(crate) const CLUSTER_RECOVERS: &str = "ClusterRecovers";
/// Servers with correct settings never refuse each other.
pub(crate) const CORRECT_SERVERS_CONNECT: &str = "CorrectServersConnect";
/// A server that gets no answer from its peers starts no elections.
pub(crate) const ISOLATED_SERVERS_WAIT: &str = "IsolatedServersWait";
/// A removed server learns of its removal, starts no elections, and soon gets no more entries.
pub(crate) const REMOVED_SERVERS_REST: &str = "RemovedServersRest";
/// A membership change completes.
pub(crate) const CHANGES_COMPLETE: &str = "ChangesComplete";
/// A server with wrong settings does not serve clients.
pub(crate) const WRONG_SETTINGS_ARE_REFUSED: &str = "WrongSettingsAreRefused";
/// A damaged log is refused, or opens without data loss.
pub(crate) const DAMAGE_IS_DETECTED: &str = "DamageIsDetected";
/// No server stops without a fault.
pub(crate) const SERVERS_RUN: &str = "ServersRun";
/// Logs and memory stay within their limits, and no request or connection is left over.
pub(crate) const RESOURCES_ARE_BOUNDED: &str = "ResourcesAreBounded";
/// Each store has the data that follows from the committed log, and at the end all have the same.
pub(crate) const STORES_AGREE: &str = "StoresAgree";
/// What a server says about a membership change is true of the committed log.
pub(crate) const CHANGE_REPORTS_ARE_TRUE: &str = "ChangeReportsAreTrue";
/// A snapshot ends with a committed entry, and has the membership up to there.
pub(crate) const SNAPSHOTS_ARE_COMMITTED: &str = "SnapshotsAreCommitted";
/// No write is executed twice, even if no client notices.
pub(crate) const WRITES_TAKE_EFFECT_ONCE: &str = "WritesTakeEffectOnce";
/// A key with a deadline disappears, and its memory is freed.
pub(crate) const KEYS_EXPIRE: &str = "KeysExpire";
/// A leader replaces a snapshot that it cannot read.
pub(crate) const SNAPSHOTS_ARE_REPLACED: &str = "SnapshotsAreReplaced";
/// A leader reports a disk that went back in time and no other, and keeps its match index.
pub(crate) const ROLLBACKS_ARE_REPORTED: &str = "RollbacksAreReported";
/// Neither a large write on slow links nor equally slow disks cause an election.
pub(crate) const LOAD_IS_NO_FAILURE: &str = "LoadIsNoFailure";
/// A minority of wrong clocks does not advance the time of the store.
pub(crate) const TIME_IS_NOT_AHEAD: &str = "TimeIsNotAhead";
/// A second process does not displace a server that answers.
pub(crate) const COPIES_ARE_REFUSED: &str = "CopiesAreRefused";
/// The store keeps the quota of its leader, which refuses only growth, and without an effect.
pub(crate) const QUOTA_HOLDS: &str = "QuotaHolds";
/// No command precedes the rise of the cluster version.
pub(crate) const NEW_FORMATS_WAIT: &str = "NewFormatsWait";
/// The commands of a pipeline take effect in their order, and at most once.
pub(crate) const PIPELINES_KEEP_THEIR_ORDER: &str = "PipelinesKeepTheirOrder";
/// Small requests succeed beside slow and large ones.
pub(crate) const BYSTANDERS_ARE_SERVED: &str = "BystandersAreServed";
/// Each entry crosses a connection about once.
pub(crate) const ENTRIES_CROSS_ONCE: &str = "EntriesCrossOnce";

/// The names of all checks, with a sentence about each.
pub const ALL_CHECKS: &[(&str, &str)] = &[
    (HISTORIES_ARE_LINEARIZABLE, "an order of all requests explains their results"),
    (ACKNOWLEDGED_WRITES_SURVIVE, "each acknowledged write is found at the end"),
    (REPLIES_FIT_REQUESTS, "each reply has the form that its request demands"),
    (WRITES_ARE_DECIDED, "a write is in doubt only if no leader has answered in time"),
    (REQUESTS_END, "a server that runs answers each request in time, if only with an error"),
    (WRITES_CONTINUE, "no client waits longer than promised while a majority works"),
    (CLUSTER_RECOVERS, "all servers work again after the last fault"),
    (CORRECT_SERVERS_CONNECT, "servers with correct settings never refuse each other"),
    (ISOLATED_SERVERS_WAIT, "a server that gets no answer from its peers starts no elections"),
    (
        REMOVED_SERVERS_REST,
        "a removed server is informed and disconnected, and starts no elections",
    ),
    (CHANGES_COMPLETE, "a membership change completes unless the new server is lost"),
    (WRONG_SETTINGS_ARE_REFUSED, "a server with wrong settings does not serve clients"),
    (DAMAGE_IS_DETECTED, "a damaged log is refused, or opens without a loss"),
    (SERVERS_RUN, "no server stops without a fault"),
    (RESOURCES_ARE_BOUNDED, "logs keep their limit, and no request or connection is left over"),
    (STORES_AGREE, "each store follows from the committed log, and at the end all are equal"),
    (CHANGE_REPORTS_ARE_TRUE, "what a server says about a change is true of the committed log"),
    (SNAPSHOTS_ARE_COMMITTED, "a snapshot has a committed entry and the membership up to there"),
    (WRITES_TAKE_EFFECT_ONCE, "no write is executed twice, even if no client notices"),
    (KEYS_EXPIRE, "a key with a deadline disappears, and its memory is freed"),
    (SNAPSHOTS_ARE_REPLACED, "a leader replaces a snapshot that it cannot read"),
    (ROLLBACKS_ARE_REPORTED, "a leader reports a disk that went back in time, and no other"),
    (LOAD_IS_NO_FAILURE, "a large write on slow links, or equally slow disks, cause no election"),
    (TIME_IS_NOT_AHEAD, "a minority of wrong clocks does not advance the time of the store"),
    (COPIES_ARE_REFUSED, "a second process does not displace a server that answers"),
    (QUOTA_HOLDS, "a quota bounds the store, and refuses only growth, without an effect"),
    (NEW_FORMATS_WAIT, "no command precedes the rise of the cluster version"),
    (PIPELINES_KEEP_THEIR_ORDER, "the commands of a pipeline take effect in order, and once"),
    (BYSTANDERS_ARE_SERVED, "small requests succeed while slow and large ones fill the memory"),
    (ENTRIES_CROSS_ONCE, "each entry crosses the connection to a follower about once"),
];

/// The first 16 of [`ALL_CHECKS`]. The length is part of the type, so it cannot grow.
pub const CHECKS: [(&str, &str); 16] = *ALL_CHECKS.first_chunk().expect("checks are only added");
