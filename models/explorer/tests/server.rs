//! Tests the web server as browsers and other programs see it.

mod common;

use common::ask;
use quorate_explorer::{Explorer, Run, Steps, requests, saved};
use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::time::Duration;

const SCENARIO: &str = "scenario version=1\nsetting servers=3 network=faulty\nend\n";

/// Serves a page until the process of the test ends.
fn start() -> SocketAddr {
    let run = Run::of(SCENARIO).expect("a scenario");
    let explorer = Explorer::bind(0, "</script>", run).expect("a free port");
    let url = explorer.url();
    let address = url.strip_prefix("http://").and_then(|address| address.parse().ok());
    std::thread::spawn(move || explorer.serve());
    address.expect("an address")
}

#[test]
fn page_and_runs_are_served_to_this_machine_only() {
    let address = start();
    let own = format!("Host: {address}\r\n");
    let (status, page) = ask(address, "GET /", &own, "");
    assert_eq!(status, 200);
    // User-supplied names and texts cannot close the element that holds the data.
    assert!(page.contains(r"\u003c/script>") && !page.contains("\"</script>"));
    let with_step = SCENARIO.replace("end", "election_timeout n2\nend");
    let (status, run) = ask(address, "POST /run", &own, &with_step);
    assert!(status == 200 && run.contains(r#""role":"candidate""#), "{run}");
    let wrong = SCENARIO.replace("end", "sync n2 1\nend");
    let why = "line 3: sync n2 1: writes named: 1; pending: 0\n";
    assert_eq!(ask(address, "POST /run", &own, &wrong), (400, why.to_owned()));
    assert_eq!(ask(address, "GET /other", &own, "").0, 404);
    assert_eq!(ask(address, "GET /", "Host: example.org\r\n", "").0, 403);
    assert_eq!(ask(address, "GET /", "", "").0, 403);
    let foreign = format!("{own}Origin: http://example.org\r\n");
    for request in ["POST /run", "POST /search", "GET /search", "DELETE /search"] {
        assert_eq!(ask(address, request, &foreign, SCENARIO).0, 403, "{request}");
    }
    // Browsers send no `Origin` for images, but they do send `Sec-Fetch-Site`.
    let foreign = format!("{own}Sec-Fetch-Site: cross-site\r\n");
    assert_eq!(ask(address, "GET /search", &foreign, "").0, 403);
    assert_eq!(ask(address, "GET /", &foreign, "").0, 200, "a link from another website");
    let same = format!("{own}Origin: http://{address}\r\nSec-Fetch-Site: same-origin\r\n");
    assert_eq!(ask(address, "POST /run", &same, SCENARIO).0, 200);
}

/// A leader of term 1 that has committed nothing.
const ELECTED: &str = "scenario version=1\nsetting servers=3 network=faulty\nelect n1 {n2}\nend\n";

/// Waits until the search ends. Returns its last state.
fn result(address: SocketAddr, own: &str) -> String {
    loop {
        let (status, state) = ask(address, "GET /search", own, "");
        assert_eq!(status, 200);
        if !state.contains("running") {
            return state;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
}

/// Returns a scenario with the actions that a search has found.
fn continued(scenario: &str, state: &str) -> String {
    let state: serde_json::Value = serde_json::from_str(state).expect("JSON");
    let actions = state["actions"].as_array().expect("the search has found actions");
    let lines = actions.iter().map(|action| format!("{}\n", action.as_str().expect("a text")));
    scenario.replace("end\n", &(lines.collect::<String>() + "end\n"))
}

#[test]
fn a_search_finds_near_goals_from_the_start_and_from_later_steps() {
    let address = start();
    let own = format!("Host: {address}\r\n");
    // The winner needs the vote of n3, or is n3.
    let cut = "scenario version=1\nsetting servers=3 network=faulty\ncut n1>n2\nend\n";
    let searches =
        [(SCENARIO, "leader_elected"), (ELECTED, "noop_committed"), (cut, "leader_elected")];
    for (scenario, goal) in searches {
        let (status, state) = ask(address, "POST /search", &own, &format!("{goal}\n{scenario}"));
        assert_eq!(status, 200, "{state}");
        let run = Run::of(&continued(scenario, &result(address, &own))).expect("possible actions");
        let last = &run.frames.last().expect("the start").frame;
        assert!(last.reached.contains(&goal), "{goal}: {last:?}");
        assert!(run.frames.len() < 15, "{goal} after {} steps", run.frames.len() - 1);
    }
}

#[test]
fn a_search_can_be_cancelled_and_says_what_it_covered() {
    let address = start();
    let own = format!("Host: {address}\r\n");
    assert!(ask(address, "GET /search", &own, "").1.contains("ended"));
    // Without a majority, nobody is elected.
    let request = format!("leader_elected {{n2,n3}}\n{SCENARIO}");
    let (_, state) = ask(address, "POST /search", &own, &request);
    assert!(state.contains(r#""state":"running""#), "{state}");
    let (status, state) = ask(address, "DELETE /search", &own, "");
    assert_eq!(status, 200);
    assert!(state.contains(r#""state":"ended""#) && state.contains("random_runs"), "{state}");
    assert!(result(address, &own).contains("ended"));
}

#[test]
fn a_search_refuses_unknown_goals_and_wrong_scenarios() {
    let address = start();
    let own = format!("Host: {address}\r\n");
    let ask = |body: &str| ask(address, "POST /search", &own, body);
    let unknown = "\"peace\"; expected a goal from `quorate list`\n";
    assert_eq!(ask(&format!("peace\n{SCENARIO}")), (400, unknown.to_owned()));
    let (status, why) = ask("leader_elected\nscenario version=2\n");
    assert!(status == 400 && why.starts_with("line 1: "), "{why}");
    assert_eq!(ask("leader_elected").0, 400);
}

/// Sends the bytes of a request and nothing more. Returns the whole response.
fn send(address: SocketAddr, request: &str) -> String {
    let mut stream = TcpStream::connect(address).expect("it listens");
    stream.set_read_timeout(Some(Duration::from_secs(30))).expect("a timeout");
    stream.write_all(request.as_bytes()).expect("it is open");
    stream.shutdown(Shutdown::Write).expect("it is open");
    let mut answer = String::new();
    stream.read_to_string(&mut answer).expect("an answer within 30 s");
    answer
}

#[test]
fn requests_are_limited_whatever_they_announce() {
    let address = start();
    let post = |rest: &str| format!("POST /steps HTTP/1.1\r\nHost: localhost\r\n{rest}");
    let chunked = "Transfer-Encoding: chunked\r\n\r\n";
    let (first, rest) = SCENARIO.split_at(10);
    let chunks = format!("a\r\n{first}\r\n{:x}\r\n{rest}\r\n0\r\n\r\n", rest.len());
    let huge = "Content-Length: 1000000000000000\r\n\r\n";
    for (request, expected) in [
        (post(huge), "more than 67108864 bytes"),
        (post(huge).replace("/steps", "/none"), "404 Not Found"),
        (post("Content-Length: 9\r\n\r\nshort"), "shorter than announced"),
        (post("Content-Length: -1\r\n\r\n"), "no length"),
        (post(&format!("{chunked}1\r\n#\r\nffffffffffffffff\r\n")), "more than 67108864 bytes"),
        (post(&format!("{chunked}x\r\n")), "the length of a chunk"),
        (post(&"a: b\r\n".repeat(200)) + "\r\n", "at most 128 fields"),
        (post(&"a".repeat(300_000)), "within 262144 bytes"),
        (
            post(&format!("Expect: 100-continue\r\n{chunked}{chunks}")),
            "Continue\r\n\r\nHTTP/1.1 200",
        ),
    ] {
        let answer = send(address, &request);
        assert!(answer.contains(expected), "{expected}: {answer}");
    }
}

#[test]
fn steps_and_pages_grow_linearly() {
    let sizes = |writes: usize| {
        let lines: String = (1..=writes).map(|n| format!("propose n1 r{n}\nsettle\n")).collect();
        let text = ELECTED.replace("end\n", &format!("settle\n{lines}end\n"));
        let json = requests::steps(&text).expect("a scenario");
        (json.len(), saved("run", &Steps::of(&text).expect("a scenario")).len())
    };
    let ((short_json, short_page), (json, page)) = (sizes(40), sizes(120));
    assert!(json < 4 * short_json, "{short_json} and {json} bytes");
    assert!(page - short_page < 80 * 4000, "{short_page} and {page} bytes; 4 kB for each write");
}
