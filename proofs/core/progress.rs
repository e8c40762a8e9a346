//! Shows the steps that take long. An edit that adds a loop can multiply the paths of a step.

use std::collections::BTreeMap;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

/// The time between two reports, and the age at which a step appears in them.
pub const INTERVAL: Duration = Duration::from_secs(10);

/// The running steps, by their names.
#[derive(Default)]
pub struct Progress(Mutex<BTreeMap<String, Running>>);

struct Running {
    begun: Instant,
    paths: usize,
}

impl Progress {
    /// Runs a step. `work` gets a function that takes the number of its paths so far.
    pub fn of_step<T>(&self, name: &str, work: impl FnOnce(&dyn Fn(usize)) -> T) -> T {
        let begun = Instant::now();
        let note = |paths| _ = self.running().insert(name.into(), Running { begun, paths });
        note(0);
        let result = work(&note);
        self.running().remove(name);
        result
    }

    /// Runs `work`. Meanwhile, another thread passes a line about each long step to `show`, so a
    /// step that is stuck within one path appears too.
    pub fn shown_during<T>(
        &self,
        interval: Duration,
        show: impl Fn(String) + Send,
        work: impl FnOnce() -> T,
    ) -> T {
        std::thread::scope(|scope| {
            // The end of this closure drops the sender, also after a panic.
            let (_sender, ended) = mpsc::channel::<()>();
            scope.spawn(move || {
                while ended.recv_timeout(interval) == Err(RecvTimeoutError::Timeout) {
                    self.lines(interval).into_iter().for_each(&show);
                }
            });
            work()
        })
    }

    fn lines(&self, min_age: Duration) -> Vec<String> {
        let running = self.running();
        let long = running.iter().filter(|(_, step)| step.begun.elapsed() >= min_age);
        long.map(|(name, Running { begun, paths })| {
            format!("{name:<40}{paths:>5} paths so far, after {} s", begun.elapsed().as_secs())
        })
        .collect()
    }

    fn running(&self) -> MutexGuard<'_, BTreeMap<String, Running>> {
        self.0.lock().expect("no thread panics with this lock")
    }
}
