//! The programs that steps need, and their installation.
//!
//! A missing program must not look like a failed or a passed test. So a probe runs each program
//! before its step. If this process is root, it installs missing packages of the system, after
//! [`announce`] has printed their names and sizes. All other programs are only reported.

use std::collections::BTreeSet;
use std::process::{Command, Stdio};

/// The environment variable that prevents the installation of packages if its value is `no`.
const INSTALL: &str = "QUORATE_INSTALL";

/// A program that a step needs.
#[derive(Debug)]
pub(crate) struct Program {
    /// The name in messages.
    pub(crate) name: &'static str,
    /// A command that succeeds only if the program is installed.
    pub(crate) probe: &'static [&'static str],
    /// The package of the system that contains the program.
    pub(crate) package: Option<&'static str>,
    /// Instructions for a manual installation. A command that writes only to `target` runs
    /// automatically.
    pub(crate) install: &'static str,
}

pub(crate) const CARGO: Program = Program {
    name: "cargo",
    probe: &["cargo", "--version"],
    package: None,
    install: "install Rust from https://rustup.rs",
};

pub(crate) const RUSTFMT: Program = Program {
    name: "rustfmt",
    probe: &["cargo", "fmt", "--version"],
    package: None,
    install: "rustup component add rustfmt",
};

pub(crate) const CLIPPY: Program = Program {
    name: "clippy",
    probe: &["cargo", "clippy", "--version"],
    package: None,
    install: "rustup component add clippy",
};

/// Applies the patches of the mutations.
pub(crate) const GIT: Program = Program {
    name: "git",
    probe: &["git", "--version"],
    package: Some("git"),
    install: "install git with the system's package manager",
};

/// The reference for the replies of the store, and for the benchmarks.
pub(crate) const REDIS: Program = Program {
    name: "redis-server",
    probe: &["redis-server", "--version"],
    package: Some("redis-server"),
    install: "install redis-server 7.0 or later with the system's package manager",
};

/// Clients for the tests of a cluster.
pub(crate) const REDIS_TOOLS: Program = Program {
    name: "redis-cli or redis-benchmark",
    probe: &["sh", "-c", "redis-cli --version && redis-benchmark --version"],
    package: Some("redis-tools"),
    install: "install redis-tools 7.0 or later with the system's package manager",
};

/// Clients with which a stranger tries the ports of a server.
pub(crate) const CURL: Program = Program {
    name: "curl",
    probe: &["curl", "--version"],
    package: Some("curl"),
    install: "install curl with the system's package manager",
};

pub(crate) const OPENSSL: Program = Program {
    name: "openssl",
    probe: &["openssl", "version"],
    package: Some("openssl"),
    install: "install openssl with the system's package manager",
};

/// The library redis-py in a virtual environment in `target`. Some systems need a package to create
/// virtual environments.
pub(crate) const REDIS_PY: Program = Program {
    name: "the Python library redis-py",
    probe: &[
        "target/redis-py/bin/python",
        "-c",
        "import redis; assert redis.__version__ == '8.1.0'",
    ],
    package: Some("python3-venv"),
    install: "python3 -m venv target/redis-py && target/redis-py/bin/pip install redis==8.1.0",
};

/// The library ioredis in a folder of `target`.
pub(crate) const IOREDIS: Program = Program {
    name: "the Node.js library ioredis",
    probe: &["sh", "-c", "npm ls --silent --prefix target/ioredis ioredis@6.2.0"],
    package: None,
    install: "mkdir -p target/ioredis && npm install --prefix target/ioredis ioredis@6.2.0",
};

/// The browser for the tests of the explorer.
pub(crate) const CHROMIUM: Program = Program {
    name: "chromium",
    probe: &["chromium", "--version"],
    package: Some("chromium"),
    install: "install chromium with the system's package manager",
};

/// Runs the tests of the explorer.
pub(crate) const NODE: Program = Program {
    name: "node 20 or npm",
    probe: &[
        "sh",
        "-c",
        "npm --version && node --eval 'process.exit(Number(parseInt(process.versions.node) < 20))'",
    ],
    package: None,
    install: "install node 20 or later with npm from https://nodejs.org",
};

