//! The report on steps that take long.

use quorate_core_proof::progress::{INTERVAL, Progress};
use std::sync::mpsc;
use std::time::Duration;

#[test]
fn a_running_step_is_shown_with_its_paths() {
    let progress = Progress::default();
    let (sender, lines) = mpsc::channel();
    let show = move |line| _ = sender.send(line);
    progress.shown_during(Duration::from_millis(1), show, || {
        progress.of_step("propose", |on_path| {
            on_path(42);
            let mut shown = std::iter::from_fn(|| lines.recv_timeout(INTERVAL).ok()).take(1000);
            assert!(shown.any(|line| line.starts_with("propose ") && line.contains(" 42 paths ")));
        });
    });
}
