//! Chooses the most recent log of the survivors, applies it, and says what may be lost.

use super::{History, RescueError, Survivor};
use crate::log_messages::names;
use quorate_core::{Payload, ServerId};
use quorate_peers::forwarding::{Replicated, SessionCommand, Sessions};
use quorate_runtime::{StateMachine, name_index_on_panic};
use quorate_wal::{RealFiles, SnapshotReader};
use std::cmp::Ordering;
use std::io;
use std::path::Path;
use std::sync::Arc;

/// Whether a rescue may give up the entries that damage has made unusable.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Damage {
    /// It fails instead.
    Refuse,
    /// It uses what is left.
    Accept,
}

/// Orders survivors so that the greatest one is chosen. Different directories never tie.
fn compare(one: &Survivor, other: &Survivor, damage: Damage) -> Ordering {
    let by_last_entry = one.last.cmp(&other.last);
    let by_snapshot = one.snapshot_damage.is_none().cmp(&other.snapshot_damage.is_none());
    let by_data = match damage {
        Damage::Refuse => by_last_entry.then(by_snapshot),
        Damage::Accept => by_snapshot.then(by_last_entry),
    };

    // Logs that end with the same entry are equal, and an intact one knows its configuration.
    let by_log = one.damage.is_none().cmp(&other.damage.is_none());
    let by_name = (one.id, &one.directory).cmp(&(other.id, &other.directory)).reverse();
    by_data.then(by_log).then(by_name)
}

/// The survivors of one cluster, and the most recent of their logs. It holds no other log.
pub struct Survivors<C> {
    all: Vec<Survivor>,
    /// The place of the survivor with that log.
    chosen: usize,
    history: History<C>,
}

impl<C> Survivors<C> {
    /// Adds a survivor to those that are known, if there are any.
    ///
    /// # Errors
    /// It belongs to another cluster.
    pub fn add(
        known: Option<Survivors<C>>,
        survivor: Survivor,
        history: History<C>,
        damage: Damage,
    ) -> Result<Survivors<C>, RescueError> {
        let Some(mut known) = known else {
            return Ok(Survivors { all: vec![survivor], chosen: 0, history });
        };
        let best = known.best();
        if survivor.cluster != best.cluster {
            let name = &survivor.cluster.name;
            let expected = &best.cluster.name;
            let other = if name == expected { "another" } else { "the" };
            return Err(RescueError::OtherCluster(format!(
                "{}: belongs to {other} cluster {name}; expected the cluster {expected} of {}",
                survivor.directory.display(),
                best.directory.display()
            )));
        }

        if compare(&survivor, best, damage).is_gt() {
            known.chosen = known.all.len();
            known.history = history;
        }
        known.all.push(survivor);
        Ok(known)
    }

    /// Returns the survivors in the order in which they were added.
    pub fn all(&self) -> &[Survivor] {
        &self.all
    }

    /// Returns the survivor whose log is chosen.
    pub fn best(&self) -> &Survivor {
        &self.all[self.chosen]
    }

    /// Returns whether a survivor has begun a new log under the id of a member. It then lacks what
    /// that member has acknowledged.
    pub fn has_other_log(&self, survivor: &Survivor) -> bool {
        let member = self.best().membership.as_ref().and_then(|last| last.member(survivor.id));
        member.is_some_and(|member| member.log != survivor.log_id)
    }

    /// Returns whether a server would vote for the chosen log. A vote needs no snapshot.
    fn would_vote(&self, id: ServerId) -> bool {
        let mut copies = self.all.iter().filter(|survivor| survivor.id == id);
        let is_ahead = copies.clone().any(|copy| copy.last > self.best().last);
        !is_ahead && copies.any(|copy| copy.damage.is_none() && !self.has_other_log(copy))
    }

    /// Returns whether the intact logs could elect the chosen one.
    pub(super) fn are_a_majority(&self) -> bool {
        let membership = self.best().membership.as_ref();
        membership.is_some_and(|last| last.configuration.has_majority(|id| self.would_vote(id)))
    }

