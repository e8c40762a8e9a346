//! Follows the guide's recipes for `compose.yaml`, also with the mistakes of an operator.
//!
//! **No recipe loses data, even if it is repeated or a setting is missing.** Each cluster holds
//! another greeting, so a read shows which volumes are in use. Compose itself validates the file,
//! and confirms how the stand-in for Docker reads `.env`.

use super::docker::{Docker, Project, SERVICES};
use crate::harness::HARNESS;
use crate::systemd::block;
use quorate_support::wait_for;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// An operator whose shell is in the clone of production.
struct Operator {
    docker: Docker,
    clone: PathBuf,
}

impl Operator {
    fn new() -> Operator {
        let directory = HARNESS.directory("compose");
        let clone = directory.join("quorate");
        fs::create_dir(&clone).expect("created");
        let file = include_str!("../../../../compose.yaml");
        fs::write(clone.join("compose.yaml"), file).expect("written");
        let protected = include_str!("../../../../compose.protected.yaml");
        fs::write(clone.join("compose.protected.yaml"), protected).expect("written");

        let mut operator = Operator { docker: Docker::new(directory), clone };
        operator.run(
            "export GIT_CONFIG_GLOBAL=/dev/null; git init && git add compose.yaml && \
             git -c user.name=test -c user.email=test@example.com commit --message=Start",
        );
        operator
    }

    fn run(&mut self, script: &str) {
        assert_eq!(self.docker.shell(&self.clone, script), Ok(()), "{script}");
    }

    /// Runs a script that must fail for this reason, and leave the settings and the backup alone.
    fn must_fail(&mut self, script: &str, reason: &str) {
        let files = || [".env", "orders.backup"].map(|name| fs::read(self.clone.join(name)).ok());
        let before = files();
        let output = self.docker.shell(&self.clone, script).expect_err(script);
        assert!(output.contains(reason), "{script}: {output}");
        assert_eq!(files(), before, "{script}");
    }

    /// Checks that production is healthy, and that all its servers have this greeting.
    fn expect(&mut self, greeting: &str) {
        self.run("docker compose exec server1 quorate status --check");
        for port in ["6379", "6380", "6381"] {
            assert_eq!(self.docker.redis(port, &["GET", "greeting"]), greeting);
        }
    }

    /// Does the same with TLS and a login, and checks that the servers require the login.
    fn expect_protected(&mut self, greeting: &str) {
        self.run("docker compose exec server1 quorate status --check");
        for service in SERVICES {
            let client = format!(
                "docker compose run --rm --entrypoint redis-cli {service} -e -h {service} \
                 --tls --cacert quorate/certs/operator/ca.crt"
            );
            self.must_fail(&format!("{client} GET greeting"), "NOAUTH");

            let login = "--user operator --pass $(cat certs/operator/password)";
            let read = format!("{client} {login} GET greeting | grep -x {greeting}");
            wait_for(|| self.docker.shell(&self.clone, &read));
        }
    }
}

fn recipe(heading: &str) -> &'static str {
    block(heading, "sh")
}

/// Checks that Compose accepts a clone, and finds the same options, volumes and ports as the stand-in.
fn compose_must_agree(clone: &Path) {
    // Newer systems have only the plugin of Docker, and older ones only the separate program.
    let config = "if docker compose version >/dev/null 2>&1; then docker compose config; \
                  else docker-compose config; fi";
    let output = Command::new("sh").args(["-c", config]).current_dir(clone).output();
    let output = output.expect("started");
    assert!(output.status.success(), "{output:?}");
    let resolved = String::from_utf8_lossy(&output.stdout);
    let words: Vec<&str> = resolved.split([' ', '\n', ':', '"']).collect();

    let project = Project::read(clone, None);
    for service in SERVICES {
        let ports = project.ports(service);
        let options = project.arguments(service).into_iter().filter(|word| !word.contains(':'));
        for word in options.chain([project.volume(service), &ports[0], &ports[1]]) {
            assert!(words.contains(&word), "no {word} in {resolved}");
        }
    }
}

#[test]
#[ignore = "needs a network of its own"]
fn services_restart_and_are_replaced_and_restored() {
    let mut operator = Operator::new();
    compose_must_agree(&operator.clone);
    operator.run(recipe("Start the containers"));
    operator.expect("hello");
    operator.run(recipe("Back up the containers"));
    operator.run("redis-cli SET greeting original");
    operator.must_fail(recipe("Back up the containers"), "orders.backup");

    // Jobs may still use the recipe of earlier releases.
    operator.run("docker compose run --rm -T server1 backup server1:6379 - > piped.backup");

    an_upgrade_rolls_and_can_go_back(&mut operator);
    a_replacement_keeps_the_old_log(&mut operator);
    a_drill_leaves_production_alone(&mut operator);
    a_restore_happens_once(&mut operator);
    a_restore_can_be_undone_and_redone(&mut operator);
    protection_keeps_the_data_and_outlasts_a_restore(&mut operator);
}

