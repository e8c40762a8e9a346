//! The digest of a source file. The build script and the command must compute the same one.

use std::hash::{DefaultHasher, Hasher};
use std::io;
use std::path::Path;

/// The greatest size of a source file.
pub(super) const MAX_BYTES: u64 = 64 << 20;

/// Returns a digest that ignores the style of line ends, which git may change in a checkout.
pub(super) fn of_file(file: &Path) -> io::Result<String> {
    let mut hasher = DefaultHasher::new();
    hasher.write(quorate_text::read_lossy(file, MAX_BYTES)?.as_bytes());
    Ok(format!("{:016x}", hasher.finish()))
}
