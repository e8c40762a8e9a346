//! A handle whose leader runs a release without calls.

use crate::application::Counter;
use crate::{block_on, configs, id};
use quorate_core::Addresses;
use quorate_peers::forwarding::{PeerLinks, Sessions};
use quorate_peers::mesh::MeshThread;
use quorate_replica::membership::{self, Settings};
use quorate_replica::{Config, HandleError, LinkedServer, Operation, Parts, Replica, connect};
use quorate_runtime::{SystemClock, versions};
use quorate_wal::{Owner, RealFiles, Wal};
use std::net::TcpListener;
use std::thread;
use std::time::Duration;

/// Starts a server that announces the last version before calls.
fn open_older(config: &Config) -> LinkedServer<Counter> {
    let Config { cluster, id, data, listen, peers, log, .. } = config;
    let owner = Owner { cluster: cluster.clone(), server: *id };
    Wal::<()>::init(RealFiles, data, &owner, quorate_replica::random_log_id(), *log).expect("new");
    let (mut wal, recovered) = Wal::open(RealFiles, data, &owner, *log).expect("intact");
    let addresses = Addresses { peers: listen.clone(), ..Addresses::default() };
    let settings = Settings { cluster, id: *id, addresses, peers, incarnation: 1 };
    let mut me = settings.identity(&recovered).expect("consistent");
    me.version = versions::CALLS - 1;
    let (network, listener) =
        (quorate_peers::Config::new(me, peers.clone()), TcpListener::bind(listen));
    let mut mesh = MeshThread::announcing(network, false, listener.expect("free")).expect("valid");
    membership::found(&mut wal, &mut mesh, |_| {}, || false).expect("the other one runs");
    let founders = mesh.me().first_membership().expect("valid");
    let parts = Parts {
        machine: Counter::default(),
        storage: wal,
        recovered: recovered.into(),
        links: PeerLinks::new(*id, 1, connect::<Sessions<Counter>>(mesh), |_| {}),
        clock: SystemClock::new(),
        recorder: None,
    };
    let mut runtime = quorate_runtime::Config::new(*id, founders);
    runtime.version = versions::CALLS - 1;
    LinkedServer::start(runtime, parts, None).expect("it starts")
}

#[test]
fn a_change_is_refused_with_a_remedy() {
    let mut configs = configs("older-leader", 2);
    let mut newer = configs.pop().expect("two");
    // This server never becomes a candidate.
    newer.timing.election_min = Duration::from_secs(50);
    newer.timing.election_max = Duration::from_secs(55);
    let newer = thread::spawn(|| Replica::open(newer, Counter::default()));
    let _older = open_older(&configs[0]);
    let newer = newer.join().expect("no panic").expect("it opens");
    let why = "n1 leads, and runs an older release; make the change there, or upgrade it";
    let result = block_on(newer.handle().change(Operation::Remove(id(2))));
    assert_eq!(result, Err(HandleError::Refused(why.into())));
}
