//! Meshes on loopback: delivery, refusals and failures.

use crate::common::*;
use quorate_core::{Founders, Index, LogId, LogPosition, Message, ServerSet, Stage};
use quorate_peers::certificates::Certificates;
use quorate_peers::handshake::Identity;
use quorate_peers::handshake::introduction;
use quorate_peers::mesh::network::{Handlers, Network};
use quorate_peers::mesh::{Mesh, StartError};
use quorate_peers::net::frame::{self, FrameError};
use quorate_peers::testing::{accept, connect};
use quorate_peers::{ClockBounds, ClockReading, Config};
use quorate_runtime::ClusterStatus;
use socket2::{Domain, Socket, Type};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};

#[test]
fn packets_arrive_in_order() {
    for count in [2, 3] {
        let servers = start_all(count);
        for term in 1..=1000 {
            for (from, to) in (1..=count).flat_map(|from| (1..=count).map(move |to| (from, to))) {
                let is_taken = servers[usize::from(from) - 1].send(vote(from, to, term));
                assert_eq!(is_taken, from != to, "{from} to {to}");
            }
        }
        for (receiver, to) in servers.iter().zip(1..) {
            for from in (1..=count).filter(|from| *from != to) {
                let expected: Vec<Packet> = (1..=1000).map(|term| vote(from, to, term)).collect();
                receiver.received.wait_until("all votes", |seen| {
                    seen.iter().filter(|packet| packet.from == server(from)).eq(&expected)
                });
            }
        }
        // A packet may arrive before its sender has counted it.
        servers[0].wait_for_status("counts", |status| status.sent == 1000 && status.writes > 0);
        let status = servers[0].status();
        assert_eq!((status.sent, status.dropped, status.lost), (1000, 0, 0), "{status:?}");
        assert!(status.writes <= 1000, "{status:?}");
    }
}

#[test]
fn restarted_peer_is_reconnected() {
    let mut servers = start_all(2);
    let (second, first) = (servers.pop().expect("two"), servers.pop().expect("two"));
    assert!(first.send(vote(1, 2, 1)));
    second.received.wait_for("the first vote", |packet| *packet == vote(1, 2, 1));
    second.wait_for_line("accepted n1");
    first.wait_for_line("accepted n2");

    let address = second.address;
    let config = second_config(&first);
    let first_address = first.address.to_string();
    drop(second.mesh);
    // Unread clock readings turn the close into a reset. Neither may take a timeout to notice.
    let end = first.wait_for_line("the connection from n2 ended");
    assert!(!end.contains("silent for"), "{end}");
    first.wait_for_line("lost the connection to n2");
    // No server listens, so packets are lost and counted.
    first.wait_for_line("cannot connect to n2 at 127.0.0.1");
    assert!(first.send(vote(1, 2, 2)));
    first.wait_for_status("the loss", |status| status.lost >= 1 && !status.is_connected);

    let listener = std::net::TcpListener::bind(address).expect("the port is free again");
    let again = Server::start(config, listener);
    first.wait_for_line("accepted n2, incarnation 0000000000000999");
    first.wait_for_status("the new connection", |status| status.is_connected);
    assert!(first.send(vote(1, 2, 3)));
    again.received.wait_for("the third vote", |packet| *packet == vote(1, 2, 3));
    assert_eq!(again.received.all(), [vote(1, 2, 3)]);
    assert_eq!(again.status().address, first_address);
}

/// Server 2 as it starts for the second time.
fn second_config(first: &Server) -> Config {
    let mut config = config(2, &[(1, &first.address.to_string())]);
    config.me.incarnation = 0x999;
    config
}

#[test]
fn other_cluster_is_refused_on_both_sides() {
    let (one, two) = (listen(), listen());
    let mut foreign = config(2, &[(1, &address_of(&one))]);
    foreign.me.cluster = "other".into();
    let first = Server::start(config(1, &[(2, &address_of(&two))]), one);
    let second = Server::start(foreign, two);
    // Each refuses the other's connection, and is told that its own was refused.
    for (server, theirs, ours) in
        [(&first, "\"other\"", "\"test\""), (&second, "\"test\"", "\"other\"")]
    {
        let here = server.wait_for_line("did not admit");
        assert!(
            here.contains(&format!("{theirs} there")) && here.contains(&format!("{ours} here"))
        );
        let there = server.wait_for_line("cannot connect");
        assert!(
            there.contains(&format!("{ours} there")) && there.contains(&format!("{theirs} here"))
        );
        assert!(there.contains("refused by the other side"), "{there}");
        assert!(!server.status().is_connected);
    }
}

