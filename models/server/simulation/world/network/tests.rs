use super::{Direction, Network, SimulatedStream};
use std::io::{ErrorKind, Read, Write};

/// Connects two hosts. Returns the sending side, the receiving side and the direction between them.
fn connected(network: &Network) -> (SimulatedStream, SimulatedStream, Direction) {
    let [ours, theirs] = network.connect([0, 1]);
    let direction = network.wires().directions().next().expect("a connection");
    (ours, theirs, direction)
}

fn read(stream: &mut SimulatedStream) -> Result<Vec<u8>, ErrorKind> {
    let mut buffer = [0; 100];
    let count = stream.read(&mut buffer).map_err(|error| error.kind())?;
    Ok(buffer[..count].to_vec())
}

#[test]
fn bytes_arrive_in_order_and_before_the_end() {
    let network = Network::new(2, 100);
    let (mut ours, mut theirs, direction) = connected(&network);
    ours.write_all(b"one two").expect("room");
    assert_eq!(read(&mut theirs), Err(ErrorKind::WouldBlock));
    network.wires().arrive(direction, 3, false);
    assert_eq!(read(&mut theirs), Ok(b"one".to_vec()));
    drop(ours);
    let written = network.wires().written(direction);
    assert_eq!(written, Some((7, true)));
    // A repeated packet changes nothing.
    network.wires().arrive(direction, 2, false);
    network.wires().arrive(direction, 7, true);
    assert_eq!(read(&mut theirs), Ok(b" two".to_vec()));
    assert_eq!(read(&mut theirs), Ok(Vec::new()));
}

#[test]
fn full_connection_takes_no_more_until_the_other_side_reads() {
    let network = Network::new(2, 4);
    let (mut ours, mut theirs, direction) = connected(&network);
    assert_eq!(ours.write(b"123456").ok(), Some(4));
    assert_eq!(ours.write(b"56").map_err(|error| error.kind()), Err(ErrorKind::WouldBlock));
    network.wires().arrive(direction, 4, false);
    assert_eq!(read(&mut theirs), Ok(b"1234".to_vec()));
    assert_eq!(ours.write(b"56").ok(), Some(2));
}

#[test]
fn broken_connection_loses_only_what_has_not_arrived() {
    let network = Network::new(2, 100);
    let (mut ours, mut theirs, direction) = connected(&network);
    ours.write_all(b"arrived lost").expect("room");
    network.wires().arrive(direction, 7, false);
    let back = Direction { from: 1, ..direction };
    network.wires().fail(back, ErrorKind::ConnectionReset);
    network.wires().arrive(direction, 12, false);
    assert_eq!(read(&mut theirs), Ok(b"arrived".to_vec()));
    assert_eq!(read(&mut theirs), Err(ErrorKind::ConnectionReset));
}

#[test]
fn events_of_an_earlier_connection_do_not_reach_the_next_one() {
    let network = Network::new(2, 100);
    let (ours, theirs, old) = connected(&network);
    drop((ours, theirs));
    let (mut ours, mut theirs, new) = connected(&network);
    assert_eq!((old.connection, old.generation + 1), (new.connection, new.generation));
    ours.write_all(b"new").expect("room");
    network.wires().arrive(old, 3, true);
    network.wires().fail(old, ErrorKind::TimedOut);
    assert_eq!(read(&mut theirs), Err(ErrorKind::WouldBlock));
    assert_eq!(network.wires().written(old), None);
}
