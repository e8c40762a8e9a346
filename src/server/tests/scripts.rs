//! Tests scripts on servers on loopback. A tab stands for a space inside a script.

use crate::common::{Cluster, encode, has_prefix, pipeline, wait_until};
use quorate_kv::resp::Value;
use std::thread;

/// Increments a key with a separate read and write.
const INCREMENT: &str =
    "local\tn=(redis.call('GET',KEYS[1])or(0))+1;redis.call('SET',KEYS[1],n)return(n)";

#[test]
fn each_script_takes_effect_once_across_a_failover() {
    let mut cluster = Cluster::start_with_failover(3);
    let leader = cluster.leader();
    let increment = |step| {
        let mut client = cluster.connect((leader + step) % 3);
        thread::spawn(move || {
            let mut counts = Vec::new();
            while counts.len() < 40 {
                match client.ask(&format!("EVAL {INCREMENT} 1 n")) {
                    Value::Integer(count) => counts.push(count),
                    other => assert!(has_prefix(&other, "TRYAGAIN "), "{other:?}"),
                }
            }
            counts
        })
    };
    let (clients, mut observer) = ([1, 1, 2].map(increment), cluster.connect(leader));
    wait_until("scripts run", || observer.ask("STRLEN n") != Value::Integer(0));
    cluster.stop_server(leader);
    let mut counts = clients.map(|client| client.join().expect("no panic")).concat();
    counts.sort_unstable();
    assert_eq!(counts, Vec::from_iter(1..=120));
}

#[test]
fn a_script_keeps_its_place_in_a_pipeline_and_the_watch_of_its_client() {
    let cluster = Cluster::start(1);
    let (mut client, eval) = (cluster.connect(cluster.leader()), format!("EVAL {INCREMENT} 1 n"));
    let replies = pipeline(&mut client, ["SET n 5", &eval, "INCR n", &eval, "STRLEN n"]);
    assert_eq!(replies[1..], [6, 7, 8, 1].map(Value::Integer));
    let replies = pipeline(&mut client, ["WATCH n", &eval, "MULTI", "INCR n", "EXEC"]);
    assert_eq!((&replies[1], &replies[4]), (&Value::Integer(9), &Value::Null));
    let [_, queued, exec] = pipeline(&mut client, ["MULTI", &eval, "EXEC"]);
    assert!(has_prefix(&queued, "ERR ") && has_prefix(&exec, "EXECABORT "), "{queued:?}");
    let Value::Integer(session) = client.ask("SESSION") else { panic!("no session") };
    assert!(has_prefix(&client.ask(&format!("ONCE {session} 1 0 {eval}")), "ERR "));
    assert_eq!(client.ask("GET n"), Value::bulk("9"));
}

#[test]
fn the_text_of_a_scripts_own_error_does_not_fail_its_pipeline() {
    let cluster = Cluster::start(1);
    let eval = "EVAL return{err='TRYAGAIN'..string.char(32)..'later'} 0";
    let [error, next] = pipeline(&mut cluster.connect(cluster.leader()), [eval, "INCR n"]);
    assert!(has_prefix(&error, "TRYAGAIN later"), "{error:?}");
    assert_eq!(next, Value::Integer(1));
}

#[test]
fn scripts_over_their_limits_disturb_neither_the_leader_nor_other_clients() {
    let cluster = Cluster::start(3);
    let leader = cluster.leader();
    let term = || cluster.servers[leader].as_ref().expect("it runs").client().status().term;
    let (before, mut heavy, mut other) = (term(), cluster.connect(leader), cluster.connect(leader));
    let scripts = [
        "while(true)do\tend",
        "local\ts=('x'):rep(1e6)while(true)do\ts:upper()end",
        "local\ts='x'while(true)do\ts=s..s\tend",
        "local\ts=('x'):rep(1e6)return{s,s,s,s,s}",
    ];
    let call = |script| encode(&format!("EVAL redis.call('INCR','n');{script} 1 n"));
    heavy.send(&scripts.map(call).concat().repeat(3));
    for count in 1..=12 {
        assert_eq!(other.ask("INCR n"), Value::Integer(count));
        let reply = heavy.receive().expect("it answers");
        assert!(has_prefix(&reply, "ERR the script is over the limit of "), "{reply:?}");
    }
    assert_eq!(term(), before);
}
