//! Tests that no dropped message could have had an effect later.
//!
//! The search drops a message that a rule calls dead and that its receiver now ignores. That is sound
//! if the receiver keeps ignoring it, which the search itself can no longer see. So after a
//! search, this test gives each known message to each known state of its receiver. No remembered
//! step may lead from a state in which the message would be dropped to one in which it would not.
//!
//! By induction over the steps of the receiver, a dropped message then stays without effect. Its
//! replies are messages too, and get the same test at their receiver.
//!
//! A known state also stands for the states that the other reductions have merged with it: those
//! with other names, or another value of the dead field. The search never delivers a dropped message,
//! so the tests of those reductions miss it. They are repeated here for each such message.

use super::dead_messages::DeadRule;
use super::ids::{RenamingId, ServerPartId};
use super::model::FastModel;
use super::parts::server_at;
use super::step_tests::set_heard;
use super::summary::{MessageSummary, RoleKind, ServerSummary, place_of};
use crate::ANY;
use crate::hashing::mix;
use crate::model::assumptions::{Assumption, Contradiction};
use quorate_cluster::notation::Notation;
use quorate_cluster::{Effects, Envelope, Permutation, Permute, State, step_core};
use quorate_core::{Input, ServerSet};
use quorate_specification::assumptions::{SymmetryTest, keeps_first_configuration};
use quorate_specification::guarded;
use rustc_hash::{FxBuildHasher, FxHashMap};
use std::collections::BTreeSet;
use std::hash::{BuildHasher, Hash, Hasher};
use std::panic::resume_unwind;
use std::sync::{Mutex, PoisonError};
use std::{iter, mem, thread};

/// The longest chain of replies to replies that the test follows. The unchanged core has short ones.
const MAX_ROUNDS: usize = 16;

/// The least number of pairs of a state and a message for which another thread is worth starting.
const PAIRS_PER_THREAD: usize = 20_000;

/// The roles that the sender of a message can have in the term of that message.
const SENDERS: [RoleKind; 3] = [RoleKind::Follower, RoleKind::Candidate, RoleKind::Leader];

/// The [`SENDERS`] with which a server would drop a message, as bits: while a crash can follow, and
/// later.
type Dropped = [u8; 2];

/// Stands for a message that a server keeps with every sender.
const NEVER_DROPPED: Dropped = [0, 0];

/// A set of messages. Renaming keeps their order, so their replies can be compared by position.
#[derive(Clone)]
struct Messages(Vec<Envelope>);

impl Permute for Messages {
    fn permute(&self, names: Permutation<'_>) -> Messages {
        Messages(self.0.permute(names))
    }
}

/// The order does not count, so the test of symmetry recognises a case under other names.
impl Hash for Messages {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        let hashes = self.0.iter().map(|message| mix(FxBuildHasher.hash_one(message)));
        hasher.write_u64(hashes.fold(0, u64::wrapping_add));
    }
}

/// The replies to each of some [`Messages`], if none has another effect.
type Replies = Option<Vec<Vec<Envelope>>>;

/// Why the test has ended early.
enum Halt {
    Contradicted(Contradiction),
    Stopped,
}

impl FastModel {
    /// Runs the test while `may_continue` allows it, and records a failure in the scope of the model.
    pub(super) fn test_dropped_messages(
        &self,
        threads: usize,
        may_continue: &mut dyn FnMut() -> bool,
    ) {
        let Some(rule) = self.messages.rule else { return };
        let parts = &self.steps.parts;

        // The test of steps has other cases, whose hashes must not meet these.
        let symmetry = self.steps.scope.test_of_reachable_states();
        let symmetry = symmetry.as_deref();

        let renamings =
            (0..parts.symmetry.count()).map(|id| parts.symmetry.names(RenamingId(id as u16)));
        let renamings = Vec::from_iter(
            renamings.filter(|names| keeps_first_configuration(&parts.setup, names)),
        );

        // Each round tests the replies that the previous one has found.
        let mut found: BTreeSet<Envelope> = parts.all_messages().cloned().collect();
        let mut tested = BTreeSet::new();
        for _ in 0..MAX_ROUNDS {
            // The future of a state may have been explored under other names.
            let mut batch = Vec::new();
            for envelope in mem::take(&mut found) {
                if tested.contains(&envelope) {
                    continue;
                }
                for names in &renamings {
                    let renamed = envelope.permute(&|server| names[place_of(server)]);
                    batch.extend(tested.insert(renamed.clone()).then_some(renamed));
                }
            }

            for receiver in (0..parts.setup.servers.into()).map(server_at) {
                let own = batch.iter().filter(|envelope| envelope.to == receiver);
                let messages = own.map(|envelope| (envelope, parts.summary_of(envelope))).collect();
                let test = Test { model: self, rule, symmetry, messages };
                match test.run(threads, may_continue) {
                    Ok(mut replies) => found.append(&mut replies),
                    Err(Halt::Contradicted(found)) => return self.steps.scope.contradict(found),
                    Err(Halt::Stopped) => return,
                }
            }
            if found.is_empty() {
                return;
            }
        }

        let why = "the replies to an outdated message get ever new replies";
        self.steps.scope.contradict(Contradiction::new(Assumption::DeadMessages, why));
    }

