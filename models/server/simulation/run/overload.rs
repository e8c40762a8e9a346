//! The last phase of a run: crowds fill the memory of the servers, while bystanders send small
//! requests. No fault can excuse an error any more.

use crate::checks::{bystanders, leftovers};
use crate::run::Simulation;
use crate::time::{MILLISECOND, SECOND, Time};
use crate::violation::Violation;
use crate::workload::caller::Caller;
use crate::workload::crowds::{DOCUMENT, crowd, vary_shares};

/// The number of times that each bystander asks. Together, they outlast a wait for memory.
const ROUNDS: usize = 12;

/// The number of bytes that a client of a crowd sends and reads in a round.
const TRICKLE: usize = 1_000;

/// The time after which a bystander looks for its reply again.
const POLL: Time = 10 * MILLISECOND;

impl Simulation {
    pub(super) fn run_overload(&mut self) -> Result<(), Violation> {
        let world = &mut self.world;
        let is_judged = bystanders::count(world, &mut self.coverage);
        if !is_judged {
            return Ok(());
        }

        tracing::info!("slow and large clients arrive");
        let mut homes = world.places.clone();
        homes.retain(|home| world.machines[*home].is_serving && world.is_member(*home));
        vary_shares(world, &homes);

        // After a large reply, a connection expects more of them.
        let mut callers =
            Vec::from_iter(homes.iter().filter_map(|home| Caller::connect(world, *home)));
        self.ask_all(&mut callers[..1], &["SET", "document", &"-".repeat(DOCUMENT)])?;
        self.ask_all(&mut callers, &["GET", "document"])?;

        let mut crowds =
            Vec::from_iter(homes.iter().flat_map(|home| crowd(&mut self.world, *home)));
        for command in ["GET", "DEL"].into_iter().cycle().take(ROUNDS) {
            crowds.iter_mut().for_each(|caller| caller.transfer(TRICKLE));
            self.ping_all(&mut callers)?;
            self.ask_all(&mut callers, &[command, "bystander"])?;
        }

        drop(crowds);
        drop(callers);
        self.run_for(self.world.plan.request_timeout + SECOND)?;
        homes.into_iter().try_for_each(|home| leftovers::check_memory(&self.world.machines[home]))
    }

    fn ping_all(&mut self, callers: &mut [Caller]) -> Result<(), Violation> {
        for caller in callers.iter_mut() {
            caller.queue(&["PING"]);
            caller.transfer(DOCUMENT);
        }
        self.run_for(bystanders::PING_TIME)?;

        for caller in callers {
            caller.transfer(DOCUMENT);
            bystanders::check_ping(caller.home, caller.take_reply())?;
        }
        Ok(())
    }

    /// Sends a command on each connection, and waits for all replies.
    fn ask_all(&mut self, callers: &mut [Caller], words: &[&str]) -> Result<(), Violation> {
        callers.iter_mut().for_each(|caller| caller.queue(words));
        let mut waiting = Vec::from_iter(callers);
        let deadline = self.world.now + self.world.plan.request_timeout + 10 * SECOND;

        while !waiting.is_empty() {
            for caller in std::mem::take(&mut waiting) {
                caller.transfer(2 * DOCUMENT);
                match caller.take_reply() {
                    None if self.world.now < deadline => waiting.push(caller),
                    reply => bystanders::check_reply(caller.home, words, reply)?,
                }
            }

            let next = self.world.now + POLL;
            self.run(Time::MAX, |simulation| simulation.world.now >= next)?;
        }
        Ok(())
    }
}
