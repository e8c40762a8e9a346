//! Describes the effects of an action and the servers that it changed.

use crate::transition::Transition;
use quorate_cluster::notation::Written;
use quorate_core::{ChangeRefusal, Event, Outcome, Refusal, Reply, StepDown};

/// Returns the effects of an action, one line each: durable writes, events, a snapshot to write,
/// sent messages, a restored snapshot, applied entries, answers, and each changed server with its
/// changes marked.
pub fn describe(transition: &Transition<'_>) -> Vec<String> {
    let mut lines = describe_effects(transition);
    for (before, after) in transition.before.servers.iter().zip(&transition.after.servers) {
        if before != after {
            lines.push(mark_changed_parts(&before.to_string(), &after.to_string()));
        }
    }
    lines
}

/// Returns the effects of an action without the changed servers.
pub(crate) fn describe_effects(transition: &Transition<'_>) -> Vec<String> {
    let mut lines = Vec::new();
    for action in &transition.result.synced {
        lines.push(format!("durable {}", Written(action)));
    }
    if let Some(step) = &transition.result.step {
        let effects = &step.effects;
        lines.extend(effects.events.iter().map(describe_event));
        if let Some(snapshot) = effects.write.as_ref().and_then(|write| write.snapshot.as_ref()) {
            lines.push(format!("replaces its log by the snapshot {}", Written(snapshot)));
        }
        lines.extend(effects.send.iter().map(|envelope| format!("sends {}", Written(envelope))));
        if let Some(last) = effects.restore {
            lines.push(format!("restores the snapshot up to {last}"));
        }
        if let Some(applied) = &effects.apply {
            lines.push(format!("applies {} to {}", applied.first, applied.last));
        }
        lines.extend(effects.reply.iter().map(describe_reply));
    }
    lines
}

/// Returns a notation with a star before each new or changed part. Removed parts follow at the end,
/// with a minus. A shortened log also shows its removed entries.
pub(crate) fn mark_changed_parts(before: &str, after: &str) -> String {
    let (old, new) = (words_of(before), words_of(after));
    let with_name = |parts: &[String], part: &str| -> Option<String> {
        parts.iter().find(|other| name_of(other) == name_of(part)).cloned()
    };
    let marked = new.iter().map(|part| match with_name(&old, part) {
        Some(was) if was == *part => part.clone(),
        Some(was) => mark_within(&was, part).unwrap_or_else(|| format!("*{part}")),
        None => format!("*{part}"),
    });
    let gone = old.iter().filter_map(|part| match with_name(&new, part) {
        Some(now) => lost_entries(part, &now),
        None => Some(format!("-{}", name_of(part))),
    });
    marked.chain(gone).collect::<Vec<String>>().join(" ")
}

/// Returns the name of a part. All roles have the same name.
fn name_of(part: &str) -> &str {
    match part {
        "follower" | "candidate" | "leader" => "role",
        _ => part.split(['=', '(']).next().unwrap_or(part),
    }
}

/// Marks the changes within the parentheses of a part, such as `n2(next=2 match=1)`.
fn mark_within(before: &str, after: &str) -> Option<String> {
    let (_, old) = before.strip_suffix(')')?.split_once('(')?;
    let (name, new) = after.strip_suffix(')')?.split_once('(')?;
    Some(format!("{name}({})", mark_changed_parts(old, new)))
}

/// Returns the entries that a log has lost, if both parts are logs that begin with the same
/// snapshot or without one.
fn lost_entries(before: &str, after: &str) -> Option<String> {
    let ((old_snapshot, old), (new_snapshot, new)) = (split_log(before)?, split_log(after)?);
    if old_snapshot != new_snapshot {
        return None;
    }
    let kept = old.split(',').zip(new.split(',')).take_while(|(old, new)| old == new).count();
    let lost: Vec<&str> = old.split(',').skip(kept).filter(|entry| !entry.is_empty()).collect();
    (!lost.is_empty()).then(|| format!("-log=[{}]", lost.join(",")))
}

/// Splits a log into its snapshot, which can be empty, and its entries.
fn split_log(part: &str) -> Option<(&str, &str)> {
    part.strip_prefix("log=")?.strip_suffix(']')?.split_once('[')
}

/// Returns the answers to clients, and the reason why a leader stepped down or a message was
/// refused.
pub(super) fn describe_outcomes(transition: &Transition<'_>) -> Vec<String> {
    let Some(step) = &transition.result.step else { return Vec::new() };
    let events = step.effects.events.iter();
    let events = events.filter(|event| !matches!(event, Event::Performed(_))).map(describe_event);
    let lines = events.chain(step.effects.reply.iter().map(describe_reply));
    lines.map(|line| format!("{} {line}", step.server)).collect()
}

