//! Tests the live view: the states of servers, and the run that starts from them.

mod common;

use quorate_explorer::{Explorer, Run};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

const SCENARIO: &str = "scenario version=1\nsetting servers=3 network=faulty\nend\n";

/// Returns the answer of a server.
fn response(status: &str, body: &str) -> String {
    format!("HTTP/1.1 {status}\r\nContent-Length: {}\r\n\r\n{body}", body.len())
}

/// Starts a server with this answer, and returns its address.
fn serve(answer: String) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a free port");
    let address = listener.local_addr().expect("an address").to_string();
    thread::spawn(move || {
        for mut stream in listener.incoming().map_while(Result::ok) {
            let _ = stream.read(&mut [0; 1024]);
            let _ = stream.write_all(answer.as_bytes());
        }
    });
    address
}

/// Returns the page of a server.
fn fetch(address: &str) -> Result<String, String> {
    let mut stream = TcpStream::connect(address).map_err(|error| error.to_string())?;
    let (mut answer, request) = (String::new(), b"GET /status HTTP/1.1\r\n\r\n");
    stream.write_all(request).expect("it is open");
    stream.read_to_string(&mut answer).expect("an answer");
    let (head, body) = answer.split_once("\r\n\r\n").expect("a head and a body");
    match head.contains("200 OK") {
        true => Ok(body.to_owned()),
        false => Err(body.trim_end().to_owned()),
    }
}

/// Shows servers with these answers. The last one does not answer.
fn show(answers: Vec<String>) -> (SocketAddr, Vec<String>) {
    let mut addresses: Vec<String> = answers.into_iter().map(serve).collect();
    let free = TcpListener::bind("127.0.0.1:0").and_then(|listener| listener.local_addr());
    addresses.push(free.expect("an address").to_string());
    let run = Run::of(SCENARIO).expect("a scenario");
    let explorer = Explorer::bind(0, "run", run).expect("a free port");
    let explorer = explorer.with_live_servers(addresses.clone(), Box::new(fetch));
    let url = explorer.url();
    thread::spawn(move || explorer.serve());
    let address = url.strip_prefix("http://").and_then(|url| url.strip_suffix("/live"));
    (address.expect("the page").parse().expect("an address"), addresses)
}

/// Sends a request of the page itself.
fn ask(address: SocketAddr, line: &str, body: &str) -> (u16, String) {
    common::ask(address, line, &format!("Host: {address}\r\n"), body)
}

