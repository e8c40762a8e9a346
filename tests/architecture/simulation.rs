//! The separation of the checks from the world, in the simulation of whole servers.

use crate::cycles::imports;
use crate::source::{File, find_word, line_of, without_test_modules};

const FOLDER: &str = "models/server_simulation/";

/// Each of these modules may import those before it.
const LAYERS: [&str; 6] = ["plan", "world", "faults", "workload", "checks", "run"];

/// Code with which a check could change a run.
const ACTIONS: [&str; 7] = [
    "mut World",
    "impl World",
    "mut Workload",
    "mut Machine",
    "mut Client",
    "mut Recorder",
    "random",
];

/// Returns the outermost module of a file of the simulation.
fn module(file: &File) -> Option<&str> {
    file.path.strip_prefix(FOLDER)?.split(['/', '.']).next()
}

/// Finds imports in the wrong direction, and checks that act.
pub(crate) fn check(files: &[File]) -> Vec<String> {
    let layer = |file: &File| LAYERS.iter().position(|name| module(file) == Some(name));
    let place = |file: &File, at| format!("{}:{}", file.path, line_of(&file.code, at));
    let mut complaints = Vec::new();

    for (from, at, to) in imports(files) {
        if !from.is_test() && layer(from).is_some() && layer(from) < layer(to) {
            let place = place(from, at);
            complaints.push(format!("{place}: must not import {}; call both from run", to.path));
        }
    }

    for file in files.iter().filter(|file| module(file) == Some("checks")) {
        let code = without_test_modules(&file.code);
        for at in ACTIONS.iter().flat_map(|action| find_word(&code, action)) {
            let place = place(file, at);
            complaints.push(format!("{place}: a check only reads; act in faults or workload"));
        }
    }
    complaints
}

#[test]
fn checks_that_act_and_worlds_that_judge_are_found() {
    for (name, text, expected) in [
        ("checks/a", "use crate::world::World; fn f(world: &World) {}", 0),
        ("checks/a", "fn f(world: &mut World) { world.random.bool(); }", 2),
        ("world/a", "use crate::checks::Checks;", 1),
    ] {
        let file = |name: &str, text: &str| File::new(&format!("{FOLDER}{name}.rs"), text);
        let files = [file("lib", ""), file("world", ""), file("checks", ""), file(name, text)];
        assert_eq!(check(&files).len(), expected, "{name}: {text}");
    }
}
