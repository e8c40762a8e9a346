//! Size limits for keys, values and commands.

/// The maximum sizes in bytes. The server that receives a command checks them, so the servers of a
/// cluster may have different limits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The maximum length of a key.
    pub key: usize,
    /// The maximum length of a value.
    pub value: usize,
    /// The maximum size of a command. It becomes one log entry, which must fit into a frame and
    /// into a log segment.
    pub command: usize,
}

impl Default for Limits {
    /// 64 KiB for a key, 1 MiB for a value, 4 MiB for a command.
    fn default() -> Limits {
        Limits { key: 64 * 1024, value: 1024 * 1024, command: 4 * 1024 * 1024 }
    }
}
