//! The parser accepts the description of the protocol, and rejects invalid descriptions.

use quorate_proofs::ast::ClaimKind;
use quorate_proofs::axioms::axioms;
use quorate_proofs::queries::{About, queries, untouched};
use quorate_proofs::stratification::stratify;
use quorate_proofs::{REPLICATION, WITH_CLIENTS, parse, questions, questions_with_clients};

/// The number of inductive invariants, including the hidden ones.
const INVARIANTS: usize = 55;

#[test]
fn all_queries_about_the_protocol_are_decidable() {
    let description = parse(REPLICATION).unwrap_or_else(|problem| panic!("{problem}"));
    assert_eq!(description.actions.len(), 9);
    assert_eq!(description.properties().count(), 5);
    assert_eq!(description.invariants().count(), INVARIANTS);
    assert_eq!(description.claims_of(ClaimKind::HiddenInvariant).count(), 2);
    assert_eq!(description.claims_of(ClaimKind::Lemma).count(), 7);
    let queries = queries(&description);
    let steps = 9 * INVARIANTS - untouched(&description);
    assert_eq!(queries.len(), INVARIANTS + steps + 7 + 4 + 9);
    for query in &queries {
        assert!(stratify(&description, &query.assertions).is_ok(), "{}", query.name);
    }
    let (about_axioms, assumed) = axioms(&description);
    assert_eq!((about_axioms.len(), assumed.len()), (5, 0));
}

#[test]
fn queries_about_clients_are_complete_and_decidable() {
    let [base, whole] = [REPLICATION, WITH_CLIENTS]
        .map(|text| parse(text).unwrap_or_else(|problem| panic!("{problem}")));
    assert_eq!(whole.properties().count(), 10);
    let (asked, _) = questions_with_clients(&base, &whole);
    for query in questions(&whole).0 {
        assert!(asked.iter().any(|known| known.name == query.name), "{}", query.name);
    }
    for query in &asked {
        assert!(stratify(&whole, &query.assertions).is_ok(), "{}", query.name);
    }
}

/// So each run with clients is a run of `replication.epr`.
#[test]
fn clients_change_the_protocol_only_by_leader_append() {
    let [base, whole] = [REPLICATION, WITH_CLIENTS]
        .map(|text| parse(text).unwrap_or_else(|problem| panic!("{problem}")));
    assert_eq!(whole.axioms, base.axioms);
    let append = base.action("leader_append").expect("it is an action");
    for action in &whole.actions[base.actions.len()..] {
        let mut modified = action.modifies.clone();
        modified.retain(|name| base.symbol(name).is_some());
        let appends = modified == append.modifies
            && action.parameters.starts_with(&append.parameters)
            && action.guards.starts_with(&append.guards)
            && action.updates.starts_with(&append.updates);
        assert!(modified.is_empty() || appends, "{}", action.name);
    }
}

#[test]
fn changed_axiom_is_reported_as_assumed() {
    let stronger = REPLICATION.replace(
        "(exists ((n node)) (and (member n p) (member n q)))",
        "(forall ((n node)) (and (member n p) (member n q)))",
    );
    let description = parse(&stronger).unwrap_or_else(|problem| panic!("{problem}"));
    let (about_axioms, assumed) = axioms(&description);
    assert_eq!((about_axioms.len(), assumed), (3, vec!["quorums_intersect".to_owned()]));
}

#[test]
fn cycle_of_sorts_is_found() {
    // A quorum for each node, and a node in each quorum.
    let circle = REPLICATION.replace(
        "(state seen ",
        "(static own (node) quorum \"A majority of each node.\")\n(state seen ",
    );
    let description = parse(&circle).unwrap_or_else(|problem| panic!("{problem}"));
    let queries = queries(&description);
    let why = stratify(&description, &queries[0].assertions).err().unwrap_or_default();
    assert_eq!(
        why,
        "own makes a quorum of each node, quorums_intersect makes a node of each quorum"
    );
}

#[test]
fn hidden_invariant_is_assumed_only_for_the_constants_of_lemmas() {
    let hidden = "(hidden-invariant some_q \"One is.\" \"It was.\"
          (forall ((a thing)) (=> (p a) (exists ((b thing)) (q b)))))
        (lemma some_so \"One is so.\" \"It is.\" (=> (exists ((a thing)) (p a)) (exists ((a thing)) (q a))))";
    let text = format!("{MINIMAL}{hidden}");
    let description = parse(&text).unwrap_or_else(|problem| panic!("{problem}"));
    let assumed = "(assert (=> (p goal.a) (exists ((b thing)) (q b))))";
    for query in queries(&description) {
        let is_lemma = matches!(query.about, About::Lemma { .. });
        assert_eq!(query.text.contains(assumed), is_lemma || query.name == "swap.some_q");
        assert!(!query.text.contains("(assert (forall ((a thing)) (=> (p a) (exists"));
    }
}

