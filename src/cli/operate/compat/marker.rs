//! Recognises a cluster by a random key, if its release does not reveal the id of the cluster.
//!
//! The command writes the key through the server that the operator has named. Only servers of the
//! same cluster have it, whatever their addresses are. Another cluster is only read. The command
//! deletes the key afterwards, and the key expires if it cannot.

use crate::cli::operate::client::{ClientError, Connection, TIMEOUT};
use quorate_kv::resp::Value;
use quorate_replica::random_id;
use std::io::{self, Read};
use std::time::{Duration, Instant};

/// The time after which the key expires.
const LIFETIME: Duration = Duration::from_secs(60);

/// A random key in a cluster. Dropping it deletes the key.
pub(crate) struct Marker {
    /// The client address of the server that has written the key.
    address: String,
    key: String,
    written: Instant,
}

impl Marker {
    /// Writes a new key through the server with this client address.
    pub(crate) fn write(address: &str) -> Result<Marker, String> {
        let key = format!("quorate:marker:{:016x}{:016x}", random_id(), random_id());
        let (written, lifetime) = (Instant::now(), LIFETIME.as_millis().to_string());
        match request(address, &["SET", &key, "", "PX", &lifetime]) {
            Ok(Value::Error(why)) => Err(why.into_owned()),
            Ok(_) => Ok(Marker { address: address.to_owned(), key, written }),
            Err(error) => Err(error.to_string()),
        }
    }

    /// Returns whether the key is far from its expiry.
    pub(crate) fn is_fresh(&self) -> bool {
        self.written.elapsed() < LIFETIME / 2
    }

    /// Returns whether the cluster of a server has the key, or why the server cannot tell.
    pub(crate) fn is_at(&self, server: &mut Connection) -> Result<bool, ClientError> {
        match server.request(&["EXISTS", &self.key])? {
            Value::Integer(count) => Ok(count == 1),
            other => Err(ClientError::unexpected(other)),
        }
    }

    /// Returns whether the data of a snapshot has the key. Reads little more than up to the key.
    pub(crate) fn is_in(&self, data: impl Read) -> io::Result<bool> {
        contains(data, self.key.as_bytes())
    }
}

impl Drop for Marker {
    fn drop(&mut self) {
        // After a failure, the key expires.
        let _ = request(&self.address, &["DEL", &self.key]);
    }
}

fn request(address: &str, words: &[&str]) -> Result<Value, ClientError> {
    Connection::open(address, TIMEOUT)?.request(words)
}

/// The number of bytes that are searched at once.
const PIECE: u64 = 64 * 1024;

fn contains(mut data: impl Read, wanted: &[u8]) -> io::Result<bool> {
    let mut window = Vec::new();
    while data.by_ref().take(PIECE).read_to_end(&mut window)? > 0 {
        if window.windows(wanted.len()).any(|bytes| bytes == wanted) {
            return Ok(true);
        }
        window.drain(..window.len().saturating_sub(wanted.len()));
    }
    Ok(false)
}

#[test]
fn a_key_is_found_across_two_pieces() {
    for before in PIECE - 3..=PIECE {
        let data = || io::repeat(b'k').take(before).chain(&b"key"[..]);
        assert!(contains(data(), b"key").expect("readable"), "{before}");
        assert!(!contains(data(), b"keys").expect("readable"), "{before}");
    }
}
