//! loom tests: each body runs under every interleaving of its threads.

use crate::breadth_first::Levels;
use crate::depth_first::Job;
use crate::fingerprints::{Fingerprint, Fingerprints};
use crate::graph::Graph;
use crate::job_queue::JobQueue;
use crate::sync::{Arc, AtomicU64, Ordering, ignore_poison};
use crate::{Search, breadth_first, depth_first};
use loom::thread;

/// Runs `body` in each order with at most this many preemptions, or in all orders with `None`.
fn check(preemptions: Option<usize>, body: impl Fn() + Sync + Send + 'static) {
    let mut model = loom::model::Builder::new();
    model.preemption_bound = preemptions;
    // No environment variable may silently limit the search.
    model.max_duration = None;
    model.max_permutations = None;
    model.check(body);
}

#[test]
fn each_fingerprint_is_new_to_one_thread() {
    check(None, || {
        let set = Arc::new(Fingerprints::with_slots(1, 1, 4));
        let insert = |numbers: [u64; 2]| {
            let set = Arc::clone(&set);
            move || {
                let guard = set.read();
                numbers.map(|number| u64::from(guard.insert(Fingerprint::new(0, number))))
            }
        };
        // Both fingerprints have the same home slot.
        let other = thread::spawn(insert([1, 2]));
        let ours = insert([2, 1])();
        let theirs = other.join().expect("no panic");
        assert_eq!([ours[1] + theirs[0], ours[0] + theirs[1]], [1, 1]);
        let guard = set.read();
        assert!([1, 2].iter().all(|number| !guard.insert(Fingerprint::new(0, *number))));
    });
}

#[test]
fn growing_keeps_all_fingerprints() {
    check(None, || {
        let set = Arc::new(Fingerprints::with_slots(1, 1, 8));
        let add = |numbers: Vec<u64>| {
            let set = Arc::clone(&set);
            move || {
                for number in numbers {
                    set.grow_if_full();
                    let is_new = set.read().insert(Fingerprint::new(0, number));
                    // The set is too full after two reports of 3.
                    set.add_count(if is_new { 3 } else { 0 });
                }
            }
        };
        let other = thread::spawn(add(vec![1, u64::MAX]));
        add(vec![u64::MAX])();
        other.join().expect("no panic");
        assert_eq!(set.count(), 6);
        let guard = set.read();
        assert!([1, u64::MAX].iter().all(|number| !guard.insert(Fingerprint::new(0, *number))));
    });
}

#[test]
fn workers_finish_all_jobs_and_stop() {
    check(None, || {
        let queue = Arc::new(JobQueue::new(2, vec![2_u64]));
        let done = Arc::new(AtomicU64::new(0));
        let work = || {
            let (queue, done) = (Arc::clone(&queue), Arc::clone(&done));
            move || {
                while let Some(units) = queue.pop() {
                    let shares = units > 1 && queue.has_idle_worker();
                    if shares {
                        queue.push(1);
                    }
                    done.fetch_add(units - u64::from(shares), Ordering::Relaxed);
                }
            }
        };
        let other = thread::spawn(work());
        work()();
        other.join().expect("no panic");
        assert_eq!(done.load(Ordering::Relaxed), 2);
        assert!(queue.is_closed());
    });
}

#[test]
fn closing_wakes_a_waiting_worker() {
    check(None, || {
        let queue: Arc<JobQueue<()>> = Arc::new(JobQueue::new(2, Vec::new()));
        let worker = {
            let queue = Arc::clone(&queue);
            thread::spawn(move || queue.pop())
        };
        queue.close();
        assert_eq!(worker.join().expect("no panic"), None);
    });
}

#[test]
fn later_jobs_begin_after_all_others() {
    check(None, || {
        let queue = Arc::new(JobQueue::new(2, vec![1, 1]));
        let first_done = Arc::new(AtomicU64::new(0));
        let work = || {
            let (queue, first_done) = (Arc::clone(&queue), Arc::clone(&first_done));
            move || {
                while let Some(round) = queue.pop() {
                    if round == 1 {
                        queue.push_later(2);
                        first_done.fetch_add(1, Ordering::Relaxed);
                    } else {
                        assert_eq!(first_done.load(Ordering::Relaxed), 2);
                    }
                }
            }
        };
        let other = thread::spawn(work());
        work()();
        other.join().expect("no panic");
        assert!(queue.is_closed());
    });
}

#[test]
fn a_pause_reads_all_jobs_that_are_left() {
    check(Some(2), || {
        let queue = Arc::new(JobQueue::new(2, vec![2_u64, 1]));
        let done = Arc::new(AtomicU64::new(0));
        let work = || {
            let (queue, done) = (Arc::clone(&queue), Arc::clone(&done));
            move || {
                while let Some(mut units) = queue.pop() {
                    while units > 0 && !queue.is_paused() {
                        done.fetch_add(1, Ordering::Relaxed);
                        units -= 1;
                    }
                    if units > 0 {
                        queue.push(units);
                    }
                }
            }
        };
        let workers = [thread::spawn(work()), thread::spawn(work())];
        let left = |jobs: &[u64]| (jobs.iter().sum::<u64>(), done.load(Ordering::Relaxed));
        if let Some((left, done)) = queue.pause(left) {
            assert_eq!(left + done, 3);
        }
        workers.into_iter().for_each(|worker| worker.join().expect("no panic"));
        assert_eq!(done.load(Ordering::Relaxed), 3);
    });
}

/// Lets two threads search a graph of four nodes, in every interleaving with at most two
/// preemptions. `prepare` returns the work of one thread.
fn search_four_nodes<Work: FnOnce() + Send + 'static>(
    prepare: fn(Arc<Search<Graph>>, u64) -> [Work; 2],
) {
    check(Some(2), move || {
        let to = |nodes: &[u64]| nodes.iter().copied().map(Some).collect();
        let edges = vec![to(&[1, 2]), to(&[3]), to(&[3, 0]), to(&[])];
        let graph = Graph { edges, ..Graph::default() };
        let (search, initial) = Search::new(graph, 2, Fingerprints::with_slots(1, 1, 16));
        let search = Arc::new(search);
        let [ours, theirs] = prepare(Arc::clone(&search), initial);
        let other = thread::spawn(theirs);
        ours();
        other.join().expect("no panic");
        assert_eq!(search.visited.count(), 4);
        assert_eq!(search.generated.load(Ordering::Relaxed), 6);
        assert!(ignore_poison(search.violations.lock()).is_empty());
        assert!(search.is_done.load(Ordering::Relaxed));
    });
}

#[test]
fn two_threads_visit_every_state_depth_first() {
    search_four_nodes(|search, initial| {
        let queue = Arc::new(JobQueue::new(2, vec![Job::new(initial)]));
        [(); 2].map(|()| {
            let (search, queue) = (Arc::clone(&search), Arc::clone(&queue));
            move || depth_first::Worker::new(search, queue).run()
        })
    });
}

#[test]
fn two_threads_visit_every_state_breadth_first() {
    search_four_nodes(|search, initial| {
        let levels = Arc::new(Levels::new(2, initial));
        [(); 2].map(|()| {
            let (search, levels) = (Arc::clone(&search), Arc::clone(&levels));
            move || breadth_first::Worker::new(search, levels).run()
        })
    });
}
