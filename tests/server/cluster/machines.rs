//! Runs the commands of the guide on three machines: network namespaces on this one.
//!
//! `cargo xtask test machines` begins with an empty network and an empty `/run`, in which nobody
//! needs to be root. They disappear with the test.

mod backups;
mod compose;
mod docker;
mod late_names;
mod stateful_set;
mod users;

use crate::harness::HARNESS;
use quorate_support::{Process, TIMEOUT};
use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

/// Copies files as `scp` does. `HOST:NAME` is a path in the folder of that machine.
const SCP: &str = r#"#!/bin/sh
for word; do
    shift
    case $word in *:*) word="$MACHINES/${word%%:*}/${word#*:}";; esac
    set -- "$@" "$word"
done
exec cp "$@"
"#;

const PAGES: &str = concat!(
    include_str!("../../../src/guide/server/protect_a_cluster.md"),
    include_str!("../../../src/guide/server/back_up_and_restore.md"),
    include_str!("../../../src/guide/server/run_a_cluster.md"),
);

/// Returns the `sh` blocks of the first section with a heading, with one command on each line.
fn blocks(heading: &str) -> Vec<String> {
    let (_, rest) = PAGES.split_once(&format!("# {heading}\n")).expect("the heading");
    let (section, _) = rest.split_once("\n#").expect("another heading");
    assert!(section.contains("```sh\n"), "no commands under {heading}");
    let blocks = section.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
    blocks.map(|block| block.replace("\\\n", "")).collect()
}

fn run(line: &str) {
    let status = Command::new("sh").args(["-c", line]).status().expect("started");
    assert!(status.success(), "{line}");
}

/// Connects the machines by a bridge. This one is 10.0.0.100.
fn build_network() {
    run("ip link set lo up && ip link add name switch type bridge && ip link set switch up && \
         ip addr add 10.0.0.100/24 dev switch");
    for n in 1..=3 {
        run(&format!(
            "ip netns add n{n} && ip link add port{n} type veth peer name eth0 netns n{n} && \
             ip link set port{n} master switch up && ip -n n{n} addr add 10.0.0.{n}/24 dev eth0 && \
             ip -n n{n} link set eth0 up && ip -n n{n} link set lo up"
        ));
    }
}

/// A folder for each machine, and one with the programs.
struct Machines {
    folder: PathBuf,
    path: OsString,
    /// The exported variables of the user.
    exported: BTreeMap<String, String>,
    servers: Vec<Process>,
}

impl Machines {
    fn new() -> Machines {
        let folder = HARNESS.directory("machines");
        for name in ["you", "10.0.0.1", "10.0.0.2", "10.0.0.3", "bin"] {
            fs::create_dir(folder.join(name)).expect("created");
        }
        let (bin, scp) = (folder.join("bin"), folder.join("bin/scp"));
        fs::write(&scp, SCP).expect("written");
        fs::set_permissions(&scp, fs::Permissions::from_mode(0o755)).expect("permitted");
        let quorate = Path::new(env!("CARGO_BIN_EXE_quorate")).parent().expect("a folder");
        let known = std::env::var_os("PATH").unwrap_or_default();
        let folders = [bin, quorate.to_owned()].into_iter().chain(std::env::split_paths(&known));
        let path = std::env::join_paths(folders).expect("no colons");
        Machines { folder, path, exported: BTreeMap::new(), servers: Vec::new() }
    }

    /// Returns a command that runs on a machine.
    fn command(&self, machine: &str, line: &str) -> Command {
        let mut command = match machine {
            "you" => Command::new("sh"),
            _ => Command::new("ip"),
        };
        let folder = match machine.strip_prefix('n') {
            Some(number) => {
                command.args(["netns", "exec", machine, "sh"]);
                self.folder.join(format!("10.0.0.{number}"))
            }
            None => self.folder.join("you"),
        };
        command.args(["-c", line]).current_dir(folder);
        command.env("PATH", &self.path).env("MACHINES", &self.folder);
        if machine == "you" {
            command.envs(&self.exported);
        }
        command
    }

