use crate::on_disk::must_equal_memory;
use crate::session::{Run, Session, quorate};
use std::fs;
use std::net::TcpListener;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

const QUORATE: &str = env!("CARGO_BIN_EXE_quorate");

/// A running command, which is killed if the test fails.
struct Process(Option<Child>);

impl Process {
    fn start(session: &Session, mut command: Command, line: &str) -> Process {
        command.args(line.split(' ')).current_dir(&session.directory);
        let child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn();
        Process(Some(child.expect("the command exists")))
    }

    fn host(session: &Session, options: &str, process: usize) -> Process {
        let line = format!("check {options} --threads 1 --hosts hosts --process {process}");
        Process::start(session, quorate(), &line)
    }

    fn child(&mut self) -> &mut Child {
        self.0.as_mut().expect("the process is not finished")
    }

    /// Waits until the process has exited, along with every process that shares its output.
    fn finish(mut self) -> Run {
        wait_for("the end of a process", || self.child().try_wait().expect("a child").is_some());
        Run::of(&self.0.take().expect("a child").wait_with_output().expect("it has ended"))
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        self.0.iter_mut().for_each(|child| drop(child.kill().and_then(|()| child.wait())));
    }
}

fn wait_for(what: &str, mut has_happened: impl FnMut() -> bool) {
    let begun = Instant::now();
    while !has_happened() {
        assert!(begun.elapsed() < Duration::from_secs(300), "timed out waiting for {what}");
        sleep(Duration::from_millis(5));
    }
}

/// Returns a free port. Each test has its own loopback network, and the kernel assigns no ephemeral
/// port below 32,768.
fn free_port(network: u8) -> u16 {
    let is_free = |port: &u16| TcpListener::bind(format!("127.73.{network}.1:{port}")).is_ok();
    (10_000 + std::process::id() as u16 % 10_000..32_768).find(is_free).expect("a free port")
}

/// Returns a session with a file `hosts`, as an editor on Windows would save it.
fn with_hosts(name: &'static str, network: u8, count: u8) -> Session {
    let (session, port) = (Session::new(name), free_port(network));
    let lines = (1..=count).map(|host| format!("127.73.{network}.{host}:{port} # a host\r\n"));
    session.write("hosts", format!("\u{feff}\r\n{}", lines.collect::<String>()));
    session
}

fn must_say(run: &Run, code: i32, parts: &[&str]) {
    let text = format!("{}{}", run.stdout, run.stderr);
    assert!(run.code == Some(code) && !text.contains("panicked"), "{:?}: {text}", run.code);
    parts.iter().for_each(|part| assert!(text.contains(part), "{part}: {text}"));
}

