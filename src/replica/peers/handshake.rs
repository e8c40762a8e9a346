//! The handshake: two servers identify each other before they exchange messages.
//!
//! Some misconfigurations would feed the protocol with messages from the wrong server: a wrong
//! port, a test cluster that reaches the real one, a replaced disk, or two processes with the same
//! server id. Each side therefore names itself and the server that it expects. Both sides refuse a
//! mismatch and log the reason.
//!
//! The dialer sends a [`Hello`]. The acceptor answers with a frame: [`WELCOME`] and its own hello,
//! [`REFUSED`] and a reason, or [`REMOVED`] if the cluster has removed the dialer. The dialer may
//! refuse in turn. Afterwards, the connection carries messages from the dialer to the acceptor. The
//! acceptor sends only packets that overtake a backlog, and the reason if it ends the connection.
//!
//! | bytes of a hello | content |
//! |---|---|
//! | 8 | [`MAGIC`] |
//! | 2 | the newest protocol version of the sender, little-endian |
//! | rest | a frame: oldest and newest version (2 bytes each), then the [`Hello`] in `postcard` |
//!
//! The first ten bytes are the same in all versions. Both sides use the highest version that both
//! know. Later versions add fields at the end of a hello, and earlier versions ignore them.
//!
//! A `Supplement` with addresses is the first such field. A server works without it.
//!
//! With certificates, each side compares the identity in a hello with the certificate of the other
//! side ([`Identity::check_certificate`]). Without them, a program that reaches the peer port and
//! knows the name of the cluster can claim to be one of its servers.
//!
//! # Parts
//! - `error`: the reasons why a handshake fails.
//! - `exit_hints`: the fields of a hello for early elections.
//! - `introduction`: a handshake that only queries the identity of the other side.

mod error;
pub(crate) mod exit_hints;
pub mod introduction;
#[cfg(test)]
mod tests;

pub(crate) use error::RETIRED;
pub use error::{HandshakeError, Refusal};

use crate::certificates::{certified_name, operator_name};
use crate::net::frame::{self, Decoder, FrameError};
use crate::net::socket::Stream;
use exit_hints::ExitHints;
use quorate_core::{
    Founders, Founding, Index, InvalidConfiguration, Member, Membership, ServerId, Stage,
};
use quorate_runtime::{NEWEST_VERSION, OLDEST_VERSION, Origin};
use serde::{Deserialize, Serialize};
use std::fmt;

/// The first bytes of every connection between servers.
pub const MAGIC: [u8; 8] = *b"quorate\0";
/// The first byte of the frame that accepts a connection; the acceptor's hello follows.
pub const WELCOME: u8 = 1;
/// The first byte of the frame that ends a connection; the reason follows, in UTF-8.
pub const REFUSED: u8 = 2;
/// The first byte of the frame that ends the connection of a removed server. The index of a
/// committed configuration without it follows (8 bytes, little-endian), and the reason.
pub const REMOVED: u8 = 5;

/// The maximum payload of a frame in a handshake, in bytes. Longer reasons are truncated.
pub(crate) const LIMIT: usize = 8192;

/// The protocol versions of a release.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Versions {
    /// The oldest.
    pub oldest: u16,
    /// The newest.
    pub newest: u16,
}

impl Versions {
    /// The versions of this release.
    pub const OURS: Versions = Versions { oldest: OLDEST_VERSION, newest: NEWEST_VERSION };

    /// The highest version that both know.
    pub fn common(self, other: Versions) -> Option<u16> {
        let version = self.newest.min(other.newest);
        (version >= self.oldest.max(other.oldest)).then_some(version)
    }
}

impl fmt::Display for Versions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Versions { oldest, newest } = self;
        if oldest == newest { write!(f, "{newest}") } else { write!(f, "{oldest} to {newest}") }
    }
}

/// The identity of a server, as it introduces itself.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Identity {
    /// The name of its cluster.
    pub cluster: String,
    /// Its id, its log and its addresses.
    pub member: Member,
    /// A random number that identifies this start of the server.
    pub incarnation: u64,
    /// The bootstrap stage. Only servers that have started exchange messages.
    pub stage: Stage,
    /// The newest version that the server knows. It is encoded at the beginning of a hello.
    #[serde(skip)]
    pub version: u16,
}

