//! Times the races of the workload, and checks their order at the end of a run.

use crate::client::Client;
use crate::coverage::Rule;
use crate::violation::Violation;
use crate::world::World;
use quorate_kv::resp::Value;
use quorate_kv::{Query, Reply};

impl World {
    /// Brings the next request of an idle client forward, if a race needs a reader. At the usual
    /// rates, the write of the race would otherwise be applied long before the reads arrive.
    pub(crate) fn hasten_reader(&mut self) {
        let may_join = |(number, client): &(usize, &Client)| {
            self.recorder.races.awaits(*number as u64) && client.is_between_requests()
        };
        let candidates = self.clients.iter().enumerate().filter(may_join);
        let Some((number, _)) = candidates.min_by_key(|(_, client)| client.next_at) else { return };

        // A write takes one sync longer than a read. The delays of the two readers add up.
        let client = &mut self.clients[number];
        let delay = client.random.u64(..=self.plan.sync.1 / 2);
        client.next_at = client.next_at.min(self.now + delay);
        self.plan_client(number);
    }

    /// Checks that one order explains the replies of all races. The final values come from the
    /// reference, which the store of each server must equal.
    pub(crate) fn check_races(&mut self) -> Result<(), Violation> {
        let interleaved = self.recorder.races.interleaved_pipelines();
        self.coverage.count_judged(Rule::Races, interleaved as u64);
        tracing::info!("{interleaved} pipelines have seen a foreign write between two reads");

        let log = self.committed.lock();
        let state = self.reference.state_at(&log, log.last_index()).expect("a committed index");
        let get = |key: &str| match state.machine().store.query(&Query::Get(key.into())) {
            Reply::Value(value) => Value::Bulk(value.to_vec()),
            _ => Value::Null,
        };
        let mut get_many = |keys: &[&str]| Value::Array(keys.iter().copied().map(get).collect());
        Ok(self.recorder.races.check(&mut get_many)?)
    }
}

#[cfg(test)]
mod tests {
    use crate::plan::{Plan, SECOND};
    use crate::testing::calm_plan;
    use crate::world::World;

    #[test]
    fn one_order_explains_reads_between_the_writes_of_other_clients() {
        let mut world = World::new(Plan { clients: 6, rate: 100, ..calm_plan() });
        world.recorder.races.rarity = Some(1);
        world.start_all().expect("all servers start");
        world.run(3 * SECOND, |_| false).expect("no violation");
        assert_eq!(world.check_races(), Ok(()));

        let interleaved = world.recorder.races.interleaved_pipelines();
        assert!(interleaved > 0, "no pipeline has seen a foreign write between two reads");
    }
}
