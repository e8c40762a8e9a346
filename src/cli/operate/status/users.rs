//! Finds servers with different users, as after a revocation that has missed one of them.

use super::follow_up::FollowUp;
use super::reply::Reply;
use crate::cli::operate::known_cluster::KnownCluster;
use crate::cli::operate::members::{Member, Members};
use std::collections::BTreeMap;

/// The field of `INFO health`. A server of a release without it is not compared.
const FIELD: &str = "users_digest";

/// Compares the users that the servers have now. A rehearsal reloads their files, so `replies` may
/// be outdated, and only selects the servers to ask.
pub(super) fn obstacle(
    cluster: &KnownCluster,
    members: &Members,
    replies: &[Reply],
) -> Option<String> {
    let mut digests = BTreeMap::new();
    for server in comparable(members, replies) {
        let name = server.name.as_str();
        match FollowUp::new(cluster, name).sections(&["health"]) {
            Ok(mut facts) => digests.extend(facts.remove(FIELD).map(|digest| (name, digest))),
            // The check does not need a learner that is down.
            Err(_) if server.vote == "learner" => {}
            Err(miss) => {
                return Some(format!("the users of {name} cannot be checked: {miss}; try again"));
            }
        }
    }

    let first = digests.values().next();
    if digests.values().all(|digest| Some(digest) == first) {
        return None;
    }
    let shown: Vec<String> =
        digests.iter().map(|(name, digest)| format!("{name} has {digest}")).collect();
    Some(format!(
        "the servers have different users: {}; a revoked user may still have access, so copy the \
         right file users to all servers",
        shown.join(", ")
    ))
}

/// Returns the servers that report a digest, unless none of them has users.
fn comparable<'a>(members: &'a Members, replies: &[Reply]) -> Vec<&'a Member> {
    let mut servers = Vec::new();
    let mut has_users = false;
    for (server, reply) in members.servers.iter().zip(replies) {
        if let Some(digest) = reply.facts.get(FIELD) {
            servers.push(server);
            has_users |= digest != "none";
        }
    }
    if has_users { servers } else { Vec::new() }
}

#[test]
fn older_servers_are_not_compared_but_those_without_users_are() {
    let lines = ["index=1", "n1 voter", "n2 voter", "n3 learner"];
    let members = Members::parse(&lines.map(String::from)).expect("a list");
    let reply =
        |digest: &str| Reply { facts: [(FIELD.into(), digest.into())].into(), ..Reply::default() };

    let replies = [reply("0123abcd"), Reply::default(), reply("none")];
    let names = comparable(&members, &replies).into_iter().map(|server| &server.name);
    assert_eq!(Vec::from_iter(names), ["n1", "n3"]);
    let replies = [reply("none"), Reply::default(), reply("none")];
    assert!(comparable(&members, &replies).is_empty());
}