    /// Fails if messages that a server drops have an effect in a state that is merged with it.
    fn test_merged_states(
        &self,
        case: &(State, Messages),
        symmetry: Option<&SymmetryTest>,
    ) -> Result<(), Contradiction> {
        if symmetry.is_some_and(|test| test.has_passed(case)) {
            return Ok(());
        }

        let reaction = |(state, messages): &(State, Messages)| {
            let replies = self.all_ignored(state, None, messages);
            let ignores_dead_field = self.ignores_dead_field_in(state, messages, &replies);
            (replies, ignores_dead_field)
        };
        let own_reaction = reaction(case);
        let (_, ignores_dead_field) = own_reaction;
        if !ignores_dead_field {
            let why = "a leader reads `recently_heard` when it gets an outdated message";
            return Err(Contradiction::new(Assumption::DeadFields, why));
        }

        let renamed_reaction = |renamed| reaction(&renamed);
        let describe = || format!("{} does not ignore the same outdated messages", case.0.id);
        if let Some(test) = symmetry
            && !test.commutes_with(case, &own_reaction, &renamed_reaction, &describe)
        {
            return Err(Contradiction::new(Assumption::Symmetry, describe()));
        }
        Ok(())
    }

    /// Returns whether a server gives the replies of its `erased` state for each value of the dead field.
    fn ignores_dead_field_in(&self, state: &State, messages: &Messages, erased: &Replies) -> bool {
        let parts = &self.steps.parts;
        if !parts.forgets_recently_heard || !state.role.is_leader() {
            return true;
        }

        let mut values = parts.erased_values.iter();
        values.all(|heard| self.all_ignored(state, Some(*heard), messages) == *erased)
    }

    /// Gives each message to a server. `heard` replaces its erased field.
    fn all_ignored(&self, state: &State, heard: Option<ServerSet>, messages: &Messages) -> Replies {
        let mut replies = Vec::with_capacity(messages.0.len());
        let mut copy = state.clone();
        for message in &messages.0 {
            if let Some(heard) = heard {
                set_heard(&mut copy, heard);
            }
            replies.push(self.ignored(&mut copy, state, message)?);
        }
        Some(replies)
    }

    /// Returns the replies to a message, if it has no other effect at a server. `copy` equals `state`
    /// before the call, apart from the dead field, and equals it afterwards.
    fn ignored(
        &self,
        copy: &mut State,
        state: &State,
        envelope: &Envelope,
    ) -> Option<Vec<Envelope>> {
        let steps = &self.steps;
        let mut effects = Effects::default();
        let input = Input::Receive(envelope.clone());
        let stepped =
            guarded(|| step_core(&steps.parts.setup.parameters, copy, input, &mut effects));
        steps.parts.forget_dead_fields(copy);
        if copy != state {
            copy.clone_from(state);
            return None;
        }

        let mut sent = mem::take(&mut effects.send);
        sent.retain(|reply| steps.scope.initial.can_arrive(reply));
        let timers = mem::take(&mut effects.timers);
        let begins_period =
            steps.scope.has_ordered_timers && timers.election && state.role.is_leader();
        let only_replies = effects.is_empty() && sent.iter().all(|reply| reply.to == envelope.from);
        (stepped.is_ok() && !begins_period && only_replies).then_some(sent)
    }
}

/// The test of some messages with one receiver.
struct Test<'a> {
    model: &'a FastModel,
    rule: DeadRule,
    symmetry: Option<&'a SymmetryTest>,
    messages: Vec<(&'a Envelope, MessageSummary)>,
}

/// What some states of the receiver do with the messages.
#[derive(Default)]
struct Reactions {
    /// For each state, when the search would drop each message there.
    dropped: FxHashMap<ServerPartId, Vec<Dropped>>,
    /// The replies to ignored messages.
    replies: BTreeSet<Envelope>,
}

