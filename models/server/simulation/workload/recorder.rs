//! Connects the [`history`](super::history) to the plan and the violations of the simulation.

#[cfg(test)]
mod order_tests;

use crate::plan::Plan;
use crate::violation::{
    ACKNOWLEDGED_WRITES_SURVIVE, HISTORIES_ARE_LINEARIZABLE, PIPELINES_KEEP_THEIR_ORDER,
    QUOTA_HOLDS, REPLIES_FIT_REQUESTS, Violation,
};
use crate::workload::history::races::{MAX_PADDING, USUAL_RARITY};
use crate::workload::history::{Anomaly, Recorder};

impl Recorder {
    /// Creates the recorder of a run.
    pub(crate) fn for_plan(plan: &Plan) -> Recorder {
        let mut recorder = Recorder::default();
        recorder.longest = plan.longest_value();
        recorder.races.rarity = Some(USUAL_RARITY);
        // A pipeline reads a value several times, yet must be as fast as the longest write.
        recorder.races.max_padding = MAX_PADDING.min(plan.longest_value() / 8);
        recorder
    }
}

impl From<Anomaly> for Violation {
    fn from(anomaly: Anomaly) -> Violation {
        match anomaly {
            Anomaly::NotLinearizable(why) => Violation::new(HISTORIES_ARE_LINEARIZABLE, why),
            Anomaly::LostWrite(why) => Violation::new(ACKNOWLEDGED_WRITES_SURVIVE, why),
            Anomaly::OutOfOrder(why) => Violation::new(PIPELINES_KEEP_THEIR_ORDER, why),
            Anomaly::WrongRefusal(why) => Violation::new(QUOTA_HOLDS, why),
            Anomaly::WrongReply(why) => Violation::new(REPLIES_FIT_REQUESTS, why),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::time::MILLISECOND;
    use crate::violation::{
        ACKNOWLEDGED_WRITES_SURVIVE, HISTORIES_ARE_LINEARIZABLE, REPLIES_FIT_REQUESTS, Violation,
    };
    use crate::workload::history::{Anomaly, Call, ClockErrors, ExactWatches, Recorder};
    use quorate_kv::resp::Value;

    /// Sends random requests until one begins with this word.
    fn call(recorder: &mut Recorder, word: &str) -> Call {
        let mut random = fastrand::Rng::with_seed(1);
        loop {
            let (call, words) = recorder.next_call(1, &mut random, 0);
            if words[0] == word {
                return call;
            }
            recorder.give_up(call);
        }
    }

    fn check(result: Result<impl Sized, Anomaly>) -> &'static str {
        Violation::from(result.err().expect("an anomaly")).check
    }

    #[test]
    fn impossible_values_are_found() {
        let mut recorder = Recorder::default();
        let read = call(&mut recorder, "GET");
        let reply = Value::bulk("nobody has written this");
        assert_eq!(recorder.complete(read, reply, 1), Ok(true));
        assert_eq!(check(recorder.check(&|_| ClockErrors::within(0))), HISTORIES_ARE_LINEARIZABLE);
    }

    /// Returns the verdict if a key that was set at time 0 is read at this distance from its
    /// deadline, in milliseconds. The clocks agree within 10 ms.
    fn read_near_deadline(distance: i64, is_found: bool) -> Result<bool, Anomaly> {
        let mut random = fastrand::Rng::with_seed(1);
        let (mut recorder, (set, words), time_to_live) = loop {
            let mut recorder = Recorder::default();
            let (call, words) = recorder.next_calls(1, &mut random, 0).remove(0);
            if let [_, key, _, _, time] = &words[..]
                && let Ok(time @ 100..) = time.parse::<i64>()
                && key.starts_with("lease")
            {
                break (recorder, (call, words), time);
            }
        };
        recorder.complete(set, Value::OK, 0)?;
        let now = (time_to_live + distance) as u64 * MILLISECOND;
        let (get, _) = recorder.transactions.read(2, &words[1], now);
        recorder.complete(
            get,
            if is_found { Value::bulk(&*words[2]) } else { Value::Null },
            now,
        )?;
        recorder.check(&|_| ClockErrors::within(10 * MILLISECOND))
    }

    #[test]
    fn keys_that_expire_too_early_or_too_late_are_found() {
        assert_eq!(check(read_near_deadline(-11, false)), HISTORIES_ARE_LINEARIZABLE);
        assert_eq!(check(read_near_deadline(11, true)), HISTORIES_ARE_LINEARIZABLE);
        for (distance, is_found) in [(-11, true), (-9, false), (9, true), (11, false)] {
            assert_eq!(read_near_deadline(distance, is_found), Ok(true), "{distance}");
        }
    }

    #[test]
    fn replies_to_other_requests_are_found() {
        let mut recorder = Recorder::default();
        let echo = call(&mut recorder, "ECHO");
        let number = recorder.complete(echo, Value::Integer(7), 1);
        assert_eq!(check(number), REPLIES_FIT_REQUESTS);
        let read = call(&mut recorder, "GET");
        let error = recorder.complete(read, Value::Error("ERR unknown command".into()), 1);
        assert_eq!(check(error), REPLIES_FIT_REQUESTS);
    }

    #[test]
    fn quota_may_refuse_only_writes_that_can_grow_the_store() {
        for (word, may_grow) in [("SET", true), ("INCR", true), ("DEL", false), ("GET", false)] {
            let mut recorder = Recorder::default();
            let request = call(&mut recorder, word);
            let error =
                Value::Error("OOM command not allowed when used memory > 'maxmemory'".into());
            assert_eq!(recorder.complete(request, error, 1).is_ok(), may_grow, "{word}");
        }
    }

    /// Returns the verdict on the replies to a WATCH of missing keys and its EXEC. Nobody writes.
    fn watch_and_execute(exact: ExactWatches, replies: [Value; 2]) -> Result<bool, Anomaly> {
        let (mut recorder, mut random) = (Recorder::default(), fastrand::Rng::with_seed(1));
        recorder.transactions.exact_watches = exact;
        for ((word, now), reply) in [("WATCH", 0), ("EXEC", 2)].into_iter().zip(replies) {
            loop {
                let (call, words) = recorder.next_calls(1, &mut random, now).pop().expect("a call");
                if words[0] == word {
                    recorder.complete(call, reply, now + 1)?;
                    break;
                }
                recorder.complete(call, Value::Error("TRYAGAIN later".into()), now)?;
            }
        }
        recorder.check(&|_| ClockErrors::within(0))
    }

    #[test]
    fn false_and_silent_aborts_are_found() {
        let failed = || Value::Error("TRYAGAIN later".into());
        let discarded = || Value::Error("EXECABORT Transaction discarded because a WATCH".into());
        let exactly = |replies| watch_and_execute(ExactWatches::All, replies);
        assert_eq!(check(exactly([Value::OK, Value::Null])), HISTORIES_ARE_LINEARIZABLE);
        assert_eq!(check(exactly([Value::OK, discarded()])), REPLIES_FIT_REQUESTS);
        assert_eq!(check(exactly([failed(), Value::Null])), REPLIES_FIT_REQUESTS);
        assert_eq!(exactly([failed(), discarded()]), Ok(true));

        let aborted = [Value::OK, Value::Null];
        assert_eq!(watch_and_execute(ExactWatches::OfExistingKeys, aborted), Ok(true));
    }

    /// Returns the verdict on the replies to the first two APPENDs of a pipeline.
    fn append_twice(replies: [Value; 2]) -> Result<(), Anomaly> {
        let (mut recorder, mut random) = (Recorder::default(), fastrand::Rng::with_seed(1));
        let calls = std::iter::repeat_with(|| recorder.next_calls(1, &mut random, 0)).flatten();
        let appends: Vec<_> = calls.filter(|(_, words)| words[0] == "APPEND").take(2).collect();
        let mut answered = appends.into_iter().zip(replies);
        answered.try_for_each(|((call, _), reply)| recorder.complete(call, reply, 1).map(drop))
    }

    #[test]
    fn pipelines_out_of_order_are_found() {
        let [doubt, refusal] = ["INDOUBT", "TRYAGAIN"].map(|code| Value::Error(code.into()));
        let (one, two, three) = (Value::Integer(1), Value::Integer(2), Value::Integer(3));
        for replies in [[&one, &three], [&doubt, &two], [&doubt, &three], [&refusal, &two]] {
            assert_eq!(append_twice(replies.map(Value::clone)), Ok(()), "{replies:?}");
        }
        for replies in [[&three, &two], [&one, &two], [&refusal, &three], [&two, &three]] {
            assert_eq!(check(append_twice(replies.map(Value::clone))), "PipelinesKeepTheirOrder");
        }
    }

    /// Returns the verdict on the first replies to a pipeline that begins with these commands.
    fn answer_pipeline(commands: &[&str], replies: &[Value]) -> Result<(), Anomaly> {
        let draw = |seed| {
            let mut recorder = Recorder::default();
            let mut calls = recorder.next_calls(1, &mut fastrand::Rng::with_seed(seed), 0);
            calls.retain(|(call, _)| matches!(call, Call::Pipeline(_)));
            let names = Vec::from_iter(calls.iter().map(|(_, words)| words[0].as_str()));
            names.starts_with(commands).then_some((recorder, calls))
        };
        let (mut recorder, calls) = (0..50_000).find_map(draw).expect("such pipelines occur");
        for ((call, _), reply) in calls.into_iter().zip(replies) {
            recorder.complete(call, reply.clone(), 1)?;
        }
        Ok(())
    }

    #[test]
    fn misplaced_reads_are_found_between_all_kinds_of_writes() {
        let one = Value::Integer(1);
        let executed = Value::Array(vec![one.clone()]);
        for (write, reply) in [("APPEND", &one), ("EXEC", &executed), ("EVAL", &one)] {
            let read = |value| answer_pipeline(&[write, "GET", write], &[reply.clone(), value]);
            assert_eq!(read(Value::bulk("-")), Ok(()), "{write}");
            assert_eq!(check(read(Value::Null)), "PipelinesKeepTheirOrder", "{write}");
            assert_eq!(check(read(Value::bulk("---"))), "PipelinesKeepTheirOrder", "{write}");
        }
    }

    #[test]
    fn a_write_in_doubt_may_appear_but_not_vanish() {
        let read = |first, second| {
            let doubt = Value::Error("INDOUBT".into());
            answer_pipeline(&["APPEND", "GET", "GET"], &[doubt, first, second])
        };
        assert_eq!(read(Value::Null, Value::bulk("-")), Ok(()));
        assert_eq!(check(read(Value::bulk("-"), Value::Null)), "PipelinesKeepTheirOrder");
    }

    #[test]
    fn reads_with_the_errors_of_writes_are_found() {
        for text in ["INDOUBT", "OOM", "TRYAGAIN other clients keep changing the keys"] {
            let error = || Value::Error(text.into());
            let behind_write = |reply| answer_pipeline(&["APPEND", "GET"], &[error(), reply]);
            assert_eq!(behind_write(Value::Error("TRYAGAIN".into())), Ok(()));
            assert_eq!(check(behind_write(error())), REPLIES_FIT_REQUESTS);

            let mut recorder = Recorder::default();
            let (of_lease, _) = recorder.transactions.read(1, "lease", 0);
            let others = ["GET", "MGET", "ECHO"].map(|word| call(&mut recorder, word));
            for read in others.into_iter().chain([of_lease]) {
                assert_eq!(check(recorder.complete(read, error(), 1)), REPLIES_FIT_REQUESTS);
            }
        }
    }

    #[test]
    fn lost_writes_are_found() {
        let mut recorder = Recorder::default();
        let once = Call::Once { key: "once".into(), value: "kept".into() };
        recorder.complete(once, Value::Simple("OK".into()), 1).expect("written");
        let compared = |recorder: &mut Recorder, value| {
            let (read, words) = recorder.check_call(0, 50);
            assert_eq!(words, ["MGET", "once"]);
            recorder.complete(read, Value::Array(vec![value]), 2)
        };
        assert_eq!(compared(&mut recorder, Value::bulk("kept")), Ok(true));
        assert_eq!(check(compared(&mut recorder, Value::Null)), ACKNOWLEDGED_WRITES_SURVIVE);
        let (read, _) = recorder.check_call(0, 1);
        assert_eq!(check(recorder.complete(read, Value::Array(vec![]), 3)), REPLIES_FIT_REQUESTS);
    }
}
