//! Request forwarding: a client may connect to any server, and the leader executes its requests.
//!
//! A server that does not lead forwards its clients' requests to the leader over the same
//! connections that carry the protocol, and returns the results. This works for every state machine
//! with serializable commands, queries and replies.
//!
//! `models/forwarding` checks this code in every order of events.
//!
//! # Reading order
//! 1. `Packet`: the messages between servers. `envelopes`: the newer ones inside them.
//! 2. [`Sessions`]: a state machine that executes a retried command only once.
//! 3. `reply_batch`: collects the results of a batch of requests. `allowance` bounds their memory.
//! 4. `table`: the batches that the leader executes for this server.
//! 5. `PeerLinks`: sends and receives packets. `PeerTransport` is its interface to the runtime.
//!    `unsent_results` holds the answers of a leader.
//! 6. `Router`: finds the leader for each batch, and retries it if the leader fails.
//!    `own_session` numbers its writes.
//! 7. `refusals`: the errors that no retry cures. `calls`: operations of the leader besides requests.

mod allowance;
mod calls;
mod envelopes;
mod links;
mod own_session;
mod packet;
mod refusals;
mod reply_batch;
mod router;
mod table;
mod unsent_results;

pub use crate::replicated::{Replicated, Wire};
#[doc(inline)]
pub use crate::sessions::{RequestId, SessionCommand, SessionReply, Sessions};
#[doc(hidden)]
pub use allowance::{ALLOWANCE_VERSION, USUAL_ALLOWANCE};
#[doc(hidden)]
pub use calls::CALL_VERSION;
#[doc(hidden)]
pub use links::{PeerLinks, PeerTransport};
pub use packet::RequestError;
#[doc(hidden)]
pub use packet::{BatchId, Packet, PacketOf, RequestResult, Requests};
#[doc(hidden)]
pub use router::{PendingBatch, Router};
