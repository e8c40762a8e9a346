//! The build script of the command. It lists the source files of the core with their digests, so that
//! the command can tell whether a clone has another core. On Windows, it also sets the stack size.

#[path = "cli/shell/compiled_core/digest.rs"]
mod digest;

use std::path::Path;
use std::{env, fs, io};

/// The stack of the main thread on Linux and macOS, in bytes.
const STACK: u32 = 8 << 20;

fn main() -> io::Result<()> {
    // Without such a line, cargo would run the script after a change of any file in the package.
    println!("cargo::rerun-if-changed=src/build.rs");

    enlarge_stack_on_windows();

    let core = Path::new("src/core");
    let mut sources = Vec::new();
    // A published package has the core only as a dependency.
    if core.is_dir() {
        add_sources(core, &mut sources)?;
    }
    sources.sort();
    println!("cargo::rustc-env=QUORATE_CORE_SOURCES={}", sources.join(";"));
    Ok(())
}

/// Gives the main thread the stack for which the nesting limits of formulas are chosen. The default
/// of Windows is 1 MiB.
fn enlarge_stack_on_windows() {
    let target = env::var("TARGET").unwrap_or_default();
    if target.contains("windows-msvc") {
        println!("cargo::rustc-link-arg-bins=/STACK:{STACK}");
    } else if target.contains("windows-gnu") {
        println!("cargo::rustc-link-arg-bins=-Wl,--stack,{STACK}");
    }
}

/// Adds `PATH=DIGEST` for each Rust file below a folder, except for tests.
fn add_sources(folder: &Path, sources: &mut Vec<String>) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() && !path.ends_with("tests") {
            add_sources(&path, sources)?;
        } else if path.is_file() && path.extension().is_some_and(|extension| extension == "rs") {
            // A new file needs a `mod` line in a known one, so watching those is enough.
            println!("cargo::rerun-if-changed={}", path.display());
            sources.push(format!("{}={}", path.display(), digest::of_file(&path)?));
        }
    }
    Ok(())
}
