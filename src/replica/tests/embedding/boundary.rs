//! No value of the application harms a server, and each error tells the truth about its effect.

use crate::application::{Counter, Data, SUM};
use crate::{block_on, configs, find, open_all};
use quorate_replica::{HandleError, Replica, RequestError, RoleName};
use quorate_support::wait_until;
use serde_json::Value;

fn is_refused<T>(result: &Result<T, HandleError>, cause: &str) -> bool {
    matches!(result, Err(HandleError::Refused(why)) if why.contains(cause))
}

/// Draws a command, and returns whether it can be read back.
fn draw(random: &mut fastrand::Rng, depth: u8) -> (Data, bool) {
    match random.u8(..if depth < 3 { 12 } else { 8 }) {
        0 => (Data::Json(Value::Bool(true)), false),
        1 => (Data::flat(), false),
        2..4 => (Data::Skipped(random.u64(..100)), true),
        4..8 => (Data::Number(random.u64(..100)), true),
        _ => {
            let items = (0..random.u8(..4)).map(|_| draw(random, depth + 1));
            let (items, are_readable): (Vec<_>, Vec<_>) = items.unzip();
            (Data::List(items), are_readable.into_iter().all(|is_readable| is_readable))
        }
    }
}

#[test]
fn any_command_is_refused_or_replays_with_the_same_effect() {
    let (configs, mut random) = (configs("random", 1), fastrand::Rng::with_seed(1));
    let (replica, mut sum) = (open_all::<Counter>(&configs).remove(0), SUM);
    for _ in 0..200 {
        let (command, is_readable) = draw(&mut random, 0);
        match replica.write(command.clone()) {
            Ok(new) if is_readable => sum = new,
            Err(RequestError::Unavailable(why)) if !is_readable => {
                assert!(why.starts_with("refused: the command cannot be"), "{why}");
            }
            other => panic!("{command:?}: {other:?}"),
        }
    }
    replica.shutdown().expect("it has not failed");
    assert_ne!(sum, SUM);
    assert_eq!(open_all::<Counter>(&configs)[0].read(SUM), Ok(sum));
}

#[test]
fn a_command_over_the_limit_is_refused_by_each_server() {
    let replicas = open_all::<Counter>(&configs("large", 3));
    for handle in replicas.iter().map(Replica::handle) {
        let result = block_on(handle.write(Data::Text("x".repeat(8 << 20))));
        assert!(is_refused(&result, "over the limit of 8388480 bytes"));
    }
    assert_eq!(replicas[0].read(SUM), Ok(SUM));
}

/// Repeats a call until a follower has made it. Returns its result, and the number of calls.
fn at_follower<T>(
    replicas: &[Replica<Counter>],
    call: impl Fn(&Replica<Counter>) -> T,
) -> (T, u64) {
    let attempt = |calls| {
        let follower = &replicas[find(replicas, false)];
        let before = follower.client().status();
        let (result, after) = (call(follower), follower.client().status());
        (!before.leads() && before.term == after.term).then_some((result, calls))
    };
    (1..100).find_map(attempt).expect("a call without an election")
}

#[test]
fn a_query_is_checked_only_if_it_is_forwarded() {
    let query = || Data::Json(Value::Null);
    assert_eq!(open_all::<Counter>(&configs("local-query", 1))[0].read(query()), Ok(SUM));
    let replicas = open_all::<Counter>(&configs("query", 3));
    let (result, _) = at_follower(&replicas, |replica| block_on(replica.handle().read(query())));
    assert!(is_refused(&result, "the query cannot be decoded"), "{result:?}");
    let (result, _) =
        at_follower(&replicas, |replica| block_on(replica.handle().read(Data::ReplyJson)));
    assert!(is_refused(&result, "the reply cannot be sent"), "{result:?}");
    assert!(replicas.iter().all(|replica| replica.client().problems().is_empty()));
}

#[test]
fn a_blocking_read_whose_reply_cannot_be_sent_is_refused() {
    let replicas = open_all::<Counter>(&configs("blocking-read", 3));
    let (result, _) = at_follower(&replicas, |replica| replica.read(Data::ReplyJson));
    let Err(RequestError::Unavailable(why)) = &result else { panic!("{result:?}") };
    assert!(why.starts_with("refused: the reply cannot be sent: "), "{why}");
}

#[test]
fn a_write_whose_reply_is_lost_admits_its_effect() {
    let (replicas, mut writes) = (open_all::<Counter>(&configs("replies", 3)), 0);
    for command in [Data::ReplyJson, Data::ReplyFlat, Data::ReplyLarge] {
        let write = |replica: &Replica<Counter>| block_on(replica.handle().write(command.clone()));
        let (result, calls) = at_follower(&replicas, write);
        assert!(matches!(result, Err(HandleError::ReplyLost(_))), "{command:?}");
        writes += calls;
    }
    let (result, calls) = at_follower(&replicas, |replica| replica.write(Data::ReplyFlat));
    assert_eq!(result, Err(RequestError::InDoubt));
    assert_eq!(replicas[0].read(SUM), Ok(Data::Number(writes + calls)));
}

#[test]
fn a_panic_in_a_query_fails_only_that_read() {
    let replicas = open_all::<Counter>(&configs("query-panics", 3));
    for handle in replicas.iter().map(Replica::handle) {
        let result = block_on(handle.read(Data::Panic));
        assert!(is_refused(&result, "the query panicked: asked to"), "{result:?}");
    }
    assert!(replicas.iter().all(|replica| replica.read(SUM) == Ok(SUM)));
    let failed =
        |replica: &Replica<Counter>| replica.client().status().metrics.requests.reads.timed_out;
    wait_until("the reads are counted", || replicas.iter().map(failed).sum::<u64>() >= 3);
}

#[test]
fn a_stopped_leader_does_not_claim_to_lead() {
    let replica = open_all::<Counter>(&configs("apply-panics", 1)).remove(0);
    let handle = replica.handle();
    assert_eq!(block_on(handle.write(Data::Panic)), Err(HandleError::InDoubt));
    wait_until("it has stopped", || handle.status().stopped.is_some());
    assert_eq!((replica.leader(), handle.status().role), (None, RoleName::Follower));
    let stopped = HandleError::Stopped(replica.client().wait_stopped().to_string());
    assert!(stopped.to_string().contains("it panicked: asked to"), "{stopped}");
    assert_eq!(block_on(handle.wait(|status| status.leads())), Err(stopped.clone()));
    assert_eq!(block_on(handle.read(SUM)), Err(stopped.clone()));
    assert_eq!(block_on(handle.stop()), Err(stopped));
}
