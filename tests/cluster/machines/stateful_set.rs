//! Runs the StatefulSet of the guide: its arguments, probes and commands.
//!
//! Each pod is a network namespace. Each process mounts a file of this test as its `/etc/hosts`, in
//! a mount namespace of its own.

use super::run;
use crate::harness::HARNESS;
use quorate_support::{Process, wait_for};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const PAGE: &str = include_str!("../../../src/guide/run_as_a_service.md");

/// Runs its arguments with the file `hosts`.
const WITH_HOSTS: [&str; 6] =
    ["unshare", "--mount", "sh", "-c", "mount --bind hosts /etc/hosts && exec \"$@\"", "sh"];

/// Three pods, with their volumes and secrets in one directory.
struct Pods {
    directory: PathBuf,
    processes: [Option<Process>; 3],
}

impl Pods {
    /// Connects the pods by a bridge. This machine is 10.1.0.100.
    fn new() -> Pods {
        run("ip link add name pods type bridge && ip link set pods up && \
             ip addr add 10.1.0.100/24 dev pods");
        for n in 0..3 {
            run(&format!(
                "ip netns add pod{n} && ip link add pod{n} type veth peer name eth0 netns pod{n} && \
                 ip link set pod{n} master pods up && ip -n pod{n} link set eth0 up && \
                 ip -n pod{n} link set lo up"
            ));
        }
        let directory = HARNESS.directory("stateful_set");
        fs::create_dir(directory.join("secrets")).expect("created");
        fs::write(directory.join("hosts"), "").expect("written");
        Pods { directory, processes: [None, None, None] }
    }

    /// Kills all pods, and starts them with these last bytes of their addresses.
    fn schedule(&mut self, addresses: [u8; 3]) {
        self.processes = [None, None, None];
        let mut hosts = format!("127.0.0.1 localhost\n10.1.0.{} quorate\n", addresses[0]);
        for (n, address) in addresses.into_iter().enumerate() {
            // An IP address keeps its MAC address, so no ARP cache is stale.
            run(&format!(
                "ip -n pod{n} addr flush dev eth0 && \
                 ip -n pod{n} link set eth0 address 02:00:00:00:00:{address:02x} && \
                 ip -n pod{n} addr add 10.1.0.{address}/24 dev eth0"
            ));
            hosts += &format!("10.1.0.{address} quorate-{n}.peers\n");
        }
        fs::write(self.directory.join("hosts"), hosts).expect("written");
        (0..3).for_each(|n| self.start(n));
    }

