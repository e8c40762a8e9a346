//! Runs the StatefulSet of the guide: its arguments, probes and commands.
//!
//! Each pod is a network namespace. Each process mounts a file of this test as its `/etc/hosts`, in
//! a mount namespace of its own.

use super::run;
use crate::harness::HARNESS;
use crate::systemd::block;
use quorate_support::shell::quoted;
use quorate_support::{Process, wait_for, wait_until};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const PAGE: &str = include_str!("../../../../src/guide/server/run_on_kubernetes.md");
const MANIFEST: &str = include_str!("../../../../src/guide/server/kubernetes.yaml");

/// Runs its arguments with the file `hosts`.
pub(super) const WITH_HOSTS: [&str; 6] =
    ["unshare", "--mount", "sh", "-c", "mount --bind hosts /etc/hosts && exec \"$@\"", "sh"];

/// Up to five pods, with their volumes and secrets in one directory.
struct Pods {
    directory: PathBuf,
    /// The arguments in the applied manifest, without their dashes.
    arguments: Vec<String>,
    processes: Vec<Option<Process>>,
}

impl Pods {
    /// Connects the pods by a bridge. This machine is 10.1.0.100.
    fn new() -> Pods {
        run("ip link add name pods type bridge && ip link set pods up && \
             ip addr add 10.1.0.100/24 dev pods");
        for n in 0..5 {
            run(&format!(
                "ip netns add pod{n} && ip link add pod{n} type veth peer name eth0 netns pod{n} && \
                 ip link set pod{n} master pods up && ip -n pod{n} link set eth0 up && \
                 ip -n pod{n} link set lo up"
            ));
        }
        let directory = HARNESS.directory("stateful_set");
        fs::create_dir(directory.join("secrets")).expect("created");
        fs::write(directory.join("hosts"), "").expect("written");
        fs::write(directory.join("kubernetes.yaml"), MANIFEST).expect("written");
        Pods { directory, arguments: Vec::new(), processes: Vec::new() }
    }

    /// Kills all pods, and starts them with these last bytes of their addresses.
    fn schedule(&mut self, addresses: [u8; 5]) {
        self.processes.fill_with(|| None);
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
        (0..self.processes.len()).for_each(|n| self.start(n));
    }

    /// Applies the manifest: starts the missing pods, and restarts those with other arguments.
    fn apply(&mut self) {
        let manifest =
            fs::read_to_string(self.directory.join("kubernetes.yaml")).expect("the file");
        let values = |key: &str| -> Vec<String> {
            let values = manifest.lines().filter_map(|line| line.trim().strip_prefix(key));
            values.map(String::from).collect()
        };
        let is_changed = self.arguments != values("- --");
        self.arguments = values("- --");
        self.processes.resize_with(values("replicas: ")[0].parse().expect("a number"), || None);
        for n in (0..self.processes.len()).rev() {
            assert!(manifest.contains(&format!("mountPath: /secrets/quorate-{n}")));
            if self.processes[n].is_none() {
                self.start(n);
            } else if is_changed {
                self.start(n);
                self.probe(n);
            }
        }
    }

