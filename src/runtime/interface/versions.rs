//! What each version allows. A constant is the first version with its feature.
//!
//! A server announces the newest version that it knows. The *cluster version* is in the log, and
//! rises once all members know the next one. Whatever reaches the log, or relies on all servers,
//! waits for the cluster version. A feature of a *connection* needs only its two ends.
//!
//! The store does not import the runtime, so it repeats the versions of its commands. The server
//! compiles only if they agree.

// Version 2, which release 3afe2dd0 introduces.

/// Cluster: the log may hold transactions, other extensions of the store, and the secret of sessions.
pub const EXTENSIONS: u16 = 2;

/// Connection: keepalives carry the clock of their sender.
pub const SENT_CLOCKS: u16 = 2;

// Version 3, which release 8757f04a introduces.

/// Cluster: a command carries a lower and an upper bound of the time, so no lock expires early.
pub const TIME_BOUNDS: u16 = 3;

/// Cluster: the store tracks the changes of single keys, so `WATCH` ignores other keys.
pub const EXACT_WATCHES: u16 = 3;

/// Cluster: the log may hold the refusal of a write at the memory quota.
pub const QUOTA_REFUSALS: u16 = 3;

/// Connection: servers ask for each other's clock, which bounds the difference.
pub const CLOCK_EXCHANGE: u16 = 3;

// Version 4, which release 0e839510 introduces.

/// Cluster: a forwarded batch has an allowance for its replies, and the leader may cut it.
pub const ALLOWANCES: u16 = 4;

/// Cluster: the log may limit the memory of the replies that sessions keep.
pub const REPLY_LIMITS: u16 = 4;

/// Cluster: all servers follow rule 4 of `slow_disks`, so a follower whose disk hangs may answer.
pub const HUNG_FOLLOWERS_ANSWER: u16 = 4;

/// Connection: a follower may call its leader, for example for a membership change.
pub const CALLS: u16 = 4;

/// Connection: an operator may send `MEMBER REMOVE id IFLEARNER`.
pub const REMOVE_IF_LEARNER: u16 = 4;

// Version 5, which release 0.1.4 introduces.

/// Cluster: a batch of writes may carry reads, because every leader bounds their replies.
pub const CARRIED_READS: u16 = 5;

/// The newest version of connections, records and commands that this release knows.
pub const NEWEST_VERSION: u16 = 5;
