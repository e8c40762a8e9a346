//! Turns the results of commands into replies and error messages for clients, and counts the errors.

use crate::error_texts::{MAX_CLIENT_REPLY, text_of, too_large};
use quorate_kv::Reply;
use quorate_kv::resp::{self, Protocol, Value};
use quorate_peers::forwarding::{RouteError, RouteResult, SessionReply};
use quorate_runtime::sync::Gauge;

const UNKNOWN_SESSION: &str = "NOSESSION there is no such session, so this copy of the command had no effect; an earlier \
                               copy may have had one; begin a new session with SESSION, in \
                               which a retry can apply the write twice";
const OUTDATED: &str = "ERR the reply to this command was confirmed or is over a limit, so it is \
                        no longer kept; this copy had no effect; an earlier copy may have had one; \
                        sending it with a new number can apply the write twice";

/// Returns the result of a read whose reply does not fit into the budget.
pub(super) fn over_budget() -> RouteResult<SessionReply<Reply>> {
    let why = "the unread replies of other clients fill the server's max-input-bytes";
    Err(RouteError::Unavailable(why.into()))
}

/// The documented first words of errors, and a last entry for all others. A script can return any
/// error, which must not become a label of a metric.
const PREFIXES: [&str; 14] = [
    "ERR",
    "TRYAGAIN",
    "INDOUBT",
    "OOM",
    "CLOCKSKEW",
    "NOSESSION",
    "NOSCRIPT",
    "NOTLEADER",
    "NOAUTH",
    "WRONGPASS",
    "NOPERM",
    "NOPROTO",
    "EXECABORT",
    "other",
];

/// The number of error replies with each of the [`PREFIXES`].
#[derive(Default)]
pub(crate) struct ErrorCounts([Gauge; PREFIXES.len()]);

impl ErrorCounts {
    /// Returns each prefix with its count.
    pub(crate) fn read(&self) -> Vec<(&'static str, u64)> {
        PREFIXES.into_iter().zip(self.0.iter().map(Gauge::get)).collect()
    }

    /// Counts an encoded reply, if it is an error.
    fn note(&self, reply: &[u8]) {
        let Some(error) = reply.strip_prefix(b"-") else { return };
        let word = error.split(u8::is_ascii_whitespace).next();
        let known = PREFIXES.iter().position(|prefix| Some(prefix.as_bytes()) == word);
        self.0[known.unwrap_or(PREFIXES.len() - 1)].add(1);
    }
}

/// Writes one reply to a client. All replies pass here, so no error goes uncounted.
pub(super) struct ReplyWriter<'a> {
    pub(super) out: &'a mut Vec<u8>,
    pub(super) errors: &'a ErrorCounts,
}

impl ReplyWriter<'_> {
    /// Writes the reply to a command, or the error that the client reads.
    pub(super) fn result(self, result: RouteResult<SessionReply<Reply>>, protocol: Protocol) {
        match result {
            Ok(SessionReply::Reply(reply)) => self.reply(&reply, protocol),
            Ok(SessionReply::Registered(id)) => {
                self.reply(&Reply::Integer(i64::try_from(id).unwrap_or(i64::MAX)), protocol);
            }
            Ok(SessionReply::UnknownSession) => self.error(UNKNOWN_SESSION),
            Ok(SessionReply::Outdated) => self.error(OUTDATED),
            Err(error) => self.error(&text_of(&error)),
        }
    }

    /// Writes a reply of the store, if it is not too large.
    pub(super) fn reply(self, reply: &Reply, protocol: Protocol) {
        match reply.size() {
            0..=MAX_CLIENT_REPLY => self.write(|out| reply.write(protocol, out)),
            size => self.error(&too_large(size)),
        }
    }

    pub(super) fn value(self, value: &Value, protocol: Protocol) {
        self.write(|out| value.write(protocol, out));
    }

    pub(super) fn error(self, text: &str) {
        self.write(|out| resp::write_error(out, text));
    }

    fn write(self, encode: impl FnOnce(&mut Vec<u8>)) {
        let start = self.out.len();
        encode(self.out);
        self.errors.note(&self.out[start..]);
    }
}

/// Returns the size of the keys and values in a result, in bytes.
pub(super) fn reply_size(result: &RouteResult<SessionReply<Reply>>) -> usize {
    if let Ok(SessionReply::Reply(reply)) = result { reply.size() } else { 0 }
}

#[test]
fn no_error_after_which_a_write_may_have_an_effect_suggests_a_plain_retry() {
    for result in
        [Err(RouteError::InDoubt), Ok(SessionReply::UnknownSession), Ok(SessionReply::Outdated)]
    {
        let mut out = Vec::new();
        ReplyWriter { out: &mut out, errors: &ErrorCounts::default() }
            .result(result, Protocol::Resp2);
        let text = String::from_utf8_lossy(&out);
        assert!(text.contains(" twice") && !text.contains("; read"), "{text}");
    }
}
