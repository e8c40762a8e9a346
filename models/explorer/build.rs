//! Tells the compiler where the scenarios of the stories are.
//!
//! In a clone, they are in `tests/scenarios`. A published package can contain only files of its own
//! folder, so `cargo package` copies them through the symbolic link `scenarios`. The build never
//! follows that link, because Git for Windows checks it out as a text file.

use std::fs;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");

    let is_packaged = fs::symlink_metadata("scenarios").is_ok_and(|found| found.is_dir());
    let folder = if is_packaged { "scenarios" } else { "../../tests/scenarios" };
    println!("cargo::rustc-env=QUORATE_SCENARIOS={folder}");
}