#[test]
fn own_address_as_a_peer_is_refused() {
    let listener = listen();
    let own = address_of(&listener);
    let first = Server::start(config(1, &[(2, &own)]), listener);
    let line = first.wait_for_line("cannot connect to n2");
    assert!(line.contains("n1 is also the id of the server it talks to"), "{line}");
}

/// Connects to a server as the server `me`. The connection is open for packets.
fn connect_as(me: Identity, to: &Server, number: u8) -> TcpStream {
    let mut stream = TcpStream::connect(to.address).expect("it listens");
    connect(&mut stream, &me, server(number)).expect("they fit");
    stream
}

/// Returns a frame with this payload.
fn framed(payload: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let fill = |out: &mut Vec<u8>| {
        out.extend_from_slice(payload);
        Ok::<(), FrameError>(())
    };
    frame::append(&mut bytes, usize::MAX, fill).expect("no limit");
    bytes
}

/// Returns a frame with this packet.
fn framed_packet(packet: &Packet) -> Vec<u8> {
    let mut payload = vec![3];
    payload.extend(postcard::to_allocvec(packet).expect("it can be encoded"));
    framed(&payload)
}

/// Returns the refusals that the other side sends before it closes the connection. Its other frames
/// ask for the clock.
fn refusals_until_end(mut stream: TcpStream) -> String {
    stream.set_read_timeout(Some(Duration::from_secs(20))).expect("a timeout");
    let mut bytes = Vec::new();
    stream.read_to_end(&mut bytes).expect("it is closed");

    let mut input = frame::Decoder::new(bytes.len());
    input.feed(&bytes);
    let mut refusals = String::new();
    while let Some(payload) = input.next_frame().expect("intact frames") {
        refusals.extend(quorate_peers::handshake::reason(payload));
    }
    refusals
}

#[test]
fn invalid_frames_end_the_connection() {
    // No server listens at the address of the peer, so all connections come from this test.
    let first = Server::start(config(1, &[(2, "127.0.0.1:1")]), listen());
    let over = u32::try_from(8 * 1024 * 1024 + 1).expect("it fits").to_le_bytes();
    let mut damaged = framed_packet(&vote(2, 1, 1));
    *damaged.last_mut().expect("not empty") ^= 1;
    let cases = [
        ([&over[..], &[0; 4]].concat(), "8388609 bytes is over the limit of 8388608 bytes"),
        (damaged, "checksum"),
        (framed(b""), "unknown kind None"),
        (framed(b"\x63"), "unknown kind Some(99)"),
        (framed(b"\x03\xff\xff\xff"), "cannot be decoded"),
        (framed_packet(&vote(3, 1, 1)), "from n3 to n1 on the connection from n2 to n1"),
        (framed_packet(&vote(2, 3, 1)), "from n2 to n3 on the connection from n2 to n1"),
        (framed(b"\x02bye"), "the other side refused: bye"),
    ];
    for (number, (bytes, text)) in cases.into_iter().enumerate() {
        let mut stream = connect_as(identity(2), &first, 1);
        stream.write_all(&framed_packet(&vote(2, 1, 1000))).expect("it is open");
        stream.write_all(&bytes).expect("it is open");
        let there = refusals_until_end(stream);
        assert!(there.contains(text), "{there}");
        first.wait_for_line(text);
        // Earlier packets are delivered.
        first.received.wait_until("good packets", |seen| seen.len() == number + 1);
        assert!(first.received.all().iter().all(|packet| *packet == vote(2, 1, 1000)));
    }
}

