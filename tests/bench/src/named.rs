//! `cargo xtask models`: checks the named models and writes `models/README.md`.
//!
//! A product, a depth-first and a covering search run, each if the model has a recorded count
//! for it. The last of them gives the memory. For models that are small enough, a
//! breadth-first search with one thread finds the depth, which is the greatest distance of a state
//! from the initial state. All searches must find their recorded counts.

use crate::checker::{COUNT_CHANGED, Checker};
use crate::readme::{Cost, costs, introduction, recorded, render};
use quorate_models::{NAMED, Named};
use std::path::PathBuf;

const NAME: &str = "models/README.md";
const DEPTH_FIRST: [&str; 4] = ["--search", "dfs", "--threads", "2"];
const COVERING: [&str; 4] = ["--search", "covering", "--threads", "2"];
const PRODUCT: [&str; 2] = ["--search", "product"];
const BREADTH_FIRST: [&str; 4] = ["--search", "bfs", "--threads", "1"];
/// The maximum number of distinct states for a breadth-first search.
const MAX_STATES_FOR_DEPTH: u64 = 5_000_000;

/// The exit code after a failed measurement.
const FAILED: u8 = 1;
/// The exit code for an unknown model.
const USAGE_ERROR: u8 = 64;

/// Measures the named models, or all of them. Returns the exit code. The file keeps the known costs
/// of all other models.
pub(crate) fn run(wanted: &[String]) -> u8 {
    let known: Vec<&str> = NAMED.iter().map(|named| named.name).collect();
    if let Some(unknown) = wanted.iter().find(|name| !known.contains(&name.as_str())) {
        eprintln!("model: {unknown:?}; expected one of {}", known.join(", "));
        return USAGE_ERROR;
    }
    match write(wanted) {
        Ok(true) => 0,
        Ok(false) => FAILED,
        Err(error) => {
            eprintln!("{error}");
            FAILED
        }
    }
}

/// Measures models and writes the file. Returns whether all measurements succeeded.
fn write(wanted: &[String]) -> Result<bool, String> {
    let file = readme();
    let text = std::fs::read_to_string(&file)
        .map_err(|error| format!("{NAME}: {error}; the introduction must exist"))?;
    let introduction = introduction(&text)?;
    let mut costs = costs(&text);
    let checker = Checker::build()?;
    let (mut changed, mut others) = (Vec::new(), 0);
    let is_wanted = |named: &&Named| wanted.is_empty() || wanted.iter().any(|n| n == named.name);
    for named in NAMED.iter().filter(is_wanted) {
        match measure(&checker, named) {
            Ok(cost) => drop(costs.insert(named.name.to_owned(), cost)),
            Err(error) => {
                eprintln!("{}: {error}", named.name);
                if error.contains(COUNT_CHANGED) { changed.push(named.name) } else { others += 1 }
            }
        }
    }
    if wanted.is_empty() && others == 0 {
        changed.iter().for_each(|name| println!("{}", how_to_record(name)));
    }
    let text = render(introduction, &costs);
    std::fs::write(&file, text).map_err(|error| format!("{NAME}: {error}"))?;
    println!("{NAME}: written");
    Ok(changed.is_empty() && others == 0)
}

/// Returns the command that records the new counts of a model. It is printed only if all named
/// models hold, because another model may find the bug that changed a count.
fn how_to_record(name: &str) -> String {
    format!(
        "{name}: all named models hold; after you have explained the change, run: \
         quorate check {name} --update-counts, with each --search that counts.txt records for it"
    )
}

fn readme() -> PathBuf {
    PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/../..")).join(NAME)
}

fn measure(checker: &Checker, named: &Named) -> Result<Cost, String> {
    let name = named.name;
    if named.recorded_by_default().is_none() {
        return Err(format!("no recorded count; run: quorate check {name} --update-counts"));
    }
    let check = |search: &[&str]| {
        let arguments: Vec<String> =
            [&[name][..], search].concat().into_iter().map(String::from).collect();
        checker.check(&arguments)
    };
    let memory = |search: &[&str]| -> Result<u64, String> {
        let peak = check(search)?.peak_memory;
        Ok(peak.ok_or("the system does not report the memory of a process")?)
    };
    let all = recorded(named).map(|_| memory(&DEPTH_FIRST)).transpose()?;
    let covering = named.recorded_covering().map(|_| memory(&COVERING)).transpose()?;
    let product = named.recorded_product().map(|_| memory(&PRODUCT)).transpose()?;
    let depth = match recorded(named) {
        Some(..=MAX_STATES_FOR_DEPTH) => check(&BREADTH_FIRST)?.depth,
        _ => None,
    };
    Ok(Cost::new(depth, covering.or(all).or(product)))
}

#[cfg(test)]
mod tests {
    use super::{USAGE_ERROR, readme, run};

    #[test]
    fn unknown_models_are_usage_errors() {
        assert_eq!(run(&["smok".to_owned()]), USAGE_ERROR);
    }

    #[test]
    fn the_readme_is_beside_the_models() {
        let models = readme().with_file_name("checker/named");
        assert!(models.is_dir(), "{}", models.display());
    }
}
