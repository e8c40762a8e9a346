//! `cargo xtask reproduce`: measures published results again, and compares them.
//!
//! The documents list the results and their tolerances. The command of a result prints its rows as
//! they stand in the document, so one comparison fits all of them. Measured rows are kept until the
//! code changes, and an interrupted run continues after them.

mod document;
mod job;
mod record;
mod results;

use crate::tally::Tally;
use crate::version::{CODE, version};
use crate::{USAGE_ERROR, workspace_root};
use job::{Job, in_words};
use results::{Published, RESULTS};

pub(crate) use document::prints_rows;

/// The option that forgets the measured rows.
const AGAIN: &str = "--again";
/// The option that writes measured rows into the documents.
const UPDATE: &str = "--update";

/// Lists all results, or measures the named ones. Returns the exit code: 1 if a number has left its
/// tolerance, 3 if a program is missing, and 64 for an unknown name or option.
pub(crate) fn run(arguments: &[String]) -> u8 {
    let (options, names): (Vec<&str>, Vec<&str>) =
        arguments.iter().map(String::as_str).partition(|word| word.starts_with('-'));
    let version = version("reproduce", &workspace_root(), CODE);
    let known = version.as_deref().unwrap_or_default();
    let folder = workspace_root().join("target").join("reproduce");
    let jobs = RESULTS.iter().map(|result| Job::read(result, &folder, known));
    let mut jobs: Vec<Job> = match jobs.collect() {
        Ok(jobs) => jobs,
        Err(why) => {
            eprintln!("{why}");
            return 1;
        }
    };
    if let Err(why) = check_arguments(&options, &names, &jobs) {
        eprintln!("{why}");
        return USAGE_ERROR;
    }
    if names.is_empty() {
        println!("{}", list(&jobs));
        return 0;
    }
    let tally = match version {
        Ok(_) => {
            jobs.iter_mut().for_each(|job| job.choose(&names, options.contains(&AGAIN)));
            measure(&mut jobs, options.contains(&UPDATE))
        }
        Err(not_run) => Tally { not_run: vec![not_run], ..Tally::default() },
    };
    println!("{}", tally.summary());
    tally.exit_code()
}

fn check_arguments(options: &[&str], names: &[&str], jobs: &[Job]) -> Result<(), String> {
    if let Some(option) = options.iter().find(|option| ![AGAIN, UPDATE].contains(*option)) {
        return Err(format!("option: {option:?}; expected {AGAIN} or {UPDATE}"));
    }
    match names.iter().find(|name| !jobs.iter().any(|job| job.has(name))) {
        None => Ok(()),
        Some(name) => {
            let known = RESULTS.iter().map(|result| result.name).collect::<Vec<_>>().join(", ");
            Err(format!("result: {name:?}; expected all, {known}, or a row such as models/small"))
        }
    }
}

/// Returns a table of the results with their expected time.
fn list(jobs: &[Job]) -> String {
    let mut out = format!("{:<10} {:>10}  {:<10}  document\n", "result", "time left", "measured");
    for job in jobs {
        let Published { name, document, .. } = job.published;
        let (time, measured) = (in_words(job.minutes_left()), job.progress());
        out += &format!("{name:<10} {time:>10}  {measured:<10}  {document}\n");
    }
    out + "\nTo measure them: cargo xtask reproduce all, or some names"
}

/// Measures missing rows, and compares all rows with the documents or writes them there.
fn measure(jobs: &mut [Job], is_update: bool) -> Tally {
    for index in 0..jobs.len() {
        let later = jobs[index + 1..].iter().map(Job::minutes_left).sum();
        jobs[index].measure(later);
    }
    let mut tally = Tally::default();
    jobs.iter_mut().for_each(|job| tally.add(job.compare(is_update)));
    tally
}

#[cfg(test)]
mod tests;
