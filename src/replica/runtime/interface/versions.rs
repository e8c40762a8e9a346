//! The versions of connections, records and commands.
//!
//! A server announces the newest version that it knows. The *cluster version* is in the log, and
//! rises once all members know the next one. It keeps an older release from opening a log that it
//! would misread.

/// The oldest version that a peer must know. Every feature up to it is always in use.
pub const OLDEST_VERSION: u16 = 5;

/// The newest version of connections, records and commands that this release knows.
pub const NEWEST_VERSION: u16 = 5;
