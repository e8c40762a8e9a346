//! Rescues the store from the directories of survivors, and reports what may be lost.
//!
//! The library chooses and applies the log. This file adds the options, and the logs of format 1.

use crate::cli::operate::restore::{majority, survivor};
use crate::cli::shell::escape;
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::text::shown;
use quorate_replica::rescue::{Damage, Survivor, Survivors};
use quorate_runtime::StateMachine;
use quorate_server::{LogCommand, Machine, SharedStore};
use std::io::{self, ErrorKind, Write};
use std::path::PathBuf;

/// The number of bits in the first session id of the new cluster, as in a backup.
const SESSION_BITS: u32 = 40;

/// The survivors of one cluster.
pub(super) struct Rescue {
    survivors: Survivors<LogCommand>,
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
        let damage = if accept_damage { Damage::Accept } else { Damage::Refuse };
        let mut survivors = None;
        for directory in directories {
            let (survivor, history) = survivor::read(directory)?;
            majority::check_option(&survivor, servers)?;
            if let (Some(fault), Damage::Refuse) = (&survivor.damage, damage) {
                let remedy =
                    "leave this directory out, or add --accept-damage to use its log up to";
                let text = format!("{fault}; {remedy} {}", survivor.last);
                return Err(Failure::new(Exit::BadData, text));
            }
            let added = Survivors::add(survivors, survivor, history, damage);
            survivors = Some(added.map_err(survivor::failure)?);
        }

        let survivors =
            survivors.ok_or_else(|| Failure::usage("no directory; try quorate help restore"))?;
        if let Some(fault) = &survivors.best().snapshot_damage {
            return Err(Failure::new(Exit::BadData, format!("{fault}; {}", survivor::LEAVE_OUT)));
        }
        servers.map_or(Ok(()), |servers| majority::check_count(survivors.all(), servers))?;
        Ok(Rescue { survivors, servers })
    }

    /// Describes each survivor, and what may be lost.
    pub(super) fn report(&self) -> String {
        let mut report = String::new();
        for survivor in self.survivors.all() {
            let Survivor { directory, id, cluster, last, damage, snapshot_damage, .. } = survivor;
            for fault in damage.iter().chain(snapshot_damage) {
                report += &format!("DAMAGED: {}\n", escape::line(fault));
            }
            let remark = if std::ptr::eq(survivor, self.survivors.best()) {
                let is_behind = self.survivors.all().iter().any(|other| other.last > *last);
                if is_behind { ", the most recent usable log" } else { ", the most recent log" }
            } else if snapshot_damage.is_some() {
                ", unusable without its snapshot"
            } else if self.survivors.has_other_log(survivor) {
                ", not the log that the cluster knew"
            } else {
                ""
            };
            let directory = shown(directory);
            report +=
                &format!("{directory}: {id} of {}, entries up to {last}{remark}\n", cluster.name);
        }

        let loss = match self.servers {
            Some(servers) => majority::loss(self.survivors.all(), servers),
            None => self.survivors.loss(),
        };
        format!("{report}{loss}\na write without a reply may have taken effect\n")
    }

    /// Applies the most recent log. Returns a function that writes the result as a backup has it.
    pub(super) fn into_data(
        self,
    ) -> Result<impl FnMut(&mut dyn Write) -> io::Result<()> + use<>, Failure> {
        let state = self.survivors.replay(SharedStore::default()).map_err(survivor::failure)?;
        // Lost entries may have opened sessions, whose ids must not be valid in the new cluster.
        // The new ids follow from the input, because all initial members need the same data.
        let last_id = self.survivors.best().cluster.origin.0 as u64 >> (u64::BITS - SESSION_BITS);
        Ok(move |out: &mut dyn Write| {
            let mut store =
                state.machine().for_new_cluster().freeze().ok_or(ErrorKind::Unsupported)?;
            Machine::write_without_sessions(last_id, &mut store, out)
        })
    }
}
