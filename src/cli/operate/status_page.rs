//! Fetches a server's `/status` page for the explorer's live view.

use crate::cli::operate::compat::cluster_id::{self, Port};
use crate::cli::operate::http_client::get;
use serde_json::Value;
use std::time::Duration;

/// The time in which a server must answer.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Returns the page of the server with this HTTP port, or the reason why there is none.
pub(crate) fn fetch(address: &str) -> Result<String, String> {
    let response = get(address, "/status", TIMEOUT).map_err(|error| error.to_string())?;
    match response.code {
        200 => Ok(with_cluster_id(&response.body, address).unwrap_or(response.body)),
        _ => Err(response.reason().to_owned()),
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
