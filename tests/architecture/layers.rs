//! The direction of imports between the modules of a crate.

use crate::cycles::imports;
use crate::source::{File, line_of};

/// A folder whose modules import in one direction.
struct Layers {
    folder: &'static str,
    /// Each of these modules may import those before it.
    order: &'static [&'static str],
    /// The imports that are forbidden in spite of the order, each from a module to another.
    forbidden: &'static [(&'static str, &'static str)],
    /// Whether every file must belong to one of the modules.
    is_complete: bool,
    /// Whether unit tests may import any module.
    exempts_tests: bool,
    /// What to do instead of a forbidden import.
    remedy: &'static str,
}

const TABLE: [Layers; 6] = [
    Layers {
        folder: "src/cli/",
        order: &["shell", "input", "report", "verify", "operate", "mod"],
        forbidden: &[],
        is_complete: true,
        exempts_tests: false,
        remedy: "move the item to a lower folder, or pass it in from src/cli/mod.rs",
    },
    Layers {
        folder: "src/cli/verify/",
        // Each module is a subcommand. `check` runs `inductive`, and `ci` runs the checks of several others.
        order: &[
            "inductive",
            "check",
            "simulate",
            "simulate_servers",
            "gate",
            "ci",
            "list",
            "show",
            "replay",
            "audit",
            "history",
            "prove",
            "coverage",
            "explore",
            "mod",
        ],
        forbidden: &[],
        is_complete: true,
        exempts_tests: false,
        remedy: "move what subcommands share to src/cli/report or src/cli/input",
    },
    Layers {
        folder: "src/replica/runtime/",
        order: &[
            "sync",
            "interface",
            "policy",
            "budget",
            "snapshots",
            "membership",
            "status",
            "requests",
            "threads",
            "driver",
            "client",
            "server",
            "simulation",
            "memory",
            "lib",
        ],
        // A policy has no threads and no locks.
        forbidden: &[("policy", "sync")],
        is_complete: true,
        exempts_tests: true,
        remedy: "pass the value in",
    },
    Layers {
        folder: "src/server/kv/",
        order: &["resp", "log", "store", "parsed", "connection", "commands", "scripts", "lib"],
        forbidden: &[],
        is_complete: true,
        exempts_tests: true,
        remedy: "move the item to the earlier module, or its user to the later one",
    },
    Layers {
        folder: "src/replica/peers/",
        order: &[
            "replicated",
            "encoding",
            "weight",
            "sessions",
            "net",
            "certificates",
            "clocks",
            "handshake",
            "rewrite",
            "message",
            "mesh",
            "forwarding",
            "testing",
            "lib",
        ],
        forbidden: &[],
        is_complete: true,
        exempts_tests: true,
        remedy: "move the item to the lower of the two modules",
    },
    Layers {
        folder: "models/server/simulation/",
        order: &["plan", "world", "faults", "workload", "checks", "run"],
        forbidden: &[],
        is_complete: false,
        exempts_tests: true,
        remedy: "call both from run",
    },
];

impl Layers {
    /// Returns the outermost module of a file, if the file is in this folder.
    fn module<'a>(&self, file: &'a File) -> Option<&'a str> {
        file.path.strip_prefix(self.folder)?.split(['/', '.']).next()
    }

    fn rank(&self, module: &str) -> Option<usize> {
        self.order.iter().position(|name| *name == module)
    }

    /// Returns whether a file of this folder belongs to none of the modules, although it must.
    fn is_stray(&self, file: &File) -> bool {
        let Some(module) = self.module(file) else { return false };
        let is_exempt = self.exempts_tests && module == "tests";
        self.is_complete && !is_exempt && self.rank(module).is_none()
    }

    fn forbids(&self, from: &File, to: &File) -> bool {
        if self.exempts_tests && from.is_test() {
            return false;
        }
        let Some((from, to)) = self.module(from).zip(self.module(to)) else { return false };
        let points_up = self.rank(from).zip(self.rank(to)).is_some_and(|(from, to)| from < to);
        points_up || self.forbidden.contains(&(from, to))
    }
}

/// Finds files outside the layers, and imports in the wrong direction.
pub(crate) fn check(files: &[File]) -> Vec<String> {
    let imports = imports(files);
    let mut complaints = Vec::new();
    for layers in &TABLE {
        for file in files.iter().filter(|file| layers.is_stray(file)) {
            let modules = layers.order.join(", ");
            complaints.push(format!("{}:1: move it into one of {modules}", file.path));
        }

        for (from, at, to) in &imports {
            if layers.forbids(from, to) {
                let location = format!("{}:{}", from.path, line_of(&from.code, *at));
                let remedy = layers.remedy;
                complaints.push(format!("{location}: must not import {}; {remedy}", to.path));
            }
        }
    }
    complaints
}

#[test]
fn stray_files_and_imports_in_the_wrong_direction_are_found() {
    let roots = [
        "src/main",
        "src/cli/mod",
        "src/cli/shell/mod",
        "src/cli/report/mod",
        "src/cli/verify/mod",
        "src/cli/verify/check/mod",
        "src/cli/verify/explore/mod",
        "src/cli/operate/mod",
        "src/replica/runtime/lib",
        "src/replica/runtime/sync",
        "src/replica/runtime/policy",
        "src/replica/runtime/driver",
        "models/server/simulation/lib",
        "models/server/simulation/world",
        "models/server/simulation/checks",
    ];
    for (name, text, expected) in [
        ("src/cli/operate/a", "use crate::cli::{shell::A, verify::B};", 0),
        ("src/cli/verify/list", "use crate::cli::{shell::A, operate::B};", 1),
        ("src/cli/verify/list", "fn f() { super::super::operate::g() }", 1),
        ("src/cli/shell/a", "use crate::cli::{verify::A, operate::B};", 2),
        ("src/cli/shell/tests", "use crate::cli::verify::A;", 1),
        ("src/cli/report/a", "use crate::cli::{shell::A, verify::B};", 1),
        ("src/cli/verify/check/a", "use crate::cli::report::A;", 0),
        ("src/cli/verify/check/a", "use crate::cli::verify::explore::A;", 1),
        ("src/cli/verify/a", "", 1),
        ("src/cli/a", "", 1),
        ("src/replica/runtime/driver/a", "use crate::{policy::A, sync::B};", 0),
        ("src/replica/runtime/policy/a", "use crate::driver::A;", 1),
        ("src/replica/runtime/policy/a", "use crate::sync::A;", 1),
        ("src/replica/runtime/policy/tests", "use crate::driver::A;", 0),
        ("src/replica/runtime/tests/a", "", 0),
        ("src/replica/runtime/a", "", 1),
        ("models/server/simulation/checks/a", "use crate::world::World;", 0),
        ("models/server/simulation/world/a", "use crate::checks::Checks;", 1),
        ("models/server/simulation/a", "", 0),
    ] {
        let mut files = Vec::from(roots.map(|root| File::new(&format!("{root}.rs"), "")));
        files.push(File::new(&format!("{name}.rs"), text));
        assert_eq!(check(&files).len(), expected, "{name}: {text}");
    }
}
