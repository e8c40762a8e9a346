//! Version 2 of the guide's program, and the migrations between the snapshots of all versions.

use super::program::{block_on, config};
use super::{Command, MARKER, Prices, decode, encode};
use quorate_replica::{Frozen, Index, Replica, StateMachine};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io::{self, Read};

#[derive(Clone, Serialize, Deserialize)]
enum ShopCommand {
    SetPrice { article: String, cents: u64 },
    SetStock { article: String, count: u64 },
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct Shop {
    prices: BTreeMap<String, u64>,
    stock: BTreeMap<String, u64>,
}

impl StateMachine for Shop {
    type Command = ShopCommand;
    type Query = String;
    type Reply = Option<u64>;

    fn apply(&mut self, _: Index, command: &ShopCommand) -> Option<u64> {
        match command {
            ShopCommand::SetPrice { article, cents } => self.prices.insert(article.clone(), *cents),
            ShopCommand::SetStock { article, count } => self.stock.insert(article.clone(), *count),
        }
    }

    fn query(&self, article: &String) -> Option<u64> {
        self.prices.get(article).copied()
    }

    fn verifies_snapshots() -> bool {
        true
    }

    fn freeze(&self) -> Option<Frozen> {
        let shop = self.clone();
        Some(Box::new(move |out| {
            // Write the oldest version that holds the whole state.
            if shop.stock.is_empty() { encode(1, &shop.prices, out) } else { encode(2, &shop, out) }
        }))
    }

    fn read(data: &mut dyn Read) -> io::Result<Shop> {
        let mut bytes = Vec::new();
        data.read_to_end(&mut bytes)?;
        let without_stock = |prices| Shop { prices, stock: BTreeMap::new() };
        match bytes.strip_prefix(&MARKER) {
            Some([2, state @ ..]) => decode(state),
            Some([1, state @ ..]) => decode(state).map(without_stock),
            Some(_) => Err(io::Error::other("unknown snapshot version; run a newer program")),
            None => decode(&bytes).map(without_stock),
        }
    }
}

/// Plain postcard: tea costs 250 cents, and 50 are in stock.
const PRICES: &[u8] = b"\x01\x03tea\xfa\x01";
const STOCK: &[u8] = b"\x01\x03tea\x32";

fn versioned(version: u8, fields: &[&[u8]]) -> Vec<u8> {
    [vec![0xff; 20], vec![version], fields.concat()].concat()
}

/// Returns what a program saves after it has read a snapshot, or `None` if it refuses that.
fn resave<M: StateMachine>(mut snapshot: &[u8]) -> Option<Vec<u8>> {
    let mut frozen = M::read(&mut snapshot).ok()?.freeze().expect("it has snapshots");
    let mut saved = Vec::new();
    frozen(&mut saved).expect("memory does not fail");
    Some(saved)
}

#[test]
fn snapshots_without_a_version_migrate_whatever_their_first_byte() {
    // The number of prices comes first. It can look like a version, or like a byte of the marker.
    let generated = [0, 1, 2, 255, 16_383].map(|count: u64| {
        let prices = BTreeMap::from_iter((0..count).map(|cents| (cents.to_string(), cents)));
        postcard::to_allocvec(&prices).expect("it encodes")
    });
    for plain in generated.iter().map(Vec::as_slice).chain([PRICES]) {
        assert_eq!(resave::<Prices>(plain), Some(versioned(1, &[plain])));
        assert_eq!(resave::<Shop>(plain), Some(versioned(1, &[plain])));
    }
}

#[test]
fn a_program_without_versions_refuses_the_marker() {
    fn refuses<State: DeserializeOwned>() -> bool {
        postcard::from_bytes::<State>(&[&MARKER[..], &[1], PRICES].concat()).is_err()
    }
    assert!(refuses::<BTreeMap<String, u64>>() && refuses::<String>());
    assert!(refuses::<Command>() && refuses::<Option<u8>>() && refuses::<bool>());
    assert!(refuses::<u16>() && refuses::<i64>() && refuses::<u128>());
}

#[test]
fn each_program_keeps_a_whole_snapshot_or_refuses_it() {
    let first = versioned(1, &[PRICES]);
    let second = versioned(2, &[PRICES, STOCK]);
    assert_eq!(resave::<Prices>(&first).as_ref(), Some(&first));
    assert_eq!(resave::<Shop>(&first).as_ref(), Some(&first));
    assert_eq!(resave::<Prices>(&second), None);
    assert_eq!(resave::<Shop>(&second).as_ref(), Some(&second));
    assert_eq!(resave::<Shop>(&versioned(3, &[PRICES, STOCK])), None);

    for whole in [PRICES, &first, &second] {
        let extended = [whole, STOCK].concat();
        let truncated = (0..whole.len()).map(|length| &whole[..length]);
        for bytes in truncated.chain([extended.as_slice()]) {
            assert_eq!(resave::<Prices>(bytes), None, "{bytes:?}");
            assert_eq!(resave::<Shop>(bytes), None, "{bytes:?}");
        }
    }
}

#[test]
fn an_upgrade_can_be_rolled_back_until_the_new_field_is_used() {
    let upgraded = config("upgraded");
    let backup = upgraded.data.with_extension("backup");
    let prices = Replica::open(upgraded.clone(), Prices::default()).expect("it opens");
    prices.write(Command::SetPrice { article: "tea".into(), cents: 250 }).expect("it leads");
    drop(prices);

    let shop = Replica::open(upgraded, Shop::default()).expect("it reads the old log");
    assert_eq!(shop.read("tea".into()).expect("it leads"), Some(250));
    let roll_back = || {
        block_on(shop.handle().backup(&backup)).expect("it is readable");
        Replica::<Prices>::restore(&config("rolled_back"), &backup)
    };
    roll_back().expect("the backup has version 1");

    shop.write(ShopCommand::SetStock { article: "tea".into(), count: 50 }).expect("it leads");
    let error = roll_back().expect_err("the backup has version 2").to_string();
    assert!(error.contains("unknown snapshot version"), "{error}");
}
