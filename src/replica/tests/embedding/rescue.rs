//! The rescue of the data from the directories of survivors.

use crate::application::{Counter, Data, Older, OlderData, SUM};
use crate::{configs, find, folder, open_all};
use quorate_replica::{Config, Replica, RescueError};
use std::error::Error;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

/// Returns the sum of a new cluster that begins with a backup.
fn sum_in(backup: &Path, name: &str) -> Data {
    let restored = configs(name, 1);
    Replica::<Counter>::restore(&restored[0], backup).expect("it is intact");
    open_all::<Counter>(&restored)[0].read(SUM).expect("it leads")
}

fn directories(configs: &[Config]) -> Vec<PathBuf> {
    configs.iter().map(|config| config.data.clone()).collect()
}

#[test]
fn the_most_recent_survivor_gives_its_snapshot_and_its_later_entries() {
    let mut configs = configs("survivors", 3);
    // Some of these writes fill half of the log, so they end up in a snapshot.
    configs.iter_mut().for_each(|config| config.limits.max_log_bytes = 8 << 20);
    let mut replicas = open_all::<Counter>(&configs);
    let mut sum = 0;
    while replicas.iter().any(|replica| replica.client().status().snapshot.last.index.0 == 0) {
        sum += u64::from(replicas[0].write(Data::Text("x".repeat(200_000))).is_ok());
    }
    let lagging = find(&replicas, false);
    drop(replicas.remove(lagging));
    replicas[0].write(Data::Number(1000)).expect("a majority runs");
    replicas[0].catch_up().expect("a majority runs");
    let current = replicas[0].client().status().id;
    drop(replicas);

    let backup = folder("survivors").join("backup");
    let link = folder("survivors").join("link");
    symlink(&backup, &link).expect("linked");
    let mut survivors = vec![configs[lagging].data.clone()];
    let report = Replica::rescue(&survivors, Counter::default(), &backup).expect("it is intact");
    assert!(!report.is_complete && report.to_string().contains("may be lost"), "{report}");
    assert!(matches!(sum_in(&backup, "rescued"), Data::Number(old) if 0 < old && old <= sum));

    survivors.push(configs[current.get() as usize - 1].data.clone());
    let report = Replica::rescue(&survivors, Counter::default(), &link).expect("they are intact");
    assert!(report.is_complete && report.server == current, "{report}");
    assert_eq!(sum_in(&backup, "rescued"), Data::Number(sum + 1000));
}

#[test]
fn each_refusal_names_its_remedy_and_writes_no_backup() {
    let mut configs = [configs("refused_a", 1), configs("refused_b", 1)].concat();
    let backup = folder("refused_a").join("backup");
    let refusal = |directories: &[PathBuf], backup: &Path| {
        let error = Replica::rescue(directories, Counter::default(), backup).expect_err("refused");
        assert!(!backup.exists());
        error.to_string()
    };
    let replicas = open_all::<Older>(&configs);
    replicas[0].write(OlderData::Number(1)).expect("it leads");
    let both = directories(&configs);
    assert!(refusal(&both, &backup).ends_with("stop its server first"));
    drop(replicas);

    assert!(refusal(&both, &backup).ends_with("leave one of them out"));
    assert!(refusal(&[], &backup).starts_with("no directory"));
    assert!(refusal(&both[..1], &both[0].join("backup")).contains("outside of the directories"));
    let link = folder("refused_a").join("link");
    symlink(both[0].join("backup"), &link).expect("linked");
    assert!(refusal(&both[..1], &link).contains("outside of the directories"));
    let error = Replica::rescue(&both[..1], Older, &backup).expect_err("it has no snapshots");
    assert!(
        error.source().is_some() && error.to_string().contains("implement `freeze`"),
        "{error}"
    );

    configs[1].data = folder("refused_b").join("new");
    let error = Replica::<Counter>::restore(&configs[1], &both[0]).expect_err("a directory");
    assert!(error.to_string().contains("`Replica::rescue`"), "{error}");
}

#[test]
fn a_damaged_log_is_used_only_on_request() {
    let configs = configs("flipped", 1);
    let replica = open_all::<Counter>(&configs).remove(0);
    for text in ["first", "the damaged write", "third", "fourth"] {
        replica.write(Data::Text(text.into())).expect("it leads");
    }
    drop(replica);
    for file in fs::read_dir(&configs[0].data).expect("readable") {
        let path = file.expect("readable").path();
        let mut bytes = fs::read(&path).expect("readable");
        if let Some(place) = bytes.windows(7).position(|word| word == b"damaged") {
            bytes[place] ^= 1;
            fs::write(&path, bytes).expect("writable");
        }
    }

    let backup = folder("flipped").join("backup");
    let refused = Replica::rescue(&directories(&configs), Counter::default(), &backup);
    assert!(matches!(refused, Err(RescueError::Damaged { .. })), "{refused:?}");
    let report = Replica::rescue_damaged(&directories(&configs), Counter::default(), &backup);
    assert!(!report.expect("it is accepted").is_complete);
    assert_eq!(sum_in(&backup, "repaired"), Data::Number(1));
}
