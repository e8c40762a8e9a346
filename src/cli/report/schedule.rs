//! Presents a run that ends with a calm schedule: its parts, and a diagram that fits a terminal.

use crate::cli::report::diagram::MARK;
use quorate_cluster::Action;

/// The number of lines above which the diagram of a schedule is abridged.
const LONG: usize = 80;

/// Says where the calm and the loop begin in a run of so many steps, if it has them. Each action
/// after `calm` has a line of its own in the script.
pub(crate) fn shape(script: &str, steps: usize) -> Option<String> {
    let steps_before = |word: &str| {
        let is_other = |line: &&str| line.split_whitespace().next() != Some(word);
        let mut rest = script.lines().skip_while(is_other);
        rest.next()?;
        Some(steps.saturating_sub(rest.filter(|line| line.parse::<Action>().is_ok()).count()))
    };

    let mut shape = format!("calm from step {}", steps_before("calm")? + 1);
    if let (Some(before), Some(last)) = (steps_before("loop"), steps_before("repeat")) {
        shape += &format!("; steps {} to {last} repeat", before + 1);
    }
    Some(shape)
}

/// Shortens a long schedule in a diagram: first by the messages and writes without an event, then
/// by its middle. The steps before the calm stay.
pub(crate) fn abridged(diagram: String) -> String {
    let Some(start) = diagram.find(MARK) else { return diagram };
    let (before, schedule) = diagram.split_at(start);
    let mut lines = Vec::from_iter(schedule.lines());
    if lines.len() <= LONG {
        return diagram;
    }

    let is_routine = |line: &str| line.contains(['▶', '◀', '■']) || line.contains(" is lost");
    lines.retain(|line| !is_routine(line) || line.contains("; "));
    if lines.len() > LONG {
        lines = [&lines[..LONG / 2], &["      ..."][..], &lines[lines.len() - LONG / 2..]].concat();
    }
    format!("{before}{}\n      some steps are left out; -v shows all\n", lines.join("\n"))
}

#[test]
fn a_long_schedule_keeps_its_events() {
    let lines = |before: &str, line: &str| {
        let diagram = format!("{before}{MARK}calm\n{}■ durable; n1: leader", line.repeat(500));
        abridged(diagram).lines().count()
    };
    assert_eq!([lines("", "─▶ Append\n"), lines("", "● timeout\n")], [3, LONG + 2]);
    assert_eq!(lines(&"─▶ Append\n".repeat(100), "─▶ Append\n"), 103);
}

#[test]
fn the_steps_before_the_calm_may_share_a_line() {
    let script = "elect n1 {n2}\n calm\ncrash n1 keep=0\nloop\nelection_timeout n2\nrepeat\nend\n";
    assert_eq!(shape(script, 8).unwrap(), "calm from step 7; steps 8 to 8 repeat");
    assert_eq!(shape("elect n1 {n2}\nend\n", 6), None);
}