#[test]
fn other_programs_get_an_explanation() {
    let first = Server::start(config(1, &[]), listen());
    let mut stream = TcpStream::connect(first.address).expect("it listens");
    stream.write_all(b"*1\r\n$4\r\nPING\r\n").expect("it is open");
    assert!(refusals_until_end(stream).contains("clients use the client port"));
    let line = first.wait_for_line("did not admit a connection from 127.0.0.1:");
    assert!(line.contains("this port is for the servers of a cluster"), "{line}");
}

/// Returns the members of the cluster after a change at index 9, with this greatest id.
fn cluster(servers: &[(u8, &str)], greatest: u8) -> Arc<ClusterStatus> {
    let at = |(number, address): &(u8, &str)| {
        let mut member = crate::common::member(*number);
        member.addresses.peers = (*address).into();
        member
    };
    let founders = Founders::new(servers.iter().map(at).collect()).expect("valid");
    let mut membership = founders.membership().expect("few servers");
    membership.greatest_id = Some(server(greatest));
    let leaving = ServerSet::EMPTY;
    Arc::new(ClusterStatus { membership, index: Index(9), is_committed: true, leaving })
}

#[test]
fn server_follows_the_changes_of_the_cluster() {
    let (one, two, three) = (listen(), listen(), listen());
    let addresses = [&one, &two, &three].map(address_of);
    let [first_address, second_address, third_address] = &addresses;
    let first = Server::start(config(1, &[(2, second_address)]), one);
    let second = Server::start(config(2, &[(1, first_address)]), two);
    first.wait_for_line("accepted n2");
    first.wait_for_line("connected to n2");
    // A server that this one does not know gets answers, because it may lead a newer cluster.
    let mut me = config(3, &[(1, first_address)]);
    me.me.member.addresses.peers = third_address.clone();
    let third = Server::start(me, three);
    third.wait_for_line("accepted n1");
    assert!(first.send(vote(1, 3, 1)));
    third.received.wait_for("a vote", |packet| *packet == vote(1, 3, 1));

    crate::common::follow(&first.mesh, &cluster(&[(1, first_address), (3, third_address)], 3));
    first.wait_for_line("lost the connection to n2: it is no server of the cluster");
    first.wait_for_line("the connection from n2 ended: n2 is not a member");
    second.wait_for_line("its id is retired, see the configuration at index 9 on n1");
    let status = first.mesh.status();
    assert_eq!(status.iter().map(|peer| peer.peer).collect::<Vec<_>>(), [server(3)]);
    assert!(first.send(vote(1, 3, 2)));
    third.received.wait_for("another vote", |packet| *packet == vote(1, 3, 2));
    let mut again = TcpStream::connect(first.address).expect("it listens");
    let error = connect(&mut again, &identity(2), server(1)).expect_err("removed").to_string();
    assert!(error.contains("id is retired, see the configuration at index 9"), "{error}");
}

#[test]
fn the_bounds_of_the_time_need_a_majority() {
    let listeners = [listen(), listen(), listen()];
    let addresses = listeners.each_ref().map(address_of);
    let all = [1, 2, 3].map(|number: u8| (number, &*addresses[usize::from(number) - 1]));
    let [one, _silent, three] = listeners;
    let first = Server::start(config(1, &all[1..]), one);
    crate::common::follow(&first.mesh, &cluster(&all, 3));
    let bounds = || first.mesh.clock_bounds(ClockReading::now());
    assert_eq!(bounds(), ClockBounds::UNKNOWN);
    let _third = Server::start(config(3, &all[..1]), three);
    first.wait_for_status("an answer", |_| bounds().width() < Duration::from_secs(1));
    let (before, bounds, after) = (ClockReading::now(), bounds(), ClockReading::now());
    assert!(before.unix_time() <= bounds.latest && bounds.earliest <= after.unix_time());
}

#[test]
fn server_introduces_itself() {
    let first = Server::start(config(1, &[]), listen());
    let address = first.address.to_string();
    let ask = |me: Identity| {
        introduction::ask(&address, &me, &Certificates::default(), Duration::from_secs(10))
    };
    let who = ask(identity(9)).expect("the same cluster");
    assert_eq!((who.id(), who.founders()), (server(1), identity(1).founders()));
    let foreign = Identity { cluster: "other".into(), ..identity(9) };
    let error = ask(foreign).expect_err("another cluster").to_string();
    assert!(error.contains("cluster \"other\" there, \"test\" here"), "{error}");
    assert!(ask(identity(1)).is_ok(), "a server may ask at its own address");
    let nobody = introduction::ask(
        "127.0.0.1:1",
        &identity(9),
        &Certificates::default(),
        Duration::from_secs(10),
    );
    assert!(nobody.expect_err("no server").to_string().contains("no server answers there"));
}

