//! The packages of the full server, which `cargo xtask test --without-server` leaves out.

use crate::ci_packages;

/// The names of those that the test command builds.
const PACKAGES: [&str; 11] = [
    "quorate-early-election-model",
    "quorate-forwarding-model",
    "quorate-kv",
    "quorate-peers",
    "quorate-replica",
    "quorate-runtime",
    "quorate-server",
    "quorate-server-support",
    "quorate-simulation",
    "quorate-testkit",
    "quorate-wal",
];

/// Returns the options of cargo that select the other packages of the test command, and the command
/// `quorate` without its feature `servers`.
pub(crate) fn select_others() -> Vec<String> {
    let mut options = ci_packages::select_others();
    options.extend(PACKAGES.map(|package| format!("--exclude={package}")));
    options.push("--no-default-features".to_owned());
    options
}

#[test]
fn the_other_packages_need_neither_the_server_nor_c_code() {
    let mut tree = std::process::Command::new("cargo");
    tree.args(["tree", "--locked", "--prefix=none"]).args(select_others());
    let tree = crate::commands::output(&mut tree).unwrap();
    let needs = |package: &str| tree.lines().any(|line| line.split(' ').next() == Some(package));

    // `audit` takes three items from the runtime. The other two are a dev-dependency of the
    // command, which cannot be optional, and the codec of its client.
    let needed = Vec::from_iter(PACKAGES.into_iter().filter(|package| needs(package)));
    assert_eq!(needed, ["quorate-kv", "quorate-runtime", "quorate-server-support"]);
    assert!(needs("quorate-thin") && !needs("ring") && !needs("mlua"));
}
