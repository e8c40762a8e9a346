//! Membership changes in a running cluster, and the checks of log identities and versions.

use crate::common::{Journal, id, parts, wait_until};
use quorate_core::{Addresses, Founders, Index, LogId, Member, Membership, ServerId, Successor};
use quorate_runtime::memory::{Disk, Network};
use quorate_runtime::{
    ChangeError, ChangeProgress, ChangeResult, Client, Config, Error, MemberChange, Server,
    StartError, SystemClock, describe_removal,
};
use std::collections::BTreeMap;

/// Returns a server at an address of its own. On the in-memory network, its log id equals its
/// server id.
fn member(number: u8) -> Member {
    let addresses = Addresses { peers: format!("10.0.0.{number}:7379"), ..Addresses::default() };
    Member { id: id(number), log: LogId(number.into()), addresses }
}

fn founders(members: Vec<Member>) -> Membership {
    Founders::new(members).expect("different servers").membership().expect("few servers")
}

struct Cluster {
    network: Network<u64>,
    founders: Membership,
    disks: BTreeMap<u8, Disk<u64>>,
    servers: BTreeMap<u8, (Server<Journal>, Journal)>,
}

impl Cluster {
    fn new(founders: Membership) -> Cluster {
        let (network, disks, servers) = (Network::new(), BTreeMap::new(), BTreeMap::new());
        Cluster { network, founders, disks, servers }
    }

    /// Starts servers 1, 2, ... that bootstrap the cluster.
    fn start(count: u8) -> Cluster {
        let mut cluster = Cluster::new(founders((1..=count).map(member).collect()));
        (1..=count).for_each(|number| cluster.start_server(number, |config| config));
        cluster
    }

    fn start_server(&mut self, number: u8, settings: fn(Config) -> Config) {
        self.try_start(number, settings).expect("valid settings");
    }

    fn try_start(&mut self, number: u8, settings: fn(Config) -> Config) -> Result<(), StartError> {
        let config =
            settings(Config { version: 1, ..Config::new(id(number), self.founders.clone()) });
        let disk = self.disks.entry(number).or_default();
        let transport = self.network.transport(id(number)).with_version(config.version);
        let journal = Journal::default();
        let server = Server::start(config, parts(&journal, disk, transport, SystemClock::new()))?;
        self.servers.insert(number, (server, journal));
        Ok(())
    }

    fn client(&self, number: u8) -> &Client<Journal> {
        &self.servers[&number].0
    }

    /// Asks the leader, whoever it is.
    fn ask(&self, request: impl Fn(&Client<Journal>) -> ChangeResult) -> ChangeResult {
        let mut result = Err(ChangeError::Failed(Error::Busy));
        wait_until("a leader answers", || {
            self.servers.keys().any(|number| {
                result = request(self.client(*number));
                !matches!(result, Err(ChangeError::Failed(Error::NotLeader { .. })))
            })
        });
        result
    }

    /// Repeats a request until its change is complete. Returns the steps that have begun.
    fn complete(&self, change: &MemberChange) -> Vec<Index> {
        let mut steps = Vec::new();
        wait_until("the change is complete", || {
            match self.ask(|leader| leader.change(change.clone())).expect("it is possible") {
                ChangeProgress::Done(_) => true,
                ChangeProgress::Begun(index) => {
                    steps.push(index);
                    false
                }
                ChangeProgress::Waiting(_) => false,
            }
        });
        steps
    }

    /// Returns the voters, as a server knows them.
    fn voters(&self, number: u8) -> Vec<u32> {
        let cluster = self.client(number).status().cluster;
        cluster.membership.configuration.voters().iter().map(ServerId::get).collect()
    }

    fn write(&self, command: u64) {
        wait_until("a write succeeds", || {
            self.servers.keys().any(|number| self.client(*number).propose(command).is_ok())
        });
    }
}

#[test]
fn a_server_is_replaced_while_the_cluster_runs() {
    let mut cluster = Cluster::start(3);
    cluster.write(1);
    cluster.start_server(4, |config| config);
    let steps = cluster.complete(&MemberChange::Replace { old: id(3), new: member(4) });
    assert_eq!(steps.len(), 2, "a learner, and then a joint configuration: {steps:?}");
    cluster.write(2);
    wait_until("all servers know the voters", || {
        [1, 2, 3, 4].iter().all(|number| cluster.voters(*number) == [1, 2, 4])
    });
    wait_until("the new server has the log", || cluster.servers[&4].1.commands() == [1, 2]);
    wait_until("the old server knows that it was removed", || {
        describe_removal(&cluster.client(3).status())
            .is_some_and(|text| text.contains("was removed"))
    });
    // The new server is now needed for a majority.
    cluster.servers.remove(&3);
    cluster.servers.remove(&2);
    cluster.write(3);
    let again = cluster.ask(|leader| leader.change(MemberChange::Add(member(3))));
    let Err(ChangeError::Refused(reason)) = again else { panic!("{again:?}") };
    assert!(reason.contains("n3 cannot be added") && reason.contains("id 5"), "{reason}");
}

