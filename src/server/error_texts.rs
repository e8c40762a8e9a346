//! The errors that a client reads if the cluster could not answer its command.

use quorate_peers::forwarding::{RequestEffect, RouteError};

/// The maximum size of a reply, in bytes.
pub(crate) const MAX_CLIENT_REPLY: usize = 4 * 1024 * 1024;

pub(crate) const NO_MEMORY: &str =
    "TRYAGAIN other requests fill the memory of this server; this attempt had no effect";

const IN_DOUBT: &str = "INDOUBT the write may still take effect, even after a later read; a retry can \
                        apply it twice, unless both copies use ONCE with the same session and number";

/// Returns the text of an error, which says whether the command had an effect.
pub(crate) fn text_of(error: &RouteError) -> String {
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

pub(crate) fn too_large(size: usize) -> String {
    format!(
        "ERR a reply of {size} bytes is over the limit of {MAX_CLIENT_REPLY} bytes; ask for fewer keys"
    )
}
