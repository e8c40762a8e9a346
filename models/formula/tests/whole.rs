//! Whole specifications: what is skipped, what each name means, and what goes unchecked.

use crate::meaning::cluster;
use crate::runs::run;
use quorate_formula::whole::Kind;
use quorate_formula::{Error, Module, View};

const BASE: &str = r#"Prose == "before
---- MODULE Base ----
CONSTANTS Server, Leader, Boss, Limit, Pick(_)
VARIABLES currentTerm, state, log, mail, leaders
vars == <<<<currentTerm, state>>, log, mail>>
Post(m) == mail' = [mail EXCEPT ![m] = @ @@ ("(* \" ====" :> 1)]
Low == \A s \in Server : currentTerm[s] <= Limit
a (+) b == a ^ b
RECURSIVE Sum(_)
Sum(n) == IF n = 0 THEN 0 ELSE n + Sum(n - 1)
Twice(n) == LET m == n
two == 2 IN two * m
f[n \in Nat] == n
  ---- MODULE Inner ----
  Low == FALSE
  ====
LEMMA Easy == ASSUME NEW CONSTANT Low PROVE TRUE
<1> DEFINE x == 1
           Low == FALSE
<1> QED BY <1>1
  Same(n) == n
LOCAL Max(S) == 7
Seven == Max({1})
====
Low == FALSE"#;

