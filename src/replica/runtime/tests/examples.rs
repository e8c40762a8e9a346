//! Runs the examples. They check their own results.

#[path = "../../../../tests/server/examples/counter.rs"]
#[allow(dead_code, reason = "an example is a program")]
mod counter;

#[path = "../../../../tests/server/examples/core_by_hand.rs"]
#[allow(dead_code, reason = "an example is a program")]
mod core_by_hand;

#[test]
fn counter_survives_its_leader() {
    counter::main().expect("the cluster keeps a majority");
}

#[test]
fn core_can_be_driven_by_hand() {
    core_by_hand::main();
}
