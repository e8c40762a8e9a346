//! The promises of forwarding.

/// A property that must hold in every run.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum Promise {
    /// No write takes effect twice.
    AtMostOnce,
    /// A write whose client is told that it had no effect never has one, whichever packets still
    /// arrive. Clients send only one copy, so this includes the errors of their sessions.
    NoEffectStaysTrue,
    /// A write takes effect only after those before it in its batch, and reads never go back.
    PipelineOrder,
    /// Each request gets its own reply, beside the request as its owner finds it in the batch.
    OwnReply,
    /// Each request ends within the request timeout.
    AnsweredInTime,
    /// Changes of the leader, lost connections and one lost packet cause no error and no timeout.
    OnlyADelay,
    /// If servers and links are only slow, an answer that arrives in time counts.
    SlowAnswerCounts,
    /// No client is told that no leader is known while its server knows one.
    ErrorNamesItsCause,
    /// The number of attempts is bounded by the numbers of requests and faults.
    BoundedAttempts,
    /// Nothing is kept for a batch that has ended.
    NoLeak,
    /// The numbers of batches grow, so results that are ignored once are ignored forever. The search
    /// relies on this when it drops them.
    FreshNumbers,
}
