//! A RESP client for the operator commands `INFO`, `MEMBER`, `TRANSFER` and `RESETTIME`.
//!
//! An error reply is a *refusal*. Its text always reaches the operator.

use crate::cli::operate::operator::{OperatorCredentials, VARIABLE};
use crate::cli::shell::exit::{Exit, Failure};
use crate::cli::shell::values::host_and_port;
use quorate_cluster::CollectMap;
use quorate_kv::resp::{self, Value, decode};
use quorate_peers::net::tls_stream::MaybeTlsStream;
use std::collections::BTreeMap;
use std::fmt;
use std::io::{self, Read, Write};
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// The timeout for one reply. A leader spends up to two seconds trying to reach a new server.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(5);

/// The additional time for a request with a host name, which the leader looks up before it replies.
/// A resolver waits five seconds for each name server that is down.
const LOOKUP: Duration = Duration::from_secs(15);

/// The maximum size of a reply, in bytes.
const MAX_LENGTH: usize = 1 << 20;

/// The number of characters that are shown of a refusal. Only other programs send longer ones.
const MAX_REASON: usize = 2000;

/// The reason why a server did not reply as expected.
#[derive(Debug)]
pub(crate) enum ClientError {
    /// The connection failed or the request timed out.
    NoAnswer(io::Error),
    /// The server has refused the request, for this reason.
    Refused(String),
    /// The reply does not come from a quorate server.
    WrongAnswer(String),
    /// The reply is in HTTP.
    HttpPort,
}

impl ClientError {
    /// Returns the error for a reply that the caller cannot use.
    pub(crate) fn unexpected(reply: Value) -> ClientError {
        match reply {
            Value::Error(why) => ClientError::Refused(why.chars().take(MAX_REASON).collect()),
            other => ClientError::WrongAnswer(format!("{other:?}")),
        }
    }

    /// Returns the failure of a command that has got this error at an address.
    pub(crate) fn at(&self, address: &str) -> Failure {
        let expected = match self {
            ClientError::Refused(why) if denies_access(why) => {
                format!("the operator's credentials in {VARIABLE}; try quorate help certificates")
            }
            ClientError::Refused(_) => "an answer; try again, or try another server".into(),
            _ => return no_answer(address, self),
        };
        Failure::new(Exit::Unavailable, format_args!("{address}: {self}; expected {expected}"))
    }
}

/// Returns whether a refusal is due to the login.
fn denies_access(why: &str) -> bool {
    why.starts_with("NOAUTH") || why.starts_with("NOPERM")
}

impl fmt::Display for ClientError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ClientError::NoAnswer(error) => write!(f, "{error}"),
            ClientError::Refused(why) => write!(f, "it refuses: {}", why.trim_end_matches('.')),
            ClientError::WrongAnswer(why) => {
                let why: String = why.chars().take(100).collect();
                write!(f, "not a server of quorate: {why:?}")
            }
            ClientError::HttpPort => {
                f.write_str("it is an HTTP port; name the client port (--client-listen) instead")
            }
        }
    }
}

impl From<io::Error> for ClientError {
    fn from(error: io::Error) -> ClientError {
        // The error kind of a timed-out read differs between platforms.
        let is_late = error.kind() == io::ErrorKind::WouldBlock;
        let late = || io::Error::new(io::ErrorKind::TimedOut, "no answer in time");
        ClientError::NoAnswer(if is_late { late() } else { error })
    }
}

/// Returns the failure for a command that could be retried on any other server in the cluster.
pub(crate) fn no_answer(address: &str, why: &dyn fmt::Display) -> Failure {
    let expected = "expected a running server; try another one of the cluster";
    Failure::new(Exit::Unavailable, format_args!("{address}: {why}; {expected}"))
}

/// The fields of an `INFO` reply, by name.
pub(crate) type Facts = BTreeMap<String, String>;

/// Asks the server at an address for its state.
pub(crate) fn info(address: &str, timeout: Duration) -> Result<Facts, ClientError> {
    Connection::open(address, timeout)?.info()
}

/// A connection to a client port.
pub(crate) struct Connection {
    stream: MaybeTlsStream,
    /// The time limit of each request.
    timeout: Duration,
    /// The end of the current request.
    until: Instant,
    /// The bytes after the last value.
    received: Vec<u8>,
    /// The reason why the server has rejected the password.
    failed_login: Option<String>,
}

