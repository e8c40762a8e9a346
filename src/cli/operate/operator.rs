//! Loads the operator's credentials from the directory named by `QUORATE_CREDENTIALS`.
//! `quorate certificates` creates that directory as `operator`.

use crate::cli::shell::exit::Failure;
use crate::cli::shell::terminal::note;
use crate::cli::shell::text_file::TextFile;
use crate::cli::shell::values::expanded;
use quorate_peers::certificates::Certificates;
use std::env;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// The environment variable that names the directory.
pub(crate) const VARIABLE: &str = "QUORATE_CREDENTIALS";

/// An operator's certificates and password. Both are absent if the variable is not set.
#[derive(Default)]
pub(crate) struct OperatorCredentials {
    pub(crate) certificates: Certificates,
    /// The password of the user `operator`.
    pub(crate) password: Option<String>,
}

impl OperatorCredentials {
    /// Returns the credentials of this process.
    ///
    /// # Errors
    /// A file is missing or invalid.
    pub(crate) fn get() -> io::Result<&'static OperatorCredentials> {
        static OPERATOR: OnceLock<Result<OperatorCredentials, String>> = OnceLock::new();
        let operator = OPERATOR.get_or_init(OperatorCredentials::read).as_ref();
        operator.map_err(|why| io::Error::other(format!("{VARIABLE}: {why}")))
    }

    fn read() -> Result<OperatorCredentials, String> {
        let folder = env::var_os(VARIABLE).filter(|folder| !folder.is_empty());
        let Some(folder) = folder.map(PathBuf::from).map(expanded) else {
            return Ok(OperatorCredentials::default());
        };
        let certificates = Certificates::default();
        certificates.load(&folder, None)?;
        // Servers without users need no password.
        let password = read_password(&folder.join("password")).unwrap_or_else(|failure| {
            note(&format!("quorate: warning: {}", failure.message));
            None
        });
        Ok(OperatorCredentials { certificates, password })
    }
}

/// Reads a password. Returns nothing if the file does not exist.
pub(crate) fn read_password(file: &Path) -> Result<Option<String>, Failure> {
    let password =
        TextFile { what: "a password", remedy: "quorate help certificates", max_bytes: 1 << 20 };
    Ok(password.read_if_present(file)?.map(|text| text.trim_end().to_owned()))
}
