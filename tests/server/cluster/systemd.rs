//! Follows the guide's recipes for systemd: its unit, configuration files and commands.
//!
//! The test takes the part of systemd. The machine 10.0.0.N is a set of loopback ports and a
//! directory, and needs no credentials.

use crate::harness::HARNESS;
use quorate_kv::resp::Value;
use quorate_server_support::Cluster;
use quorate_support::{wait_for, wait_until};
use std::fs;
use std::process::Stdio;

/// The pages for all service managers. The headings of their recipes differ.
const PAGES: &str = concat!(
    include_str!("../../../src/guide/server/run_as_a_service.md"),
    include_str!("../../../src/guide/server/run_with_docker.md"),
    include_str!("../../../src/guide/server/run_on_kubernetes.md"),
);

/// Returns the first block of a language after a heading of these pages.
pub(crate) fn block(heading: &str, language: &str) -> &'static str {
    let (_, section) = PAGES.split_once(&format!("# {heading}\n")).expect("the heading");
    let (_, rest) = section.split_once(&format!("```{language}\n")).expect("a block");
    rest.split_once("```").expect("its end").0
}

/// Returns a value of the unit.
fn unit(key: &str) -> &'static str {
    let mut lines = block("systemd", "ini").lines();
    lines.find_map(|line| line.strip_prefix(key)?.strip_prefix('=')).expect("the key")
}

/// Returns whether the unit keeps restarting a server that exits with this code.
pub(crate) fn is_restarted_after(code: i32) -> bool {
    let is_prevented =
        unit("RestartPreventExitStatus").split(' ').any(|word| word == code.to_string());
    let has_no_limit = unit("StartLimitIntervalSec") == "0";
    unit("Restart") == "on-failure" && code != 0 && !is_prevented && has_no_limit
}

/// Four machines, counted from 0.
struct Machines(Cluster);

impl Machines {
    fn new(name: &str) -> Machines {
        Machines(HARNESS.with_failover().prepare(name, 4, &[]))
    }

    /// Replaces the paths and addresses of the page by those of the test.
    fn localize(&self, machine: usize, text: &str) -> String {
        let mut text = text
            .replace("/var/lib/quorate", &format!("disk-{machine}"))
            .replace("/etc/quorate/", &format!("etc-{machine}-"));
        for (host, ports) in (1..).zip(&self.0.ports) {
            for (usual, port) in [(7379, ports.peers), (6379, ports.clients), (8080, 0)] {
                text =
                    text.replace(&format!("10.0.0.{host}:{usual}"), &format!("127.0.0.1:{port}"));
            }
        }
        assert!(!text.contains("10.0.0."), "{text}");
        text
    }

    /// Follows a section on a machine. `changes` adapt its example to another server.
    fn follow(&mut self, heading: &str, machine: usize, changes: &[(&str, &str)]) {
        let adapt = |text: &str| {
            changes.iter().fold(text.to_owned(), |text, (old, new)| text.replace(old, new))
        };
        let common = block("systemd", "toml").replace("credentials", "# credentials");
        let common = common.replace("10.0.0.1", &format!("10.0.0.{}", machine + 1));
        let settings = self.localize(machine, &(common + &adapt(block(heading, "toml"))));
        let file = self.0.directory.join(self.localize(machine, "/etc/quorate/server.toml"));
        fs::write(file, settings).expect("written");
        for line in self.localize(machine, &adapt(block(heading, "sh"))).lines() {
            if let Some(backup) = line.strip_prefix("sudo -u quorate quorate restore ") {
                assert!(backup.starts_with("disk-"), "the user cannot read {backup}");
            }
            let line = line.trim_start_matches("sudo -u quorate ").trim_end_matches(" < /dev/null");
            match &line.split(' ').collect::<Vec<_>>()[..] {
                ["install", "-d", "-o", "quorate", path] => {
                    fs::create_dir_all(self.0.directory.join(path)).expect("created");
                }
                ["install", "-m", "600", "-o", "quorate", from, to] => {
                    fs::copy(self.0.directory.join(from), self.0.directory.join(to))
                        .expect("copied");
                }
                ["systemctl", "enable", "--now", "quorate"]
                | ["systemctl", "restart", "quorate"] => {
                    self.restart(machine);
                }
                ["quorate", words @ ..] => self.operate(words),
                _ => panic!("an unknown command: {line}"),
            }
        }
    }

