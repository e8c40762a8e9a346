//! Decides what a server does if its data directory has no log: bootstrap, join, or refuse to start.
//!
//! `--init-if-empty` may stay on the command line, so it also applies after the loss of a disk. That
//! is safe while another initial member has its log, because a bootstrap needs all of them. That
//! member refuses the new log, and the empty server never votes; see `quorate_core::Founding`.

use crate::cli::operate::serve::settings::{Peer, Settings};
use crate::cli::shell::exit::{Exit, Failure};
use quorate_replica::Config;
use quorate_wal::Recovered;
use std::mem;

/// The behaviour of a server without a log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum FirstStart {
    /// It does not start.
    Refuse,
    /// It bootstraps a cluster. After the bootstrap, the same command line is an error.
    BootstrapOnce,
    /// It bootstraps a cluster.
    Bootstrap,
    /// It joins the cluster of the server at `address`. `peers` only add addresses to try.
    Join { address: String, peers: Vec<Peer> },
}

/// The options about the first start.
pub(super) struct Options {
    pub(super) init: bool,
    pub(super) init_if_empty: bool,
}

impl FirstStart {
    /// Interprets the options, and leaves only the other initial members in the settings.
    ///
    /// With `--init-if-empty`, all servers can have the same `--peer` and `--join`: a server that
    /// `--peer` names is an initial member, and any other one joins.
    pub(super) fn new(options: &Options, settings: &mut Settings) -> Result<Self, Failure> {
        let is_named = options.init_if_empty && settings.remove_own_peer();
        match settings.join.clone() {
            Some(_) if is_named => Ok(FirstStart::Bootstrap),
            Some(_) if !options.init_if_empty && !settings.peers.is_empty() => Err(Failure::usage(
                "--join cannot be used together with --peer; try quorate help serve",
            )),
            Some(address) => {
                Ok(FirstStart::Join { address, peers: mem::take(&mut settings.peers) })
            }
            None if options.init_if_empty => Ok(FirstStart::Bootstrap),
            None if options.init => Ok(FirstStart::BootstrapOnce),
            None => Ok(FirstStart::Refuse),
        }
    }

    /// Returns whether the server would bootstrap a cluster.
    pub(super) fn is_bootstrap(&self) -> bool {
        matches!(self, FirstStart::Bootstrap | FirstStart::BootstrapOnce)
    }

    /// Returns the address at which the server would join.
    pub(super) fn join(&self) -> Option<&str> {
        if let FirstStart::Join { address, .. } = self { Some(address) } else { None }
    }

    /// Returns the other servers that `--peer` names.
    pub(super) fn peers<'a>(&'a self, settings: &'a Settings) -> &'a [Peer] {
        if let FirstStart::Join { peers, .. } = self { peers } else { &settings.peers }
    }

    /// Refuses or warns if the server is about to bootstrap alone, without `--init`. No other server
    /// takes part that could notice a mistake.
    pub(super) fn check_single_bootstrap<C>(
        &self,
        config: &Config,
        recovered: &Recovered<C>,
    ) -> Result<(), Failure> {
        if recovered.founders.is_some() || !config.peers.is_empty() {
            return Ok(());
        }
        match self {
            FirstStart::BootstrapOnce | FirstStart::Join { .. } => {}
            FirstStart::Bootstrap => tracing::warn!(
                "--init-if-empty: begins a new cluster of one server; no other server can tell a \
                 first start from a lost disk"
            ),
            FirstStart::Refuse if recovered.log_id.backup().is_some() => tracing::warn!(
                "begins a new cluster of one server from a backup, because --peer names no others"
            ),
            // An unfinished join or bootstrap has left this log.
            FirstStart::Refuse => {
                let text = format!(
                    "{}: the log belongs to no cluster yet; repeat the --join or --peer of its \
                     first start, or begin a new cluster of one server with --init",
                    config.data.display()
                );
                return Err(Failure::new(Exit::BadData, text));
            }
        }
        Ok(())
    }
}
