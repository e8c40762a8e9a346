//! Fetches the states that live servers report on their HTTP ports.
//!
//! The user names some servers, and their states name the others. Those addresses are remembered,
//! so the page outlives the named servers. Another server may have any address by now, so a state
//! counts only if it comes from the expected server of the first cluster that has answered.

use quorate_cluster::CollectMap;
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread;

/// The maximum number of members to query at addresses that the cluster itself reports.
const MAX_MEMBERS: usize = 16;

/// Returns the page `/status` of the server with this HTTP port, or the reason why there is none.
pub type Fetch = dyn Fn(&str) -> Result<String, String> + Send + Sync;

/// The live servers of a page.
#[derive(Default)]
pub(crate) struct LiveServers {
    /// The HTTP addresses that the user has named.
    named: Vec<String>,
    cluster: Mutex<Cluster>,
}

/// What earlier answers have said about the cluster.
#[derive(Default)]
struct Cluster {
    /// The id of the cluster, once a named server has revealed it.
    id: Option<String>,
    /// The index of the newest known configuration.
    members_index: Option<u64>,
    /// The HTTP address of each of its servers.
    addresses: BTreeMap<String, String>,
    /// The server that has last answered at each named address.
    named: BTreeMap<String, String>,
}

/// The page of a server and the part of it that is known here, or the reason why there is none.
type Answer = Result<(Value, Status), String>;

