//! Searches under `ulimit -d` and `ulimit -v`, which abort a process that exceeds them.

use crate::session::Session;

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "reads /proc")]
fn a_search_that_fits_finishes() {
    let session = Session::new("process_limits_fit");
    for limit in ["-d 204800", "-v 614400"] {
        let run = session.run_under(limit, "check elections --search covering --threads 8");
        assert_eq!(run.code, Some(0), "{limit}: {}{}", run.stdout, run.stderr);
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "reads /proc")]
fn every_search_stops_before_the_limit() {
    let session = Session::new("process_limits_stop");
    let calm = "small --servers 5 --crashes 0 --commands 0 --elections 1 --message-order any";
    let engines = ["dfs", "bfs", "covering", "disk", "stateright"]
        .map(|name| format!("deep --search {name}"));
    for search in engines.iter().map(String::as_str).chain([calm]) {
        let line = format!("check {search} --threads 1 --memory-limit 8G --state-limit 20000000");
        let run = session.run_under("-d 45056", &line);
        let verdict = "INCOMPLETE: stopped by the memory limit of 44 MiB";
        assert!(run.stdout.starts_with(verdict), "{search}: {}{}", run.stdout, run.stderr);
        assert!(run.stdout.contains("`ulimit -d`") && !run.stdout.contains("--memory-limit 88M"));
        assert_eq!(run.code, Some(2));
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "reads /proc")]
fn too_many_threads_are_refused_with_a_number_that_fits() {
    let session = Session::new("process_limits_threads");
    let run = |line: &str| session.run_under("-d 102400", line);
    run("ci --threads 64").must_fail(2);
    let refused = run("check pair --search dfs --threads 64");
    refused.must_fail(2);
    let fitting = refused.stderr.split([';', ',']).find_map(|part| part.strip_prefix(" try "));
    let again = run(&format!("check pair --search dfs {}", fitting.expect("a remedy")));
    assert_eq!(again.code, Some(0), "{}{}", again.stdout, again.stderr);
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs ulimit -d")]
fn a_replay_gives_up_on_too_many_orders_of_messages() {
    let session = Session::new("process_limits_calm");
    let run = |calm: &str| {
        let setting = "setting servers=5 network=faulty";
        session.write("calm.txt", format!("scenario version=3\n{setting}\n{calm}\nend\n"));
        session.run_under("-d 409600", "replay calm.txt")
    };
    let stopped = run("calm order=any");
    stopped.must_fail(2);
    session.run_under("-d 409600", "show leader_elected --from calm.txt").must_fail(2);
    assert!(stopped.stderr.contains("line 3: INCOMPLETE: "), "{}", stopped.stderr);
    for remedy in ["calm", "calm down={n4,n5} order=any"] {
        assert_eq!(run(remedy).code, Some(0), "{remedy}");
    }
}
