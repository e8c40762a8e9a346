//! Tells the crate whether it is compiled with optimisation, which Rust has no `cfg` for, and where
//! the scenarios of its stories are. The `build.rs` of the explorer explains the latter.

use std::fs;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(unoptimised)");
    if std::env::var_os("OPT_LEVEL").is_some_and(|level| level == "0") {
        println!("cargo::rustc-cfg=unoptimised");
    }

    // The path is relative to `named/story.rs`.
    let is_packaged = fs::symlink_metadata("scenarios").is_ok_and(|found| found.is_dir());
    let folder = if is_packaged { "../scenarios" } else { "../../../tests/scenarios" };
    println!("cargo::rustc-env=QUORATE_SCENARIOS={folder}");
}
