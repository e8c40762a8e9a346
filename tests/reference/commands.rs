//! Redis commands, their errors and their limits, compared with the store and running servers.

use crate::page::{Page, code, first_word};
use crate::{SERVERS, assert_same, source};
use quorate_kv::commands::COMMANDS;
use quorate_kv::resp::{self, Value};
use quorate_kv::{Bytes, Command, Failure, Query, Reply, Store};
use quorate_server_support::Client;

const PAGE: Page = Page(include_str!("../../src/guide/server/reference_commands.md"));

/// Subcommands of Redis. The server must refuse those that the page does not list.
const OF_REDIS: [(&str, &str); 3] = [
    (
        "CLIENT",
        "CACHING GETNAME GETREDIR HELP ID INFO KILL LIST NO-EVICT NO-TOUCH PAUSE REPLY SETINFO \
         SETNAME TRACKING TRACKINGINFO UNBLOCK UNPAUSE",
    ),
    ("COMMAND", "COUNT DOCS GETKEYS GETKEYSANDFLAGS HELP INFO LIST"),
    ("CONFIG", "GET HELP RESETSTAT REWRITE SET"),
];

/// Returns the syntax of each documented form of a command.
fn forms(command: &str) -> Vec<String> {
    let all = PAGE.names("command").into_iter();
    all.filter(|syntax| first_word(syntax).eq_ignore_ascii_case(command)).collect()
}

fn subcommands(command: &str) -> Vec<String> {
    forms(command)
        .iter()
        .filter_map(|syntax| syntax.get(command.len() + 1..).map(first_word))
        .collect()
}

/// Counts the words outside of brackets.
fn required_words(syntax: &str) -> usize {
    let (mut depth, mut count) = (0, 0);
    for word in syntax.split(' ') {
        depth += word.matches('[').count();
        count += usize::from(depth == 0);
        depth -= word.matches(']').count();
    }
    count
}

/// Returns a fixed limit.
#[track_caller]
fn limit(name: &str) -> usize {
    let row = PAGE.rows("limit").into_iter().find(|row| row[0] == name);
    row.expect("a documented limit")[1].replace(',', "").parse().expect("a number")
}

/// Sends a command, and returns its error or its text. Other replies give an empty text.
fn text(client: &mut Client, line: &str) -> String {
    match client.request(&line.split(' ').collect::<Vec<&str>>()).expect("a reply") {
        Value::Error(text) | Value::Simple(text) => text.to_string(),
        Value::Bulk(bytes) => String::from_utf8(bytes).expect("UTF-8"),
        _ => String::new(),
    }
}

/// Sends a command, and returns the keys of the map that it replies with in RESP2.
fn keys(client: &mut Client, words: &[&str]) -> Vec<String> {
    let Ok(Value::Array(items)) = client.request(words) else { panic!("{words:?}: no array") };
    let key = |item| match item {
        Value::Bulk(bytes) => String::from_utf8(bytes).expect("UTF-8"),
        other => panic!("{words:?}: the key {other:?}"),
    };
    items.into_iter().step_by(2).map(key).collect()
}

/// Returns the code spans in one cell of the row of a command.
fn spans(command: &str, column: usize) -> Vec<String> {
    let mut rows = PAGE.rows("command").into_iter();
    let row = rows.find(|row| row[0].starts_with(&format!("`{command}")));
    code(&row.expect("a documented command")[column])
}

#[test]
fn commands_have_their_names_and_arities() {
    let names = PAGE.names("command").into_iter().map(|syntax| first_word(&syntax).to_lowercase());
    assert_same("commands", names, COMMANDS.iter().map(|command| command.name));
    for command in COMMANDS {
        let forms = forms(command.name);
        for syntax in &forms {
            let words = required_words(syntax);
            assert!(command.accepts(words), "{syntax}: the arity is {}", command.arity);
            if forms.len() == 1 {
                assert!(!command.accepts(words - 1), "{syntax}: a word is optional");
                assert_eq!(command.accepts(words + 1), syntax.contains('['), "{syntax}: options");
            }
        }
    }
}

