//! The table of `quorate status --all`: one line for each server of a cluster.

use crate::cli::client::Facts;
use crate::cli::known_cluster::{Contact, KnownCluster, Miss};
use crate::cli::members::{Member, Members};
use crate::cli::text;
use crate::cli::values::host_and_port;
use quorate_peers::addresses::is_wildcard;
use std::thread;

const HEAD: [&str; 8] = ["SERVER", "ROLE", "TERM", "COMMIT", "LAG", "ADDRESS", "VERSION", "STATE"];

/// The answer of one server.
#[derive(Default)]
struct Reply {
    facts: Facts,
    /// The address at which it has answered.
    address: Option<String>,
    /// The reason why the server does not answer.
    down: Option<String>,
    /// Whether its cluster is unknown.
    is_unconfirmed: bool,
}

impl Reply {
    fn of(contact: Contact, is_unconfirmed: bool) -> Reply {
        Reply { facts: contact.facts, address: Some(contact.address), down: None, is_unconfirmed }
    }

    fn missing(why: String) -> Reply {
        Reply { down: Some(why), ..Reply::default() }
    }
}

/// Queries all servers in the cluster of `named` concurrently, and returns the table.
pub(super) fn table(named: &Contact) -> String {
    let (cluster, members) = (KnownCluster::of(named), &named.members);
    let listed = members.server(named.name()).and_then(|server| server.address("clients"));
    let port = listed.and_then(host_and_port).map(|(_, port)| port.to_string());
    // If a server has moved, another cluster may have all addresses in its log.
    let has_moved = port.as_ref() != named.facts.get("tcp_port");
    let is_plausible = |other: &Contact| {
        other.members.agree_with(members) && (cluster.is_identified() || !has_moved)
    };
    let ask = |server: &Member| {
        if server.name == named.name() {
            let is_outdated = match members.facts.contains_key("cluster_id") {
                true => server.address("other_clients").is_some(),
                false => has_moved,
            };
            let is_vague = is_outdated || listed.is_some_and(is_wildcard);
            let address = is_vague.then(|| named.address.clone());
            return Reply { facts: named.facts.clone(), address, ..Reply::default() };
        }
        match cluster.connect(&server.name) {
            Ok(contact) => Reply::of(contact, false),
            Err(Miss::Unconfirmed(contact)) if is_plausible(&contact) => Reply::of(*contact, true),
            Err(miss) => Reply::missing(miss.to_string()),
        }
    };
    let replies = thread::scope(|scope| {
        let threads: Vec<_> =
            members.servers.iter().map(|server| scope.spawn(move || ask(server))).collect();
        let failed = |_| Reply::missing("the query failed".into());
        threads.into_iter().map(|thread| thread.join().unwrap_or_else(failed)).collect()
    });
    rows(members, replies)
}

/// Formats the servers with the facts that they report, or the reasons why they do not.
fn rows(members: &Members, replies: Vec<Reply>) -> String {
    let number = |facts: &Facts, name: &str| facts.get(name)?.parse::<u64>().ok();
    let committed = replies.iter().filter_map(|reply| number(&reply.facts, "commit_index"));
    let committed = committed.max().unwrap_or(0);
    let mut rows = vec![HEAD.map(String::from)];
    for (server, Reply { facts, address, down, is_unconfirmed }) in
        members.servers.iter().zip(replies)
    {
        let fact = |name: &str| facts.get(name).map_or("-", String::as_str).to_owned();
        let applied = number(&facts, "last_applied");
        let lag = applied.map(|applied| committed.saturating_sub(applied).to_string());
        let state = match down {
            Some(why) => format!("{}, DOWN: {why}", server.vote),
            None if is_unconfirmed => format!("{}, cluster not confirmed", server.vote),
            None => server.vote.clone(),
        };
        rows.push([
            server.name.clone(),
            fact("quorate_role"),
            fact("term"),
            fact("commit_index"),
            lag.unwrap_or_else(|| "-".into()),
            address.as_deref().or(server.address("clients")).unwrap_or("-").to_owned(),
            fact("quorate_version"),
            state,
        ]);
    }
    text::table(&rows)
}

#[test]
fn servers_that_are_down_keep_their_line() {
    let lines = ["index=9 committed=yes", "n1 voter clients=a:1", "n2 learner clients=b:2"];
    let members = Members::parse(&lines.map(String::from)).expect("a list");
    let facts = [
        ("quorate_role", "leader"),
        ("term", "3"),
        ("commit_index", "12"),
        ("last_applied", "10"),
        ("quorate_version", "0.1.0"),
    ];
    let facts = facts.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
    let expected = "\
SERVER  ROLE    TERM  COMMIT  LAG  ADDRESS  VERSION  STATE
n1      leader  3     12      2    a:1      0.1.0    voter
n2      -       -     -       -    b:2      -        learner, DOWN: no answer in time
";
    let down = Reply::missing("no answer in time".into());
    assert_eq!(rows(&members, vec![Reply { facts, ..Reply::default() }, down]), expected);
}