#[test]
fn second_process_with_the_same_id_is_detected() {
    let first = Server::start(config(1, &[(2, "127.0.0.1:1")]), listen());
    let (old, new) = (identity(2), Identity { incarnation: 0x777, ..identity(2) });
    let replaced = connect_as(old.clone(), &first, 1);
    first.wait_for_line("accepted n2, incarnation 0000000000000200");
    let mut stream = connect_as(new.clone(), &first, 1);
    // The newest connection counts, and the same incarnation may connect again.
    assert_eq!(refusals_until_end(replaced), "");
    first.wait_for_line("a newer connection replaced it");
    stream = {
        drop(stream);
        connect_as(new, &first, 1)
    };
    let mut late = TcpStream::connect(first.address).expect("it listens");
    let error = connect(&mut late, &old, server(1));
    let error = error.expect_err("it is replaced").to_string();
    assert!(error.contains("two processes run as n2"), "{error}");
    first.wait_for_line("did not admit");
    stream.write_all(&framed_packet(&vote(2, 1, 9))).expect("it is open");
    first.received.wait_for("a vote of the new one", |packet| *packet == vote(2, 1, 9));
}

#[test]
fn half_open_connections_keep_no_server_out() {
    let first = Server::start(config(1, &[(2, "127.0.0.1:1")]), listen());
    let connect = || TcpStream::connect(first.address).expect("it listens");
    let mut unauthenticated: Vec<TcpStream> = (0..64).map(|_| connect()).collect();
    let _server = connect_as(identity(2), &first, 1);
    first.wait_for_line("accepted n2");
    // The oldest one has made room. The others have not reached the time limit.
    first.wait_for_line("64 newer connections are in the middle of a handshake");
    assert_eq!(refusals_until_end(unauthenticated.remove(0)), "");
}

#[test]
fn large_packet_is_sent_in_parts() {
    let (one, two) = (listen(), listen());
    let small = |mut config: Config| {
        config.max_frame = 4096;
        config
    };
    let first = Server::start(small(config(1, &[(2, &address_of(&two))])), one);
    let second = Server::start(small(config(2, &[(1, "127.0.0.1:1")])), two);
    let commands: Vec<Vec<u8>> = (0..20_u8).map(|byte| vec![byte; 1000]).collect();
    assert!(first.send(append(1, 2, &commands)));
    // A single entry that is too large is dropped and reported.
    assert!(!first.send(append(1, 2, &[vec![0; 5000]])));
    assert!(first.send(vote(1, 2, 4)));
    second.received.wait_for("the end", |packet| *packet == vote(1, 2, 4));
    first.wait_for_line("dropped a message for n2: a frame of");

    let (mut next, mut taken) =
        (LogPosition { index: Index(7), term: quorate_core::Term(2) }, vec![]);
    let parts = second.received.all();
    assert!(parts.len() > 5);
    for part in &parts[..parts.len() - 1] {
        assert!(part.is_well_formed());
        let Message::AppendEntries { previous, entries, commit_index, .. } = &part.message else {
            panic!("not a part: {part:?}");
        };
        assert_eq!(*previous, next);
        let last = previous.index.plus(u64::try_from(entries.len()).expect("few"));
        assert_eq!(*commit_index, last, "all of it is committed");
        next = LogPosition { index: last, term: quorate_core::Term(3) };
        taken.extend(entries.iter().cloned());
    }
    let Message::AppendEntries { entries, .. } = append(1, 2, &commands).message else { return };
    assert_eq!(taken, entries);
}

/// A timeout that no test reaches.
const NEVER: Duration = Duration::from_secs(3600);

