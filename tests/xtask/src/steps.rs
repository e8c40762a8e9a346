//! The steps of `cargo xtask test`.

use crate::commands::{BUILD, LOOM, Line, QUORATE, line};
use crate::programs::{
    CARGO, CLIPPY, COQ, CURL, CVC5, GIT, IOREDIS, IP, MOUNT, NODE, OPENSSL, REDIS, REDIS_PY,
    REDIS_TOOLS, RUSTFMT, Z3,
};
use crate::step::{Step, Work};
use crate::tally::Tally;
use crate::{USAGE_ERROR, explorer, programs, proofs};

const LINT: &[&str] = &[
    "cargo",
    "clippy",
    "--workspace",
    "--all-targets",
    "--all-features",
    "--locked",
    "--",
    "-D",
    "warnings",
];

/// The fuzzer is another workspace.
const FUZZ_FORMAT: Line =
    line(&["cargo", "fmt", "--manifest-path", "tests/fuzz/Cargo.toml", "--check"]);

/// Runs the threads of the search in every order.
const SEARCH_LOOM: Line = Line {
    words: &["cargo", "test", "--locked", "--package", "quorate-search", "--lib"],
    environment: LOOM.environment,
};

/// Runs the test of a full disk on a file system of one megabyte.
const SMALL_DISK: &[&str] = &[
    "unshare",
    "--user",
    "--map-root-user",
    "--mount",
    "sh",
    "-c",
    "disk=$(mktemp -d) && mount -t tmpfs -o size=1m none \"$disk\" || exit 1
     QUORATE_SMALL_DISK=$disk cargo test --workspace --locked --test wal small_disk -- --ignored
     result=$?; umount \"$disk\"; rmdir \"$disk\"; exit $result",
];

/// Runs one of three servers on a file system of four megabytes until the disk is full.
const FULL_DISK: &[&str] = &[
    "unshare",
    "--user",
    "--map-root-user",
    "--mount",
    "sh",
    "-c",
    "disk=$(mktemp -d) && mount -t tmpfs -o size=4m none \"$disk\" || exit 1
     QUORATE_SMALL_DISK=$disk cargo test --workspace --locked --test cluster full_disk -- --ignored
     result=$?; umount \"$disk\"; rmdir \"$disk\"; exit $result",
];

/// Runs the commands of the guide on three machines, in a network of its own.
const MACHINES: &[&str] = &[
    "unshare",
    "--user",
    "--map-root-user",
    "--mount",
    "--net",
    "sh",
    "-c",
    "mount -t tmpfs none /run && \
     cargo test --workspace --locked --offline --test cluster machines -- --ignored",
];

/// Runs the targets of the fuzzer with their seeds and random changes of them.
const SEEDS: Line = Line {
    words: &["cargo", "test", "--manifest-path", "tests/fuzz/Cargo.toml", "--locked"],
    environment: &[("CARGO_TARGET_DIR", "target/fuzz")],
};

/// Compares the store with a Redis server.
const REDIS_TEST: &[&str] =
    &["cargo", "test", "--workspace", "--locked", "--test", "redis", "--", "--ignored"];

/// Runs redis-cli and redis-benchmark as clients of a cluster.
const REDIS_TOOLS_TEST: &[&str] = &[
    "cargo",
    "test",
    "--workspace",
    "--locked",
    "--test",
    "cluster",
    "--",
    "--ignored",
    "redis_programs::redis_cli",
    "redis_programs::redis_benchmark",
];

/// Runs a Python script as a client of a cluster.
const REDIS_PY_TEST: Line = Line {
    words: &[
        "cargo",
        "test",
        "--workspace",
        "--locked",
        "--test",
        "cluster",
        "redis_programs::redis_py",
        "--",
        "--ignored",
    ],
    environment: &[("QUORATE_REDIS_PY", "target/redis-py/bin/python")],
};

/// Runs a JavaScript program as a client of a cluster.
const IOREDIS_TEST: Line = Line {
    words: &[
        "cargo",
        "test",
        "--workspace",
        "--locked",
        "--test",
        "cluster",
        "redis_programs::ioredis",
        "--",
        "--ignored",
    ],
    environment: &[("QUORATE_IOREDIS", "target/ioredis/node_modules")],
};

/// Runs checks in several processes, which need a feature of the command.
const PROCESSES: &[&str] = &[
    "cargo",
    "test",
    "--workspace",
    "--locked",
    "--features=distributed",
    "--test=command_line",
    "processes::",
];

/// Runs whole servers with these seeds. Longer runs have a command of their own.
const SERVERS: &[&str] = &[QUORATE, "simulate-servers", "--seeds", "500"];

