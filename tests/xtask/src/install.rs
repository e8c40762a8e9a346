//! `cargo xtask install`: installs the system packages and Rust components that steps need.
//!
//! No other command changes the system. Packages come from apt-get, through sudo unless this
//! process is root. A program that is still missing afterwards is reported by its step.

use crate::commands::{output, run_line};
use crate::programs::Program;
use std::collections::BTreeSet;
use std::process::Command;

/// The environment variable that prevents installations if its value is `no`.
const INSTALL: &str = "QUORATE_INSTALL";

/// Installs those of the programs that are missing.
pub(crate) fn run<'a>(programs: impl Iterator<Item = &'a Program>) {
    if std::env::var_os(INSTALL).is_some_and(|value| value == "no") {
        return println!("== install: nothing, because {INSTALL} is no");
    }
    let mut missing: Vec<&Program> = programs.collect();
    missing.sort_by_key(|program| program.name);
    missing.dedup();
    missing.retain(|program| !program.is_installed());
    let is_root = output(Command::new("id").arg("-u")).is_ok_and(|id| id == "0\n");
    for line in command_lines(&missing, is_root) {
        run_line("install", &["sh", "-c", &line], &[]);
    }
}

/// Returns the shell commands that install these programs.
fn command_lines(missing: &[&Program], is_root: bool) -> Vec<String> {
    let components = missing.iter().map(|program| program.install);
    let components = components.filter(|line| line.starts_with("rustup "));
    let mut lines: Vec<String> = components.map(String::from).collect();
    let packages: BTreeSet<&str> = missing.iter().filter_map(|program| program.package).collect();
    let downloads = missing.iter().map(|program| program.install);
    let downloads: Vec<&str> = downloads.filter(|line| line.contains("apt-get download")).collect();
    let sudo = if is_root { "" } else { "sudo " };
    if !packages.is_empty() || !downloads.is_empty() {
        lines.push(format!("{sudo}apt-get --quiet update"));
    }
    if !packages.is_empty() {
        let packages = Vec::from_iter(packages).join(" ");
        lines.push(format!(
            "{sudo}env DEBIAN_FRONTEND=noninteractive apt-get --quiet install --yes \
             --no-install-recommends {packages}"
        ));
    }
    lines.extend(downloads.into_iter().map(String::from));
    let links = missing.iter().map(|program| program.install);
    lines.extend(links.filter(|line| line.contains(" ln -sf ")).map(String::from));
    lines
}

#[test]
fn packages_are_installed_at_once_and_components_by_rustup() {
    use crate::programs::{CLIPPY, COQ, NODE, Z3};
    let lines = command_lines(&[&Z3, &CLIPPY, &NODE, &COQ], false);
    assert_eq!(lines[..2], ["rustup component add clippy", "sudo apt-get --quiet update"]);
    assert!(lines.len() == 3 && lines[2].ends_with("--no-install-recommends coq z3"), "{lines:?}");
    assert!(command_lines(&[&Z3], true).iter().all(|line| !line.contains("sudo")));
    assert_eq!(command_lines(&[&NODE], true), Vec::<String>::new());
}

#[test]
fn promtool_is_unpacked_without_installing_its_service() {
    use crate::programs::PROMTOOL;
    let lines = command_lines(&[&PROMTOOL], false);
    assert_eq!(lines, ["sudo apt-get --quiet update", PROMTOOL.install]);
}

#[test]
fn redis_is_linked_without_installing_its_service() {
    use crate::programs::REDIS;
    let lines = command_lines(&[&REDIS], false);
    assert!(lines[1].ends_with("--no-install-recommends redis-tools"), "{lines:?}");
    assert_eq!(lines[2..], [REDIS.install]);
}
