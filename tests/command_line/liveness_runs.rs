//! A verdict of `replay` on liveness comes with its schedule, and leads to a question for `show`.

use crate::liveness::unwrapped;
use crate::session::{Run, Session};
use serde_json::Value;
use std::path::Path;
use std::{env, fs};

/// The fields of the line `calm` for the last columns of the manual's table.
const COMBINATIONS: [&str; 4] =
    ["pre_vote=no leader_timeouts=no", "pre_vote=no", "leader_timeouts=no", ""];

const CHAIN: &str = include_str!("../samples/networks/chain.txt");
const STRANDED: &str = include_str!("../samples/networks/stranded_leader.txt");

/// Returns a scenario with further text after its last line, which is `calm`.
fn with(scenario: &str, more: &str) -> String {
    scenario.replace("\nend\n", &format!(" {more}\nend\n"))
}

/// Runs the command of the row `next` that asks whether some schedule commits again.
fn ask(session: &mut Session, replayed: &Run) -> Run {
    let report = &replayed.stdout;
    let (_, command) = report.split_once(" quorate show ").expect(report);
    let [words, until, ..] = Vec::from_iter(command.split('\''))[..] else { panic!("{report}") };
    let words = ["show"].into_iter().chain(words.split_whitespace());
    session.run_with(&Vec::from_iter(words.chain([until])))
}

/// Returns the cell of that table for a scenario with further fields in its line `calm`.
fn cell(session: &mut Session, scenario: &str, fields: &str) -> &'static str {
    let mut text = with(scenario, fields);
    if fields.contains("pre_vote=no") {
        text = text.replace(" pre_vote=yes", "");
    }
    session.write("network.txt", &text);
    let run = session.run("replay network.txt");
    let report = unwrapped(&run.stdout);
    if run.code == Some(0) {
        return "HOLDS";
    }
    if report.contains("VIOLATED LeaderStays") {
        return "deposed";
    }

    assert!(report.contains("VIOLATED Convergence"), "{text}{report}{}", run.stderr);
    let commits = report.contains("advances the applied index") && !report.contains("index by 0");
    let answer = ask(session, &run);
    match (commits, answer.code) {
        (true, Some(0)) => "unstable",
        (false, Some(0)) => "bad luck",
        (false, Some(1)) if answer.stdout.starts_with("UNREACHABLE") => "deadlock",
        (false, Some(2)) if answer.stderr.contains("never end") => "undecided",
        _ => panic!("{text}{}{}", answer.stdout, answer.stderr),
    }
}

/// `UPDATE=1` writes the verdicts into the page.
#[test]
fn the_manual_has_the_verdict_of_each_network() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let page_path = root.join("src/guide/can_it_happen.md");
    let page = fs::read_to_string(&page_path).unwrap();
    let mut session = Session::new("liveness_table");

    let mut updated = page.clone();
    for file in root.join("tests/samples/networks").read_dir().unwrap() {
        let file = file.unwrap();
        let link = format!("networks/{})", file.file_name().display());
        let row = page.lines().find(|line| line.starts_with('|') && line.contains(&link));
        let row = row.expect(&link);

        let scenario = fs::read_to_string(file.path()).unwrap();
        let mut cells = Vec::from_iter(row.trim_end_matches(" |").split(" | "));
        cells.truncate(cells.len() - COMBINATIONS.len());
        cells.extend(COMBINATIONS.map(|fields| cell(&mut session, &scenario, fields)));
        updated = updated.replace(row, &(cells.join(" | ") + " |"));
    }

    if env::var_os("UPDATE").is_some() {
        return fs::write(page_path, updated).unwrap();
    }
    for (written, found) in page.lines().zip(updated.lines()) {
        assert_eq!(written, found, "UPDATE=1 rewrites the table");
    }
}

#[test]
fn a_long_schedule_is_cut_in_the_terminal_and_whole_in_the_files() {
    let mut session = Session::new("liveness_long_schedule");
    session.write("chain.txt", with(CHAIN, COMBINATIONS[0]));
    let files = "--save run.txt --itf run.json --mermaid run.mmd --html run.html";
    let run = session.run(&format!("replay chain.txt {files}"));
    assert_eq!(run.code, Some(1), "{}", run.stderr);

    let (_, schedule) = run.stdout.split_once("== calm").expect(&run.stdout);
    assert!(schedule.contains("election timeout") && schedule.contains("-v shows all"));
    assert!(!schedule.contains("# heartbeat 20\n"), "{schedule}");
    assert!(run.stdout.contains("quorate explore run.txt\n"), "{}", run.stdout);

    let last_step = schedule.lines().find(|line| line.contains("violates Convergence")).unwrap();
    let steps: usize = last_step.split_once('.').unwrap().0.trim().parse().unwrap();
    let trace: Value = serde_json::from_str(&session.read("run.json")).unwrap();
    assert_eq!(trace["states"].as_array().unwrap().len(), steps + 1);
    for file in ["run.txt", "run.mmd"] {
        assert!(session.read(file).contains("heartbeat 20"), "{file}");
    }
    assert!(session.run("replay chain.txt -v").stdout.contains("# heartbeat 20\n"));

    // The saved file has the schedule, so its replay draws that once.
    let again = session.run("replay run.txt").stdout;
    assert_eq!(again.split_once("  next").unwrap().0, run.stdout.split_once("  next").unwrap().0);
    session.write("chain.txt", session.read("run.txt"));
    session.run("replay chain.txt --html again.html");
    assert!(session.read("again.html") == session.read("run.html"), "the page has other steps");
}

