//! Draws the commands that one client sends in a race.
//!
//! The command in front of some reads decides how a server executes them: as a batch of reads, as
//! entries of the log, or in a group of scripts. So the reads follow every kind of command.

use super::super::order::{Action, Fate, Operation, Step, token};
use super::super::pipelines::{Pipelines, WriteOptions, owned};
use super::super::scripts::{failing_script, script};
use super::super::transactions::queued;
use super::super::{Call, Calls, Time};
use super::{Form, RaceCall, Races, Role};
use std::mem::take;

/// The names of the keys to which all clients append.
const SHARED: [&str; 3] = ["a", "b", "c"];

/// The name of a key with a short lifetime. A read of it may wait until its expiry is committed,
/// which splits the batch of that read.
const EXPIRING: &str = "brief";
pub(super) const EXPIRING_VALUE: &str = "alive";

/// The longest lifetime of that key, in milliseconds.
const MAX_LIFETIME: u8 = 4;

/// One of this many races uses that key.
const EXPIRY_PERIOD: usize = 7;

/// The longest padding with which a transaction stays within the 4 KiB that always fit. A server
/// counts the capacity of its queue, which can be twice the length.
const SMALL_PADDING: usize = 1_800;

/// A script for SCRIPT LOAD, and its SHA-1.
const LOADED: &str = "return 1";
const DIGEST: &str = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";

/// A pipeline that is being drawn.
pub(super) struct Draft<'a> {
    races: &'a mut Races,
    client: u64,
    options: &'a WriteOptions,
    /// The owner of the session for ONCE.
    pipelines: &'a mut Pipelines,
    random: &'a mut fastrand::Rng,
    now: Time,
    /// The index of its first operation.
    first: usize,
    /// The number of its writes with ONCE.
    in_session: u64,
    calls: Calls,
}

