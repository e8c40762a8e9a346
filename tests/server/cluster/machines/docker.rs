//! A stand-in for Docker, which runs the services of `compose.yaml` for a shell script.
//!
//! A container is a process in a network namespace, and a volume is a directory. As in Docker, each
//! project has its own containers and network, while all projects share the volumes and the
//! published ports. An image is only a label: the text of the file `release` in its clone. So the
//! servers have neither its user nor a memory limit.

use super::run;
use super::stateful_set::WITH_HOSTS;
use quorate_support::shell::quoted;
use quorate_support::{Process, wait_for};
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

pub(super) const SERVICES: [&str; 3] = ["server1", "server2", "server3"];

/// The host of the container that `docker compose run` creates.
const ONE_OFF: &str = "one-off";

/// Sends each call of `docker` or `redis-cli` to the test, and runs the command that comes back. So
/// the shell itself handles variables, redirections and errors, and the test owns all servers.
const PRELUDE: &str = r#"
exec 3>&1 4<&0 >&2 < /dev/null
ask() {
    printf '%s\t' "$PWD" "$(printenv VOLUME_PREFIX)" "$@" >&3
    echo >&3
    read -r answer <&4
    sh -c "$answer"
}
docker() { ask docker "$@"; }
redis-cli() { ask redis-cli "$@"; }
"#;

/// The Compose file of a clone, after the substitution of its variables.
pub(super) struct Project {
    name: String,
    clone: PathBuf,
    file: String,
    /// The text of `compose.override.yaml`, which is empty if the clone has none.
    overrides: String,
    /// The label of the image that a build would make.
    release: String,
}

impl Project {
    /// Reads the files of a clone. An exported `VOLUME_PREFIX` overrides that in `.env`.
    pub(super) fn read(clone: &Path, exported_prefix: Option<&str>) -> Project {
        let settings = fs::read_to_string(clone.join(".env")).unwrap_or_default();
        let folder = clone.file_name().and_then(|name| name.to_str()).expect("a name");
        let mut variables = BTreeMap::from([("COMPOSE_PROJECT_NAME", folder)]);
        variables.extend(settings.lines().filter_map(|line| line.split_once('=')));
        variables.extend(exported_prefix.map(|prefix| ("VOLUME_PREFIX", prefix)));

        let file = fs::read_to_string(clone.join("compose.yaml")).expect("the file");
        let overrides = fs::read_to_string(clone.join("compose.override.yaml")).unwrap_or_default();
        Project {
            name: variables["COMPOSE_PROJECT_NAME"].to_owned(),
            clone: clone.to_owned(),
            file: substitute(file, &variables),
            overrides: substitute(overrides, &variables),
            release: fs::read_to_string(clone.join("release")).unwrap_or_default(),
        }
    }

    /// Returns the part of the file from a service on.
    fn definition(&self, service: &str) -> &str {
        self.file.split_once(&format!("\n  {service}:\n")).expect("the service").1
    }

    /// Returns the part of the override file from a service on.
    fn overridden(&self, service: &str) -> Option<&str> {
        self.overrides.split_once(&format!("\n  {service}:\n")).map(|(_, rest)| rest)
    }

    pub(super) fn arguments(&self, service: &str) -> Vec<&str> {
        let command = match self.overridden(service) {
            Some(definition) => between(definition, "command: >-\n", "volumes:"),
            None => between(self.definition(service), "command: >-\n", "ports:"),
        };
        command.split_whitespace().collect()
    }

    /// Gives a command the environment and the bind mounts of a service in the override file.
    fn with_overrides(&self, service: &str, words: &[impl AsRef<str>]) -> Vec<String> {
        let mut words: Vec<String> = words.iter().map(|word| word.as_ref().to_owned()).collect();
        let Some(definition) = self.overridden(service) else { return words };

        let variable = between(definition, "environment: [\"", "\"]");
        words.splice(..0, ["env".to_owned(), variable.to_owned()]);
        for mount in between(definition, "volumes: [", "]").split(',') {
            let (outside, inside) = between(mount, "\"", ":ro").split_once(':').expect("two paths");
            for word in &mut words {
                if let Some(name) = word.strip_suffix(&format!("={inside}")) {
                    *word = format!("{name}={}", self.clone.join(outside).display());
                }
            }
        }
        words
    }

