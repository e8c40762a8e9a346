//! Each comment that begins with "Duty" has a seeded bug, whose header repeats the duty.

use std::fs;
use std::path::Path;

/// Returns the content of each file in a folder whose name has this beginning and this end.
fn files(folder: &str, beginning: &str, end: &str) -> Vec<String> {
    let entries = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(folder)).unwrap();
    let wanted = entries.map(Result::unwrap).filter(|entry| {
        let name = entry.file_name().into_string().unwrap();
        name.starts_with(beginning) && name.ends_with(end)
    });
    wanted.map(|entry| fs::read_to_string(entry.path()).unwrap()).collect()
}

#[test]
fn each_duty_has_a_seeded_bug() {
    let sources = files(".", "", ".rs").concat();
    let patches = files("../../models/mutants", "thin_", ".patch").concat();

    let first_clause = |text: &'_ str| text.split([',', '.', '\n']).next().unwrap().to_owned();
    let duties: Vec<String> = sources.split("Duty: ").skip(1).map(first_clause).collect();
    let has_no_bug = |duty: &&String| !patches.contains(&format!("# breaks: {duty}"));
    assert_eq!(Vec::from_iter(duties.iter().filter(has_no_bug)), Vec::<&String>::new());
}
