//! Forged histories for the check of one order: each breaks one requirement, or has a cycle that
//! needs a certain relation.

use crate::time::Time;
use crate::workload::history::order::{
    Action, AppendHistory, Fate, FinalValues, Operation, Seen, Step, token,
};
use crate::workload::history::{Anomaly, Recorder};
use quorate_kv::resp::Value;
use std::ops::Range;

/// The period of operations that all overlap.
const ALWAYS: Range<Time> = 0..100;

/// A step with its key and its result.
#[derive(Clone, Copy)]
enum Forged {
    Append(&'static str, usize),
    Get(&'static str, &'static str),
    Length(&'static str, usize),
}
use Forged::{Append, Get, Length};

/// A history of the keys `a` and `b`. The tokens of its operations are "0,", "1," and so on.
#[derive(Default)]
struct Forgery(AppendHistory);

impl Forgery {
    fn success(mut self, client: u64, period: Range<Time>, forged: &[Forged]) -> Forgery {
        let index = self.0.operations.len();
        let mut steps = Vec::new();
        let mut results = Vec::new();
        for step in forged {
            let (key, action, seen) = match *step {
                Append(key, length) => (key, Action::Append(token(index, 0)), Seen::Length(length)),
                Get(key, value) => (key, Action::Get, Seen::Value(value.into())),
                Length(key, length) => (key, Action::Length, Seen::Length(length)),
            };
            steps.push(Step { key: key.into(), action });
            results.push(seen);
        }

        let fate = Fate::Acknowledged { at: period.end, results };
        self.0.operations.push(Operation { client, sent: period.start, steps, fate });
        self
    }

    /// Adds a write of both keys that has no result.
    fn failure(mut self, client: u64, sent: Time, fate: Fate) -> Forgery {
        let index = self.0.operations.len();
        let append = |key: &str| Step { key: key.into(), action: Action::Append(token(index, 0)) };
        let steps = vec![append("a"), append("b")];
        self.0.operations.push(Operation { client, sent, steps, fate });
        self
    }

    fn check(&self, a: &str, b: &str) -> Result<(), String> {
        self.0.check(&FinalValues::from([("a".into(), a.into()), ("b".into(), b.into())]))
    }
}

/// Returns a history in which client 0 has a write of both keys in doubt.
fn write_in_doubt() -> Forgery {
    Forgery::default().failure(0, 0, Fate::InDoubt)
}

#[track_caller]
fn assert_rejected(verdict: Result<(), String>, reason: &str) {
    let report = verdict.expect_err("a wrong history");
    assert!(report.contains(reason), "{report}");
}

#[test]
fn an_acknowledged_write_has_all_its_tokens_once() {
    let history = Forgery::default().success(0, ALWAYS, &[Append("a", 2), Append("b", 2)]);
    assert_eq!(history.check("0,", "0,"), Ok(()));
    assert_rejected(history.check("", ""), "0 of its 2 tokens");
    assert_rejected(history.check("0,", ""), "1 of its 2 tokens");
    assert_rejected(history.check("0,", "0,0,"), "twice");
}

#[test]
fn a_refused_write_has_no_token() {
    let history = Forgery::default().failure(0, 0, Fate::Refused);
    assert_eq!(history.check("", ""), Ok(()));
    assert_rejected(history.check("0,", "0,"), "2 of its 2 tokens");
}

#[test]
fn a_write_in_doubt_has_all_its_tokens_or_none() {
    assert_eq!(write_in_doubt().check("", ""), Ok(()));
    assert_eq!(write_in_doubt().check("0,", "0,"), Ok(()));
    assert_rejected(write_in_doubt().check("", "0,"), "1 of its 2 tokens");
}

#[test]
fn a_final_value_has_only_the_tokens_of_its_key() {
    let history = Forgery::default().success(0, ALWAYS, &[Append("a", 2)]);
    for (a, b) in [("0,1,", ""), ("0,", "0,"), ("0", ""), ("-0,", "")] {
        assert_rejected(history.check(a, b), "nobody has appended");
    }
}

#[test]
fn each_result_is_a_prefix_of_the_final_value() {
    let read = |step| write_in_doubt().success(1, ALWAYS, &[step]).check("0,", "0,");
    for step in [Get("a", ""), Get("a", "0,"), Length("a", 0), Length("a", 2)] {
        assert_eq!(read(step), Ok(()));
    }
    for step in [Get("a", "0"), Get("a", "7,"), Get("a", "0,7,"), Length("a", 1), Length("a", 4)] {
        assert_rejected(read(step), "no prefix");
    }
}

#[test]
fn a_write_precedes_the_next_write_of_its_key() {
    let history = write_in_doubt().failure(1, 0, Fate::InDoubt);
    assert_eq!(history.check("1,0,", "1,0,"), Ok(()));
    assert_rejected(history.check("0,1,", "1,0,"), "wrote a key before");
}

#[test]
fn a_read_follows_the_last_write_that_it_saw() {
    let read = |value| {
        Forgery::default()
            .success(0, ALWAYS, &[Append("a", 2), Get("b", "1,")])
            .success(1, ALWAYS, &[Append("b", 2), Get("a", value)])
            .check("0,", "1,")
    };
    assert_eq!(read(""), Ok(()));
    assert_rejected(read("0,"), "was seen by");
}

#[test]
fn a_read_precedes_the_first_write_that_it_missed() {
    let read = |length| {
        Forgery::default()
            .success(0, ALWAYS, &[Append("a", 2), Get("b", "")])
            .success(1, ALWAYS, &[Append("b", 2), Length("a", length)])
            .check("0,", "1,")
    };
    assert_eq!(read(2), Ok(()));
    assert_rejected(read(0), "missed");
}

#[test]
fn a_success_precedes_the_later_operations_of_its_connection() {
    let read_by = |client| {
        write_in_doubt()
            .success(1, ALWAYS, &[Get("b", "0,")])
            .failure(1, 0, Fate::Refused)
            .success(client, ALWAYS, &[Get("a", "")])
            .check("0,", "0,")
    };
    assert_eq!(read_by(2), Ok(()));
    for clause in ["was seen by #1", "b = '0,') was on its connection before #3", "missed #0"] {
        assert_rejected(read_by(1), clause);
    }
}

#[test]
fn a_success_precedes_the_operations_that_are_sent_after_its_reply() {
    let read_at = |sent| {
        Forgery::default()
            .success(0, 0..10, &[Append("a", 2)])
            .success(1, 0..20, &[Get("b", "")])
            .success(2, sent..40, &[Get("a", "")])
            .check("0,", "")
    };
    assert_eq!(read_at(10), Ok(()));
    for sent in [11, 30] {
        assert_rejected(read_at(sent), "APPEND a = 2) ended before the start of #2");
    }
}

#[test]
fn a_write_in_doubt_has_a_beginning_but_no_end() {
    let late = write_in_doubt().success(0, 10..20, &[Get("a", "")]);
    assert_eq!(late.check("0,", "0,"), Ok(()));

    let early = |client, sent| {
        Forgery::default()
            .success(0, 0..10, &[Get("a", "1,")])
            .failure(client, sent, Fate::InDoubt)
            .check("1,", "1,")
    };
    assert_eq!(early(1, 0), Ok(()));
    assert_rejected(early(0, 0), "on its connection");
    assert_rejected(early(1, 11), "ended before");
}

#[test]
fn an_operation_sees_its_own_write_from_that_step_on() {
    let read = |before, length, after| {
        let steps = [Get("a", before), Append("a", length), Get("a", after)];
        Forgery::default().success(0, ALWAYS, &steps).check("0,", "")
    };
    assert_eq!(read("", 2, "0,"), Ok(()));
    assert_rejected(read("0,", 2, "0,"), "was seen by #0");
    assert_rejected(read("", 0, "0,"), "missed #0");
    assert_rejected(read("", 2, ""), "missed #0");
}

#[test]
fn only_a_foreign_write_between_two_reads_counts() {
    let counts = |client, first, second| {
        let history = write_in_doubt().success(client, ALWAYS, &[Get("a", first)]);
        history.success(client, ALWAYS, &[Get("b", second)]).0.has_foreign_write_between(1, 2)
    };
    assert!(counts(1, "", "0,"));
    assert!(!counts(0, "", "0,"));
    assert!(!counts(1, "0,", "0,"));
    assert!(!counts(1, "", ""));
}

/// Returns a recorder whose client 0 has a session, and sends only races.
fn recorder_with_session(random: &mut fastrand::Rng) -> Recorder {
    let mut recorder = Recorder::default();
    let mut calls = std::iter::repeat_with(|| recorder.next_calls(0, random, 0)).flatten();
    let (session, _) = calls.find(|(_, words)| words[0] == "SESSION").expect("endless calls");
    assert_eq!(recorder.complete(session, Value::Integer(17), 0), Ok(true));

    recorder.races.rarity = Some(1);
    recorder
}

/// Returns the verdict on the replies to a write with ONCE and its retry. The write takes effect.
fn answer_retried_write(replies: [&Value; 2]) -> Result<(), Anomaly> {
    let draw = |seed| {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut recorder = recorder_with_session(&mut random);
        let calls = recorder.next_calls(0, &mut random, 0);
        (calls[0] == calls[1]).then(|| (recorder, calls[0].clone()))
    };
    let (mut recorder, (call, words)) = (0..100).find_map(draw).expect("retries occur");
    for reply in replies {
        recorder.complete(call.clone(), reply.clone(), 1)?;
    }

    let [.., written, token] = &words[..] else { panic!("{words:?}") };
    let value = |key: &&str| if key == written { Value::bulk(&**token) } else { Value::Null };
    recorder.races.check(&mut |keys| Value::Array(keys.iter().map(value).collect()))
}

#[test]
fn a_retry_with_once_is_the_same_operation() {
    let success = Value::Integer(2);
    let [refusal, doubt, eviction] =
        ["TRYAGAIN", "INDOUBT", "NOSESSION"].map(|code| Value::Error(code.into()));
    for reply in [&success, &doubt, &eviction] {
        assert_eq!(answer_retried_write([reply, &success]), Ok(()));
        assert_eq!(answer_retried_write([reply, &refusal]), Ok(()));
        assert_eq!(answer_retried_write([&refusal, reply]), Ok(()));
    }

    let refused = answer_retried_write([&refusal, &refusal]);
    assert!(matches!(refused, Err(Anomaly::NotLinearizable(_))), "{refused:?}");
    let repeated = answer_retried_write([&success, &Value::Integer(4)]);
    assert!(matches!(repeated, Err(Anomaly::OutOfOrder(_))), "{repeated:?}");
}
