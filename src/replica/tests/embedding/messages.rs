//! What a replica tells its operator.

use crate::application::{Counter, Data, Older};
use crate::{block_on, configs, find, id, open_all};
use quorate_replica::{Problem, Replica};
use quorate_support::wait_until;
use rcgen::{CertificateParams, CertifiedIssuer, ExtendedKeyUsagePurpose, KeyPair};
use std::fs::{self, File};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, SystemTime};

/// Whether the next line of a monitor fails.
static MUST_FAIL: AtomicBool = AtomicBool::new(false);

/// Panics like a subscriber whose output has failed.
fn fail_on_request() {
    let is_monitor = thread::current().name() == Some("monitor");
    assert!(!(is_monitor && MUST_FAIL.swap(false, Ordering::Relaxed)), "the output has failed");
}

#[test]
fn a_replica_logs_what_it_waits_for_and_reports_a_peer_with_other_types() {
    let mut configs = configs("messages", 2);
    configs.iter_mut().for_each(|config| config.timing.request_timeout = Duration::from_secs(2));
    let path = crate::folder("messages.log");
    fs::create_dir_all(crate::folder("")).expect("writable");
    let file = File::create(&path).expect("writable");
    let writer = move || {
        fail_on_request();
        file.try_clone().expect("a file descriptor")
    };
    tracing_subscriber::fmt().with_writer(writer).init();
    let logs = |words: &str| {
        wait_until(words, || fs::read_to_string(&path).is_ok_and(|text| text.contains(words)));
    };
    let (first, second) = (configs[0].clone(), configs[1].clone());
    let newer = thread::spawn(|| Replica::open(first, Counter::default()));
    logs(
        "replica{server=n1}: quorate_replica::log_messages::connections: bootstraps the cluster messages",
    );
    logs(&format!("cannot connect to n2 at {}", second.listen));
    let older = Replica::open(second, Older).expect("it opens");
    let newer = newer.join().expect("no panic").expect("it opens");
    logs("leads in term");
    // The log messages take no events from the application.
    assert!(older.client().wait_events().is_some_and(|(events, _)| !events.is_empty()));
    let is_reported =
        |problem: &Problem| matches!(problem, Problem::Undecodable { peer, .. } if *peer == id(1));
    wait_until("the problem is reported", || {
        assert!(block_on(newer.handle().write(Data::Text("new".into()))).is_err());
        older.client().problems().iter().any(is_reported)
    });
    logs("messages of n1 cannot be decoded");
    let hoarding = open_all::<Counter>(&crate::configs("history", 1)).remove(0);
    for _ in 0..25 {
        hoarding.write(Data::Text("x".repeat(4 << 20))).expect("it leads");
    }
    logs("`StateMachine::snapshot_rule`");
    assert_eq!(hoarding.client().status().snapshot.last.index.0, 0, "the default rule stays");
    drop(hoarding);
    an_early_election_is_logged(logs);
    certificates_that_will_fail_are_logged(logs);
    logging_resumes_with_its_output(&path);
    // A program that ends right after a failure still learns its cause.
    let failing = open_all::<Counter>(&crate::configs("fatal", 1)).remove(0);
    assert!(failing.write(Data::Fatal).is_err());
    drop(failing);
    let text = fs::read_to_string(&path).expect("readable");
    assert!(text.contains("has stopped by itself: it panicked: fatal"), "{text}");
    assert_eq!(text.matches("`StateMachine::snapshot_rule`").count(), 1);
}

#[test]
fn errors_name_the_settings_of_a_program() {
    let mut configs = configs("errors", 1);
    let error = |config: &quorate_replica::Config| {
        Replica::open(config.clone(), Older).map(drop).expect_err("it is refused").to_string()
    };
    configs[0].create = false;
    fs::create_dir_all(&configs[0].data).expect("writable");
    assert!(error(&configs[0]).contains("with `Config::create` or `Config::join`"));
    configs[0].create = true;
    open_all::<Counter>(&configs)[0].write(Data::Text("new".into())).expect("it leads");
    assert!(error(&configs[0]).contains("the file is intact, but another program"));
}

/// A part of the test above, because a process has only one subscriber.
fn an_early_election_is_logged(logs: impl Fn(&str)) {
    let mut configs = configs("early", 3);
    for config in &mut configs {
        // Even on a busy machine, the followers still rely on their leader when it stops.
        config.timing.election_min = Duration::from_millis(1500);
        config.timing.election_max = Duration::from_secs(2);
    }
    let mut replicas = open_all::<Counter>(&configs);
    for replica in &replicas {
        replica.write(Data::Text("before".into())).expect("it reaches the leader");
    }

    let leader = find(&replicas, true);
    replicas.remove(leader).shutdown().expect("it has run");
    logs(&format!("the leader n{} has closed its connection and refuses new ones", leader + 1));
    replicas[0].write(Data::Text("after".into())).expect("it reaches the next leader");
}

/// Another part of that test.
fn logging_resumes_with_its_output(path: &Path) {
    let stops =
        || fs::read_to_string(path).expect("readable").matches("log_messages: stops").count();
    let before = stops();
    MUST_FAIL.store(true, Ordering::Relaxed);
    let replica = open_all::<Counter>(&configs("failing_output", 1)).remove(0);
    wait_until("a line has failed", || !MUST_FAIL.load(Ordering::Relaxed));

    replica.shutdown().expect("a failed line stops no server");
    assert!(stops() > before);
}

/// Another part of that test.
fn certificates_that_will_fail_are_logged(logs: impl Fn(&str)) {
    let configs = configs("expiring", 2);
    let key = KeyPair::generate().expect("a key");
    let authority =
        CertifiedIssuer::self_signed(CertificateParams::default(), &key).expect("signed");
    let load = |server: usize, usages: Vec<ExtendedKeyUsagePurpose>| {
        let name = format!("{}.expiring.quorate.internal", configs[server].id);
        let mut own = CertificateParams::new([name, "quorate.internal".into()]).expect("names");
        own.not_after = (SystemTime::now() + Duration::from_secs(3_600)).into();
        own.extended_key_usages = usages;
        let own = own.signed_by(&key, &authority).expect("signed");

        let folder = crate::folder("expiring_certificates");
        fs::create_dir_all(&folder).expect("writable");
        fs::write(folder.join("ca.crt"), authority.pem()).expect("writable");
        fs::write(folder.join("tls.crt"), own.pem()).expect("writable");
        fs::write(folder.join("tls.key"), key.serialize_pem()).expect("writable");
        assert_eq!(configs[server].certificates.load(&folder, None), Ok(true));
    };

    load(0, Vec::new());
    load(1, Vec::new());
    let _replicas = open_all::<Counter>(&configs);
    logs("the certificate ends within 30 days");
    load(0, vec![ExtendedKeyUsagePurpose::ServerAuth]);
    logs("tls.crt does not allow clientAuth");
}
