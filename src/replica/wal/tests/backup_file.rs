//! A backup replaces the earlier file only if it is intact, also while others use the same name.

use quorate_text::output::Destination;
use quorate_wal::{RealFiles, SnapshotReader, save_backup};
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::thread;

/// Returns the path of a backup in an empty directory.
fn target(name: &str) -> PathBuf {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("wal backup {name}"));
    let _ = fs::remove_dir_all(&directory);
    fs::create_dir_all(&directory).expect("created");
    directory.join("backup")
}

/// Returns the other files in the directory of a backup.
fn siblings(target: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(target.parent().expect("a directory")).expect("readable");
    entries.map(|entry| entry.expect("readable").path()).filter(|path| path != target).collect()
}

fn save(target: &Path, text: &str) {
    let destination = Destination::of(target).expect("a file");
    save_backup(&destination, &mut |out| out.write_all(text.as_bytes())).expect("saved");
}

fn read(target: &Path) -> String {
    let reader = SnapshotReader::open(RealFiles, target.to_owned()).expect("a backup");
    io::read_to_string(reader).expect("intact")
}

#[test]
fn a_damaged_backup_leaves_the_earlier_one() {
    let target = target("damaged");
    save(&target, "yesterday");
    let earlier = fs::read(&target).expect("readable");
    let destination = Destination::of(&target).expect("a file");

    // The header, the first length, and the data of two pieces. Lastly, the disk returns the blocks
    // of an older backup, whose checksums hold.
    let damages: [(u64, &[u8]); 5] =
        [(0, b"?"), (12, b"?"), (100, b"?"), (1_500_000, b"?"), (0, &earlier)];
    let data = vec![7; 2 << 20];
    for (offset, bytes) in damages {
        let saved = save_backup(&destination, &mut |out| {
            out.write_all(&data)?;
            let unfinished = File::options().write(true).open(&siblings(&target)[0])?;
            unfinished.write_all_at(bytes, offset)?;
            unfinished.sync_all()
        });

        let error = saved.expect_err("it is damaged");
        assert_eq!(error.kind(), ErrorKind::InvalidData, "offset {offset}: {error}");
        assert_eq!(read(&target), "yesterday");
        assert!(siblings(&target).is_empty());
    }
}

#[test]
fn backups_that_overlap_on_one_name_all_succeed() {
    let target = target("overlapping");
    let texts = ["a", "bb", "ccc", "dddd"].map(|word| word.repeat(10_000));
    thread::scope(|scope| {
        for text in &texts {
            let target = &target;
            scope.spawn(move || (0..10).for_each(|_| save(target, text)));
        }
    });

    assert!(texts.contains(&read(&target)));
    assert!(siblings(&target).is_empty());
}

#[test]
fn a_backup_that_cannot_replace_its_target_leaves_no_file() {
    let target = target("irreplaceable");
    let destination = Destination::of(&target).expect("a file");
    let saved = save_backup(&destination, &mut |out| {
        fs::create_dir(&target)?;
        out.write_all(b"today")
    });

    let error = saved.expect_err("a directory has taken the name");
    assert_eq!(error.kind(), ErrorKind::IsADirectory);
    assert!(!error.to_string().contains("mount"), "{error}");
    assert!(siblings(&target).is_empty());
}