    /// Says which acknowledged writes the chosen log may lack.
    pub fn loss(&self) -> String {
        let lost = "acknowledged writes may be lost";
        let Some(membership) = &self.best().membership else {
            return format!("{lost}: all that are not in the readable part of this log");
        };
        let (present, missing): (Vec<_>, Vec<_>) =
            membership.configuration.all_voters().iter().partition(|voter| self.would_vote(*voter));
        if self.are_a_majority() {
            let present = names(present);
            return format!("no acknowledged write is lost: a majority has survived ({present})");
        }
        format!(
            "{lost}: all that only {} stored; the intact directories of a majority would rule this out",
            names(missing)
        )
    }
}

impl<C> Survivors<Arc<SessionCommand<C>>> {
    /// Applies the most recent log to a state machine in its initial state.
    ///
    /// # Errors
    /// The snapshot with which that log begins cannot be read.
    pub fn replay<M: Replicated<Command = C>>(
        &self,
        machine: M,
    ) -> Result<Sessions<M>, RescueError> {
        let mut state = Sessions::new(machine);
        if let Some(path) = &self.history.snapshot {
            let unreadable = |error| RescueError::Snapshot { path: path.clone(), error };
            state.replace(read_snapshot(path).map_err(unreadable)?);
        }
        for (index, entry) in self.history.log.indexed_entries() {
            if let Payload::Command(command) = &entry.payload {
                name_index_on_panic(index, || state.apply(index, command));
            }
        }
        Ok(state)
    }
}

fn read_snapshot<M: Replicated>(path: &Path) -> io::Result<Sessions<M>> {
    let mut data = SnapshotReader::open(RealFiles, path.into())?;
    let state = Sessions::read(&mut data);
    // Damage explains any error of the state machine, and may lie behind what that has read.
    io::copy(&mut data, &mut io::sink())?;
    state
}

#[cfg(test)]
mod tests {
    use super::{Damage, History, Survivor, Survivors};
    use crate::rescue::Cluster;
    use quorate_core::{Addresses, Founders, Index, Log, LogId, Member, ServerId};

    /// Returns survivors of three servers, given by id and log. Server `n` is a member with log `n`.
    fn survivors(survivors: [(u32, u128); 2]) -> Survivors<()> {
        let id = |number| ServerId::new(number).unwrap();
        let member =
            |n| Member { id: id(n), log: LogId(n.into()), addresses: Addresses::default() };
        let members = Founders::new((1..=3).map(member).collect()).unwrap();
        let log = Log::default();
        let all = survivors.map(|(number, log_id)| Survivor {
            directory: "data".into(),
            id: id(number),
            log_id: LogId(log_id),
            cluster: Cluster { name: "test".into(), origin: LogId(1) },
            last: log.last_position(),
            membership: members.membership().ok(),
            candidates: None,
            damage: None,
            snapshot_damage: None,
        });
        Survivors { all: all.into(), chosen: 0, history: History { snapshot: None, log } }
    }

    #[test]
    fn a_new_log_under_the_id_of_a_member_does_not_count_for_a_majority() {
        assert!(survivors([(1, 1), (3, 3)]).loss().contains("no acknowledged write is lost"));
        let replaced = survivors([(1, 1), (3, 99)]);
        assert!(replaced.has_other_log(&replaced.all[1]));
        assert!(replaced.loss().contains("may be lost: all that only n2, n3 stored"));
    }

    #[test]
    fn a_log_with_a_damaged_snapshot_is_given_up_only_on_request_and_then_has_no_vote() {
        // The last index of n1, whose snapshot is damaged. That of n2 is 5.
        let cases = [
            (4, Damage::Refuse, "n2", true),
            (5, Damage::Refuse, "n2", true),
            (5, Damage::Accept, "n2", true),
            (6, Damage::Refuse, "n1", true),
            (6, Damage::Accept, "n2", false),
        ];
        for (last, damage, chosen, is_majority) in cases {
            for rotation in 0..2 {
                let mut both = survivors([(1, 1), (2, 2)]).all;
                both[0].snapshot_damage = Some("damaged data".into());
                both[0].last.index = Index(last);
                both[1].last.index = Index(5);
                both.rotate_left(rotation);

                let added = both.into_iter().fold(None, |known, survivor| {
                    let history = History::<()> { snapshot: None, log: Log::default() };
                    Survivors::add(known, survivor, history, damage).ok()
                });
                let added = added.unwrap();
                assert_eq!(added.best().id.to_string(), chosen, "{last}");
                assert_eq!(added.are_a_majority(), is_majority, "{last}");
            }
        }
    }
}