    pub(super) fn volume(&self, service: &str) -> &str {
        let key = between(self.definition(service), "volumes: [\"", ":/data\"]");
        between(&self.file, &format!("  {key}: {{ name: \""), "\" }")
    }

    /// Returns the published ports of a service, beginning with that for clients.
    pub(super) fn ports(&self, service: &str) -> Vec<String> {
        let mappings = between(self.definition(service), "ports: [", "]").split(',');
        mappings.map(|mapping| between(mapping, "127.0.0.1:", ":").to_owned()).collect()
    }

    /// Returns the name of a container, which is also that of its network namespace.
    fn container(&self, host: &str) -> String {
        format!("{}.{host}", self.name)
    }
}

/// Replaces each `${NAME:-DEFAULT}` by its value.
fn substitute(mut file: String, variables: &BTreeMap<&str, &str>) -> String {
    while file.contains("${") {
        let variable = between(&file, "${", "}");
        let (name, default) = variable.split_once(":-").expect("a default");
        let value = variables.get(name).copied().unwrap_or(default);
        file = file.replace(&format!("${{{variable}}}"), value);
    }
    file
}

/// Returns the text between two others.
fn between<'a>(text: &'a str, before: &str, after: &str) -> &'a str {
    let (_, rest) = text.split_once(before).expect(before);
    rest.split_once(after).expect(after).0
}

/// A running service.
struct Container {
    /// The label of its image, and its arguments.
    definition: String,
    ports: Vec<String>,
    _server: Process,
}

/// The end of a call in a script.
enum Answer {
    Success,
    Failure,
    /// The script runs this command, with the input and the output of the call.
    Run(String),
}

/// The containers, networks and volumes of one machine.
pub(super) struct Docker {
    directory: PathBuf,
    /// The projects that have a network.
    networks: Vec<String>,
    /// The label of the image for each container.
    images: BTreeMap<String, String>,
    running: BTreeMap<String, Container>,
}

impl Docker {
    pub(super) fn new(directory: PathBuf) -> Docker {
        let mut hosts = String::from("127.0.0.1 localhost\n");
        for (number, service) in (1..).zip(SERVICES) {
            hosts += &format!("10.2.0.{number} {service}\n");
        }
        fs::write(directory.join("hosts"), hosts).expect("written");
        Docker {
            directory,
            networks: Vec::new(),
            images: BTreeMap::new(),
            running: BTreeMap::new(),
        }
    }

    pub(super) fn volume(&self, name: &str) -> PathBuf {
        self.directory.join("volumes").join(name)
    }

    /// Returns the label of the image and the arguments of each running container.
    pub(super) fn definitions(&self) -> Vec<&str> {
        self.running.values().map(|container| container.definition.as_str()).collect()
    }

    /// Runs a script in a folder. Returns its output as the error if it fails.
    pub(super) fn shell(&mut self, folder: &Path, script: &str) -> Result<(), String> {
        let log = self.directory.join("shell.log");
        let mut command = Command::new("bash");
        command.args(["-c", &format!("{PRELUDE}{script}")]).current_dir(folder);
        command.stdin(Stdio::piped()).stdout(Stdio::piped());
        command.stderr(File::create(&log).expect("a file"));
        let mut shell = Process(command.spawn().expect("started"));

        let mut answers = shell.0.stdin.take().expect("a pipe");
        for call in BufReader::new(shell.0.stdout.take().expect("a pipe")).lines() {
            let call = call.expect("a line");
            let fields: Vec<&str> = call.split_terminator('\t').collect();
            let [clone, prefix, ref words @ ..] = fields[..] else { panic!("no call: {call}") };
            let project = Project::read(Path::new(clone), (!prefix.is_empty()).then_some(prefix));
            let answer = match self.call(project, words) {
                Answer::Success => "true".to_owned(),
                Answer::Failure => format!("echo {} has failed >&2; false", words.join(" ")),
                Answer::Run(command) => command,
            };
            writeln!(answers, "{answer}").expect("written");
        }

        if shell.wait().success() { Ok(()) } else { Err(fs::read_to_string(log).expect("a log")) }
    }

