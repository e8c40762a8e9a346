//! Turns the results of commands into replies and error messages for clients.

use quorate_kv::Reply;
use quorate_kv::resp::{self, Protocol};
use quorate_peers::forwarding::{RequestEffect, RouteError, RouteResult, SessionReply};

/// The maximum size of a reply, in bytes.
const MAX_CLIENT_REPLY: usize = 4 * 1024 * 1024;

const UNKNOWN_SESSION: &str = "NOSESSION there is no such session, so this copy of the command had no effect; an earlier \
                               copy may have had one; begin a new session with SESSION, in \
                               which a retry can apply the write twice";
const OUTDATED: &str = "ERR the reply to this command was confirmed or is over a limit, so it is \
                        no longer kept; this copy had no effect; an earlier copy may have had one; \
                        sending it with a new number can apply the write twice";
const IN_DOUBT: &str = "INDOUBT the write may still take effect, even after a later read; a retry can \
                        apply it twice, unless both copies use ONCE with the same session and number";

/// Returns the result of a read whose reply does not fit into the budget.
pub(super) fn over_budget() -> RouteResult<SessionReply<Reply>> {
    let why = "the unread replies of other clients fill the server's max-input-bytes";
    Err(RouteError::Unavailable(why.into()))
}

/// Writes the reply to a command, or the error that the client reads.
pub(super) fn write_result(
    result: RouteResult<SessionReply<Reply>>,
    protocol: Protocol,
    out: &mut Vec<u8>,
) {
    let text = match result {
        Ok(SessionReply::Reply(reply)) => return write_reply(&reply, protocol, out),
        Ok(SessionReply::Registered(id)) => {
            return Reply::Integer(i64::try_from(id).unwrap_or(i64::MAX)).write(protocol, out);
        }
        Ok(SessionReply::UnknownSession) => UNKNOWN_SESSION.into(),
        Ok(SessionReply::Outdated) => OUTDATED.into(),
        Err(error) => error_text(&error),
    };
    resp::write_error(out, &text);
}

fn error_text(error: &RouteError) -> String {
    match (error.effect(), error) {
        (RequestEffect::None, RouteError::OutOfSpace(_)) => {
            format!("OOM {error}; this attempt had no effect")
        }
        (RequestEffect::None, _) => format!("TRYAGAIN {error}; this attempt had no effect"),
        (RequestEffect::Applied, RouteError::ReplyTooLarge(size)) => too_large(*size),
        (RequestEffect::Applied, _) => format!("ERR the command was executed, but {error}"),
        (RequestEffect::Unknown, _) => IN_DOUBT.into(),
    }
}

/// Returns the size of the keys and values in a result, in bytes.
pub(super) fn reply_size(result: &RouteResult<SessionReply<Reply>>) -> usize {
    if let Ok(SessionReply::Reply(reply)) = result { reply.size() } else { 0 }
}

/// Writes a reply of the store, if it is not too large.
pub(super) fn write_reply(reply: &Reply, protocol: Protocol, out: &mut Vec<u8>) {
    match reply.size() {
        0..=MAX_CLIENT_REPLY => reply.write(protocol, out),
        size => resp::write_error(out, &too_large(size)),
    }
}

fn too_large(size: usize) -> String {
    format!(
        "ERR a reply of {size} bytes is over the limit of {MAX_CLIENT_REPLY} bytes; ask for fewer keys"
    )
}

#[test]
fn no_error_after_which_a_write_may_have_an_effect_suggests_a_plain_retry() {
    for result in
        [Err(RouteError::InDoubt), Ok(SessionReply::UnknownSession), Ok(SessionReply::Outdated)]
    {
        let mut out = Vec::new();
        write_result(result, Protocol::Resp2, &mut out);
        let text = String::from_utf8_lossy(&out);
        assert!(text.contains(" twice") && !text.contains("; read"), "{text}");
    }
}
