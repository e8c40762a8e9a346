//! The digest of a source file. The build script and the command must compute the same one.

use std::hash::{DefaultHasher, Hasher};
use std::io;
use std::path::Path;

/// Returns a digest that ignores the style of line ends, which git may change in a checkout.
pub(super) fn of_file(file: &Path) -> io::Result<String> {
    let mut bytes = std::fs::read(file)?;
    bytes.retain(|byte| *byte != b'\r');

    let mut hasher = DefaultHasher::new();
    hasher.write(&bytes);
    Ok(format!("{:016x}", hasher.finish()))
}
