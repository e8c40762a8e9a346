//! Reads CPU times from the shell's `times`, because the standard library does not report them.
//!
//! The time of a command includes all processes that it has waited for, directly or indirectly.

/// Returns the user and system seconds of a shell's children, from text that ends with the output
/// of `times`. Also returns the text before that output.
pub(crate) fn split_off(text: &str) -> Option<(&str, f64)> {
    let (rest, of_children) = text.trim_end().rsplit_once('\n')?;
    let (before, _of_shell) = rest.rsplit_once('\n')?;
    let (user, system) = of_children.split_once(' ')?;
    Some((before, seconds(user)? + seconds(system)?))
}

/// Parses a time such as `1m2.5s`.
fn seconds(time: &str) -> Option<f64> {
    let (minutes, seconds) = time.strip_suffix('s')?.split_once('m')?;
    let minutes: f64 = minutes.parse().ok()?;
    // Some shells print the decimal separator of the locale.
    let seconds: f64 = seconds.replace(',', ".").parse().ok()?;
    Some(minutes * 60.0 + seconds)
}

#[test]
fn the_times_of_the_children_are_added() {
    let text = "a\nb\n0m0.010000s 0m0.020000s\n1m2.500000s 0m0,250s\n";
    assert_eq!(split_off(text), Some(("a\nb", 62.75)));
    assert_eq!(split_off("a\nb\nc d\n"), None);
}
