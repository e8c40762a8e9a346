//! `quorate check --search stateright`: its reports, and the options that it honours or refuses.

use crate::session::Session;
use serde_json::Value;

/// A check of one election of two servers.
const TINY: &str = "check small --servers 2 --crashes 0 --commands 0 --threads 1";

fn report(session: &mut Session, line: &str, code: i32) -> Value {
    let run = session.run(&format!("{line} --format json"));
    assert_eq!(run.code, Some(code), "{line}: {}{}", run.stdout, run.stderr);
    serde_json::from_str(&run.stdout).expect("the report is one JSON object")
}

#[test]
fn reports_name_the_engine_and_its_fingerprints() {
    let mut session = Session::new("stateright_reports");
    let line = format!("{TINY} --search stateright");

    // 13 states form about 85 pairs, and there are 1.8 * 10^19 fingerprints.
    let text = session.run(&format!("{line} --verbose")).stdout;
    assert!(text.starts_with("EXHAUSTED: every property holds in all 13 states"), "{text}");
    assert!(text.contains("of 64 bits with odds below 1 in 10^17\n"), "{text}");
    assert!(text.contains("stateright's checker, 1 thread, fast mode\n"), "{text}");

    let json = report(&mut session, &line, 0);
    assert_eq!(json["search"], "stateright");
    assert_eq!(json["fingerprint_bits"], 64);
}

#[test]
fn options_have_the_same_effect_as_in_a_depth_first_search() {
    let mut session = Session::new("stateright_options");
    session.write("safety.tla", "NoCommit == Len(committed) = 0\nFine == TRUE");
    session.write("live.tla", r"Idle == <>[](\A i \in Server : state[i] = Follower)");

    for (options, code) in [
        ("--plain --recovery no", 0),
        ("--refinement yes --formulas --validate", 0),
        ("--without symmetry,dead-fields,dead-messages", 0),
        ("--reads 1 --leader-timeouts ordered", 0),
        ("--convergence none --message-order any", 0),
        ("--wipes 1 --property LogTerms", 0),
        ("--wipes 1", 1),
        ("--invariant safety.tla --continue", 1),
        ("--invariant live.tla", 1),
    ] {
        let ours = report(&mut session, &format!("{TINY} {options} --search dfs"), code);
        let theirs = report(&mut session, &format!("{TINY} {options} --search stateright"), code);

        let mut fields = vec!["verdict", "violation", "end_to_end", "liveness"];
        // The counts at a violation depend on the order of the search.
        if code == 0 {
            fields.extend(["distinct", "generated", "server_sets", "reached"]);
        }
        for field in fields {
            assert_eq!(theirs[field], ours[field], "{options}: {field}");
        }
    }
}

#[test]
fn false_invariant_is_refuted_by_a_second_leader() {
    let mut session = Session::new("stateright_invariant");
    let formula = r"\A i, j \in Server : state[i] = Leader /\ state[j] = Leader => i = j";
    session.write("leaders.tla", format!("OneLeader == {formula}"));

    let line = "check leader-change --search stateright --invariant leaders.tla --save run.txt";
    let run = session.run(line);
    assert_eq!(run.code, Some(1), "{}", run.stderr);
    let verdict = "VIOLATED OneLeader after 10 steps; no run is shorter";
    assert!(run.stdout.starts_with(verdict), "{}", run.stdout);
    assert!(run.stdout.contains("stateright's checker"), "{}", run.stdout);
    assert_eq!(session.run("replay run.txt").code, Some(1));
}

#[test]
fn checkpoints_and_processes_are_refused_with_a_search_that_has_them() {
    let mut session = Session::new("stateright_refusals");
    for (options, search) in [
        ("--checkpoint kept", "dfs"),
        ("--processes 2", "disk"),
        ("--hosts hosts --process 0", "disk"),
    ] {
        let run = session.run(&format!("{TINY} --search stateright {options}"));
        run.must_fail(64);
        let remedy = format!("; try quorate {TINY} {options} --search {search}\n");
        assert!(run.stderr.ends_with(&remedy), "{}", run.stderr);
    }
}
