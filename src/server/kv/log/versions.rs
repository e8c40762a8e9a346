//! The cluster versions that have introduced the encodings of commands.

/// The version of the commands without an envelope.
pub const PLAIN: u16 = 1;

/// The first version with envelopes.
pub const EXTENSIONS: u16 = 2;

/// The first version with two times in a stamp, tracked keys, and the extensions that came with them.
pub const TIME_BOUNDS: u16 = 3;