    /// Starts a pod with the arguments of the page. Its volumes are directories.
    fn start(&mut self, n: usize) {
        let arguments = PAGE.lines().filter_map(|line| line.trim().strip_prefix("- --"));
        let arguments = arguments.map(|argument| {
            let argument = argument.replace("=/data", "=data-$(POD)").replace("=/", "=");
            format!("--{}", argument.replace("$(POD)", &format!("quorate-{n}")))
        });
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &format!("pod{n}")]).args(WITH_HOSTS);
        command
            .args([env!("CARGO_BIN_EXE_quorate"), "serve", "--segment-bytes=1M"])
            .args(arguments);
        let log = File::options().create(true).append(true).open(self.log(n)).expect("a file");
        command.current_dir(&self.directory).stdin(Stdio::null()).stderr(log);
        self.processes[n] = Some(Process(command.spawn().expect("started")));
    }

    fn log(&self, n: usize) -> PathBuf {
        self.directory.join(format!("quorate-{n}.log"))
    }

    /// Repeats a command of the operator until it succeeds, and returns its output.
    fn operate(&self, line: &str) -> String {
        let programs = Path::new(env!("CARGO_BIN_EXE_quorate")).parent().expect("a directory");
        let script = format!("PATH='{}':$PATH; {line}", programs.display());
        wait_for(|| {
            let mut command = Command::new(WITH_HOSTS[0]);
            command.args(&WITH_HOSTS[1..]).args(["sh", "-c", &script]).current_dir(&self.directory);
            let output = command.env("QUORATE_CREDENTIALS", "certs/operator").output();
            let output = output.expect("started");
            let text =
                String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
            let logs = self.directory.display();
            if output.status.success() {
                Ok(text)
            } else {
                Err(format!("{line}: {text}; see {logs}"))
            }
        })
    }

    /// Executes the commands in a `sh` block of the page, with the effects of `kubectl`.
    fn follow(&mut self, block: usize) {
        let block = PAGE.split("```sh\n").nth(block + 1).and_then(|rest| rest.split("```").next());
        for line in block.expect("a block").lines() {
            match line.splitn(9, ' ').collect::<Vec<_>>()[..] {
                ["kubectl", "create", "secret", "generic", name, _, files, _, literal] => {
                    let (file, text) = literal.split_once('=').expect("a key and a value");
                    self.operate(&format!(
                        "cp -r {files} secrets/{name} && echo {text} > secrets/{name}/{file}"
                    ));
                }
                ["kubectl", "delete", "secret", name] => {
                    self.operate(&format!("rm -r secrets/{name}"));
                }
                ["kubectl", "delete", "pvc/data-quorate-2", "pod/quorate-2"] => self.wipe(2),
                ["quorate", ..] => drop(self.operate(line)),
                _ => panic!("an unknown command: {line}"),
            }
        }
    }

    /// Restarts a pod with an empty volume.
    fn wipe(&mut self, n: usize) {
        self.processes[n] = None;
        fs::remove_dir_all(self.directory.join(format!("data-quorate-{n}"))).expect("it exists");
        self.start(n);
    }

    /// Waits until all pods pass the probes of the page, and the counter has this value on each.
    fn expect(&self, counter: u32) {
        let paths = PAGE.split("scheme: HTTPS, port: 8080, path: ").skip(1);
        let paths: Vec<&str> = paths.filter_map(|rest| rest.split(' ').next()).collect();
        assert_eq!(paths, ["/healthz", "/readyz"]);
        for n in 0..3 {
            for path in &paths {
                let url = format!("https://quorate-{n}.peers:8080{path}");
                self.operate(&format!("curl --noproxy '*' --silent --fail --insecure {url}"));
            }
            self.redis(&format!("quorate-{n}.peers"), "GET counter", &counter.to_string());
        }
        let table = "quorate status --all quorate:6379";
        let row = r"'quorate-.\.peers:6379 .* voter$'";
        self.operate(&format!("{table}; test $({table} | grep --count {row}) = 3"));
    }

    /// Repeats a command until it gets this reply.
    fn redis(&self, host: &str, command: &str, reply: &str) {
        let login = "--user operator --pass $(cat certs/operator/password)";
        let client = format!("redis-cli -h {host} --tls --cacert certs/operator/ca.crt {login}");
        self.operate(&format!("{client} {command} | tee /dev/stderr | grep --line-regexp {reply}"));
    }
}

#[test]
#[ignore = "needs a network of its own"]
fn pods_change_their_addresses_and_replace_a_lost_volume() {
    let mut pods = Pods::new();
    pods.follow(0);
    pods.schedule([1, 2, 3]);
    pods.redis("quorate", "SET counter 1", "OK");
    pods.expect(1);
    // Two pods take over the addresses of others.
    pods.schedule([2, 3, 4]);
    pods.expect(1);

    pods.wipe(2);
    let code = pods.processes[2].as_mut().expect("it was started").wait().code();
    let lines = fs::read_to_string(pods.log(2)).expect("a log");
    let refusal = "n3 has a new log and cannot take the place of the old one";
    assert!(code == Some(65) && lines.contains(refusal) && PAGE.contains(refusal), "{lines}");
    pods.redis("quorate", "SET counter 2", "OK");
    pods.follow(1);
    pods.expect(2);
    pods.schedule([5, 6, 7]);
    pods.expect(2);
}