/// All steps. The fastest are first.
const STEPS: &[Step] = &[
    Step {
        name: "format",
        needs: &[CARGO, RUSTFMT],
        work: Work::Lines(&[line(&["cargo", "fmt", "--all", "--check"]), FUZZ_FORMAT]),
    },
    Step { name: "lint", needs: &[CARGO, CLIPPY], work: Work::Lines(&[line(LINT)]) },
    Step {
        name: "docs",
        needs: &[CARGO],
        work: Work::Lines(&[Line {
            words: &["cargo", "doc", "--workspace", "--no-deps", "--locked"],
            environment: &[("RUSTDOCFLAGS", "-D warnings")],
        }]),
    },
    Step {
        name: "tests",
        needs: &[CARGO],
        work: Work::Lines(&[line(&["cargo", "test", "--workspace", "--locked", "--no-fail-fast"])]),
    },
    Step { name: "seeds", needs: &[CARGO], work: Work::Lines(&[SEEDS]) },
    Step { name: "loom", needs: &[CARGO], work: Work::Lines(&[LOOM, SEARCH_LOOM]) },
    Step {
        name: "small-disk",
        needs: &[CARGO, MOUNT],
        work: Work::Lines(&[line(SMALL_DISK), line(FULL_DISK)]),
    },
    Step {
        name: "machines",
        needs: &[CARGO, MOUNT, IP, REDIS_TOOLS, CURL, OPENSSL],
        work: Work::Lines(&[line(MACHINES)]),
    },
    Step { name: "redis", needs: &[CARGO, REDIS], work: Work::Lines(&[line(REDIS_TEST)]) },
    Step {
        name: "redis-tools",
        needs: &[CARGO, REDIS_TOOLS],
        work: Work::Lines(&[line(REDIS_TOOLS_TEST)]),
    },
    Step { name: "redis-py", needs: &[CARGO, REDIS_PY], work: Work::Lines(&[REDIS_PY_TEST]) },
    Step { name: "ioredis", needs: &[CARGO, NODE, IOREDIS], work: Work::Lines(&[IOREDIS_TEST]) },
    explorer::BROWSER,
    explorer::STANDALONE,
    Step { name: "proofs", needs: &[CARGO, Z3, CVC5], work: Work::Lines(proofs::LINES) },
    Step { name: "coq", needs: &[COQ], work: Work::Coq },
    Step {
        name: "models",
        needs: &[CARGO],
        work: Work::Models(&[
            &["smoke"],
            &["small"],
            &["small", "--plain"],
            &["single"],
            &["pair"],
            &["elections"],
            &["elections-4"],
            &["pre-vote"],
            &["change", "--reads", "1"],
            &["replace", "--elections", "1", "--refinement", "yes"],
            &["pipeline"],
            &["async-disk"],
            &["reads"],
            &["waiting-reads"],
            &["outcomes"],
            &["refinement"],
            &["figure-8"],
            &["five"],
            &["standard"],
            &["unbounded"],
        ]),
    },
    Step { name: "servers", needs: &[CARGO], work: Work::Lines(&[BUILD, line(SERVERS)]) },
    Step { name: "processes", needs: &[CARGO], work: Work::Lines(&[line(PROCESSES)]) },
    Step { name: "mutations", needs: &[CARGO, GIT], work: Work::Mutations },
];

/// Returns the names of all steps.
pub(crate) fn names() -> Vec<&'static str> {
    STEPS.iter().map(|step| step.name).collect()
}

/// Runs the named steps, or all of them, and prints a summary. Returns the exit code: 1 if a step
/// failed, 3 if a step could not run, and 64 for an unknown step.
pub(crate) fn run(wanted: &[String]) -> u8 {
    if let Some(unknown) = wanted.iter().find(|name| !names().contains(&name.as_str())) {
        eprintln!("step: {unknown:?}; expected one of {}", names().join(", "));
        return USAGE_ERROR;
    }
    let is_wanted = |step: &&Step| wanted.is_empty() || wanted.iter().any(|n| n == step.name);
    programs::announce(STEPS.iter().filter(is_wanted).flat_map(|step| step.needs));
    let mut tally = Tally::default();
    for step in STEPS.iter().filter(is_wanted) {
        tally.add(step.run());
    }
    println!("{}", tally.summary());
    tally.exit_code()
}

#[cfg(test)]
mod tests {
    use super::{STEPS, names};

    #[test]
    fn steps_have_unique_names_and_need_programs() {
        let mut sorted = names();
        sorted.sort_unstable();
        sorted.dedup();
        assert_eq!(sorted.len(), STEPS.len());
        assert!(STEPS.iter().all(|step| !step.needs.is_empty()));
    }
}
