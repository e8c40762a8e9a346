//! Reads the results in stored scenarios of format version 1, as release 833d06f worded them.
//!
//! Today's record has the same version, but describes the same run in other words. This module
//! removes the differences from both, and keeps all actions, effects and states.

/// Phrases of that release, and today's.
const REWORDED: [(&str, &str); 5] = [
    ("a greater term exists", "it learned of a newer term"),
    ("refuses what ", "refuses a message from "),
    (" sent: ", ": "),
    ("never requested", "reply to no request"),
    ("it would replace a committed entry", "it replaces a committed entry"),
];

/// Returns the number of the first line of `old` whose meaning differs from that in `today`.
pub(super) fn first_difference(old: &str, today: &str) -> Option<usize> {
    let mut pairs = meanings(old, true).zip(meanings(today, false));
    pairs.find(|((_, then), (_, now))| then != now).map(|((number, _), _)| number)
}

/// Returns the number and the meaning of each line.
fn meanings(text: &str, is_old: bool) -> impl Iterator<Item = (usize, String)> {
    let mut has_won = false;
    (1..).zip(text.lines()).filter_map(move |(number, line)| {
        let Some(result) = line.trim().strip_prefix('|').map(str::trim) else {
            return Some((number, line.trim().to_owned()));
        };
        // That release appends the no-op of a new leader in an abstract action of its own.
        let is_no_op = is_old && has_won && result.starts_with("performs leader_append(");
        has_won = result.starts_with("performs become_leader(");
        (!is_no_op).then(|| (number, meaning(result)))
    })
}

/// Returns a result without the marks of changes, and with only the numbers of a violation's reason.
fn meaning(result: &str) -> String {
    if result.starts_with("VIOLATED ") || result.starts_with("violates ") {
        let (property, reason) = result.split_once(':').unwrap_or((result, ""));
        let numbers = reason.split(|c: char| !c.is_ascii_digit()).filter(|part| !part.is_empty());
        return [property].into_iter().chain(numbers).collect::<Vec<_>>().join(" ");
    }
    let unmarked = result.split(' ').map(|part| match part.strip_prefix('-') {
        // That release omits a removed part. It may be the last one within parentheses.
        Some(removed) => if removed.ends_with(')') { ")" } else { "" }.to_owned(),
        None => format!(" {}", part.replace('*', "")),
    });
    REWORDED.iter().fold(unmarked.collect(), |text: String, (old, new)| text.replace(old, new))
}

#[cfg(test)]
mod tests {
    use super::first_difference;

    const OLD: &str = "\
sync n1 1
  |   performs become_leader(n1,1,{n1})
  |   performs leader_append(1,1)
  |   performs leader_append(1,2)
  |   refuses what n2 sent: never requested
  |   refuses what n3 sent: it would replace a committed entry
  |   steps down: a greater term exists
  |   n1 *leader term=1 *n2(next=2 *match=1)
  | VIOLATED TermMonotonic: the term fell from 1 to 0
";
    const TODAY: &str = "\
sync n1 1
  |   performs become_leader(n1,1,{n1})
  |   performs leader_append(1,2)
  |   refuses a message from n2: reply to no request
  |   refuses a message from n3: it replaces a committed entry
  |   steps down: it learned of a newer term
  |   n1 *leader term=1 n2(*next=2 *match=1 -in_flight) -writes -log=[1:c1]
  | VIOLATED TermMonotonic: the term decreased from 1 to 0
";

    #[test]
    fn only_another_meaning_is_a_difference() {
        assert_eq!(first_difference(OLD, TODAY), None);
        for (part, other, line) in [
            ("{n1}", "{n2}", 2),
            ("(1,2)", "(1,3)", 4),
            ("what n2", "what n3", 5),
            ("a greater term exists", "its disk hangs", 7),
            (" *match=1", "", 8),
            ("TermMonotonic", "VoteOnce", 9),
            ("from 1", "from 7", 9),
        ] {
            assert_eq!(first_difference(&OLD.replace(part, other), TODAY), Some(line), "{part}");
        }
    }
}
