//! Bounds the reply to a command before the command enters the log.
//!
//! A write cannot be repeated, so the memory for its reply must be reserved before it takes effect.

use super::Store;
use crate::log::extension::{MAX_STORE_REPLY, Step};
use crate::versions;
use crate::{Bytes, Command, Query};

/// The number of keys of a transaction that are looked up. With more, any reply is possible.
const MAX_EXAMINED: usize = 1000;
/// An upper bound on the reply to one key of a transaction besides a value, in bytes.
pub(super) const KEY_REPLY: usize = 24;

impl Command {
    /// Returns whether the reply can contain values. This decodes nothing, so each envelope counts.
    pub fn may_return_values(&self) -> bool {
        self.version() > versions::PLAIN || self.returned_key().is_some()
    }

    /// Does the same, but looks at the steps of a transaction, unless they are very many.
    pub fn asks_for_values(&self) -> bool {
        let Some((_, mut steps)) = self.open_head() else { return self.returned_key().is_some() };
        let has_values = |step: Step| match step {
            Step::Write(write) => write.returned_key().is_some(),
            Step::Read(Query::Get(_) | Query::GetMany(_)) | Step::Answered(_) => true,
            Step::Read(_) | Step::Type(_) | Step::Flush => false,
        };
        steps.by_ref().take(MAX_EXAMINED).any(has_values) || steps.next().is_some()
    }

    /// Returns an upper bound on the values that the command writes, in bytes, unless they or its
    /// reply depend on the values in the store.
    #[inline]
    pub fn longest_blind_write(&self) -> Option<usize> {
        let needs_store = matches!(self, Command::Append { .. }) || self.returned_key().is_some();
        (!needs_store).then(|| self.longest_argument())
    }

    /// Returns the length of the longest value or counter in a plain command.
    fn longest_argument(&self) -> usize {
        match self {
            Command::Set { value, .. }
            | Command::SetIfAbsent { value, .. }
            | Command::SetExpiring { value, .. }
            | Command::Append { value, .. } => value.len(),
            Command::SetMany(pairs) => {
                pairs.iter().map(|(_, value)| value.len()).max().unwrap_or(0)
            }
            Command::Add { .. } => super::footprint::COUNTER,
            Command::Delete(_)
            | Command::DeleteIfEqual { .. }
            | Command::SetDeadline { .. }
            | Command::Expire { .. } => 0,
        }
    }

    fn returned_key(&self) -> Option<&Bytes> {
        match self {
            Command::Set { key, get, .. }
            | Command::SetExpiring { key, get, .. }
            | Command::SetDeadline { key, get, .. } => get.then_some(key),
            _ => None,
        }
    }
}

impl Store {
    /// Returns an upper bound on the [size](crate::Reply::size) of the reply to a command, in
    /// bytes. A fixed text, such as that of an error, does not count.
    ///
    /// The store may lack earlier commands. The values that they write must be bounded by `older`
    /// or by `newer`, which is raised to cover this command too.
    pub fn largest_reply(&self, command: &Command, older: usize, newer: &mut usize) -> usize {
        let Some((_, steps)) = command.open_head() else {
            return self.of_plain(command, older, newer);
        };
        let (mut size, mut keys) = (0, 0);
        for step in steps {
            keys += step.key_count();
            if keys > MAX_EXAMINED {
                *newer = MAX_STORE_REPLY.max(*newer);
                return MAX_STORE_REPLY;
            }
            let longest = older.max(*newer);
            size += match &step {
                Step::Write(write) => self.of_plain(write, older, newer),
                Step::Read(Query::Get(key)) => self.longest_of(key, longest),
                Step::Read(Query::GetMany(keys)) => {
                    keys.iter().map(|key| self.longest_of(key, longest)).sum()
                }
                Step::Answered(reply) => reply.len(),
                Step::Read(_) | Step::Type(_) | Step::Flush => 0,
            };
        }
        MAX_STORE_REPLY.min(size + KEY_REPLY * keys)
    }

    fn of_plain(&self, command: &Command, older: usize, newer: &mut usize) -> usize {
        let longest = older.max(*newer);
        let reply = command.returned_key().map_or(0, |key| self.longest_of(key, longest));
        let written = match command {
            Command::Append { key, value, max_length } => {
                let most = usize::try_from(*max_length).unwrap_or(usize::MAX);
                most.min(self.longest_of(key, longest) + value.len())
            }
            _ => command.longest_argument(),
        };
        *newer = written.max(*newer);
        reply
    }

    fn longest_of(&self, key: &Bytes, unapplied: usize) -> usize {
        self.get(key).map_or(0, |value| value.len()).max(unapplied)
    }
}

#[test]
fn no_reply_exceeds_its_bound_although_the_store_lags() {
    use crate::{Condition, Extension, Transaction};
    let mut random = fastrand::Rng::with_seed(1);
    let mut plain = move || {
        let (key, value) = (super::tests::key(random.usize(..3)), vec![b'1'; random.usize(..300)]);
        let (value, condition, get) = (value.into(), Condition::Always, random.bool());
        match random.u8(..5) {
            0 | 1 => Command::Set { key, value, condition, get },
            2 => Command::Append { key, value, max_length: 1000 },
            3 => Command::Add { key, amount: i64::MIN },
            _ => Command::Delete(vec![key]),
        }
    };
    let (mut store, mut lagging, mut longest, mut tight) = (Store::new(), Store::new(), 0, 0);
    for number in 0..2000 {
        if number % 7 == 0 {
            (lagging, longest) = (store.clone(), 0);
        }
        let all = Step::Read(Query::GetMany((0..3).map(super::tests::key).collect()));
        let steps = vec![Step::Write(plain()), Step::Write(plain()), all];
        let exec = Extension::Transaction(Transaction { watched: Vec::new(), steps }).at(0);
        let command = if number % 3 == 0 { exec } else { plain() };
        let (bound, size) =
            (lagging.largest_reply(&command, 0, &mut longest), store.apply(&command).size());
        assert!(size <= bound && (size == 0 || command.may_return_values()), "{command:?}");
        assert!(size == 0 || command.asks_for_values(), "{command:?}");
        tight += usize::from(size > 0 && size == bound);
    }
    assert!(tight > 20, "{tight}");
}