    fn call(&mut self, project: Project, words: &[&str]) -> Answer {
        match *words {
            ["docker", "compose", "--project-name", name, ref rest @ ..] => {
                return self.compose(&Project { name: name.to_owned(), ..project }, rest);
            }
            ["docker", "compose", ref rest @ ..] => return self.compose(&project, rest),
            ["docker", "volume", action @ ("inspect" | "rm"), ref names @ ..] => {
                for volume in names.iter().map(|name| self.volume(name)) {
                    if !volume.exists() {
                        return Answer::Failure;
                    }
                    if action == "rm" {
                        fs::remove_dir_all(volume).expect("removed");
                    }
                }
            }
            ["redis-cli", "-p", port, ref request @ ..] => drop(self.redis(port, request)),
            ["redis-cli", ref request @ ..] => drop(self.redis("6379", request)),
            _ => panic!("an unknown command: {words:?}"),
        }
        Answer::Success
    }

    fn compose(&mut self, project: &Project, words: &[&str]) -> Answer {
        self.create_network(project);
        match *words {
            ["build"] => self.build(project, &SERVICES),
            ["up", "--detach"] => self.up(project, &SERVICES),
            ["up", "--wait"] => self.up_and_wait(project, &SERVICES),
            ["up", "--wait", service] => self.up_and_wait(project, &[service]),
            ["up", "--build", "--wait", service] => {
                self.build(project, &[service]);
                self.up_and_wait(project, &[service]);
            }
            ["down"] => self.running.retain(|name, _| !name.starts_with(&project.container(""))),
            ["rm", "--stop", "--force", service] => {
                self.running.remove(&project.container(service));
            }
            ["exec", service, ref command @ ..] => {
                if !self.running.contains_key(&project.container(service)) {
                    return Answer::Failure;
                }
                self.execute(
                    &project.container(service),
                    &project.with_overrides(service, command),
                );
            }
            ["run", "--rm", "--user", _, "--volume", mount, service, ref arguments @ ..] => {
                let (outside, inside) = mount.rsplit_once(':').expect("two paths");
                let outside = Path::new(outside).strip_prefix(&self.directory).expect("a clone");
                let mounted = |word: &&str| word.replace(inside, &outside.to_string_lossy());
                let arguments = Vec::from_iter(arguments.iter().map(mounted));
                let mut command = vec!["quorate"];
                command.extend(arguments.iter().map(String::as_str));
                return Answer::Run(self.with_volume(project, ONE_OFF, service, &command));
            }
            ["run", "--rm", "--entrypoint", program, service, ref arguments @ ..] => {
                let command = [&[program], arguments].concat();
                return Answer::Run(self.with_volume(project, ONE_OFF, service, &command));
            }
            ["run", "--rm", "-T", service, ref arguments @ ..]
            | ["run", "--rm", service, ref arguments @ ..] => {
                let command = [&["quorate"], arguments].concat();
                return Answer::Run(self.with_volume(project, ONE_OFF, service, &command));
            }
            _ => panic!("an unknown command: docker compose {words:?}"),
        }
        Answer::Success
    }

    /// Connects the containers of a project by a bridge, unless they have one.
    fn create_network(&mut self, project: &Project) {
        if self.networks.contains(&project.name) {
            return;
        }
        self.networks.push(project.name.clone());

        let bridge = format!("compose{}", self.networks.len());
        run(&format!("ip link add name {bridge} type bridge && ip link set {bridge} up"));
        for (number, host) in (1..).zip(SERVICES.into_iter().chain([ONE_OFF])) {
            let name = project.container(host);
            let link = format!("{bridge}-{number}");
            run(&format!(
                "ip netns add {name} && ip link add {link} type veth peer name eth0 netns {name} && \
                 ip link set {link} master {bridge} up && ip -n {name} link set eth0 up && \
                 ip -n {name} link set lo up && ip -n {name} addr add 10.2.0.{number}/24 dev eth0"
            ));
        }
    }

