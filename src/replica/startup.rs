//! The startup sequence of a server, before its runtime runs.
//!
//! 1. [`Startup::open_log`] opens the log, and creates it at the first start.
//! 2. [`Startup::connect`] checks the settings against the log. At the first start, it then joins a
//!    running cluster or bootstraps a new one.
//!
//! [`Replica::open`](crate::Replica::open) and `quorate serve` both start this way. Use these steps
//! and [`Replica::start`](crate::Replica::start) to report progress, to cancel a start that waits
//! for other servers, or to announce more addresses.

use crate::address_history::memberships;
use crate::address_history::own_address::{AddressSettings, OwnAddress};
use crate::config::{Config, random_id, random_log_id};
use crate::error::OpenError;
use crate::membership::{self, Settings};
use quorate_core::{Addresses, Membership};
use quorate_peers::mesh::MeshThread;
use quorate_peers::mesh::network::Event;
use quorate_wal::{Owner, RealFiles, Recovered, Wal, WalError};
use serde::de::DeserializeOwned;
use std::io;
use std::net::TcpListener;

/// A server that has opened its log of commands `C`, and has not yet contacted its peers.
pub struct Startup<'a, C> {
    config: &'a Config,
    wal: Wal<C>,
    recovered: Recovered<C>,
    /// The error from the attempt to create the log, if it already existed.
    already_created: Option<WalError>,
    is_advertised: bool,
    /// The address at which the settings would let a server join.
    join: Option<&'a str>,
}

/// The current activity of a starting server.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub enum Progress<'a> {
    /// The server asks to join the cluster of the server at [`Config::join`].
    Joining,
    /// The server cannot join yet, for this reason. It tries again.
    JoinDelayed(&'a str),
    /// The server waits for all other initial members.
    Bootstrapping,
    /// A connection to a peer has changed during the bootstrap.
    Connection(&'a Event),
    /// A warning about the addresses in the settings.
    Addresses(&'a str),
}

/// A server of a cluster that has started, with everything that its runtime needs.
#[non_exhaustive]
pub struct Connected<C> {
    /// The log.
    pub wal: Wal<C>,
    /// The content of the log when it was opened.
    pub recovered: Recovered<C>,
    /// The connections to the peers. See [`connect`](crate::connect).
    pub mesh: MeshThread,
    /// The initial members of the cluster.
    pub founders: Membership,
    /// The random number that identifies this start of the server.
    pub incarnation: u64,
}

impl<'a, C: DeserializeOwned> Startup<'a, C> {
    /// Opens the log. With [`Config::create`] or [`Config::join`], creates it if there is none.
    ///
    /// # Errors
    /// The log cannot be created or opened.
    pub fn open_log(config: &'a Config) -> Result<Startup<'a, C>, WalError> {
        let Config { data, log: options, .. } = config;
        let owner = Owner { cluster: config.cluster.clone(), server: config.id };
        let mut already_created = None;
        if config.create || config.join.is_some() {
            match Wal::<C>::init(RealFiles, data, &owner, random_log_id(), *options) {
                Err(error @ WalError::AlreadyInitialised { .. }) => already_created = Some(error),
                created => created?,
            }
        }
        let (wal, recovered) = Wal::open_for_server(RealFiles, data, &owner, *options)?;
        let join = config.join.as_deref();
        Ok(Startup { config, wal, recovered, already_created, is_advertised: false, join })
    }

    /// Refuses [`Config::create`] after the cluster has started. An interrupted bootstrap may be
    /// repeated with it, and a server that has joined may always restart with [`Config::join`].
    ///
    /// # Errors
    /// [`WalError::AlreadyInitialised`].
    pub fn refuse_second_bootstrap(mut self) -> Result<Startup<'a, C>, WalError> {
        match self.already_created.take() {
            Some(error) if self.recovered.is_started && self.config.join.is_none() => Err(error),
            _ => Ok(self),
        }
    }

    /// Sets whether the announced peer address replaces another one in the log, even one that works.
    /// By default, it does not.
    #[must_use]
    pub fn advertising(self, is_advertised: bool) -> Startup<'a, C> {
        Startup { is_advertised, ..self }
    }

    /// Sets the address to join in settings that initial members share with later servers. An initial
    /// member does not use it, but must not take it for a changed setting at a later start.
    #[doc(hidden)]
    #[must_use]
    pub fn remembering_join(self, join: Option<&'a str>) -> Startup<'a, C> {
        Startup { join, ..self }
    }

    /// Returns the content of the log.
    pub fn recovered(&self) -> &Recovered<C> {
        &self.recovered
    }

    /// Prepares the connections to the peers, which arrive at `listener`. At the first start, waits
    /// until the server has joined its cluster, or until all initial members run.
    ///
    /// The server announces `addresses`. While it waits, it calls `observer` with its progress, and
    /// `is_stopped` several times a second.
    ///
    /// # Errors
    /// The settings contradict the log or the other servers, the log cannot be written, or
    /// `is_stopped` has returned true.
    pub fn connect(
        self,
        listener: TcpListener,
        addresses: Addresses,
        observer: impl Fn(Progress<'_>),
        mut is_stopped: impl FnMut() -> bool,
    ) -> Result<Connected<C>, OpenError> {
        let Startup { config, mut wal, recovered, is_advertised, join, .. } = self;
        let Config { cluster, peers, certificates, .. } = config;
        let incarnation = random_id();
        let settings = Settings { cluster, id: config.id, addresses, peers, incarnation };
        let mut me = settings.identity(&recovered).map_err(OpenError::Membership)?;

        let addresses = AddressSettings {
            id: config.id,
            peers,
            join,
            listener: listener.local_addr().map_err(no_mesh)?,
            directory: config.data.clone(),
        };
        let mut own_address =
            OwnAddress::new(addresses, &memberships(&recovered)).map_err(OpenError::Log)?;
        // A full disk must not prevent an upgrade. The next start finds the same changes again.
        if let Err(error) = own_address.store() {
            observer(Progress::Addresses(&error.to_string()));
        }

        if let Some(address) = config.join.as_deref().filter(|_| !me.has_started()) {
            observer(Progress::Joining);
            let report = |reason: &str| observer(Progress::JoinDelayed(reason));
            membership::join(&mut wal, &mut me, (address, certificates), report, &mut is_stopped)
                .map_err(OpenError::Membership)?;
        }
        if !me.has_started() {
            observer(Progress::Bootstrapping);
        }
        let mut mesh_config = quorate_peers::Config::new(me, peers.clone());
        mesh_config.certificates = certificates.clone();
        let mut mesh = MeshThread::announcing(mesh_config, is_advertised, listener)
            .map_err(OpenError::Mesh)?;
        mesh.set_overrides(own_address.overrides());
        mesh.announce_timeouts(config.timing);
        own_address.keep_searching(mesh.addressing()).map_err(no_mesh)?;

        let report = |event: &Event| observer(Progress::Connection(event));
        membership::found(&mut wal, &mut mesh, report, is_stopped)
            .map_err(OpenError::Membership)?;
        let founders = mesh.me().first_membership().map_err(OpenError::Configuration)?;
        Ok(Connected { wal, recovered, mesh, founders, incarnation })
    }
}

fn no_mesh(error: io::Error) -> OpenError {
    OpenError::Mesh(error.into())
}
