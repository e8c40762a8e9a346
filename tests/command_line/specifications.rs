//! Whole specifications, from the first advice to a saved run.

use crate::session::Session;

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
