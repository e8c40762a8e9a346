//! The released methods of [`PendingBatch`], which return the released error.

use crate::compat::request_error::RequestResult;
use crate::forwarding::error::{RouteError, RouteResult};
use crate::forwarding::router::{PendingBatch, Router};
use crate::replicated::Replicated;
use crate::sessions::SessionReply;
use std::time::Instant;

type Results<R> = Vec<RequestResult<SessionReply<R>>>;

impl<M: Replicated> PendingBatch<M> {
    /// Does the same as [`PendingBatch::advance`].
    pub fn poll(&mut self, now: Instant, router: &mut Router<M>) -> Option<Results<M::Reply>> {
        self.advance(now, router).map(encode)
    }

    /// Does the same as [`PendingBatch::give_up`].
    pub fn abandon(&mut self, router: &mut Router<M>) -> Results<M::Reply> {
        encode(self.give_up(router))
    }
}

fn encode<R>(results: Vec<RouteResult<R>>) -> Vec<RequestResult<R>> {
    results.into_iter().map(|result| result.map_err(RouteError::encode)).collect()
}
