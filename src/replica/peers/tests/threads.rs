//! A mesh stops its threads. This test has its own binary, because it counts all threads of the
//! process.

mod common;

use common::*;
use std::time::{Duration, Instant};

fn threads_of_meshes() -> Vec<String> {
    let tasks = std::fs::read_dir("/proc/self/task").expect("Linux has it");
    let name = |task: std::fs::DirEntry| std::fs::read_to_string(task.path().join("comm")).ok();
    let names = tasks.flatten().filter_map(name).map(|name| name.trim().to_string());
    names.filter(|name| name.starts_with("peer")).collect()
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "counts threads in /proc")]
fn dropping_a_mesh_ends_its_threads() {
    for _ in 0..3 {
        let servers = start_all(3);
        for (server, number) in servers.iter().zip(1..) {
            for peer in (1..=3).filter(|peer| *peer != number) {
                server.wait_for_line(&format!("connected to n{peer}"));
                server.wait_for_line(&format!("accepted n{peer}"));
            }
        }
        let running = threads_of_meshes();
        assert!(running.iter().filter(|name| *name == "peers").count() == 3, "{running:?}");
        for server in servers {
            drop(server.mesh);
        }
        // The system removes the entry of a thread shortly after its end.
        let begun = Instant::now();
        while !threads_of_meshes().is_empty() {
            assert!(begun.elapsed() < Duration::from_secs(10), "{:?}", threads_of_meshes());
            std::thread::yield_now();
        }
    }
}
