//! The models of forwarding. `--nocapture` shows the number of states of each.
//!
//! A model must reach each fault that it allows, so it leaves out those that cannot happen in it.

use quorate_forwarding_model::Fault::*;
use quorate_forwarding_model::{Bounds, Promise, Verdict, check};

#[track_caller]
fn must_hold(bounds: Bounds) {
    let verdict = check(bounds);
    assert!(matches!(verdict, Verdict::Exhausted(_)), "\n{verdict}");
    println!("{verdict}");
}

/// Returns the run that breaks a promise.
#[track_caller]
fn must_break(expected: Promise, bounds: Bounds) -> String {
    match check(bounds) {
        Verdict::Violated { promise, run } if promise == expected => run,
        verdict => panic!("\n{verdict}"),
    }
}

#[test]
fn two_batches_with_one_fault() {
    must_hold(Bounds::new("w+w", 1).with_session().without(&[GrownReply, Split, Abandon]));
}

#[test]
fn two_batches_with_two_faults() {
    must_hold(Bounds::new("w+w", 2).with_session().without(&[GrownReply, Split, Abandon]));
}

#[test]
fn reads_with_a_large_reply() {
    must_hold(Bounds::new("rR", 2).without(&[GrownReply]));
}

#[test]
fn writes_with_a_large_reply() {
    must_hold(Bounds::new("Ww", 2).with_session().with_memory_limit());
}

#[test]
fn writes_in_a_session_of_the_client() {
    must_hold(Bounds::new("oO", 2).with_session().with_memory_limit());
}

#[test]
fn writes_at_the_leader() {
    must_hold(Bounds::new("ww", 2).at_the_leader().without(&[GrownReply, Abandon]));
}

#[test]
fn two_clients_share_a_registration() {
    must_hold(Bounds::new("w,w", 1).without(&[GrownReply, Split, Abandon]));
}

/// A successful retry would hide a wrong belief about the flush, so a second fault lets it fail.
#[test]
fn a_flush_drops_some_of_its_batches() {
    must_hold(Bounds::new("w,w", 2).with_session().only(&[PartialFlush, FullLog]));
}

#[test]
fn a_flush_drops_some_retries() {
    let faults = [PartialFlush, FullBuffer, LeaderHangs, Busy, EvictedSessions];
    must_hold(Bounds::new("w,r", 2).with_session().only(&faults));
}

#[test]
fn a_failover_only_delays_a_write_after_an_idle_time() {
    must_hold(Bounds::new("w+w", 2).with_session().only(&[ManyRegistrations, LeaderHangs]));
}

#[test]
fn a_renewal_is_due_while_another_write_is_in_doubt() {
    let faults = [ManyRegistrations, Loss, Cancel];
    must_hold(Bounds::new("w,w", 2).with_session().only(&faults));
}

#[test]
fn clients_leave_during_a_registration() {
    must_hold(Bounds::new("w,w,w", 2).only(&[Cancel]));
}

#[test]
fn slow_reads_beside_a_write() {
    must_hold(Bounds::new("rr,w", 2).with_session().only(&[Delay, Split]));
}

#[test]
fn three_writes_are_answered_in_parts() {
    let faults = [GrownReply, Busy, Delay, Split, ForgottenReplies];
    must_hold(Bounds::new("www", 3).with_session().with_memory_limit().only(&faults));
}

#[test]
fn a_late_retry_meets_a_confirmation_of_the_leader() {
    let faults = [ConfirmedByLeader, Loss, Delay, Busy, LeaderStepsDown, LeaderHangs];
    must_hold(Bounds::new("ww+w", 2).with_session().only(&faults));
}

/// The confirmation also covers the number of a write that a later one has overtaken.
#[test]
fn a_confirmation_of_the_leader_passes_over_the_write_of_another_client() {
    must_hold(Bounds::new("w,w", 2).with_session().only(&[ConfirmedByLeader, Loss, Busy]));
}

#[test]
#[ignore = "takes a minute; run cargo xtask test forwarding"]
fn writes_with_three_faults() {
    must_hold(Bounds::new("ww", 3).with_session().with_memory_limit());
}

#[test]
#[ignore = "takes a minute; run cargo xtask test forwarding"]
fn reads_with_three_faults() {
    must_hold(Bounds::new("rr", 3).with_memory_limit());
}

#[test]
fn a_network_must_not_duplicate_a_packet() {
    let bounds = Bounds::new("w", 2).with_session().only(&[Duplicate, EvictedSessions]);
    let run = must_break(Promise::AtMostOnce, bounds);
    assert!(
        run.contains("fault: n1>n2 batch 0 [write r0 as #2 of session 2] is duplicated"),
        "{run}"
    );
    assert!(run.ends_with("effects so far: [r0, r0]\n"), "{run}");
}

#[test]
fn a_driver_must_append_only_a_prefix_of_a_batch() {
    must_break(Promise::PipelineOrder, Bounds::new("ww", 1).with_session().only(&[Gap]));
}

#[test]
fn a_fault_that_never_strikes_makes_a_search_vacuous() {
    let verdict = check(Bounds::new("w", 1).only(&[Loss, Split]));
    assert!(matches!(&verdict, Verdict::Vacuous(faults) if *faults == [Split]), "{verdict}");
}