fn an_upgrade_rolls_and_can_go_back(operator: &mut Operator) {
    let upgrade = recipe("Upgrade the containers");
    let roll = |operator: &mut Operator, release: &str, holds_version: bool| {
        wait_for(|| operator.docker.shell(&operator.clone, upgrade));
        for definition in operator.docker.definitions() {
            assert!(definition.starts_with(release), "{definition}");
            assert_eq!(definition.contains("--hold-version"), holds_version);
        }
        operator.expect("original");
    };
    operator.run("printf new > release; echo SERVE_OPTIONS=--hold-version >> .env");
    compose_must_agree(&operator.clone);
    roll(operator, "new", true);

    // While a server is down, the recipe stops no other one.
    operator.run("docker compose rm --stop --force server2; printf old > release; rm .env");
    operator.must_fail(upgrade, "n2");
    assert!(operator.docker.definitions().iter().all(|running| running.starts_with("new")));
    operator.run("docker compose up --build --wait server2");
    roll(operator, "old", false);
}

fn a_replacement_keeps_the_old_log(operator: &mut Operator) {
    let replace = recipe("Replace a container");
    // The operator names a server that the majority needs.
    operator.run("docker compose rm --stop --force server2");
    operator.must_fail(replace, "server2 quorate health has failed");
    operator.run("docker compose up --wait");

    operator.run(replace);
    operator.must_fail(replace, "before-n4");
    operator.expect("original");
    operator.run("docker compose run --rm -T server3 log /data/before-n4/log");
}

fn a_drill_leaves_production_alone(operator: &mut Operator) {
    operator.must_fail(recipe("Run a drill"), "quorate-drill");
    operator.run(recipe("Prepare a drill"));
    let drill = operator.clone.with_file_name("quorate-drill");
    compose_must_agree(&drill);

    operator.run(recipe("Run a drill"));
    assert_eq!(operator.docker.redis("16379", &["GET", "greeting"]), "hello");
    operator.run("redis-cli -p 16379 SET greeting drill");
    operator.run(recipe("End a drill"));
    assert!(!operator.docker.volume("drill-data1").exists());

    // Without its settings, the drill names the volumes of production.
    fs::remove_file(drill.join(".env")).expect("it exists");
    operator.must_fail(recipe("Run a drill"), "quorate-data1");
    operator.expect("original");

    // No lock protects the volumes of stopped servers.
    operator.run("docker compose down");
    operator.must_fail(recipe("Run a drill"), "quorate-data1");
    for heading in ["Replace a container", "End a drill"] {
        operator.must_fail(&format!("cd ../quorate-drill\n{}", recipe(heading)), "has failed");
    }
    operator.run("docker compose up --wait");
    operator.expect("original");
}

fn a_restore_happens_once(operator: &mut Operator) {
    let restore = recipe("Restore the containers");
    operator.run("head -c 30 orders.backup > torn.backup");
    operator.must_fail(&restore.replace("orders.backup", "torn.backup"), "standard input");
    operator.expect("original");

    // An editor may leave the last line without its end.
    operator.run("printf '# production' >> .env");
    operator.run(restore);
    compose_must_agree(&operator.clone);
    operator.expect("hello");

    operator.run("redis-cli SET greeting restored");
    operator.must_fail(restore, "quorate-2-data1");
    operator.must_fail(&restore.replace("new=quorate-2", "new=quorate"), "quorate-data1");
    operator.expect("restored");
}

fn a_restore_can_be_undone_and_redone(operator: &mut Operator) {
    // After the loss of a volume, the restored cluster gets an id that the original never had.
    operator.run("docker compose rm --stop --force server3; docker volume rm quorate-2-data3");
    operator.run(&recipe("Replace a container").replace('4', "5"));
    operator.expect("restored");

    let undo = recipe("Undo a restore");
    operator.must_fail(&undo.replace("wanted=quorate", "wanted=typo"), "typo.env");
    for _ in 0..2 {
        operator.run(undo);
        operator.expect("original");
    }
    operator.run(&undo.replace("wanted=quorate", "wanted=quorate-2"));

    // A return to volumes that are gone would bootstrap an empty cluster.
    operator.run("docker volume rm quorate-data1 quorate-data2 quorate-data3");
    operator.must_fail(undo, "volume inspect");
    operator.expect("restored");
}

fn protection_keeps_the_data_and_outlasts_a_restore(operator: &mut Operator) {
    let commands = |clone: &Path| {
        let project = Project::read(clone, None);
        SERVICES.map(|service| project.arguments(service).join(" ")).join("\n")
    };
    let unprotected = commands(&operator.clone);
    let issue = recipe("Issue their certificates");
    let switch = recipe("Switch them to TLS");

    // The operator forgets that the third server has a later id.
    operator.run(issue);
    operator.must_fail(switch, "certs/n5/users");
    operator.expect("restored");

    operator.run(&issue.replace("3=server3", "3=server3 5=server3"));
    operator.run(switch);
    compose_must_agree(&operator.clone);
    assert_eq!(
        commands(&operator.clone),
        unprotected.replace("--insecure", "--credentials=/certs")
    );
    operator.expect_protected("restored");

    // The stand-in has no users, so only the modes show who could read the files.
    operator.run("test $(stat -c %a certs) = 700");
    operator.run("! find certs/n* certs/operator ! -perm -o=r | grep .");

    operator.run(&recipe("Back up the containers").replace("orders.backup", "protected.backup"));
    operator.run(&recipe("Restore the containers").replace("new=quorate-2", "new=quorate-3"));
    operator.expect_protected("hello");
}
