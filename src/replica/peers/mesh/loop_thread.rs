//! The handle of the thread that runs the peer event loop.

use crate::mesh::network::ReportPanic;
use crate::mesh::panic_report::PanicReport;
use crate::mesh::turn::Messages;
use crate::net::tls_stream::MaybeTlsStream;
use quorate_runtime::mailbox::Mailbox;
use quorate_runtime::sync::panic_text;
use quorate_runtime::sync::thread::{self, JoinHandle};
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;

/// The messages for the thread.
pub(crate) type Inbox = Arc<Mailbox<Messages<MaybeTlsStream>>>;

/// The thread of an event loop. Dropping this closes the connections, and ends the thread.
pub struct LoopThread {
    inbox: Inbox,
    panic: Arc<PanicReport>,
    thread: Option<JoinHandle<()>>,
}

impl LoopThread {
    /// Starts the thread. `run` must return when its inbox tells it to stop.
    pub(crate) fn spawn(inbox: Inbox, run: impl FnOnce() + Send + 'static) -> io::Result<Self> {
        let panic = Arc::new(PanicReport::default());
        let report = Arc::clone(&panic);
        let thread = thread::Builder::new().name("peers".into()).spawn(move || {
            if let Err(panic) = catch_unwind(AssertUnwindSafe(run)) {
                report.set_text(panic_text(panic.as_ref()).to_owned());
            }
        })?;
        Ok(LoopThread { inbox, panic, thread: Some(thread) })
    }

    /// Gives the event loop a turn.
    pub(crate) fn wake(&self) {
        let _ = self.inbox.push(|messages| messages.has_new_cluster = true);
    }

    /// Sets the function that gets the text of a panic of the thread.
    pub(crate) fn report_panic_to(&self, report: ReportPanic) {
        self.panic.set_receiver(report);
    }
}

impl Drop for LoopThread {
    fn drop(&mut self) {
        let _ = self.inbox.push(|messages| messages.is_stopping = true);
        if let Some(thread) = self.thread.take() {
            // The thread catches its panics.
            let _ = thread.join();
        }
    }
}