/// The first message of a server on a connection.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Hello {
    /// The sender.
    pub from: Identity,
    /// The expected receiver. A server that only asks may not know it, and names itself.
    pub to: ServerId,
}

impl Hello {
    /// Returns the first bytes of a connection.
    pub fn encode(&self) -> Vec<u8> {
        self.encode_with(&Supplement::default())
    }

    /// Returns the first bytes of a connection, with a supplement.
    pub(crate) fn encode_with(&self, supplement: &Supplement) -> Vec<u8> {
        let mut bytes = MAGIC.to_vec();
        bytes.extend(self.from.version.to_le_bytes());
        bytes.extend(framed(&supplement.append_to(self.payload(self.from.versions()))));
        bytes
    }

    /// Returns the content of the frame.
    fn payload(&self, Versions { oldest, newest }: Versions) -> Vec<u8> {
        let versions = [oldest.to_le_bytes(), newest.to_le_bytes()].concat();
        // No field of a hello can fail to be encoded.
        postcard::to_extend(self, versions).unwrap_or_default()
    }

    /// Decodes the content of the frame.
    ///
    /// # Errors
    /// The two servers have no common version, or the content is not a hello.
    pub fn decode(payload: &[u8]) -> Result<Hello, Refusal> {
        let ([a, b, c, d], fields) = payload.split_first_chunk().ok_or(Refusal::Damaged)?;
        let (oldest, newest) = (u16::from_le_bytes([*a, *b]), u16::from_le_bytes([*c, *d]));
        let (theirs, ours) = (Versions { oldest, newest }, Versions::OURS);
        ours.common(theirs).ok_or(Refusal::Version { theirs, ours })?;
        // Later versions add fields at the end.
        let hello = postcard::take_from_bytes(fields).map_err(|_| Refusal::Damaged);
        let (mut hello, _): (Hello, _) = hello?;
        hello.from.version = newest;
        Ok(hello)
    }
}

/// The optional fields after a hello, which help servers to find each other.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Supplement {
    /// From the dialer: the address that it has dialed.
    pub(crate) dialed: Option<String>,
    /// From the acceptor: whether its operator has chosen the peer address that it announces.
    pub(crate) is_advertised: bool,
    /// From the acceptor: the addresses that other members have announced to it.
    pub(crate) relayed: Vec<(ServerId, String)>,
    /// From the dialer: always true. Release 0.1.8 uses the `reverse_channel` only with this flag.
    pub(crate) reads_packets: bool,
    /// From the dialer, unless its release ends the hello before them. They are encoded separately,
    /// so that the other fields decode without them.
    #[serde(skip)]
    pub(crate) exit_hints: Option<ExitHints>,
}

impl Supplement {
    /// Returns the supplement in the payload of a hello, or an empty one.
    pub(crate) fn of_hello(payload: &[u8]) -> Supplement {
        let fields = payload.get(4..).unwrap_or_default();
        let both = postcard::take_from_bytes::<(Hello, Supplement)>(fields);
        let Ok(((_, supplement), rest)) = both else { return Supplement::default() };
        Supplement { exit_hints: postcard::from_bytes(rest).ok(), ..supplement }
    }

    /// Returns the supplement in the payload of a welcome, or an empty one.
    pub(crate) fn of_welcome(payload: &[u8]) -> Supplement {
        Supplement::of_hello(payload.get(1..).unwrap_or_default())
    }

    /// Appends the supplement to the payload of a hello, unless it is empty or does not fit.
    fn append_to(&self, mut payload: Vec<u8>) -> Vec<u8> {
        let mut fields = postcard::to_extend(self, Vec::new()).unwrap_or_default();
        if let Some(hints) = &self.exit_hints {
            fields = postcard::to_extend(hints, fields).unwrap_or_default();
        }
        if *self != Supplement::default() && payload.len() + fields.len() < LIMIT {
            payload.extend(fields);
        }
        payload
    }
}

impl Identity {
    /// Returns the id of the server.
    pub fn id(&self) -> ServerId {
        self.member.id
    }

    fn versions(&self) -> Versions {
        Versions { newest: self.version, ..Versions::OURS }
    }

