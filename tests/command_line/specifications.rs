//! Whole specifications, from the first advice to a saved run.

use crate::session::{Session, quorate};
use quorate_support::piped;
use std::io::{BufRead, BufReader};

const BASE: &str = r"---- MODULE Base ----
EXTENDS Naturals, SequencesExt
CONSTANTS Server, Boss
VARIABLES state, currentTerm, mail
Next == mail' = [mail EXCEPT ![1] = 2]
Counted == \A s \in Server : currentTerm[s] >= 0
NoBoss == \A s \in Server : state[s] # Boss
Alone == [][\A s, t \in Server : state[s] # state'[s] /\ s # t => state[t] # Boss]_state
====";

#[test]
fn each_refusal_leads_to_a_verdict() {
    let mut session = Session::new("specifications");
    let (plain, mapped) =
        ("check small --invariant M.cfg", "check elections --invariant M.cfg --mapping map.tla");
    for (file, text, line, code, expected) in [
        ("M.cfg", "INVARIANT Counted", plain, 66, "EXTENDS"),
        ("M.tla", "EXTENDS Base, M", plain, 66, "Base.tla"),
        ("Base.tla", BASE, "check small --invariant Base.tla", 65, "`INVARIANTS Counted`"),
        ("map.tla", "Boss == Leader", plain, 0, "EXHAUSTED"),
        ("M.cfg", "INVARIANT Counted NoBoss", plain, 2, "Base.tla, line 7"),
        ("M.cfg", "PROPERTY Alone", &format!("{mapped} --save run.txt"), 1, "VIOLATED Alone"),
        ("Base.tla", "", "replay run.txt", 1, "VIOLATED Alone"),
        ("own.cfg", "P == TRUE", "check small --invariant own.cfg", 0, "EXHAUSTED"),
        ("M.tla", "P == TRUE", "check small --invariant M.tla --mapping map.tla", 64, ".cfg"),
    ] {
        session.write(file, text);
        let run = session.run(line);
        let said = run.stdout + &run.stderr;
        assert!(run.code == Some(code) && said.contains(expected), "{line}: {said}");
    }
}

#[test]
fn the_first_line_of_a_verdict_says_whose_protocol_was_checked() {
    let mut session = Session::new("specifications_subject");
    session.write("Base.tla", BASE);
    session.write("Base.cfg", "NEXT Next INVARIANT Counted");
    for (command, verdict) in [
        ("check small --servers 1", "EXHAUSTED"),
        ("check small --servers 1 --search covering", "EXHAUSTED"),
        ("check small --servers 1 --wipes 1", "VIOLATED"),
        ("check deep --state-limit 1", "INCOMPLETE"),
        ("simulate --steps 9", "SIMULATED"),
        ("replay busy", "HOLDS"),
    ] {
        let said = session.run(&format!("{command} --invariant Base.cfg")).stdout;
        let first = said.lines().find(|line| line.starts_with(verdict)).expect(&said);
        assert!(first.contains("(for quorate's protocol, not your Next)"), "{first}");
    }
}

#[test]
fn an_unchecked_property_is_named_before_the_search() {
    let session = Session::new("specifications_warning");
    session.write("Base.tla", BASE);
    session.write("Base.cfg", "INVARIANT NoBoss");
    for line in ["check deep --format json", "simulate --steps 1000000000", "ci"] {
        let mut command = piped(quorate().get_program().as_ref());
        command.args(line.split(' ')).args(["--threads", "1", "--invariant", "Base.cfg"]);
        let mut child = command.current_dir(&session.directory).spawn().expect("a command");
        let first = BufReader::new(child.stderr.take().expect("a pipe")).lines().next();
        child.kill().and_then(|()| child.wait()).expect("a child");
        let first = first.expect("a line").expect("UTF-8");
        assert!(first.starts_with("warning: NoBoss is not checked: Base.tla, line 7"), "{first}");
    }
}
