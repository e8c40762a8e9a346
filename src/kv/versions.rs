//! The cluster versions that commands need. The runtime's `versions` says what each one allows.

/// The version of the commands that all releases know.
pub const PLAIN: u16 = 1;

/// The first version with envelopes.
pub const EXTENSIONS: u16 = 2;

/// The first version with two times in a stamp, tracked keys, and the extensions that came with them.
pub const TIME_BOUNDS: u16 = 3;
