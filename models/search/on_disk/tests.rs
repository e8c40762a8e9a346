//! Compares the search on disk with stateright's on random graphs, also after every kind of crash.

use super::{Connector, Error, ErrorKind, Exchange, Outcome, Storage, Totals, Workers, search};
use crate::graph::{Graph, NAMES};
use crate::tests::{distance_to_violation, random_graph};
use stateright::{Checker, Model};
use std::fs;
use std::ops::ControlFlow;
use std::time::Duration;

/// Returns an empty folder, and memory for about this number of successors.
fn storage(name: &str, successors: u64) -> Storage {
    let folder = std::env::temp_dir().join(format!("quorate {name}-{}", std::process::id()));
    let _ = fs::remove_dir_all(&folder);
    let checkpoint_interval = Duration::from_secs(3_600);
    Storage { folder, subject: "graph".into(), memory: 44 * successors, checkpoint_interval }
}

fn run(graph: &Graph, storage: &Storage, workers: Workers) -> Result<Outcome<Graph>, Error> {
    search(graph, storage, workers, &mut |_| ControlFlow::Continue(()))
}

/// Searches to the end, and compares the counts with those of stateright.
fn must_exhaust(graph: &Graph, storage: &Storage, threads: usize) -> Totals {
    let outcome = run(graph, storage, Workers::threads(threads)).expect("no failure");
    let theirs = graph.clone().checker().spawn_bfs().join();
    let Totals { visited, generated, depth, pending, .. } = outcome.totals;
    assert_eq!(
        [visited, generated, depth + 1, pending].map(|count| count as usize),
        [theirs.unique_state_count(), theirs.state_count(), theirs.max_depth(), 0]
    );
    assert!(outcome.violations.is_empty() && outcome.stopped_by.is_none());
    fs::remove_dir(&storage.folder).expect("the search has deleted its files");
    outcome.totals
}

#[test]
fn counts_agree_with_stateright() {
    let mut random = fastrand::Rng::with_seed(1);
    for _ in 0..40 {
        let nodes = random.u64(1..600);
        let graph = random_graph(&mut random, nodes);
        must_exhaust(&graph, &storage("counts", random.u64(..100)), random.usize(1..=5));
    }
    // Levels take several batches, and runs take several blocks.
    let mut large = random_graph(&mut random, 200_000);
    large.outside.clear();
    large.edges.iter_mut().for_each(|edges| edges.push(Some(random.u64(..200_000))));
    let totals = must_exhaust(&large, &storage("counts", 60_000), 2);
    assert!(totals.visited > 150_000 && totals.batches > totals.depth + 2, "{totals:?}");
}

#[test]
fn violations_have_shortest_paths() {
    let (mut random, mut found) = (fastrand::Rng::with_seed(2), 0);
    for _ in 0..40 {
        let mut graph = random_graph(&mut random, 300);
        graph.bad[1] = vec![random.u64(..300), random.u64(..300)];
        let storage = storage("violations", 30);
        let outcome = run(&graph, &storage, Workers::threads(3)).expect("no failure");
        let length = outcome.violations.into_iter().next().map(|(name, path)| {
            assert!(name == NAMES[1] && graph.bad[1].contains(path.last_state()));
            found += 1;
            path.into_actions().len()
        });
        assert_eq!(length, distance_to_violation(&graph));
        fs::remove_dir(&storage.folder).expect("the search has deleted its files");
    }
    assert!(found > 20, "{found}");
}

/// The connection of a worker that dies in an exchange, before or after it has sent its messages.
struct Dying {
    exchange: Option<Box<dyn Exchange>>,
    /// Twice the number of exchanges that succeed, plus one if the next one still sends.
    life: usize,
}

impl Exchange for Dying {
    fn exchange(&mut self, messages: Vec<Vec<u8>>) -> Result<Vec<Vec<u8>>, Error> {
        let alive = self.exchange.as_mut().filter(|_| self.life > 0);
        match alive.map(|exchange| exchange.exchange(messages)) {
            Some(received) if self.life > 1 => {
                self.life -= 2;
                received
            }
            _ => {
                self.exchange = None;
                Err(Error::new(ErrorKind::Lost, "killed"))
            }
        }
    }

    fn sent_bytes(&self) -> u64 {
        0
    }
}

