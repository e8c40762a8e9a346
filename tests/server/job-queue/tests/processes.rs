//! Three processes of the queue. No job is lost or added twice when the leader is killed.

use minreq::Request;
use replicated_queue::Reply;
use serde::de::DeserializeOwned;
use std::net::TcpListener;
use std::process::{Child, Command};
use std::time::{Duration, Instant};

const DATA: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/servers");

/// Other tests may run at the same time. On a separate loopback address, which only Linux has by
/// default, they cannot take the ports of a server that is down.
const HOST: &str = if cfg!(target_os = "linux") { "127.0.0.2" } else { "127.0.0.1" };

/// A process that ends with the test.
struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        let _ = (self.0.kill(), self.0.wait());
    }
}

fn wait_for<T>(mut poll: impl FnMut() -> Option<T>) -> T {
    let begun = Instant::now();
    loop {
        match poll() {
            Some(value) => return value,
            None => assert!(begun.elapsed() < Duration::from_secs(60), "timed out"),
        }
        std::thread::sleep(Duration::from_millis(10));
    }
}

fn send<T: DeserializeOwned>(request: Request) -> Option<T> {
    let response = request.with_timeout(10).send().ok()?;
    serde_json::from_slice(response.as_bytes()).ok()
}

#[test]
fn jobs_outlast_a_killed_leader() {
    let _ = std::fs::remove_dir_all(DATA);
    let listeners = [(); 6].map(|()| TcpListener::bind((HOST, 0)).expect("a free port"));
    let addresses = listeners.map(|free| free.local_addr().expect("it is bound").to_string());
    let start = |server: usize, more: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_job-queue"));
        command.args([(server + 1).to_string(), format!("{DATA}/{server}")]);
        command.args([&addresses[server], &addresses[3..].join(",")]).args(more);
        Server(command.spawn().expect("it starts"))
    };
    let url = |server: usize, path: &str| format!("http://{}/{path}", addresses[server % 3]);
    let enqueue = |server, job: u64| {
        let request = minreq::post(url(server, &format!("jobs/key-{job}"))).with_body("work");
        assert_eq!(wait_for(|| send::<Reply>(request.clone())), Reply::Enqueued(job));
    };
    let mut servers = [0, 1, 2].map(|server| Some(start(server, &["create"])));
    (1..=30).for_each(|job| enqueue(job as usize, job));

    let leads = |server: &usize| send(minreq::get(url(*server, "leads"))) == Some(true);
    let leader = wait_for(|| (0..3).find(leads));
    servers[leader] = None;
    (21..=60).for_each(|job| enqueue(leader + 1 + job as usize % 2, job));
    servers[leader] = Some(start(leader, &[]));
    let counts: Reply = wait_for(|| send(minreq::get(url(leader, "counts"))));
    assert_eq!(counts, Reply::Counts { ready: 60, leased: 0, finished: 0 });

    let Reply::Leased(Some((job, payload))) =
        wait_for(|| send(minreq::post(url(leader, "leases"))))
    else {
        panic!("no job is ready");
    };
    assert!((1..=60).contains(&job) && payload == "work");
    for Server(child) in servers.iter_mut().flatten() {
        // Each shell has `kill` built in, but not each system has the program.
        let kill = format!("kill {}", child.id());
        Command::new("sh").args(["-c", &kill]).status().expect("a shell");
        assert!(child.wait().expect("it ends").success());
    }
}
