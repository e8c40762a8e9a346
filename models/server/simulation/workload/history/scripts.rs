//! Turns the commands of a transaction into a script with the same replies.

/// The error of a script that fails on purpose.
pub(super) const FAILURE: &str = "FAILED on purpose";

/// A part of the error of a script that keeps meeting conflicts.
pub(super) const CONFLICT: &str = "other clients keep changing";

/// Returns the words of an EVAL that executes the commands, and then fails.
pub(super) fn failing_script(commands: &[Vec<String>]) -> Vec<String> {
    let mut words = script(commands);
    words[1] = format!("(function() {} end)() return {{ err = '{FAILURE}' }}", words[1]);
    words
}

/// Returns the words of EVAL. The second word of each command is its only key.
pub(super) fn script(commands: &[Vec<String>]) -> Vec<String> {
    let (mut calls, mut arguments) = (Vec::new(), Vec::new());
    for (place, words) in (1..).zip(commands) {
        let mut call = format!("redis.call('{}', KEYS[{place}]", words[0]);
        for word in &words[2..] {
            arguments.push(word.clone());
            call += &format!(", ARGV[{}]", arguments.len());
        }
        calls.push(call + ")");
    }
    let head =
        ["EVAL".into(), format!("return {{ {} }}", calls.join(", ")), commands.len().to_string()];
    head.into_iter().chain(commands.iter().map(|words| words[1].clone())).chain(arguments).collect()
}
