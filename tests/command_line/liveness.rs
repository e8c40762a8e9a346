use crate::session::Session;

#[test]
fn options_that_exclude_liveness_are_refused() {
    let mut session = Session::new("liveness_errors");
    session.write("logs.tla", r"Grows == []<>(\E i \in Server : Len(log[i]) > 0)");
    session.must_refuse(&[
        "check small --convergence down,hunk",
        "check --convergence small",
        "check small --convergence --checkpoint states",
        "check small --convergence --update-counts",
        "check small --property Convergence --search disk",
        "check snapshots --invariant logs.tla",
    ]);
}
