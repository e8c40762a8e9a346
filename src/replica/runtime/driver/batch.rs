//! The effects of all steps of a batch, which the driver performs together.

use quorate_core::{Applied, Effects, Envelope, Index, Outcome, Reply, RequestId, Timers, Write};

/// The reads and the accumulated effects of one batch. The buffers are reused.
pub(crate) struct Batch<C> {
    /// The accepted reads that the core has not seen.
    pub(crate) reads: Vec<RequestId>,
    /// The effects of one step.
    pub(crate) effects: Effects<C>,
    pub(crate) messages: Vec<Envelope<C>>,
    pub(crate) writes: Vec<Write<C>>,
    /// The end of the snapshot that replaces the state machine before `applied`.
    pub(crate) restored: Option<Index>,
    /// The entries that the state machine has yet to apply. A backlog stays for the next batch.
    pub(crate) applied: Option<Applied>,
    pub(crate) replies: Vec<Reply>,
    pub(crate) timers: Timers,
}

impl<C> Default for Batch<C> {
    fn default() -> Batch<C> {
        Batch {
            reads: Vec::new(),
            effects: Effects::default(),
            messages: Vec::new(),
            writes: Vec::new(),
            restored: None,
            applied: None,
            replies: Vec::new(),
            timers: Timers::default(),
        }
    }
}

impl<C> Batch<C> {
    /// Removes the replies that depend on entries which the state machine has yet to apply.
    pub(crate) fn take_early_replies(&mut self) -> Vec<Reply> {
        let Some(Applied { first, .. }) = self.applied else { return Vec::new() };
        let is_early = |reply: &mut Reply| match reply.outcome {
            Outcome::Written(index) | Outcome::Readable(index) => index >= first,
            _ => false,
        };
        self.replies.extract_if(.., is_early).collect()
    }

    /// Removes the reads that the core has not seen, and returns a refusal for each.
    pub(crate) fn refuse_reads(&mut self) -> impl Iterator<Item = Reply> {
        self.reads.drain(..).map(|request| Reply { request, outcome: Outcome::Busy })
    }

    /// Adds the effects of the last step to those of the batch.
    pub(crate) fn add_effects(&mut self) {
        let effects = &mut self.effects;
        self.messages.append(&mut effects.send);
        self.writes.extend(effects.write.take());
        self.replies.append(&mut effects.reply);
        self.timers.election |= effects.timers.election;
        self.timers.heartbeat |= effects.timers.heartbeat;
        self.restored = effects.restore.take().or(self.restored);
        if let Some(Applied { first, last }) = effects.apply {
            // The core applies in order, so this range continues the previous one.
            let first = self.applied.map_or(first, |before| before.first);
            self.applied = Some(Applied { first, last });
        }
        effects.clear();
    }
}
