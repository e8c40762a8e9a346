//! Decides what a server does if its data directory has no log: bootstrap, join, or refuse to start.
//!
//! `--init-if-empty` may stay on the command line, so it also applies after the loss of a disk. That
//! is safe, because a bootstrap needs every initial member. One that still has its log refuses the
//! new one, and the empty server never votes; see `quorate_core::Founding`.

use crate::cli::exit::Failure;
use crate::cli::serve::settings::Settings;

/// The behaviour of a server without a log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum FirstStart {
    /// It does not start.
    Refuse,
    /// It bootstraps a cluster. After the bootstrap, the same command line is an error.
    BootstrapOnce,
    /// It bootstraps a cluster.
    Bootstrap,
    /// It joins the cluster of the server at this address.
    Join(String),
}

/// The options about the first start.
pub(super) struct Options<'a> {
    pub(super) init: bool,
    pub(super) init_if_empty: bool,
    pub(super) join: Option<&'a str>,
}

impl FirstStart {
    /// Interprets the options, and leaves only the other initial members in the settings.
    ///
    /// With `--init-if-empty`, all servers can have the same `--peer` and `--join`: a server that
    /// `--peer` names is an initial member, and any other one joins.
    pub(super) fn new(options: &Options<'_>, settings: &mut Settings) -> Result<Self, Failure> {
        let is_named = options.init_if_empty && settings.remove_own_peer();
        match options.join {
            Some(_) if is_named => Ok(FirstStart::Bootstrap),
            Some(_) if !options.init_if_empty && !settings.peers.is_empty() => Err(Failure::usage(
                "--join: together with --peer <ID=ADDRESS[,CLIENTS]>; expected one of them; try \
                 quorate help serve",
            )),
            Some(address) => {
                settings.peers.clear();
                Ok(FirstStart::Join(address.to_owned()))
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
        if let FirstStart::Join(address) = self { Some(address) } else { None }
    }
}