    /// Returns what the protocol core must know of the server, besides its id.
    pub fn origin(&self) -> Origin {
        Origin { log: self.member.log, version: self.version }
    }

    /// Returns the initial members of the cluster, if the server takes part in the protocol.
    pub fn founders(&self) -> Option<&Founders> {
        if let Stage::Started(founders) = &self.stage { Some(founders) } else { None }
    }

    /// Returns a text that identifies the cluster, if the server takes part in the protocol. It
    /// derives from the logs of the initial members, so clusters with the same name differ in it.
    pub fn cluster_id(&self) -> Option<String> {
        let logs = self.founders()?.members().iter().map(|member| member.log.0);
        Some(format!("{:032x}", logs.fold(0, u128::wrapping_add)))
    }

    /// Returns the first membership of the cluster. Before its start, it has no servers with a
    /// vote, which is an error.
    ///
    /// # Errors
    /// There are no initial members, or too many.
    pub fn first_membership(&self) -> Result<Membership, InvalidConfiguration> {
        self.founders().ok_or(InvalidConfiguration::Voters(0))?.membership()
    }

    /// Returns whether the server takes part in the protocol.
    pub fn has_started(&self) -> bool {
        matches!(self.stage, Stage::Started(_))
    }

    /// Checks that the sender of `hello` and this server expect each other.
    ///
    /// # Errors
    /// The sender belongs to another cluster, expects another server, or has the id of this server.
    fn admit(&self, hello: &Hello) -> Result<(), Refusal> {
        let only_asks = hello.from.stage == Stage::Asking;
        // An operator's tool does not know the name of the cluster.
        let is_visit = (only_asks && hello.from.cluster.is_empty())
            || (self.stage == Stage::Asking && self.cluster.is_empty());
        if hello.from.cluster != self.cluster && !is_visit {
            let (theirs, ours) = (hello.from.cluster.clone(), self.cluster.clone());
            return Err(Refusal::Cluster { theirs, ours });
        }
        // A leader may query its own address, in order to record it.
        let is_self =
            hello.from.member.log == self.member.log && (only_asks || self.stage == Stage::Asking);
        // An operator's tool has the greatest id, which a server may have too.
        if hello.from.id() == self.id() && !is_self && !is_visit {
            return Err(Refusal::DuplicateId(self.id()));
        }
        if hello.to != self.id() && !only_asks {
            return Err(Refusal::WrongServer { expected: hello.to, actual: self.id() });
        }
        Ok(())
    }

    /// Checks that the certificate of a connection is that of the server at its other side.
    ///
    /// # Errors
    /// It is that of another server, or of another cluster.
    pub fn check_certificate(&self, who: &Identity, stream: &impl Stream) -> Result<(), Refusal> {
        let name = match who.cluster.as_str() {
            // An operator's tool does not know the name of the cluster.
            "" => operator_name(&self.cluster),
            cluster => certified_name(who.id(), cluster),
        };
        if stream.is_certified_for(&name) { Ok(()) } else { Err(Refusal::Certificate(name)) }
    }

    /// Checks that another server belongs to the same cluster, with the log that is recorded for
    /// it.
    ///
    /// # Errors
    /// The contradiction between the two servers.
    pub fn check_founding(&self, other: &Identity) -> Result<(), Refusal> {
        let mut founding = Founding::new(self.member.clone(), self.stage.clone());
        founding.hear(&other.member, &other.stage).map_err(Refusal::Conflict)
    }
}

/// Returns the payload of the hello that begins a connection, or `None` until it has arrived.
///
/// # Errors
/// The other side is not a server, or its hello is damaged.
pub fn read_hello(input: &mut Decoder) -> Result<Option<&[u8]>, Refusal> {
    // Other programs may send fewer bytes than a hello has, so they are refused at once.
    let magic = input.buffered().get(..MAGIC.len());
    if magic.is_some_and(|magic| magic != MAGIC) {
        return Err(Refusal::NotAServer);
    }
    // The frame repeats the version, and has a checksum.
    input.next_frame_after(MAGIC.len() + 2).map_err(|_| Refusal::Damaged)
}