/// Runs an action that must not wait for a peer. If it blocks, the test fails instead of hanging.
fn must_return(what: &str, action: impl FnOnce() + Send + 'static) {
    let returned = Seen::new();
    let observer = Arc::clone(&returned);
    std::thread::spawn(move || {
        action();
        observer.push(());
    });
    returned.wait_for(what, |()| true);
}

/// Sends packets of 1 MB to a peer that reads nothing, and checks that a vote still reaches another
/// peer. Returns the sender, the connection of the blocked peer, and the other peer.
fn flood_blocked_peer(stall_timeout: Duration) -> (Arc<Server>, TcpStream, Server) {
    let [one, blocked, three] = [listen(), listen(), listen()];
    let mut settings = config(1, &[(2, &address_of(&blocked)), (3, &address_of(&three))]);
    settings.max_unsent = 3_000_000;
    settings.timings.stalled = stall_timeout;
    settings.timings.handshake = NEVER;
    let third = Server::start(config(3, &[(1, &address_of(&one))]), three);
    let first = Arc::new(Server::start(settings, one));
    let (mut stream, _) = blocked.accept().expect("server 1 dials");
    accept(&mut stream, &identity(2)).expect("a hello");
    first.wait_for_line("connected to n2");
    first.wait_for_line("connected to n3");

    for _ in 0..100 {
        let sender = Arc::clone(&first);
        must_return("the end of a send", move || {
            sender.send(append(1, 2, &[vec![0; 1_000_000]]));
        });
    }
    first.wait_for_status("drops", |status| status.dropped > 0);
    assert!(first.send(vote(1, 3, 1)));
    third.received.wait_for("a vote", |packet| *packet == vote(1, 3, 1));
    (first, stream, third)
}

/// Returns the median time of a send to each of two peers. The sends alternate, so the speed and
/// the load of the machine affect both alike.
fn median_send_times(sender: &Server, peers: [u8; 2]) -> [Duration; 2] {
    let mut times = [Vec::new(), Vec::new()];
    for _ in 0..301 {
        for (peer, times) in peers.into_iter().zip(&mut times) {
            let packet = append(1, peer, &[vec![0; 10_000]]);
            let begun = Instant::now();
            sender.send(packet);
            times.push(begun.elapsed());
        }
    }
    times.map(|mut times| {
        times.sort();
        times[times.len() / 2]
    })
}

#[test]
fn blocked_peer_delays_no_other() {
    // Without a timeout, a send that waited for the peer would never return.
    let (first, _stream, _third) = flood_blocked_peer(NEVER);
    let [blocked, reading] = median_send_times(&first, [2, 3]);
    assert!(blocked < 10 * reading, "a send waits for the peer: {blocked:?} against {reading:?}");

    let (first, _stream, _third) = flood_blocked_peer(Duration::from_millis(300));
    first.wait_for_line("lost the connection to n2: it read nothing for 300ms");
    first.wait_for_status("the packets on their way are lost", |status| status.lost > 0);
}

#[test]
fn silent_peer_is_disconnected_and_an_idle_one_is_not() {
    let (one, two) = (listen(), listen());
    let hasty = |mut config: Config| {
        config.timings.keepalive = Duration::from_millis(20);
        config.timings.silence = Duration::from_secs(2);
        config
    };
    let first = Server::start(hasty(config(1, &[(2, &address_of(&two)), (3, "127.0.0.1:1")])), one);
    let second = Server::start(hasty(config(2, &[(1, &first.address.to_string())])), two);
    first.wait_for_line("accepted n2");
    let silent = connect_as(identity(3), &first, 1);
    assert_eq!(refusals_until_end(silent), "");
    first.wait_for_line("the connection from n3 ended: silent for 2s");
    // For the same time, the idle peer has sent only keepalives.
    let has_ended =
        |event: &quorate_peers::mesh::network::Event| event.to_string().contains("from n2 ended");
    assert!(!first.events.all().iter().any(has_ended));
    drop(second);
}

#[test]
fn handshake_has_a_time_limit() {
    let mut config = config(1, &[]);
    config.timings.handshake = Duration::from_millis(100);
    let first = Server::start(config, listen());
    let mut slow = TcpStream::connect(first.address).expect("it listens");
    slow.write_all(b"quo").expect("it is open");
    refusals_until_end(slow);
    let line = first.wait_for_line("did not admit");
    assert!(line.contains("no handshake in time"), "{line}");
}

