//! `quorate health`, and the switches in the settings file that a container needs.

use crate::addresses::{must_succeed, quorate, set};
use crate::harness::HARNESS;
use crate::membership::list;
use quorate_support::{Ports, wait_until};
use std::fs;

#[test]
fn a_protected_server_is_probed_without_a_password() {
    let mut cluster = HARNESS.with_failover().prepare("health_command", 2, &[]);
    cluster.certify(0..2);
    (0..2).for_each(|index| cluster.start_server(index, &["--init"]));
    let port = cluster.http_port(0);
    let health = format!("health {port}");
    wait_until("it is ready", || quorate(&health).0 == Some(0));

    cluster.kill(1);
    wait_until("it is not ready without a majority", || quorate(&health).0 == Some(1));
    assert!(must_succeed(&format!("{health} --live")).starts_with("live"));

    let (code, error) = quorate(&format!("health {}", cluster.ports[0].clients));
    assert!(code == Some(69) && error.contains("expected the --http-listen"), "{error}");
    assert_eq!(quorate(&format!("health --live {}", Ports::free().clients)).0, Some(69));
}

#[test]
fn the_settings_file_bootstraps_and_holds_no_version_below_5() {
    let mut cluster = HARNESS.concurrent().prepare("switches_in_file", 1, &[]);
    let file = cluster.directory.join("server.toml");
    fs::write(&file, "init-if-empty = true\nhold-version = true\n").expect("written");
    let config = format!("--config={}", file.display());

    cluster.start_server(0, &[&config]);
    cluster.leader();
    set(&cluster, 0, "value");
    assert!(list(&cluster, 0)[0].contains(" version=5 "));

    // The option has precedence over the file, and refuses a second bootstrap.
    cluster.stop(0);
    cluster.start_server(0, &[&config, "--init"]);
    cluster.wait_for_line(0, "already contains a log");
}
