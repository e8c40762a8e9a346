//! Runs the proof on each mutation of the core. It must fail at a goal, unless a list says why not.

use crate::edits::EDITS;
use crate::parallel::in_parallel;
use crate::read;
use quorate_core_proof::executor::{Program, Step};
use quorate_core_proof::proof::{Options, Outcome, prove};
use quorate_core_proof::scope;
use std::collections::BTreeMap;
use std::path::Path;
use std::process::Command;

const PATCHES: &str = "models/mutants";
const LIST: &str = "proofs/core/mutations.txt";

/// A changed core, and what the proof must say about it.
struct Mutation {
    name: String,
    /// The texts of the files of the core.
    files: BTreeMap<String, String>,
    /// Why the proof holds. Without a reason, it must fail.
    reason: Option<String>,
    /// The step to try first.
    hint: String,
}

/// Returns the texts of the files of a folder that have this extension, by their names.
fn read_all(folder: &Path, extension: &str) -> Result<BTreeMap<String, String>, String> {
    let entries =
        std::fs::read_dir(folder).map_err(|error| format!("{}: {error}", folder.display()))?;
    let names = entries.flatten().filter_map(|entry| entry.file_name().into_string().ok());
    names
        .filter(|name| name.ends_with(extension))
        .map(|name| Ok((name.clone(), read(&folder.join(name))?)))
        .collect()
}

/// Returns the files of the core after a patch.
fn patched(
    files: &BTreeMap<String, String>,
    patch: &Path,
) -> Result<BTreeMap<String, String>, String> {
    let root = std::env::temp_dir().join(format!("quorate-core-proof-{}", std::process::id()));
    let core = root.join("src/core");
    let apply = || {
        std::fs::create_dir_all(&core)?;
        let mut own = files.iter().filter(|(name, _)| !Program::is_outside(name));
        own.try_for_each(|(name, text)| std::fs::write(core.join(name), text))?;
        let mut git = Command::new("git");
        git.args(["apply", "--include=src/core/*"]).arg(std::path::absolute(patch)?);
        git.current_dir(&root).env("GIT_CEILING_DIRECTORIES", std::env::temp_dir()).status()
    };
    let result = match apply() {
        Ok(status) if status.success() => read_all(&core, ".rs")
            .map(|new| files.clone().into_iter().chain(new).collect::<BTreeMap<_, _>>())
            .and_then(|new| if new == *files { Err("it changes nothing".into()) } else { Ok(new) }),
        Ok(_) => Err("it does not apply".into()),
        Err(error) => Err(error.to_string()),
    };
    _ = std::fs::remove_dir_all(&root);
    result.map_err(|why| format!("{}: {why}", patch.display()))
}

fn mutations(files: &BTreeMap<String, String>) -> Result<Vec<Mutation>, String> {
    let list = read(Path::new(LIST))?;
    let (mut heading, mut listed, mut all) = ("", BTreeMap::new(), Vec::new());
    for line in list.lines().filter(|line| !line.starts_with('#')) {
        match line.strip_prefix("  ") {
            Some(names) => listed.extend(names.split_whitespace().map(|name| (name, heading))),
            None => heading = line,
        }
    }
    for (file, text) in read_all(Path::new(PATCHES), ".patch")?
        .iter()
        .filter(|(_, text)| text.contains("\n+++ b/src/core/"))
    {
        let name = file.trim_end_matches(".patch");
        let heading = listed.remove(name).unwrap_or_default();
        let reason = text
            .contains("\n# equivalent:")
            .then_some("it is equivalent")
            .or(heading.strip_prefix("proved, because "));
        let (files, hint) = (
            patched(files, &Path::new(PATCHES).join(file))?,
            heading.trim_start_matches("fails in ").into(),
        );
        all.push(Mutation { name: name.into(), files, reason: reason.map(String::from), hint });
    }
    if let Some(name) = listed.keys().next() {
        return Err(format!("{LIST}: {name} is no mutation of the core"));
    }
    for [name, step, file, old, new, items] in EDITS {
        let mut files = files.clone();
        let text = files.get_mut(*file).filter(|text| text.matches(old).count() == 1);
        let text = text.ok_or(format!("the edit {name} does not apply to {file}"))?;
        *text = text.replace(old, &new.replace("$0", old)) + items;
        all.push(Mutation { name: (*name).into(), files, reason: None, hint: (*step).into() });
    }
    Ok(all)
}

