//! The journal of endurance runs, as `tests/cluster/torture/journal.rs` writes it.
//!
//! The sums of several runs must be right. So a cluster counts only with all of its records, and
//! the next run repeats an interrupted one.

use serde_json::Value;

/// The clusters of all runs.
#[derive(Default)]
pub(super) struct Journal {
    pub(super) lives: Vec<Life>,
    /// The number of interrupted clusters that a later run has repeated.
    pub(super) repeated: usize,
}

/// The life of one cluster.
pub(super) struct Life {
    /// The number of the cluster, which is the seed of its faults.
    number: u64,
    begin: f64,
    /// The time from the beginning to the last record, in seconds.
    pub(super) length: f64,
    events: Vec<Value>,
    /// The results of all checks, at the end.
    pub(super) result: Option<Value>,
}

/// The result of all checks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Verdict {
    Passed,
    Failed,
    /// A cluster has no result yet, or inputs are missing in a recording.
    Incomplete,
}

impl Journal {
    /// Reads the lines of a journal. An error begins with the number of the line.
    pub(super) fn read(text: &str) -> Result<Journal, String> {
        let mut journal = Journal::default();
        for (number, line) in (1..).zip(text.lines()) {
            let record: Value =
                serde_json::from_str(line).map_err(|error| format!("{number}: {error}"))?;
            journal.add(&record).ok_or_else(|| format!("{number}: an unknown record"))?;
        }
        Ok(journal)
    }

    fn add(&mut self, record: &Value) -> Option<()> {
        if record.get("run").is_some() {
            return Some(());
        }
        let time = record.get("time")?.as_f64()?;
        if let Some(begin) = record.get("begin") {
            self.repeated += self.lives.pop_if(|life| life.result.is_none()).iter().count();
            self.lives.push(Life {
                number: begin.get("cluster")?.as_u64()?,
                begin: time,
                length: 0.0,
                events: Vec::new(),
                result: None,
            });
            return Some(());
        }
        let life = self.lives.last_mut()?;
        life.length = time - life.begin;
        if let Some(event) = record.get("event") {
            life.events.push(event.clone());
        } else if record.get("sample").is_none() {
            life.result = Some(record.get("end")?.clone());
        }
        Some(())
    }

    /// Returns the number of the next cluster. An interrupted one is repeated.
    pub(super) fn next_cluster(&self) -> u64 {
        let finished = self.lives.iter().filter(|life| life.result.is_some());
        finished.map(|life| life.number + 1).max().unwrap_or(1)
    }

    pub(super) fn verdict(&self) -> Verdict {
        let all: Vec<Verdict> = self.lives.iter().map(Life::verdict).collect();
        let is_any = |verdict| all.contains(&verdict);
        match all.is_empty() || is_any(Verdict::Incomplete) {
            _ if is_any(Verdict::Failed) => Verdict::Failed,
            true => Verdict::Incomplete,
            false => Verdict::Passed,
        }
    }

    /// Returns the sum of a number in the results of all clusters.
    pub(super) fn sum(&self, name: &str) -> f64 {
        // An empty sum of floats would be -0.
        self.lives.iter().filter_map(|life| life.number_of(name)).fold(0.0, |sum, next| sum + next)
    }

    /// Returns the number of events of this kind.
    pub(super) fn count(&self, kind: &str) -> usize {
        let events = self.lives.iter().flat_map(|life| &life.events);
        events.filter(|event| event["kind"] == kind).count()
    }
}

impl Life {
    fn verdict(&self) -> Verdict {
        match &self.result {
            None => Verdict::Incomplete,
            Some(result) if result.get("failure").is_some() => Verdict::Failed,
            Some(result) if result["audit"] == "holds" => Verdict::Passed,
            Some(_) => Verdict::Incomplete,
        }
    }

    /// Returns a number in the result.
    pub(super) fn number_of(&self, name: &str) -> Option<f64> {
        self.result.as_ref()?.get(name)?.as_f64()
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::{Journal, Verdict};

    /// Two clusters of a run. The second one has no result.
    pub(crate) const INTERRUPTED: &str = r#"{"run":{"commit":"c1"}}
{"time":10,"begin":{"cluster":1}}
{"time":12,"event":{"kind":"faults","what":"kill <n1>"}}
{"time":15,"sample":{"operations":50,"p50":0.002,"p99":0.03,"max":1.5,"servers":[{"memory":8e6,"descriptors":30,"disk":1e6}]}}
{"time":20,"end":{"operations":50,"audit":"holds"}}
{"time":21,"begin":{"cluster":2}}
{"time":25,"event":{"kind":"faults","what":"kill n2"}}
"#;

    fn read(lines: &[&str]) -> Journal {
        Journal::read(&lines.concat()).expect("valid")
    }

    #[test]
    fn an_interrupted_cluster_is_repeated_and_counts_once() {
        let before = read(&[INTERRUPTED]);
        assert_eq!((before.verdict(), before.next_cluster()), (Verdict::Incomplete, 2));
        let next = r#"{"run":{}}
{"time":100,"begin":{"cluster":2}}
{"time":107,"event":{"kind":"faults","what":"kill n2"}}
{"time":110,"end":{"operations":70,"audit":"holds"}}
"#;
        let after = read(&[INTERRUPTED, next]);
        assert_eq!((after.verdict(), after.next_cluster()), (Verdict::Passed, 3));
        assert_eq!((after.sum("operations"), after.count("faults"), after.repeated), (120.0, 2, 1));
        let lengths: Vec<f64> = after.lives.iter().map(|life| life.length).collect();
        assert_eq!(lengths, [10.0, 10.0]);
    }

    #[test]
    fn failures_and_incomplete_audits_remain() {
        let end = |result: &str| {
            let line = format!("{{\"time\":30,\"end\":{result}}}\n");
            read(&[INTERRUPTED, &line]).verdict()
        };
        assert_eq!(end(r#"{"audit":"holds"}"#), Verdict::Passed);
        assert_eq!(end(r#"{"audit":"incomplete"}"#), Verdict::Incomplete);
        assert_eq!(end(r#"{"failure":"a lost write"}"#), Verdict::Failed);
        assert_eq!(read(&[]).verdict(), Verdict::Incomplete);
    }

    #[test]
    fn damaged_lines_are_named() {
        let error =
            |line: &str| Journal::read(&format!("{INTERRUPTED}{line}")).err().unwrap_or_default();
        assert!(error("{\"time\":30,\"sam").starts_with("8: "));
        assert!(error("{\"time\":30,\"smaple\":{}}").starts_with("8: an unknown record"));
    }
}