impl<'a> Draft<'a> {
    pub(super) fn new(
        races: &'a mut Races,
        client: u64,
        options: &'a WriteOptions,
        pipelines: &'a mut Pipelines,
        random: &'a mut fastrand::Rng,
        now: Time,
    ) -> Draft<'a> {
        let first = races.history.operations.len();
        Draft {
            races,
            client,
            options,
            pipelines,
            random,
            now,
            first,
            in_session: 0,
            calls: Calls::new(),
        }
    }

    /// Returns commands that append to all shared keys, at once or one after the other.
    pub(super) fn into_writer(mut self) -> Calls {
        if self.has_expiry() {
            let lifetime = self.random.u8(1..=MAX_LIFETIME).to_string();
            let words = owned(&["SET", &self.key(EXPIRING), EXPIRING_VALUE, "PX", &lifetime]);
            self.calls.push((Call::Status("OK"), words));
        }

        let keys = self.shuffled_keys();
        let form = match self.random.u8(..8) {
            0 => Form::Script,
            1..6 if self.options.has_transactions => Form::Transaction,
            _ => Form::Plain,
        };
        if form == Form::Transaction {
            self.fit_padding_into_transaction();
        }
        if form == Form::Plain {
            keys.iter().for_each(|key| self.add_append(key));
        } else {
            let steps = keys.iter().map(|key| self.append(key)).collect();
            self.add(form, steps);
        }
        self.calls
    }

    /// Returns two to four reads of shared keys, behind a random command or none.
    pub(super) fn into_reader(mut self) -> Calls {
        self.add_opening();

        // The first two reads have different keys. Later ones may repeat a key.
        let keys = self.shuffled_keys();
        self.add_read(&keys[0]);
        if self.has_expiry() {
            self.push(Role::ReadExpiring, Form::Plain, owned(&["GET", &self.key(EXPIRING)]));
        }
        self.add_read(&keys[1]);
        for _ in 0..self.random.u8(..=2) {
            let key = &keys[self.random.usize(..keys.len())];
            self.add_read(key);
        }
        self.calls
    }

    /// Adds the command in front of the reads, if there is one.
    fn add_opening(&mut self) {
        match self.random.u8(..8) {
            0..4 => self.add_script(),
            4 if self.options.has_transactions => {
                self.fit_padding_into_transaction();
                let steps = self.mixed_steps();
                self.add(Form::Transaction, steps);
            }
            5 => {
                let [key, ..] = self.shuffled_keys();
                self.add_append(&key);
            }
            _ => {}
        }
    }

    fn add_script(&mut self) {
        match self.random.u8(..8) {
            0 => {
                let private = self.key(&format!("client{}", self.client));
                let step = self.append(&private);
                self.add(Form::Script, vec![step]);
            }
            1 => {
                let steps = self.mixed_steps();
                self.add(Form::Script, steps);
            }
            2 => {
                let steps = self.mixed_steps();
                self.calls.push((Call::FailingScript, failing_script(&commands(&steps))));
                self.record(steps, Fate::Refused);
            }
            3 | 4 => {
                self.calls.push((Call::Echo(DIGEST.into()), owned(&["SCRIPT", "LOAD", LOADED])));
            }
            _ => {
                let text = self.first.to_string();
                let words = owned(&["EVAL", "return ARGV[1]", "0", &text]);
                self.calls.push((Call::Echo(text), words));
            }
        }
    }

    /// Adds a read of a key. Most are GETs, because every kind of batch takes those.
    fn add_read(&mut self, key: &str) {
        match self.random.u8(..16) {
            0 => self.add(Form::Plain, vec![Step { key: key.into(), action: Action::Length }]),
            1 => {
                let [other, ..] = self.shuffled_keys();
                self.add(Form::GetMany, vec![get(key), get(&other)]);
            }
            _ => self.add(Form::Plain, vec![get(key)]),
        }
    }

    /// Adds a single APPEND, with ONCE if the client has a session. A retry may then follow.
    fn add_append(&mut self, key: &str) {
        let steps = vec![self.append(key)];
        let Some(mut words) = self.pipelines.next_once(self.client, self.in_session) else {
            return self.add(Form::Plain, steps);
        };

        self.in_session += 1;
        words.extend(commands(&steps).concat());
        let index = self.record(steps, Fate::InDoubt);
        if self.random.bool() {
            self.races.retried.insert(index);
            self.push(Role::Write(index), Form::Once, words.clone());
        }
        self.push(Role::Write(index), Form::Once, words);
    }

    /// Returns the steps of a transaction or script: two reads, and mostly a write between them.
    fn mixed_steps(&mut self) -> Vec<Step> {
        let [first, second, _] = self.shuffled_keys();
        let mut steps = vec![get(&first)];
        if self.random.u8(..4) > 0 {
            let [key, ..] = self.shuffled_keys();
            steps.push(self.append(&key));
        }
        steps.push(get(&second));
        steps
    }

    fn fit_padding_into_transaction(&mut self) {
        if self.races.has_small_transactions {
            self.races.padding = self.races.padding.min(SMALL_PADDING);
        }
    }

    /// Returns a step that appends the token of the next operation.
    fn append(&mut self, key: &str) -> Step {
        let token = token(self.races.history.operations.len(), take(&mut self.races.padding));
        Step { key: key.into(), action: Action::Append(token) }
    }

    /// Adds an operation to the history, and its commands to the pipeline.
    fn add(&mut self, form: Form, steps: Vec<Step>) {
        let words = match form {
            Form::Plain | Form::Once => commands(&steps).concat(),
            Form::GetMany => {
                let keys = steps.iter().map(|step| step.key.clone());
                ["MGET".into()].into_iter().chain(keys).collect()
            }
            Form::Transaction => {
                self.calls.extend(queued(commands(&steps)));
                owned(&["EXEC"])
            }
            Form::Script => script(&commands(&steps)),
        };

        let index = self.record(steps, Fate::InDoubt);
        let role = match self.races.history.operations[index].is_write() {
            true => Role::Write(index),
            false => Role::Read { index, first: self.first },
        };
        self.push(role, form, words);
    }

    /// Adds an operation to the history, and returns its index.
    fn record(&mut self, steps: Vec<Step>, fate: Fate) -> usize {
        let keys = self.races.epochs.last_mut().expect("a race has begun");
        keys.extend(steps.iter().map(|step| step.key.clone()));

        let operations = &mut self.races.history.operations;
        operations.push(Operation { client: self.client, sent: self.now, steps, fate });
        operations.len() - 1
    }

    fn push(&mut self, role: Role, form: Form, words: Vec<String>) {
        let commands = self.calls.iter().map(|(_, words)| words).chain([&words]);
        let head = commands.map(|words| words[0].as_str()).rfind(|name| *name != "GET");
        let waits_for_scripts = matches!(head, Some("EVAL" | "SCRIPT"));
        self.calls.push((Call::Race(RaceCall { role, form, waits_for_scripts }), words));
    }

    fn has_expiry(&self) -> bool {
        self.races.count.is_multiple_of(EXPIRY_PERIOD)
    }

    fn key(&self, name: &str) -> String {
        format!("order{}:{name}", self.races.epochs.len())
    }

    fn shuffled_keys(&mut self) -> [String; SHARED.len()] {
        let mut keys = SHARED.map(|name| self.key(name));
        self.random.shuffle(&mut keys);
        keys
    }
}

fn get(key: &str) -> Step {
    Step { key: key.into(), action: Action::Get }
}

/// Returns the words of the command for each step.
fn commands(steps: &[Step]) -> Vec<Vec<String>> {
    let words = |step: &Step| {
        let head = [step.action.command(), &step.key];
        head.into_iter().chain(step.token()).map(String::from).collect()
    };
    steps.iter().map(words).collect()
}
