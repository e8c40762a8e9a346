//! Today's servers start from the directories, backups and settings of a release.
//!
//! Each list asks for every key with its value and its deadline, and repeats the writes of every
//! client session. A repeated write must return its remembered reply, and have no effect.

use crate::facts;
use crate::observe::{self, Run};
use crate::release::Release;
use crate::{HARNESS, SERVERS};
use base64::prelude::{BASE64_STANDARD, Engine};
use quorate_core::ServerId;
use quorate_kv::resp::Value;
use quorate_peers::certificates::{certified_name, operator_name};
use quorate_server_support::{Client, Cluster, info};
use quorate_support::{TIMEOUT, wait_for};
use std::{fs, io};

/// Prepares a cluster whose directory holds the stored files of a release.
fn prepare(release: &Release, test: &str, count: usize) -> Cluster {
    let cluster = SERVERS.prepare(&release.scratch(test), count, &[]);
    release.unpack(cluster.directory.clone());
    cluster
}

#[track_caller]
fn must_serve(release: &Release, list: &str, port: u16) {
    release.list(list).must_hold(|section| observe::redis(port, &section.request));
}

/// Starts a single server from a data directory, and compares its store with a list.
#[track_caller]
fn must_serve_alone(release: &Release, mut cluster: Cluster, data: &str, list: &str) {
    cluster.set_data_directory(0, cluster.directory.join(data));
    cluster.start_server(0, &[]);
    must_serve(release, list, cluster.ports[cluster.leader()].clients);
}

#[test]
fn a_server_starts_from_a_log_without_a_snapshot() {
    for release in Release::all() {
        must_serve_alone(&release, prepare(&release, "single", 1), "single", "content/single.txt");
    }
}

#[test]
fn a_cluster_with_replaced_servers_starts_from_snapshots_and_logs() {
    for release in Release::all() {
        // n4 and n5 have replaced n3 and n2. The options override the addresses in the logs.
        let (mut cluster, members) = (prepare(&release, "cluster", 5), [0, 3, 4]);
        for index in members {
            cluster.set_data_directory(
                index,
                cluster.directory.join(format!("cluster/n{}", index + 1)),
            );
            cluster.start_server(index, &[]);
        }
        must_serve(&release, "content/cluster.txt", cluster.ports[cluster.leader()].clients);
        // After READONLY, each server reads from its own store.
        for index in members {
            cluster.wait_until_caught_up(index);
            release.list("content/cluster.txt").must_hold(|section| {
                let commands = format!("READONLY; {}", section.request);
                let replies = observe::replies(cluster.ports[index].clients, &commands);
                facts::of_replies(replies.strip_prefix(b"+OK\r\n").expect("the reply to READONLY"))
            });
        }
    }
}

#[test]
fn a_snapshot_has_its_keys_and_sessions() {
    for release in Release::all() {
        let cluster = prepare(&release, "snapshot", 1);
        let names = release.names_in("files/cluster/n5");
        let file = names.iter().find(|name| name.ends_with(".snap")).expect("a snapshot");
        let restore = format!("restore cluster/n5/{file} --id 1 --cluster test --data new");
        Run::output_of(&cluster.directory, &restore);
        must_serve_alone(&release, cluster, "new", "content/snapshot.txt");
    }
}

/// During an upgrade, another checksum of the same data would raise a critical alert.
#[test]
fn a_snapshot_keeps_its_checksum() {
    for release in Release::with("content/checksum.txt") {
        let mut cluster = prepare(&release, "checksum", 5);
        cluster.set_data_directory(4, cluster.directory.join("cluster/n5"));
        cluster.start_server(4, &[]);
        let port = cluster.http_port(4);
        let list = release.list("content/checksum.txt");
        wait_for(|| {
            list.compare(|section| observe::http(port, &cluster.directory, &section.request))
        });
    }
}

/// The snapshot of this server has no checksum, so it can know them only from its file `checksums`.
#[test]
fn a_server_recalls_the_checksums_in_its_file() {
    for release in Release::with("content/kept_checksums.txt") {
        let mut cluster = prepare(&release, "kept_checksums", 1);
        cluster.set_data_directory(0, cluster.directory.join("checksummed"));
        cluster.start_server(0, &[]);
        let port = cluster.ports[cluster.leader()].clients;
        let list = release.list("content/kept_checksums.txt");
        wait_for(|| list.compare(|section| observe::redis(port, &section.request)));
    }
}

#[test]
fn a_backup_is_restored() {
    for release in Release::all() {
        let cluster = prepare(&release, "backup", 1);
        Run::output_of(&cluster.directory, "snapshot backup");
        Run::output_of(&cluster.directory, "restore backup --id 1 --cluster test --data new");
        must_serve_alone(&release, cluster, "new", "content/backup.txt");
    }
}

#[test]
fn the_directories_of_survivors_are_restored() {
    for release in Release::with("content/survivors.txt") {
        let cluster = prepare(&release, "survivors", 1);
        let restore = "restore cluster/n4 cluster/n5 --id 1 --cluster test --data new";
        Run::output_of(&cluster.directory, restore);
        must_serve_alone(&release, cluster, "new", "content/survivors.txt");
    }
}

#[test]
fn a_server_starts_from_a_restored_directory() {
    for release in Release::all() {
        let cluster = prepare(&release, "restored", 1);
        must_serve_alone(&release, cluster, "restored", "content/backup.txt");
    }
}

