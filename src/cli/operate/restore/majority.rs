//! Counts the survivors of a cluster whose logs do not record its members: those of format 1.
//!
//! The operator states the size of the cluster with `--servers`.

use crate::cli::operate::members::names;
use crate::cli::shell::exit::{Exit, Failure};
use quorate_core::ServerId;
use quorate_replica::rescue::Survivor;
use std::collections::BTreeSet;

/// Checks that `--servers` is given exactly if the log of a survivor needs it.
pub(super) fn check_option(survivor: &Survivor, servers: Option<usize>) -> Result<(), Failure> {
    let directory = survivor.directory.display();
    match (&survivor.candidates, servers) {
        (Some(_), None) => Err(Failure::usage(format_args!(
            "{directory}: log format 1 does not record the members; add --servers N, the number of \
             servers of the old cluster"
        ))),
        (None, Some(_)) => Err(Failure::usage(format_args!(
            "--servers: expected only with logs of format 1, which {directory} does not have; leave \
             out this option or that directory"
        ))),
        _ => Ok(()),
    }
}

/// Checks that the survivors are a majority of the servers. Copies of a directory count once.
pub(super) fn check_count(survivors: &[Survivor], servers: usize) -> Result<(), Failure> {
    let present: BTreeSet<ServerId> = survivors.iter().map(|survivor| survivor.id).collect();
    let (count, majority, present) = (present.len(), servers / 2 + 1, names(present));
    if count > servers {
        return Err(Failure::usage(format_args!(
            "--servers: {servers}; expected the number of servers of the old cluster, which had at \
             least {count}: {present}"
        )));
    }
    if count < majority {
        let text = format!(
            "only the log of {present}; expected those of at least {majority} of the {servers} \
             servers, because fewer may lack acknowledged writes; add the other directories"
        );
        return Err(Failure::new(Exit::BadData, text));
    }
    Ok(())
}

/// Says which acknowledged writes the most recent log of the survivors may lack.
pub(super) fn loss(survivors: &[Survivor], servers: usize) -> String {
    let lost = "acknowledged writes may be lost";
    let candidates = survivors.iter().flat_map(|survivor| survivor.candidates.iter().flatten());
    let ids = survivors.iter().map(|survivor| survivor.id);
    let known: BTreeSet<ServerId> = ids.chain(candidates.copied()).collect();
    if known.len() > servers {
        return format!("{lost}: the logs name more than --servers {servers}: {}", names(known));
    }
    let intact = survivors.iter().filter(|survivor| survivor.damage.is_none());
    let intact: BTreeSet<ServerId> = intact.map(|survivor| survivor.id).collect();
    if intact.len() <= servers / 2 {
        return format!("{lost}: the intact logs are no majority of --servers {servers}");
    }
    let intact = names(intact);
    format!(
        "no acknowledged write is lost: a majority of --servers {servers} has survived ({intact})"
    )
}
