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
fn a_stop_closes_idle_connections_at_once() {
    let mut single = Threadless::start();
    let [unused, used, stuck] = [(); 3].map(|()| single.connect());
    single.ask(&used, "INCR n; INCR n");
    stuck.send(b"*2\r\n$4\r\nINC");
    single.pass(SECOND);

    single.server.stop_clients();
    single.step();
    assert!(!unused.is_open() && !used.is_open() && !stuck.is_open());
}

#[test]
fn a_stop_ends_the_output_behind_a_short_pipeline_and_drops_what_follows() {
    let mut single = Threadless::start();
    let client = single.connect();
    client.send(&encode_all("PING; INCR n"));
    single.server.stop_clients();
    single.settle();
    assert_eq!(client.replies(), [Value::Simple("PONG".into()), Value::Integer(1)]);
    assert!(client.has_last_reply());

    for _ in 0..4 {
        client.send(&encode("INCR n"));
        single.pass(SECOND / 2);
        assert!(client.is_open(), "a close would reset the connection");
    }
    single.pass(SECOND / 2);
    assert!(!client.is_open());
    assert_eq!(single.server.store().query(&Query::Get("n".into())), Reply::Value("1".into()));
}

#[test]
fn a_stop_answers_a_pipeline_that_arrives_in_pieces_of_any_length() {
    let command = encode(&format!("INCR {}", "n".repeat(1024)));
    let commands = command.repeat(16);
    for length in [100, command.len(), 2 * command.len(), 3000] {
        let mut single = Threadless::start();
        let client = single.connect();
        client.send(&command.repeat(2));
        single.settle();
        single.server.stop_clients();

        let pause = 4 * SECOND / commands.len().div_ceil(length) as u32;
        for piece in commands.chunks(length) {
            client.send(piece);
            single.pass(pause.min(SECOND * 9 / 10));
        }
        let replies = client.replies();
        assert_eq!(replies.len(), 18, "pieces of {length} bytes");
        assert!(has_prefix(&replies[17], "TRYAGAIN this server is stopping"), "{replies:?}");
    }
}

#[test]
fn a_stop_gives_no_error_to_a_client_that_only_reads() {
    let key = "k".repeat(600);
    let many_keys = Vec::from_iter((0..10_001).map(|key| key.to_string())).join(" ");
    let rounds = [
        format!("GET {key}; GET {key}"),
        format!("WATCH {key}; GET {key}; WAITWATCH 50"),
        format!("WATCH {key}; MULTI; GET {key}; EXEC"),
        // This transaction is too long for a query, so it goes through the log.
        format!("MULTI; EXISTS {many_keys}; EXEC"),
    ];
    for (number, round) in rounds.iter().enumerate() {
        // If each piece ends within a command, the connection is never idle.
        for overhang in [0, 5] {
            let mut single = Threadless::start();
            let client = single.connect();
            let bytes = encode_all(round);
            client.send(&bytes[..overhang]);
            for piece in 0..20 {
                if piece == 2 {
                    single.server.stop_clients();
                }
                client.send(&[&bytes[overhang..], &bytes[..overhang]].concat());
                single.pass(SECOND / 5);
            }

            let replies = client.replies();
            let error = replies.iter().find(|reply| matches!(reply, Value::Error(_)));
            assert_eq!(error, None, "round {number}, overhang {overhang}");
            assert!(!replies.is_empty() && client.has_last_reply());
        }
    }
}

#[test]
fn a_stop_answers_the_reads_behind_a_write_or_a_script_however_long_they_take() {
    let reads = encode(&format!("GET {}", "k".repeat(1024))).repeat(2);
    for write in ["INCR n", "EVAL return(1) 0"] {
        let mut single = Threadless::start();
        let client = single.connect();
        client.send(&[&encode(write)[..], &reads].concat());
        single.pass(SECOND / 2);
        single.server.stop_clients();

        // The connection is not idle again for more than a second.
        client.send(&reads[..5]);
        for _ in 0..8 {
            client.send(&[&reads[5..], &reads[..5]].concat());
            single.pass(SECOND / 2);
        }
        assert_eq!(client.replies().len(), 1 + 2 * 9, "{write}");
    }
}

#[test]
fn a_stop_waits_until_the_system_has_sent_the_replies() {
    let mut single = Threadless::start();
    let client = single.connect();
    single.ask(&client, "INCR n");
    client.set_unsent(true);
    single.pass(10 * SECOND);

    single.server.stop_clients();
    single.pass(2 * SECOND);
    assert!(client.is_open());
    client.set_unsent(false);
    single.pass(SECOND);
    assert!(!client.is_open());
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