/// Returns the meaning of each function of the core, and of all types under the name "".
fn meanings(program: &Program) -> BTreeMap<&'static str, String> {
    let without_lines = |text: String| {
        text.split("line: ")
            .map(|part| part.trim_start_matches(|x: char| x.is_ascii_digit()))
            .collect()
    };
    let types = format!(
        "{:?}",
        (
            program.shapes.iter().collect::<BTreeMap<_, _>>(),
            program.aliases.iter().collect::<BTreeMap<_, _>>()
        )
    );
    let functions = program.core.values().map(|function| (function.name, format!("{function:?}")));
    functions.chain([("", types)]).map(|(name, text)| (name, without_lines(text))).collect()
}

/// Runs the steps that execute a changed function, the smallest first. The others are as before.
fn judge(
    mutation: &Mutation,
    original: &Program,
    outcomes: &[Outcome],
    harness: &[(String, String)],
    options: &Options,
) -> Result<String, String> {
    let file = |name: &str| mutation.files.get(name).cloned().ok_or(format!("{name} is missing"));
    let program = Program::parse(&file, harness)?;
    scope::check(program, &file)?;
    let (old, new) = (meanings(original), meanings(program));
    let is_changed = |name: &&str| old.get(name) != new.get(name);
    let before = |step: &Step| {
        original.steps.iter().position(|old| old.name == step.name).map(|k| &outcomes[k])
    };
    let mut steps: Vec<&Step> = program.steps.iter().collect();
    steps.retain(|step| {
        is_changed(&"")
            || before(step).is_none_or(|outcome| outcome.executed.iter().any(is_changed))
    });
    steps.sort_by_key(|step| {
        (step.name != mutation.hint, before(step).map(|outcome| outcome.goals))
    });
    for step in &steps {
        let outcome = prove(program, step, options);
        if let Some(status) = outcome.crash {
            return Err(format!("{} has no verdict, because z3 crashed ({status})", step.name));
        }
        match (outcome.failures.first(), &outcome.refusal, &mutation.reason) {
            (Some(failure), _, None) => {
                return Ok(format!("fails in {}: {}", step.name, failure.summary));
            }
            (Some(failure), ..) => {
                return Err(format!("it should be proved, but\n{}", failure.report));
            }
            (None, Some(why), _) => return Err(format!("{} is refused: {why}", step.name)),
            (None, None, _) => {}
        }
    }
    let reason = mutation
        .reason
        .as_ref()
        .ok_or(format!("it is proved. If that is right, give the reason in {LIST}"))?;
    Ok(format!("proved ({} steps ran), because {reason}", steps.len()))
}

/// Tries the mutations with these names, or all. Returns whether each has its expected result.
/// `outcomes` are those of the steps of the unchanged core.
pub(crate) fn run(
    source: &dyn Fn(&str) -> Result<String, String>,
    harness: &[(String, String)],
    names: &[String],
    original: &Program,
    outcomes: &[Outcome],
    options: &Options,
) -> Result<bool, String> {
    let files = original.files.iter().map(|file| Ok((file.to_string(), source(file)?)));
    let mut all = mutations(&files.collect::<Result<_, String>>()?)?;
    if let Some(name) = names.iter().find(|name| all.iter().all(|mutation| mutation.name != **name))
    {
        return Err(format!("{name:?} is no mutation of the core in {PATCHES}, and no edit"));
    }
    all.retain(|mutation| names.is_empty() || names.contains(&mutation.name));
    let results = in_parallel(&all, options.threads, &|mutation| {
        let result = judge(mutation, original, outcomes, harness, options);
        println!(
            "{}: {}",
            mutation.name,
            result.clone().unwrap_or_else(|why| format!("WRONG: {why}"))
        );
        (result.is_ok(), true)
    });
    let (wrong, proved) = (
        results.iter().filter(|is_right| !**is_right).count(),
        all.iter().filter(|x| x.reason.is_some()).count(),
    );
    match wrong {
        0 => println!(
            "{} mutations fail at a goal, and {proved} are proved for a stated reason.",
            all.len() - proved
        ),
        _ => {
            println!("FAILED: {wrong} of {} mutations do not have the expected result.", all.len())
        }
    }
    Ok(wrong == 0)
}
