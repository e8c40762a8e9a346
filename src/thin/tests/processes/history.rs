//! Clients that record their operations for `quorate history`.

use crate::cluster::{Connection, is_executed};
use serde_json::{Value, json};
use std::io;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};

/// The events of all clients, in the order of real time.
#[derive(Default)]
pub(crate) struct History {
    events: Mutex<Vec<Value>>,
    last_number: AtomicU64,
}

/// An operation that was invoked. Each counts as a process of its own.
pub(crate) struct Operation {
    pub(crate) command: String,
    event: Value,
}

impl History {
    pub(crate) fn get(&self, key: &str) -> Operation {
        self.invoke(format!("get {key}"), json!({"f": "get", "key": key, "value": null}))
    }

    /// Invokes a write of a value that no other operation writes.
    pub(crate) fn set(&self, key: &str) -> Operation {
        let value = self.next_number().to_string();
        self.invoke(format!("set {key} {value}"), json!({"f": "set", "key": key, "value": value}))
    }

    pub(crate) fn cas(&self, key: &str, old: &str) -> Operation {
        let new = self.next_number().to_string();
        let event = json!({"f": "cas", "key": key, "value": [old, new]});
        self.invoke(format!("cas {key} {old} {new}"), event)
    }

    /// Sends an operation, and records its answer. Returns that if the operation was executed.
    pub(crate) fn perform(
        &self,
        operation: Operation,
        connection: &mut Connection,
    ) -> Option<String> {
        let answer = connection.ask(&operation.command);
        self.complete(operation, answer)
    }

    /// Records the answer to an operation, and returns it if the operation was executed.
    pub(crate) fn complete(
        &self,
        Operation { mut event, .. }: Operation,
        answer: io::Result<String>,
    ) -> Option<String> {
        let answer = answer.unwrap_or_else(|_| "unknown".into());
        let outcome = match answer.split_once(' ').unwrap_or((&answer, "")) {
            ("ok" | "none", _) => "ok",
            ("value", value) => {
                event["value"] = json!(value);
                "ok"
            }
            ("mismatch" | "redirect" | "busy", _) | ("no", "leader") => "fail",
            ("unknown", _) => "info",
            _ => panic!("an unexpected answer: {answer}"),
        };
        event["type"] = json!(outcome);
        self.events.lock().unwrap().push(event);
        is_executed(&answer).then_some(answer)
    }

    /// Returns how many operations of a function have succeeded.
    pub(crate) fn successes(&self, function: &str) -> usize {
        let events = self.events.lock().unwrap();
        events.iter().filter(|event| event["f"] == function && event["type"] == "ok").count()
    }

    pub(crate) fn json_lines(&self) -> String {
        self.events.lock().unwrap().iter().map(|event| format!("{event}\n")).collect()
    }

    fn invoke(&self, command: String, mut event: Value) -> Operation {
        event["process"] = json!(self.next_number());
        event["type"] = json!("invoke");
        self.events.lock().unwrap().push(event.clone());
        Operation { command, event }
    }

    fn next_number(&self) -> u64 {
        self.last_number.fetch_add(1, Ordering::Relaxed) + 1
    }
}
