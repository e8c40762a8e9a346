//! The first line of a peer connection, which names the cluster of the sender.
//!
//! A message names servers only by their ids, which are the same in every cluster. The core would
//! take a server of another cluster for its own, and could then lose acknowledged writes.

use crate::lines;
use crate::queue::Queue;
use quorate_core::ServerId;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::thread;

/// The number of foreign servers that are logged. It bounds the memory for remembering them.
const MAX_LOGGED: usize = 64;

/// The introduction of a server.
///
/// A cluster whose files have format 1 has no number, and sends no hello. Its first message has the
/// field `from` too, so that line parses as a hello without a number.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Hello {
    pub(crate) cluster: Option<u64>,
    pub(crate) from: ServerId,
}

/// Starts the thread that logs the servers that `me` refuses. Returns the queue for their hellos.
///
/// A refused server connects again for its next message, so each is logged only the first time.
pub(crate) fn log_refusals(me: ServerId) -> Queue<Hello> {
    let refusals = Queue::<Hello>::new(1);
    let hellos = refusals.clone();
    thread::spawn(move || {
        let mut logged = BTreeSet::new();
        while let Some(hello) = hellos.pop() {
            if logged.len() < MAX_LOGGED && logged.insert(hello) {
                lines::log(&format!(
                    "{me} refuses {} of another cluster; run only files that one `init` has created",
                    hello.from
                ));
            }
        }
    });
    refusals
}
