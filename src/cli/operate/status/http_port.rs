//! Finds the client port of a server whose HTTP port the user has named.

use crate::cli::operate::client::ClientError;
use crate::cli::operate::known_cluster::Contact;
use crate::cli::operate::status_page;
use crate::cli::shell::exit::{Exit, Failure};
use quorate_peers::mesh::addresses::with_host_of;
use serde_json::Value;

/// Returns the client address of the server with this HTTP port, if the same server answers there.
/// With mapped ports, another one may.
///
/// # Errors
/// The server does not show its status page, or a client port refuses the operator.
pub(super) fn client_address(http: &str) -> Result<Option<String>, Failure> {
    let page = status_page::fetch(http).map_err(|why| {
        let message =
            format!("{http}: {why:.200}; expected a status page; {}", ClientError::HttpPort);
        Failure::new(Exit::Unavailable, message)
    })?;
    let Ok(page) = serde_json::from_str::<Value>(&page) else { return Ok(None) };
    let Some(listed) = listed_address(&page) else { return Ok(None) };

    let is_same_server = |contact: &Contact| {
        let cluster = contact.members.facts.get("cluster_id").map(String::as_str);
        page["server"] == contact.name() && cluster == page["cluster"]["id"].as_str()
    };
    let mut refusal = None;
    for address in [with_host_of(listed, http), listed.to_owned()] {
        match Contact::open(&address) {
            Ok(contact) if is_same_server(&contact) => return Ok(Some(address)),
            Err(error @ ClientError::Refused(_)) => refusal = Some(error.at(&address)),
            _ => {}
        }
    }
    refusal.map_or(Ok(None), Err)
}

/// Returns the client address that a status page lists for its own server.
fn listed_address(page: &Value) -> Option<&str> {
    let name = page["server"].as_str()?;
    let servers = page["cluster"]["servers"].as_array()?;
    servers.iter().find(|server| server["server"] == name)?["clients"].as_str()
}
