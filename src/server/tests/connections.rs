//! Tests when a server closes a connection, and which replies the client has by then.

use crate::common::{encode, has_prefix};
use crate::threadless::{SECOND, Threadless, encode_all};
use quorate_kv::resp::Value;
use quorate_kv::{Query, Reply};

#[test]
fn a_client_with_unread_replies_stays_while_it_sends() {
    let mut single = Threadless::start();
    let sending = single.connect();
    let silent = single.connect();
    sending.set_blocked(true);
    silent.set_blocked(true);

    silent.send(&encode("PING"));
    for seconds in 1..=30 {
        sending.send(&encode("INCR n"));
        single.pass(SECOND);
        assert_eq!(silent.is_open(), seconds < 10, "after {seconds} s");
    }

    sending.set_blocked(false);
    single.settle();
    assert_eq!(sending.replies(), Vec::from_iter((1..=30).map(Value::Integer)));
}

#[test]
fn a_client_whose_input_is_dropped_is_disconnected_although_it_sends() {
    let mut single = Threadless::start();
    let client = single.connect();
    let write = format!("SET page {}", "x".repeat(100_000));
    assert_eq!(single.ask(&client, &write), [Value::OK]);
    single.server.set_max_input(64 * 1024);

    client.set_blocked(true);
    client.send(&encode("GET page").repeat(20));
    for _ in 0..15 {
        client.send(&encode(&write));
        single.pass(SECOND);
    }
    assert!(!client.is_open());
}

/// Stops a server during a pipeline that needs more than the grace period. Returns the errors.
fn stop_during_a_pipeline(does_disk_hang: bool) -> Vec<Value> {
    let mut single = Threadless::start();
    let client = single.connect();
    client.send(&encode_all("INCR n; DBSIZE").repeat(500));
    single.server.stop_clients();
    while single.elapsed <= 5 * SECOND {
        single.is_disk_hung = does_disk_hang && single.elapsed >= SECOND;
        single.step();
        single.elapsed += SECOND / 50;
    }

    let mut replies = client.replies();
    assert_eq!(replies.len(), 1000);
    let executed = replies.iter().take_while(|reply| matches!(reply, Value::Integer(_))).count();
    let counter = single.server.store().query(&Query::Get("n".into()));
    assert_eq!(counter, Reply::Value(executed.div_ceil(2).to_string().as_str().into()));
    replies.split_off(executed)
}

#[test]
fn a_stop_refuses_the_rest_of_a_long_pipeline() {
    let errors = stop_during_a_pipeline(false);
    assert!(!errors.is_empty());
    assert!(errors.iter().all(|error| has_prefix(error, "TRYAGAIN this server is stopping")));
}

#[test]
fn a_stop_answers_all_commands_although_a_write_hangs() {
    let errors = stop_during_a_pipeline(true);
    assert!(has_prefix(&errors[0], "INDOUBT"), "{:?}", errors[0]);
    assert!(errors[1..].iter().all(|error| has_prefix(error, "TRYAGAIN")));
}

#[test]
fn a_stop_answers_a_pipeline_of_several_reads_behind_a_write_or_script_that_hangs() {
    for write in ["INCR n", "EVAL return(redis.call('INCR',KEYS[1])) 1 n"] {
        let mut single = Threadless::start();
        let client = single.connect();
        let round = format!("{write}; DBSIZE; ECHO {}", "x".repeat(1000));
        client.send(&encode_all(&round).repeat(300));
        single.server.stop_clients();
        while single.elapsed <= 5 * SECOND {
            single.is_disk_hung = single.elapsed >= SECOND;
            single.step();
            single.elapsed += SECOND / 50;
        }
        assert_eq!(client.replies().len(), 900, "{write}");
    }
}

#[test]
fn nothing_runs_behind_a_quit_that_has_waited_for_a_batch() {
    let mut single = Threadless::start();
    let client = single.connect();
    client.send(&encode_all("GET k; QUIT; PING"));
    for _ in 0..10 {
        single.step();
    }
    assert_eq!(client.replies(), [Value::Null, Value::OK]);
}
