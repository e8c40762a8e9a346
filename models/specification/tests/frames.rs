//! Tests of the frames of a run.

use quorate_specification::{
    Scenario, SnapshotFrame, abridged_frames, abridged_record, first_difference, frames, record,
    replay,
};

#[test]
fn frames_follow_an_election() {
    let text = "scenario version=1\nsetting servers=3 network=faulty\nelect n1 {n2}\nend\n";
    let scenario = Scenario::parse(text).expect("the text is a scenario");
    let frames = frames(&scenario).expect("the scenario is possible");
    let first = &frames[0];
    assert!(first.action.is_none() && first.servers.iter().all(Option::is_some));
    let last = frames.last().expect("there are several frames");
    let leader = last.servers[0].as_ref().expect("the last action has changed n1");
    assert_eq!((leader.role, leader.term, leader.log.len()), ("leader", 1, 1));
    assert!(last.servers[2].is_none(), "n3 has received no message");
    assert!(last.reached.contains(&"leader_elected") && last.violated.is_empty());
    assert!(leader.can.contains(&"election_timeout n1".to_owned()));
}

#[test]
fn frames_continue_after_a_violation() {
    let text = "scenario version=1\nsetting servers=3 network=faulty\nelect n1 {n2}\nwipe n2\n\
                elect n3 {n2}\nsettle\nsync n1 1\nend\n";
    let frames = frames(&Scenario::parse(text).expect("a scenario")).expect("it is possible");
    let first = frames.iter().position(|frame| !frame.violated.is_empty());
    assert!(first.is_some_and(|first| frames.len() > first + 10));
    assert_eq!(frames.last().map(|last| last.line), Some(6), "n1 has no pending write");
}

#[test]
fn the_initial_state_is_checked() {
    let leader = |id: &str, others: &str| {
        format!("{id} leader term=1 vote={id} log=[1:noop] first=1 {others}\n")
    };
    let text = "scenario version=1\nsetting servers=3 network=faulty\n".to_owned()
        + &leader("n1", "n2(next=2) n3(next=2)")
        + &leader("n2", "n1(next=2) n3(next=2)")
        + "end\n";
    let frames = frames(&Scenario::parse(&text).expect("a scenario")).expect("it is possible");
    let violated: Vec<&str> = frames[0].violated.iter().map(|(name, _)| *name).collect();
    assert!(violated.contains(&"ElectionSafety"), "{violated:?}");
}

/// n3 lacks the last entry in the snapshot of its leader, and installs it.
#[test]
fn frames_show_where_each_log_begins() {
    let text = "scenario version=1\nsetting servers=3 network=faulty\nelect n1 {n2}\nsettle\n\
                propose n1 r1\nsettle {n1,n2}\ncompact n1 2\n\
                deliver n1>n3 AppendEntries previous=2@1\ndeliver n3>n1 AppendRejected\n\
                deliver n1>n3 InstallSnapshot\nsync n3 1\nend\n";
    let frames = frames(&Scenario::parse(text).expect("a scenario")).expect("it is possible");
    let snapshot = SnapshotFrame { index: 2, term: 1 };
    let [.., compacted, _, _, installed, synced] = &frames[..] else { panic!("too few frames") };
    let leader = compacted.servers[0].as_ref().expect("the snapshot has changed n1");
    assert_eq!((leader.snapshot, leader.disk_snapshot), (snapshot, snapshot));
    assert!(leader.log.is_empty() && leader.disk.is_empty());

    let follower = installed.servers[2].as_ref().expect("the message has changed n3");
    assert_eq!((follower.snapshot, follower.disk_snapshot), (snapshot, SnapshotFrame::default()));
    assert_eq!((follower.log.len(), follower.disk.len()), (0, 1));
    assert_eq!((follower.writes[0].keep, follower.writes[0].snapshot), (1, Some(snapshot)));

    let follower = synced.servers[2].as_ref().expect("the write has changed n3");
    assert_eq!((follower.disk_snapshot, follower.disk.len()), (snapshot, 0));
    assert!(synced.did.contains(&"restores the snapshot up to 2".to_owned()), "{:?}", synced.did);
}

/// A run with this many writes. n3 lags behind in the middle, and n2 takes a snapshot.
fn long_run(writes: usize) -> String {
    let write = |number| match number {
        10 => "propose n1 r10\nsettle\ncompact n2 5\n".to_owned(),
        70..75 => format!("propose n1 r{number}\nsettle {{n1,n2}}\n"),
        _ => format!("propose n1 r{number}\nsettle\n"),
    };
    let writes: String = (1..=writes).map(write).collect();
    format!(
        "scenario version=1\nsetting servers=3 network=faulty\nelect n1 {{n2}}\nsettle\n{writes}end\n"
    )
}

#[test]
fn abridged_frames_are_the_ends_of_whole_frames() {
    let scenario = Scenario::parse(&long_run(80)).expect("a scenario");
    let mut whole = frames(&scenario).expect("it is possible").into_iter();
    let mut last_line = String::new();
    let end = abridged_frames(&scenario, |short| {
        let mut whole = whole.next().expect("as many frames");
        assert_eq!(whole.committed.drain(..).len() as u64, short.committed);
        let pairs = whole.servers.iter_mut().zip(&short.frame.servers).zip(&short.omitted);
        for ((whole, short), omitted) in pairs {
            let (Some(whole), Some(short)) = (whole, short) else { continue };
            whole.log.drain(..omitted.saturating_sub(whole.snapshot.index) as usize);
            whole.disk.drain(..omitted.saturating_sub(whole.disk_snapshot.index) as usize);
            assert!(short.log.len() < 32 && short.line.len() < 1000, "{}", short.line);
            whole.line.clone_from(&short.line);
            if short.id == "n2" {
                last_line.clone_from(&short.line);
            }
        }
        assert_eq!(short.frame, whole);
        Ok(())
    });
    assert!(last_line.contains(" log=5@1+[..57,1:c57,"), "{last_line}");
    assert_eq!(end.expect("it is possible")[0].log.len(), 81);
}

#[test]
fn long_runs_keep_their_records_and_the_indices_in_their_violations() {
    let text = long_run(80).replace("end\n", "wipe n3\nexpect violated AppliedKept\nend\n");
    let run = |text: &str| replay(&Scenario::parse(text).expect("a scenario")).expect("possible");
    let first = run(&text);
    let why = "n3 applied the no-op of term 1 at index 1, where its disk has no entry";
    assert_eq!(first.violation.as_ref().map(|found| found.why.as_str()), Some(why));
    let (whole, abridged) = (record(&text, &first), abridged_record(&text, &first));
    assert!(!whole.contains("[..") && abridged.contains(" *log=[..16,1:c16,"));
    assert!(!abridged.contains("-log=[..") && abridged.len() < whole.len());
    for recorded in [whole, abridged] {
        assert_eq!(first_difference(&recorded, &run(&recorded)), None);
        let changed = recorded.replace("1:c80]", "1:c81]");
        assert!(first_difference(&changed, &run(&changed)).is_some());
    }
}
