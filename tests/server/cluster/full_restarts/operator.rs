//! An operator of three servers with credentials, who edits their settings and files.

use crate::harness::HARNESS;
use quorate_kv::resp::Value;
use quorate_peers::certificates::FILES;
use quorate_server_support::{Client, Cluster};
use quorate_support::{Ports, Process, TIMEOUT, try_wait_for};
use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

/// The greatest id of a server.
const MAX_ID: usize = 9;

/// The time for which the operator repeats the check after a step. The test holds for any time.
const PATIENCE: Duration = Duration::from_millis(1500);

/// The servers that a step concerns, one after the other.
#[derive(Clone, Copy, Debug)]
pub(super) enum Scope {
    /// The member at this position.
    One(usize),
    All,
}

/// One step. A change of the settings includes the restart of its server.
#[derive(Clone, Copy, Debug)]
pub(super) enum Step {
    NamePeers(Scope),
    /// Names the right addresses, as `localhost`.
    RespellPeers(Scope),
    MistypePeers(Scope),
    MistypeOnePeer(Scope),
    DeletePeers(Scope),
    NameJoin(Scope),
    MistypeJoin(Scope),
    DeleteJoin(Scope),
    Move(Scope),
    Roll(Scope),
    /// Replaces the member at this position.
    Replace(usize),
    DuplicateUser(Scope),
    DeleteKey(Scope),
    /// Installs a certificate of a second authority, and trusts both.
    ChangeAuthority(Scope),
    RestoreCredentials(Scope),
    CorrectEverything,
}

/// The options of one server that the operator changes.
#[derive(Default)]
struct Settings {
    peers: BTreeMap<usize, String>,
    join: Option<String>,
}

/// Servers are named by their index in `cluster`.
pub(super) struct Operator {
    cluster: Cluster,
    members: BTreeMap<usize, Settings>,
    /// The folders that `quorate certificates` has written, for the two authorities.
    issued: [PathBuf; 2],
    random: fastrand::Rng,
    /// The steps so far, for the message of a failure.
    steps: Vec<Step>,
}

fn read(path: PathBuf) -> String {
    fs::read_to_string(path).expect("a file")
}

fn write(path: PathBuf, text: &str) {
    fs::write(path, text).expect("a writable file");
}

impl Operator {
    /// Bootstraps a cluster.
    pub(super) fn new(name: &str, seed: u64) -> Operator {
        let mut cluster = HARNESS.with_failover().concurrent().prepare(name, 3, &[]);
        if let Some(program) = std::env::var_os("QUORATE_PROGRAM") {
            cluster.program = program.into();
        }
        let second = cluster.directory.join("second authority");
        fs::rename(cluster.certify(0..MAX_ID), &second).expect("a new name");
        let issued = [cluster.certify(0..MAX_ID), second];
        write(issued[0].join("operator/ca.crt"), &both_authorities(&issued));

        let members = (0..3).map(|index| (index, Settings::default())).collect();
        let random = fastrand::Rng::with_seed(seed);
        let mut operator = Operator { cluster, members, issued, random, steps: Vec::new() };
        operator.take(Step::CorrectEverything);
        operator.wait_until_healthy();
        operator
    }

    /// Returns a random step.
    pub(super) fn draw(&mut self) -> Step {
        // While these faults last, the check fails whatever else happens.
        if self.has_a_server_ended() {
            return Step::CorrectEverything;
        }
        let are_credentials_wrong = matches!(
            self.steps.last(),
            Some(
                Step::DuplicateUser(_) | Step::DeleteKey(_) | Step::ChangeAuthority(Scope::One(_))
            )
        );
        if are_credentials_wrong && self.random.u8(..4) > 0 {
            return Step::RestoreCredentials(Scope::All);
        }

        let position = self.random.usize(..3);
        let scope = if self.random.bool() { Scope::All } else { Scope::One(position) };
        let steps = [
            Step::NamePeers(scope),
            Step::RespellPeers(scope),
            Step::MistypePeers(scope),
            Step::MistypeOnePeer(scope),
            Step::DeletePeers(scope),
            Step::DeletePeers(Scope::All),
            Step::NameJoin(scope),
            Step::MistypeJoin(scope),
            Step::DeleteJoin(scope),
            Step::Move(scope),
            Step::Move(Scope::One(position)),
            Step::Roll(scope),
            Step::Replace(position),
            Step::DuplicateUser(scope),
            Step::DeleteKey(scope),
            Step::ChangeAuthority(scope),
            Step::CorrectEverything,
        ];
        steps[self.random.usize(..steps.len())]
    }

