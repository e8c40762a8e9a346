//! Certificates: a cluster begins to use them, and gets new ones under load.
//!
//! The servers have no users, so clients on this machine need neither TLS nor a login.

use super::Torture;
use super::faults::Fault;
use quorate_peers::certificates::FILES;
use quorate_support::wait_until;
use std::fs;
use std::ops::Range;

impl Torture {
    /// Stops all servers, and starts them with certificates. A server with certificates and one
    /// without refuse each other, so they cannot restart one after another.
    pub(super) fn begin_tls(&mut self) {
        self.say("restart all servers with certificates");
        self.certify(0..3);
        (0..3).for_each(|index| self.cluster.stop(index));
        (0..3).for_each(|index| self.cluster.start_server(index, &[]));
        self.recover();
        // A stopping server without a leader cannot decide its last writes.
        self.in_doubt = self.load().in_doubt();
    }

    /// Gives all servers new certificates while they run. Then all connections close, because only
    /// new ones use them.
    pub(super) fn renew_certificates(&mut self) {
        self.say("new certificates for all servers");
        let changes = |torture: &Torture, index| {
            torture.cluster.lines(index).matches("uses changed certificates").count()
        };
        let before = [0, 1, 2].map(|index| changes(self, index));
        self.certify(0..3);
        wait_until("all servers use the new certificates", || {
            (0..3).all(|index| changes(self, index) > before[index])
        });
        self.inject(Fault::Reset);
        self.recover();
    }

    /// Creates certificates for some servers, and copies them as an operator does.
    pub(super) fn certify(&self, servers: Range<usize>) {
        let created = self.cluster.certify(servers.clone());
        for index in servers {
            let (created, own) =
                (created.join(format!("n{}", index + 1)), self.cluster.credentials(index));
            fs::create_dir_all(&own).expect("written");
            for file in FILES {
                fs::copy(created.join(file), own.join(file)).expect("copied");
            }
        }
    }
}
