//! Runs steps in several threads, and shows their progress.

use quorate_core_proof::progress::{self, Progress};
use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

/// The executor recurses as deeply as the code that it runs.
const STACK_BYTES: usize = 256 << 20;

/// Runs `work`, and meanwhile shows its long steps on standard error.
pub(crate) fn with_progress<T>(work: impl FnOnce(&Progress) -> T) -> T {
    let progress = Progress::default();
    progress.shown_during(progress::INTERVAL, |line| eprintln!("{line}"), || work(&progress))
}

/// Returns the results of `work` in the order of the items. After it returns false, no item starts.
pub(crate) fn in_parallel<T: Sync, R: Send>(
    items: &[T],
    threads: usize,
    work: &(dyn Fn(&T) -> (R, bool) + Sync),
) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let results = Mutex::new(BTreeMap::new());
    let worker = || {
        while let k = next.fetch_add(1, Ordering::Relaxed)
            && let Some(item) = items.get(k)
        {
            let (result, goes_on) = work(item);
            results.lock().expect("no thread panics with this lock").insert(k, result);
            next.fetch_add(if goes_on { 0 } else { items.len() }, Ordering::Relaxed);
        }
    };
    // The scope passes on the panic of a thread, so no result can be missing.
    std::thread::scope(|scope| {
        for _ in 0..threads.min(items.len()) {
            let thread = std::thread::Builder::new().stack_size(STACK_BYTES);
            thread.spawn_scoped(scope, worker).expect("the system starts a thread");
        }
    });
    results.into_inner().expect("no thread has panicked").into_values().collect()
}
