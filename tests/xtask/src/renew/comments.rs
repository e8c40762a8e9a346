//! Keeps a reworded comment from conflicting with a patch of the line next to it.
//!
//! Git merges no changes of adjacent lines, because one may depend on the other. No code depends on
//! a comment.

use super::merge::Version;

/// Makes the rewordings in a diff in two versions: those before and after a patch.
///
/// A comment must occur exactly once in both, so one that the patch edits stays a conflict.
pub(super) fn carry_over(diff: &str, before: &mut Version, after: &mut Version) {
    for [old, new] in rewordings(diff) {
        let has_it_once = |text: &str| text.matches(&old).count() == 1;
        for texts in before.values_mut().zip(after.values_mut()) {
            if let (Some(before), Some(after)) = texts
                && has_it_once(before)
                && has_it_once(after)
            {
                *before = before.replace(&old, &new);
                *after = after.replace(&old, &new);
            }
        }
    }
}

/// Returns the old and the new text of each run of changed lines that has only comments. A text
/// begins and ends with a line break, so that it matches only whole lines.
fn rewordings(diff: &str) -> Vec<[String; 2]> {
    let is_changed = |line: &&str| line.starts_with(['-', '+']);
    let is_changed_comment =
        |line: &&str| is_changed(line) && line[1..].trim_start().starts_with("//");

    let lines = Vec::from_iter(diff.split_inclusive('\n'));
    let runs = lines.chunk_by(|line, next| is_changed(line) == is_changed(next));
    let sides_of = |run: &[&str]| {
        ['-', '+'].map(|sign| {
            let side = run.iter().filter_map(|line| line.strip_prefix(sign));
            std::iter::once("\n").chain(side).collect()
        })
    };
    runs.filter(|run| run.iter().all(is_changed_comment)).map(sides_of).collect()
}
