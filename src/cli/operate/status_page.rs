//! Fetches a server's `/status` page for the explorer's live view.

use crate::cli::operate::compat::cluster_id::{self, Port};
use crate::cli::operate::operator::OperatorCredentials;
use base64::prelude::{BASE64_STANDARD, Engine};
use serde_json::Value;
use std::io::{self, ErrorKind, Read, Write};
use std::time::{Duration, Instant};

/// The time in which a server must answer.
const TIMEOUT: Duration = Duration::from_secs(1);

/// The maximum length of an answer in bytes.
const MAX_ANSWER: usize = 1 << 20;

/// Returns the page of the server with this HTTP port, or the reason why there is none.
pub(crate) fn fetch(address: &str) -> Result<String, String> {
    let answer = ask(address).map_err(|error| error.to_string())?;
    let (head, body) = answer.split_once("\r\n\r\n").ok_or("it is not a server of quorate")?;
    match head.split(' ').nth(1) {
        Some("200") => Ok(with_cluster_id(body, address).unwrap_or_else(|| body.to_owned())),
        _ => Err(body.lines().next().unwrap_or_default().to_owned()),
    }
}

/// Returns the page with the id of the cluster, if it lacks that and the peer port reveals it.
fn with_cluster_id(page: &str, address: &str) -> Option<String> {
    let mut page: Value = serde_json::from_str(page).ok()?;
    let name = page.get("server")?.as_str()?.to_owned();
    let cluster =
        page.get_mut("cluster")?.as_object_mut().filter(|known| !known.contains_key("id"))?;
    let own =
        cluster.get("servers")?.as_array()?.iter().find(|server| server["server"] == *name)?;
    let id = cluster_id::from_peer_port(&name, own["peers"].as_str()?, Port::Http, address)?;
    cluster.insert("id".into(), id.into());
    Some(page.to_string())
}

/// Sends the request, and reads until the server closes the connection.
fn ask(address: &str) -> io::Result<String> {
    let until = Instant::now() + TIMEOUT;
    let operator = OperatorCredentials::get()?;
    let login = operator.password.as_ref().map(|password| {
        let login = BASE64_STANDARD.encode(format!("operator:{password}"));
        format!("Authorization: Basic {login}\r\n")
    });
    let login = login.unwrap_or_default();
    let request =
        format!("GET /status HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n{login}\r\n");
    let mut stream = operator.certificates.connect(address, until)?;
    stream.block(TIMEOUT)?;
    stream.write_all(request.as_bytes())?;
    let (mut answer, mut buffer) = (Vec::new(), [0; 16 * 1024]);
    while answer.len() <= MAX_ANSWER && Instant::now() < until {
        match stream.read(&mut buffer)? {
            0 => return String::from_utf8(answer).map_err(io::Error::other),
            count => answer.extend_from_slice(&buffer[..count]),
        }
    }
    if answer.len() > MAX_ANSWER {
        return Err(io::Error::other("its answer exceeds 1 MiB; it is not a server of quorate"));
    }
    Err(io::Error::new(ErrorKind::TimedOut, "no complete answer in time"))
}
