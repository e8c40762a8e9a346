//! Temporal formulas, and scenarios with a calm network.

use quorate_specification::custom::{EVALUATION, Properties};
use quorate_specification::{Replay, Scenario, carrying, frames, record, replay, steps_of};

const LEADS: &str = "Leads == \\E i \\in Server : state[i] = Leader\n";

fn parse(text: &str) -> Properties {
    Properties::parse(&format!("{LEADS}{text}")).expect(text)
}

fn script(lines: &str) -> String {
    format!("scenario version=3\nsetting servers=3 network=faulty\n{lines}\nend\n")
}

fn run(text: &str) -> Result<Replay, String> {
    Scenario::parse(text).and_then(|scenario| replay(&scenario)).map_err(|why| why.to_string())
}

#[test]
fn helpers_of_temporal_formulas_are_no_invariants() {
    let names = |text| Vec::from_iter(parse(text).names());
    assert_eq!(names("None == ~Leads\nT == <>[]~None\nI == TRUE"), ["I", "T"]);
    assert_eq!(names("Convergence == ~Leads"), ["Leads", "Convergence"]);
    assert_eq!(names("Convergence == □◇Leads"), ["own.Convergence"]);
}

#[test]
fn leads_to_is_vacuous_until_its_premise_is_true() {
    let properties = parse(r"T == TRUE /\ Leads ~> FALSE \/ FALSE");
    let formula = properties.temporal().next().expect("a formula");
    let after = |lines| run(&script(lines)).expect("a run").end.servers;
    assert_eq!([false, true].map(|was| formula.is_pending(was, &after(""))), [Ok(false), Ok(true)]);
    let vacuous = "T: the premise of ~> in line 2, column 20 was never true";
    assert_eq!(properties.vacuous()[0].to_string(), vacuous);
    assert_eq!(formula.is_pending(false, &after("elect n1 {n2}")), Ok(true));
    assert!(properties.vacuous().is_empty());
}

#[test]
fn temporal_formula_is_decided_or_refused() {
    let verdict = |lines, formula| {
        let run = run(&carrying(&script(lines), &parse(formula)));
        run.map(|run| run.violation.map(|found| found.property))
    };
    let calm = "elect n1 {n2}\nsettle\ncalm";
    assert_eq!(verdict(calm, "T == <>[]Leads"), Ok(None));
    assert_eq!(verdict(calm, "T == []<>~Leads"), Ok(Some("T")));
    assert_eq!(verdict(calm, "T == ~Leads ~> FALSE"), Ok(Some("T")), "pending since the start");
    assert!(verdict("", "T == <>[]Leads").expect_err("no calm").contains("quorate check"));
    assert_eq!(verdict("", "T == <>[]Leads\nI == FALSE"), Ok(Some("I")));
    assert_eq!(verdict("", "T == Max({}) = 0 ~> Leads"), Ok(Some(EVALUATION)));
}

#[test]
fn each_view_of_a_run_has_the_pre_votes_and_the_marks() {
    let lines = "calm down={n3}\nelect n1 {n2}\nsettle {n1,n2}\nloop\nheartbeat_timeout n1\n\
                 settle {n1,n2}\nrepeat\nexpect violated T";
    let text = carrying(&script(lines), &parse("T == []<>~Leads"));
    assert!(record(&text, &run(&text).expect("a run")).contains("n1 *leader"));
    let frames = frames(&Scenario::parse(&text).expect("a scenario")).expect("frames");
    assert_eq!(frames.last().expect("a frame").violated[0].0, "T");
    for view in [format!("{frames:?}"), format!("{:?}", steps_of(&text))] {
        for part in ["calm down={n3}: ", "RequestPreVote", "the loop begins", "the loop ends"] {
            assert!(view.contains(part), "{part}: {view}");
        }
    }
}

#[test]
fn wrong_marks_are_refused() {
    for (text, reason) in [
        (script("calm").replace("version=3", "version=1"), "expected scenario version=3"),
        (script("calm\ncalm"), "one `calm`"),
        (script("loop\nrepeat"), "one `calm`"),
        (script("calm\nloop"), "expected `repeat`"),
        (script("calm down={n4}"), "n1 to n3"),
        (script("calm down={n1} hung={n1}"), "different servers"),
        (script("calm\nloop\nelect n1 {n2}\nrepeat"), "as at `loop`"),
        (script("expect violated Convergence"), "`calm`"),
    ] {
        let error = run(&text).expect_err(&text);
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn a_hung_disk_deposes_only_its_own_server() {
    let formula = parse(r"T == <>[](Leads /\ \E i \in Server : currentTerm[i] > 1)");
    for (hung, violated) in [("n1", None), ("n2", Some("T"))] {
        let text = script(&format!("elect n1 {{n2}}\nsettle\ncalm hung={{{hung}}}"));
        let run = run(&carrying(&text, &formula)).expect("a run");
        assert_eq!(run.violation.map(|found| found.property), violated);
    }
}

#[test]
fn cluster_that_cannot_begin_another_term_violates_convergence() {
    for (term, violated) in [(1, None), (u64::MAX, Some("Convergence"))] {
        let servers = [1, 2, 3].map(|server| format!("n{server} follower term={term} log=[]"));
        let text = script(&format!("{}\ncalm", servers.join("\n")));
        let run = run(&text).expect("a run");
        assert_eq!(run.violation.map(|found| found.property), violated, "term {term}");
    }
}

#[test]
fn calm_needs_a_healthy_quorum_of_each_configuration() {
    for (lines, is_calm) in [
        ("calm down={n2}", true),
        ("calm down={n2} hung={n3}", false),
        ("cut n1>n3\ncalm down={n2}", false),
        ("change n1 {n1,n2}\ncalm down={n2}", false),
        ("change n1 {n1,n2}\ncalm down={n3}", true),
    ] {
        match run(&script(&format!("elect n1 {{n2}}\nsettle\n{lines}"))) {
            Ok(run) => assert!(is_calm && run.violation.is_none(), "{lines}"),
            Err(why) => assert!(!is_calm && why.contains("no healthy quorum"), "{lines}: {why}"),
        }
    }
}