#[test]
fn servers_answer_or_have_a_problem() {
    let status = &state("n1", "follower", &[(1, 1)], 1, 0)["status"];
    let answers = vec![
        response("200 OK", &status.to_string()),
        response("200 OK", "<html>"),
        response("200 OK", r#"{"server":"n1"}"#),
        response("503 Service Unavailable", "the server waits\n"),
    ];
    let (page, addresses) = show(answers);
    let (code, text) = ask(page, "GET /servers", "");
    assert_eq!(code, 200);
    let servers: Value = serde_json::from_str(&text).expect("JSON");
    assert_eq!(servers[0], json!({ "address": addresses[0], "status": status }));
    assert_eq!(servers[1]["problem"], "it is not a server of quorate");
    assert!(servers[2]["problem"].as_str().is_some_and(|why| why.contains("version")), "{text}");
    assert_eq!(servers[3]["problem"], "the server waits");
    assert!(servers[4]["problem"].as_str().is_some_and(|why| why.contains("refused")), "{text}");
    assert_eq!(ask(page, "GET /live", "").0, 200);
}

/// The page was opened with the address of n1 alone. n2 has joined, and n3 does not answer.
#[test]
fn members_of_the_cluster_are_found() {
    let joined = serve(response("200 OK", &page_of("n2", Some("x"), 0, [""; 3]).to_string()));
    let stopped = serve(response("503 Service Unavailable", "it has stopped\n"));
    let mut first = state("n1", "leader", &[(1, 1)], 1, 0)["status"].take();
    first["cluster"]["id"] = json!("x");
    first["cluster"]["servers"] = json!([
        { "server": "n1", "http": "127.0.0.1:1" },
        { "server": "n2", "http": joined },
        { "server": "n3", "http": stopped },
        { "server": "n4", "http": null },
    ]);
    let (page, addresses) = show(vec![response("200 OK", &first.to_string())]);
    let (_, text) = ask(page, "GET /servers", "");
    let servers: Vec<Value> = serde_json::from_str(&text).expect("JSON");
    let of = |name: &str| servers.iter().map(|server| server[name].clone()).collect::<Vec<Value>>();
    assert_eq!(json!(of("address")), json!([addresses[0], addresses[1], joined, stopped]));
    assert_eq!(json!(of("found")), json!([null, null, true, null]));
    assert_eq!(json!(of("server")), json!([null, null, null, "n3"]));
}

/// The pages of servers by their addresses, which a test changes.
type Pages = Arc<Mutex<BTreeMap<&'static str, Value>>>;

/// Returns the page of a server, whose cluster has n1 to n3 at these HTTP addresses.
fn page_of(server: &str, cluster: Option<&str>, index: u64, http: [&str; 3]) -> Value {
    let mut page = state(server, "follower", &[], 0, 0)["status"].take();
    let servers =
        (1..).zip(http).map(|(id, http)| json!({ "server": format!("n{id}"), "http": http }));
    page["cluster"]["servers"] = servers.collect();
    (page["cluster"]["id"], page["cluster"]["index"]) = (json!(cluster), json!(index));
    page
}

/// Opens the page with these addresses. Returns a function that describes its servers.
fn watch(pages: &Pages, named: &[&str]) -> impl Fn() -> Vec<String> + use<> {
    let pages = Arc::clone(pages);
    let fetch = move |address: &str| {
        let pages = pages.lock().expect("no panic");
        pages.get(address).map(Value::to_string).ok_or_else(|| "down".to_owned())
    };
    let explorer = Explorer::bind(0, "run", Run::of(SCENARIO).expect("a scenario"));
    let named = named.iter().map(|address| address.to_string()).collect();
    let explorer = explorer.expect("a port").with_live_servers(named, Box::new(fetch));
    let url = explorer.url();
    thread::spawn(move || explorer.serve());
    let page = url["http://".len()..url.len() - "/live".len()].parse().expect("an address");
    move || {
        let answers: Vec<Value> =
            serde_json::from_str(&ask(page, "GET /servers", "").1).expect("JSON");
        let describe = |answer: &Value| {
            let address = answer["address"].as_str().expect("a text");
            let server = answer["status"]["server"].as_str().or(answer["server"].as_str());
            let server = server.unwrap_or("?");
            match answer["problem"].as_str() {
                Some(problem) => format!("{address} {server}: {problem}"),
                None => format!("{address} {server}"),
            }
        };
        answers.iter().map(describe).collect()
    }
}

#[test]
fn page_outlives_the_named_server_and_follows_moves() {
    let page = |server, index, first| page_of(server, Some("x"), index, [first, "b:1", "c:1"]);
    let all = [("a:1", "n1"), ("b:1", "n2"), ("c:1", "n3")];
    let pages = Arc::new(Mutex::new(all.map(|(at, server)| (at, page(server, 0, "a:1"))).into()));
    let servers = watch(&pages, &["a:1"]);
    assert_eq!(servers(), ["a:1 n1", "b:1 n2", "c:1 n3"]);
    pages.lock().expect("no panic").remove("a:1");
    assert_eq!(servers(), ["a:1 n1: down", "b:1 n2", "c:1 n3"]);
    let moved = [("d:1", "n1"), ("b:1", "n2")].map(|(at, server)| (at, page(server, 5, "d:1")));
    pages.lock().expect("no panic").extend(moved);
    // The first answers name the new address.
    servers();
    assert_eq!(servers(), ["d:1 n1", "b:1 n2", "c:1 n3"]);
}

#[test]
fn page_shows_no_server_of_another_cluster() {
    let http = ["a:1", "b:1", "c:1"];
    let pages = Pages::default();
    let set = |at, page| pages.lock().expect("no panic").insert(at, page);
    set("a:1", page_of("n1", Some("x"), 0, http));
    set("c:1", page_of("n3", Some("x"), 0, http));
    let servers = watch(&pages, &["a:1"]);
    let other = "a server of another cluster answers there";
    let none = "the server there has stopped, or has not joined a cluster";
    for (wrong, problem) in [
        (page_of("n2", Some("y"), 0, http), other),
        (page_of("n3", Some("x"), 0, http), "n3 answers at its address"),
        (page_of("n2", None, 0, http), none),
    ] {
        set("b:1", wrong);
        assert_eq!(servers(), ["a:1 n1", &format!("b:1 n2: {problem}"), "c:1 n3"]);
    }
    set("b:1", page_of("n2", Some("x"), 0, http));
    for (cluster, problem) in [(Some("y"), other), (None, none)] {
        set("a:1", page_of("n1", cluster, 9, ["a:1", "y:1", "y:2"]));
        assert_eq!(servers(), [&format!("a:1 n1: {problem}"), "b:1 n2", "c:1 n3"]);
    }
}

#[test]
fn an_address_that_never_answered_has_a_name_only_if_it_is_certain() {
    let servers = |http, named: &[&str]| {
        let pages = Arc::new(Mutex::new([("a:1", page_of("n1", Some("x"), 0, http))].into()));
        watch(&pages, named)()
    };
    let distinct = ["a:1", "b:1", "c:1"];
    assert_eq!(servers(distinct, &["b:1", "a:1"]), ["b:1 n2: down", "a:1 n1", "c:1 n3: down"]);
    assert_eq!(
        servers(distinct, &["alias:1", "a:1"]),
        ["alias:1 ?: down", "a:1 n1", "b:1 n2: down", "c:1 n3: down"]
    );
    assert_eq!(
        servers(["a:1", "b:1", "b:1"], &["b:1", "a:1"]),
        ["b:1 ?: down", "a:1 n1", "b:1 n2: down", "b:1 n3: down"]
    );
}

/// Returns the state of a server. Each pair of `terms` is a term and its first index.
fn state(server: &str, role: &str, terms: &[(u64, u64)], last: u64, commit: u64) -> Value {
    let term = terms.last().map_or(0, |(term, _)| *term);
    let peers = ["n1", "n2", "n3"].into_iter().filter(|peer| *peer != server).map(|peer| {
        let progress = (role == "leader").then(|| json!({ "match_index": last }));
        json!({ "server": peer, "progress": progress })
    });
    let log_terms = terms.iter().map(|(term, first)| json!({ "term": term, "first_index": first }));
    json!({ "status": {
        "server": server, "role": role, "term": term, "vote": "n1", "leader": "n1",
        "last_index": last, "durable_index": last, "commit_index": commit, "last_applied": commit,
        "log_terms": log_terms.collect::<Value>(), "peers": peers.collect::<Value>(),
        "cluster": {
            "index": 0, "voters": ["n1", "n2", "n3"], "outgoing": [], "learners": [], "servers": [],
        },
    }})
}

/// Returns the same state with another configuration, whose entry has this index.
fn with_configuration(mut state: Value, index: u64, sets: [&[&str]; 3]) -> Value {
    for (name, servers) in ["voters", "outgoing", "learners"].into_iter().zip(sets) {
        state["status"]["cluster"][name] = json!(servers);
    }
    state["status"]["cluster"]["index"] = json!(index);
    state
}

/// Returns the run that begins with these states, or the reason why there is none.
fn open(states: &[Value]) -> Result<(String, Run), String> {
    let (page, _) = show(Vec::new());
    let (status, text) = ask(page, "POST /servers", &json!(states).to_string());
    if status != 200 {
        return Err(text);
    }
    let text: String = serde_json::from_str(&text).expect("a text");
    let run = Run::of(&text).expect("a scenario");
    Ok((text, run))
}

#[test]
fn a_run_begins_with_the_state_of_live_servers() {
    let terms = [(1, 1), (3, 4)];
    let mut states = [
        state("n1", "leader", &terms, 5, 5),
        // It has answered later than the leader, and knows more.
        state("n2", "follower", &terms, 7, 6),
        state("n3", "follower", &terms[..1], 3, 3),
    ];
    // The leader has heard nothing from n3 in this term.
    states[0]["status"]["peers"][1]["progress"]["match_index"] = json!(0);
    let (text, run) = open(&states).expect("a run");
    let logs = ["[1:noop,1:c2,1:c3,3:noop,3:c5]", "[1:noop,1:c2,1:c3]"];
    assert!(
        text.contains(&format!("n2 follower term=3 vote=n1 log={} commit=5", logs[0])),
        "{text}"
    );
    assert!(
        text.contains(&format!("n3 follower term=1 vote=n1 log={} commit=3", logs[1])),
        "{text}"
    );
    // The leader continues, and the follower that lacks the last entries catches up.
    let more = "propose n1 r6\nsettle\nexpect n3 commit=6\nexpect r6 written at 6\nend\n";
    let longer = Run::of(&text.replace("end\n", more)).expect("a longer run");
    let steps = run.frames.iter().chain(&longer.frames);
    let violated: Vec<_> = steps.flat_map(|step| &step.frame.violated).collect();
    assert!(violated.is_empty(), "{violated:?} in {text}");

    // A server that is down loses what is not durable.
    states[0]["is_down"] = json!(true);
    states[0]["status"]["durable_index"] = json!(4);
    let (text, _) = open(&states).expect("a run");
    assert!(text.contains("n1 follower term=3 vote=n1 log=[1:noop,1:c2,1:c3,3:noop]\n"), "{text}");
}

/// n4 has replaced n3, which no longer exists. n5 is a learner.
#[test]
fn a_run_begins_with_the_configuration_of_live_servers() {
    let changed = |id, role, last| {
        let sets: [&[&str]; 3] = [&["n1", "n2", "n4"], &[], &["n5"]];
        with_configuration(state(id, role, &[(1, 1)], last, last.min(4)), 4, sets)
    };
    let states = [
        changed("n5", "follower", 4),
        changed("n4", "follower", 4),
        changed("n1", "leader", 5),
        changed("n2", "follower", 4),
    ];
    let (text, run) = open(&states).expect("a run");
    assert!(text.contains("log=[1:noop,1:c2,1:c3,1:{n1,n2,n4}+{n5},1:c5]"), "{text}");
    assert_eq!(run.frames[0].frame.configuration.voters, ["n1", "n2", "n4"]);
    assert_eq!(run.frames[0].frame.violated, []);
    // n4 votes, and n5 does not. First, both stop hearing from the leader.
    let more = |voter: &str| {
        let election =
            format!("election_timeout n2\nelection_timeout {voter}\nelect n2 {{{voter}}}");
        Run::of(&text.replace("end\n", &format!("{election}\nend\n")))
    };
    more("n4").expect("n4 votes");
    assert!(more("n5").is_err());
}

/// Under joint consensus, n1 and n4 decide nothing without n2 or n3.
#[test]
fn a_run_begins_in_a_joint_configuration() {
    let changing = |id, role, last| {
        let sets: [&[&str]; 3] = [&["n1", "n2", "n4"], &["n1", "n2", "n3"], &[]];
        with_configuration(state(id, role, &[(1, 1)], last, 1), 2, sets)
    };
    let states = [
        changing("n1", "leader", 2),
        state("n2", "follower", &[(1, 1)], 1, 1),
        state("n3", "follower", &[(1, 1)], 1, 1),
        changing("n4", "follower", 2),
    ];
    let (text, run) = open(&states).expect("a run");
    assert!(text.contains("setting servers=4 voters=3"), "{text}");
    assert_eq!(run.frames[0].frame.configuration.outgoing, ["n1", "n2", "n3"]);
    let more = "heartbeat_timeout n1\nsettle {n1,n4}\nexpect n1 commit=1\nsettle\n\
                expect n1 log=[1:noop,1:{n1,n2,n4}<{n1,n2,n3},1:{n1,n2,n4}]\nend\n";
    let longer = Run::of(&text.replace("end\n", more)).expect("a longer run");
    assert!(longer.frames.iter().all(|step| step.frame.violated.is_empty()), "{text}");
}

#[test]
fn states_that_cannot_be_opened_have_a_reason() {
    let term = [(1, 1)];
    let states = |roles: [&str; 3], last| {
        let ids = ["n1", "n2", "n3"].into_iter().zip(roles);
        ids.map(|(id, role)| state(id, role, &term, last, 0)).collect::<Vec<Value>>()
    };
    let reason = |states: &[Value]| open(states).expect_err("it cannot be opened");
    let followers = ["follower"; 3];
    let why = reason(&states(followers, 1001));
    assert_eq!(why, "the log of n1 has 1001 entries; the explorer opens at most 1000\n");
    let why = reason(&states(followers, 1)[1..]);
    assert_eq!(why, "n1 has not answered yet\n");
    let mut named = states(followers, 1);
    named[0]["status"]["server"] = json!("n9");
    let why = reason(&named);
    assert_eq!(why, "there is a server n9; the explorer knows n1 to n7\n");
    let founders: [&[&str]; 3] = [&["n2", "n3"], &[], &[]];
    let why = reason(&[with_configuration(state("n2", "follower", &term, 1, 0), 0, founders)]);
    assert_eq!(why, "the first servers are n2, n3; the explorer expects n1 to n2\n");
    // The others responded before they voted.
    let mut elected = states(followers, 1);
    elected[1] = state("n2", "leader", &[(1, 1), (2, 2)], 2, 0);
    elected[1]["status"]["vote"] = json!("n2");
    let why = reason(&elected);
    assert!(why.starts_with("the votes for n2 in term 2 are not known yet"), "{why}");
    // The leader knows that n3 has its entry of term 3, but n3 responded before it got that entry.
    let newer = [(1, 1), (3, 2)];
    let why = reason(&[
        state("n1", "leader", &newer, 2, 0),
        state("n2", "follower", &newer, 2, 0),
        state("n3", "follower", &term, 1, 0),
    ]);
    assert!(why.contains("do not fit together") && why.contains("try a later state"), "{why}");
    assert!(reason(&[json!({})]).contains("the states of the servers"));
}
