//! Follows the guide's recipes for backups, through the loss of all machines.

use super::{Machines, blocks};
use std::fs;

/// Saves the users and a compressed backup, which only their owner may read.
pub(super) fn save_and_compress(machines: &mut Machines) {
    machines.follow(&blocks("Save the users").concat());
    let verdict = machines.follow(&blocks("Compress a backup").concat());
    assert!(verdict.starts_with("SOUND"), "{verdict}");
    assert_eq!(machines.run("stat -c %a orders.backup.gz orders.users"), "600\n600\n");
}

/// Replaces the machines of all servers by empty ones.
pub(super) fn lose_all_machines(machines: &mut Machines) {
    machines.servers.clear();
    for n in 1..=3 {
        let folder = machines.folder.join(format!("10.0.0.{n}"));
        fs::remove_dir_all(&folder).expect("it exists");
        fs::create_dir(&folder).expect("created");
    }
}

/// Tries a compressed backup while no server runs, under a new name and under the earlier one.
pub(super) fn a_failed_backup_changes_no_file(machines: &Machines) {
    let recipe = blocks("Compress a backup")[0].replace("you$ ", "");
    let files = || machines.run("sha256sum *.backup*");
    let before = files();
    for name in ["later.backup", "orders.backup"] {
        machines.must_fail(&recipe.replace("orders.backup", name), "10.0.0.1:6379");
        assert_eq!(files(), before);
    }
}

/// Starts a new cluster from the files that the operator has saved.
pub(super) fn restore(machines: &mut Machines) {
    let [fetch_users, certificates, first] = &blocks("Restore a backup")[..] else {
        panic!("three blocks")
    };
    machines.run("gunzip orders.backup.gz");
    machines.must_fail(&fetch_users.replace("you$ ", ""), "certs/users");

    machines.follow(certificates);
    for n in 1..=3 {
        let commands = first
            .replace("n1", &format!("n{n}"))
            .replace("--id 1", &format!("--id {n}"))
            .replace("10.0.0.1", &format!("10.0.0.{n}"))
            .replace(&format!("--peer {n}=10.0.0.{n}"), "--peer 1=10.0.0.1");
        machines.follow(&commands);
    }
}
