//! Finishes the reply to a query, and passes the answer to a WATCH on to its connection.

use super::state::ConnectionState;
use crate::log::extension::Answer;
use crate::{Query, Reply};
use std::ops::DerefMut;

impl Query {
    /// Turns the store's reply into the client's. Only WATCH asks for the state of the connection.
    ///
    /// The caller finishes all queries before it parses a request behind one that was answered at
    /// once, such as MULTI or UNWATCH.
    pub fn finish<S>(&self, reply: &mut Reply, state: impl FnOnce() -> S)
    where
        S: DerefMut<Target = ConnectionState>,
    {
        if !self.is_envelope() {
            return;
        }
        if !reply.is_envelope() {
            *reply = Answer::OldVersion.into();
        } else if let Some(keys) = self.keys_to_watch()
            && let Some(answer) = reply.open()
        {
            state().transaction.watches.on_answer(keys, answer);
        }
    }
}
