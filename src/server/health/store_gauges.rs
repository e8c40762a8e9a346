//! Reads the size and the time of the store, even if a driver hangs with its lock.

use crate::state_machine::SharedStore;
use quorate_runtime::sync::{Mutex, thread};
use std::time::Duration;

/// The number of attempts to lock the store, and the pause after each.
const ATTEMPTS: u32 = 20;
const PAUSE: Duration = Duration::from_millis(1);

/// The state of a store.
#[derive(Clone, Copy, Default)]
pub(crate) struct Reading {
    pub(crate) keys: u64,
    /// The estimated memory.
    pub(crate) bytes: u64,
    /// The latest timestamp that any command has carried, in milliseconds since 1970.
    pub(crate) time: u64,
}

/// The last reading of a store.
#[derive(Default)]
pub(crate) struct StoreGauges(Mutex<Reading>);

impl StoreGauges {
    /// Returns a new reading, or the last one if the store stays locked.
    pub(crate) fn read(&self, store: &SharedStore) -> Reading {
        let last = || self.0.lock();
        for _ in 0..ATTEMPTS {
            if let Some(store) = store.try_lock() {
                let (keys, bytes) = (store.len() as u64, store.footprint());
                *last() = Reading { keys, bytes, time: store.time() };
                break;
            }
            thread::sleep(PAUSE);
        }
        *last()
    }
}
