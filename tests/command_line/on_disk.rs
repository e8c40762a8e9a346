use crate::session::Session;
use serde_json::Value;

/// Checks that a search with some options has the same results as an in-memory search.
pub(crate) fn must_equal_memory(session: &mut Session, options: &str) {
    let lost_disk = "small --elections 2 --crashes 0 --commands 0 --wipes 1 --property VoteOnce";
    let whole =
        &["verdict", "distinct", "depth", "recoveries", "reached", "abstract", "never_fired"];
    for (model, code, fields) in [
        ("pair", 0, &whole[..]),
        ("pair --plain", 0, &["verdict", "distinct", "generated", "actions", "recoveries"]),
        ("elections", 0, whole),
        ("small --duplicates 2", 0, whole),
        ("pair --changes 1 --transfers 1 --crashes 0 --commands 0 --elections 1", 0, whole),
        (lost_disk, 1, &["verdict", "violation"]),
    ] {
        let [expected, found] = ["--search bfs --threads 1", options].map(|options| {
            let run = session.run(&format!("check {model} {options} --format json"));
            assert_eq!((run.code, run.stderr.as_str()), (Some(code), ""), "{model} {options}");
            serde_json::from_str::<Value>(&run.stdout).expect("one JSON object")
        });
        assert!(found["disk_bytes"].as_u64() > Some(0));
        for field in fields {
            assert_eq!(found.get(field), Some(&expected[field]), "{model} {options}: {field}");
        }
    }
    std::fs::remove_dir(session.directory.join("target")).expect("no checkpoint is left");
}

#[test]
fn a_search_on_disk_has_the_same_results() {
    must_equal_memory(&mut Session::new("on_disk"), "--search disk --threads 3");
}

#[test]
fn a_search_moves_to_the_disk_and_goes_on_there() {
    let mut session = Session::new("moved_to_disk");
    let search = "check outcomes --checkpoint kept";
    // Not even the program fits into this memory, so the search on disk stops too.
    let full = session.run(&format!("{search} --memory-limit 1M"));
    assert!(full.stderr.contains("beginning again with --search disk"), "{}", full.stderr);
    assert!(full.stdout.starts_with("INCOMPLETE: stopped by the memory limit"), "{}", full.stdout);
    assert_eq!(session.run(&format!("{search} --state-limit 1000")).code, Some(2));
    session.run(&format!("{search} --search dfs")).must_fail(73);
    let other = session.run(&format!("{search} --reads 0 --format json"));
    other.must_fail(73);
    assert!(other.stderr.contains("checkpoint of another search"), "{}", other.stderr);
    let rest = session.run(search);
    for part in ["distinct, as expected; ", "\n  disk ", " states came from kept"] {
        assert!(rest.stdout.contains(part), "{}{}", rest.stdout, rest.stderr);
    }
    std::fs::remove_dir(session.directory.join("kept")).expect("no checkpoint is left");
}

#[test]
fn a_checkpoint_in_memory_is_not_given_up_for_the_disk() {
    let mut session = Session::new("kept_in_memory");
    let search = "check outcomes --checkpoint kept";
    assert_eq!(session.run(&format!("{search} --state-limit 1000")).code, Some(2));
    let full = session.run(&format!("{search} --memory-limit 1M"));
    for next in
        [" --memory-limit 2M\n", " quorate check outcomes --memory-limit 1M --search disk\n"]
    {
        assert!(full.stdout.contains(next), "{}{}", full.stdout, full.stderr);
    }
    let refused = session.run(&format!("{search} --search disk"));
    refused.must_fail(73);
    assert!(refused.stderr.contains("checkpoint of a search in memory"), "{}", refused.stderr);
}

#[test]
fn many_threads_raise_the_limit_of_open_files() {
    let session = Session::new("open_files");
    let with_limit = |limit| session.run_under(limit, "check pair --search disk --threads 32");
    let soft = with_limit("-S -n 64");
    assert!(soft.stdout.starts_with("EXHAUSTED"), "{}{}", soft.stdout, soft.stderr);
    let hard = with_limit("-n 64");
    hard.must_fail(69);
    assert!(hard.stderr.contains("the system allows 64; try fewer threads"), "{}", hard.stderr);
}

#[test]
fn contradicting_options_for_processes_are_refused() {
    Session::new("process_options").must_refuse(&[
        "check --processes 0",
        "check --processes 2 --search dfs",
        "check --processes 2 --hosts hosts --process 0",
        "check --hosts hosts",
        "check --process 2",
    ]);
}

#[cfg(not(feature = "distributed"))]
#[test]
fn several_processes_need_their_feature() {
    let run = Session::new("no_feature").run("check small --processes 2");
    run.must_fail(69);
    assert!(run.stderr.contains("--features distributed"), "{}", run.stderr);
}
