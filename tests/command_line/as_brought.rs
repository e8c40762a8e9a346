//! Files as people save them, options as they type them, and text that must stay text.

use crate::session::{Run, Session, quorate};
use std::fs;

const SCENARIO: &str = "scenario version=1\nsetting servers=3 network=faulty\n\
                        election_timeout n1 # why\nsync n1 1\nwipe n1\nend\n";

/// Commands for terminals and CI systems.
const COMMANDS: &str = "a\x1b[2J\r\u{9b}##[error]\n::error::b";

/// Returns a text as Windows PowerShell saves it, with spaces at the ends of its lines.
fn as_saved(text: &str) -> Vec<u8> {
    let text = format!("\u{feff}{}", text.replace('\n', " \r\n"));
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

/// Starts a server that stops at once, in a subdirectory. `~` is the subdirectory `home`.
#[cfg(feature = "servers")]
fn serve(session: &Session, directory: &str, options: &str) -> Run {
    let directory = session.directory.join(directory);
    fs::create_dir_all(&directory).expect("created");
    let common = "serve --stop-on-eof --id 1 --cluster test --segment-bytes 64KB --peer-listen 0 \
                  --client-listen 0 --http-listen NONE";
    let mut command = quorate();
    command.args(common.split_whitespace().chain(options.split_whitespace()));
    command.env("HOME", session.directory.join("home")).current_dir(directory);
    Run::of(&command.output().expect("the command was built"))
}

#[test]
fn saved_files_give_the_same_result() {
    let mut session = Session::new("saved_files");
    session.write("run.txt", SCENARIO);
    let recorded = session.run("replay -v run.txt").stdout;
    let script = recorded.split_inclusive("\nend\n").next().expect("a script");
    session.write("run.txt", as_saved(script));
    assert_eq!(session.run("replay -v run.txt").stdout, recorded);
    assert!(session.run("replay run.txt").stdout.contains("# why\n"));

    assert_eq!(session.run("simulate --steps 1e2 --threads 1 --coverage all.json").code, Some(0));
    let report = session.run("coverage all.json").stdout;
    session.write("all.json", as_saved(&session.read("all.json")));
    assert!(!report.is_empty() && session.run("coverage all.json").stdout == report);
}

#[cfg(feature = "servers")]
#[test]
fn saved_files_of_a_server_give_the_same_result() {
    let mut session = Session::new("saved_server_files");

    // A second run must hash the same password.
    session.run("certificates certs --cluster test 1=a");
    session.write("certs/operator/password", as_saved(&session.read("certs/operator/password")));
    session.run("certificates certs --cluster test 2=b");
    assert_eq!(session.read("certs/n2/users"), session.read("certs/n1/users"));

    for file in ["users", "ca.crt", "tls.crt", "tls.key"].map(|file| format!("certs/n1/{file}")) {
        session.write(&file, as_saved(&session.read(&file)));
    }
    session.write("n1.toml", as_saved("data = 'n1'\ncredentials = 'certs/n1'\n"));
    let run = serve(&session, ".", "--config n1.toml --init");
    assert_eq!(run.code, Some(0), "{}", run.stderr);
}

#[cfg(feature = "servers")]
#[test]
fn a_relative_path_in_the_settings_finds_its_log() {
    let session = Session::new("relative_paths");
    let exists = |path: &str| session.directory.join(path).exists();
    fs::create_dir(session.directory.join("etc")).expect("created");
    session.write("etc/n1.toml", "data = 'n1'\n");
    let uses = |directory: &str, options: &str, warning: Option<&str>| {
        let run = serve(&session, directory, &format!("--config ../etc/n1.toml {options}"));
        assert_eq!(run.code, Some(0), "{}", run.stderr);
        let found = run.stderr.lines().find(|line| line.contains("data: \"n1\" is relative"));
        assert_eq!(found.is_some(), warning.is_some(), "{}", run.stderr);
        assert!(found.unwrap_or_default().contains(warning.unwrap_or_default()), "{found:?}");
    };
    uses("old", "--init-if-empty", Some("starts at the working directory"));
    assert!(exists("old/n1") && !exists("etc/n1"));
    uses("etc", "--init-if-empty", None);
    uses("elsewhere", "--init-if-empty", Some("starts at the directory of this file"));
    assert!(exists("etc/n1") && !exists("elsewhere/n1"));
    // Neither a deployment with a log of its own nor an option is redirected.
    uses("old", "--init-if-empty", Some("old/n1\""));
    uses("elsewhere", "--init-if-empty --data n1", None);
    assert!(exists("elsewhere/n1"));
}

#[cfg(feature = "servers")]
#[test]
fn a_tilde_is_the_home_directory_unless_it_holds_data() {
    let session = Session::new("tilde");
    let exists = |path: &str| session.directory.join(path).exists();
    session.write("n1.toml", "data = '~/n1'\n");
    assert_eq!(serve(&session, ".", "--config=n1.toml --init").code, Some(0));
    assert!(exists("home/n1") && !exists("~"));
    session.write("home/n2.toml", "data = '~/n2'\n");
    fs::create_dir_all(session.directory.join("~/n2")).expect("created");
    assert_eq!(serve(&session, ".", "--config=~/n2.toml --init").code, Some(0));
    assert!(!exists("home/n2"));
}

#[test]
fn options_mean_the_same_in_any_spelling() {
    let mut session = Session::new("spellings");
    let plain =
        session.run("check small --servers 1 --max-term 2 --crashes any --state-limit 1000");
    let typed =
        session.run("check SMALL --servers 1e0 --max-term +2 --crashes ANY --state-limit 1,000");
    let verdict = |run: &Run| run.stdout.lines().next().map(str::to_owned);
    assert!(verdict(&plain).is_some(), "{}", plain.stderr);
    assert_eq!((verdict(&typed), typed.code), (verdict(&plain), plain.code));
    for (model, page) in [("small", "plain.html"), ("Small", "typed.html")] {
        assert_eq!(session.run(&format!("explore {model} --html {page}")).code, Some(0));
    }
    assert_eq!(session.read("typed.html"), session.read("plain.html"));
}

#[test]
fn names_and_comments_stay_text() {
    let mut session = Session::new("stays_text");
    let comment = COMMANDS.replace('\n', " ");
    session.write(COMMANDS, SCENARIO.replace("why", &comment));
    session.write("wrong.txt", SCENARIO.replace("wipe", "\x1b[2J"));
    let (data, missing) = (format!("{COMMANDS}.data"), format!("{COMMANDS}.missing"));
    let serve = ["serve", "--stop-on-eof", "--init", "--id=1", "--cluster=test", "--data", &data];
    let ports = ["--peer-listen=0", "--client-listen=0", "--segment-bytes=64K"];
    let of_checker: [&[&str]; 5] = [
        &["replay", COMMANDS],
        &["replay", "-v", COMMANDS],
        &["replay", "wrong.txt"],
        &["replay", &missing],
        &["check", "--save", COMMANDS, "--threads=0"],
    ];
    let of_server: [&[&str]; 2] =
        [&["certificates", &missing, "--cluster=test", "1=a"], &[&serve[..], &ports].concat()];

    let mut lines = Vec::from(of_checker);
    if cfg!(feature = "servers") {
        lines.extend(of_server);
    }
    for line in lines {
        let run = session.run_with(line);
        let text = run.stdout + &run.stderr;
        assert!(text.contains("[2J"), "{line:?}: {text}");
        assert!(!text.contains(|c: char| c.is_control() && c != '\n'), "{line:?}: {text:?}");
        assert!(!text.contains("##[") && !text.contains("\n::"), "{line:?}: {text}");
    }
}
