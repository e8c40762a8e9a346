//! The asynchronous handle: requests, waits, membership changes, backups and the end of a server.

use crate::application::{Counter, Data, Older, SUM};
use crate::{block_on, configs, find, folder, id, open_all, open_with};
use quorate_replica::{Config, Handle, HandleError, Operation, Replica, Successor};
use quorate_support::wait_for;
use std::net::TcpListener;
use std::pin::pin;
use std::task::{Context, Waker};
use std::{fs, thread};
use tokio::task::JoinHandle;

fn handles(configs: &[Config]) -> Vec<Handle<Counter>> {
    open_all(configs).iter().map(Replica::handle).collect()
}

#[test]
fn no_write_fails_while_the_leader_hands_over_and_stops() {
    let configs = configs("failover", 3);
    let replicas = open_all::<Counter>(&configs);
    let first = find(&replicas, true);
    let write = |handle: Handle<Counter>| async move {
        let mut sums = Vec::new();
        for _ in 0..20 {
            sums.push(handle.write(Data::Number(1)).await.expect("a majority runs"));
        }
        sums
    };
    let mut sums = block_on(async {
        let others = (0..50).map(|task| replicas[(first + 1 + task % 2) % 3].handle());
        let tasks = Vec::from_iter(others.map(|handle| tokio::spawn(write(handle))));
        let leader = replicas[first].handle();
        while leader.status().last_applied.0 <= 200 && !tasks.iter().any(JoinHandle::is_finished) {
            leader.read(SUM).await.expect("it runs");
        }
        leader.stop().await.expect("it has not failed");
        assert!(matches!(leader.write(SUM).await, Err(HandleError::Stopped(_))));
        let mut sums = Vec::new();
        for task in tasks {
            sums.extend(task.await.expect("no panic"));
        }
        sums
    });
    sums.sort_by_key(|sum| if let Data::Number(sum) = sum { *sum } else { 0 });
    assert!(sums.into_iter().eq((1..=1000).map(Data::Number)));
    // The stop has freed the directory and the port, although the replica still exists.
    let again = Replica::open(configs[first].clone(), Counter::default()).expect("they are free");
    assert_eq!(again.read(SUM), Ok(Data::Number(1000)));
}

#[test]
fn a_write_takes_effect_once_if_the_leader_dies_between_its_commit_and_its_reply() {
    let configs = configs("crash", 3);
    let replicas = open_with(&configs, Counter::at);
    let leader = find(&replicas, true);
    let follower = replicas[(leader + 1) % 3].handle();
    let reply = block_on(follower.write(Data::PanicAt(configs[leader].id)));
    assert_eq!(reply, Ok(Data::Number(1)));
    assert_eq!(block_on(follower.read(SUM)), Ok(Data::Number(1)));
    let stopped = block_on(replicas[leader].handle().wait(|_| false));
    let Err(HandleError::Stopped(why)) = stopped else { panic!("{stopped:?}") };
    assert!(why.starts_with("it panicked: asked to"), "{why}");
}

#[test]
fn dropped_futures_and_replicas_harm_nothing() {
    let configs = configs("dropped", 1);
    let (handle, mut context) = (handles(&configs).remove(0), Context::from_waker(Waker::noop()));
    for _ in 0..100 {
        let _ = pin!(handle.write(Data::Number(1))).poll(&mut context);
        let _ = pin!(handle.read(SUM)).poll(&mut context);
        assert!(pin!(handle.wait(|_| false)).poll(&mut context).is_pending());
    }
    wait_for(|| match block_on(handle.read(SUM)) {
        Ok(Data::Number(100)) => Ok(()),
        other => Err(format!("{other:?}")),
    });
    drop(handle);
    wait_for(|| {
        Replica::open(configs[0].clone(), Counter::default()).map_err(|error| error.to_string())
    });
}

#[test]
fn any_server_changes_the_membership() {
    let mut configs = configs("changes", 4);
    let mut new = configs.pop().expect("four");
    configs.iter_mut().for_each(|config| drop(config.peers.pop()));
    (new.create, new.peers, new.join) = (false, Vec::new(), Some(configs[0].listen.clone()));
    let replicas = open_all::<Counter>(&configs);
    let follower = replicas[find(&replicas, false)].handle();
    let (me, fourth) = (follower.status().id, handles(std::slice::from_ref(&new)).remove(0));
    block_on(async {
        let refused = follower.change(Operation::Promote(id(9))).await;
        assert!(matches!(refused, Err(HandleError::Refused(_))), "{refused:?}");
        follower.change(Operation::Add(id(4), new.listen.clone())).await.expect("it runs");
        let index = follower.change(Operation::Promote(id(4))).await.expect("it catches up");
        let status = fourth.wait(|status| status.last_applied >= index).await.expect("it runs");
        assert!(status.cluster.membership.configuration.has_voter(id(4)));
        let term = status.term;
        fourth.change(Operation::Transfer(Successor::Any)).await.expect("three could lead");
        assert!(fourth.status().term > term);
        follower.change(Operation::Remove(me)).await.expect("it removes itself");
        assert!(matches!(
            follower.change(Operation::Remove(id(4))).await,
            Err(HandleError::Stopped(_))
        ));
        assert_eq!(fourth.write(Data::Number(3)).await, Ok(Data::Number(3)));
    });
}

