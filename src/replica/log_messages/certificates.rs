//! Warns of certificates that still work on open connections, but will fail on new ones.

use quorate_peers::certificates::{Certificates, Expiries};
use quorate_runtime::Status;
use std::time::{Duration, Instant, SystemTime};

/// The interval between checks that find nothing. Each verifies a signature.
const INTERVAL: Duration = Duration::from_secs(5);

/// The interval between warnings about the same certificate.
const REMINDER: Duration = Duration::from_secs(24 * 60 * 60);

/// Logs a warning about the certificates at each load, and then once a day.
#[derive(Default, Debug)]
pub struct CertificateReminder {
    /// The number of loads at the last check.
    loads: u64,
    next_check: Option<Instant>,
}

impl CertificateReminder {
    /// Logs the warning that `find` returns, if a check is due.
    pub fn update(
        &mut self,
        certificates: &Certificates,
        now: Instant,
        find: impl FnOnce(&Certificates) -> Option<String>,
    ) {
        let loads = certificates.loads();
        if loads == self.loads && self.next_check.is_some_and(|next| now < next) {
            return;
        }

        self.loads = loads;
        self.next_check = Some(now + INTERVAL);
        if let Some(warning) = find(certificates) {
            tracing::warn!("{warning}");
            self.next_check = Some(now + REMINDER);
        }
    }
}

/// Returns a warning if the certificate or its authority expires soon.
pub fn near_expiry(certificates: &Certificates) -> Option<String> {
    let today = SystemTime::now();
    if let Some(end) = certificates.authority_expiry()
        && end < today + Expiries::NOTICE
    {
        let state = if end < today { "has expired" } else { "expires within 30 days" };
        return Some(format!(
            "the authority in ca.crt {state}, and most clients refuse an expired one; renew it: \
             remove authority/ca.crt, repeat quorate certificates, and give the new files to all \
             servers and clients"
        ));
    }

    if !certificates.expire_within(Expiries::NOTICE) {
        return None;
    }
    let has_expired = certificates.expire_within(Duration::ZERO);
    let state = if has_expired { "has expired" } else { "ends within 30 days" };
    Some(format!("the certificate {state}; try quorate help certificates"))
}

/// Returns a warning if the server has peers, and cannot present its certificate to them.
pub fn missing_client_auth(certificates: &Certificates, status: &Status) -> Option<String> {
    const WARNING: &str = "tls.crt does not allow clientAuth, so the other servers refuse new \
        connections from this one; before any restart, issue a certificate whose chain has the \
        extended key usages serverAuth and clientAuth";

    let mut members = status.cluster.membership.configuration.members().iter();
    let has_peers = members.any(|member| member != status.id);
    (has_peers && certificates.lack_client_auth()).then(|| WARNING.to_owned())
}

#[test]
fn a_warning_is_repeated_once_a_day() {
    let start = Instant::now();
    let mut reminder = CertificateReminder::default();
    let mut checked = Vec::new();
    for hour in 0..60 {
        reminder.update(&Certificates::default(), start + REMINDER / 24 * hour, |_| {
            checked.push(hour);
            (hour >= 2).then(String::new)
        });
    }
    assert_eq!(checked, [0, 1, 2, 26, 50]);
}
