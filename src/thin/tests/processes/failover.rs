//! Directed faults of three servers.

use crate::cluster::{Cluster, Connection, others};

#[test]
fn writes_survive_a_failover_and_torn_lines() {
    let mut cluster = Cluster::running("failover", 3);
    let leader = cluster.execute("set greeting hello").leader;
    cluster.kill(leader);
    assert_eq!(cluster.execute("get greeting").answer, "value hello");
    cluster.start(leader);

    // The second round shows that a recovered file can grow and recover again.
    for value in ["1", "2"] {
        cluster.execute(&format!("set round {value}"));
        cluster.kill_all();
        for server in cluster.servers() {
            // The line ends within a character.
            cluster.append(server, b"0123abcd {\"entries\":[\"\xc3");
        }
        cluster.start_all();
        assert_eq!(cluster.execute("get round").answer, format!("value {value}"));
    }
}

#[test]
fn follower_catches_up_with_the_largest_messages() {
    let mut cluster = Cluster::init("largest", 3);
    cluster.start(0);
    cluster.start(1);
    // More than a whole batch of the longest lines, with a character that JSON turns into six.
    let value = "\u{1}".repeat(1024 - "set k \n".len());
    for _ in 0..70 {
        cluster.execute(&format!("set k {value}"));
    }

    // The next write needs the server whose log is empty.
    cluster.kill(0);
    cluster.start(2);
    assert_eq!(cluster.execute("set k v").answer, "ok");
}

#[test]
fn paused_leader_returns_no_stale_value() {
    let mut cluster = Cluster::running("stale", 3);
    // When the old leader resumes, its reads race with the messages of its successor. So the test
    // has many reads, and several rounds.
    for round in 0..3 {
        let leader = cluster.execute("set k stale").leader;
        let mut readers: Vec<Connection> = (0..16).map(|_| cluster.connect(leader)).collect();
        for reader in &mut readers {
            reader.ask("get k").unwrap();
        }

        cluster.process(leader).pause();
        cluster.execute_at(&others(leader), &format!("set k {round}"));
        for reader in &mut readers {
            reader.send("get k").unwrap();
        }
        cluster.process(leader).resume();

        for reader in &mut readers {
            assert_ne!(reader.receive().unwrap(), "value stale");
        }
    }
}
