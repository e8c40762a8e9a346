//! Recognises a server of release 833d06f, so that the refusal can give the remedy.
//!
//! That release announces version 1 too, but its protocol is another one. Here it counts as
//! version 0.

/// The position of the version in its hello, after the magic bytes.
const VERSION_AT: usize = 8;

/// Returns whether some bytes begin with its hello: 36 bytes without a frame, and their checksum.
pub(crate) fn is_hello(bytes: &[u8]) -> bool {
    bytes.split_first_chunk::<36>().is_some_and(|(hello, rest)| {
        hello[VERSION_AT..].starts_with(&[1, 0])
            && rest.starts_with(&crc32c::crc32c(hello).to_le_bytes())
    })
}

/// Returns whether it refuses a hello of ours for this reason. No later release uses these words.
pub(crate) fn is_reason(reason: &str) -> bool {
    reason == "the hello is damaged or names no server"
        || reason.ends_with(" there, 1 here; run releases of the same protocol")
}
