use crate::session::Session;
use quorate_core::{Index, ServerId};
use quorate_kv::{Command, Condition};
use quorate_peers::forwarding::SessionCommand;
use quorate_replica::{Config, Replica};
use quorate_runtime::StateMachine;
use quorate_server::{Machine, SharedStore};
use quorate_wal::{RealFiles, save_snapshot};
use std::fs;
use std::path::PathBuf;

/// Saves a store with some keys.
fn save(session: &Session, file: &str, keys: u8) {
    let mut state = Machine::new(SharedStore::default());
    for number in 0..keys {
        let (key, value) = (vec![number].into(), vec![7; 10].into());
        let set = Command::Set { key, value, condition: Condition::Always, get: false };
        state.apply(Index(1), &SessionCommand::Always(set).into());
    }
    let path = session.directory.join(file);
    let mut data = state.freeze().expect("a store has snapshots");
    save_snapshot(&RealFiles, &path, &mut data).expect("saved");
}

#[test]
fn snapshots_and_backups_are_checked() {
    let mut session = Session::new("snapshots");
    save(&session, "backup", 3);
    assert_eq!(session.run("snapshot backup").code, Some(0));
    fs::create_dir(session.directory.join("n1")).expect("a directory");
    session.run("snapshot n1").must_fail(66);
    save(&session, "n1/snapshot-12-3.snap", 1);
    save(&session, "n1/snapshot-4-2.snap", 0);
    session.write("n1/snapshot-20-3.snap.tmp", "unfinished");
    assert_eq!(session.run("snapshot n1").code, Some(0));

    // Flip one bit, and truncate the file.
    let whole = fs::read(session.directory.join("backup")).expect("a file");
    let mut damaged = whole.clone();
    damaged[40] ^= 1;
    session.write("n1/snapshot-12-3.snap", &damaged);
    session.write("cut", &whole[..whole.len() - 4]);
    session.write("text", "no snapshot at all");
    let path = session.directory.join("other");
    save_snapshot(&RealFiles, &path, &mut |out| out.write_all(b"no store")).expect("saved");
    for (file, code) in [("n1", 65), ("cut", 65), ("text", 65), ("other", 0)] {
        assert_eq!(session.run(&format!("snapshot {file}")).code, Some(code), "{file}");
    }
    session.run("snapshot missing").must_fail(66);
    session.end();
}

/// The state machine of another program.
struct Notes;

impl StateMachine for Notes {
    type Command = String;
    type Query = ();
    type Reply = ();

    fn apply(&mut self, _: Index, _: &String) {}

    fn query(&self, (): &()) {}
}

/// Lets that program write its log, and returns the directory.
fn write_notes(session: &Session, notes: &[String]) -> PathBuf {
    let (id, data) = (ServerId::new(1).expect("not zero"), session.directory.join("n1"));
    let mut config = Config::new("notes", id, &data, "127.0.0.1:0");
    (config.create, config.log.segment_bytes) = (true, 1 << 20);
    config.timing.request_timeout = quorate_support::TIMEOUT;
    let replica = Replica::open(config, Notes).expect("it opens");
    notes.iter().for_each(|note| replica.write(note.clone()).expect("it leads"));
    data
}

#[test]
fn the_log_of_another_program_is_damaged_only_if_its_checksums_fail() {
    let mut session = Session::new("foreign-log");
    let notes = ["a note that is longer than the store has kinds of commands", "second", "third"];
    let data = write_notes(&session, &notes.map(String::from));
    let log = session.run("log n1");
    assert!(log.code == Some(0) && log.stdout.contains("of another program"), "{}", log.stdout);
    // An empty store is no rescue of that program's data.
    let restore = session.run("restore n1 --accept-damage --id 1 --cluster notes --data new");
    assert!(restore.code == Some(65) && restore.stderr.contains("another program"));

    let mut bytes = fs::read(data.join("segment-00000001.wal")).expect("a segment");
    let second = bytes.windows(6).position(|word| word == b"second").expect("it was written");
    bytes[second] ^= 1;
    session.write("n1/segment-00000001.wal", &bytes);
    let log = session.run("log n1");
    assert!(log.code == Some(65) && log.stdout.contains("DAMAGED"), "{}", log.stdout);
}

#[test]
fn the_log_of_another_program_needs_its_first_segment() {
    let mut session = Session::new("foreign-segments");
    let data = write_notes(&session, &["note".repeat(200_000), "more".repeat(200_000)]);
    assert_eq!(session.run("log n1").code, Some(0));
    fs::remove_file(data.join("segment-00000001.wal")).expect("a segment");
    let log = session.run("log n1");
    assert!(log.code == Some(65) && log.stdout.contains(": missing;"), "{}", log.stdout);
}

#[test]
fn wrong_backups_and_directories_are_not_restored() {
    let mut session = Session::new("restore");
    let options = "--id 1 --cluster orders --data";
    save(&session, "backup", 3);
    session.write("text", "no snapshot at all");
    session.run(&format!("restore text {options} n1")).must_fail(65);
    session.run(&format!("restore missing {options} n1")).must_fail(66);
    assert!(!session.directory.join("n1").exists());

    assert_eq!(session.run(&format!("restore backup {options} n1")).code, Some(0));
    session.run(&format!("restore backup {options} n1")).must_fail(73);
    let log = session.run("log n1");
    assert!(log.code == Some(0) && log.stdout.contains("snapshot up to 1@1;"), "{}", log.stdout);

    // A crash before the log was complete.
    fs::remove_file(session.directory.join("n1/segment-00000001.wal")).expect("a segment");
    let serve = format!("serve {options} n1 --peer-listen 127.0.0.1:0 --client-listen 127.0.0.1:0");
    for init in ["", " --init"] {
        let run = session.run(&format!("{serve}{init}"));
        let is_refused = run.code == Some(65) && run.stderr.contains("`quorate restore`");
        assert!(is_refused, "{}", run.stderr);
    }
    assert_eq!(session.run(&format!("restore backup {options} n1")).code, Some(0));
}
