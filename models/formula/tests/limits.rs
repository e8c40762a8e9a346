//! Formulas that would exhaust the time, the memory or the stack.

use crate::meaning::{cluster, evaluate};
use quorate_cluster::Entry;
use quorate_core::{Payload, Term};
use quorate_formula::limits::MAX_DEPTH;
use quorate_formula::{Module, View};

/// Returns the concatenated texts for 0 to `count - 1`.
fn each(count: usize, text: impl Fn(usize) -> String) -> String {
    (0..count).map(text).collect()
}

fn assert_refused(text: &str, why: &str) {
    let error = evaluate(text).expect_err(why);
    assert!(error.message.contains(why), "{error}");
}

#[test]
fn nesting_fits_into_the_smallest_stack() {
    let shapes: [fn(usize) -> String; 9] = [
        |n| format!("P == {}TRUE{}", "(".repeat(n), ")".repeat(n)),
        |n| format!("P == {}TRUE", "~".repeat(n)),
        |n| format!("P == {}TRUE", r"/\ ".repeat(n)),
        |n| format!("P == 0{} > 0", " + 1".repeat(n)),
        |n| format!("P == {}1{} > 1", "Len(<<".repeat(n / 2), ">>)".repeat(n / 2)),
        |n| format!("P == {}FALSE", each(n, |k| format!(r"\A x{k} \in {{1}} : "))),
        |n| format!(r"P == \A {}y \in {{1}} : FALSE", each(n, |k| format!("x{k}, "))),
        |n| format!("P == {}TRUE", each(n, |k| format!("LET x{k} == 1 IN "))),
        |n| format!("x0 == 1 {} P == x{n} = 1", each(n, |k| format!("x{} == x{k} ", k + 1))),
    ];
    let test = move || {
        for shape in shapes {
            evaluate(&shape(MAX_DEPTH - 4)).expect("within the limit");
            assert_refused(&shape(MAX_DEPTH + 2), "levels of nesting");
            assert_refused(&shape(3000), "levels of nesting");
        }
    };
    // WebAssembly has 1 MiB.
    let thread = std::thread::Builder::new().stack_size(1 << 20).spawn(test);
    thread.expect("a thread").join().expect("no failure");
}

#[test]
fn long_lists_are_not_deep() {
    let text = format!("P ==\n{}", "/\\ TRUE\n".repeat(1000)) + &r" /\ TRUE".repeat(1000);
    assert!(evaluate(&text).expect("a value").holds);
}

#[test]
fn growth_is_refused() {
    let doubling = each(30, |k| format!("x{} == x{k} + x{k}\n", k + 1));
    assert_refused(&format!("x0 == 1\n{doubling}"), "expressions");
    let records = each(40, |k| format!(r"\A x{} \in {{[a |-> x{k}, b |-> x{k}]}} : ", k + 1));
    assert_refused(&format!(r"P == \A x0 \in {{1}} : {records} TRUE"), "this type has more");
    let tuples = each(30, |k| format!(r"\A x{} \in {{<<x{k}, x{k}>>}} : ", k + 1));
    assert_refused(&format!(r"P == \A x0 \in {{1}} : {tuples} x30 = x30"), "this value has more");
    assert_refused(&each(501, |k| format!("x{k} == 1\n")), "names");
    assert_refused(&format!("P ==\n{}", "/\\ TRUE => TRUE\n".repeat(65)), "implications");
    assert_refused("P == -9223372036854775807..9223372036854775807 = {}", "this value has more");
    assert_refused("P == SUBSET (1..1000) = {}", "this value has more");
    assert_refused(r"P == \A x \in 1..1000 : 1..1000000 # 2..1000001", "operations");
}

#[test]
fn long_logs_are_not_copied() {
    let mut cluster = cluster();
    cluster.servers[0].state.log =
        (1..=100_000).map(|term| Entry { term: Term(term), payload: Payload::NoOp }).collect();
    let text = r"Known(i) == SubSeq(log[i], 1, Len(log[i]))
                 P == \A i \in Server : \A n \in DOMAIN log[i] : Known(i)[n].term = n";
    let module = Module::parse(text).expect("valid");
    assert!(module.properties()[0].check_state(&View::of(&cluster)).expect("a value").holds);
}

#[test]
fn log_matching_on_long_logs_is_within_the_limit() {
    let mut cluster = cluster();
    for server in &mut cluster.servers {
        let entry = Entry { term: Term(1), payload: Payload::NoOp };
        server.state.log = std::iter::repeat_n(entry, 10_000).collect();
    }
    for agreement in
        ["SubSeq(log[i], 1, n) = SubSeq(log[j], 1, n)", "IsPrefix(SubSeq(log[i], 1, n), log[j])"]
    {
        let text = format!(
            r"P == \A i, j \in Server : \A n \in DOMAIN log[i] \cap DOMAIN log[j] :
                  log[i][n].term = log[j][n].term => {agreement}"
        );
        let module = Module::parse(&text).expect("valid");
        assert!(module.properties()[0].check_state(&View::of(&cluster)).expect("a value").holds);
    }
}
