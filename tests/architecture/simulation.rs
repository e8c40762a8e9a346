//! The separation of the checks from the world, in the simulation of whole servers.

use crate::source::{File, find_word, line_of, without_test_modules};

/// The start of the paths of the module `checks`.
const CHECKS: &str = "models/server/simulation/checks";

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

/// Finds checks that act.
pub(crate) fn check(files: &[File]) -> Vec<String> {
    let mut complaints = Vec::new();
    for file in files.iter().filter(|file| file.path.starts_with(CHECKS)) {
        let code = without_test_modules(&file.code);
        for at in ACTIONS.iter().flat_map(|action| find_word(&code, action)) {
            let location = format!("{}:{}", file.path, line_of(&file.code, at));
            complaints.push(format!("{location}: a check only reads; act in faults or workload"));
        }
    }
    complaints
}

#[test]
fn checks_that_act_are_found() {
    for (name, text, expected) in [
        ("checks/a", "use crate::world::World; fn f(world: &World) {}", 0),
        ("checks/a", "fn f(world: &mut World) { world.random.bool(); }", 2),
        ("world/a", "fn f(world: &mut World) {}", 0),
    ] {
        let files = [File::new(&format!("models/server/simulation/{name}.rs"), text)];
        assert_eq!(check(&files).len(), expected, "{name}: {text}");
    }
}