/// Returns two workers, of which the second one dies.
fn dying(life: usize) -> Workers {
    let mut workers = Workers::threads(2);
    let connect = workers.connectors.remove(1);
    let dying: Connector = Box::new(move || Box::new(Dying { exchange: Some(connect()), life }));
    workers.connectors.push(dying);
    workers
}

/// Returns a graph with seven levels, in which most edges lead to known nodes.
fn ladder() -> Graph {
    let edges = |node: u64| [node / 2, (node + 1) % 13, (node + 2) % 13].map(Some).to_vec();
    Graph { edges: (0..13).map(edges).collect(), ..Graph::default() }
}

/// Returns the folder of a search that has failed after some exchanges.
fn crashed(name: &str, life: usize) -> Storage {
    let storage = Storage { checkpoint_interval: Duration::ZERO, ..storage(name, 1) };
    let error = run(&ladder(), &storage, dying(life)).err().expect("a worker has died");
    assert_eq!(error.kind, ErrorKind::Lost);
    Storage { checkpoint_interval: Duration::from_secs(3_600), ..storage }
}

#[test]
fn a_search_goes_on_after_a_death_in_any_exchange() {
    let restored = |life| must_exhaust(&ladder(), &crashed("deaths", life), 2).restored;
    let restored: Vec<u64> = (0..70).map(restored).collect();
    assert!(restored.is_sorted() && restored[0] == 0 && restored[69] >= 3, "{restored:?}");
}

#[test]
fn a_checkpoint_that_only_some_workers_have_prepared_is_discarded() {
    let (storage, later) = (crashed("partial", 48), crashed("partial-later", 72));
    fs::copy(later.folder.join("worker-0/committed"), storage.folder.join("worker-0/prepared"))
        .expect("both folders exist");
    let [earlier, later] =
        [storage, later].map(|storage| must_exhaust(&ladder(), &storage, 2).restored);
    assert!(0 < earlier && earlier < later, "{earlier}, {later}");
}

fn must_refuse(storage: &Storage, threads: usize, expected: &str) {
    let error = run(&ladder(), storage, Workers::threads(threads)).err().expect("a refusal");
    assert!(error.kind == ErrorKind::Folder && error.message.contains(expected), "{error}");
}

#[test]
fn foreign_and_incomplete_checkpoints_are_refused_and_kept() {
    let storage = crashed("foreign", 62);
    must_refuse(&Storage { subject: "other".into(), ..storage.clone() }, 2, "another search");
    must_refuse(&storage, 1, "threads 2");
    let [folder, moved] = ["worker-1", "moved"].map(|name| storage.folder.join(name));
    fs::rename(&folder, &moved).expect("the folder exists");
    must_refuse(&storage, 2, "worker-1: the checkpoint of the other workers is missing");
    fs::remove_dir_all(&folder).and_then(|()| fs::rename(&moved, &folder)).expect("both exist");
    assert!(must_exhaust(&ladder(), &storage, 2).restored > 0);
}

#[test]
fn damaged_files_are_refused() {
    let damages: [fn(&mut Vec<u8>); 4] = [
        |bytes| bytes[3] ^= 1,
        |bytes| bytes[9] ^= 1,
        |bytes| bytes.fill(0),
        |bytes| bytes.truncate(1),
    ];
    for (name, damage) in
        ["visited", "committed"].iter().flat_map(|name| damages.map(|d| (name, d)))
    {
        let storage = crashed("damaged", 62);
        let file = storage.folder.join("worker-1").join(name);
        let mut bytes = fs::read(&file).expect("the file exists");
        damage(&mut bytes);
        fs::write(&file, bytes).expect("the file can be written");
        must_refuse(&storage, 2, &format!("worker-1/{name}: damaged"));
        fs::remove_dir_all(storage.folder).expect("the folder exists");
    }
}

#[test]
fn a_panic_ends_all_workers() {
    let (graph, storage) = (Graph { panics_at: Some(9), ..ladder() }, storage("panic", 1));
    let error = run(&graph, &storage, Workers::threads(3)).err().expect("a failure");
    assert_eq!(error.kind, ErrorKind::Panicked);
    fs::remove_dir_all(storage.folder).expect("the folder exists");
}
