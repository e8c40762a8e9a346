//! The journal of an endurance run: lines of JSON, from which `cargo xtask endurance` computes its
//! sums and its verdict.
//!
//! Each line has a time and one record, which its key names. `tests/xtask/src/endurance/journal.rs`
//! reads them. Later runs append to the same file.

use super::Torture;
use quorate_support::footprint::{disk, memory};
use serde_json::{Value, json};
use std::fs::{self, File};
use std::io::Write;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

#[derive(Clone)]
pub(super) struct Journal(Arc<File>);

impl Journal {
    /// Continues the journal in a file.
    pub(super) fn open(file: &Path) -> Journal {
        let opened = File::options().append(true).create(true).open(file);
        Journal(Arc::new(opened.unwrap_or_else(|error| panic!("{}: {error}", file.display()))))
    }

    /// Appends a record.
    pub(super) fn write(&self, kind: &str, record: Value) {
        let now = SystemTime::UNIX_EPOCH.elapsed().expect("a time after 1970").as_secs_f64();
        let line = format!("{}\n", json!({ "time": now, kind: record }));
        (&*self.0).write_all(line.as_bytes()).expect("written");
    }

    pub(super) fn event(&self, kind: &str, what: &str) {
        self.write("event", json!({ "kind": kind, "what": what }));
    }
}

impl Torture {
    /// Writes the latencies since the last sample into the journal, and the usage of each server.
    pub(super) fn sample(&self) {
        let Some(journal) = &self.journal else { return };
        let latencies = self.load().take_latencies();
        // By the nearest-rank method.
        let percentile = |percent: usize| {
            let rank = (percent * latencies.len()).div_ceil(100);
            latencies.get(rank.saturating_sub(1)).map(Duration::as_secs_f64)
        };
        let servers = self.members.map(|index| {
            let pid = self.cluster.pid(index);
            let descriptors = fs::read_dir(format!("/proc/{pid}/fd")).map(Iterator::count).ok();
            let disk = disk(&self.cluster.data(index)).expect("readable");
            json!({ "memory": memory(pid), "descriptors": descriptors, "disk": disk })
        });
        let record = json!({
            "operations": latencies.len(),
            "p50": percentile(50),
            "p99": percentile(99),
            "max": percentile(100),
            "servers": servers,
        });
        journal.write("sample", record);
    }
}
