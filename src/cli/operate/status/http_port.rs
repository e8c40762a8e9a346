//! Finds the client port of a server whose HTTP port the user has named.

use crate::cli::operate::known_cluster::Contact;
use crate::cli::operate::status_page;
use quorate_peers::addresses::with_host_of;
use serde_json::Value;

/// Returns the client address of the server with this HTTP port, if the same server answers there.
/// With mapped ports, another one may.
pub(super) fn client_address(http: &str) -> Option<String> {
    let page: Value = serde_json::from_str(&status_page::fetch(http).ok()?).ok()?;
    let name = page["server"].as_str()?;
    let servers = page["cluster"]["servers"].as_array()?;
    let listed = servers.iter().find(|server| server["server"] == name)?["clients"].as_str()?;

    let is_same_server = |address: &String| {
        Contact::with_any(address).is_ok_and(|contact| {
            let cluster = contact.members.facts.get("cluster_id").map(String::as_str);
            contact.name() == name && cluster == page["cluster"]["id"].as_str()
        })
    };
    [with_host_of(listed, http), listed.to_owned()].into_iter().find(is_same_server)
}
