use crate::plan::Plan;
use crate::plan::changes::{Change, ChangeKind};
use crate::run::Simulation;
use crate::testing::calm_plan;
use crate::time::SECOND;

fn replace(number: usize, newcomer_lasts: Option<u64>) -> Change {
    let at = (10 + 30 * number as u64) * SECOND;
    Change { number, at, kind: ChangeKind::ReplaceDead, place: 2, newcomer_lasts }
}

/// Runs until a time, and returns the number of successful requests in the last ten seconds.
fn run_until(simulation: &mut Simulation, seconds: u64) -> u64 {
    simulation.run_until((seconds - 10) * SECOND).expect("no violation");
    let before = simulation.workload.recorder.completed;
    simulation.run_until(seconds * SECOND).expect("no violation");
    simulation.workload.recorder.completed - before
}

#[test]
fn cluster_writes_with_a_dead_server_and_a_replacement_that_never_starts() {
    let changes = vec![replace(0, Some(0)), replace(1, None)];
    let mut simulation = Simulation::new(Plan { changes, ..calm_plan() });
    simulation.world.start_all().expect("all servers start");
    assert!(run_until(&mut simulation, 39) > 10);
    let gone: Vec<bool> = simulation.world.machines.iter().map(|machine| machine.is_gone).collect();
    assert_eq!(
        (gone, &simulation.world.places[..]),
        (vec![false, false, true, true], &[0, 1, 2][..])
    );
    // The next new server works, and takes over the place.
    assert!(run_until(&mut simulation, 60) > 10);
    assert_eq!(
        (&simulation.world.places[..], simulation.workload.operator.replacements),
        (&[0, 1, 4][..], (1, 1))
    );
}