#[test]
fn dependencies_follow_the_polarity_of_quantifiers() {
    let circle = |formula: &str| {
        let text = MINIMAL.replace("(p a)", formula);
        let description = parse(&text).unwrap_or_else(|problem| panic!("{formula}: {problem}"));
        // The last query asserts the invariant.
        let queries = queries(&description);
        let last = queries.last().map(|query| query.assertions.as_slice());
        stratify(&description, last.unwrap_or_default()).is_err()
    };
    assert!(!circle("(exists ((b thing)) (p b))"));
    assert!(circle("(exists ((b thing)) (= a b))"));
    assert!(!circle("(not (exists ((b thing)) (= a b)))"));
    assert!(circle("(not (forall ((b thing)) (= a b)))"));
    assert!(circle("(=> (forall ((b thing)) (= a b)) (p a))"));
    assert!(circle("(= (p a) (forall ((b thing)) (= a b)))"));
    assert!(circle("(ite (forall ((b thing)) (= a b)) (p a) (not (p a)))"));
    assert!(circle("(some a)"));
    assert!(!circle("(not (some a))"));
}

/// A small valid description. The tests below replace a part of it.
const MINIMAL: &str = "\
(sort thing \"A thing.\")
(static one () thing \"One of them.\")
(state p (thing) Bool \"It is so.\")
(state q (thing) Bool \"It is otherwise.\")
(define some ((c thing)) \"There is one like it.\" (exists ((d thing)) (and (p d) (= c d))))
(init all_are_so (forall ((a thing)) (p a)))
(action swap ((x thing)) \"It changes.\"
  (modifies p)
  (guard is_so (p x))
  (update (forall ((y thing)) (= (p' y) (not (p y))))))
(group only \"The only one.\")
(inductive-property good \"It is good.\" \"It always was.\"
  (forall ((a thing)) (p a)))
";

/// Replaces a part of the small description, and requires this error.
fn must_reject(cases: &[(&str, &str, &str)]) {
    let mut wrong = Vec::new();
    for (before, after, expected) in cases {
        assert!(MINIMAL.contains(before), "{before}");
        let problem = parse(&MINIMAL.replacen(before, after, 1)).err();
        let problem = problem.unwrap_or_else(|| panic!("{after}: is not refused"));
        if !problem.to_string().starts_with(expected) {
            wrong.push(format!("{after}: {problem}"));
        }
    }
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n"));
}

#[test]
fn invalid_lists_and_forms_are_rejected() {
    must_reject(&[
        ("(p x))", "(p x)", "7:1: list: \"(\" is not closed; expected a \")\""),
        ("(group only", ")(group only", "11:1: list: \")\"; expected a \"(\" before it"),
        (
            "\"It changes.\"",
            "\"It changes.",
            "12:55: text: '\"' is not closed; expected another '\"'",
        ),
        (
            "(group only",
            "(gruop only",
            "11:1: form: \"gruop\"; expected one of sort, static, state,",
        ),
        ("(sort thing", "sort (sort thing", "1:1: form: \"sort\"; expected a list like (sort ...)"),
        (
            "(sort thing \"A thing.\")",
            "(sort thing)",
            "1:1: sort: not of its shape; expected (sort NAME",
        ),
        ("\"A thing.\"", "\" \"", "1:13: reading: a text; expected a sentence in quotes"),
        (
            "(group only \"The only one.\")",
            "",
            "12:1: inductive-property: good is in no group; expected a (group ...) before it",
        ),
        (
            "(init all_are_so (forall ((a thing)) (p a)))",
            "",
            "1:1: description: no init; expected at least one",
        ),
        ("inductive-property", "invariant", "1:1: description: no property; expected at least one"),
    ]);
}

#[test]
fn invalid_names_are_rejected() {
    must_reject(&[
        ("(state q ", "(state p ", "4:8: name: \"p\" is taken; expected another"),
        ("(state q ", "(state forall ", "4:8: name: \"forall\"; expected a word like one_vote"),
        ("(state q ", "(state Q ", "4:8: name: \"Q\"; expected a word like one_vote"),
        (
            "(action swap ((x thing))",
            "(action swap ((q thing))",
            "7:16: variable: \"q\"; expected a name that means nothing yet",
        ),
        (
            "(forall ((y thing))",
            "(forall ((x thing))",
            "10:21: variable: \"x\"; expected a name that means nothing yet",
        ),
        ("(x thing)", "(x think)", "7:18: sort: \"think\"; expected a declared sort"),
    ]);
}

#[test]
fn invalid_terms_are_rejected() {
    must_reject(&[
        (
            "(p x)",
            "(p z)",
            "9:19: term: \"z\"; expected a variable, a symbol or a definition that is known here",
        ),
        ("(p x)", "(p x x)", "9:17: p: 2 arguments; expected 1"),
        ("(p x)", "x", "9:16: term: \"x\" is of sort thing; expected sort Bool"),
        (
            "(p x)",
            "(= x (p x))",
            "9:21: term: a list that begins with \"p\" is of sort Bool; expected sort thing",
        ),
        (
            "(p x)",
            "(ite (p x) x (p x))",
            "9:29: term: a list that begins with \"p\" is of sort Bool; expected sort thing",
        ),
        ("(p x)", "(not (p x) (p x))", "9:16: not: 2 arguments; expected (not FORMULA)"),
        ("(p x)", "()", "9:16: term: an empty list; expected a formula or a term"),
    ]);
}

#[test]
fn wrong_states_are_rejected() {
    must_reject(&[
        (
            "(guard is_so (p x))",
            "(guard is_so (p' x))",
            "9:17: term: p' where there is one state; expected p",
        ),
        (
            "(forall ((a thing)) (p a)))\n(action",
            "(forall ((a thing)) (p' a)))\n(action",
            "6:39: term: p' where there is one state; expected p",
        ),
        (
            "(= (p' y)",
            "(= (q' y)",
            "10:35: term: q' of what is not modified; expected q under modifies",
        ),
        ("(p' y)", "(p' one')", "10:38: term: one' is static; expected one without a prime"),
        (
            "(modifies p)",
            "(modifies p q)",
            "7:1: action: swap modifies q; expected an update that says how",
        ),
        ("(modifies p)", "(modifies p one)", "8:15: modifies: \"one\"; expected a state symbol"),
        (
            "(init all",
            "(axiom so \"So.\" (p one)) (init all",
            "6:17: axiom: so is about the state; expected static symbols alone",
        ),
    ]);
}

#[test]
fn nesting_is_limited() {
    assert!(parse(MINIMAL).is_ok());
    let deep = format!("{}{}", "(".repeat(201), ")".repeat(201));
    let problem = parse(&deep).err().map(|problem| problem.to_string());
    assert_eq!(problem.as_deref(), Some("1:201: list: nested more than 200 deep"));
}

#[test]
fn a_sentence_of_several_lines_stays_a_comment() {
    for line_end in ["\n", "\r", "\r\n"] {
        let sentence = format!("Each is p.{line_end}(assert false)");
        let claim = format!("(property wrapped \"{sentence}\" \"No reason.\" (p one))");
        let description = parse(&format!("{MINIMAL}\n{claim}")).expect("a valid description");
        let texts: Vec<String> =
            queries(&description).into_iter().map(|query| query.text).collect();
        let lines = texts.iter().flat_map(|text| text.split(['\n', '\r']));
        let quoted: Vec<&str> = lines.filter(|line| line.contains("(assert false)")).collect();
        assert_eq!(quoted, ["; (assert false)"], "{line_end:?}");
    }
}

#[test]
fn descriptions_are_limited_with_their_definitions_expanded() {
    let with = |definitions: &str, formula: &str| {
        parse(&format!(
            "(sort node \"N.\") (state p () Bool \"P.\") {definitions} (init off (not p))
             (action set () \"S.\" (modifies p) (update p')) (group all \"A.\")
             (property claim \"C.\" \"R.\" {formula})"
        ))
    };
    let lines = |count, line: &dyn Fn(usize) -> String| (0..count).map(line).collect::<String>();
    let chain = |count, body: &str| {
        let body = |n: usize| body.replace('#', &format!("d{n}"));
        let later = lines(count, &|n| format!("(define d{} () \"D.\" {})", n + 1, body(n)));
        format!("(define d0 () \"D.\" p) {later}")
    };
    let nested = "(= p ".repeat(150) + "(exists ((n node)) p)" + &")".repeat(150);
    for description in [with("", &nested), with(&chain(200, "(not #)"), "d200")] {
        let description = description.expect("within the limits");
        for query in queries(&description) {
            assert!(stratify(&description, &query.assertions).is_ok());
        }
    }
    let quantified =
        lines(40, &|n| format!("(= p (forall ((n{n} node)) ")) + "p" + &"))".repeat(40);
    let claims = lines(3000, &|n| format!("(invariant i{n} \"I.\" \"R.\" p)"));
    for (refused, limit) in [
        (with(&chain(40, "(and # #)"), "d40"), "2000000 terms"),
        (with("", &quantified), "2000000 terms"),
        (with(&chain(600, "#"), "p"), "500 nested lists"),
        (with("", &format!("(and {})", "p ".repeat(10_000))), "10000 items"),
        (with(&lines(100, &|n| format!("(sort s{n} \"S.\")")), "p"), "100 sorts"),
        (with(&format!("(group many \"M.\") {claims}"), "p"), "30000000 terms in the queries"),
    ] {
        let message = refused.err().map(|problem| problem.message).unwrap_or_default();
        assert!(message.contains(limit), "{limit}: {message}");
    }
}
