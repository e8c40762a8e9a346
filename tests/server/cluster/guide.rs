//! Runs the page of the guide about membership changes, with ports on this machine. Also checks the
//! replication window that the guide states, on which those changes depend.

use crate::harness::{HARNESS, run};
use quorate_core::Parameters;
use quorate_server_support::{Cluster, info};
use quorate_support::{Ports, Process, wait_until};
use std::path::Path;

/// A command of the page, and the output that the page shows.
struct Example {
    words: Vec<String>,
    output: Vec<String>,
}

/// Returns the examples of the `sh` blocks.
fn examples(page: &str) -> Vec<Example> {
    let blocks = page.split("```sh\n").skip(1).filter_map(|rest| rest.split("```").next());
    let mut examples: Vec<Example> = Vec::new();
    for line in blocks.flat_map(str::lines) {
        match line.strip_prefix("$ quorate ") {
            Some(command) => {
                let words = command.split(' ').map(String::from).collect();
                examples.push(Example { words, output: Vec::new() });
            }
            None => examples.last_mut().expect("a command").output.push(line.into()),
        }
    }
    examples
}

/// Replaces the ports of this machine by the addresses of the page, and removes what varies: the
/// width of columns, terms and indices.
fn as_on_the_page(line: &str, cluster: &Cluster) -> String {
    let mut line = line.split_whitespace().collect::<Vec<_>>().join(" ");
    for (id, Ports { peers, clients }) in (1..).zip(&cluster.ports) {
        line = line.replace(&format!("127.0.0.1:{peers}"), &format!("10.0.0.{id}:7379"));
        line = line.replace(&format!("127.0.0.1:{clients}"), &format!("10.0.0.{id}:6379"));
    }
    let is_number = |word: &&str| word.bytes().all(|byte| byte.is_ascii_digit());
    let is_role = |word: &&str| ["leader", "follower"].contains(word);
    line.split(' ').filter(|word| !is_number(word) && !is_role(word)).collect::<Vec<_>>().join(" ")
}

#[test]
fn commands_of_the_guide_change_the_membership() {
    let page = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/guide/server/change_the_servers.md");
    let examples = examples(&std::fs::read_to_string(page).expect("the page"));
    let mut cluster = HARNESS.with_failover().start("guide", 3);
    let first = cluster.ports[0].clients.to_string();
    wait_until("all servers are ready", || run(&["status", "--check", &first]).0 == Some(0));
    let mut started = Vec::new();
    for Example { words, output } in &examples {
        if words[0] == "serve" {
            if started.is_empty() {
                // The first new server replaces a dead one.
                cluster.kill(2);
            }
            cluster.ports.push(Ports::free());
        }
        let data = cluster.directory.join(format!("new{}", started.len()));
        let local = |word: &String| {
            let mut word = match word.as_str() {
                "data" => data.to_str().expect("valid UTF-8").to_owned(),
                word => word.to_owned(),
            };
            for (id, Ports { peers, clients }) in (1..).zip(&cluster.ports) {
                word = word.replace(&format!("10.0.0.{id}:7379"), &format!("127.0.0.1:{peers}"));
                word = word.replace(&format!("10.0.0.{id}:6379"), &format!("127.0.0.1:{clients}"));
                word = word.replace(&format!("10.0.0.{id}:8080"), "127.0.0.1:0");
            }
            if word == "orders" { "test".into() } else { word }
        };
        // Servers on one machine need no certificates.
        let credentials = words.iter().position(|word| word == "--credentials");
        let needs = |place: &usize| credentials.is_none_or(|at| ![at, at + 1].contains(place));
        let words_here = words.iter().enumerate().filter(|(place, _)| needs(place));
        let arguments: Vec<String> = words_here.map(|(_, word)| local(word)).collect();
        if words[0] == "serve" {
            assert!(words.iter().any(|word| word == "--http-listen"), "no alert would watch it");
            let mut command = HARNESS.command();
            started.push(Process(command.args(&arguments).spawn().expect("started")));
            let port = cluster.ports.last().expect("ports").clients;
            wait_until("the new server has joined", || info(port).is_some());
            continue;
        }
        let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
        let (code, stdout, stderr) = run(&arguments);
        assert_eq!(code, Some(0), "{words:?}: {stderr}");
        let lines = stdout.lines().map(|line| as_on_the_page(line, &cluster));
        let expected = output.iter().map(|line| as_on_the_page(line, &cluster));
        assert_eq!(lines.collect::<Vec<_>>(), expected.collect::<Vec<_>>(), "{words:?}");
    }
    assert!(examples.len() >= 6, "only {} commands were found", examples.len());
}

#[test]
fn the_guide_states_the_replication_window() {
    let page = include_str!("../../../src/guide/server/tune_timers.md")
        .replace(',', "")
        .replace('\n', " ");
    let Parameters { batch, window, .. } = Parameters::default();
    for claim in [
        format!("at most {} entries per round trip", window * batch),
        format!("{window} messages of {batch} entries"),
    ] {
        assert!(page.contains(&claim), "{claim}");
    }
}