#[test]
fn dropping_the_mesh_releases_everything() {
    let (one, two) = (listen(), listen());
    let (token, address) = (Arc::new(()), one.local_addr().expect("it is bound"));
    let weak: Weak<()> = Arc::downgrade(&token);
    // One peer is up, one is down, and another program connects without a hello.
    let down = Socket::new(Domain::IPV4, Type::STREAM, None).expect("a socket");
    down.bind(&SocketAddr::new(address.ip(), 0).into()).expect("a free port");
    let down = std::net::TcpListener::from(down);
    let mut config = config(1, &[(2, &address_of(&two)), (3, &address_of(&down))]);
    // No timeout ends a connection for which the mesh might wait.
    config.timings.handshake = NEVER;
    config.timings.silence = NEVER;
    let events = Seen::new();
    let observer = Arc::clone(&events);
    let handlers = Handlers::<Packet> {
        on_packets: Box::new(move |_| drop(Arc::clone(&token))),
        on_event: Box::new(move |event| observer.push(event)),
        snapshots: None,
        state: None,
    };
    let mesh = Mesh::start(config, one, handlers).expect("the configuration is valid");
    let second = Server::start(crate::common::config(2, &[(1, &address.to_string())]), two);
    let unauthenticated = TcpStream::connect(address).expect("it listens");
    events.wait_for("a connection", |event| event.to_string().contains("connected to n2"));
    events.wait_for("a connection", |event| event.to_string().contains("accepted n2"));
    must_return("the end of the mesh", move || drop(mesh));
    // The threads shared the callbacks, which own the token.
    assert!(weak.upgrade().is_none());
    std::net::TcpListener::bind(address).expect("the port is free again");
    drop((second, unauthenticated));
}

#[test]
fn a_server_with_a_new_log_stays_out_and_hears_why() {
    let first = Server::start(config(1, &[(2, "127.0.0.1:1")]), listen());
    let mut replaced = identity(2);
    replaced.member.log = LogId(0xbad);
    let mut stream = TcpStream::connect(first.address).expect("it listens");
    let error = connect(&mut stream, &replaced, server(1)).expect_err("another log");
    assert!(error.to_string().contains("n2 has a new log"), "{error}");
    first.wait_for_line("n2 has a new log, and this cluster was bootstrapped with another one");

    // Before it has started, it gets an answer that names the initial members, and the connection
    // ends.
    replaced.stage = Stage::Gathering((1..=4).map(server).collect());
    let mut stream = TcpStream::connect(first.address).expect("it listens");
    let answer = connect(&mut stream, &replaced, server(1)).expect("an answer");
    let conflict = replaced.check_founding(&answer).expect_err("its log is new").to_string();
    assert!(conflict.contains("n2 has a new log and cannot take the place"), "{conflict}");
    assert_eq!(refusals_until_end(stream), "");
}

#[test]
fn contradictory_configuration_is_refused() {
    let with = |change: fn(&mut Config)| {
        let mut config = config(1, &[(2, "127.0.0.1:7000")]);
        change(&mut config);
        match Mesh::<Packet>::start(config, listen(), ignore()) {
            Err(StartError::Config(why)) => why,
            Err(StartError::System(error)) => panic!("{error}"),
            Ok(_) => panic!("it started"),
        }
    };
    type Case = (fn(&mut Config), &'static str);
    let cases: [Case; 6] = [
        (|config| config.peers.push((server(1), "h:1".into())), "server id n1 is given twice"),
        (|config| config.peers.push((server(2), "h:1".into())), "server id n2 is given twice"),
        (|config| config.peers[0].1 = "example.org".into(), "\"example.org\" of n2 has no port"),
        (|config| config.peers[0].1 = "h:0".into(), "has no port"),
        (|config| config.max_unsent = 0, "at least 1 byte"),
        (
            |config| config.timings.silence = config.timings.keepalive,
            "not longer than two intervals",
        ),
    ];
    for (change, text) in cases {
        let why = with(change);
        assert!(why.contains(text), "{why}");
    }
}
