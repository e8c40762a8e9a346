//! Simulates whole servers from so many seeds that each rule must have judged a case.

use crate::commands::{BUILD, QUORATE, run_line, shown, stream};
use crate::tally::{HarnessCounts, Tally};
use std::process::Command;

const STEP: &str = "servers";
const WORDS: &[&str] = &[QUORATE, "simulate-servers", "--seeds", "500"];

/// The beginning of the line in which the report names the rules without a judged case.
const UNJUDGED: &str = "  unjudged ";

/// Builds the command, and runs the seeds.
pub(crate) fn run() -> Tally {
    let build = run_line(STEP, BUILD.words, BUILD.environment);
    if build.failed > 0 {
        return build;
    }
    run_judged(WORDS)
}

/// Runs a command line, which must succeed without naming an unjudged rule.
fn run_judged(words: &[&str]) -> Tally {
    let name = shown(STEP, words, &[]);
    println!("== {name}");

    let mut has_unjudged = false;
    let result = stream(Command::new(words[0]).args(&words[1..]), |line| {
        has_unjudged |= line.starts_with(UNJUDGED)
    });
    if let Err(error) = &result {
        println!("{}: {error}", words[0]);
    }
    if has_unjudged {
        println!("each rule must judge a case; narrow its excuses, or make its case more frequent");
    }
    HarnessCounts::default().finish(&name, result.unwrap_or(false) && !has_unjudged)
}

#[test]
fn an_unjudged_rule_fails_the_step() {
    assert_eq!(run_judged(&["echo", "  simulated  500 runs"]).failed, 0);
    assert_eq!(run_judged(&["echo", "  unjudged   copies"]).failed, 1);
    assert_eq!(run_judged(&["false"]).failed, 1);
}