    pub(super) fn take(&mut self, step: Step) {
        self.steps.push(step);
        match step {
            Step::NamePeers(scope) => self.change(scope, |it, at| it.name_peers(at, "127.0.0.1")),
            Step::RespellPeers(scope) => {
                self.change(scope, |it, at| it.name_peers(at, "localhost"))
            }
            Step::MistypePeers(scope) => self.change(scope, |it, at| it.mistype_peers(at, 2)),
            Step::MistypeOnePeer(scope) => self.change(scope, |it, at| it.mistype_peers(at, 1)),
            Step::DeletePeers(scope) => self.change(scope, |it, at| it.settings(at).peers.clear()),
            Step::NameJoin(scope) => self.change(scope, Operator::name_join),
            Step::MistypeJoin(scope) => self.change(scope, Operator::mistype_join),
            Step::DeleteJoin(scope) => self.change(scope, |it, at| it.settings(at).join = None),
            Step::Move(scope) => self.change(scope, |it, at| it.cluster.ports[at] = Ports::free()),
            Step::Roll(scope) => self.change(scope, |_, _| {}),
            Step::Replace(position) => self.replace(self.servers(Scope::One(position))[0]),
            Step::DuplicateUser(scope) => self.edit(scope, Operator::duplicate_user),
            Step::DeleteKey(scope) => self.edit(scope, Operator::delete_key),
            Step::ChangeAuthority(scope) => self.edit(scope, Operator::change_authority),
            Step::RestoreCredentials(scope) => self.edit(scope, Operator::restore_credentials),
            Step::CorrectEverything => {
                self.edit(Scope::All, Operator::restore_credentials);
                for index in self.servers(Scope::All) {
                    self.name_peers(index, "127.0.0.1");
                    self.settings(index).join = None;
                    self.start(index);
                }
            }
        }
    }

    fn servers(&self, scope: Scope) -> Vec<usize> {
        let all = Vec::from_iter(self.members.keys().copied());
        match scope {
            Scope::One(position) => vec![all[position]],
            Scope::All => all,
        }
    }

    fn others(&self, index: usize) -> Vec<usize> {
        self.members.keys().copied().filter(|other| *other != index).collect()
    }

    fn settings(&mut self, index: usize) -> &mut Settings {
        self.members.get_mut(&index).expect("a member")
    }

    /// Changes the settings of some servers, and restarts each once the last one is ready again.
    fn change(&mut self, scope: Scope, change: impl Fn(&mut Operator, usize)) {
        for index in self.servers(scope) {
            change(self, index);
            self.start(index);
            // After a mistake, it may never become ready.
            let _ = try_wait_for(PATIENCE, || self.ready_client(index));
        }
    }

    fn edit(&self, scope: Scope, edit: impl Fn(&Operator, usize)) {
        self.servers(scope).into_iter().for_each(|index| edit(self, index));
    }

    fn name_peers(&mut self, index: usize, host: &str) {
        let peer = |other: usize| (other, format!("{host}:{}", self.cluster.ports[other].peers));
        self.settings(index).peers = self.others(index).into_iter().map(peer).collect();
    }

    fn mistype_peers(&mut self, index: usize, count: usize) {
        let mut others = self.others(index);
        self.random.shuffle(&mut others);
        for other in others.into_iter().take(count) {
            self.settings(index).peers.insert(other, format!("127.0.0.1:{}", Ports::free().peers));
        }
    }

    fn name_join(&mut self, index: usize) {
        let other = self.others(index)[self.random.usize(..2)];
        self.settings(index).join = Some(format!("localhost:{}", self.cluster.ports[other].peers));
    }

    fn mistype_join(&mut self, index: usize) {
        self.settings(index).join = Some(format!("127.0.0.1:{}", Ports::free().peers));
    }

    /// Replaces a running server, but only in a healthy cluster.
    fn replace(&mut self, old: usize) {
        if !self.check_passes_soon() {
            return;
        }
        let new = self.cluster.ports.len();
        let stays = self.cluster.ports[self.others(old)[0]];
        self.cluster.ports.push(Ports::free());
        self.cluster.servers.push(None);
        let join = Some(format!("127.0.0.1:{}", stays.peers));
        self.members.insert(new, Settings { peers: BTreeMap::new(), join });
        self.restore_credentials(new);
        // The others may have changed to the second authority.
        write(self.cluster.credentials(new).join("ca.crt"), &both_authorities(&self.issued));
        self.start(new);

        let server = self.cluster.server_at(new);
        let line = format!("member replace {} {server} --at {}", old + 1, stays.clients);
        self.expect("the replacement succeeds", |it| it.operate(&line));
        self.members.remove(&old);
        self.cluster.kill(old);
    }

    fn duplicate_user(&self, index: usize) {
        let users = self.cluster.credentials(index).join("users");
        write(users.clone(), &read(users).repeat(2));
    }