    /// Repeats a command until it succeeds, because a server needs a moment to start.
    fn operate(&self, words: &[&str]) {
        wait_for(|| {
            let mut command = HARNESS.command();
            command.args(words).current_dir(&self.0.directory).stdin(Stdio::null());
            if words[0] == "serve" {
                command.args(&self.0.options);
            }
            let output = command.output().expect("started");
            output.status.success().then_some(()).ok_or_else(|| format!("{words:?}: {output:?}"))
        });
    }

    fn restart(&mut self, machine: usize) {
        self.0.servers[machine] = None;
        let mut command = HARNESS.command();
        command.args(self.localize(machine, unit("ExecStart")).split(' ').skip(1));
        command.arg("--stop-on-eof").args(&self.0.options).current_dir(&self.0.directory);
        self.0.try_start(machine, &mut command).expect("started");
    }

    /// Restarts a server, which must end at once. The unit retries only if a file is missing or not
    /// yet valid.
    fn must_stay_down(&mut self, machine: usize, code: i32, reason: &str) {
        self.restart(machine);
        let status = self.0.servers[machine].take().expect("it was started").wait();
        let lines = self.0.lines(machine);
        assert_eq!(status.code(), Some(code), "{lines}");
        assert!(lines.lines().last().is_some_and(|line| line.contains(reason)), "{lines}");
        assert_eq!(is_restarted_after(code), code == 66);
    }

    fn lose_disk(&mut self, machine: usize) {
        self.0.servers[machine] = None;
        fs::remove_dir_all(self.0.directory.join(format!("disk-{machine}"))).expect("it exists");
    }

    fn ask(&self, machine: usize, words: &[&str]) -> Value {
        wait_until("the server serves clients", || self.0.info(machine).is_some());
        self.0.connect(machine).request_until_done(words, &["TRYAGAIN", "INDOUBT"])
    }

    fn must_have_the_order(&self, machine: usize) {
        assert_eq!(self.ask(machine, &["GET", "order"]), Value::bulk("paid"));
    }

    /// Saves a backup, and then stops all servers.
    fn back_up_and_stop(&mut self) {
        self.operate(&["backup", &self.0.ports[0].clients.to_string(), "orders.backup"]);
        self.0.servers.fill_with(|| None);
    }
}

#[test]
fn the_recipe_provides_the_user_the_program_and_the_credentials_of_the_unit() {
    let has_command = |start: &str, target: &str| {
        let mut lines = block("systemd", "sh").lines();
        lines.any(|line| line.starts_with(start) && line.ends_with(&format!(" {target}")))
    };
    let user = unit("User");
    let (program, _) = unit("ExecStart").split_once(' ').expect("arguments");
    let mut settings = block("systemd", "toml").lines();
    let credentials = settings.find_map(|line| line.strip_prefix("credentials = "));
    let credentials = credentials.expect("the setting").trim_matches('"');

    assert!(has_command("useradd ", user));
    assert!(has_command("install -m 755 ", program));
    assert!(has_command("install -d ", credentials));
    assert!(has_command(&format!("install -m 600 -o {user} "), credentials));
}

/// Turns the example of an initial member into a cluster of one server.
const ALONE: [(&str, &str); 1] = [("peer =", "# peer =")];

