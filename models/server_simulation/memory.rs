//! Checks that each server keeps the shares of its budget, and that requests return their memory.
//!
//! A gate is asked before a step, so the last step may exceed a share. The bounds here name that step.

use crate::process::KvServer;
use crate::violation::{RESOURCES_ARE_BOUNDED, Violation};
use crate::world::World;
use quorate_runtime::SMALL_REQUEST;

/// More than the memory of the entries without commands that one step adds, in bytes.
const WITHOUT_COMMANDS: u64 = 200;
/// The unit in which a connection buffers its input, in bytes.
const CHUNK: u64 = 64 * 1024;

/// The number of reads in a batch below cluster version 4, where no allowance limits their replies.
const READS_WITHOUT_ALLOWANCE: usize = 64;

/// The name of a share, its used bytes, and their bound.
type Use = (&'static str, u64, u64);

impl World {
    /// Checks the shares of a server that has just run.
    pub(crate) fn check_shares(&mut self, number: usize) -> Result<(), Violation> {
        let Some(budget) = self.thresholds.budget else { return Ok(()) };
        let clients = self.plan.clients as u64;
        let old_replies =
            self.plan.upgrade_at.map_or(0, |_| READS_WITHOUT_ALLOWANCE * self.plan.longest_value());
        let Some(process) = &mut self.machines[number].process else { return Ok(()) };
        let now = process.server().map_or(0, |server| server.client().memory().log());
        let before = std::mem::replace(&mut process.log_memory, now);
        self.check_uses(number, |server| {
            let (memory, (requests, input)) = (server.client().memory(), server.client_memory());
            let extended = if now > before + WITHOUT_COMMANDS { before } else { 0 };
            vec![
                // A follower also has room for the unapplied entries of its leader.
                ("a log that still takes commands", extended, budget.log + budget.unapplied),
                ("forwarded requests", memory.forwarded.used(), budget.requests),
                // Each connection keeps the rest of one small read after its turn.
                (
                    "requests",
                    requests.used(),
                    budget.requests + clients * (SMALL_REQUEST / 2 + old_replies as u64),
                ),
                (
                    "buffered input",
                    input as u64,
                    budget.requests + CHUNK + clients * SMALL_REQUEST / 2,
                ),
            ]
        })
    }

    /// Checks that an idle server without clients has no memory of requests left.
    pub(crate) fn check_returned_memory(&mut self, number: usize) -> Result<(), Violation> {
        self.check_uses(number, |server| {
            let (requests, input) = server.client_memory();
            let forwarded = &server.client().memory().forwarded;
            let turns = u64::from(requests.is_turn_taken()) + u64::from(forwarded.is_turn_taken());
            vec![
                ("forwarded requests", forwarded.used(), 0),
                ("requests", requests.used(), 0),
                ("buffered input", input as u64, 0),
                ("turns", turns, 0),
            ]
        })
    }

    fn check_uses(
        &mut self,
        number: usize,
        uses: impl Fn(&KvServer) -> Vec<Use>,
    ) -> Result<(), Violation> {
        let machine = &mut self.machines[number];
        let Some(server) = machine.process.as_mut().and_then(|process| process.server()) else {
            return Ok(());
        };
        match uses(server).into_iter().find(|(_, used, most)| used > most) {
            None => Ok(()),
            Some((share, used, most)) => {
                let why =
                    format!("{} counts {used} for {share}; expected at most {most}", machine.id);
                Err(Violation::new(RESOURCES_ARE_BOUNDED, why))
            }
        }
    }
}
