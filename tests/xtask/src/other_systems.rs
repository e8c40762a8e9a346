//! The step that type-checks the code for macOS and Windows, without their linkers and C compilers.

use crate::commands::{forget_package, run_line};
use crate::jobs::capture;
use crate::programs::{CARGO, Program};
use crate::step::{Step, Work};
use crate::tally::Tally;
use crate::workspace_root;
use std::process::Command;

const NAME: &str = "other-systems";

pub(crate) const STEP: Step =
    Step { name: NAME, needs: &[CARGO, STANDARD_LIBRARIES], work: Work::Call(run) };

const MACOS: &str = "aarch64-apple-darwin";
const WINDOWS: &str = "x86_64-pc-windows-msvc";

const STANDARD_LIBRARIES: Program = Program {
    name: "the Rust target for macOS or Windows",
    probe: &[
        "sh",
        "-c",
        r#"ls "$(rustc --print target-libdir --target aarch64-apple-darwin)"/libstd-* \
              "$(rustc --print target-libdir --target x86_64-pc-windows-msvc)"/libstd-*"#,
    ],
    package: None,
    install: "rustup target add aarch64-apple-darwin x86_64-pc-windows-msvc",
};

const ENVIRONMENT: [(&str, &str); 2] =
    [("RUSTFLAGS", "-Dwarnings"), ("CARGO_TARGET_DIR", "target/other-systems")];

/// The `links` keys of the crates that compile C. A setting for such a key replaces their build
/// script. The key of `ring` contains its version.
const C_LIBRARIES: [&str; 2] = ["lua", "ring_core_0_17_14_"];

fn run() -> Tally {
    let mut tally = must_compile(WINDOWS, &["--package=quorate", "--no-default-features"]);
    tally.add(servers_must_point_to_wsl());
    tally.add(must_compile(MACOS, &["--workspace", "--all-targets", "--features=distributed"]));
    tally
}

fn must_compile(target: &str, selection: &[&str]) -> Tally {
    let words = check(target, selection);
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    run_line(NAME, &words, &ENVIRONMENT)
}

/// Requires that the first error of a build with the servers tells a user of Windows what to do.
fn servers_must_point_to_wsl() -> Tally {
    let words = check(WINDOWS, &["--package=quorate", "--color=never"]);
    let mut command = Command::new(&words[0]);
    command.args(&words[1..]).envs(ENVIRONMENT).current_dir(workspace_root());
    forget_package(&mut command);
    let (_, text) = capture(NAME, command);

    let first_error = text.lines().find(|line| line.starts_with("error"));
    if first_error.is_some_and(|error| error.contains("use WSL")) {
        return Tally { passed: 1, ..Tally::default() };
    }
    println!("{text}");
    Tally::failure(&format!("{NAME}: building the servers for Windows does not say \"use WSL\""))
}

/// Returns the command line that type-checks some packages for a target.
fn check(target: &str, selection: &[&str]) -> Vec<String> {
    let cargo = ["cargo", "check", "--locked", "--profile=edit", "--target", target];
    let mut words = Vec::from_iter(cargo.iter().chain(selection).map(ToString::to_string));
    words.extend(C_LIBRARIES.map(|key| format!("--config=target.{target}.{key}.rustc-cfg=[]")));
    words
}
