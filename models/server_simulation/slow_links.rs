//! Slows down the links between all servers, sends a large write, and checks that the leader stays.

use crate::client::Connection;
use crate::clock::{MILLISECOND, SECOND, Time};
use crate::coverage::Rule;
use crate::excuse::Excuse;
use crate::fault_states::SlowLinks;
use crate::history::Call;
use crate::network::Direction;
use crate::plan::Fault;
use crate::violation::{LOAD_IS_NO_FAILURE, Violation};
use crate::world::{Event, World};

/// The time for one byte at 10 Mbit/s. Each direction of each connection has this rate.
const TIME_PER_BYTE: Time = 800;

/// The number of bytes that arrive together.
const SEGMENT: usize = 8_192;

/// The length of the large value. One link takes longer for it than any election timeout.
const LARGE: usize = 500_000;

impl World {
    pub(crate) fn begin_slow_links(&mut self, fault: Fault) {
        let is_reliable = self.plan.loss == 0 && self.plan.sync.1 < 30 * MILLISECOND;
        let calm = (self.committed.lock().term, self.operator.begun);
        let calm = (is_reliable && self.is_calm_for(SECOND)).then_some(calm);
        self.slow_links = Some(SlowLinks { fault, calm });
        self.note_change();
        self.add(self.now + fault.length, Event::EndSlowLinks);
        let writer = self.clients.iter_mut().find(|client| {
            let is_open = matches!(client.connection, Connection::Open(_));
            client.home == fault.server && is_open && client.silent_since.is_none()
        });
        if let Some(writer) = writer {
            let value = self.now.to_string() + &"-".repeat(LARGE.min(self.plan.longest_value()));
            // The value expires, so that snapshots stay small.
            let words = ["SET".into(), "large".into(), value, "PX".into(), "1".into()];
            writer.request(Call::LargeWrite, &words, self.now);
            writer.flush();
        }
    }

    /// Makes the links fast, and checks that no other server was elected without another reason.
    pub(crate) fn end_slow_links(&mut self) -> Result<(), Violation> {
        let Some(SlowLinks { fault, calm }) = self.slow_links.take() else { return Ok(()) };
        tracing::info!("fault {} ends", fault.number);
        let (term, is_only_fault) = (self.committed.lock().term, self.changed_at <= fault.at);
        self.note_change();
        let excuse = Excuse::first([
            (self.plan.loss > 0, Excuse::PacketLoss),
            (self.plan.sync.1 >= 30 * MILLISECOND, Excuse::SlowDisks),
            (calm.is_none(), Excuse::EarlierFault),
            (!is_only_fault, Excuse::LaterFault),
            (calm.is_some_and(|(_, begun)| begun != self.operator.begun), Excuse::Change),
        ]);
        self.coverage.count(Rule::SlowLinks, excuse);
        match calm {
            Some((before, begun))
                if is_only_fault && begun == self.operator.begun && term > before =>
            {
                let why = format!("slow links have led to an election in term {term}");
                Err(Violation::new(LOAD_IS_NO_FAILURE, why))
            }
            _ => Ok(()),
        }
    }

    /// Plans the arrival of the segments before a position, on a link that is free at `free_at`.
    /// Returns the time at which the last byte is sent.
    pub(crate) fn send_slowly(&mut self, direction: Direction, end: u64, free_at: Time) -> Time {
        let first = self.network.wires().queue(direction, end, TIME_PER_BYTE);
        let sent_at = |position: u64| free_at + (position - first) * TIME_PER_BYTE;
        for position in (first..end).step_by(SEGMENT).skip(1) {
            let at = sent_at(position) + self.latency();
            self.add(at, Event::Arrive { direction, position, is_end: false });
        }
        sent_at(end)
    }
}

#[cfg(test)]
mod tests {
    use super::{LARGE, TIME_PER_BYTE};
    use crate::plan::{FaultKind, Plan, SECOND};
    use crate::testing::{begin, calm_plan, started};

    /// The next request would come after seconds.
    #[test]
    fn an_idle_client_does_not_wait_after_its_large_write() {
        let (mut world, leader) = started(Plan { clients: 8, rate: 1, ..calm_plan() });
        begin(&mut world, FaultKind::SlowLinks, leader, 2);
        world.clients.iter_mut().for_each(|client| client.next_at = 20 * SECOND);
        world.run(8 * SECOND, |_| false).expect("no violation");
    }

    #[test]
    fn forwarded_large_write_crosses_two_slow_links_without_an_election() {
        let (mut world, leader) = started(Plan { buffer: 256 << 10, ..calm_plan() });
        let (follower, begun) = ((leader + 1) % 3, world.now);
        begin(&mut world, FaultKind::SlowLinks, follower, 2);
        assert!(world.slow_links.as_ref().is_some_and(|slow| slow.calm.is_some()));
        let is_answered = |world: &crate::world::World| world.clients[follower].pending.is_empty();
        world.run(begun + 2 * SECOND, is_answered).expect("no violation");
        let links = (world.now - begun) / (LARGE as u64 * TIME_PER_BYTE);
        assert_eq!(links, 2, "after {} ns", world.now - begun);
        assert_eq!(world.clients[follower].waits_since, None, "the write is a success");
        world.run_to_the_end().expect("no violation");
    }
}
