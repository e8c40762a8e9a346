//! Audits of recordings: every property holds on the steps of real servers.

use crate::harness::HARNESS;
use crate::refusals::assert_refused;
use quorate_kv::resp::Value;
use quorate_server_support::Cluster;
use std::fs;
use std::path::Path;
use std::process::Command;

fn command(recordings: &Path) -> Command {
    let mut command = HARNESS.command();
    command.arg("audit").arg(recordings);
    command
}

/// Audits the recordings of a cluster. Returns the exit code and the output.
pub(crate) fn audit(cluster: &Cluster) -> (Option<i32>, String) {
    let output = command(&cluster.recordings()).output().expect("it runs");
    let text = [output.stdout, output.stderr].concat();
    (output.status.code(), String::from_utf8(text).expect("UTF-8"))
}

#[test]
fn recordings_are_audited_and_damage_is_refused() {
    let mut cluster = HARNESS.with_failover().prepare("recordings", 3, &[]);
    cluster.is_recorded = true;
    cluster.start_all();
    let leader = cluster.leader();
    let restarted = (leader + 1) % 3;
    let write = |cluster: &Cluster| {
        let mut client = cluster.connect(restarted);
        for _ in 0..20 {
            let reply = client.request_until_done(&["SET", "a", "1"], &["TRYAGAIN", "INDOUBT"]);
            assert_eq!(reply, Value::OK);
        }
    };
    write(&cluster);
    cluster.kill(restarted);
    cluster.start_server(restarted, &[]);
    cluster.wait_until_caught_up(restarted);
    write(&cluster);
    (0..3).for_each(|index| cluster.kill(index));

    let (code, report) = audit(&cluster);
    assert_eq!(code, Some(0), "{report}");
    assert!(report.starts_with("HOLDS: every property in "), "{report}");
    for index in 0..3 {
        let starts = if index == restarted { "2 starts" } else { "1 start" };
        let name = format!("n{}", index + 1);
        let range = format!("{starts}, from term 0 and index 0 to term ");
        let is_named = |line: &str| line.trim().starts_with(&name) && line.contains(&range);
        assert!(report.lines().any(is_named), "no {range:?} of {name} in {report}");
    }

    let file = cluster.recordings().join("n2-000001.record");
    let mut bytes = fs::read(&file).expect("a recording");
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    fs::write(&file, bytes).expect("written");
    let refusal = ["n2-000001.record: offset ", "the file is damaged here"];
    assert_refused(command(&cluster.recordings()), 65, &refusal);
    let missing = cluster.directory.join("missing");
    let path = missing.to_str().expect("UTF-8");
    assert_refused(command(&missing), 66, &[path, "No such file or directory"]);
}
