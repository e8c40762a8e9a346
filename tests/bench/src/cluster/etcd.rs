//! A client of etcd, which sends SET as `Put` and GET as `Range`.
//!
//! The numbers of the fields are those of etcd's `rpc.proto` and `kv.proto`. Postcard encodes
//! unsigned integers and byte strings as Protocol Buffers do, so no generated code is needed.

use super::connections::{Reply, Transport};
#[cfg(feature = "etcd")]
use super::grpc::connect;
use postcard::{take_from_bytes, to_allocvec};
use quorate_kv::resp::Value;
use quorate_server_support::Leader;
use std::time::Duration;

/// The tags of the byte strings 1 and 2 of a request.
const KEY: u8 = 1 << 3 | 2;
const VALUE: u8 = 2 << 3 | 2;
/// The paths of fields in any response.
const MEMBER: &[u64] = &[1, 2];
const REVISION: &[u64] = &[1, 3];
/// The path of the first value in a `RangeResponse`.
const FIRST_VALUE: &[u64] = &[2, 5];
/// The paths of fields in a `StatusResponse`.
const LEADER: &[u64] = &[4];
const TERM: &[u64] = &[6];

#[cfg(not(feature = "etcd"))]
fn connect(_: u16) -> Result<Box<dyn Transport>, &'static str> {
    Err("this build has no gRPC client")
}

/// Any number of clients of one server.
pub(super) struct Etcd(Box<dyn Transport>);

impl Etcd {
    pub(super) fn connect(port: u16) -> Result<Etcd, String> {
        connect(port).map(Etcd).map_err(|error| format!("port {port}: {error}"))
    }
}

impl Transport for Etcd {
    fn request(&mut self, client: usize, words: &[&[u8]]) -> Result<(), String> {
        let (method, message) = match words {
            [b"SET", key, value] => {
                ("/etcdserverpb.KV/Put", to_allocvec(&(KEY, key, VALUE, value)))
            }
            // Without the field `serializable`, a read is linearizable.
            [b"GET", key] => ("/etcdserverpb.KV/Range", to_allocvec(&(KEY, key))),
            _ => return Err("expected SET or GET".into()),
        };
        self.0.request(client, &[method.as_bytes(), &message.map_err(|error| error.to_string())?])
    }

    fn poll(&mut self, timeout: Duration, replies: &mut Vec<Reply>) -> Result<(), String> {
        let earlier = replies.len();
        self.0.poll(timeout, replies)?;
        for reply in &mut replies[earlier..] {
            if let Ok(Value::Bulk(message)) = &reply.value {
                reply.value = translate(message).ok_or_else(|| format!("no revision: {message:?}"));
            }
        }
        Ok(())
    }
}

/// Returns the value in a response, or OK if it has only a revision. For GET, OK therefore means a
/// missing key, which fails the load.
fn translate(message: &[u8]) -> Option<Value> {
    field(message, REVISION)?;
    Some(field(message, FIRST_VALUE).map_or(Value::OK, |value| Value::Bulk(value.into())))
}

/// Returns the leader, if the servers with these client ports agree on it.
pub(super) fn leader(ports: &[u16]) -> Option<Leader> {
    let status = |port: &u16| {
        let (mut channel, mut replies) = (connect(*port).ok()?, Vec::new());
        channel.request(0, &[b"/etcdserverpb.Maintenance/Status", b""]).ok()?;
        channel.poll(Duration::from_secs(1), &mut replies).ok()?;
        let Ok(Value::Bulk(message)) = replies.pop()?.value else { return None };
        let number = |path| postcard::from_bytes::<u64>(field(&message, path)?).ok();
        Some((number(MEMBER)?, (number(LEADER)?, number(TERM)?)))
    };
    let (members, views): (Vec<_>, Vec<_>) = ports.iter().map(status).collect::<Option<_>>()?;
    let (leader, term) = *views.first()?;
    let index = members.iter().position(|member| *member == leader)?;
    views.iter().all(|view| *view == (leader, term)).then_some(Leader { index, term })
}

/// Returns the content of the first field with this path through nested messages.
fn field<'a>(mut message: &'a [u8], path: &[u64]) -> Option<&'a [u8]> {
    let Some((number, inner)) = path.split_first() else { return Some(message) };
    loop {
        let (tag, rest) = take_from_bytes::<u64>(message).ok()?;
        // The wire type is that of an integer, or that of bytes with a length.
        let (content, rest) = match tag & 7 {
            0 => rest.split_at(rest.iter().position(|byte| *byte < 0x80)? + 1),
            2 => take_from_bytes(rest).ok()?,
            _ => return None,
        };
        if tag >> 3 == *number {
            return field(content, inner);
        }
        message = rest;
    }
}

#[test]
fn only_complete_responses_have_a_revision_and_a_value() {
    let put = b"\x0a\x05\x10\xac\x02\x18\x07";
    let range = [&put[..], b"\x12\x88\x02\x0a\x01k\x10\x07\x2a\x80\x02", &[b'v'; 256]].concat();
    assert_eq!(translate(&range), Some(Value::Bulk(vec![b'v'; 256])));
    for length in 0..range.len() {
        assert_eq!(translate(&range[..length]), (length >= put.len()).then_some(Value::OK));
    }
}