#[test]
fn the_removal_of_a_learner_spares_a_voter() {
    let mut cluster = Cluster::start(1);
    for number in [2, 3] {
        cluster.start_server(number, |config| config);
        cluster.complete(&MemberChange::Add(member(number)));
    }
    cluster.complete(&MemberChange::Promote(id(2)));
    let refused = cluster.ask(|leader| leader.remove_learner(id(2)));
    assert!(
        matches!(&refused, Err(ChangeError::Refused(why)) if why.contains("n2 has a vote")),
        "{refused:?}"
    );
    wait_until("the learner is removed", || {
        matches!(cluster.ask(|leader| leader.remove_learner(id(3))), Ok(ChangeProgress::Done(_)))
    });
    assert_eq!(cluster.voters(1), [1, 2]);
}

#[test]
fn impossible_changes_are_refused_with_a_remedy() {
    let cluster = Cluster::start(1);
    let at = |number, address: &str| {
        let addresses = Addresses { peers: address.into(), ..Addresses::default() };
        Member { addresses, ..member(number) }
    };
    let other_log = Member { log: LogId(99), ..member(1) };
    let cases = [
        (MemberChange::Remove(id(1)), "n1 is the last server with a vote; add and promote"),
        (MemberChange::Remove(id(7)), "n7 is not a server of the cluster; the servers are n1"),
        (MemberChange::Promote(id(7)), "n7 is not a server of the cluster"),
        (MemberChange::Move(id(7), Addresses::default()), "n7 is not a server of the cluster"),
        (MemberChange::Add(other_log), "n1 is a server with another log; start the new server"),
        (MemberChange::Add(at(1, "10.0.0.9:1")), "n1 is a server at 10.0.0.1:7379; to change"),
        (MemberChange::Add(at(2, "10.0.0.1:7379")), "10.0.0.1:7379 is the address of n1"),
        (MemberChange::Replace { old: id(1), new: member(1) }, "n1 cannot replace itself"),
        (MemberChange::Replace { old: id(7), new: member(8) }, "n7 is not a server"),
    ];
    for (change, expected) in cases {
        match cluster.ask(|leader| leader.change(change.clone())) {
            Err(ChangeError::Refused(reason)) => assert!(reason.contains(expected), "{reason}"),
            other => panic!("{change:?}: {other:?}"),
        }
    }
    let done = cluster.ask(|leader| leader.change(MemberChange::Add(member(1))));
    assert_eq!(done, Ok(ChangeProgress::Done(Index::ZERO)));
    let alone = cluster.ask(|leader| leader.transfer(Successor::Any));
    assert!(matches!(alone, Err(ChangeError::Refused(_))), "{alone:?}");
}

#[test]
fn remedies_of_refused_changes_work() {
    let mut cluster = Cluster::start(1);
    let refusal = |cluster: &Cluster, change: &MemberChange| {
        cluster.ask(|leader| leader.change(change.clone())).expect_err("refused").to_string()
    };
    let (first, last) = (MemberChange::Remove(id(1)), ServerId::new(u32::MAX).expect("an id"));
    assert!(refusal(&cluster, &first).ends_with("add and promote another one first"));
    cluster.complete(&MemberChange::Add(member(2)));
    let replace = MemberChange::Replace { old: id(2), new: member(3) };
    assert!(refusal(&cluster, &replace).ends_with("remove it instead"));
    cluster.complete(&MemberChange::Remove(id(2)));
    assert!(refusal(&cluster, &MemberChange::Add(member(2))).ends_with("id 3 or a greater one"));
    cluster.start_server(3, |config| config);
    cluster.complete(&MemberChange::Add(member(3)));
    cluster.complete(&MemberChange::Promote(id(3)));
    cluster.complete(&first);
    cluster.write(1);
    // There is no greater id that a message could name.
    cluster.complete(&MemberChange::Add(Member { id: last, ..member(4) }));
    assert!(refusal(&cluster, &MemberChange::Add(member(5))).ends_with("as a new cluster"));
}

