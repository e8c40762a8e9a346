//! A calm search rules a situation out only if its scenario has nothing outstanding.

use crate::session::{Run, Session};
use crate::show::must_end_with;
use quorate_support::shell;

/// A command of term 1 is committed at some server.
const SURVIVES: &str =
    r"\E i \in Server : \E n \in 1..commitIndex[i] : log[i][n].term = 1 /\ log[i][n].value # NoOp";

/// All orders of the three names.
const NAMES: [[&str; 3]; 6] = [
    ["n1", "n2", "n3"],
    ["n1", "n3", "n2"],
    ["n2", "n1", "n3"],
    ["n2", "n3", "n1"],
    ["n3", "n1", "n2"],
    ["n3", "n2", "n1"],
];

/// The leader `A` has sent a write to `B` and `C`.
const PROPOSED: &str = "elect A {B}\nsettle\npropose A r1\n";

/// Returns a scenario whose servers `A`, `B` and `C` have these names.
fn scenario(lines: &str, [a, b, c]: [&str; 3]) -> String {
    let lines = lines.replace('A', a).replace('B', b).replace('C', c);
    format!("scenario version=3\nsetting servers=3 network=faulty\n{lines}end\n")
}

fn ask(session: &mut Session, scenario: &str, expression: &str) -> Run {
    session.write("start.txt", scenario);
    session.run_with(&["show", "--from", "start.txt", "--until", expression])
}

/// Returns the lines of a run in which the write of `A` races with an election.
fn generated(random: &mut fastrand::Rng) -> String {
    let mut lines = PROPOSED.to_owned();
    for follower in ["B", "C"] {
        match random.u8(..4) {
            0 => lines += &format!("drop all A>{follower}\n"),
            1 => lines += &format!("deliver all A>{follower}\n"),
            _ => {}
        }
    }

    let candidate = if random.bool() { "B" } else { "C" };
    lines += &format!("election_timeout {candidate}\n");
    if random.bool() {
        lines += &format!("sync {candidate} 1\n");
    }
    lines + ["calm\n", "calm down={A}\n", "calm hung={A}\n"][random.usize(..3)]
}

#[test]
fn no_renaming_turns_reached_into_unreachable() {
    let session = &mut Session::new("show_renamed");
    let mut random = fastrand::Rng::with_seed(1);
    let mut depend_on_names = 0;

    for _ in 0..12 {
        let lines = generated(&mut random);
        let codes = NAMES.map(|names| ask(session, &scenario(&lines, names), SURVIVES).code);

        // Each scenario has a vote request that is in flight, or waits for a write.
        assert!(codes.iter().all(|code| matches!(code, Some(0 | 2))), "{lines}{codes:?}");
        if codes.contains(&Some(0)) && codes.contains(&Some(2)) {
            depend_on_names += 1;
        }
    }
    assert!(depend_on_names > 0, "no scenario has a run that only some names lead to");
}

#[test]
fn both_remedies_lead_to_a_verdict() {
    let session = &mut Session::new("show_unsettled");
    // The vote request of `C` arrives before the write, because n1 comes before n3.
    let lines = format!("{PROPOSED}drop all A>C\nelection_timeout C\nsync C 1\ncalm down={{A}}\n");
    let start = scenario(&lines, ["n3", "n2", "n1"]);
    let undecided = ask(session, &start, SURVIVES);
    assert_eq!(undecided.code, Some(2), "{}", undecided.stdout);

    let (before, command) =
        undecided.stdout.split_once("  next       quorate ").expect("a command");
    let words = shell::words(command);
    let bounded = session.run_with(&Vec::from_iter(words.iter().map(String::as_str)));
    assert_eq!(bounded.code, Some(0), "{}", bounded.stdout);
    must_end_with(&session.read("until.txt"), SURVIVES);

    let (_, settling) = before.split_once("`end`:\n").expect("lines to add");
    let settled = ask(session, &start.replace("\nend\n", &format!("\n{settling}end\n")), SURVIVES);
    assert!(settled.stdout.starts_with("UNREACHABLE"), "{}{}", settled.stdout, settled.stderr);
}

#[test]
fn what_can_never_finish_is_not_outstanding() {
    let session = &mut Session::new("show_stuck");
    let all_store = r"\A i \in Server : Len(durableLog[i]) >= 2";
    for rest in [
        "settle {A,B}\ncalm down={C}\n",
        "cut A>C\ncut B>C\nsettle\ncalm\n",
        "deliver all A>C\nsettle {A,B}\ncalm hung={C}\ndeliver all A>C\ndeliver all C>A\n",
    ] {
        let run = ask(session, &scenario(&format!("{PROPOSED}{rest}"), NAMES[0]), all_store);
        assert!(run.stdout.starts_with("UNREACHABLE"), "{rest}{}{}", run.stdout, run.stderr);
    }
}

#[test]
fn either_of_two_leaders_may_get_its_request_first() {
    let session = &mut Session::new("show_two_leaders");
    let deposed = "elect A {B}\nsettle\ncut A>B\ncut A>C\ncut B>A\ncut C>A\n\
                   elect B {C}\nsettle\ndrop all B>A\nheal\ncalm\n";
    let accepts_a_write = r"\E i \in Server : currentTerm[i] = 1 /\ Len(log[i]) = 2";
    for names in NAMES {
        let run = ask(session, &scenario(deposed, names), accepts_a_write);
        assert_eq!(run.code, Some(0), "{names:?}: {}{}", run.stdout, run.stderr);
        must_end_with(&session.read("until.txt"), accepts_a_write);
    }
}

#[test]
fn a_broadcast_reaches_any_follower_first_with_the_advised_order() {
    let session = &mut Session::new("show_broadcast");
    let lines = "elect A {B}\ndrop all A>C\nsettle\n";
    let other_is_ahead = r"\E i, j \in Server : /\ state[i] = Follower /\ state[j] = Follower
        /\ votedFor[i] = Nil /\ votedFor[j] # Nil /\ Len(log[i]) > Len(log[j])";

    let in_order = ask(session, &scenario(&format!("{lines}calm\n"), NAMES[0]), other_is_ahead);
    assert!(in_order.stdout.contains("`order=any`"), "{}", in_order.stdout);
    for names in NAMES {
        let start = scenario(&format!("{lines}calm order=any\n"), names);
        assert_eq!(ask(session, &start, other_is_ahead).code, Some(0), "{names:?}");
    }
}