    /// Starts or restarts a pod. Its volumes are directories.
    fn start(&mut self, n: usize) {
        self.processes[n] = None;
        fs::create_dir_all(self.directory.join(format!("data-quorate-{n}"))).expect("created");
        let arguments = self.arguments.iter().map(|argument| {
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

    fn lines(&self, n: usize) -> String {
        fs::read_to_string(self.log(n)).expect("a log")
    }

    /// Repeats a command of the operator until it succeeds, and returns its output.
    fn operate(&self, line: &str) -> String {
        let programs = Path::new(env!("CARGO_BIN_EXE_quorate")).parent().expect("a directory");
        let script = format!("PATH={}:$PATH; {line}", quoted(programs));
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

    /// Executes the commands in a section of the page, with the effects of `kubectl`.
    fn follow(&mut self, heading: &str) {
        for line in block(heading, "sh").lines() {
            let line = line.trim_end_matches(" &&");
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
                ["kubectl", "delete", "statefulset/quorate", _] => self.processes.clear(),
                ["kubectl", "apply", "-f", "kubernetes.yaml"] => self.apply(),
                ["kubectl", "rollout", "status", _] => {
                    (0..self.processes.len()).for_each(|n| self.probe(n));
                }
                ["kubectl", "wait", "--for=condition=Ready", "pod/quorate-0", "pod/quorate-1"] => {
                    (0..2).for_each(|n| self.probe(n));
                }
                ["kubectl", "cp", file, target] => {
                    self.operate(&format!("cp {file} data-{}", target.replace(":/data", "")));
                }
                ["kubectl", "exec", pod, "--", ..] => {
                    let url = format!("https://{pod}.peers:8080/healthz");
                    self.operate(&format!("curl --noproxy '*' --silent --fail --insecure {url}"));
                    let (_, command) = line.split_once(" -- ").expect("a command");
                    self.operate(&command.replace(" /data", &format!(" data-{pod}")));
                }
                ["quorate" | "sed" | "test", ..] => drop(self.operate(line)),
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

    /// Wipes a pod, and checks that the cluster refuses its server.
    fn lose_volume(&mut self, n: usize, server: &str) {
        self.wipe(n);
        let code = self.processes[n].as_mut().expect("it was started").wait().code();
        let (lines, refusal) =
            (self.lines(n), "has a new log and cannot take the place of the old one");
        assert!(code == Some(65) && lines.contains(&format!("{server} {refusal}")), "{lines}");
        assert!(PAGE.contains(refusal));
    }

    /// Waits until a pod passes the probes of the manifest.
    fn probe(&self, n: usize) {
        let paths = MANIFEST.split("scheme: HTTPS, port: 8080, path: ").skip(1);
        let paths: Vec<&str> = paths.filter_map(|rest| rest.split(' ').next()).collect();
        assert_eq!(paths, ["/healthz", "/readyz"]);
        for path in paths {
            let url = format!("https://quorate-{n}.peers:8080{path}");
            self.operate(&format!("curl --noproxy '*' --silent --fail --insecure {url}"));
        }
    }

    /// Waits until all pods are ready voters, and the counter has this value on each.
    fn expect(&self, counter: u32) {
        let pods = self.processes.len();
        for n in 0..pods {
            self.probe(n);
            self.redis(&format!("quorate-{n}.peers"), "GET counter", &counter.to_string());
        }
        let table = "quorate status --all quorate:6379";
        let row = r"'quorate-.\.peers:6379 .* voter$'";
        self.operate(&format!("{table}; test $({table} | grep --count {row}) = {pods}"));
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
fn pods_move_and_are_replaced_restored_and_added() {
    let mut pods = Pods::new();
    pods.schedule([1, 2, 3, 11, 12]);
    pods.follow("Run on Kubernetes");
    pods.follow("Start the pods");
    pods.redis("quorate", "SET counter 1", "OK");
    pods.expect(1);
    // Two pods take over the addresses of others.
    pods.schedule([2, 3, 4, 11, 12]);
    pods.expect(1);

    pods.lose_volume(2, "n3");
    pods.redis("quorate", "SET counter 2", "OK");
    pods.follow("Replace the disk of a pod");
    pods.expect(2);
    pods.schedule([5, 6, 7, 11, 12]);
    pods.expect(2);

    pods.operate("quorate backup quorate:6379 orders.backup");
    pods.redis("quorate", "SET counter 3", "OK");
    pods.lose_volume(2, "n4");
    pods.follow("Restore the pods");
    pods.follow("Start the pods");
    pods.expect(2);
    pods.follow("Add pods");
    pods.expect(2);

    // Without any volume, the pods wait instead of serving an empty store.
    pods.processes.fill_with(|| None);
    for n in 0..5 {
        let before = pods.lines(n).len();
        pods.wipe(n);
        wait_until("the pod waits", || pods.lines(n)[before..].contains("cannot join at"));
    }
}

#[test]
fn repeated_and_failed_recipes_neither_delete_a_volume_nor_permit_a_bootstrap() {
    let directory = HARNESS.directory("stateful_set_mistakes");
    let manifest = directory.join("kubernetes.yaml");
    fs::write(&manifest, MANIFEST).expect("written");

    let deletes =
        |failing| dry_run(&directory, "Replace the disk of a pod", failing).contains("delete pvc");
    assert!(deletes(None));
    assert!(!deletes(Some("wait")));
    assert!(!deletes(Some("backup")));
    fs::create_dir_all(directory.join("certs/n4")).expect("created");
    assert!(!deletes(None), "a second run deletes the volume of the new server");

    for (heading, failing, initial_members) in [
        ("Start the pods", None, 0),
        ("Start the pods", None, 0),
        ("Restore the pods", None, 3),
        ("Restore the pods", Some("exec"), 0),
        ("Restore the pods", Some("cp"), 0),
    ] {
        dry_run(&directory, heading, failing);
        let text = fs::read_to_string(&manifest).expect("the manifest");
        let peers = text.lines().filter(|line| line.trim().starts_with("- --peer="));
        assert_eq!(peers.count(), initial_members, "{heading}, {failing:?}");
    }
}

/// Runs a section in a shell, and returns its calls of `kubectl` and `quorate`. These have no
/// effect, and succeed unless their subcommand is `failing`.
fn dry_run(directory: &Path, heading: &str, failing: Option<&str>) -> String {
    let body = format!("{{ echo \"$*\"; test $1 != '{}'; }}", failing.unwrap_or_default());
    let script = format!("kubectl() {body}; quorate() {body}; {}", block(heading, "sh"));
    let output = Command::new("sh").args(["-c", &script]).current_dir(directory).output();
    String::from_utf8(output.expect("started").stdout).expect("valid UTF-8")
}
