//! Tests of searches that resume in another process. A copy of the folder of a running search
//! stands for a process that was killed.

use super::{Checkpoint, CheckpointError};
use crate::Exploration;
use crate::graph::Graph;
use crate::tests::random_graph;
use stateright::Checker;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::sleep;
use std::time::Duration;

/// Returns an empty folder.
fn folder(name: &str) -> PathBuf {
    let path = std::env::temp_dir().join(format!("quorate search-{}-{name}", std::process::id()));
    let _ = fs::remove_dir_all(&path);
    path
}

fn open(folder: &Path) -> Checkpoint {
    Checkpoint::open(folder, "a graph").expect("no other search")
}

fn search(graph: &Graph, threads: usize, folder: &Path) -> Exploration<Graph> {
    Exploration::with_checkpoint(graph.clone(), threads, Arc::new(open(folder)))
}

/// Returns the numbers of distinct and of generated states.
fn counts(search: &Exploration<Graph>) -> (usize, usize) {
    (search.unique_state_count(), search.state_count())
}

/// Copies a folder while a search writes to it. The large file can be ahead of the small one.
fn copy(from: &Path, to: &Path) {
    let _ = fs::remove_dir_all(to);
    fs::create_dir_all(to).expect("a new folder");
    for name in ["pending", "visited"] {
        fs::copy(from.join(name), to.join(name)).expect("the search has made a checkpoint");
    }
}

/// Returns the same graph with slow visits, so that a search can be saved before its end.
fn slow(graph: &Graph) -> Graph {
    let wait = |_| sleep(Duration::from_micros(20));
    Graph { on_visit: Some(Arc::new(wait)), ..graph.clone() }
}

/// Returns the same graph with the actions of each node in another order.
fn reordered(graph: &Graph) -> Graph {
    let mut other = graph.clone();
    other.edges.iter_mut().for_each(|edges| edges.reverse());
    other
}

#[test]
fn a_search_goes_on_after_its_process_was_killed() {
    let (running, killed) = (folder("running"), folder("killed"));
    let graph = random_graph(&mut fastrand::Rng::with_seed(3), 20_000);
    let expected = counts(&Exploration::depth_first(graph.clone(), 1).join());
    let mut restored = Vec::new();
    for threads in [1, 2] {
        let whole = search(&slow(&graph), threads, &running);
        while whole.unique_state_count() < 1_000 && !whole.is_done() {
            sleep(Duration::from_millis(1));
        }
        while !whole.is_done() {
            whole.save(|| ()).expect("the disk has space");
            if !running.join("pending").exists() {
                break;
            }
            copy(&running, &killed);
            restored.push(open(&killed).visited());
            sleep(Duration::from_millis(50));
            let rest = search(&reordered(&graph), threads, &killed).join();
            assert_eq!(counts(&rest), expected);
        }
        let whole = whole.join();
        assert_eq!(counts(&whole), expected);
        whole.delete_checkpoint().expect("it can be deleted");
        assert_eq!(fs::read_dir(&running).expect("the folder").count(), 0);
    }
    assert!(
        restored.iter().any(|count| (1_000..expected.0 as u64).contains(count)),
        "{restored:?}"
    );
    [running, killed].iter().for_each(|folder| fs::remove_dir_all(folder).expect("it exists"));
}

#[test]
fn no_state_is_visited_between_a_checkpoint_and_its_callback() {
    let (path, graph) = (folder("paused"), random_graph(&mut fastrand::Rng::with_seed(5), 20_000));
    let (running, mut visited) = (search(&slow(&graph), 2, &path), 0);
    let count_later = || {
        sleep(Duration::from_millis(500));
        visited = running.unique_state_count() as u64;
    };
    running.save(count_later).expect("the disk has space");
    drop(running.join());
    assert_eq!(open(&path).visited(), visited);
    fs::remove_dir_all(path).expect("it exists");
}

#[test]
fn foreign_and_damaged_checkpoints_are_refused() {
    let (path, graph) = (folder("refused"), random_graph(&mut fastrand::Rng::with_seed(4), 20_000));
    let first = search(&slow(&graph), 1, &path);
    first.save(|| ()).expect("the disk has space");
    assert!(matches!(Checkpoint::open(&path, "a graph"), Err(CheckpointError::InUse(_))));
    let kept = folder("kept");
    copy(&path, &kept);
    drop(first.join());
    let refused = |subject: &str| Checkpoint::open(&kept, subject).expect_err("it is refused");
    let other = refused("another graph");
    assert!(matches!(&other, CheckpointError::OtherSearch { theirs, .. } if theirs == "a graph"));
    assert!(open(&kept).visited() > 0);
    for name in ["pending", "visited"] {
        let whole = fs::read(kept.join(name)).expect("the file");
        let mut changed = whole.clone();
        *changed.last_mut().expect("it is not empty") ^= 1;
        for damaged in [&changed[..], &whole[..whole.len() / 2], &[]] {
            fs::write(kept.join(name), damaged).expect("the file");
            let why = refused("a graph");
            assert!(
                matches!(&why, CheckpointError::Damaged(file) if file.ends_with(name)),
                "{why}"
            );
        }
        fs::write(kept.join(name), whole).expect("the file");
    }
    [path, kept].iter().for_each(|folder| fs::remove_dir_all(folder).expect("it exists"));
}
