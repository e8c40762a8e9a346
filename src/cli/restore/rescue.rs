//! Chooses the most recent log of the survivors, and says what may be lost.
//!
//! The choice is that of an election: the later last term wins, and then the longer log
//! [Ongaro14 §3.6.1]. If the survivors are a majority of that log's configuration, they could elect
//! it, so it has every committed entry. No log records which of its entries are committed, so all
//! of them are applied.

use crate::cli::exit::{Exit, Failure};
use crate::cli::restore::survivor::{self, History, Survivor};
use crate::cli::snapshot;
use quorate_core::{Payload, ServerId};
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
}

impl Rescue {
    /// Reads the directories. At most two logs are in memory at a time.
    pub(super) fn of(directories: &[PathBuf], accept_damage: bool) -> Result<Rescue, Failure> {
        let mut rescue: Option<Rescue> = None;
        for directory in directories {
            let (survivor, history) = survivor::read(directory)?;
            if let Some(damage) = survivor.damage.as_ref().filter(|_| !accept_damage) {
                let remedy =
                    "leave this directory out, or add --accept-damage to use its log up to";
                let text = format!("{damage}; {remedy} {}", survivor.last);
                return Err(Failure::new(Exit::BadData, text));
            }
            match &mut rescue {
                Some(rescue) => rescue.add(survivor, history)?,
                None => rescue = Some(Rescue { survivors: vec![survivor], chosen: 0, history }),
            }
        }
        rescue.ok_or_else(|| Failure::usage("no directory; try quorate help restore"))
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
                report += &format!("DAMAGED: {damage}\n");
            }
            let (directory, name) = (directory.display(), &cluster.name);
            let chosen = if place == self.chosen { ", the most recent log" } else { "" };
            report += &format!("{directory}: {id} of {name}, entries up to {last}{chosen}\n");
        }
        let doubt = "a write without a reply may have taken effect";
        format!("{report}{}\n{doubt}\n", self.loss())
    }

    /// Says which acknowledged writes the most recent log may lack.
    fn loss(&self) -> String {
        let is_intact = |id: ServerId| {
            self.survivors.iter().any(|survivor| survivor.id == id && survivor.damage.is_none())
        };
        let lost = "acknowledged writes may be lost";
        let Some(configuration) = self.best().configuration else {
            return format!("{lost}: all that are not in the readable part of this log");
        };
        let (present, missing): (Vec<_>, Vec<_>) =
            configuration.all_voters().iter().partition(|voter| is_intact(*voter));
        if configuration.has_majority(is_intact) {
            let present = names(&present);
            return format!("no acknowledged write is lost: a majority has survived ({present})");
        }
        format!(
            "{lost}: all that only {} stored; the intact directories of a majority would rule this out",
            names(&missing)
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
            let mut store = state.machine().freeze().ok_or(ErrorKind::Unsupported)?;
            Machine::write_without_sessions(last_id, &mut store, out)
        })
    }
}

fn names(servers: &[ServerId]) -> String {
    servers.iter().map(ServerId::to_string).collect::<Vec<_>>().join(", ")
}
