//! Request forwarding: a client may connect to any server, and the leader executes its requests.
//!
//! A server that does not lead forwards its clients' requests to the leader over the same
//! connections that carry the protocol, and returns the results. This works for every state machine
//! with serializable commands, queries and replies.
//!
//! `models/server/forwarding` checks this code in every order of events.
//!
//! # Reading order
//! 1. `packet`: the messages between servers. `error`: the outcomes of a request without a reply.
//!    `wire` and `request_error` encode them.
//! 2. [`Sessions`]: a state machine that executes a retried command only once.
//! 3. `retry`: the pure state machine that decides what a client is told. `own_session` numbers
//!    its writes, and `allowance` bounds the memory of its replies.
//! 4. `router`: performs the effects of the retry. `reply_batch` collects the results of an
//!    attempt, and `table` holds the attempts that were forwarded. `confirmation` frees the last
//!    replies of a thread.
//! 5. `links`: sends and receives packets. `execution` is the side of the leader, whose answers wait
//!    in `unsent_results`. `transport` is the interface to the runtime.
//! 6. `calls`: operations of the leader besides requests.

mod allowance;
mod calls;
pub(crate) mod error;
mod links;
mod own_session;
pub(crate) mod packet;
mod reply_batch;
mod request_error;
mod retry;
pub(crate) mod router;
mod table;
mod unsent_results;
mod wire;

pub use crate::replicated::{Replicated, Wire};
#[doc(hidden)]
pub use crate::sessions::Unconfirmed;
#[doc(inline)]
pub use crate::sessions::{RequestId, SessionCommand, SessionReply, Sessions};
#[doc(hidden)]
pub use allowance::USUAL_ALLOWANCE;
#[doc(hidden)]
pub use error::{Awaited, RequestEffect, RouteError, RouteResult};
#[doc(hidden)]
pub use links::{PeerLinks, PeerTransport};
#[doc(hidden)]
pub use packet::{BatchId, Packet, PacketOf, Requests};
pub use request_error::RequestError;
#[doc(hidden)]
pub use request_error::RequestResult;
#[doc(hidden)]
pub use router::{PendingBatch, Router};