#[test]
fn a_server_that_does_not_run_gets_no_vote() {
    let cluster = Cluster::start(1);
    let add = || cluster.ask(|leader| leader.change(MemberChange::Add(member(2))));
    wait_until("the server is added", || matches!(add(), Ok(ChangeProgress::Done(_))));
    wait_until("the leader misses the server", || {
        let promoted = cluster.ask(|leader| leader.change(MemberChange::Promote(id(2))));
        let expected = "n2 is 2 entries behind".into();
        promoted == Ok(ChangeProgress::Waiting(expected))
    });
    cluster.write(1);
    assert!(!cluster.complete(&MemberChange::Remove(id(2))).is_empty());
}

#[test]
fn the_leader_hands_over() {
    let cluster = Cluster::start(3);
    cluster.write(1);
    for successor in [1, 2, 3].map(id) {
        wait_until("the successor leads", || {
            let asked = cluster.ask(|leader| leader.transfer(Successor::Server(successor)));
            matches!(asked, Ok(ChangeProgress::Done(_)))
        });
    }
}

#[test]
fn votes_from_another_log_do_not_count() {
    let replaced = Member { log: LogId(99), ..member(3) };
    let mut cluster = Cluster::new(founders(vec![member(1), member(2), replaced]));
    [1, 3].into_iter().for_each(|number| cluster.start_server(number, |config| config));
    wait_until("the first server refuses messages of the third", || {
        cluster.client(1).status().messages_refused > 3
    });
    assert_eq!(cluster.client(1).status().leader, None);
    cluster.start_server(2, |config| config);
    cluster.write(1);
}

#[test]
fn the_version_rises_when_all_servers_know_it() {
    let newer = |config| Config { version: 2, ..config };
    let newest = |config| Config { version: 3, ..config };
    let version = |cluster: &Cluster, number| {
        let cluster = cluster.client(number).status().cluster;
        (cluster.membership.version, cluster.is_committed)
    };
    let mut cluster = Cluster::new(founders([1, 2, 3].map(member).to_vec()));
    cluster.start_server(1, newest);
    cluster.start_server(2, newest);
    cluster.start_server(3, |config| config);
    cluster.write(1);
    assert_eq!(version(&cluster, 1), (1, true));
    cluster.servers.remove(&3);
    cluster.start_server(3, newer);
    wait_until("all servers have the new version", || {
        [1, 2, 3].iter().all(|number| version(&cluster, *number) == (2, true))
    });
    cluster.servers.remove(&3);
    let refused = cluster.try_start(3, |config| config).expect_err("the release is too old");
    assert!(refused.to_string().contains("the cluster has version 2"), "{refused}");
    cluster.start_server(3, newest);
    wait_until("all servers have the newest version", || {
        [1, 2, 3].iter().all(|number| version(&cluster, *number) == (3, true))
    });
}

#[test]
fn the_version_can_be_held() {
    let held = |config| Config { version: 2, hold_version: true, ..config };
    let mut cluster = Cluster::new(founders([1].map(member).to_vec()));
    cluster.start_server(1, held);
    cluster.write(1);
    // Several heartbeats pass.
    std::thread::sleep(std::time::Duration::from_millis(300));
    assert_eq!(cluster.client(1).status().cluster.membership.version, 1);
    cluster.servers.clear();
    cluster.start_server(1, |config| Config { version: 2, ..config });
    wait_until("the version rises", || cluster.client(1).status().cluster.membership.version == 2);
}

#[test]
fn a_voter_replaces_another_only_if_the_tolerance_stays() {
    let replace = |old| MemberChange::Replace { old: id(old), new: member(1) };
    let cluster = Cluster::start(4);
    cluster.complete(&replace(4));
    let refusal = cluster.ask(|leader| leader.change(replace(3))).expect_err("two would remain");
    assert!(refusal.to_string().starts_with("n1 already has a vote"), "{refusal}");
}

#[test]
fn a_learner_of_an_older_version_gets_no_vote_until_it_is_upgraded() {
    let newer = |config| Config { version: 2, ..config };
    let mut cluster = Cluster::new(founders(vec![member(1)]));
    cluster.start_server(1, newer);
    wait_until("the version rises", || cluster.client(1).status().cluster.membership.version == 2);
    let (add, promote) = (MemberChange::Add(member(2)), MemberChange::Promote(id(2)));
    cluster.complete(&add);
    cluster.start_server(2, |config| config);
    for change in [&promote, &add, &MemberChange::Replace { old: id(1), new: member(2) }] {
        wait_until("the leader refuses", || {
            let result = cluster.client(1).change(change.clone());
            result.is_err_and(|why| why.to_string().starts_with("n2 knows only cluster version 1"))
        });
    }
    assert_eq!(cluster.voters(1), [1]);
    cluster.servers.remove(&2);
    cluster.start_server(2, newer);
    wait_until("the leader knows of the upgrade", || cluster.client(1).change(add.clone()).is_ok());
    cluster.complete(&promote);
}
