//! Classifies the results of one attempt: are they final, or can another attempt do better?

use crate::forwarding::allowance::{self, Need};
use crate::forwarding::error::{RequestEffect, RouteError, RouteResult};
use crate::sessions::{SessionCommand, SessionReply};

/// The result of one request.
type Outcome<R> = RouteResult<SessionReply<R>>;

/// The results of requests, in their order.
pub(super) type Results<R> = Vec<Outcome<R>>;

/// What the results of an attempt mean for their batch.
pub(super) enum Verdict {
    /// No further attempt can improve them.
    Final,
    /// The allowance was enough for this many replies, and the rest wants another one.
    Cut { replies: usize, need: Need },
    /// The cluster has forgotten the session of this thread, or a reply in it. If no write has had
    /// an effect, they may get numbers in another session.
    SessionLost { may_renumber: bool },
    /// The leader was too busy for all requests, and none has had an effect.
    NoRoom,
    /// The leader was too busy to decide a write that is in doubt.
    BusyInDoubt,
    /// A request was not executed, and the next attempt may succeed.
    TurnedAway,
    /// The leader has lost its office before it knew the outcome of a write.
    Undecided,
}

/// Judges the results of reads.
pub(super) fn of_reads<R>(results: &mut [Outcome<R>]) -> Verdict {
    let Some(first_open) = results.iter().position(|result| !is_settled(result)) else {
        return Verdict::Final;
    };
    let open = &mut results[first_open..];
    if is_cut(&open[0]) {
        return Verdict::Cut { replies: first_open, need: allowance::for_rest(open) };
    }

    fail_cut_requests(open);
    of_refusals(results)
}

/// Judges the results of writes. Those that fail because of a session get that as their error.
pub(super) fn of_writes<C, R>(
    writes: &[SessionCommand<C>],
    results: &mut [Outcome<R>],
    is_in_doubt: bool,
) -> Verdict {
    let Some(first_open) = results.iter().position(|result| !is_settled(result)) else {
        return Verdict::Final;
    };
    // A later write with any other result may be in doubt. A busy one must not hide the cut,
    // because the same attempt would be cut again.
    let open = &mut results[first_open..];
    if is_cut(&open[0]) && open.iter().all(|result| is_cut(result) || is_busy(result)) {
        return Verdict::Cut { replies: first_open, need: allowance::for_rest(open) };
    }

    fail_cut_requests(open);
    if results.iter().any(is_forgotten) {
        return of_forgotten(writes, results, is_in_doubt);
    }
    if is_in_doubt && results.iter().any(is_busy) {
        return Verdict::BusyInDoubt;
    }
    of_refusals(results)
}

fn of_refusals<R>(results: &[Outcome<R>]) -> Verdict {
    if results.iter().all(is_busy) {
        Verdict::NoRoom
    } else if results.iter().any(is_turned_away) {
        Verdict::TurnedAway
    } else if results.iter().any(|result| effect(result) == RequestEffect::Unknown) {
        Verdict::Undecided
    } else {
        Verdict::Final
    }
}

/// Judges writes of which the cluster has forgotten a session or a reply. Each further copy with
/// the same numbers would find that missing again.
fn of_forgotten<C, R>(
    writes: &[SessionCommand<C>],
    results: &mut [Outcome<R>],
    is_in_doubt: bool,
) -> Verdict {
    let mut has_lost_own_session = false;
    for (write, result) in writes.iter().zip(results.iter_mut()) {
        // A client that has numbered its write itself is told what became of its session.
        let is_own_loss = is_forgotten(result) && matches!(write, SessionCommand::Always(_));
        has_lost_own_session |= is_own_loss;
        if is_own_loss || is_turned_away(result) {
            *result = Err(RouteError::SessionFailed);
        }
    }
    if !has_lost_own_session {
        return Verdict::Final;
    }

    // With new numbers, a write that has had an effect would have it twice.
    let have_all_failed =
        results.iter().all(|result| matches!(result, Err(RouteError::SessionFailed)));
    Verdict::SessionLost { may_renumber: have_all_failed && !is_in_doubt }
}

/// Lets cut requests fail like the first open one, if that was refused. They must not overtake it.
fn fail_cut_requests<R>(open: &mut [Outcome<R>]) {
    let [Err(first), later @ ..] = open else { return };
    if first.effect() == RequestEffect::None {
        for result in later.iter_mut().filter(|result| is_cut(result)) {
            *result = Err(first.clone());
        }
    }
}

/// Returns the effect of the copy that has got this result.
pub(super) fn effect<R>(result: &Outcome<R>) -> RequestEffect {
    match result {
        Ok(SessionReply::Reply(_) | SessionReply::Registered(_)) => RequestEffect::Applied,
        Ok(SessionReply::UnknownSession | SessionReply::Outdated) => RequestEffect::None,
        Err(error) => error.effect(),
    }
}

/// Returns whether a request needs no further attempt, and does not hold back later ones.
fn is_settled<R>(result: &Outcome<R>) -> bool {
    effect(result) == RequestEffect::Applied || matches!(result, Err(RouteError::Refused(_)))
}

/// Returns whether a request was not executed, for a reason that concerns only the router.
pub(super) fn is_turned_away<R>(result: &Outcome<R>) -> bool {
    matches!(result, Err(RouteError::NotLeader | RouteError::Cut { .. }))
}

fn is_cut<R>(result: &Outcome<R>) -> bool {
    matches!(result, Err(RouteError::Cut { .. }))
}

fn is_busy<R>(result: &Outcome<R>) -> bool {
    matches!(result, Err(RouteError::Busy))
}

fn is_forgotten<R>(result: &Outcome<R>) -> bool {
    matches!(result, Ok(SessionReply::UnknownSession | SessionReply::Outdated))
}

#[test]
fn a_cut_pauses_the_batch_unless_a_later_write_may_have_an_effect() {
    let is_paused = |last| {
        let mut results = [Ok(SessionReply::Reply(())), Err(RouteError::Cut { needs: 9 }), last];
        let writes = [(); 3].map(SessionCommand::Always);
        matches!(of_writes(&writes, &mut results, false), Verdict::Cut { replies: 1, .. })
    };
    assert!(is_paused(Err(RouteError::Busy)));
    assert!(!is_paused(Err(RouteError::InDoubt)));
    assert!(!is_paused(Ok(SessionReply::Reply(()))));
}
