//! Cuts single links between servers, in one direction or in both.

use crate::clock::Time;
use crate::fault_states::Cut;
use crate::plan::{Fault, RETRANSMISSION};
use crate::world::{Event, World};

impl World {
    /// Blocks the bytes from the server of a fault to a peer, and perhaps those back.
    pub(crate) fn begin_cut(&mut self, fault: Fault, peer: usize, is_two_way: bool) {
        let ends = [fault.server, peer];
        ends.into_iter().for_each(|end| self.note_fault_of(end));
        self.cuts.push(Cut { fault, ends, is_two_way });
        self.note_change();
        self.add(self.now + fault.length, Event::EndCuts);
    }

    /// Repairs the links whose faults end by this time.
    pub(crate) fn end_cuts(&mut self, by: Time) {
        let is_over = |cut: &Cut| cut.fault.at + cut.fault.length <= by;
        while let Some(position) = self.cuts.iter().position(is_over) {
            let Cut { fault, ends: [from, to], .. } = self.cuts.remove(position);
            tracing::info!("fault {} ends", fault.number);
            self.service.repaired_at.extend([([from, to], self.now), ([to, from], self.now)]);
            self.clocks.note_delay(self.now..self.now, self.now - fault.at + RETRANSMISSION.0);
            self.note_late_hello(fault);
            self.resend(from);
            self.note_change();
        }
    }

    /// Returns whether a cut blocks the bytes from one host to another.
    pub(crate) fn is_cut(&self, [from, to]: [usize; 2]) -> bool {
        let blocks = |cut: &Cut| cut.ends == [from, to] || cut.is_two_way && cut.ends == [to, from];
        self.cuts.iter().any(blocks)
    }

    /// Returns whether a machine has a cut link to this peer, or to any if there is none.
    pub(crate) fn has_cut(&self, machine: usize, peer: Option<usize>) -> bool {
        let mut own = self.cuts.iter().filter(|cut| cut.ends.contains(&machine));
        own.any(|cut| peer.is_none_or(|peer| peer != machine && cut.ends.contains(&peer)))
    }
}
