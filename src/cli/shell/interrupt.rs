//! Handles requests to stop: Ctrl-C, SIGTERM, and end of file on standard input.
//!
//! The first signal stops the work gracefully. The second one exits the process immediately.

use crate::cli::shell::exit::{Exit, Failure};
use quorate_models::Stopper;
use std::io::Read;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::thread;

/// Calls a function on the first signal.
fn on_signal(stop: impl Fn() + Send + 'static) -> Result<(), Failure> {
    let is_second = AtomicBool::new(false);
    let handler = move || {
        if is_second.swap(true, Ordering::Relaxed) {
            std::process::exit(i32::from(Exit::Incomplete as u8));
        }
        stop();
    };
    ctrlc::set_handler(handler)
        .map_err(|error| Failure::new(Exit::Unavailable, format_args!("signals: {error}")))
}

/// Returns a stopper that signals use to end a search, which then reports its results so far.
pub(crate) fn stopper() -> Result<Stopper, Failure> {
    let stopper = Stopper::default();
    let stopped = stopper.clone();
    on_signal(move || stopped.interrupt())?;
    Ok(stopper)
}

/// Returns a channel that receives a message on the first signal.
pub(crate) fn stop_signals() -> Result<(Sender<()>, Receiver<()>), Failure> {
    let (sender, receiver) = channel();
    let signals = sender.clone();
    on_signal(move || {
        let _ = signals.send(());
    })?;
    Ok((sender, receiver))
}

/// Sends a message when standard input ends, which also happens when the parent process dies.
pub(crate) fn stop_when_input_ends(sender: Sender<()>) -> Result<(), Failure> {
    let wait = move || {
        let (mut input, mut bytes) = (std::io::stdin().lock(), [0; 64]);
        while input.read(&mut bytes).is_ok_and(|count| count > 0) {}
        let _ = sender.send(());
    };
    let thread = thread::Builder::new().name("input".into()).spawn(wait);
    thread
        .map(drop)
        .map_err(|error| Failure::new(Exit::Unavailable, format_args!("thread: {error}")))
}
