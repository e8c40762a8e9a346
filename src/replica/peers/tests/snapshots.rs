//! A server fetches another server's snapshot.

use crate::common::{Packet, address_of, config, ignore, listen, server};
use quorate_core::{Index, LogPosition, Snapshot, Term};
use quorate_peers::certificates::Certificates;
use quorate_peers::mesh::Mesh;
use quorate_peers::mesh::network::{Handlers, Network, WriteState};
use quorate_peers::mesh::snapshots::fetch_state;
use quorate_runtime::memory::Disk;
use quorate_runtime::{Part, SnapshotData, SnapshotStore, Storage, WriteData};
use std::io::{self, Cursor, Read};
use std::sync::Arc;

fn snapshot(index: u64) -> Snapshot {
    let last = LogPosition { term: Term(1), index: Index(index) };
    Snapshot { last, membership: None }
}

/// A store in which every second snapshot is interrupted after its first megabyte.
struct Damaged(Arc<dyn SnapshotStore>);

impl SnapshotStore for Damaged {
    fn save(&self, snapshot: &Snapshot, offset: u64, write: &mut WriteData<'_>) -> io::Result<()> {
        self.0.save(snapshot, offset, write)
    }

    fn part(&self, last: LogPosition) -> io::Result<Part> {
        self.0.part(last)
    }

    fn open(&self, last: LogPosition, known: Part) -> io::Result<SnapshotData> {
        let data = self.0.open(last, known)?;
        Ok(if last.index.0.is_multiple_of(2) { data.cut_off(1_000_000) } else { data })
    }

    fn retain(&self, kept: &[LogPosition]) -> io::Result<()> {
        self.0.retain(kept)
    }
}

#[test]
fn rest_of_a_snapshot_arrives() {
    let new_store = || Disk::<u64>::new().storage().snapshots().expect("a disk in memory has some");
    let (store, mine) = (new_store(), new_store());
    let data: Vec<u8> = (0..2_000_000_u32).map(|number| (number / 7) as u8).collect();
    for (index, data) in [(1, &data[..]), (2, &data), (3, &[])] {
        let write = &mut |out: &mut dyn io::Write| io::copy(&mut Cursor::new(data), out).map(drop);
        store.save(&snapshot(index), 0, write).expect("memory has room");
    }
    let listeners = [(); 2].map(|()| listen());
    let [first, second] = [0, 1].map(|place| address_of(&listeners[place]));
    let [one, two] = listeners;
    let sender = Handlers::<Packet> { snapshots: Some(Arc::new(Damaged(store))), ..ignore() };
    let _sender = Mesh::start(config(1, &[(2, &second)]), one, sender).expect("it starts");
    let receiver = Mesh::start(config(2, &[(1, &first)]), two, ignore()).expect("it starts");

    let fetch = |index, known| {
        let mut fetched = Vec::new();
        let mut source = receiver.snapshots().fetch(server(1), &snapshot(index), known)?;
        source.data.read_to_end(&mut fetched).map(|_| (source.offset, source.length, fetched))
    };
    let whole = (0, Some(data.len() as u64), data.clone());
    assert!(fetch(1, Part::default()).expect("it is whole") == whole);
    assert_eq!(fetch(3, Part::default()).expect("it is empty"), (0, Some(0), Vec::new()));
    for missing in [2, 4] {
        let error = fetch(missing, Part::default()).expect_err("damaged or missing");
        assert!(error.to_string().contains("has ended the transfer"), "{error}");
    }

    // This server has the beginning of the first snapshot.
    let broken = &mut |out: &mut dyn io::Write| {
        out.write_all(&data[..1_200_000])?;
        Err(io::ErrorKind::ConnectionAborted.into())
    };
    mine.save(&snapshot(1), 0, broken).expect_err("the rest is missing");
    let part = mine.part(snapshot(1).last).expect("memory");
    assert_eq!(part.length, 1_200_000);
    let (offset, length, rest) = fetch(1, part).expect("the rest");
    assert!((offset, length) == (part.length, whole.1) && rest == data[1_200_000..]);
    // Different data of the same length is of no use.
    let other = Part { checksum: part.checksum ^ 1, ..part };
    assert!(fetch(1, other).expect("everything") == whole);
}

#[test]
fn program_that_is_no_server_fetches_the_latest_state() {
    let data: Vec<u8> = (0..1_000_000_u32).map(|number| (number / 7) as u8).collect();
    let fetch = |state| {
        let listener = listen();
        let address = address_of(&listener);
        let handlers = Handlers::<Packet> { state, ..ignore() };
        let _sender = Mesh::start(config(1, &[]), listener, handlers).expect("it starts");
        let mut fetched = Vec::new();
        fetch_state(&address, &Certificates::default())?.read_to_end(&mut fetched).map(|_| fetched)
    };
    let whole = data.clone();
    let leader = move |out: &mut dyn io::Write| out.write_all(&whole);
    assert!(fetch(Some(Arc::new(leader))).expect("it leads") == data);
    let follower = |out: &mut dyn io::Write| {
        out.write_all(b"a part")?;
        Err(io::ErrorKind::NotConnected.into())
    };
    for wrong in [Some(Arc::new(follower) as Arc<WriteState>), None] {
        let error = fetch(wrong).expect_err("it does not lead");
        assert!(error.to_string().contains("has ended the transfer"), "{error}");
    }
}