    fn build(&mut self, project: &Project, services: &[&str]) {
        for service in services {
            self.images.insert(project.container(service), project.release.clone());
        }
    }

    fn up_and_wait(&mut self, project: &Project, services: &[&str]) {
        self.up(project, services);
        let check: Vec<&str> = between(&project.file, "test: [CMD, ", "]").split(", ").collect();
        for service in services {
            self.execute(&project.container(service), &project.with_overrides(service, &check));
        }
    }

    /// Starts the services that do not run, and replaces those whose image or arguments have
    /// changed. Like Compose, it builds only the images that are missing.
    fn up(&mut self, project: &Project, services: &[&str]) {
        let mut replaced = 0;
        for service in services {
            let name = project.container(service);
            let image = self.images.entry(name.clone()).or_insert_with(|| project.release.clone());
            let definition = format!("{image} {}", project.arguments(service).join(" "));
            if self.running.get(&name).is_some_and(|old| old.definition == definition) {
                continue;
            }
            replaced += usize::from(self.running.remove(&name).is_some());
            assert!(replaced <= 1, "a majority stops at once");

            let ports = project.ports(service);
            let mut published = self.running.values().flat_map(|container| &container.ports);
            assert!(!published.any(|port| ports.contains(port)), "one of {ports:?} is in use");

            let words = [vec!["quorate"], project.arguments(service), vec!["--segment-bytes=1M"]];
            let line = self.with_volume(project, service, service, &words.concat());
            let log = self.directory.join(format!("{name}.log"));
            let log = File::options().create(true).append(true).open(log).expect("a file");
            let mut command = Command::new("sh");
            command.args(["-c", &line]).stdin(Stdio::null()).stderr(log);
            let server = Process(command.spawn().expect("started"));
            self.running.insert(name, Container { definition, ports, _server: server });
        }
    }

    /// Sends a request to a published client port until it succeeds, and returns the reply.
    pub(super) fn redis(&self, port: &str, request: &[&str]) -> String {
        let found = self.running.iter().find(|(_, container)| container.ports[0] == port);
        let (name, _) = found.unwrap_or_else(|| panic!("no container publishes {port}"));
        let words: Vec<&str> = [&["redis-cli", "-e"], request].concat();
        self.execute(name, &words)
    }

    /// Repeats a command in a container until it succeeds, and returns its output.
    fn execute(&self, container: &str, words: &[impl AsRef<str>]) -> String {
        let line = self.command_line(container, words);
        wait_for(|| {
            let output = Command::new("sh").args(["-c", &line]).output().expect("started");
            if !output.status.success() {
                return Err(format!("{line}: {output:?}"));
            }
            Ok(String::from_utf8_lossy(&output.stdout).trim_end().to_owned())
        })
    }

    /// Returns a shell command that runs on a host, with the volume of a service.
    fn with_volume(&self, project: &Project, host: &str, service: &str, words: &[&str]) -> String {
        let volume = project.volume(service);
        fs::create_dir_all(self.volume(volume)).expect("created");
        let mounted = words.iter().map(|word| word.replace("/data", &format!("volumes/{volume}")));
        let words = project.with_overrides(service, &mounted.collect::<Vec<_>>());
        self.command_line(&project.container(host), &words)
    }

    /// Returns a shell command that runs in the network namespace of a container.
    fn command_line(&self, container: &str, words: &[impl AsRef<str>]) -> String {
        let programs = Path::new(env!("CARGO_BIN_EXE_quorate")).parent().expect("a directory");
        let words = WITH_HOSTS.into_iter().chain(words.iter().map(AsRef::as_ref));
        let words: Vec<String> = words.map(|word| quoted(Path::new(word))).collect();
        format!(
            "cd {} && PATH={}:$PATH && exec ip netns exec {container} {}",
            quoted(&self.directory),
            quoted(programs),
            words.join(" ")
        )
    }
}