/// Each line has a module that extends `BASE`, more of the configuration, a mapping, and a part of
/// the outcome for `P`. `⏎` is a line break.
const CASES: &str = r#"
P == Low                              ¦ CONSTANT Limit = 2      ¦ ¦ holds [("constants", "Limit = 2")]
P == Low                              ¦ CONSTANT Limit = -1     ¦ ¦ fails
P == Low                              ¦ CONSTANT Limit <- Seven ¦ ¦ holds
P == Low                              ¦ CONSTANT Limit = 2      ¦ Limit == 1 ¦ fails [("mapped", "Limit")]
P == Low                              ¦ CONSTANT Limit = 0      ¦ currentTerm == durableTerm ¦ holds
P == Low                              ¦ ¦ ¦ unchecked Base.tla, line 7, column 44: `Limit` is a constant
P == Same(1) = 2 /\ Pick(2) = 4       ¦ CONSTANTS Same <- Twice Pick <- Twice ¦ ¦ holds
P == Same(1) = 1                      ¦ CONSTANT Same <- [Base]Twice ¦ ¦ one module only
P == 2 \in Nat                        ¦ CONSTANT Nat = {0, 1}   ¦ ¦ fails
P == Seven = 7 /\ Max({1}) = 1        ¦ CONSTRAINT Low          ¦ ¦ holds [("not used", "CONSTRAINT Low;
P == TRUE⏎ASSUME Limit > 5            ¦ ¦ ¦ holds [("not used", "the ASSUME in line 2 of M.tla;
P == TRUE⏎AXIOM Big == Limit > 5      ¦ ¦ ¦ holds [("not used", "the ASSUME in line 2 of M.tla;
P == \A s \in Server : state[s] # Boss     ¦ CONSTANT Boss = Boss ¦ ¦ `Boss` is a constant
P == \A s \in Server : state[s] # "Boss"   ¦ ¦ ¦ the string "Boss"
P == \A s \in Server : state[s] # "Boss"   ¦ ¦ Boss == Follower ¦ fails
P == \A s \in Server : state[s] = "Follower" ¦ ¦ ¦ holds
P == \A s \in Server : log[s] # <<1>> ¦ ¦ ¦ needs Seq(Entry)
P == \A s \in Server : state[s] # Boss ¦ CONSTANT Boss = Boss ¦ ¦ `Boss == OtherRole(1)`
P == \A s \in Server : state[s] # Boss ¦ CONSTANT Boss = Boss ¦ Boss == OtherRole(1) ¦ holds
P == \A r \in {Boss} : r \in {Leader, Candidate, "Idle"} ¦ ¦ Boss == OtherRole(1)⏎Idle == OtherRole(2) ¦ fails
P == TRUE⏎Q == [][sent = {}]_<<log, received>> ¦ PROPERTY Q ¦ ¦ add `sent` to it
P == TRUE⏎Q == [][replies = {}]_<<log, sent>> ¦ PROPERTY Q ¦ ¦ add `replies` to it
CONSTANT PreVoteRequest⏎P == PreVoteRequest # PreVoteResponse ¦ CONSTANT PreVoteRequest = x ¦ ¦ `PreVoteRequest == PreVoteRequest`
CONSTANT PreVoteRequest⏎P == PreVoteRequest # PreVoteResponse ¦ CONSTANT PreVoteRequest = x ¦ PreVoteRequest == PreVoteRequest ¦ holds
P == TRUE⏎Q == [][FALSE]_mail         ¦ PROPERTY Q ¦ mail == 0 ¦ never changes
P == TRUE⏎v == <<log, 2^2>>⏎Q == [][FALSE]_<<state, v>> ¦ PROPERTY Q ¦ ¦ `^` is not in the subset
P == mail = {}                        ¦ ¦ ¦ our servers do not have
P == leaders = {}                     ¦ ¦ ¦ may differ
P == leaders = {}                     ¦ ¦ leaders == leaders ¦ holds
VARIABLE leader⏎P == leader = leader  ¦ ¦ ¦ may differ
VARIABLE leader⏎P == leader = leader  ¦ ¦ leader == leader ¦ holds
VARIABLE leader⏎P == leader = 1       ¦ ¦ leader == 1 ¦ holds
leader == 1⏎P == leader = 1           ¦ ¦ ¦ holds
P == \A leader \in {1} : leader = 1   ¦ ¦ ¦ holds
P == \A s \in Server : state[s] # "leader" ¦ ¦ leader == Follower ¦ fails
P == Sum(1) = 1                       ¦ ¦ ¦ is recursive
P == P                                ¦ ¦ ¦ levels of nesting
P == 1 = 1 ^ 2                        ¦ ¦ ¦ `^` is not in the subset
P == TRUE⏎  /\ Seven == 8             ¦ ¦ ¦ unchecked
a \o b == a⏎P == <<>> \o <<>> = <<>>  ¦ ¦ ¦ unchecked
INSTANCE Other⏎P == Min({1}) = 1      ¦ ¦ ¦ may stem from the INSTANCE
INSTANCE Other⏎P == TRUE              ¦ CONSTRAINT Far INVARIENT Low ¦ ¦ did you mean `INVARIANT`?
P == state' = state                   ¦ ¦ ¦ can describe a step
P == TRUE                             ¦ PROPERTY P ¦ ¦ unchecked M.cfg, line 2
P == TRUE⏎Q == []FALSE                ¦ PROPERTY Q ¦ ¦ fails
P == TRUE                             ¦ CONSTRAINT Low INVARIENT Low ¦ ¦ did you mean `INVARIANT`?
P == TRUE                             ¦ INIT Low invariant Low ¦ ¦ refused M.cfg, line 2, column 10
P == TRUE                             ¦ CONSTANT Limit = INVARIANT Low ¦ ¦ refused
P == TRUE                             ¦ ⏎====⏎INVARIANT Low ¦ ¦ refused
P == TRUE                             ¦ ¦ curentTerm == durableTerm ¦ did you mean `currentTerm`?
"#;

fn load(module: &str, configuration: &str, mapping: &str) -> Result<Module, Error> {
    let text = Kind::Configuration.section("M.cfg", configuration)
        + &Kind::Module.section("M.tla", module)
        + &Kind::Module.section("Base.tla", BASE)
        + &Kind::Mapping.section("map.tla", mapping);
    Ok(Module::parse_with_temporal(&text)?.0)
}

#[test]
fn a_property_has_the_meaning_of_the_specification_or_is_unchecked() {
    let mut wrong = Vec::new();
    for row in CASES.trim().lines() {
        let cells = Vec::from_iter(row.split('¦').map(|cell| cell.trim().replace('⏎', "\n")));
        let outcome = match load(&cells[0], &format!("INVARIANT P\n{}", cells[1]), &cells[2]) {
            Err(error) => format!("refused {error}"),
            Ok(module) if !module.unchecked().is_empty() => {
                format!("unchecked {}", module.unchecked()[0].1)
            }
            Ok(module) => {
                let last = module.properties().last().expect(row);
                let holds = last.check_state(&View::of(&cluster())).expect(row).holds;
                format!("{} {:?}", if holds { "holds" } else { "fails" }, module.remarks())
            }
        };
        wrong.extend((!outcome.contains(&cells[3])).then(|| format!("{row}\n{outcome}")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
fn an_action_describes_all_servers_whenever_its_subscript_changes() {
    let samples = run(0);
    for (action, fails, is_undecided) in [
        (r"[\E s \in Server : currentTerm'[s] # currentTerm[s]]_currentTerm", false, false),
        (r"[\A s \in Server : currentTerm'[s] # currentTerm[s]]_currentTerm", true, false),
        (r"[currentTerm' # currentTerm]_<<currentTerm, log>>", true, false),
        (
            r"[\A s, t \in Server : s = t \/ UNCHANGED log[s] \/ UNCHANGED log[t]]_vars",
            false,
            false,
        ),
        (r"[~UNCHANGED <<currentTerm, state, log>>]_vars", false, true),
    ] {
        let module = load(&format!("P == []{action}"), "PROPERTY P", "").expect(action);
        let verdicts = Vec::from_iter(samples.iter().map(|sample| {
            let step = sample.step().among(&sample.after.servers);
            module.properties()[0].check_step(&step).ok().map(|evaluation| evaluation.holds)
        }));
        let found = (verdicts.contains(&Some(false)), verdicts.contains(&None));
        assert_eq!(found, (fails, is_undecided), "{action}");
    }
}

#[test]
fn a_subscript_is_read_but_gets_no_hint_about_crashes() {
    let module = load("P == [][currentTerm' = currentTerm]_vars", "PROPERTY P", "").unwrap();
    let formula = &module.properties()[0];
    assert!(formula.reads().logs());
    assert_eq!(Vec::from_iter(formula.volatile()), [("currentTerm", "durableTerm")]);
}

#[test]
fn shuffled_words_cause_no_panic() {
    let mut rng = fastrand::Rng::with_seed(1);
    let mut words = Vec::from_iter(BASE.split(' '));
    for _ in 0..200 {
        rng.shuffle(&mut words);
        let _ = load(&words.join(" "), "", "");
        let _ = load("", &format!("CONSTANT Limit = {}", words[..3].join(" ")), "");
    }
}
