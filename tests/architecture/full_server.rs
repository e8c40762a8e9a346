//! Checks that the reference and the checker stand without the full server, also in their tests.
//!
//! A crate's folder says where it belongs, so a new crate needs no entry here.

use crate::manifest::Manifest;

/// The folders with the crates of the full server.
const FOLDERS: [&str; 5] =
    ["src/replica/", "src/server/", "models/server/", "models/testkit/", "tests/server/"];

/// The packages that serve both: the command, the benchmarks and the fuzzer.
const FOR_BOTH: [&str; 3] = ["quorate", "quorate-bench", "quorate-fuzz"];

/// The only other dependency on the server. `audit` takes `Recorder`, `VoteRequests` and
/// `is_sign_of_life` from the runtime, and these are too small for a crate of their own.
const EXCEPTION: (&str, &str) = ("quorate-audit", "quorate-runtime");

/// Finds the dependencies that lead from another crate to the server, or to a package for both.
pub(crate) fn check(manifests: &[Manifest]) -> Vec<String> {
    let (with_server, others): (Vec<&Manifest>, Vec<&Manifest>) =
        manifests.iter().partition(|manifest| may_use_server(manifest));

    let mut complaints = Vec::new();
    for manifest in others {
        let package = manifest.package().unwrap_or_default();
        for dependency in manifest.dependencies() {
            let name = dependency.name;
            let leads_to_server = with_server.iter().any(|used| used.package() == Some(name));
            if leads_to_server && (package, name) != EXCEPTION {
                complaints.push(format!(
                    "{}:{}: {name} belongs to the full server; move the code that needs it there",
                    manifest.path, dependency.line
                ));
            }
        }
    }
    complaints
}

fn may_use_server(manifest: &Manifest) -> bool {
    FOLDERS.iter().any(|folder| manifest.path.starts_with(folder))
        || manifest.package().is_some_and(|package| FOR_BOTH.contains(&package))
}

#[test]
fn dependencies_on_the_server_are_found() {
    let manifest = |folder: &str, package: &str, rest: &str| {
        let text = format!("[package]\nname = \"{package}\"\n{rest}");
        Manifest::parse(&format!("{folder}/Cargo.toml"), &text)
    };
    for (folder, package, rest, expected) in [
        ("src/thin", "quorate-thin", "[dependencies]\nquorate-wal = \"1\"", 1),
        ("src/thin", "quorate-thin", "[dev-dependencies]\nquorate-wal = \"1\"", 1),
        ("src/thin", "quorate-thin", "[target.'cfg(unix)'.dev-dependencies]\nquorate = \"1\"", 1),
        ("src/thin", "quorate-thin", "[dependencies]\nquorate-runtime = \"1\"", 1),
        ("models/audit", "quorate-audit", "[dependencies]\nquorate-runtime = \"1\"", 0),
        ("models/audit", "quorate-audit", "[dependencies]\nquorate-wal = \"1\"", 1),
        ("models/testkit", "quorate-testkit", "[dependencies]\nquorate-wal = \"1\"", 0),
    ] {
        let manifests = [
            manifest(".", "quorate", "[dependencies]\nquorate-wal = \"1\""),
            manifest("src/replica/wal", "quorate-wal", ""),
            manifest("src/replica/runtime", "quorate-runtime", ""),
            manifest(folder, package, rest),
        ];
        assert_eq!(check(&manifests).len(), expected, "{package}: {rest}");
    }
}
