//! Asks each server to rehearse its next start, and judges whether all could restart at once.

use super::reply::Reply;
use crate::cli::operate::client::{ClientError, Connection, Facts, TIMEOUT};
use crate::cli::operate::known_cluster::Contact;
use std::thread;
use std::time::{Duration, Instant};

/// The time in which a server must finish a rehearsal. Each of its attempts may time out.
const PATIENCE: Duration = Duration::from_secs(30);
const POLL: Duration = Duration::from_millis(20);

/// Returns the first reason why the servers would not serve after a restart of all, with its remedy.
pub(super) fn obstacle(named: &Contact, replies: &[Reply]) -> Option<String> {
    let results = thread::scope(|scope| {
        let mut threads = Vec::new();
        for (server, reply) in named.members.servers.iter().zip(replies) {
            // Only a learner can be down here.
            if reply.down.is_none() {
                let address = reply.address.as_ref().unwrap_or(&named.address);
                threads.push((&server.name, scope.spawn(|| rehearse(address))));
            }
        }
        Vec::from_iter(threads.into_iter().map(|(name, thread)| (name, thread.join())))
    });

    let mut findings = Vec::new();
    for (name, result) in results {
        match result.unwrap_or_else(|panic| std::panic::resume_unwind(panic)) {
            Ok(facts) => findings.push((name.as_str(), facts)),
            Err(why) => {
                return Some(format!("{name} does not rehearse a restart: {why}; try again"));
            }
        }
    }
    judge(&findings)
}

/// Returns the findings of a rehearsal that begins after this call. Earlier releases have none.
fn rehearse(address: &str) -> Result<Facts, String> {
    let text = |error: ClientError| error.to_string();
    let number = |facts: &Facts, name| facts.get(name).and_then(|text| text.parse::<u64>().ok());
    let until = Instant::now() + PATIENCE;

    let mut connection = Connection::open(address, TIMEOUT).map_err(text)?;
    let mut facts = connection.sections(&["restart"]).map_err(text)?;
    let request = number(&facts, "rehearsal_requested");
    while number(&facts, "rehearsal_done") < request {
        if Instant::now() >= until {
            return Err("reading its files or connecting to its peers takes too long".into());
        }
        thread::sleep(POLL);
        facts = connection.sections(&["restart"]).map_err(text)?;
    }
    Ok(facts)
}

fn judge(findings: &[(&str, Facts)]) -> Option<String> {
    let awaits = |facts: &Facts, peer: &str| {
        facts.get("restart_awaits").is_some_and(|peers| peers.split(',').any(|id| id == peer))
    };
    for (name, facts) in findings {
        if let Some(why) = facts.get("restart_obstacle") {
            return Some(format!("{name} reports: {why}"));
        }

        // If one of two servers finds the other, that one connects back.
        let is_mutual =
            |(peer, theirs): &&(&str, Facts)| awaits(facts, peer) && awaits(theirs, name);
        if let Some((peer, _)) = findings.iter().find(is_mutual) {
            return Some(format!(
                "{name} and {peer} would not find each other after a restart of both; unless one \
                 has just moved, restart {name} with the present address of {peer} in --peer, and \
                 without --join"
            ));
        }
    }
    None
}

#[test]
fn one_of_two_servers_must_find_the_other() {
    let judge = |awaited: [&str; 3]| {
        let facts = awaited.map(|peers| Facts::from([("restart_awaits".into(), peers.into())]));
        judge(&Vec::from_iter(["n1", "n2", "n3"].into_iter().zip(facts))).unwrap_or_default()
    };
    assert_eq!(judge(["n2,n3", "n3", ""]), "");
    assert!(judge(["n2,n3", "", "n1"]).starts_with("n1 and n3 would not find each other"));
}
