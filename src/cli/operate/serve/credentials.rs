//! Loads a server's certificates and users, and reloads them when their files change.
//!
//! The two are reloaded independently, so a bad certificate never delays the revocation of a user.

use crate::cli::shell::exit::{Exit, Failure};
use quorate_core::ServerId;
use quorate_peers::certificates::{Certificates, certified_name};
use quorate_replica::log_messages::{CertificateReminder, near_expiry};
use quorate_server::Users;
use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener};
use std::path::PathBuf;
use std::time::{Duration, Instant};

/// The name of the users file.
pub(crate) const USERS: &str = "users";
/// The maximum size of the users file.
const MAX_USERS_BYTES: u64 = 16 << 20;

/// How often the files are checked for changes.
const INTERVAL: Duration = Duration::from_secs(5);
/// The same while they cannot be used.
const SHORT_INTERVAL: Duration = Duration::from_secs(1);

/// A server's certificates and users, and the directory that holds them.
pub(crate) struct Credentials {
    folder: Option<PathBuf>,
    /// The name of the server in its certificate.
    name: String,
    is_insecure: bool,
    pub(crate) certificates: Certificates,
    pub(crate) users: Users,
    /// The contents of the users file, if there is one.
    users_text: Option<String>,
    /// The ports that need protection, each with the name of its option.
    ports: Vec<(&'static str, SocketAddr)>,
    /// The time of the last comparison.
    compared: Instant,
    certificates_problem: ReloadProblem,
    users_problem: ReloadProblem,
    /// The reason why the next start would refuse the files, and whether it has been found twice.
    refusal: Option<(String, bool)>,
    reminder: CertificateReminder,
}

impl Credentials {
    /// Reads the files in a directory, if there is one.
    pub(crate) fn open(
        folder: Option<&PathBuf>,
        is_insecure: bool,
        (id, cluster): (ServerId, &str),
    ) -> Result<Credentials, Failure> {
        let name = certified_name(id, cluster);
        let mut credentials = Credentials::read(folder.cloned(), name, is_insecure)?;
        credentials.reminder.update(&credentials.certificates, Instant::now(), near_expiry);
        Ok(credentials)
    }

    fn read(folder: Option<PathBuf>, name: String, is_insecure: bool) -> Result<Self, Failure> {
        let mut credentials = Credentials {
            folder,
            name,
            is_insecure,
            certificates: Certificates::new(is_insecure),
            users: Users::default(),
            users_text: None,
            ports: Vec::new(),
            compared: Instant::now(),
            certificates_problem: ReloadProblem::default(),
            users_problem: ReloadProblem::default(),
            refusal: None,
            reminder: CertificateReminder::default(),
        };
        let refuse = |why: String| Failure::new(Exit::NoInput, format_args!("credentials: {why}"));
        credentials.load_certificates().map_err(refuse)?;
        credentials.load_users().map_err(refuse)?;
        Ok(credentials)
    }

    /// Reads the certificates. Returns whether they have changed.
    fn load_certificates(&self) -> Result<bool, String> {
        let Some(folder) = &self.folder else { return Ok(false) };
        self.certificates.load(folder, Some(&self.name))
    }

    /// Reads the users. Returns whether their file has changed.
    fn load_users(&mut self) -> Result<bool, String> {
        let Some(folder) = &self.folder else { return Ok(false) };
        let file = folder.join(USERS);
        let at_file = |why: &dyn std::fmt::Display| format!("{}: {why}", file.display());
        let text = match quorate_text::read(&file, MAX_USERS_BYTES) {
            Err(error) if error.kind() == ErrorKind::NotFound && self.users_text.is_none() => {
                return Ok(false);
            }
            text => text.map_err(|error| at_file(&error))?,
        };
        if self.users_text.as_ref() == Some(&text) {
            return Ok(false);
        }
        self.users.load(&text).map_err(|why| at_file(&why))?;
        self.users_text = Some(text);
        Ok(true)
    }

    /// Checks that a listener is not open to unauthenticated clients on other machines, unless
    /// `--insecure` allows it.
    pub(crate) fn protect(
        &mut self,
        name: &'static str,
        listener: &TcpListener,
    ) -> Result<(), Failure> {
        let address = listener.local_addr().ok().filter(|address| !address.ip().is_loopback());
        let Some(address) = address else { return Ok(()) };
        if self.is_insecure {
            tracing::warn!("--{name}: --insecure lets unauthenticated clients use {address}");
            return Ok(());
        }
        self.ports.push((name, address));
        self.check_port(name, address)
    }

    fn check_port(&self, name: &str, address: SocketAddr) -> Result<(), Failure> {
        // Peers authenticate with their certificates.
        let needs_users = name != "peer-listen";
        let expected = match &self.folder {
            None => "expected certificates in --credentials; try quorate help certificates".into(),
            Some(folder) if needs_users && self.users_text.is_none() => {
                let file = folder.join(USERS);
                format!("expected users in {}; try quorate help certificates", file.display())
            }
            Some(_) => return Ok(()),
        };
        Err(Failure::usage(format_args!(
            "{name}: other machines can connect to {address}; {expected}, or --insecure on a trusted \
             network"
        )))
    }

    /// Does what the next start would do with the files, and keeps nothing of it.
    fn try_start(&self) -> Result<(), Failure> {
        let next = Credentials::read(self.folder.clone(), self.name.clone(), self.is_insecure)?;
        self.ports.iter().try_for_each(|(name, address)| next.check_port(name, *address))
    }

    /// Returns the reason why the next start would refuse the files, as of the last comparison.
    pub(super) fn refusal(&self) -> Option<&str> {
        self.refusal.as_ref().map(|(why, _)| why.as_str())
    }

    /// Does the same, unless the files may have been only partly updated.
    pub(super) fn lasting_refusal(&self) -> Option<&str> {
        self.refusal.as_ref().filter(|(_, is_lasting)| *is_lasting).map(|(why, _)| why.as_str())
    }

    /// Reloads the files from time to time.
    pub(super) fn update(&mut self, now: Instant) {
        let interval = if self.refusal.is_some() { SHORT_INTERVAL } else { INTERVAL };
        if now.saturating_duration_since(self.compared) >= interval {
            self.reload(now);
        }
    }

    /// Reloads the files if they have changed.
    pub(super) fn reload(&mut self, now: Instant) {
        self.compared = now;
        let is_lasting = self.refusal.is_some();
        self.refusal = self.try_start().err().map(|failure| (failure.message, is_lasting));

        let certificates = self.load_certificates();
        let users = self.load_users();
        if certificates == Ok(true) || users == Ok(true) {
            tracing::info!("uses changed certificates or users");
        }
        self.certificates_problem.update("certificates", certificates.err());
        self.users_problem.update("users", users.err());
        self.reminder.update(&self.certificates, now, near_expiry);
    }
}

/// The reason why the last reload of the certificates, or of the users, has failed.
#[derive(Default)]
struct ReloadProblem {
    reason: Option<String>,
    is_reported: bool,
}

impl ReloadProblem {
    /// Logs a reason when it is found for the second time. At first, the files may be only partly
    /// updated.
    fn update(&mut self, what: &str, reason: Option<String>) {
        if reason != self.reason {
            *self = ReloadProblem { reason, is_reported: false };
        } else if let Some(why) = reason
            && !self.is_reported
        {
            tracing::warn!("keeps the previous {what}: {why}");
            self.is_reported = true;
        }
    }
}
