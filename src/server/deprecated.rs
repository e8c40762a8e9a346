//! The names that release 833d06f has for the items of this crate.

#![expect(missing_docs, reason = "each note names the item that an alias stands for")]

use crate::{ClientMetrics, KvServer, Report, Watcher};

#[deprecated(note = "use `ClientMetrics`")]
pub type ClientFigures = ClientMetrics;
#[deprecated(note = "use `quorate_kv::Command`")]
pub type Command = quorate_kv::Command;
#[deprecated(note = "use `KvServer`")]
pub type Node = KvServer;

impl Watcher {
    #[deprecated(note = "use `report`")]
    pub fn look(&self) -> Report {
        self.report()
    }
}
