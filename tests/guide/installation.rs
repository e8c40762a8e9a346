//! Installs the command as users do, and uses it outside the clone.
//!
//! `cargo install` resolves the workspace without its dev-dependencies, so it can fail where all
//! other builds succeed. These tests add `--debug`, which saves minutes. `cargo xtask package`
//! installs from the packages of the crates.

use crate::HARNESS;
use crate::clone::{self, command, succeed};
use crate::foreground::Foreground;
use crate::page::{Page, root};
use quorate_kv::resp::Value;
use quorate_server_support::{Client, cluster_lock, info};
use quorate_support::{TIMEOUT, shell, wait_until};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::{env, fs, process, thread};

/// The features with which a user can install the command.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Features {
    Default,
    Distributed,
    None,
}

impl Features {
    fn options(self) -> &'static str {
        match self {
            Features::Default => "",
            Features::Distributed => "--features distributed",
            Features::None => "--no-default-features",
        }
    }
}

/// A folder outside the clone, which is removed when it is dropped. A failed test keeps it.
struct Scratch(PathBuf);

impl Scratch {
    fn create() -> Scratch {
        let folder = env::temp_dir().join(format!("quorate installation {}", process::id()));
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir(&folder).expect("a new temporary folder");
        Scratch(folder)
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        if thread::panicking() {
            println!("the installation is in {}", self.0.display());
        } else {
            let _ = fs::remove_dir_all(&self.0);
        }
    }
}

/// Returns the command line with which the README installs from a clone.
fn line_of_the_readme() -> String {
    let readme = Page::readme();
    let line = readme.code_spans().into_iter().find(|span| span.starts_with("cargo install "));
    line.expect("the README shows how to install the command")
}

/// Runs a line that installs the command, and then tries each feature of the installed command.
fn install_and_use(line: &str, features: Features) {
    // Installations share their folders, so they run one at a time.
    let _lock = cluster_lock();
    let scratch = Scratch::create();
    let folder = &scratch.0;
    let destination = format!("--debug --target-dir target --root {}", shell::quoted(folder));
    succeed(command(&format!("{line} {} {destination}", features.options()), root()));

    let report = succeed(command("bin/quorate check small", folder));
    assert!(report.starts_with("EXHAUSTED"), "{report}");

    if features == Features::Distributed {
        let report = succeed(command("bin/quorate check small --processes 2", folder));
        assert!(report.starts_with("EXHAUSTED"), "{report}");
    }

    if features == Features::None {
        let refusal = command("bin/quorate cluster", folder).output().expect("the shell starts");
        assert_eq!(refusal.status.code(), Some(64));
    } else {
        three_servers_serve_a_write(folder);
    }
}

fn three_servers_serve_a_write(folder: &Path) {
    let mut cluster = Foreground::start("bin/quorate cluster --data data", folder);
    let output = cluster.wait_for(" leads in term ", TIMEOUT);

    // If another program takes one of its ports, the command begins again with new ones.
    let (_, introduction) = output.rsplit_once(" servers on loopback").expect(&output);
    let port_of = |line: &str| line.split_once("  redis-cli -p ")?.1.parse::<u16>().ok();
    let ports = Vec::from_iter(introduction.lines().filter_map(port_of));
    assert_eq!(ports.len(), 3, "{introduction}");

    // A busy machine can cause an election at any time.
    let ask = |port: u16, words: &[&str]| {
        let mut client = Client::connect(port, TIMEOUT).expect("a listening server");
        client.request_until_done(words, &["TRYAGAIN ", "INDOUBT "])
    };
    for &port in &ports {
        wait_until("the server answers", || info(port).is_some());
    }
    assert_eq!(ask(ports[0], &["SET", "greeting", "hello"]), Value::OK);
    for port in ports {
        assert_eq!(ask(port, &["GET", "greeting"]), Value::bulk("hello"));
    }
    cluster.stop();
}

/// Returns a home for cargo in which it keeps the clones of git URLs apart from the user's. It
/// shares the user's settings and downloaded crates.
fn scratch_home_for_cargo() -> PathBuf {
    let default = || env::home_dir().expect("a home directory").join(".cargo");
    let users = env::var_os("CARGO_HOME").map_or_else(default, PathBuf::from);

    let scratch = HARNESS.directory("cargo");
    for name in ["config", "config.toml", "registry"] {
        if users.join(name).exists() {
            symlink(users.join(name), scratch.join(name)).expect("a writable folder");
        }
    }
    scratch
}

#[test]
#[ignore = "builds the command; run cargo xtask test installation"]
fn with_the_line_of_the_readme() {
    install_and_use(&line_of_the_readme(), Features::Default);
}

#[test]
#[ignore = "takes minutes; run cargo xtask test --all installation"]
fn with_other_features_and_from_a_git_url() {
    for features in [Features::Distributed, Features::None] {
        install_and_use(&line_of_the_readme(), features);
    }

    let home = shell::quoted(&scratch_home_for_cargo());
    let repository = shell::quoted(&clone::create("repository"));
    let line =
        format!("CARGO_HOME={home} cargo install --locked --git file://{repository} quorate");
    for features in [Features::Default, Features::Distributed, Features::None] {
        install_and_use(&line, features);
    }
}
