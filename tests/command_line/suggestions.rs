//! Each command that a report suggests is accepted. [`Session`] checks that after every run.

use crate::session::Session;
use crate::session::next_commands::suggested;

/// An invariant that holds, and a temporal formula that models with snapshots refuse.
const MIXED: &str = r"Fine == TRUE
Grows == <>[](\E i \in Server : Len(log[i]) > 0)";

#[test]
fn suggestions_respect_the_other_options() {
    let mut session = Session::new("suggestions");
    session.write("mixed.tla", MIXED);
    let wiped = "small --elections 2 --wipes 1 --crashes 0 --commands 0 --sync at-once";
    for (arguments, expected) in [
        ("small --servers 1 --commands 0 --crashes any --search covering", "check single"),
        ("small --servers 1 --commands 0 --crashes 63 --search covering", "check single"),
        ("small --servers 1 --commands 0 --crashes 254 --validate", "check single"),
        ("small --servers 1 --commands 0 --crashes 2", "--crashes 3"),
        (
            "pre-vote --servers 1 --crashes any --invariant mixed.tla --property Fine",
            "--property Fine",
        ),
        (
            "pre-vote --servers 1 --crashes any --max-log 2 --invariant mixed.tla",
            "--snapshots never",
        ),
        (format!("{wiped} --refinement yes --formulas").as_str(), "--property end-to-end"),
    ] {
        let run = session.run(&format!("check {arguments}"));
        let last = suggested(&run.stdout).pop().expect(arguments);
        assert!(last.ends_with(expected), "{arguments}: {last}");
    }
}

#[test]
fn a_simulation_accepts_the_file_with_which_ci_has_simulated() {
    let mut session = Session::new("suggestions_simulate");
    for (text, code) in [(MIXED.to_owned(), 2), (MIXED.replace("TRUE", "Len(committed) = 0"), 1)] {
        session.write("mixed.tla", text);
        let run = session.run("simulate --steps 1000 --faults none --invariant mixed.tla");
        assert_eq!(run.code, Some(code), "{}{}", run.stdout, run.stderr);
        assert!(run.stdout.contains("unchecked  Grows"), "{}", run.stdout);
    }
}

#[test]
fn a_stopped_covering_search_suggests_the_network_of_facts_first() {
    let mut session = Session::new("suggestions_facts");
    let bounds = "small --changes 2 --reads 1 --max-log 3 --spreading at-once --commands 0 \
                  --crashes 0 --sync at-once --duplicates 1 --threads 1";

    let stopped = session.run(&format!("check {bounds} --property end-to-end --state-limit 30000"));
    let [cheaper, higher] = suggested(&stopped.stdout)[..] else { panic!("{}", stopped.stdout) };
    assert!(cheaper.ends_with("--network facts") && !cheaper.contains("--duplicates"), "{cheaper}");
    assert!(higher.ends_with("--state-limit 300000"), "{higher}");

    let stopped = session.run(&format!("show --model {bounds} --until FALSE --time-limit 1ms"));
    assert!(suggested(&stopped.stdout)[0].ends_with("--network facts"), "{}", stopped.stdout);
}