impl Connection {
    /// Connects to a server, and logs in if the operator has a password.
    pub(crate) fn open(address: &str, timeout: Duration) -> Result<Connection, ClientError> {
        let operator = OperatorCredentials::get()?;
        let (stream, until) = operator.certificates.connect_within(address, timeout)?;
        let mut connection =
            Connection { stream, timeout, until, received: Vec::new(), failed_login: None };
        if let Some(password) = &operator.password {
            match connection.request(&["AUTH", "operator", password])? {
                // A server without users rejects the login but executes later commands.
                Value::Error(why) if why.starts_with("WRONGPASS") => {
                    connection.failed_login = Some(why.into_owned());
                }
                refusal @ Value::Error(_) => return Err(ClientError::unexpected(refusal)),
                _ => {}
            }
        }
        Ok(connection)
    }

    /// Asks the server for its state.
    pub(crate) fn info(&mut self) -> Result<Facts, ClientError> {
        let facts = self.sections(&["server", "clients", "replication", "quorate", "health"])?;
        if facts.contains_key("quorate_version") && facts.contains_key("commit_index") {
            Ok(facts)
        } else {
            Err(ClientError::WrongAnswer("its INFO lacks quorate_version".into()))
        }
    }

    /// Returns the fields in some sections of `INFO`.
    pub(crate) fn sections(&mut self, names: &[&str]) -> Result<Facts, ClientError> {
        let text = match self.request(&[&["INFO"], names].concat())? {
            Value::Bulk(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
            other => return Err(ClientError::unexpected(other)),
        };
        let pairs = text.lines().filter_map(|line| line.split_once(':'));
        Ok(pairs.map(|(name, value)| (name.into(), value.into())).collect_map())
    }

    /// Sends one command and reads the reply. A refusal that a failed login causes names both reasons.
    pub(crate) fn request(&mut self, words: &[&str]) -> Result<Value, ClientError> {
        let mut out = Vec::new();
        resp::write_array(&mut out, words.len());
        words.iter().for_each(|word| resp::write_bulk(&mut out, word.as_bytes()));
        self.until = Instant::now() + self.timeout + lookup_time(words);
        self.stream.block_until(self.until)?;
        self.stream.write_all(&out)?;

        match (self.read()?, &self.failed_login) {
            (Value::Error(why), Some(login)) if denies_access(&why) => {
                Ok(Value::Error(format!("{why} (login as operator: {login})").into()))
            }
            (reply, _) => Ok(reply),
        }
    }

    fn read(&mut self) -> Result<Value, ClientError> {
        let mut buffer = [0; 4096];
        loop {
            if self.received.starts_with(b"HTTP/") {
                return Err(ClientError::HttpPort);
            }
            if let Some((value, length)) =
                decode(&self.received).map_err(ClientError::WrongAnswer)?
            {
                self.received.drain(..length);
                return Ok(value);
            }
            if self.received.len() > MAX_LENGTH {
                return Err(ClientError::WrongAnswer("its reply is too long".into()));
            }
            self.stream.block_until(self.until)?;
            match self.stream.read(&mut buffer)? {
                0 => return Err(ClientError::WrongAnswer("it closed the connection".into())),
                count => self.received.extend_from_slice(&buffer[..count]),
            }
        }
    }
}

/// Returns the time that a server may need for the name lookups of a request.
fn lookup_time(words: &[&str]) -> Duration {
    let has_name =
        |word: &str| host_and_port(word).is_some() && word.parse::<SocketAddr>().is_err();
    match words {
        ["MEMBER", arguments @ ..] => {
            let mut parts = arguments.iter().flat_map(|argument| argument.split('='));
            if parts.any(has_name) { LOOKUP } else { Duration::ZERO }
        }
        _ => Duration::ZERO,
    }
}

#[test]
fn only_a_member_with_a_host_name_gets_time_for_a_lookup() {
    assert_eq!(lookup_time(&["MEMBER", "ADD", "4=db4.example:7379"]), LOOKUP);
    assert_eq!(lookup_time(&["MEMBER", "ADD", "4=10.0.0.4:7379"]), Duration::ZERO);
    assert_eq!(lookup_time(&["AUTH", "operator", "secret:1"]), Duration::ZERO);
}
