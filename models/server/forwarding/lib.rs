//! Checks forwarding, retries and sessions in every order of events, with a bounded number of faults.
//!
//! The router decides whether a client hears "done", "no effect" or "in doubt". This model runs the
//! real router, the real links of three servers, and the real sessions. Clients use n1, and any
//! server can lead.
//!
//! The log is abstract. A leader appends the first requests of a batch and refuses the rest, commits
//! in order, and its successor keeps a prefix. Packets arrive in any order. Time passes when nothing
//! else can happen, or as a fault.
//!
//! # Reading order
//! 1. `promises`: what must hold. `bounds`: the clients and the faults of one model.
//! 2. `world`: a state. `actions`: what can happen in it. `transition`: the next state.
//! 3. `server`: the real code, between the `journal` and a fake `network`. `steps` makes it a value.
//! 4. `search`: the stateright model and its verdict. `describe`: a run in words.

mod actions;
mod bounds;
mod describe;
mod journal;
mod network;
mod promises;
mod search;
mod server;
mod steps;
mod transition;
mod world;

pub use bounds::{Bounds, Fault};
pub use promises::Promise;
pub use search::{Verdict, check};
