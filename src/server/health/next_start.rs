//! What a server knows about its next start.
//!
//! Finding out reads files and makes connections, so a thread of the command does it. A client asks
//! for a *rehearsal* with `INFO restart`, and gets a number. Once the server reports that number as
//! done, its findings are younger than the request.

use quorate_core::ServerId;
use quorate_replica::log_messages::names;
use quorate_runtime::sync::Mutex;

/// The result of a rehearsal.
#[derive(Clone, Default, Debug)]
pub struct Rehearsal {
    /// The first reason why this server would not serve after a restart, with its remedy.
    pub obstacle: Option<String>,
    /// The peers that this server would not find by itself.
    pub awaited: Vec<ServerId>,
    /// Each peer to which no new connection succeeds, with the reason and its remedy.
    pub unreached: Vec<(ServerId, String)>,
}

/// The findings about the next start of one server.
#[derive(Default, Debug)]
pub struct NextStart(Mutex<Findings>);

#[derive(Default, Debug)]
struct Findings {
    /// The reason why the next start would be refused, with its remedy.
    refusal: Option<String>,
    /// Whether a thread performs rehearsals.
    is_rehearsed: bool,
    requested: u64,
    done: u64,
    last: Rehearsal,
}

impl NextStart {
    /// Announces that the caller will perform the rehearsals.
    pub fn offer_rehearsals(&self) {
        self.0.lock().is_rehearsed = true;
    }

    /// Returns the number of the last request, unless it is done.
    pub fn open_request(&self) -> Option<u64> {
        let findings = self.0.lock();
        (findings.requested > findings.done).then_some(findings.requested)
    }

    /// Publishes a rehearsal that has begun after this request.
    pub fn publish(&self, request: u64, rehearsal: Rehearsal) {
        let mut findings = self.0.lock();
        findings.done = request;
        findings.last = rehearsal;
    }

    /// Sets or clears the reason why the next start would be refused.
    pub fn set_refusal(&self, refusal: Option<String>) {
        self.0.lock().refusal = refusal;
    }

    pub(crate) fn refusal(&self) -> Option<String> {
        self.0.lock().refusal.clone()
    }

    /// Requests a rehearsal, and returns the fields of `INFO restart`.
    pub(crate) fn request(&self) -> Vec<(String, String)> {
        let mut findings = self.0.lock();
        if !findings.is_rehearsed {
            return Vec::new();
        }
        findings.requested += 1;

        let Rehearsal { obstacle, awaited, unreached } = findings.last.clone();
        let mut fields = vec![
            ("rehearsal_requested".to_owned(), findings.requested.to_string()),
            ("rehearsal_done".to_owned(), findings.done.to_string()),
            ("restart_awaits".to_owned(), names(awaited).replace(' ', "")),
        ];
        fields.extend(obstacle.map(|why| ("restart_obstacle".to_owned(), why)));
        for (peer, why) in unreached {
            fields.push((format!("restart_unreached_{peer}"), why));
        }
        fields
    }
}