impl Test<'_> {
    /// Fails if a remembered step of the receiver revives one of the messages. Returns the replies to
    /// those that it ignores.
    fn run(
        &self,
        threads: usize,
        may_continue: &mut dyn FnMut() -> bool,
    ) -> Result<BTreeSet<Envelope>, Halt> {
        let steps = &self.model.steps;
        let Some((first, _)) = self.messages.first() else { return Ok(BTreeSet::new()) };
        let crashes = steps.bounds.crashes;

        let is_receiver = |id: &ServerPartId| steps.parts.server(*id).server.state.id == first.to;
        let states = steps.parts.server_ids().filter(is_receiver).collect();
        let Reactions { dropped, replies } = self.all_reactions(states, threads, may_continue)?;

        for result in steps.all_results().filter(|result| result.before != result.server) {
            let ends = [result.before, result.server].map(|server| dropped.get(&server));
            let [Some(before), Some(after)] = ends else { continue };

            // A crash can follow `early`, and none can follow `late`. A run stays early, passes its
            // last crash, or stays late, where no server restarts.
            let revives = |([early, late], [early_after, late_after]): (&Dropped, &Dropped)| {
                (crashes > 0 && early & !early_after != 0)
                    || (crashes > 0 && crashes != ANY && early & !late_after != 0)
                    || (crashes != ANY && !result.restarts && late & !late_after != 0)
            };
            if let Some(index) = before.iter().zip(after).position(revives) {
                return Err(Halt::Contradicted(self.contradiction(index)));
            }
        }
        Ok(replies)
    }

    /// Gives the messages to some states, on several threads. This one also watches the limits.
    fn all_reactions(
        &self,
        states: Vec<ServerPartId>,
        threads: usize,
        may_continue: &mut dyn FnMut() -> bool,
    ) -> Result<Reactions, Halt> {
        let threads = threads.min(states.len() * self.messages.len() / PAIRS_PER_THREAD);
        let queue = Mutex::new(states.into_iter());
        let queue = || queue.lock().unwrap_or_else(PoisonError::into_inner);
        let work = |may_continue: &mut dyn FnMut() -> bool| {
            let result = self.reactions(iter::from_fn(|| queue().next()), may_continue);
            // After a halt, the other threads find no more work.
            queue().by_ref().for_each(drop);
            result
        };

        thread::scope(|scope| {
            let helpers = Vec::from_iter((1..threads).map(|_| scope.spawn(|| work(&mut || true))));
            let mut all = work(may_continue)?;
            for helper in helpers {
                let Reactions { dropped, replies } =
                    helper.join().unwrap_or_else(|p| resume_unwind(p))?;
                all.dropped.extend(dropped);
                all.replies.extend(replies);
            }
            Ok(all)
        })
    }

    /// Gives the messages to some states, and to those that are merged with them.
    fn reactions(
        &self,
        states: impl Iterator<Item = ServerPartId>,
        may_continue: &mut dyn FnMut() -> bool,
    ) -> Result<Reactions, Halt> {
        let mut reactions = Reactions::default();
        for server in states {
            if !may_continue() {
                return Err(Halt::Stopped);
            }

            let dropped = self.dropped_at(server, &mut reactions.replies);
            let messages = self.ever_dropped(&dropped);
            if !messages.0.is_empty() {
                let state = self.model.steps.parts.server(server).server.state.clone();
                let merged = self.model.test_merged_states(&(state, messages), self.symmetry);
                merged.map_err(Halt::Contradicted)?;
            }
            reactions.dropped.insert(server, dropped);
        }
        Ok(reactions)
    }

    /// Returns the messages that a server drops with some sender.
    fn ever_dropped(&self, dropped: &[Dropped]) -> Messages {
        let verdicts = self.messages.iter().zip(dropped);
        let selected = verdicts.filter(|(_, dropped)| **dropped != NEVER_DROPPED);
        Messages(selected.map(|((envelope, _), _)| (*envelope).clone()).collect())
    }

    fn contradiction(&self, index: usize) -> Contradiction {
        let (envelope, summary) = &self.messages[index];
        let to = envelope.to;
        let message = envelope.to_notation();
        let why = format!("{to} ignores `{message}`, but after a later step it may not");
        Contradiction {
            messages: summary.kind.bit(),
            ..Contradiction::new(Assumption::DeadMessages, why)
        }
    }

    /// Returns when the search would drop each message at a server, and collects its replies to them.
    fn dropped_at(
        &self,
        server: ServerPartId,
        all_replies: &mut BTreeSet<Envelope>,
    ) -> Vec<Dropped> {
        let Test { model, rule, .. } = *self;
        let parts = &model.steps.parts;
        let part = model.steps.parts.server(server);
        let futures = [0, model.steps.bounds.crashes].map(|crashes| model.messages.future(crashes));
        let mut copy = part.server.state.clone();

        let dropped = |(envelope, summary): &(&Envelope, MessageSummary)| {
            let dead_with = |replies: &[MessageSummary]| {
                futures.map(|future| {
                    let is_dead = |role| {
                        let sender = &ServerSummary::without_log(role, envelope.term);
                        rule(summary, sender, &part.summary, future)
                            && replies
                                .iter()
                                .all(|reply| rule(reply, &part.summary, sender, future))
                    };
                    SENDERS.iter().fold(0, |bits, role| bits << 1 | u8::from(is_dead(*role)))
                })
            };

            // The core is stepped only if the rule calls the message dead with some sender.
            let dead = dead_with(&[]);
            let replies = (dead != NEVER_DROPPED)
                .then(|| model.ignored(&mut copy, &part.server.state, envelope));
            let Some(replies) = replies.flatten() else { return NEVER_DROPPED };
            if replies.is_empty() {
                return dead;
            }

            let summaries = Vec::from_iter(replies.iter().map(|reply| parts.summary_of(reply)));
            let dead = dead_with(&summaries);
            all_replies.extend(replies);
            dead
        };
        self.messages.iter().map(dropped).collect()
    }
}
