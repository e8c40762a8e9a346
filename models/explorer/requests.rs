//! Handles the page's requests to the core, with or without a server.

use crate::breadth_first::BreadthFirst;
use crate::random_runs::RandomRuns;
use crate::run::Run;
use crate::search::Search;
use crate::steps::Steps;
use serde_json::Value;
use std::time::Duration;

/// The time slice in which the breadth-first search and the random runs alternate.
const TIME_SLICE: Duration = Duration::from_millis(100);

/// Runs a scenario. Returns the [`Run`] as JSON.
///
/// # Errors
/// Returns the first line that is invalid or impossible.
pub fn run(text: &str) -> Result<String, String> {
    let run = Run::of(text).map_err(|error| error.to_string())?;
    serde_json::to_string(&run).map_err(|error| error.to_string())
}

/// Runs a scenario. Returns its [`Steps`] as JSON.
///
/// # Errors
/// Returns the first line that is invalid or impossible.
pub fn steps(text: &str) -> Result<String, String> {
    Steps::of(text).map(|steps| steps.json).map_err(|error| error.to_string())
}

/// Searches for a goal with one thread. The request is that of [`Search::parse`]. Calls `tell` with
/// the state of the search, repeatedly until it is over.
///
/// # Errors
/// Returns the reason why the request is invalid.
pub fn search(request: &str, mut tell: impl FnMut(&Value)) -> Result<(), String> {
    let search = Search::parse(request)?;
    let (mut nearest, mut runs) = (BreadthFirst::new(&search), RandomRuns::new(&search));
    let mut has_more = true;
    tell(&search.state());
    while !search.is_over() {
        let end = search.elapsed() + TIME_SLICE;
        while has_more && search.elapsed() < end && !search.is_over() {
            has_more = nearest.advance();
        }
        let end = search.elapsed() + TIME_SLICE;
        while search.elapsed() < end && !search.is_over() {
            runs.advance();
        }
        tell(&search.state());
    }
    Ok(())
}
