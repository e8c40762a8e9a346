//! Runs `compose.yaml` and the commands of the guide for it, without a Docker engine.
//!
//! Compose itself validates the file. Each service is a network namespace, and its volume is a
//! directory. No image is built, so the servers have neither its user nor a memory limit.

use super::run;
use super::stateful_set::WITH_HOSTS;
use crate::harness::HARNESS;
use crate::systemd::block;
use quorate_support::shell::quoted;
use quorate_support::{Process, wait_for};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

const COMPOSE: &str = include_str!("../../../compose.yaml");
const SERVICES: [&str; 3] = ["server1", "server2", "server3"];

/// The network of the container that `docker compose run` creates.
const ONE_OFF: &str = "one-off";

/// The running services, with their volumes and the file `.env` in one directory.
struct Project {
    directory: PathBuf,
    running: BTreeMap<&'static str, Process>,
}

/// Returns the text between two others.
fn between<'a>(text: &'a str, before: &str, after: &str) -> &'a str {
    let (_, rest) = text.split_once(before).expect(before);
    rest.split_once(after).expect(after).0
}

/// Returns the part of the file from a service on.
fn definition(service: &str) -> &'static str {
    COMPOSE.split_once(&format!("\n  {service}:\n")).expect("the service").1
}

/// Returns the name of the volume of a service.
fn volume(service: &str) -> &'static str {
    let key = between(definition(service), "volumes: [\"", ":/data\"]");
    between(COMPOSE, &format!("  {key}: {{ name: "), " }")
}

impl Project {
    /// Connects the containers by a bridge.
    fn new() -> Project {
        run("ip link add name compose type bridge && ip link set compose up");
        let mut hosts = String::from("127.0.0.1 localhost\n");
        for (number, name) in (1..).zip(SERVICES.into_iter().chain([ONE_OFF])) {
            run(&format!(
                "ip netns add {name} && ip link add {name} type veth peer name eth0 netns {name} && \
                 ip link set {name} master compose up && ip -n {name} link set eth0 up && \
                 ip -n {name} link set lo up && ip -n {name} addr add 10.2.0.{number}/24 dev eth0"
            ));
            hosts += &format!("10.2.0.{number} {name}\n");
        }

        let directory = HARNESS.directory("compose");
        fs::write(directory.join("hosts"), hosts).expect("written");
        Project { directory, running: BTreeMap::new() }
    }

    /// Returns a shell command in a network, with the volume of a service. The shell expands
    /// `${NAME:-DEFAULT}` from `.env`, as Compose does.
    fn container(&self, network: &str, service: &str, line: &str) -> Command {
        let volume = volume(service);
        fs::create_dir_all(self.directory.join(volume)).expect("created");
        let programs = Path::new(env!("CARGO_BIN_EXE_quorate")).parent().expect("a directory");
        let line = line.replace("/data", volume);
        let script =
            format!("PATH={}:$PATH; test -e .env && . ./.env; exec {line}", quoted(programs));

        let mut command = Command::new("ip");
        command.args(["netns", "exec", network]).args(WITH_HOSTS).args(["sh", "-c", &script]);
        command.current_dir(&self.directory).stdin(Stdio::null());
        command
    }

    /// Repeats a command in a container until it succeeds, and returns its output.
    fn execute(&self, network: &str, service: &str, line: &str) -> String {
        wait_for(|| {
            let output = self.container(network, service, line).output().expect("started");
            if output.status.success() {
                return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
            }
            let error = String::from_utf8_lossy(&output.stderr);
            Err(format!("{line}: {error}; see {}", self.directory.display()))
        })
    }

    /// Starts the services that do not run.
    fn up(&mut self) {
        for service in SERVICES {
            if self.running.contains_key(service) {
                continue;
            }
            let arguments = between(definition(service), "command: >-\n", "ports:");
            let line = format!("quorate {} --segment-bytes=1M", arguments.replace('\n', " "));
            let log = self.directory.join(format!("{service}.log"));
            let log = File::options().create(true).append(true).open(log).expect("a file");
            let server = self.container(service, service, &line).stderr(log).spawn();
            self.running.insert(service, Process(server.expect("started")));
        }
    }

    fn wait_until_healthy(&self) {
        let check = between(COMPOSE, "test: [CMD, ", "]").replace(',', "");
        for service in SERVICES {
            self.execute(service, service, &check);
        }
    }

    fn remove_volume(&self, name: &str) {
        fs::remove_dir_all(self.directory.join(name)).expect("the volume exists");
    }

    /// Executes the commands in a section of the page, with the effects of `docker`.
    fn follow(&mut self, heading: &str) {
        for line in block(heading, "sh").lines() {
            let words: Vec<&str> = line.split(' ').collect();
            match words[..] {
                ["docker", "compose", ref rest @ ..] => self.compose(rest),
                ["docker", "volume", "rm", name] => self.remove_volume(name),
                ["redis-cli" | "echo" | "rm", ..] => {
                    // The first service publishes its client port under the same number.
                    assert!(definition(SERVICES[0]).contains("\"127.0.0.1:6379:6379\""));
                    self.execute(SERVICES[0], SERVICES[0], line);
                }
                _ => panic!("an unknown command: {line}"),
            }
        }
    }

    fn compose(&mut self, words: &[&str]) {
        match *words {
            ["up", "--detach"] => self.up(),
            ["up", "--wait"] => {
                self.up();
                self.wait_until_healthy();
            }
            ["down", "--volumes"] => {
                self.running.clear();
                SERVICES.into_iter().for_each(|service| self.remove_volume(volume(service)));
            }
            ["rm", "--stop", "--force", service] => drop(self.running.remove(service)),
            ["exec", service, ref command @ ..] => {
                self.execute(service, service, &command.join(" "));
            }
            ["run", "--rm", "-T", service, ref arguments @ ..] => {
                self.execute(ONE_OFF, service, &format!("quorate {}", arguments.join(" ")));
            }
            _ => panic!("an unknown command: docker compose {words:?}"),
        }
    }

    /// Waits until the cluster is healthy, and all servers have this greeting.
    fn expect(&self, greeting: &str) {
        self.wait_until_healthy();
        self.execute(SERVICES[0], SERVICES[0], "quorate status --check");
        for service in SERVICES {
            wait_for(|| {
                let found = self.execute(service, service, "redis-cli GET greeting");
                if found.trim_end() == greeting { Ok(()) } else { Err(found) }
            });
        }
    }
}

#[test]
#[ignore = "needs docker-compose"]
fn compose_accepts_the_file() {
    let mut command = Command::new("docker-compose");
    command.args(["config", "--quiet"]).current_dir(env!("CARGO_MANIFEST_DIR"));
    assert!(command.status().expect("started").success());
}

#[test]
#[ignore = "needs a network of its own"]
fn services_restart_and_are_replaced_and_restored() {
    let mut project = Project::new();
    project.follow("Start the containers");
    project.expect("hello");
    project.follow("Back up the containers");

    project.follow("Replace a container");
    project.expect("hello");
    project.running.clear();
    project.up();
    project.expect("hello");

    wait_for(|| {
        let reply = project.execute(ONE_OFF, SERVICES[0], "redis-cli -h server3 SET greeting bye");
        if reply == "OK\n" { Ok(()) } else { Err(reply) }
    });
    project.follow("Restore the containers");
    project.expect("hello");
}
