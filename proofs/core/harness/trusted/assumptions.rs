//! The forms in which a step may assume something. Each hypothesis states why it holds.
//!
//! | form | the hypothesis is |
//! |---|---|
//! | `given("name", ..)` | unproved. It precedes the core, and the README explains its name. |
//! | `proved_by("steps", ..)` | a goal of these steps. |
//! | `defined(..)` | the definition of a fresh symbol, in `library.rs` or for a payload. |
//!
//! The forms that end in `_as` also take tags, by which goals select their hypotheses.

/// The functions of the core that may run before a `given`, because the invariant and the first
/// effects use them. None can change the state, and no `given` calls one.
const BEFORE_ASSUMPTIONS: &str =
    "Configuration::is_joint Effects::default Role::follower Role::is_leader Role::leader";

/// The steps that together prove the invariant.
const INDUCTION: &str = "first_start crash end_of_write input receive tail other_server";

fn given(name: &str, formula: bool) {
    given_as(name, USUAL_TAGS, formula);
}

fn given_as(name: &str, tags: &str, formula: bool) {
    note_given(name, BEFORE_ASSUMPTIONS);
    know(tags, formula);
}

fn proved_by(steps: &str, formula: bool) {
    proved_by_as(steps, USUAL_TAGS, formula);
}

fn proved_by_as(steps: &str, tags: &str, formula: bool) {
    require_steps(steps);
    know(tags, formula);
}

/// Assumes each named predicate. Its label and name decide which queries get it as a hypothesis.
fn all_proved_by(steps: &str, label: &str, predicates: _) {
    require_steps(steps);
    for (name, holds) in predicates {
        know(tags(label, name), holds);
    }
}

/// Proves a formula about a log for `K`, and so for all indices.
fn generalize(name: &str, holds: _) {
    goal_from(name, holds(K), [FROM_THE_LOG]);
    know("facts, indexed", forall(|i| holds(i)));
}
