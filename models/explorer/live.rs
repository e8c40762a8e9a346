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

/// The result of querying one address.
struct Report {
    address: String,
    /// The server that answers or is expected at the address, if it is known.
    server: Option<String>,
    /// Whether the address comes from the cluster, not from the user.
    is_discovered: bool,
    answer: Answer,
}

impl LiveServers {
    pub(crate) fn new(named: Vec<String>) -> LiveServers {
        LiveServers { named, cluster: Mutex::default() }
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.named.is_empty()
    }

    /// Queries the states of the named servers, and of the other members of their cluster. A
    /// discovered member that responds is marked as `found`.
    pub(crate) fn ask_all(&self, fetch: &Fetch) -> Vec<Value> {
        let mut reports = self.ask_named(fetch);
        for member in self.ask_other_members(&reports, fetch) {
            match reports.iter_mut().find(|named| named.server == member.server) {
                // The server has moved away from the address that the user has named.
                Some(named) if member.answer.is_ok() => {
                    *named = Report { is_discovered: false, ..member };
                }
                Some(_) => {}
                None => reports.push(member),
            }
        }
        reports.into_iter().map(Report::into_json).collect()
    }

    /// Queries the addresses that the user has named.
    fn ask_named(&self, fetch: &Fetch) -> Vec<Report> {
        let answers = self.named.iter().zip(ask(&self.named, fetch));
        let mut cluster = self.cluster();
        // Any answer can name a server that is down, so all of them are read first.
        let answers: Vec<Answer> =
            answers.map(|(address, answer)| cluster.on_named(address, answer)).collect();
        let report = |(address, answer): (&String, Answer)| Report {
            address: address.clone(),
            server: cluster.server_at(address).cloned(),
            is_discovered: false,
            answer,
        };
        self.named.iter().zip(answers).map(report).collect()
    }

    /// Queries the members that have neither answered nor been asked at their current address.
    fn ask_other_members(&self, named: &[Report], fetch: &Fetch) -> Vec<Report> {
        let mut members = self.cluster().addresses.clone();
        members.retain(|server, address| {
            let mut reports = named.iter().filter(|report| report.server.as_ref() == Some(server));
            !reports.any(|report| report.answer.is_ok() || report.address == *address)
        });
        let addresses: Vec<String> = members.values().take(MAX_MEMBERS).cloned().collect();
        let answers = ask(&addresses, fetch);

        let mut cluster = self.cluster();
        let report = |((server, address), answer): ((String, String), Answer)| {
            let answer = cluster.on_discovered(&server, &address, answer);
            Report { address, server: Some(server), is_discovered: true, answer }
        };
        members.into_iter().zip(answers).map(report).collect()
    }

    /// No code panics while it holds the lock.
    fn cluster(&self) -> MutexGuard<'_, Cluster> {
        self.cluster.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Report {
    fn into_json(self) -> Value {
        let Report { address, server, is_discovered, answer } = self;
        match answer {
            Ok((page, _)) if is_discovered => {
                json!({ "address": address, "status": page, "found": true })
            }
            Ok((page, _)) => json!({ "address": address, "status": page }),
            Err(problem) => json!({ "address": address, "server": server, "problem": problem }),
        }
    }
}

impl Cluster {
    /// Checks the answer at an address that the user has named, and learns from it.
    fn on_named(&mut self, address: &str, answer: Answer) -> Answer {
        let (page, status) = answer?;
        if self.id.is_none() {
            self.id.clone_from(&status.cluster.id);
        }
        self.must_include(&status)?;
        // Without an id, the answers of other members could not be checked.
        if self.id.is_some() {
            self.learn(address, &status);
        }
        self.named.insert(address.to_owned(), status.server.clone());
        Ok((page, status))
    }

    /// Checks the answer at the address that the cluster lists for `server`, and learns from it.
    fn on_discovered(&mut self, server: &str, address: &str, answer: Answer) -> Answer {
        let (page, status) = answer?;
        self.must_include(&status)?;
        if status.server != server {
            return Err(format!("{} answers at its address", status.server));
        }
        self.learn(address, &status);
        Ok((page, status))
    }

    /// Checks that a status comes from this cluster.
    fn must_include(&self, status: &Status) -> Result<(), String> {
        match &status.cluster.id {
            id if *id == self.id => Ok(()),
            Some(_) => Err("a server of another cluster answers there".into()),
            None => Err("the server there has stopped, or has not joined a cluster".into()),
        }
    }

    /// Returns the server that has last answered at a named address, or else the only member with
    /// exactly this address. Host names are not resolved, so `localhost` is not `127.0.0.1`.
    fn server_at(&self, address: &str) -> Option<&String> {
        if let Some(server) = self.named.get(address) {
            return Some(server);
        }
        let mut members = self.addresses.iter().filter(|(_, listed)| *listed == address);
        match (members.next(), members.next()) {
            (Some((server, _)), None) => Some(server),
            _ => None,
        }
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
