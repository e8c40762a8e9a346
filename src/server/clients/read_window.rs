//! Limits the number of reads in a batch, so that their replies stay small.
//!
//! A follower receives all replies of a batch at once, and holds them until its client has read
//! them. Their size is unknown when the batch starts, so the window follows the last batch.

/// The window at the beginning of a pipeline.
const INITIAL: usize = 64;
/// The maximum ratio of the window to the last batch.
const GROWTH: usize = 4;
/// The intended size of the replies of a batch, in bytes.
const REPLY_BYTES: usize = 4 * 1024 * 1024;

/// The number of reads at which the batch of a connection is full.
pub(crate) struct ReadWindow(usize);

impl Default for ReadWindow {
    fn default() -> ReadWindow {
        ReadWindow(INITIAL)
    }
}

impl ReadWindow {
    pub(crate) fn is_full(&self, reads: usize) -> bool {
        reads >= self.0
    }

    /// Adapts the window to a batch of reads whose replies have this total size.
    pub(crate) fn on_replies(&mut self, reads: usize, bytes: usize) {
        let fitting = REPLY_BYTES / (bytes / reads.max(1)).max(1);
        self.0 = fitting.clamp(1, (GROWTH * reads).max(INITIAL));
    }
}

#[test]
fn window_grows_with_small_replies_and_shrinks_with_large_ones() {
    let mut window = ReadWindow::default();
    let batches = [(64, 100, 256), (256, 0, 1024), (1, 100, 64), (64, 1 << 20, 4), (4, 5 << 20, 1)];
    for (reads, each, expected) in batches {
        window.on_replies(reads, reads * each);
        assert!(window.is_full(expected) && !window.is_full(expected - 1), "{reads} of {each}");
    }
}