#[test]
fn error_prefixes_are_those_of_the_source() {
    let paths = [
        "src/server/kv",
        "src/server/clients",
        "src/server/error_texts.rs",
        "src/server/operator.rs",
        "src/server/proposer.rs",
        "src/server/scripts/group.rs",
        "src/server/scripts/interpreter.rs",
        "src/server/scripts/scheduler.rs",
    ];
    let source = paths.map(|path| source::files(path).concat()).concat();
    let steps = PAGE.names("step").into_iter().map(|reply| first_word(&reply));
    let documented = PAGE.names("prefix").into_iter().chain(steps);
    assert_same("prefixes", documented, source::leading_capitals(&source, ' '));
}

#[test]
fn subcommands_and_replies_are_those_of_a_server() {
    let cluster = SERVERS.start("commands", 1);
    let client = &mut cluster.connect(0);
    for (command, of_redis) in OF_REDIS {
        let documented = subcommands(command);
        let candidates = of_redis.split(' ').chain(documented.iter().map(String::as_str));
        let known = candidates
            .filter(|name| !text(client, &format!("{command} {name}")).contains("unknown sub"));
        assert_same(command, &documented, known);
    }
    let usage = text(client, "MEMBER unknown");
    let (_, usage) = usage.split_once("expected ").expect("a list of subcommands");
    let words = usage.split([' ', ',']).filter(|word| word.len() > 2);
    let actual = words.filter(|word| word.chars().all(|c| c.is_ascii_uppercase()));
    assert_same("MEMBER", subcommands("MEMBER"), actual);

    assert_same("HELLO", spans("HELLO", 1), keys(client, &["HELLO"]));
    assert_same("CONFIG GET", spans("CONFIG GET", 2), keys(client, &["CONFIG", "GET", "*"]));
    let line = text(client, "CLIENT INFO");
    let fields = line.split(' ').filter_map(|field| Some(field.split_once('=')?.0));
    assert_same("CLIENT INFO", spans("CLIENT INFO", 1), fields);

    let longest = "*".repeat(limit("bytes of a pattern of `KEYS` or `SCAN`"));
    assert!(!text(client, &format!("KEYS {longest}")).starts_with("ERR"));
    assert!(text(client, &format!("KEYS {longest}*")).contains("over the limit"));
}

#[test]
fn info_has_the_fields_of_a_leader_and_a_follower() {
    let cluster = SERVERS.start("info", 2);
    let leader = cluster.leader();
    let reply = cluster.connect(leader).request(&["SET", "a", "1"]).expect("a reply");
    assert_eq!(reply, Value::OK);
    let mut actual = Vec::new();
    for server in [0, 1] {
        cluster.wait_until_caught_up(server);
        for section in text(&mut cluster.connect(server), "INFO").split("# ").skip(1) {
            let name = section.lines().next().expect("a heading");
            let fields = section.lines().filter_map(|line| line.split_once(':'));
            actual.extend(fields.map(|(field, _)| format!("{name} {field}")));
        }
    }
    let documented = PAGE.rows("section").into_iter().flat_map(|row| {
        let name = code(&row[0]).remove(0);
        code(&row[1]).into_iter().map(move |field| format!("{name} {field}"))
    });
    assert_same("INFO", documented, actual);
}

#[test]
fn limits_of_requests_are_the_defaults() {
    let limits = resp::Limits::default();
    assert_eq!(limit("bytes of a command"), limits.request);
    assert_eq!(limit("bytes of a command"), quorate_kv::Limits::default().command);
    assert_eq!(limit("arguments of a command"), limits.arguments);
    assert_eq!(limit("bytes of an inline command"), limits.inline);
}

#[test]
fn limits_of_keys_and_scan_are_those_of_the_store() {
    let most = limit("keys in the store for `KEYS`");
    let pair = |number: usize| (Bytes::from(number.to_string().into_bytes()), Bytes::from(""));
    let mut store = Store::new();
    store.apply(&Command::SetMany((0..most).map(pair).collect()));
    let keys = Query::Keys("none".into());
    assert_eq!(store.query(&keys), Reply::Values(Vec::new()));
    store.apply(&Command::SetMany(vec![pair(most)]));
    assert_eq!(store.query(&keys), Reply::Failed(Failure::TooManyKeys(most as u64)));

    let scan = Query::Scan { cursor: 0, pattern: Some("*".into()), count: u64::MAX };
    let Reply::Scanned { keys, .. } = store.query(&scan) else { panic!("no keys") };
    assert_eq!(keys.len(), limit("keys that one `SCAN` visits"));
}
