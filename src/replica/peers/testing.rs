//! Identities and blocking handshakes, for the tests of this crate and its dependents.

use crate::handshake::{self, HandshakeError, Hello, Identity};
use crate::net::frame::Decoder;
use quorate_core::{Addresses, Founders, LogId, Member, ServerId, Stage};
use quorate_runtime::NEWEST_VERSION;
use std::io::{self, Read, Write};

/// Returns the member with this id. Its log has the same number.
pub fn member(id: ServerId) -> Member {
    Member { id, log: LogId(id.get().into()), addresses: Addresses::default() }
}

/// Returns a server of the cluster `test`, which these initial members have started.
///
/// # Panics
/// If there are no initial members, or one is named twice.
pub fn identity(founders: &[ServerId], id: ServerId, incarnation: u64) -> Identity {
    let founders = Founders::new(founders.iter().copied().map(member).collect());
    let stage = Stage::Started(founders.expect("each initial member is named once"));
    let (cluster, version) = ("test".into(), NEWEST_VERSION);
    Identity { cluster, member: member(id), incarnation, stage, version }
}

/// Introduces `me` to the server `peer`, on a connection that this side has dialed. Returns the
/// identity of the peer.
///
/// # Errors
/// One side refused the other, or the connection failed.
pub fn connect(
    stream: &mut (impl Read + Write),
    me: &Identity,
    peer: ServerId,
) -> io::Result<Identity> {
    stream.write_all(&Hello { from: me.clone(), to: peer }.encode())?;
    let answer =
        read(stream, |input| Ok::<_, HandshakeError>(input.next_frame()?.map(<[u8]>::to_vec)))?;
    handshake::check_answer(me, peer, &answer).map_err(io::Error::other)
}

/// Identifies the server that has dialed, and welcomes it.
///
/// # Errors
/// This side refused the other, or the connection failed.
pub fn accept(stream: &mut (impl Read + Write), me: &Identity) -> io::Result<Identity> {
    let who = read(stream, |input| {
        handshake::read_hello(input)?.map(|hello| handshake::check_hello(me, hello)).transpose()
    })?;
    stream.write_all(&handshake::welcome(me, who.id()))?;
    Ok(who)
}

/// Reads byte by byte until `take` finds a value, so that later bytes stay in the stream.
fn read<T, E: std::error::Error + Send + Sync + 'static>(
    stream: &mut impl Read,
    mut take: impl FnMut(&mut Decoder) -> Result<Option<T>, E>,
) -> io::Result<T> {
    let mut input = Decoder::new(handshake::LIMIT);
    loop {
        if let Some(value) = take(&mut input).map_err(io::Error::other)? {
            return Ok(value);
        }
        let mut byte = [0];
        stream.read_exact(&mut byte)?;
        input.feed(&byte);
    }
}