fn describe_event(event: &Event) -> String {
    match event {
        Event::Performed(action) => format!("performs {}", Written(action)),
        Event::SteppedDown(why) => format!(
            "steps down: {}",
            match why {
                StepDown::HigherTerm => "it learned of a newer term",
                StepDown::MajoritySilent => "no majority answered",
                StepDown::DiskHung => "its disk hangs",
                StepDown::HandedOver => "another server takes over",
            }
        ),
        Event::ChangeRefused(why) => match why {
            ChangeRefusal::Pending => {
                "refuses the change: it must first commit its last one, or an entry of its term"
                    .to_owned()
            }
            ChangeRefusal::TooDifferent => {
                "refuses the change: it needs a joint configuration".to_owned()
            }
            ChangeRefusal::NotInStep(server) => {
                format!("refuses the change: it would depend on {server}, which is not caught up")
            }
        },
        Event::Refused { from, why } => {
            format!("refuses a message from {from}: {}", refusal_in_words(*why))
        }
    }
}

/// Describes why a server refuses a message.
pub(crate) const fn refusal_in_words(refusal: Refusal) -> &'static str {
    match refusal {
        Refusal::Misaddressed => "misaddressed",
        Refusal::Malformed => "malformed",
        Refusal::NeverRequested => "reply to no request",
        Refusal::SecondLeader => "the term has another leader",
        Refusal::ReplacesCommitted => "it replaces a committed entry",
    }
}

fn describe_reply(reply: &Reply) -> String {
    format!("answers {}: {}", reply.request, outcome_in_words(&reply.outcome))
}

/// Describes the outcome of a request.
pub(crate) fn outcome_in_words(outcome: &Outcome) -> String {
    match *outcome {
        Outcome::Written(index) => format!("written at {index}"),
        Outcome::Readable(index) => format!("readable at {index}"),
        Outcome::NotLeader(hint) => format!("not leader{}", describe_hint(hint)),
        Outcome::Busy => "busy".to_owned(),
        Outcome::Unknown => "unknown".to_owned(),
        Outcome::ReadFailed(hint) => format!("read failed{}", describe_hint(hint)),
    }
}

fn describe_hint(hint: Option<quorate_core::ServerId>) -> String {
    hint.map_or_else(String::new, |leader| format!(", try {leader}"))
}

/// Splits the notation of a server at spaces outside parentheses.
pub(super) fn words_of(notation: &str) -> Vec<String> {
    let mut depth = 0_usize;
    let separates = |c: char| {
        match c {
            '(' => depth += 1,
            ')' => depth = depth.saturating_sub(1),
            _ => {}
        }
        c == ' ' && depth == 0
    };
    notation.split(separates).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::mark_changed_parts;

    #[test]
    fn changed_and_removed_parts_are_marked() {
        let cases = [
            ("n1 follower term=1 log=[]", "n1 follower term=1 log=[]", "n1 follower term=1 log=[]"),
            (
                "n1 follower term=1 log=[] leader=n2 disk=[]@0/- writes=[0+[]@1/n1:become_candidate(n1,1)]",
                "n1 leader term=1 log=[1:noop] first=1",
                "n1 *leader term=1 *log=[1:noop] *first=1 -leader -disk -writes",
            ),
            (
                "n1 follower term=1 log=[1:noop,1:c1,1:c2]",
                "n1 follower term=2 log=[1:noop,2:noop]",
                "n1 follower *term=2 *log=[1:noop,2:noop] -log=[1:c1,1:c2]",
            ),
            (
                "n1 follower term=1 log=2@1+[1:c2,1:c3]",
                "n1 follower term=2 log=2@1+[1:c2]",
                "n1 follower *term=2 *log=2@1+[1:c2] -log=[1:c3]",
            ),
            (
                "n1 follower term=1 log=[1:noop,1:c1]",
                "n1 follower term=1 log=2@1+[]",
                "n1 follower term=1 *log=2@1+[]",
            ),
            (
                "n1 leader term=1 log=[1:noop] n2(next=2 in_flight=[1]) n3(next=1 probing)",
                "n1 leader term=1 log=[1:noop] n2(next=2 match=1) n3(next=1 probing)",
                "n1 leader term=1 log=[1:noop] n2(next=2 *match=1 -in_flight) n3(next=1 probing)",
            ),
        ];
        for (before, after, expected) in cases {
            assert_eq!(mark_changed_parts(before, after), expected);
        }
    }
}
