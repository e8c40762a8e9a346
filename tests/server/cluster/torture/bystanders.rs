//! Well-behaved clients beside the greedy ones. Each keeps its connection, and sends small requests.

use super::greedy_clients::SHARED;
use quorate_kv::resp::Value;
use quorate_server_support::Client;
use std::thread;
use std::time::Duration;

/// The pause between two requests.
const PAUSE: Duration = Duration::from_millis(20);

/// Parts of the errors of a server that lacks the memory for a request.
const MEMORY_REFUSALS: [&str; 2] = ["fill the memory", "max-input-bytes"];

/// Parts of the errors of a request whose time has run out.
const TIMEOUTS: [&str; 3] = [" in time", "INDOUBT ", "no leader is known"];

/// A client of one server.
pub(super) struct Bystander {
    port: u16,
    client: Option<Client>,
}

/// What a bystander has seen in one round.
#[derive(Default, Debug)]
pub(super) struct Experience {
    pub(super) successes: usize,
    /// The command and the error of each request that has failed.
    pub(super) failures: Vec<(&'static str, String)>,
}

impl Bystander {
    pub(super) fn new(port: u16) -> Bystander {
        Bystander { port, client: None }
    }

    /// Reads a large value, so that the server expects more of them on this connection. Connects
    /// again if the server has restarted.
    pub(super) fn prepare(&mut self) {
        for key in [0, SHARED] {
            let _ = self.request(&["GET", &key.to_string()]);
        }
    }

    /// Reads and writes until the round is over, and at least once.
    pub(super) fn run(&mut self, is_over: impl Fn() -> bool) -> Experience {
        let mut experience = Experience::default();
        loop {
            for words in [&["GET", "bystander"][..], &["SET", "bystander", "1"]] {
                match self.request(words) {
                    Ok(()) => experience.successes += 1,
                    Err(why) => experience.failures.push((words[0], why)),
                }
                thread::sleep(PAUSE);
            }
            if is_over() {
                return experience;
            }
        }
    }

    fn request(&mut self, words: &[&str]) -> Result<(), String> {
        let connect = || Client::connect(self.port, Duration::from_secs(120));
        let mut client =
            self.client.take().map_or_else(connect, Ok).map_err(|why| why.to_string())?;
        let reply = client.request(words).map_err(|why| why.to_string())?;
        self.client = Some(client);
        if let Value::Error(why) = reply { Err(why.into()) } else { Ok(()) }
    }
}

impl Experience {
    /// Checks that all requests with this command have succeeded, unless the store or the log was
    /// full. A timeout says only that this machine is slow, so the simulation checks for those.
    pub(super) fn assert_served(&self, command: &str) {
        for (_, why) in self.failures.iter().filter(|(failed, _)| *failed == command) {
            let is_timeout = TIMEOUTS.iter().any(|part| why.contains(part));
            assert!(is_timeout || why.starts_with("OOM "), "{command}: {why}");
        }
    }

    /// Checks that no request was refused for memory, whatever else has happened.
    pub(super) fn assert_no_refusal(&self) {
        for (command, why) in &self.failures {
            assert!(!MEMORY_REFUSALS.iter().any(|part| why.contains(part)), "{command}: {why}");
        }
    }
}
