//! Executes Lua scripts. [`quorate_kv::scripts`] has the promise, and the steps that keep it.
//!
//! Each server has one queue of scripts, and one thread that owns Lua. It takes the waiting calls of
//! all connections as a *group*, which shares one read and one commit. So the calls of a server never
//! abort each other, a pipeline needs few commits, and no script holds up other commands.
//!
//! A single queue at the leader would be fairer between servers, but would need a new message and
//! stored replies.
//!
//! # Reading order
//! 1. `job`: the consecutive scripts of one connection. `queue`: which of them form the next group.
//! 2. `group`: runs its calls. `scheduler`: the life of a group, without I/O.
//! 3. `parts`: how a group splits after a conflict. `pauses`: how a server yields a hot key.
//! 4. `runner`: the mailbox and the thread around the scheduler.
//! 5. `interpreter`: executes one command, with its `cache` of `bytecode`. `engine` and
//!    `prelude.lua`: one run of Lua. `values`: what enters and leaves it. `meter`: its limits.

#![expect(clippy::disallowed_types, reason = "the callbacks of Lua share cells")]

mod bytecode;
mod cache;
mod engine;
mod group;
mod interpreter;
mod job;
mod meter;
mod parts;
mod pauses;
mod queue;
mod runner;
mod scheduler;
#[cfg(test)]
mod tests;
mod values;

pub(crate) use job::{Job, PendingScripts, Returned};
pub(crate) use runner::{Runner, ScriptThread, Scripts};