#[test]
fn the_cluster_command_opens_its_directory() {
    for release in Release::all() {
        let mut cluster = prepare(&release, "local", 1);
        let mut command = HARNESS.command();
        command.args(["cluster", "--data", "local"]).current_dir(&cluster.directory);
        cluster.try_start(0, &mut command).expect("the command starts");
        let port = wait_for(|| {
            let lines = cluster.lines(0);
            let port =
                lines.split_once("n1  redis-cli -p ").and_then(|(_, rest)| rest.split_once('\n'));
            let leads =
                |port: &u16| info(*port).is_some_and(|info| info["quorate_role"] == "leader");
            let port = port.and_then(|(port, _)| port.parse().ok()).filter(leads);
            port.ok_or_else(|| format!("timeout before the server leads\n{lines}"))
        });
        must_serve(&release, "content/local.txt", port);
        cluster.stop(0);
    }
}

#[test]
fn settings_users_and_the_certificate_authority_are_accepted() {
    for release in Release::all() {
        let mut cluster = prepare(&release, "settings", 1);
        let (files, port) = (cluster.directory.clone(), cluster.ports[0].clients);
        // The renewal keeps the authority, the users and the password.
        Run::output_of(&files, "certificates --cluster test credentials 1=127.0.0.1");
        for file in ["n1/ca.crt", "n1/users", "operator/ca.crt", "operator/password"] {
            let today = fs::read_to_string(files.join("credentials").join(file)).expect(file);
            assert_eq!(today, release.text(&format!("files/credentials/{file}")), "{file}");
        }
        let mut serve = HARNESS.command();
        serve.args(["serve", "--config", "settings.toml", "--init", "--stop-on-eof"]);
        serve.args(["--client-listen", &format!("127.0.0.1:{port}")]).current_dir(&files);
        cluster.try_start(0, &mut serve).expect("the server starts");
        wait_for(|| match leads(port) {
            Ok(true) => Ok(()),
            other => {
                Err(format!("timeout before the server leads: {other:?}\n{}", cluster.lines(0)))
            }
        });
        must_serve(&release, "content/settings.txt", port);

        let mut status = HARNESS.command();
        status.args(["status", &port.to_string()]);
        status.env("QUORATE_CREDENTIALS", files.join("credentials/operator"));
        let status = status.output().expect("the command starts");
        assert!(status.status.success(), "{}", String::from_utf8_lossy(&status.stderr));
    }
}

#[test]
fn a_server_joins_at_the_address_in_its_settings() {
    for release in Release::with("files/joining.toml") {
        let mut cluster = prepare(&release, "joining", 2);
        // The recorded port belongs to no server any more.
        let settings = release.text("files/joining.toml");
        let (before_port, _) = settings.rsplit_once(':').expect("an address");
        let settings = format!("{before_port}:{}\"\n", cluster.ports[0].peers);
        fs::write(cluster.directory.join("joining.toml"), settings).expect("a writable directory");
        for (index, options) in ["--init", "--config=joining.toml"].into_iter().enumerate() {
            let ports = &cluster.ports[index];
            let mut serve = HARNESS.command();
            serve.args(["serve", "--stop-on-eof", "--cluster=test", options]);
            serve.arg(format!("--id={}", index + 1)).arg("--data").arg(cluster.data(index));
            serve.arg(format!("--peer-listen=127.0.0.1:{}", ports.peers));
            serve.arg(format!("--client-listen=127.0.0.1:{}", ports.clients));
            serve.current_dir(&cluster.directory);
            cluster.try_start(index, &mut serve).expect("the server starts");
        }
        cluster.wait_for_line(1, "serves clients");
    }
}

#[test]
fn settings_with_switches_are_accepted() {
    for release in Release::with("files/switches.toml") {
        let mut cluster = prepare(&release, "switches", 1);
        let settings = cluster.directory.join("switches.toml");
        cluster.start_server(0, &["--config", settings.to_str().expect("UTF-8")]);
        let mut client = cluster.connect(cluster.leader());
        assert_eq!(client.request_until_done(&["SET", "key", "value"], &["TRYAGAIN"]), Value::OK);
    }
}

/// Logs in as the user `reader`, and returns whether the server leads.
fn leads(port: u16) -> io::Result<bool> {
    let mut client = Client::connect(port, TIMEOUT)?;
    assert_eq!(client.request(&["AUTH", "reader", "secret"])?, Value::OK);
    Ok(matches!(client.request(&["ROLE"])?, Value::Array(role) if role[0] == Value::bulk("master")))
}

/// A handshake with these certificates would fail once they have expired. Their names never do.
#[test]
fn certificates_have_the_names_that_peers_expect() {
    let n1 = ServerId::new(1).expect("not zero");
    for release in Release::all() {
        let holders = [("n1", certified_name(n1, "test")), ("operator", operator_name("test"))];
        for (holder, name) in holders {
            let pem = release.text(&format!("files/credentials/{holder}/tls.crt"));
            let base64: String = pem.lines().filter(|line| !line.starts_with("-----")).collect();
            let der = BASE64_STANDARD.decode(base64).expect("a certificate");
            // A DNS name among the alternative names: its tag, its length and its text.
            let entry =
                [&[0x82, u8::try_from(name.len()).expect("short")], name.as_bytes()].concat();
            assert!(der.windows(entry.len()).any(|bytes| bytes == entry), "{holder} is not {name}");
        }
    }
}