/// The libraries of these tests, in a copy of their folder.
pub(crate) const PLAYWRIGHT: Program = Program {
    name: "the library playwright-core",
    probe: &[
        "sh",
        "-c",
        "cmp tests/browser/package.json target/browser/package.json && \
                          cd target/browser && npm ls --silent",
    ],
    package: None,
    install: "mkdir -p target/browser && cp tests/browser/package.json target/browser && \
              npm install --prefix target/browser",
};

/// The standard library for programs in WebAssembly.
pub(crate) const WEB_ASSEMBLY: Program = Program {
    name: "the Rust target wasm32-wasip1",
    probe: &["sh", "-c", "ls $(rustc --print target-libdir --target wasm32-wasip1)/libstd-*"],
    package: None,
    install: "rustup target add wasm32-wasip1",
};

/// The proof assistant, which compiles the proofs and checks the result.
pub(crate) const COQ: Program = Program {
    name: "coq",
    probe: &["sh", "-c", "coqc --version && coqchk --version"],
    package: Some("coq"),
    install: "install coq 8.16 with the system's package manager",
};

/// The solver for the queries of the proof.
pub(crate) const Z3: Program = Program {
    name: "z3",
    probe: &["z3", "--version"],
    package: Some("z3"),
    install: "install z3 4.8 or later with the system's package manager",
};

/// The solver for counterexamples, and for queries that z3 cannot decide.
pub(crate) const CVC5: Program = Program {
    name: "cvc5",
    probe: &["cvc5", "--version"],
    package: Some("cvc5"),
    install: "install cvc5 1.0 or later with the system's package manager",
};

/// Reads the coverage of an instrumented program.
pub(crate) const LLVM: Program = Program {
    name: "LLVM 19",
    probe: &["sh", "-c", "llvm-profdata-19 --version && llvm-cov-19 --version"],
    package: Some("llvm-19"),
    install: "install llvm-19 with the system's package manager",
};

/// Runs libFuzzer on a target.
pub(crate) const CARGO_FUZZ: Program = Program {
    name: "cargo fuzz",
    probe: &["cargo", "fuzz", "--version"],
    package: None,
    install: "cargo install cargo-fuzz --locked",
};

/// The compiler of libFuzzer.
pub(crate) const CPP: Program = Program {
    name: "c++",
    probe: &["c++", "--version"],
    package: Some("g++"),
    install: "install a C++ compiler with the system's package manager",
};

/// Connects network namespaces.
pub(crate) const IP: Program = Program {
    name: "ip",
    probe: &["ip", "-Version"],
    package: Some("iproute2"),
    install: "install iproute2 with the system's package manager",
};

/// The permission to mount a small file system without being root.
pub(crate) const MOUNT: Program = Program {
    name: "permission to mount a file system (unshare --user --map-root-user --mount)",
    probe: &[
        "unshare",
        "--user",
        "--map-root-user",
        "--mount",
        "sh",
        "-c",
        "mount -t tmpfs -o size=1m none /tmp",
    ],
    package: None,
    install: "install util-linux and allow user namespaces",
};

impl Program {
    fn is_installed(&self) -> bool {
        succeeds_quietly(self.probe)
    }

    /// Installs a program that belongs to `target`. Returns whether that has succeeded.
    fn install_in_target(&self) -> bool {
        let is_in_target = self.install.contains(" target/");
        is_in_target && succeeds_quietly(&["sh", "-c", self.install]) && self.is_installed()
    }

    /// Installs the program if it is missing. The error says why it is still missing.
    pub(crate) fn ensure(&self) -> Result<(), String> {
        if self.is_installed() || self.install_in_target() {
            return Ok(());
        }
        let Some(package) = self.package else {
            return Err(format!("{} is missing", self.name));
        };
        if !may_install() {
            return Err(format!("{} is missing, and this process may not install it", self.name));
        }
        println!("== {} is missing: installing the system package {package}", self.name);
        install(package);
        if self.is_installed() || self.install_in_target() {
            Ok(())
        } else {
            Err(format!("{} is missing, and its installation failed", self.name))
        }
    }
}

