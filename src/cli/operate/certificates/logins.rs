//! Provides the operator's password, and the users of new servers. Existing files never change.

use super::changes::Changes;
use super::{EARLIER_FILE, failed};
use crate::cli::operate::operator::read_password;
use crate::cli::operate::serve::credentials::USERS;
use crate::cli::shell::exit::Failure;
use crate::cli::shell::text::shown;
use quorate_server::Users;
use ring::digest::{SHA256, digest};
use ring::rand::{SecureRandom, SystemRandom};
use std::path::{Path, PathBuf};

/// The operator's password, and the users files that the directory had before this run.
pub(super) struct Logins {
    password_file: PathBuf,
    password: String,
    is_password_new: bool,
    known: Vec<UsersFile>,
}

struct UsersFile {
    path: PathBuf,
    text: String,
}

impl UsersFile {
    /// Returns whether a server with this file would let the operator log in.
    fn admits_operator(&self, password: &str) -> bool {
        let users = Users::default();
        users.load(&self.text).is_ok() && users.admit("operator", password)
    }
}

impl Logins {
    /// Reads the folders of the operator and of the servers. A missing password is generated.
    pub(super) fn open(
        operator: &Path,
        servers: &[PathBuf],
        changes: &mut Changes,
    ) -> Result<Logins, Failure> {
        let password_file = operator.join("password");
        let stored = if password_file.exists() { read_password(&password_file)? } else { None };
        let is_password_new = stored.is_none();
        let password = match stored {
            Some(password) => password,
            None => generate_password(&password_file, changes)?,
        };

        let mut known = Vec::new();
        for path in servers.iter().map(|folder| folder.join(USERS)).filter(|path| path.exists()) {
            let text = EARLIER_FILE.read_lossy(&path)?;
            known.push(UsersFile { path, text });
        }
        Ok(Logins { password_file, password, is_password_new, known })
    }

    /// Warns of a password that no earlier users file knows. This is no error, because the files on
    /// the servers may differ from those here.
    pub(super) fn check_password(&self, is_authority_new: bool, changes: &mut Changes) {
        let is_unknown = if self.known.is_empty() {
            // All folders of an earlier run may have been moved to their machines.
            self.is_password_new && !is_authority_new
        } else {
            !self.known.iter().any(|file| file.admits_operator(&self.password))
        };
        if is_unknown {
            let what = if self.is_password_new { "a new password" } else { "a password" };
            changes.add_warning(format!(
                "{} has {what} that no earlier file users accepts, so running servers may refuse \
                 it; put back the password that they know, or give the user operator this one, as \
                 under \"Users\" in the guide",
                shown(&self.password_file)
            ));
        }
    }

    /// Gives a server without users those of the others if their files agree, or else only the
    /// operator. The files on the servers may have changed since, so it tells the operator.
    pub(super) fn provide_users(&self, server: &Path, changes: &mut Changes) {
        let file = server.join(USERS);
        if file.exists() {
            return;
        }
        let Some(first) = self.known.first() else {
            changes.add_file(&file, self.only_operator());
            return;
        };

        let source = shown(&first.path);
        let finding = match self.known.iter().find(|other| other.text != first.text) {
            None => {
                changes.add_file(&file, first.text.clone());
                format!("is a copy of {source}; if the running servers have other users,")
            }
            Some(other) => {
                changes.add_file(&file, self.only_operator());
                let other = shown(&other.path);
                format!("has only the operator, because {source} and {other} differ;")
            }
        };
        let remedy = "replace it by the file of a running server";
        changes.add_warning(format!("{} {finding} {remedy}", shown(&file)));
    }

    /// Returns a users file that has only the operator.
    fn only_operator(&self) -> String {
        let hash = hexadecimal(digest(&SHA256, self.password.as_bytes()).as_ref());
        format!("# NAME RIGHT SHA256-OF-PASSWORD\noperator write {hash}\n")
    }
}

fn generate_password(file: &Path, changes: &mut Changes) -> Result<String, Failure> {
    let mut random = [0; 16];
    let filled = SystemRandom::new().fill(&mut random);
    filled.map_err(|_| failed(file, &"the system has no random numbers"))?;
    let password = hexadecimal(&random);
    changes.add_file(file, format!("{password}\n"));
    Ok(password)
}

fn hexadecimal(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
