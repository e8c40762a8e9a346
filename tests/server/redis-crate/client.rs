//! The Rust crate `redis` as a client.
//!
//! The servers are the last build of the command. `cargo xtask test --ci tests` builds it first.

use quorate_server_support::ClusterHarness;
use quorate_server_support::{Cluster, LONG_REQUESTS, ONE_LEADER};
use quorate_support::{Harness, Signal, TIMEOUT, signal, wait_until};
use redis::{
    Commands, Connection, ErrorKind, ExistenceCheck, RedisError, RedisResult, Role,
    ServerErrorKind, SetExpiry, SetOptions, cmd, pipe,
};
use std::time::Instant;

const HARNESS: ClusterHarness = ClusterHarness::new(Harness::new(
    concat!(env!("CARGO_TARGET_TMPDIR"), "/../debug/quorate"),
    concat!(env!("CARGO_TARGET_TMPDIR"), "/redis_crate"),
));

/// Connects with a version of the protocol.
fn connect(port: u16, version: u8) -> RedisResult<Connection> {
    let client = redis::Client::open(format!("redis://127.0.0.1:{port}/0?protocol=resp{version}"))?;
    let connection = client.get_connection_with_timeout(TIMEOUT)?;
    connection.set_read_timeout(Some(TIMEOUT))?;
    connection.set_write_timeout(Some(TIMEOUT))?;
    Ok(connection)
}

/// Returns the client ports. The leader is first.
fn ports(cluster: &Cluster) -> Vec<u16> {
    let leader = cluster.leader();
    (0..3).map(|index| cluster.ports[(leader + index) % 3].clients).collect()
}

/// Returns the text of an error reply.
fn refused<T: std::fmt::Debug>(result: RedisResult<T>) -> String {
    let error = result.expect_err("an error");
    assert!(!error.is_io_error(), "the connection is broken: {error}");
    format!("{} {}", error.code().unwrap_or_default(), error.detail().unwrap_or_default())
}

fn every_command(connection: &mut Connection, prefix: &str) -> RedisResult<()> {
    let key = |name: &str| format!("{prefix}:{name}");
    let (one, none) = (key("one"), key("none"));
    assert_eq!(connection.ping::<String>()?, "PONG");
    assert_eq!(cmd("ECHO").arg("a b").query::<String>(connection)?, "a b");
    connection.set::<_, _, ()>(&one, 1)?;
    assert_eq!(connection.get::<_, Option<i64>>(&one)?, Some(1));
    assert_eq!(connection.get::<_, Option<i64>>(&none)?, None);
    let options = |check| SetOptions::default().conditional_set(check);
    let mut set =
        |value, options| connection.set_options::<_, _, Option<String>>(&one, value, options);
    assert_eq!(set(2, options(ExistenceCheck::NX))?, None);
    assert_eq!(set(2, options(ExistenceCheck::XX))?.as_deref(), Some("OK"));
    assert_eq!(set(3, SetOptions::default().get(true))?.as_deref(), Some("2"));
    let if_equal = |value| redis::ValueComparison::ifeq(value);
    assert_eq!(set(9, SetOptions::default().value_comparison(if_equal("8")))?, None);
    let done = set(4, SetOptions::default().value_comparison(if_equal("3")))?;
    assert_eq!(done.as_deref(), Some("OK"));
    assert!(!connection.set_nx::<_, _, bool>(&one, 5)?);
    assert_eq!(connection.getset::<_, _, i64>(&one, 6)?, 4);
    connection.mset::<_, _, ()>(&[(key("a"), 1), (key("b"), 2)])?;
    let found: Vec<Option<i64>> = connection.mget(&[key("a"), none.clone(), key("b")])?;
    assert_eq!(found, [Some(1), None, Some(2)]);
    assert_eq!(connection.exists::<_, i64>(&[&one, &one, &none])?, 2);
    assert_eq!(connection.incr::<_, _, i64>(&one, 10)?, 16);
    assert_eq!(connection.decr::<_, _, i64>(&one, 4)?, 12);
    assert_eq!(connection.append::<_, _, i64>(&one, "34")?, 4);
    assert_eq!(connection.strlen::<_, i64>(&one)?, 4);
    assert_eq!(connection.del::<_, i64>(&[&one, &none])?, 1);
    let expiring = SetOptions::default().with_expiration(SetExpiry::EX(100));
    let begun = Instant::now();
    connection.set_options::<_, _, ()>(&one, "1", expiring)?;
    let left: u64 = connection.ttl(&one)?;
    assert!(left <= 100 && left + begun.elapsed().as_secs() >= 90, "{left}");
    assert!(connection.persist::<_, bool>(&one)?);
    assert_eq!(connection.ttl::<_, i64>(&one)?, -1);
    assert!(connection.pexpire::<_, bool>(&one, 1)?);
    wait_until("the key expires", || connection.exists::<_, bool>(&one) == Ok(false));
    assert!(cmd("DBSIZE").query::<i64>(connection)? >= 2);
    let mut listed: Vec<String> = (0..100).map(|number| key(&format!("listed{number}"))).collect();
    listed.sort();
    let pairs: Vec<(&String, i64)> = listed.iter().map(|key| (key, 1)).collect();
    connection.mset::<_, _, ()>(&pairs)?;
    let found = connection.scan_match::<_, String>(key("listed*"))?;
    let mut found = found.collect::<RedisResult<Vec<String>>>()?;
    found.sort();
    assert_eq!(found, listed);
    let every_byte: Vec<u8> = (0..=255).chain(*b"\r\n$-1\r\n").collect();
    for value in ["Grüße, 世界 🦀".as_bytes(), &every_byte, b"", &[b'v'; 100_000]] {
        let key = key("Schlüssel 🔑");
        connection.set::<_, _, ()>(&key, value)?;
        assert_eq!(connection.get::<_, Vec<u8>>(&key)?, value);
    }
    cmd("READONLY").exec(connection)?;
    connection.get::<_, Option<i64>>(&none)?;
    cmd("READWRITE").exec(connection)
}

