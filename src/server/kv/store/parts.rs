//! Divides a command or a query with many keys, so that a server can pause between its parts.

use super::Store;
use super::queries::View;
use crate::log::extension::{Answer, Question, Step, StepReply};
use crate::{Bytes, Command, Query, Reply};

/// A query that is being answered. Each call does one slice of the work.
type Slices = Box<dyn FnMut() -> Option<Reply> + Send>;

/// A step that is being executed.
#[derive(Clone, Debug)]
pub(super) struct Parts {
    whole: Step,
    /// The number of keys in the parts so far.
    done: usize,
    /// The reply to those parts.
    reply: Option<StepReply>,
}

impl Parts {
    pub(super) fn of(whole: Step) -> Parts {
        Parts { whole, done: 0, reply: None }
    }

    /// Returns the next part, with at most this number of keys.
    pub(super) fn next(&mut self, most: usize) -> Option<Step> {
        let (begin, count) = (self.done, self.whole.key_count());
        if begin >= count {
            return None;
        }
        self.done = count.min(begin.saturating_add(most.max(1)));
        let some = |keys: &[Bytes]| keys[begin..self.done].to_vec();
        Some(match &self.whole {
            Step::Write(Command::SetMany(pairs)) => {
                Step::Write(Command::SetMany(pairs[begin..self.done].to_vec()))
            }
            Step::Write(Command::Delete(keys)) => Step::Write(Command::Delete(some(keys))),
            Step::Read(Query::GetMany(keys)) => Step::Read(Query::GetMany(some(keys))),
            Step::Read(Query::Exists(keys)) => Step::Read(Query::Exists(some(keys))),
            single => single.clone(),
        })
    }

    /// Adds the reply to the last part. Returns the reply to the whole step if no part is left.
    pub(super) fn add(&mut self, part: StepReply) -> Option<StepReply> {
        use StepReply::Plain;
        match (&mut self.reply, part) {
            (Some(Plain(Reply::Integer(sum))), Plain(Reply::Integer(count))) => *sum += count,
            (Some(Plain(Reply::Values(all))), Plain(Reply::Values(some))) => all.extend(some),
            (reply, part) => *reply = Some(part),
        }
        self.reply.take_if(|_| self.done == self.whole.key_count())
    }
}

impl Store {
    /// Returns the number of keys of plain commands and queries that make one slice. They take less
    /// time than the steps of a long transaction, which copy the nodes of the tree.
    pub fn slice_keys(&self) -> usize {
        10 * self.thresholds.slice_steps.max(1)
    }

    /// Begins to answer a query from the current state, if it has more keys than one slice.
    pub fn query_in_slices(&self, query: &Query) -> Option<Slices> {
        let most = self.slice_keys();
        match query {
            _ if query.key_count() <= most => None,
            Query::GetMany(_) | Query::Exists(_) => {
                let (store, mut parts) = (self.clone(), Parts::of(Step::Read(query.clone())));
                Some(Box::new(move || {
                    let part = View::of(&store, 0).step(&parts.next(most)?);
                    parts.add(part).map(StepReply::into_reply)
                }))
            }
            _ => match query.open()? {
                Question::Watch(keys) => Some(self.clone().watch_in_slices(keys, most)),
                _ => None,
            },
        }
    }

    fn watch_in_slices(self, keys: Vec<Bytes>, most: usize) -> Slices {
        let (mut whole, mut done) = (self.watch(&[]), 0);
        Box::new(move || {
            let end = keys.len().min(done + most);
            if let Answer::Marks(all) = &mut whole
                && let Answer::Marks(some) = self.watch(&keys[done..end])
            {
                all.keys.extend(some.keys);
            }
            done = end;
            (done == keys.len()).then(|| whole.clone().into())
        })
    }
}

impl StepReply {
    /// Returns the reply to a plain command or query that has taken the form of a step.
    pub(super) fn into_reply(self) -> Reply {
        match self {
            StepReply::Plain(reply) => reply,
            encoded @ StepReply::Encoded(_) => Answer::Single(encoded).into(),
        }
    }
}

#[test]
fn slices_of_a_query_give_the_reply_of_the_whole() {
    use super::tests::{key, store_of};
    let thresholds = crate::Thresholds { slice_steps: 1, ..Default::default() };
    let mut store = store_of(50).with_thresholds(thresholds);
    let keys: Vec<Bytes> = (0..95).map(|number| key(number * 7 % 80)).collect();
    store.apply(&crate::Extension::TrackKeys.at(0));
    let watch = Question::Watch(keys.clone()).into();
    for query in [Query::GetMany(keys.clone()), Query::Exists(keys.clone()), watch] {
        let mut slice = store.query_in_slices(&query).expect("it is long");
        assert!((0..9).all(|_| slice().is_none()));
        assert_eq!(slice(), Some(store.query(&query)));
    }
    assert!(store.query_in_slices(&Query::Exists(keys[..10].to_vec())).is_none());
}
