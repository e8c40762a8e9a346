//! The released way to parse a request, whose result has no room for newer requests.

use super::parse_request;
use crate::connection_state::{ConnectionState, Host};
use crate::parse::{ClientRequest, Parsed};
use crate::resp::{Request, Value};

/// Parses a request of a client, and checks that the client may send it. Commands about the
/// connection change its state. `now` is the clock of the server, in milliseconds since 1970.
///
/// A request that [`Parsed`] cannot express gets an error.
pub fn parse(
    request: &Request<'_>,
    state: &mut ConnectionState,
    host: &dyn Host,
    now: u64,
) -> Parsed {
    match parse_request(request, state, host, now) {
        ClientRequest::Plain(parsed) => parsed,
        ClientRequest::Task(_) => {
            Parsed::Reply(Value::Error("ERR this server does not support this command".into()))
        }
    }
}
