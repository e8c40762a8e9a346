//! The first program of the guide to embedding, verbatim. The submodules test the recipes of that
//! page.

#![allow(dead_code, reason = "no test calls `main`, because its ports are fixed")]

mod certificates;
mod fencing;
mod late_restart;
mod leader_task;
mod program;
mod version_2;

use quorate_replica::{Config, Frozen, Index, Replica, ServerId, SnapshotRule, StateMachine};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::collections::BTreeMap;
use std::error::Error;
use std::io::{self, Read, Write};
use std::process::ExitCode;
use std::time::Duration;

#[derive(Clone, Serialize, Deserialize)]
enum Command {
    SetPrice { article: String, cents: u64 },
}

#[derive(Default)]
struct Prices(BTreeMap<String, u64>);

impl StateMachine for Prices {
    type Command = Command;
    type Query = String;
    type Reply = Option<u64>;

    fn apply(&mut self, _index: Index, command: &Command) -> Option<u64> {
        match command {
            Command::SetPrice { article, cents } => self.0.insert(article.clone(), *cents),
        }
    }

    fn query(&self, article: &String) -> Option<u64> {
        self.0.get(article).copied()
    }

    fn snapshot_rule() -> SnapshotRule {
        SnapshotRule::BoundedMemory
    }

    fn verifies_snapshots() -> bool {
        true
    }

    fn freeze(&self) -> Option<Frozen> {
        let prices = self.0.clone();
        Some(Box::new(move |out| encode(1, &prices, out)))
    }

    fn read(data: &mut dyn Read) -> io::Result<Prices> {
        let mut bytes = Vec::new();
        data.read_to_end(&mut bytes)?;
        match bytes.strip_prefix(&MARKER) {
            Some([1, state @ ..]) => decode(state).map(Prices),
            Some(_) => Err(io::Error::other("unknown snapshot version; run a newer program")),
            // Only a program that once saved snapshots without a version needs to accept them.
            None => decode(&bytes).map(Prices),
        }
    }
}

/// Precedes the version of a snapshot. To postcard, these bytes are an invalid length or integer.
const MARKER: [u8; 20] = [0xff; 20];

fn encode(version: u8, state: &impl Serialize, out: &mut dyn Write) -> io::Result<()> {
    out.write_all(&MARKER)?;
    out.write_all(&[version])?;
    postcard::to_io(state, out).map(drop).map_err(io::Error::other)
}

/// Refuses trailing bytes, which `postcard::from_bytes` would silently drop.
fn decode<T: DeserializeOwned>(bytes: &[u8]) -> io::Result<T> {
    match postcard::take_from_bytes(bytes).map_err(io::Error::other)? {
        (state, []) => Ok(state),
        _ => Err(io::Error::other("the snapshot has trailing bytes")),
    }
}

fn main() -> ExitCode {
    // The text of an error names its remedy. A `main` that returns it would print its `Debug` form.
    let Err(error) = open().and_then(|prices| serve(&prices)) else { return ExitCode::SUCCESS };
    eprintln!("{error}");
    ExitCode::FAILURE
}

fn open() -> Result<Replica<Prices>, Box<dyn Error>> {
    let number = std::env::args().nth(1).ok_or("expected 1, 2 or 3")?.parse()?;
    let me = ServerId::new(number).ok_or("ids begin at 1")?;
    let address = |id: ServerId| format!("127.0.0.1:{}", 7000 + id.get());
    let mut config = Config::new("prices", me, format!("data-{me}"), address(me));
    let peers = (1..=3).filter_map(ServerId::new).filter(|id| *id != me);
    config.peers = peers.map(|id| (id, address(id))).collect();
    config.create = true;

    // At the first start, this waits for the other two.
    Ok(Replica::open(config, Prices::default())?)
}

fn serve(prices: &Replica<Prices>) -> Result<(), Box<dyn Error>> {
    // After a restart, the others may still be down. Without a leader, a request times out.
    while prices.leader().is_none() && prices.client().status().stopped.is_none() {
        std::thread::sleep(Duration::from_millis(100));
    }

    prices.write(Command::SetPrice { article: "tea".into(), cents: 250 })?;
    assert_eq!(prices.read("tea".into())?, Some(250));
    println!("{} is serving", prices.client().status().id);

    // A panic in `apply` or a failed disk stops the server. The process must not outlive it.
    let reason = prices.client().wait_stopped();
    Err(format!("the server has stopped: {reason}").into())
}
