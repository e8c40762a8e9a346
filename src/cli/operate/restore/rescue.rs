//! Chooses the most recent log of the survivors, and says what may be lost.
//!
//! The choice is that of an election: the later last term wins, and then the longer log
//! [Ongaro14 §3.6.1]. If the survivors are a majority of that log's configuration, they could elect
//! it, so it has every committed entry. No log records which of its entries are committed, so all
//! of them are applied.

use crate::cli::operate::members::names;
use crate::cli::operate::restore::majority;
use crate::cli::operate::restore::survivor::{self, History, Survivor};
use crate::cli::operate::snapshot;
use crate::cli::shell::escape;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::text::shown;
use quorate_core::{Membership, Payload, ServerId};
use quorate_runtime::StateMachine;
use quorate_server::{Machine, SharedStore};
use std::io::{self, ErrorKind, Write};
use std::path::PathBuf;

/// The number of bits in the first session id of the new cluster, as in a backup.
const SESSION_BITS: u32 = 40;

/// The survivors of one cluster, and the most recent of their logs.
pub(super) struct Rescue {
    survivors: Vec<Survivor>,
    /// The place of the survivor with that log.
    chosen: usize,
    history: History,
    /// The size of the cluster, if its logs do not record the members.
    servers: Option<usize>,
}

impl Rescue {
    /// Reads the directories. At most two logs are in memory at a time.
    pub(super) fn of(
        directories: &[PathBuf],
        servers: Option<usize>,
        accept_damage: bool,
    ) -> Result<Rescue, Failure> {
        let mut rescue: Option<Rescue> = None;
        for directory in directories {
            let (survivor, history) = survivor::read(directory)?;
            majority::check_option(&survivor, servers)?;
            if let Some(damage) = survivor.damage.as_ref().filter(|_| !accept_damage) {
                let remedy =
                    "leave this directory out, or add --accept-damage to use its log up to";
                let text = format!("{damage}; {remedy} {}", survivor.last);
                return Err(Failure::new(Exit::BadData, text));
            }
            match &mut rescue {
                Some(rescue) => rescue.add(survivor, history)?,
                None => {
                    rescue = Some(Rescue { survivors: vec![survivor], chosen: 0, history, servers })
                }
            }
        }
        let rescue =
            rescue.ok_or_else(|| Failure::usage("no directory; try quorate help restore"))?;
        servers.map_or(Ok(()), |servers| majority::check_count(&rescue.survivors, servers))?;
        Ok(rescue)
    }

    fn add(&mut self, survivor: Survivor, history: History) -> Result<(), Failure> {
        let best = self.best();
        if survivor.cluster != best.cluster {
            let (name, known) = (&survivor.cluster.name, &best.cluster.name);
            let other = if name == known { "another" } else { "the" };
            let (directory, first) = (survivor.directory.display(), best.directory.display());
            let text = format!(
                "{directory}: belongs to {other} cluster {name}; expected the cluster {known} of \
                 {first}; leave one of them out"
            );
            return Err(Failure::new(Exit::BadData, text));
        }
        // Logs that end with the same entry are equal, and an intact one knows its configuration.
        let rank = |survivor: &Survivor| (survivor.last, survivor.damage.is_none());
        if rank(&survivor) > rank(best) {
            (self.chosen, self.history) = (self.survivors.len(), history);
        }
        self.survivors.push(survivor);
        Ok(())
    }

    fn best(&self) -> &Survivor {
        &self.survivors[self.chosen]
    }

    /// Describes each survivor, and what may be lost.
    pub(super) fn report(&self) -> String {
        let mut report = String::new();
        for (place, survivor) in self.survivors.iter().enumerate() {
            let Survivor { directory, id, cluster, last, damage, .. } = survivor;
            if let Some(damage) = damage {
                report += &format!("DAMAGED: {}\n", escape::line(&damage.to_string()));
            }
            let (directory, name) = (shown(directory), &cluster.name);
            let remark = match place == self.chosen {
                true => ", the most recent log",
                false if self.has_other_log(survivor) => ", not the log that the cluster knew",
                false => "",
            };
            report += &format!("{directory}: {id} of {name}, entries up to {last}{remark}\n");
        }
        let doubt = "a write without a reply may have taken effect";
        format!("{report}{}\n{doubt}\n", self.loss())
    }