impl LiveServers {
    pub(crate) fn new(named: Vec<String>) -> LiveServers {
        LiveServers { named, cluster: Mutex::default() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.named.is_empty()
    }

    /// Queries the states of the named servers, and of the other members of their cluster. A
    /// discovered member is listed only while it responds, and is marked as `found`.
    pub(crate) fn ask_all(&self, fetch: &Fetch) -> Vec<Value> {
        let answers = self.named.iter().zip(ask(&self.named, fetch));
        let mut cluster = self.cluster();
        let mut named: Vec<(&String, Answer)> =
            answers.map(|(address, answer)| (address, cluster.on_named(address, answer))).collect();
        let has_answered = |server: &String| {
            named.iter().any(|(_, answer)| answer.as_ref().is_ok_and(|(_, s)| s.server == *server))
        };
        let others = cluster.addresses.iter().filter(|(server, _)| !has_answered(server));
        let others = others.filter(|(_, address)| !self.named.contains(address)).take(MAX_MEMBERS);
        let (servers, addresses): (Vec<String>, Vec<String>) =
            others.map(|(server, address)| (server.clone(), address.clone())).unzip();
        drop(cluster);
        let answers = ask(&addresses, fetch);
        let mut cluster = self.cluster();
        let mut found = Vec::new();
        for ((server, address), answer) in servers.iter().zip(&addresses).zip(answers) {
            let Ok((page, status)) = answer else { continue };
            if status.server != *server || status.cluster.id != cluster.id {
                continue;
            }
            cluster.learn(address, &status);
            let has_moved = |(address, answer): &&mut (&String, Answer)| {
                answer.is_err() && cluster.named.get(*address) == Some(server)
            };
            match named.iter_mut().find(has_moved) {
                Some(place) => *place = (address, Ok((page, status))),
                None => found.push(json!({ "address": address, "status": page, "found": true })),
            }
        }
        let named = named.into_iter().map(|(address, answer)| match answer {
            Ok((page, _)) => json!({ "address": address, "status": page }),
            Err(problem) => json!({ "address": address, "problem": problem }),
        });
        named.chain(found).collect()
    }

    /// No code panics while it holds the lock.
    fn cluster(&self) -> MutexGuard<'_, Cluster> {
        self.cluster.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Cluster {
    /// Checks the answer at an address that the user has named, and learns from it.
    fn on_named(&mut self, address: &str, answer: Answer) -> Answer {
        let (page, status) = answer?;
        let (ours, theirs) = (&self.id, &status.cluster.id);
        if ours.is_some() && theirs.is_some() && ours != theirs {
            return Err("a server of another cluster answers there".into());
        }
        // A named server is shown even if it does not name its cluster.
        if theirs.is_some() {
            self.id.clone_from(theirs);
            self.learn(address, &status);
        }
        self.named.insert(address.to_owned(), status.server.clone());
        Ok((page, status))
    }

    /// Remembers the members that the server at `address` knows, unless newer ones are known.
    fn learn(&mut self, address: &str, status: &Status) {
        let ClusterStatus { index, servers, .. } = &status.cluster;
        if self.members_index.as_ref().is_some_and(|known| known > index) {
            return;
        }
        self.members_index = Some(*index);
        let http = |Address { server, http, .. }: &Address| {
            let peer = status.peers.iter().find(|peer| peer.server == *server);
            let known = peer.and_then(|peer| peer.address.as_deref()).unwrap_or(address);
            Some((server.clone(), without_wildcard(http.as_deref()?, known)))
        };
        self.addresses = servers.iter().filter_map(http).collect_map();
    }
}

/// Replaces a wildcard such as `0.0.0.0` in an address by the host of `known`.
fn without_wildcard(address: &str, known: &str) -> String {
    let wildcard = address.parse::<SocketAddr>().ok().filter(|socket| socket.ip().is_unspecified());
    match wildcard.zip(known.rsplit_once(':')) {
        Some((socket, (host, _))) => format!("{host}:{}", socket.port()),
        None => address.to_owned(),
    }
}

/// Queries servers concurrently.
fn ask(addresses: &[String], fetch: &Fetch) -> Vec<Answer> {
    thread::scope(|scope| {
        let threads: Vec<_> =
            addresses.iter().map(|address| scope.spawn(|| status(&fetch(address)?))).collect();
        let failed = |_| Err("the request has failed".into());
        threads.into_iter().map(|thread| thread.join().unwrap_or_else(failed)).collect()
    })
}

/// Reads the status of a server.
fn status(text: &str) -> Answer {
    let answer: Value =
        serde_json::from_str(text).map_err(|_| "it is not a server of quorate".to_owned())?;
    match Status::deserialize(&answer) {
        Ok(status) if status.durable_index <= status.last_index => Ok((answer, status)),
        Ok(_) => Err("its state is impossible".into()),
        Err(_) => Err("it is another version of quorate, or no server of quorate".into()),
    }
}

/// The last known state of a server, as the page sends it back.
#[derive(Deserialize)]
pub(crate) struct Known {
    pub(crate) status: Status,
    /// Whether the server has not answered since.
    #[serde(default)]
    pub(crate) is_down: bool,
}

/// The part of the page `/status` of a server that determines its state.
#[derive(Deserialize)]
pub(crate) struct Status {
    pub(crate) server: String,
    pub(crate) role: String,
    pub(crate) term: u64,
    pub(crate) vote: Option<String>,
    pub(crate) leader: Option<String>,
    pub(crate) last_index: u64,
    pub(crate) durable_index: u64,
    pub(crate) commit_index: u64,
    pub(crate) last_applied: u64,
    pub(crate) log_terms: Vec<LogTerm>,
    pub(crate) cluster: ClusterStatus,
    pub(crate) peers: Vec<Peer>,
}

/// The configuration in force on a server.
#[derive(Deserialize)]
pub(crate) struct ClusterStatus {
    /// The id of the cluster, if the server names it.
    id: Option<String>,
    /// The index of its entry, or zero for the initial configuration.
    pub(crate) index: u64,
    pub(crate) voters: Vec<String>,
    pub(crate) outgoing: Vec<String>,
    pub(crate) learners: Vec<String>,
    pub(crate) servers: Vec<Address>,
}

/// The HTTP address of a member.
#[derive(Deserialize)]
pub(crate) struct Address {
    pub(crate) server: String,
    http: Option<String>,
}

#[derive(Deserialize)]
pub(crate) struct LogTerm {
    pub(crate) term: u64,
    pub(crate) first_index: u64,
}

#[derive(Deserialize)]
pub(crate) struct Peer {
    pub(crate) server: String,
    address: Option<String>,
    pub(crate) progress: Option<PeerProgress>,
}

#[derive(Deserialize)]
pub(crate) struct PeerProgress {
    pub(crate) match_index: u64,
}
