//! Follows the guide's recipes for users and passwords.
//!
//! **Each present password works on all servers, and no earlier one works on any.** That holds even
//! if the operator's own copies of `users` are outdated, as after a change by a colleague.

use super::{Machines, blocks};
use quorate_support::wait_for;
use std::collections::BTreeMap;

/// All passwords that the cluster has had, each with its user.
#[derive(Default)]
pub(super) struct Logins {
    present: BTreeMap<&'static str, String>,
    revoked: Vec<(&'static str, String)>,
}

impl Logins {
    /// Adds a user, or changes its password.
    fn set_password(&mut self, machines: &Machines, user: &'static str) {
        machines.run(&recipe("Users", user));
        let password = machines.run(&format!("cat {user}.password"));
        if let Some(earlier) = self.present.insert(user, password) {
            self.revoked.push((user, earlier));
        }
    }

    fn revoke(&mut self, machines: &Machines, user: &'static str) {
        machines.run(&recipe("Revoke a user", user));
        self.revoked.push((user, self.present.remove(user).expect("a user")));
    }

    /// Tries each password on each server.
    pub(super) fn must_apply(&self, machines: &Machines) {
        // The check makes the servers reload their files.
        machines.run("quorate status --check 10.0.0.1:6379");
        for (user, password) in &self.present {
            expect_reply(machines, user, password, "hello");
        }
        for (user, password) in &self.revoked {
            expect_reply(machines, user, password, "WRONGPASS");
        }
    }
}

fn recipe(heading: &str, user: &str) -> String {
    blocks(heading).concat().replace("user=app", &format!("user={user}"))
}

/// Logs in at each server, and reads the greeting.
fn expect_reply(machines: &Machines, user: &str, password: &str, reply: &str) {
    for n in 1..=3 {
        let client = format!("redis-cli -h 10.0.0.{n} --tls --cacert certs/operator/ca.crt");
        let line = format!("{client} --user {user} --pass {} GET greeting 2>&1", password.trim());
        wait_for(|| {
            let output = machines.command("you", &line).output().expect("started");
            let output = String::from_utf8_lossy(&output.stdout);
            if output.contains(reply) { Ok(()) } else { Err(format!("{line}: {output}")) }
        });
    }
}

/// Runs all recipes. Afterwards, the operator's copies of `users` have only revoked passwords.
pub(super) fn add_revoke_and_change_passwords(machines: &Machines) -> Logins {
    let mut logins = Logins::default();
    logins.present.insert("operator", machines.run("cat certs/operator/password"));
    logins.set_password(machines, "leaver");
    logins.must_apply(machines);

    machines.run("cp certs/n1/users outdated");
    let outdate_copies = "for file in users* certs/n*/users; do cp outdated $file; done";
    machines.must_fail(&recipe("Revoke a user", "leave"), "there is no user leave");
    logins.revoke(machines, "leaver");
    machines.run(outdate_copies);
    logins.set_password(machines, "app");
    logins.must_apply(machines);

    // A recipe that cannot fetch the present file must not distribute another one.
    machines.run(outdate_copies);
    for heading in ["Users", "Revoke a user"] {
        let mistyped = recipe(heading, "app").replace("10.0.0.1:certs", "10.0.0.1:typo");
        machines.must_fail(&mistyped, "typo");
    }
    logins.must_apply(machines);

    logins.set_password(machines, "app");
    logins.set_password(machines, "operator");
    machines.run(&blocks("Change the passwords").concat());
    logins.must_apply(machines);

    machines.run("cp certs/operator/ca.crt .");
    machines.run(&blocks("Clients").concat().replace("curl ", "curl --noproxy '*' --fail "));
    machines.run(outdate_copies);
    logins
}
