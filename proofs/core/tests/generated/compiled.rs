//! Compiles a batch of programs with rustc, and runs it.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

/// The number of inputs of each program.
pub(super) const CASES: usize = 3;

/// The source of programs by their seeds. Each is one line, and has the function `f{seed}`.
pub(super) type Batch = BTreeMap<usize, String>;

/// Returns a crate that begins with the programs.
pub(super) fn text(batch: &Batch, items: &str) -> String {
    batch.values().flat_map(|line| [line, "\n"]).chain([items]).collect()
}

/// Returns the seed of the program whose line begins an error message.
pub(super) fn blamed(batch: &Batch, error: &str) -> Option<usize> {
    let line: usize = error.strip_prefix("lib.rs:")?.split(':').next()?.parse().ok()?;
    batch.keys().nth(line - 1).copied()
}

/// Removes the programs that rustc rejects, mostly for their borrows. Returns `CASES` lines for
/// each other one, in the form `input => output` or `input => panic`.
pub(super) fn run(folder: &Path, batch: &mut Batch, items: &str, inputs: &str) -> String {
    loop {
        let list: String = batch.keys().map(|seed| format!("({seed}, f{seed}), ")).collect();
        let main = format!(
            r#"{items} fn main() {{
                std::panic::set_hook(Box::new(|_| ()));
                let programs: &[(usize, fn(&mut Sample) -> Option<u64>)] = &[{list}];
                let inputs = [{inputs}];
                for (seed, f) in programs {{
                    for k in 0..{CASES} {{
                        let mut s = inputs[(seed + k) % inputs.len()].clone();
                        print!("{{s:?}} => ");
                        let run = move || format!("{{:?}}", Output(f(&mut s), s));
                        println!("{{}}", std::panic::catch_unwind(run).unwrap_or("panic".into()));
                    }}
                }}
            }}"#
        );
        std::fs::write(folder.join("lib.rs"), text(batch, &main)).unwrap();
        let mut rustc = Command::new(std::env::var_os("RUSTC").unwrap_or("rustc".into()));
        rustc.args(["lib.rs", "--edition=2024", "--cap-lints=allow", "--error-format=short"]);
        rustc.args(["-Cdebug-assertions=off", "-Ccodegen-units=1", "-Cstrip=symbols"]);
        let output = rustc.current_dir(folder).output().expect("rustc is on the PATH");
        if output.status.success() {
            let output = Command::new(folder.join("lib")).output().unwrap();
            assert!(output.status.success(), "the programs in {} crash", folder.display());
            return String::from_utf8(output.stdout).unwrap();
        }
        let errors = String::from_utf8_lossy(&output.stderr);
        let rejected: Vec<usize> = errors.lines().filter_map(|line| blamed(batch, line)).collect();
        assert!(!rejected.is_empty(), "in {}:\n{errors}", folder.display());
        batch.retain(|seed, _| !rejected.contains(seed));
    }
}
