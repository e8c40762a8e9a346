//! Warns of certificates that expire soon, those of the operator included.
//!
//! The warnings go to standard error, and never change the exit code: a rolling restart is still
//! safe.

use crate::cli::operate::client::Facts;
use crate::cli::operate::operator::OperatorCredentials;
use crate::cli::shell::terminal::note;
use crate::cli::shell::text::count;
use quorate_peers::certificates::Expiries;
use std::time::UNIX_EPOCH;

const SECONDS_PER_DAY: u64 = 24 * 60 * 60;

/// Prints the warnings for the servers with these `INFO` fields, and for the operator.
pub(super) fn warn<'a>(servers: impl IntoIterator<Item = &'a Facts>) {
    let now = UNIX_EPOCH.elapsed().unwrap_or_default().as_secs();
    let mut lines = Vec::new();
    for facts in servers {
        let name = facts.get("server").map_or("?", String::as_str);
        lines.extend(warnings(name, reported(facts), now));
    }
    if let Ok(operator) = OperatorCredentials::get() {
        lines.extend(warnings("the operator", operator.certificates.expiries(), now));
    }

    for line in lines {
        note(&format!("quorate: warning: {line}; see \"Renew certificates\" in the guide"));
    }
}

/// Returns the times that a server reports. It has none without TLS.
fn reported(facts: &Facts) -> Expiries {
    let time = |name: &str| facts.get(name)?.parse().ok();
    Expiries { certificate: time("certificate_expiry"), authority: time("ca_expiry") }
}

fn warnings(holder: &str, expiries: Expiries, now: u64) -> Vec<String> {
    let mut lines = Vec::new();
    for (what, end) in [("certificate", expiries.certificate), ("CA", expiries.authority)] {
        let Some(end) = end else { continue };
        match end.checked_sub(now) {
            None => lines.push(format!("the {what} of {holder} has expired")),
            Some(left) if left < Expiries::NOTICE.as_secs() => {
                let days = count(left.div_ceil(SECONDS_PER_DAY).max(1) as usize, "day");
                lines.push(format!("the {what} of {holder} expires within {days}"));
            }
            Some(_) => {}
        }
    }
    lines
}

#[test]
fn only_a_reported_and_near_expiry_is_mentioned() {
    let warn = |field: &str, value: &str| {
        warnings("n1", reported(&Facts::from([(field.into(), value.into())])), 100).concat()
    };
    assert_eq!(warn("certificate_expiry", "99"), "the certificate of n1 has expired");
    assert_eq!(warn("certificate_expiry", "100"), "the certificate of n1 expires within 1 day");
    assert_eq!(warn("ca_expiry", "2592099"), "the CA of n1 expires within 30 days");
    assert_eq!(warn("ca_expiry", "2592100"), "");
    assert_eq!(warn("ca_expiry", "soon"), "");
    assert_eq!(warn("quorate_version", "0.1.3"), "");
}