/// Checks the payload of a hello that has arrived on a connection to `me`. Returns the sender.
///
/// # Errors
/// The two servers do not expect each other.
pub fn check_hello(me: &Identity, payload: &[u8]) -> Result<Identity, Refusal> {
    let hello = Hello::decode(payload)?;
    me.admit(&hello)?;
    Ok(hello.from)
}

/// Returns the frame with which `me` accepts the connection of a server.
pub fn welcome(me: &Identity, to: ServerId) -> Vec<u8> {
    welcome_with(me, to, &Supplement::default())
}

/// Returns the frame of [`welcome`], with a supplement.
pub(crate) fn welcome_with(me: &Identity, to: ServerId, supplement: &Supplement) -> Vec<u8> {
    control(WELCOME, &supplement.append_to(Hello { from: me.clone(), to }.payload(me.versions())))
}

/// Checks the answer to the hello that `me` has sent to `peer`. Returns the identity of the peer.
///
/// # Errors
/// One side refuses the other, or the answer is invalid.
pub fn check_answer(
    me: &Identity,
    peer: ServerId,
    payload: &[u8],
) -> Result<Identity, HandshakeError> {
    let who = check_introduction(me, payload)?;
    if who.id() != peer {
        return Err(Refusal::WrongServer { expected: peer, actual: who.id() }.into());
    }
    Ok(who)
}

/// Checks the answer of a server that `me` does not know. Returns its identity.
///
/// # Errors
/// One side refuses the other, or the answer is invalid.
pub fn check_introduction(me: &Identity, payload: &[u8]) -> Result<Identity, HandshakeError> {
    if let Some(reason) = reason(payload) {
        return Err(HandshakeError::RefusedByOther(reason));
    }
    let Some((&WELCOME, content)) = payload.split_first() else {
        return Err(HandshakeError::Garbled(payload.first().copied()));
    };
    let hello = Hello::decode(content)?;
    me.admit(&hello)?;
    Ok(hello.from)
}

/// Returns the frame that tells a server that it was removed.
pub fn removal(server: ServerId, index: Index) -> Vec<u8> {
    let reason = Refusal::Removed { server, index }.to_string();
    control(REMOVED, &[&index.0.to_le_bytes(), reason.as_bytes()].concat())
}

/// Returns the index of a committed configuration without this server, if the payload of a frame
/// names one.
pub fn removed_at(payload: &[u8]) -> Option<Index> {
    let (kind, content) = payload.split_first()?;
    let (index, _) = content.split_first_chunk()?;
    (*kind == REMOVED).then(|| Index(u64::from_le_bytes(*index)))
}

/// Returns the frame that ends a connection for this reason.
pub fn refusal(reason: &str) -> Vec<u8> {
    let length = reason.floor_char_boundary(LIMIT - 1);
    control(REFUSED, &reason.as_bytes()[..length])
}

/// Returns the reason for refusing a second process of a server. The zero byte marks the address of
/// the original for [`original_in`].
pub(crate) fn duplicate_reason(server: ServerId, original: &str) -> String {
    format!("two processes run as {server}; stop the second; the first answered at\0{original}")
}

/// Returns the address of the original, if the payload of a frame refuses a second process.
pub(crate) fn original_in(payload: &[u8]) -> Option<String> {
    let (_, address) = str::from_utf8(payload.strip_prefix(&[REFUSED])?).ok()?.split_once('\0')?;
    Some(address.escape_debug().to_string())
}

/// Returns the reason in the payload of a frame, if it is a refusal.
pub fn reason(payload: &[u8]) -> Option<String> {
    let text = match payload.split_first()? {
        (&REFUSED, text) => String::from_utf8_lossy(text).into_owned(),
        (&REMOVED, content) => String::from_utf8_lossy(content.get(8..)?).into_owned(),
        _ => return None,
    };
    // The text will be a log line, so control characters are replaced.
    let plain = |c: char| if c.is_control() { ' ' } else { c };
    Some(text.chars().map(plain).collect())
}

fn control(kind: u8, content: &[u8]) -> Vec<u8> {
    framed(&[&[kind], content].concat())
}

/// Returns a frame with a payload that is far below the limit.
fn framed(payload: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(frame::HEADER + payload.len());
    let _: Result<(), FrameError> = frame::append(&mut bytes, usize::MAX, |out| {
        out.extend_from_slice(payload);
        Ok(())
    });
    bytes
}
