//! The order in which mutations run. It changes only how much cargo compiles between them.
//!
//! A build compiles every crate that depends on a file that was written since that build last ran.
//! So after a mutation of the core, each of the other builds compiles nearly everything again.

use super::harness;
use super::patch::Patch;

/// Makes neighbours of the patches that share a build, and among them of those that edit one crate.
pub(super) fn by_build<'a>(patches: &[&'a Patch]) -> Vec<&'a Patch> {
    let mut ordered = patches.to_vec();
    ordered.sort_by_key(|patch| (build_of(&patch.check), &patch.first_file));
    ordered
}

/// Returns the words of a check that determine its build: a subcommand, or a test program.
fn build_of(check: &[String]) -> &[String] {
    match harness::tests_of(check) {
        Some((_, tests)) => &check[..check.len() - tests.len()],
        None => &check[..1],
    }
}

#[test]
fn patches_with_one_build_and_one_crate_are_neighbours() {
    let patches = [
        ("a", "test wal one", "src/replica/wal/log.rs"),
        ("b", "simulate-servers --servers 3", "src/server/clients.rs"),
        ("c", "test peers one", "src/replica/wal/log.rs"),
        ("d", "simulate-servers --servers 5", "src/core/log.rs"),
        ("e", "test wal two", "src/core/log.rs"),
        ("f", "simulate-servers", "src/server/memory.rs"),
    ];
    let patches = patches.map(|(name, check, file)| {
        let text = format!(
            "# name: {name}\n# breaks: a rule [Ongaro14]\n# seen in: nowhere\n\
             # check: {check}\n# killed by: one\n--- a/{file}\n"
        );
        super::patch::parse(name.as_ref(), &text).unwrap()
    });

    let ordered = by_build(&patches.each_ref());
    let names = Vec::from_iter(ordered.iter().map(|patch| patch.name.as_str()));
    assert_eq!(names, ["d", "b", "f", "c", "e", "a"]);
}