#[test]
fn a_loop_is_shown_in_each_kind_of_network() {
    let mut session = Session::new("liveness_loop");
    for network in ["faulty", "in-flight", "facts"] {
        let setting = format!("setting servers=3 network={network}");
        let lines = "elect n1 {n2}\ncalm hung={n1} leader_timeouts=no\nend";
        session.write("hung.txt", format!("scenario version=4\n{setting}\n{lines}\n"));
        let run = session.run("replay hung.txt --itf run.json");
        assert_eq!(run.code, Some(1), "{network}: {}", run.stderr);
        assert!(run.stdout.contains("== repeat") && run.stdout.contains(" repeat\n"), "{network}");
        assert!(session.read("run.json").contains("\"loop\""), "{network}");
    }
}

#[test]
fn other_steps_after_the_calm_neither_hide_the_schedule_nor_get_its_blame() {
    let mut session = Session::new("liveness_own_steps");
    for expectation in ["", "\nexpect violated Convergence"] {
        let steps = format!("leader_timeouts=no\nread n4 r1{expectation}");
        session.write("own.txt", with(STRANDED, &steps));
        let report = session.run("replay own.txt").stdout;
        let (own, found) = report.split_once("comes from another schedule").expect(&report);
        assert!(own.contains("read r1") && !found.contains("read r1"), "{report}");
        assert!(found.contains("== repeat"), "{report}");
        assert_eq!(own.contains("read r1; violates"), !expectation.is_empty(), "{report}");

        // The question is about the state at `calm`, like the verdict.
        let saving = session.run("replay own.txt --save run.txt --mermaid run.mmd");
        assert_eq!(ask(&mut session, &saving).code, Some(1), "{}", saving.stdout);
        assert!(session.read("run.mmd").contains("read r1"));
        assert!(session.read("run.txt").contains("\nrepeat\n"));

        let verbose = session.run("replay own.txt -v").stdout;
        session.write("record.txt", verbose.split_once("\nVIOLATED").unwrap().0);
        assert_eq!(session.run("replay record.txt").code, Some(1), "{verbose}");
    }
}

#[test]
fn show_continues_a_counterexample_to_liveness_but_no_unsafe_start() {
    let mut session = Session::new("liveness_continued");
    let check = "check small --commands 0 --crashes 0 --sync at-once --leader-timeouts no";
    assert_eq!(session.run(&format!("{check} --convergence one-way --save run.txt")).code, Some(1));
    let replayed = session.run("replay run.txt");
    assert!(!replayed.stdout.contains("another schedule"), "{}", replayed.stdout);
    let answer = ask(&mut session, &replayed);
    assert!(!answer.stdout.contains("; violates"), "{}", answer.stdout);
    assert_eq!(answer.code, Some(0), "{}{}", answer.stdout, answer.stderr);
    assert!(answer.stdout.contains("Convergence in another schedule"), "{}", answer.stdout);
    assert_eq!(session.run("replay until.txt").code, Some(1), "the saved run is a scenario");

    let wiped = STRANDED.replace("\ncalm", "\nwipe n1\ncalm");
    session.write("wiped.txt", with(&wiped, "leader_timeouts=no\nexpect violated Convergence"));
    let replayed = session.run("replay wiped.txt").stdout;
    assert!(replayed.contains("VIOLATED Convergence") && !replayed.contains("quorate show"));
    let refused = session.run("show leader_elected --from wiped.txt");
    refused.must_fail(65);
    assert!(refused.stderr.contains("violates TermMonotonic"), "{}", refused.stderr);
}

#[test]
fn only_new_timers_wait_for_the_first_heartbeat() {
    let mut session = Session::new("liveness_timers");
    let middle = CHAIN.replace("elect n2 {n1}", "elect n1 {n2}");
    session.write("old.txt", with(&middle, "pre_vote=no"));
    let report = unwrapped(&session.run("replay old.txt").stdout);
    assert!(report.contains("VIOLATED") && report.contains("may expire at once"), "{report}");

    let new = with(&middle, "timers=new pre_vote=no");
    session.write("new.txt", &new);
    assert!(session.run("replay new.txt").stderr.contains("expected scenario version=5 above"));
    session.write("new.txt", new.replace("version=4", "version=5"));
    assert_eq!(session.run("replay new.txt").code, Some(0));

    // Time may have passed during a step after `calm`.
    let deadlock = with(STRANDED, "leader_timeouts=no");
    let later = with(&deadlock, "\nheartbeat_timeout n4\nsettle {n2,n4}\ndrop all n4>n5");
    for (scenario, code) in [(deadlock, 1), (later, 0)] {
        session.write("stranded.txt", scenario);
        let until = r"\E i \in Server : commitIndex[i] > 1";
        let answer = session.run_with(&["show", "--from", "stranded.txt", "--until", until]);
        assert_eq!(answer.code, Some(code));
    }
}
