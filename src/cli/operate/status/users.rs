//! Warns if the servers have different users, as after a revocation that has missed one of them.
//!
//! The warning goes to standard error, and never changes the exit code: a rolling restart is still
//! safe.

use super::follow_up::FollowUp;
use super::reply::Reply;
use crate::cli::operate::known_cluster::KnownCluster;
use crate::cli::operate::members::Members;
use crate::cli::shell::terminal::note;
use std::collections::BTreeMap;

/// The field of `INFO health`. A server of a release without it is not compared.
const FIELD: &str = "users_digest";

/// Compares the users that the servers have now. A rehearsal reloads their files, so `replies` may
/// be outdated, and only selects the servers to ask.
pub(super) fn warn(cluster: &KnownCluster, members: &Members, replies: &[Reply]) {
    let mut digests = BTreeMap::new();
    for name in comparable(members, replies) {
        if let Ok(mut facts) = FollowUp::new(cluster, name).sections(&["health"])
            && let Some(digest) = facts.remove(FIELD)
        {
            digests.insert(name, digest);
        }
    }

    let first = digests.values().next();
    if digests.values().any(|digest| Some(digest) != first) {
        let shown: Vec<String> =
            digests.iter().map(|(name, digest)| format!("{name} has {digest}")).collect();
        note(&format!(
            "quorate: warning: the servers have different users: {}; a revoked user may still \
             have access, so copy the right file users to all servers",
            shown.join(", ")
        ));
    }
}

/// Returns the servers that report a digest, unless none of them has users.
fn comparable<'a>(members: &'a Members, replies: &[Reply]) -> Vec<&'a str> {
    let mut names = Vec::new();
    let mut has_users = false;
    for (server, reply) in members.servers.iter().zip(replies) {
        if let Some(digest) = reply.facts.get(FIELD) {
            names.push(server.name.as_str());
            has_users |= digest != "none";
        }
    }
    if has_users { names } else { Vec::new() }
}

#[test]
fn older_servers_are_not_compared_but_those_without_users_are() {
    let lines = ["index=1", "n1 voter", "n2 voter", "n3 learner"];
    let members = Members::parse(&lines.map(String::from)).expect("a list");
    let reply =
        |digest: &str| Reply { facts: [(FIELD.into(), digest.into())].into(), ..Reply::default() };

    let replies = [reply("0123abcd"), Reply::default(), reply("none")];
    assert_eq!(comparable(&members, &replies), ["n1", "n3"]);
    let replies = [reply("none"), Reply::default(), reply("none")];
    assert!(comparable(&members, &replies).is_empty());
}