    /// Runs each command on the machine of its prompt. Returns the user's last output.
    fn follow(&mut self, commands: &str) -> String {
        let mut output = String::new();
        for line in commands.lines() {
            let (machine, line) = line.split_once("$ ").expect("a prompt");
            if let Some(assignment) = line.strip_prefix("export ") {
                let (name, value) = assignment.split_once('=').expect("a value");
                self.exported.insert(name.into(), value.into());
            } else if machine == "you" {
                output = self.run(line);
            } else if line.starts_with("quorate serve ") {
                let mut server = self.command(machine, &format!("exec {line}"));
                let log = fs::File::create(self.folder.join(format!("{machine}.log")));
                server.stdin(Stdio::null()).stderr(log.expect("a file"));
                self.servers.push(Process(server.spawn().expect("started")));
            } else {
                let result = self.command(machine, line).output().expect("started");
                assert!(result.status.success(), "{line}: {result:?}");
            }
        }
        output
    }

    /// Runs a command of the user once. It must fail, and name this reason.
    fn must_fail(&self, line: &str, reason: &str) {
        let output = self.command("you", line).output().expect("started");
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(!output.status.success() && stderr.contains(reason), "{line}: {output:?}");
    }

    /// Runs a command of the user until it succeeds, because the servers need a moment to start.
    fn run(&self, line: &str) -> String {
        let start = Instant::now();
        loop {
            let output = self.command("you", line).output().expect("started");
            if output.status.success() {
                return String::from_utf8(output.stdout).expect("valid UTF-8");
            }
            let stderr = String::from_utf8_lossy(&output.stderr);
            assert!(start.elapsed() < TIMEOUT, "{line}: {stderr}");
            std::thread::sleep(std::time::Duration::from_millis(100));
        }
    }
}

#[test]
#[ignore = "needs a network of its own"]
fn ten_commands_start_a_protected_cluster() {
    build_network();
    let commands = blocks("On three machines").concat();
    assert_eq!(commands.lines().count(), 10, "{commands}");
    let mut machines = Machines::new();
    assert_eq!(machines.follow(&commands), "OK\n");
    let table = machines.run("quorate status --all 10.0.0.3:6379");
    let rows: Vec<&str> = table.lines().filter(|line| line.ends_with("voter")).collect();
    assert_eq!(rows.len(), 3, "{table}");
    let password = "--user operator:$(cat certs/operator/password)";
    let curl = format!(
        "curl --noproxy '*' --fail --cacert certs/operator/ca.crt {password} https://10.0.0.1:8080"
    );
    assert!(machines.run(&format!("{curl}/metrics")).contains("quorate_commit_index"));

    let logins = users::add_revoke_and_change_passwords(&machines);
    backups::save_and_compress(&mut machines);
    backups::lose_all_machines(&mut machines);
    backups::a_failed_backup_changes_no_file(&machines);
    backups::restore(&mut machines);
    logins.must_apply(&machines);

    machines.exported.clear();
    unauthenticated_clients_are_refused(&machines);
}

/// Tries the ports of the first server from another machine, without credentials.
fn unauthenticated_clients_are_refused(machines: &Machines) {
    let openssl = |port| format!("openssl s_client -quiet -connect 10.0.0.1:{port} < request");
    fs::write(machines.folder.join("you/request"), "GET greeting\r\nQUIT\r\n").expect("written");
    let attempts: [(&str, &str); 7] = [
        (&openssl(7379), "certificate required"),
        (&openssl(6379), "-NOAUTH Authentication required.\r\n+OK\r\n"),
        // This key exchange would cost the server too much.
        ("openssl s_client -groups P-384 -connect 10.0.0.1:6379 < request", "handshake failure"),
        ("redis-cli -h 10.0.0.1 --tls --insecure GET greeting", "NOAUTH"),
        ("redis-cli -h 10.0.0.1 GET greeting", "Error: "),
        (
            "curl --noproxy '*' --insecure --include https://10.0.0.1:8080/metrics",
            "401 Unauthorized",
        ),
        ("curl --noproxy '*' http://10.0.0.1:8080/metrics", "curl: ("),
    ];
    for (line, refusal) in attempts {
        let output = machines.command("you", &format!("{line} 2>&1")).output().expect("started");
        let output = String::from_utf8_lossy(&output.stdout);
        assert!(output.contains(refusal), "{line}: {output}");
        let secrets = ["hello", "quorate_commit_index", "voter"];
        assert!(!secrets.iter().any(|secret| output.contains(secret)), "{line}: {output}");
    }
    let status = machines.command("you", "quorate status 10.0.0.1:6379").status();
    assert_eq!(status.expect("started").code(), Some(69));
}
