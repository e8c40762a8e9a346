//! Tests transactions, sessions and stale reads on three servers on loopback.

use crate::common::{Cluster, Connection, has_prefix, pipeline, wait_until};
use quorate_kv::resp::Value;

fn session(connection: &mut Connection) -> i64 {
    let Value::Integer(id) = connection.ask("SESSION") else { panic!("no session") };
    id
}

#[test]
fn a_transaction_takes_effect_once_and_its_watch_survives_a_failover() {
    let mut cluster = Cluster::start_with_failover(3);
    let leader = cluster.leader();
    let [mut one, mut other] = [1, 2].map(|step| cluster.connect((leader + step) % 3));
    let exec = format!("ONCE {} 1 0 EXEC", session(&mut one));
    assert_eq!(other.ask("WATCH n"), Value::OK);
    let transaction = ["MULTI", "INCR n", "GET missing", &exec];
    let expected = Value::Array(vec![Value::Integer(1), Value::Null]);
    assert_eq!(pipeline(&mut one, transaction)[3], expected);
    assert_eq!(pipeline(&mut cluster.connect(leader), ["MULTI", "INCR n"])[0], Value::OK);
    cluster.stop_server(leader);
    cluster.leader();
    assert_eq!(pipeline(&mut one, transaction)[3], expected);
    assert_eq!(pipeline(&mut other, ["MULTI", "INCR n", "EXEC"])[2], Value::Null);
    let replies = pipeline(&mut other, ["WATCH n", "MULTI", "INCR n", "EXEC"]);
    assert_eq!(replies[3], Value::Array(vec![Value::Integer(2)]));
}

#[test]
fn exec_aborts_after_an_oversized_watch_only() {
    let cluster = Cluster::start(1);
    let mut client = cluster.connect(cluster.leader());
    let [after_watch, after_get] = ["watch", "GET"].map(|name| {
        let reply = client.ask(&format!("{name} {}", "k".repeat(5_000_000)));
        assert!(has_prefix(&reply, "ERR the command is over"), "{reply:?}");
        pipeline(&mut client, ["MULTI", "INCR n", "EXEC"])[2].clone()
    });
    assert!(has_prefix(&after_watch, "EXECABORT"), "{after_watch:?}");
    assert_eq!(after_get, Value::Array(vec![Value::Integer(1)]));
}

#[test]
fn a_write_to_another_key_aborts_no_transaction() {
    let cluster = Cluster::start(1);
    let mut client = cluster.connect(cluster.leader());
    wait_until("the version has risen", || client.ask("FLUSHDB") == Value::OK);
    // At cluster version 2, these keys share a bucket.
    let order = ["WATCH account:2670", "INCR next-order", "MULTI", "INCR account:2670", "EXEC"];
    for balance in [1, 2] {
        assert_eq!(pipeline(&mut client, order)[4], Value::Array(vec![Value::Integer(balance)]));
    }
}

#[test]
fn no_write_runs_behind_one_whose_session_is_gone() {
    let cluster = Cluster::start(1);
    let mut client = cluster.connect(cluster.leader());
    assert_eq!(client.ask("SET k 0"), Value::OK);
    let evicted = session(&mut client);
    // These evict the session of the server, too.
    (0..10).for_each(|_| _ = pipeline(&mut client, ["SESSION"; 1000]));
    let once = format!("ONCE {} 1 0 INCR k", session(&mut client));
    assert_eq!(pipeline(&mut client, ["SET k 1", &once]), [Value::OK, Value::Integer(2)]);
    let [first, second] = pipeline(&mut client, [&format!("ONCE {evicted} 1 0 DEL k"), "INCR k"]);
    assert!(has_prefix(&first, "NOSESSION") && has_prefix(&second, "TRYAGAIN"), "{second:?}");
}

#[test]
fn a_retry_without_a_kept_reply_may_have_had_an_effect() {
    let cluster = Cluster::start(1);
    let mut client = cluster.connect(cluster.leader());
    let id = session(&mut client);
    let [first, second] = [1, 2].map(|number| format!("ONCE {id} {number} {} INCR n", number - 1));
    let [.., retry] = pipeline(&mut client, [&first, &second, &first]);
    assert!(matches!(&retry, Value::Error(text) if text.contains("may have had one")), "{retry:?}");
}

#[test]
fn readonly_waits_until_the_store_is_rebuilt() {
    let mut cluster = Cluster::start_with_failover(3);
    let read =
        |cluster: &Cluster| pipeline(&mut cluster.connect(0), ["READONLY", "GET k"])[1].clone();
    assert_eq!(cluster.connect(cluster.leader()).ask("SET k v"), Value::OK);
    wait_until("the first server has the key", || read(&cluster) == Value::bulk("v"));
    [1, 2].into_iter().for_each(|place| cluster.stop_server(place));
    assert_eq!(read(&cluster), Value::bulk("v"), "a rebuilt store needs no leader");
    cluster.stop_server(0);
    cluster.start_server(0);
    assert!(has_prefix(&read(&cluster), "TRYAGAIN"));
    cluster.start_server(1);
    wait_until("the store is rebuilt", || !has_prefix(&read(&cluster), "TRYAGAIN"));
    assert_eq!(read(&cluster), Value::bulk("v"));
}