    /// Returns whether a survivor has begun a new log under the id of a member. It then lacks what
    /// that member has acknowledged.
    fn has_other_log(&self, survivor: &Survivor) -> bool {
        let member = self.best().membership.as_ref().and_then(|last| last.member(survivor.id));
        member.is_some_and(|member| member.log != survivor.log_id)
    }

    /// Says which acknowledged writes the most recent log may lack.
    fn loss(&self) -> String {
        if let Some(servers) = self.servers {
            return majority::loss(&self.survivors, servers);
        }
        let is_intact = |id: ServerId| {
            let mut copies = self.survivors.iter().filter(|survivor| survivor.id == id);
            copies.any(|survivor| survivor.damage.is_none() && !self.has_other_log(survivor))
        };
        let lost = "acknowledged writes may be lost";
        let Some(Membership { configuration, .. }) = &self.best().membership else {
            return format!("{lost}: all that are not in the readable part of this log");
        };
        let (present, missing): (Vec<_>, Vec<_>) =
            configuration.all_voters().iter().partition(|voter| is_intact(*voter));
        if configuration.has_majority(is_intact) {
            let present = names(present);
            return format!("no acknowledged write is lost: a majority has survived ({present})");
        }
        format!(
            "{lost}: all that only {} stored; the intact directories of a majority would rule this out",
            names(missing)
        )
    }

    /// Applies the most recent log. Returns a function that writes the result as a backup has it.
    pub(super) fn into_data(
        self,
    ) -> Result<impl FnMut(&mut dyn Write) -> io::Result<()> + use<>, Failure> {
        let mut state = match &self.history.snapshot {
            Some(file) => {
                snapshot::read(file).map_err(|why| Failure::new(Exit::BadData, why))?.state
            }
            None => Machine::new(SharedStore::default()),
        };
        for (index, entry) in self.history.log.indexed_entries() {
            if let Payload::Command(command) = &entry.payload {
                state.apply(index, command);
            }
        }
        // Lost entries may have opened sessions, whose ids must not be valid in the new cluster.
        // The new ids follow from the input, because all initial members need the same data.
        let last_id = self.best().cluster.origin.0 as u64 >> (u64::BITS - SESSION_BITS);
        Ok(move |out: &mut dyn Write| {
            let mut store =
                state.machine().for_new_cluster().freeze().ok_or(ErrorKind::Unsupported)?;
            Machine::write_without_sessions(last_id, &mut store, out)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::{History, Rescue, Survivor};
    use crate::cli::operate::restore::survivor::Cluster;
    use quorate_core::{Addresses, Founders, Log, LogId, Member, ServerId};

    /// Returns the report on survivors of three servers, given by id and log. Server `n` is a member
    /// with log `n`.
    fn report(survivors: [(u32, u128); 2]) -> String {
        let id = |number| ServerId::new(number).unwrap();
        let member =
            |n| Member { id: id(n), log: LogId(n.into()), addresses: Addresses::default() };
        let members = Founders::new((1..=3).map(member).collect()).unwrap();
        let log = Log::default();
        let survivors = survivors.map(|(number, log_id)| Survivor {
            directory: "data".into(),
            id: id(number),
            log_id: LogId(log_id),
            cluster: Cluster { name: "test".into(), origin: LogId(1) },
            last: log.last_position(),
            membership: members.membership().ok(),
            candidates: None,
            damage: None,
        });
        let history = History { snapshot: None, log };
        Rescue { survivors: survivors.into(), chosen: 0, history, servers: None }.report()
    }

    #[test]
    fn a_new_log_under_the_id_of_a_member_does_not_count_for_a_majority() {
        assert!(report([(1, 1), (3, 3)]).contains("no acknowledged write is lost"));
        let report = report([(1, 1), (3, 99)]);
        assert!(report.contains("not the log that the cluster knew"), "{report}");
        assert!(report.contains("may be lost: all that only n2, n3 stored"), "{report}");
    }
}