fn refusals(connection: &mut Connection, prefix: &str) -> RedisResult<()> {
    let text = format!("{prefix}:text");
    connection.set::<_, _, ()>(&text, "abc")?;
    let expected = "ERR value is not an integer or out of range";
    assert_eq!(refused(connection.incr::<_, _, i64>(&text, 1)), expected);
    let expected = "ERR unknown command 'NOSUCH', with args beginning with: 'a' ";
    assert_eq!(refused(cmd("NOSUCH").arg("a").exec(connection)).trim_end(), expected.trim_end());
    Ok(())
}

fn transactions(connection: &mut Connection, prefix: &str) -> RedisResult<()> {
    let key = format!("{prefix}:doubled");
    let replies: (String, i64) = pipe().atomic().set(&key, 1).incr(&key, 2).query(connection)?;
    assert_eq!(replies, ("OK".into(), 3));
    let (doubled,): (i64,) = redis::transaction(connection, &[&key], |connection, pipe| {
        let before: i64 = connection.get(&key)?;
        pipe.set(&key, 2 * before).ignore().get(&key).query(connection)
    })?;
    assert_eq!(doubled, 6);
    Ok(())
}

fn pipelines(connection: &mut Connection, prefix: &str) -> RedisResult<()> {
    let key = format!("{prefix}:pipelined");
    let mut many = pipe();
    // A read after a write waits for the disk, so there are few of them.
    for number in 0..3000 {
        many.set(&key, number).ignore();
        if number % 100 == 0 {
            many.get(&key);
        }
    }
    let found: Vec<i64> = many.query(connection)?;
    assert!(found.into_iter().eq((0..3000).step_by(100)));
    // An error of one command does not affect the others.
    let mut three = pipe();
    three.set(&key, "x").incr(&key, 1).get(&key).ignore_errors();
    let replies: Vec<RedisResult<String>> = three.query(connection)?;
    assert_eq!(replies.iter().map(Result::is_ok).collect::<Vec<_>>(), [true, false, true]);
    Ok(())
}

#[test]
fn all_servers_support_both_protocol_versions() {
    let cluster = HARNESS.start("redis_crate", 3);
    for version in [2, 3] {
        for (index, port) in ports(&cluster).into_iter().enumerate() {
            let prefix = format!("{version}:{index}");
            let mut connection = connect(port, version).expect("connected");
            every_command(&mut connection, &prefix).expect("a reply");
            refusals(&mut connection, &prefix).expect("a reply");
            transactions(&mut connection, &prefix).expect("a reply");
            pipelines(&mut connection, &prefix).expect("a reply");
            match cmd("ROLE").query::<Role>(&mut connection).expect("a reply") {
                Role::Primary { replicas, .. } => assert_eq!((index, replicas.len()), (0, 2)),
                Role::Replica { replication_state, .. } => {
                    assert_eq!((index > 0, replication_state.as_str()), (true, "connected"));
                }
                other => panic!("{other:?}"),
            }
        }
    }
}

fn is_try_again(error: &RedisError) -> bool {
    error.kind() == ErrorKind::Server(ServerErrorKind::TryAgain)
}

fn is_in_doubt(error: &RedisError) -> bool {
    error.kind() == ErrorKind::Extension && error.code() == Some("INDOUBT")
}