#[test]
fn several_processes_have_the_same_results() {
    let mut session = Session::new("processes");
    must_equal_memory(&mut session, "--processes 1 --threads 2");
    must_equal_memory(&mut session, "--processes 2 --threads 2");
    must_equal_memory(&mut session, "--processes 4 --threads 1");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs loopback addresses besides 127.0.0.1")]
fn all_processes_stop_or_end_with_one_and_resume() {
    let session = with_hosts("killed_host", 1, 3);
    let start = |last: &str| {
        let more = |process| if process == 2 { last } else { "" };
        let options = |it| format!("reads --checkpoint disk-{it}{}", more(it));
        [0, 1, 2].map(|process| Process::host(&session, &options(process), process))
    };
    let [first, second, third] = start(" --state-limit 1000").map(Process::finish);
    must_say(&first, 2, &["INCOMPLETE: stopped by process 2"]);
    must_say(&second, 2, &["INCOMPLETE: stopped by process 2"]);
    must_say(&third, 2, &["INCOMPLETE: stopped by the limit of 1000"]);

    let checkpoint = || fs::read(session.directory.join("disk-1/worker-1/committed")).ok();
    let before = checkpoint();
    let [first, second, third] = start("");
    wait_for("a new checkpoint", || checkpoint() != before);
    drop(second);
    for run in [first, third].map(Process::finish) {
        let resume = "to resume, start all processes again, this one with: quorate check reads";
        must_say(&run, 2, &["INCOMPLETE: process 1: lost at 127.73.1.2:", resume]);
    }
    for run in start(" --checkpoint empty").map(Process::finish) {
        must_say(&run, 73, &["process 2: empty/worker-2: the checkpoint of the other workers"]);
    }
    let [first, second, _] = start("").map(Process::finish);
    must_say(&first, 0, &["resuming with ", "distinct, as expected", "3 processes sent"]);
    must_say(&second, 0, &["process 1: done"]);
}

#[test]
fn children_end_with_their_parent() {
    let (session, line) = (Session::new("orphans"), "check reads --processes 2 --checkpoint kept");
    let mut parent = Process::start(&session, quorate(), line);
    wait_for("a checkpoint", || session.directory.join("kept/worker-0/committed").exists());
    parent.child().kill().expect("the process is running");
    let errors = parent.finish().stderr;
    assert!(errors.contains("INCOMPLETE: process 0: lost at "), "{errors}");
    assert!(errors.ends_with(&format!("to resume, run: quorate {line}\n")), "{errors}");
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs loopback addresses besides 127.0.0.1")]
fn other_models_and_builds_are_refused_by_all() {
    let session = with_hosts("mismatches", 2, 2);
    let both = [Process::host(&session, "small", 0), Process::host(&session, "pair", 1)];
    let [first, second] = both.map(Process::finish);
    must_say(&first, 64, &["process 1 at 127.73.2.2:", "another model, \"pair\""]);
    must_say(&second, 64, &["process 0 at 127.73.2.1:", "another model, \"small\""]);

    let mut other = Command::new("sh");
    other.args(["-c", "cp \"$0\" other && echo >> other && exec ./other \"$@\"", QUORATE]);
    let other = Process::start(&session, other, "check small --hosts hosts --process 1");
    for run in [Process::host(&session, "small", 0), other].map(Process::finish) {
        must_say(&run, 64, &["another build", "copy one program to all machines"]);
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs loopback addresses besides 127.0.0.1")]
fn wrong_hosts_are_explained() {
    let session = with_hosts("wrong_hosts", 3, 2);
    let run = |process| Process::host(&session, "small --connect-timeout 2s", process).finish();
    must_say(&run(1), 69, &["waiting for process 0", "no answer from process 0 at 127.73.3.1:"]);
    must_say(&run(2), 64, &["--process: 2; expected 0 to 1"]);
    for (text, code, expected) in [
        ("a:1\nnode2\n", 65, "hosts:2: \"node2\"; expected HOST:PORT"),
        ("a:1\na:1\n", 65, "hosts:2: \"a:1\"; expected each address once"),
        ("# none\n", 65, "hosts: no address"),
        ("192.0.2.1:7300\n", 69, "expected a free port of this machine"),
    ] {
        session.write("hosts", text);
        must_say(&run(0), code, &[expected]);
    }
}

/// Two functions stand in for the Slurm commands, and run the tasks on this machine.
#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "needs loopback addresses besides 127.0.0.1")]
fn the_documented_slurm_job_works() {
    let page = include_str!("../../models/distributed/README.md");
    let job = page.split("```bash\n").nth(1).and_then(|rest| rest.split("```").next());
    let session = Session::new("slurm");
    session.write("job", job.expect("a job").replace("7300", &free_port(4).to_string()));
    let slurm = r#"
        scontrol() { printf '127.73.4.%s\n' 1 2 3 4; }
        srun() {
            for task in 1 2 3; do SLURM_PROCID=$task "$@" & done
            SLURM_PROCID=0 "$@" && wait
        }
        PATH=$(dirname "$0"):$PATH
        export SLURM_JOB_ID=7 SLURM_JOB_NODELIST='node[1-4]' SLURM_CPUS_PER_TASK=1
        . ./job"#;
    let mut bash = Command::new("bash");
    bash.args(["-c", slurm, QUORATE]);
    let run = Process::start(&session, bash, "elections --crashes 1").finish();
    must_say(&run, 0, &["distinct, as expected", "4 processes sent", "process 3: done"]);
}