#[test]
fn the_unit_serves_a_cluster_through_replacements_a_restore_and_growth() {
    let mut machines = Machines::new("systemd");
    // Follows a section whose example is n1, for another initial member.
    let follow_as = |machines: &mut Machines, heading: &str, machine: usize, id: usize| {
        let (key, option, name) = (format!("id = {id}"), format!("--id {id}"), format!("n{id}"));
        let own = format!("{id}=10.0.0.{}", machine + 1);
        let changes =
            [("id = 1", &*key), ("--id 1", &*option), ("n1", &*name), (&*own, "1=10.0.0.1")];
        machines.follow(heading, machine, &changes);
    };
    (0..3).for_each(|machine| follow_as(&mut machines, "Bootstrap", machine, machine + 1));
    for machine in 0..3 {
        assert_eq!(machines.ask(machine, &["SET", "order", "paid"]), Value::OK);
    }

    machines.lose_disk(2);
    (0..2).for_each(|_| machines.must_stay_down(2, 66, "contains no log"));
    machines.follow("Replace a server", 2, &[]);
    machines.restart(2);
    machines.must_have_the_order(2);

    machines.back_up_and_stop();
    for (machine, id) in [(0, 1), (1, 2), (2, 4)] {
        follow_as(&mut machines, "Restore the servers", machine, id);
    }
    (0..3).for_each(|machine| machines.must_have_the_order(machine));

    machines.follow("Add a server", 3, &[]);
    machines.must_have_the_order(3);
    machines.lose_disk(3);
    // The second start finds the log that the first one has created.
    (0..2).for_each(|_| machines.must_stay_down(3, 65, "quorate member replace 5 NEW=ADDRESS"));
    let n6 = [("id = 4", "id = 6"), ("n4", "n6"), ("3 4=10.0.0.3", "5 6=10.0.0.4")];
    machines.follow("Replace a server", 3, &n6);
    machines.must_have_the_order(3);
}

#[test]
fn no_server_of_a_cluster_that_began_alone_begins_another_one() {
    let mut machines = Machines::new("systemd_alone");
    machines.follow("Bootstrap", 0, &ALONE);
    assert_eq!(machines.ask(0, &["SET", "order", "paid"]), Value::OK);
    machines.follow("Add a server", 3, &[]);
    machines.must_have_the_order(3);
    machines.lose_disk(0);
    machines.must_stay_down(0, 66, "contains no log");
    machines.lose_disk(3);
    let before = machines.0.lines(3).len();
    machines.restart(3);
    wait_until("n5 waits", || machines.0.lines(3)[before..].contains("cannot join at"));

    // The attempt has left an empty log, which is no permission to bootstrap.
    let file = machines.0.directory.join("etc-3-server.toml");
    let settings = fs::read_to_string(&file).expect("the file");
    fs::write(file, settings.replace("join =", "# join =")).expect("written");
    machines.must_stay_down(3, 65, "belongs to no cluster yet");
}

#[test]
fn the_unit_does_not_restart_a_server_with_a_damaged_snapshot() {
    let mut machines = Machines::new("systemd_snapshot");
    machines.follow("Bootstrap", 0, &ALONE);
    assert_eq!(machines.ask(0, &["SET", "order", "paid"]), Value::OK);
    machines.back_up_and_stop();
    machines.follow("Restore the servers", 0, &ALONE);
    machines.must_have_the_order(0);
    machines.0.wait_for_line(0, "begins a new cluster of one server");
    machines.0.kill(0);

    let files = fs::read_dir(machines.0.directory.join("disk-0/n1-restored")).expect("the data");
    let mut paths = files.map(|file| file.expect("a file").path());
    let snapshot = paths.find(|path| path.extension().is_some_and(|kind| kind == "snap"));
    let snapshot = snapshot.expect("a snapshot");
    let mut bytes = fs::read(&snapshot).expect("readable");
    fs::write(&snapshot, &bytes[..24]).expect("written");
    machines.must_stay_down(0, 65, "the end of the file, too early");
    bytes[24] ^= 1;
    fs::write(&snapshot, bytes).expect("written");
    machines.must_stay_down(0, 65, "damaged data");
    fs::remove_file(&snapshot).expect("it exists");
    machines.must_stay_down(0, 65, "`quorate member replace`");

    // Any other error of the operating system says nothing about the data.
    fs::create_dir(&snapshot).expect("created");
    machines.restart(0);
    assert_eq!(machines.0.servers[0].take().expect("it was started").wait().code(), Some(70));
}