/// The crate repeats no write. So the final count is at most the number of writes with an unknown
/// outcome.
#[test]
fn unknown_and_failed_writes_have_different_errors() {
    // Each request without a leader takes this long.
    let options = [&ONE_LEADER[..], &["--request-timeout", "1s"]].concat();
    let cluster = HARNESS.with_failover().start_with("redis_crate_doubt", 3, &options);
    let leader = cluster.leader();
    let mut connection = connect(cluster.ports[leader].clients, 3).expect("connected");
    wait_until("the cluster works", || connection.set::<_, _, ()>("counted", 0).is_ok());
    let others = || (0..3).filter(|index| *index != leader);
    others().for_each(|index| cluster.servers[index].as_ref().expect("it runs").pause());
    let mut errors: Vec<RedisError> = Vec::new();
    // A slow sync lengthens the time until the leader steps down.
    wait_until("the leader refuses a write", || {
        let reply = connection.incr::<_, _, i64>("counted", 1);
        errors.push(reply.expect_err("an error without a majority"));
        errors.last().is_some_and(is_try_again)
    });
    others().for_each(|index| signal(Signal::CONT, cluster.pid(index)));
    // The leader accepted the first write. It had lost its majority before the last one.
    assert!(is_in_doubt(&errors[0]), "{errors:?}");
    assert!(errors.iter().all(|error| is_in_doubt(error) || is_try_again(error)), "{errors:?}");
    let in_doubt = errors.iter().filter(|error| is_in_doubt(error)).count();
    let mut counted = None;
    wait_until("a leader replies", || {
        counted = connection.get::<_, Option<usize>>("counted").ok();
        counted.is_some()
    });
    let counted = counted.flatten().unwrap_or(0);
    assert!(counted <= in_doubt, "{counted} of {in_doubt} unknown outcomes");
}

#[test]
fn only_connections_to_the_killed_leader_end() {
    let mut cluster = HARNESS.with_failover().start_with("redis_crate_kill", 3, &LONG_REQUESTS);
    let (leader, term) = cluster.leader_after(0);
    let port = cluster.ports[leader].clients;
    let follower = cluster.ports[(leader + 1) % 3].clients;
    let mut here = connect(port, 3).expect("connected");
    let mut there = connect(follower, 3).expect("connected");
    here.set::<_, _, ()>("kept", "here").expect("done");
    there.set::<_, _, ()>("other", "there").expect("done");
    cluster.kill(leader);
    let error = here.get::<_, String>("kept").expect_err("a closed connection");
    assert!(error.is_connection_dropped(), "{error:?}");
    let error = connect(port, 3).err().expect("no server");
    assert!(error.is_connection_refusal(), "{error:?}");
    // The connection to another server stays open, and its server waits for the next leader.
    there.set::<_, _, ()>("after", "1").expect("the next leader executes the write");
    assert!(cluster.leader_after(0).1 > term);
    cluster.start_server(leader, &[]);
    wait_until("the server accepts connections", || connect(port, 3).is_ok());
    let mut here = connect(port, 3).expect("connected");
    for (key, value) in [("kept", "here"), ("other", "there"), ("after", "1")] {
        wait_until("the value can be read", || match here.get::<_, String>(key) {
            Ok(found) => found == value,
            Err(error) => {
                assert!(is_try_again(&error), "{error:?}");
                false
            }
        });
    }
}

/// Sends a command until there is a reply, on new connections if necessary.
fn repeat(connection: &mut Option<Connection>, port: u16, command: &redis::Cmd) -> u64 {
    let mut reply = None;
    wait_until("the server replies", || {
        if connection.is_none() {
            *connection = connect(port, 3).ok();
        }
        reply = connection.as_mut().and_then(|connection| command.query(connection).ok());
        if reply.is_none() {
            *connection = None;
        }
        reply.is_some()
    });
    reply.expect("a reply")
}

#[test]
fn repeated_writes_count_once() {
    const WRITES: u64 = 300;
    let mut cluster = HARNESS.with_failover().start_with("redis_crate_once", 3, &LONG_REQUESTS);
    let leader = cluster.leader();
    let port = cluster.ports[leader].clients;
    // The writer must not finish before the last restart.
    let (sender, written) = std::sync::mpsc::sync_channel(10);
    let writer = std::thread::spawn(move || {
        let mut connection = None;
        let session = repeat(&mut connection, port, &cmd("SESSION"));
        for number in 1..=WRITES {
            let mut once = cmd("ONCE");
            once.arg(session).arg(number).arg(number - 1).arg("INCR").arg("counted");
            assert_eq!(repeat(&mut connection, port, &once), number);
            sender.send(number).expect("the test waits for all writes");
        }
    });
    for number in written {
        if number % 100 == 50 {
            cluster.kill(leader);
            cluster.start_server(leader, &[]);
        }
    }
    writer.join().expect("each write counts once");
    // The sessions of servers have even ids.
    let mut client = connect(port, 3).expect("connected");
    for session in (0..20).step_by(2) {
        let mut once = cmd("ONCE");
        let once = once.arg(session).arg(1_000).arg(0).arg("INCR").arg("counted");
        assert!(refused(once.query::<u64>(&mut client)).starts_with("NOSESSION "));
    }
}
