//! RESP, the Redis wire protocol, in versions 2 and 3 \[Resp25\].
//!
//! Every language has a client library for it, and there are tools for trying out and benchmarking
//! a server. [`Requests`] parses the commands of a client. [`Value`] and the `write_` functions
//! encode replies.
//!
//! Protocol errors are worded as in Redis, because clients match on them. After such an error, the
//! connection must be closed, unless the command is merely too large.
//!
//! | part | job |
//! |---|---|
//! | `request` | parses commands incrementally |
//! | `inline` | parses the commands that are typed into a terminal |
//! | `value` | encodes replies |
//! | `decode` | decodes replies, for clients |
//! | `integer` | parses and formats decimal integers |

mod decode;
mod inline;
mod integer;
mod request;
mod value;

pub use decode::decode;
pub use integer::parse_integer;
pub use request::{Limits, ProtocolError, Request, Requests};
pub use value::{
    Protocol, Value, write_array, write_bulk, write_error, write_integer, write_null, write_simple,
};
