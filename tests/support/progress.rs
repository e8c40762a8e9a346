//! Recognises the output of `quorate` that depends on the speed of the machine.

/// The beginnings of the hints that a command prints once it has run for a while.
const HINTS: [&str; 2] = ["hint: the same check in fewer states: ", "this build is not optimised"];

/// Returns whether a timer has triggered a line: a progress report, or a hint for a long run.
pub fn is_progress(line: &str) -> bool {
    if HINTS.iter().any(|hint| line.starts_with(hint)) {
        return true;
    }

    // A report begins with the elapsed time.
    line.split_once(": ").is_some_and(|(label, _)| is_time(label))
}

fn is_time(text: &str) -> bool {
    text.strip_suffix(" s").is_some_and(is_number)
}

fn is_number(text: &str) -> bool {
    text.replace(',', "").parse::<f64>().is_ok()
}

#[test]
fn progress_is_told_from_results_and_errors() {
    for line in [
        "10.0 s: 3,125 states, depth 12",
        "10.1 s: 3,125 states (4 %), 240 s left, 309 a second, depth 12",
        "120.0 s: 3 of 7 queries",
        "10.0 s: inductive-4: 1,500",
        "hint: the same check in fewer states: quorate check small --search covering",
    ] {
        assert!(is_progress(line), "{line}");
    }
    for line in [
        "INCOMPLETE: stopped by the time limit of 0.2 s",
        "quorate: no answer within 0.3 s: try a second solver",
        "checking small: 3 servers, 1 election",
    ] {
        assert!(!is_progress(line), "{line}");
    }
}
