//! Reports the panic of the network thread to its server.
//!
//! The network starts before its server, so the panic may come before its receiver. Whichever of the
//! two comes second makes the report.

use crate::mesh::network::ReportPanic;
use quorate_runtime::sync::Mutex;

/// The text of a panic, or its receiver, until the other one is known.
#[derive(Default)]
pub(crate) struct PanicReport(Mutex<Known>);

#[derive(Default)]
struct Known {
    text: Option<String>,
    receiver: Option<ReportPanic>,
}

impl PanicReport {
    pub(crate) fn set_text(&self, text: String) {
        let mut known = self.0.lock();
        match known.receiver.take() {
            Some(receiver) => receiver(&text),
            None => known.text = Some(text),
        }
    }

    pub(crate) fn set_receiver(&self, receiver: ReportPanic) {
        let mut known = self.0.lock();
        match &known.text {
            Some(text) => receiver(text),
            None => known.receiver = Some(receiver),
        }
    }
}

#[test]
fn a_panic_before_the_start_of_the_server_is_reported() {
    let slot = std::sync::Arc::new(quorate_runtime::ReplySlot::default());
    let receiver = std::sync::Arc::clone(&slot);
    let report = PanicReport::default();
    report.set_text("early".into());
    report.set_receiver(Box::new(move |text| receiver.put(text.to_owned())));
    assert_eq!(slot.take().as_deref(), Some("early"));
}
