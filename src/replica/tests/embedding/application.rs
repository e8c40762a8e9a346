//! A counter whose types satisfy the trait bounds, but do not all survive the encoding.

use quorate_replica::{Frozen, Index, ServerId, StateMachine};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeMap;
use std::io::{self, Read};

/// A value that is a request and its own reply.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) enum Data {
    Number(u64),
    Text(String),
    /// It encodes, and does not decode.
    Json(Value),
    /// It does not encode.
    Flat {
        #[serde(flatten)]
        fields: BTreeMap<String, u8>,
    },
    /// It decodes as another value.
    Skipped(#[serde(skip)] u64),
    List(Vec<Data>),
    /// These ask for a reply of another kind, or for a panic.
    ReplyJson,
    ReplyFlat,
    ReplyLarge,
    Panic,
    Fatal,
    /// It panics on one server.
    PanicAt(ServerId),
}

impl Data {
    pub(crate) fn flat() -> Data {
        Data::Flat { fields: BTreeMap::new() }
    }

    fn amount(&self) -> u64 {
        match self {
            Data::Number(amount) | Data::Skipped(amount) => *amount,
            Data::List(items) => items.iter().map(Data::amount).sum(),
            _ => 1,
        }
    }
}

#[derive(Default)]
pub(crate) struct Counter {
    sum: u64,
    server: Option<ServerId>,
}

impl Counter {
    /// Creates a counter that knows its server, until a snapshot replaces it.
    pub(crate) fn at(server: ServerId) -> Counter {
        Counter { sum: 0, server: Some(server) }
    }
}

impl StateMachine for Counter {
    type Command = Data;
    type Query = Data;
    type Reply = Data;

    fn apply(&mut self, _: Index, command: &Data) -> Data {
        self.sum += command.amount();
        self.query(command)
    }

    fn query(&self, query: &Data) -> Data {
        match query {
            Data::ReplyJson => Data::Json(Value::Null),
            Data::ReplyFlat => Data::flat(),
            Data::ReplyLarge => Data::Text("x".repeat(7 << 20)),
            Data::Panic => panic!("asked to"),
            Data::Fatal => panic!("fatal"),
            Data::PanicAt(server) if self.server == Some(*server) => panic!("asked to"),
            _ => Data::Number(self.sum),
        }
    }

    fn freeze(&self) -> Option<Frozen> {
        let sum = self.sum;
        Some(Box::new(move |out| out.write_all(&sum.to_le_bytes())))
    }

    fn read(data: &mut dyn Read) -> io::Result<Counter> {
        let mut sum = [0; 8];
        data.read_exact(&mut sum).map(|()| Counter { sum: u64::from_le_bytes(sum), server: None })
    }
}

/// A program that knows only one command, and has no snapshots.
#[derive(Default)]
pub(crate) struct Older;

#[derive(Clone, Serialize, Deserialize)]
pub(crate) enum OlderData {
    Number(u64),
}

impl StateMachine for Older {
    type Command = OlderData;
    type Query = ();
    type Reply = OlderData;

    fn apply(&mut self, _: Index, command: &OlderData) -> OlderData {
        command.clone()
    }

    fn query(&self, (): &()) -> OlderData {
        OlderData::Number(0)
    }
}

/// The query for the sum.
pub(crate) const SUM: Data = Data::Number(0);