/// Prints the packages that will be installed for these programs.
pub(crate) fn announce<'a>(programs: impl Iterator<Item = &'a Program>) {
    if !may_install() {
        return;
    }
    let is_known = |package: &&str| succeeds_quietly(&["dpkg", "--status", package]);
    let missing = programs.filter(|program| !program.is_installed());
    let packages = missing.filter_map(|program| program.package);
    let packages: BTreeSet<&str> = packages.filter(|package| !is_known(package)).collect();
    if packages.is_empty() {
        return;
    }
    let simulate = || apt(&["install", "--assume-no", "--no-install-recommends"], &packages);
    let mut sizes = read_sizes(&simulate());
    if sizes.is_empty() {
        apt(&["update"], &BTreeSet::new());
        sizes = read_sizes(&simulate());
    }
    println!("{}", announcement(&packages, &sizes));
}

/// Returns the message before the installation of packages.
fn announcement(packages: &BTreeSet<&str>, sizes: &[String]) -> String {
    let packages: Vec<&str> = packages.iter().copied().collect();
    let sizes = if sizes.is_empty() { "Their size is unknown.".into() } else { sizes.join(" ") };
    format!(
        "== installing missing system packages: {}\n   {sizes}\n   To skip them and the steps that need \
         them, set {INSTALL}=no.",
        packages.join(" ")
    )
}

/// Returns the lines of apt-get about the size of the download and of the installed files.
fn read_sizes(output: &str) -> Vec<String> {
    let is_size = |line: &&str| line.starts_with("Need to get") || line.starts_with("After this");
    output.lines().filter(is_size).map(|line| line.trim().to_owned()).collect()
}

/// Runs apt-get and returns its output.
fn apt(arguments: &[&str], packages: &BTreeSet<&str>) -> String {
    let output = Command::new("apt-get").args(arguments).args(packages).env("LC_ALL", "C").output();
    output.map_or_else(|_| String::new(), |output| String::from_utf8_lossy(&output.stdout).into())
}

/// Returns whether this process can and may install packages of the system.
fn may_install() -> bool {
    if std::env::var_os(INSTALL).is_some_and(|value| value == "no") {
        return false;
    }
    let is_root = Command::new("id").arg("-u").output().is_ok_and(|id| id.stdout == b"0\n");
    is_root && succeeds_quietly(&["apt-get", "--version"])
}

/// Installs a package, if necessary with a new package list.
fn install(package: &str) {
    let apt = |arguments: &[&str]| {
        let mut command = Command::new("apt-get");
        command.args(arguments).env("DEBIAN_FRONTEND", "noninteractive");
        command.status().is_ok_and(|status| status.success())
    };
    let install = ["install", "--yes", "--no-install-recommends", package];
    if !apt(&install) && apt(&["update"]) {
        apt(&install);
    }
}

/// Runs a command without output, and returns whether it succeeds.
fn succeeds_quietly(command: &[&str]) -> bool {
    let Some((program, arguments)) = command.split_first() else { return false };
    Command::new(program)
        .args(arguments)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status()
        .is_ok_and(|status| status.success())
}

#[cfg(test)]
mod tests {
    use super::{CARGO, Program, announcement, read_sizes};

    #[test]
    fn the_message_contains_packages_and_sizes() {
        let output = "Reading package lists...\nThe following NEW packages will be installed:\n  coq z3\n\
                      Need to get 131 MB of archives.\n\
                      After this operation, 694 MB of additional disk space will be used.\n\
                      Do you want to continue? [Y/n] N\nAbort.\n";
        let text = announcement(&["z3", "coq"].into(), &read_sizes(output));
        let expected = "== installing missing system packages: coq z3\n   Need to get 131 MB of archives. \
            After this operation, 694 MB of additional disk space will be used.\n   \
            To skip them and the steps that need them, set QUORATE_INSTALL=no.";
        assert_eq!(text, expected);
    }

    #[test]
    fn installed_programs_are_found() {
        assert_eq!(CARGO.ensure(), Ok(()));
    }

    #[test]
    fn missing_programs_and_subcommands_are_reported() {
        const PROBES: [&[&str]; 3] = [
            &["quorate-no-such-program", "--version"],
            // Cargo itself exists.
            &["cargo", "quorate-no-such-subcommand", "--version"],
            &[],
        ];
        for probe in PROBES {
            let program = Program { name: "nothing", probe, package: None, install: "" };
            assert_eq!(program.ensure(), Err("nothing is missing".into()), "{probe:?}");
        }
    }
}