#[test]
fn a_change_waits_for_a_server_that_starts_but_refuses_another_one() {
    let first = configs("starting", 1);
    let mut new = configs("starting_new", 2).remove(1);
    new.cluster.clone_from(&first[0].cluster);
    new.create = false;
    new.peers.clear();
    new.join = Some(first[0].listen.clone());
    let leader = open_all::<Counter>(&first).remove(0);
    leader.catch_up().expect("it leads");
    let handle = leader.handle();

    // The new server has not answered the first attempt, and starts only after it.
    let silent = TcpListener::bind(&new.listen).expect("a free port");
    let add = Operation::Add(id(2), new.listen.clone());
    let adding = thread::spawn({
        let handle = handle.clone();
        move || block_on(handle.change(add))
    });
    drop(silent.accept().expect("the leader asks"));
    drop(silent);
    let _second = Replica::open(new.clone(), Counter::default()).expect("it joins");
    adding.join().expect("no panic").expect("it has waited");

    for address in [new.listen, "no port".into()] {
        let refused = block_on(handle.change(Operation::Add(id(3), address)));
        assert!(matches!(refused, Err(HandleError::Refused(_))), "{refused:?}");
    }
}

#[test]
fn a_backup_of_any_server_begins_a_new_cluster() {
    let (servers, file) = (handles(&configs("backup", 3)), folder("backup").join("file"));
    let link = folder("backup").join("link");
    std::os::unix::fs::symlink(&file, &link).expect("linked");
    for (round, server) in (1..).zip(&servers) {
        block_on(servers[0].write(Data::Number(1))).expect("a leader");
        block_on(server.backup(&link)).expect("a leader");
        let restored = configs("restored", if round == 3 { 3 } else { 1 });
        restored
            .iter()
            .for_each(|config| Replica::<Counter>::restore(config, &file).expect("intact"));
        assert_eq!(open_all::<Counter>(&restored)[0].write(SUM), Ok(Data::Number(round)));
        let error = Replica::<Counter>::restore(&restored[0], &file).expect_err("it has a log");
        assert!(error.to_string().contains("already contains a log"), "{error}");
    }
    assert!(matches!(block_on(servers[0].backup(folder("backup"))), Err(HandleError::Refused(_))));
    let config = configs("restored", 1).remove(0);
    let error = Replica::<Older>::restore(&config, &file).expect_err("it has no snapshots");
    assert!(error.to_string().contains("this state machine cannot read it"), "{error}");
    let bytes = fs::read(&file).expect("a file");
    fs::write(&file, &bytes[..bytes.len() - 1]).expect("writable");
    assert!(Replica::<Counter>::restore(&config, &file).is_err() && !config.data.exists());
    let result = block_on(open_all::<Older>(&[config])[0].handle().backup(&file));
    assert!(matches!(result, Err(HandleError::Refused(why)) if why.contains("no snapshots")));
}

#[test]
fn a_backup_that_is_cancelled_while_it_waits_does_not_run() {
    let replica = open_all::<Counter>(&configs("cancelled_backup", 1)).remove(0);
    let handle = replica.handle();
    let [pipe, file] = ["pipe", "file"].map(|name| folder("cancelled_backup").join(name));
    assert!(std::process::Command::new("mkfifo").arg(&pipe).status().expect("mkfifo").success());

    // The first backup commits its entry, and then waits for the reader of its pipe.
    replica.write(Data::Number(1)).expect("it leads");
    let before = handle.status().last_index;
    let first = crate::begin(handle.backup(&pipe));
    block_on(handle.wait(|status| status.last_index > before)).expect("it runs");
    drop(crate::begin(handle.backup(&file)));
    fs::read(&pipe).expect("a backup");
    block_on(first).expect("it is saved");

    // The server stops when the thread of the cancelled backup has dropped its handle.
    let client = replica.client().clone();
    drop((handle, replica));
    client.wait_stopped();
    assert!(!file.exists());
}