    fn delete_key(&self, index: usize) {
        // An earlier step may have deleted it.
        let _ = fs::remove_file(self.cluster.credentials(index).join("tls.key"));
    }

    fn change_authority(&self, index: usize) {
        self.install(index, &self.issued[1], &FILES);
        write(self.cluster.credentials(index).join("ca.crt"), &both_authorities(&self.issued));
    }

    fn restore_credentials(&self, index: usize) {
        self.install(index, &self.issued[0], &[&FILES[..], &["users"]].concat());
    }

    fn install(&self, index: usize, issued: &Path, files: &[&str]) {
        let folder = self.cluster.credentials(index);
        fs::create_dir_all(&folder).expect("a writable folder");
        for file in files {
            write(folder.join(file), &read(issued.join(format!("n{}/{file}", index + 1))));
        }
    }

    /// Kills a server if it runs, and starts it with its present settings.
    fn start(&mut self, index: usize) {
        self.cluster.servers[index] = None;
        let Ports { peers, clients } = self.cluster.ports[index];
        let mut command = (self.cluster.launcher)(&self.cluster.program);
        command.args(["serve", "--stop-on-eof", "--init-if-empty", "--cluster=test"]);
        command.args(&self.cluster.options).arg(format!("--id={}", index + 1));
        command.arg("--data").arg(self.cluster.data(index));
        command.arg("--credentials").arg(self.cluster.credentials(index));
        command.arg(format!("--peer-listen=127.0.0.1:{peers}"));
        command.arg(format!("--client-listen=127.0.0.1:{clients}"));

        let Settings { peers, join } = &self.members[&index];
        command.args(peers.iter().map(|(peer, address)| format!("--peer={}={address}", peer + 1)));
        command.args(join.iter().map(|address| format!("--join={address}")));
        self.cluster.try_start(index, &mut command).expect("started");
    }

    /// Runs a command. Returns its output if it fails.
    fn operate(&self, line: &str) -> Result<(), String> {
        let mut command = (self.cluster.launcher)(&self.cluster.program);
        command.env("QUORATE_CREDENTIALS", self.issued[0].join("operator")).args(line.split(' '));
        let output = command.output().expect("started");
        let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();
        if output.status.success() { Ok(()) } else { Err(text) }
    }

    fn check(&self) -> Result<(), String> {
        let first = self.servers(Scope::All)[0];
        self.operate(&format!("status --check {}", self.cluster.ports[first].clients))
    }

    fn has_a_server_ended(&mut self) -> bool {
        self.cluster.servers.iter_mut().flatten().any(Process::has_ended)
    }

    pub(super) fn check_passes_soon(&self) -> bool {
        try_wait_for(PATIENCE, || self.check()).is_ok()
    }

    pub(super) fn wait_until_healthy(&self) {
        self.expect("the check passes", Operator::check);
    }

    /// Kills all servers, starts them, and writes through each.
    pub(super) fn restart_all_and_write(&mut self) {
        self.cluster.servers.fill_with(|| None);
        self.servers(Scope::All).into_iter().for_each(|index| self.start(index));
        for index in self.servers(Scope::All) {
            self.expect("each server writes after a restart of all", |it| {
                match it.ready_client(index)?.request(&["SET", "key", "value"]) {
                    Ok(reply) if reply == Value::OK => Ok(()),
                    other => Err(format!("{other:?}")),
                }
            });
        }
    }

    /// Logs in at a server, if it is ready.
    fn ready_client(&self, index: usize) -> Result<Client, String> {
        let text = |error| format!("n{}: {error}", index + 1);
        let password = read(self.issued[0].join("operator/password"));
        let mut client =
            Client::connect(self.cluster.ports[index].clients, TIMEOUT).map_err(text)?;
        client.request(&["AUTH", "operator", password.trim()]).map_err(text)?;

        let Value::Bulk(health) = client.request(&["INFO", "health"]).map_err(text)? else {
            return Err(format!("n{} has no health", index + 1));
        };
        let health = String::from_utf8_lossy(&health);
        if health.contains("\nready:yes") { Ok(client) } else { Err(health.into()) }
    }

    fn expect(&self, what: &str, attempt: impl Fn(&Operator) -> Result<(), String>) {
        if let Err(why) = try_wait_for(TIMEOUT, || attempt(self)) {
            let logs = self.cluster.directory.display();
            panic!("expected that {what}, after {:?}; see {logs}\n{why}", self.steps);
        }
    }
}

fn both_authorities(issued: &[PathBuf; 2]) -> String {
    issued.iter().map(|folder| read(folder.join("n1/ca.crt"))).collect()
}
