//! The guide's function that reloads the certificates of a replica.

use super::Prices;
use super::program::config;
use quorate_replica::{Config, Replica};
use quorate_support::wait_until;
use std::path::PathBuf;
use std::process::Command;
use std::thread;
use std::time::Duration;

/// Loads the certificates in a folder now, and again after each interval, such as a minute.
fn keep_loading(config: &Config, folder: PathBuf, interval: Duration) -> Result<(), String> {
    let name = format!("{}.{}.quorate.internal", config.id, config.cluster);
    // A clone shares its certificates with the replica.
    let certificates = config.certificates.clone();
    certificates.load(&folder, Some(&name))?;

    thread::spawn(move || {
        loop {
            thread::sleep(interval);
            if let Err(why) = certificates.load(&folder, Some(&name)) {
                eprintln!("keeps the previous certificates: {why}");
            }
        }
    });
    Ok(())
}

#[test]
fn the_settings_of_a_replica_get_renewed_certificates() {
    let config = config("renewed");
    let folder = config.data.with_extension("certs");
    let issue = |days| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_quorate"));
        command.arg("certificates").arg(&folder).args([days, "--cluster=renewed", "1=::1"]);
        assert!(command.output().expect("started").status.success());
    };
    let expires_soon = || config.certificates.expire_within(Duration::from_hours(30 * 24));

    issue("--days=2");
    keep_loading(&config, folder.join("n1"), Duration::from_millis(100)).expect("valid files");
    let _replica = Replica::open(config.clone(), Prices::default()).expect("it opens");
    assert!(expires_soon());

    issue("--days=90");
    wait_until("the new certificate is in use", || !expires_soon());
}
