//! What newcomers type works, or gets advice that works.

use crate::session::Session;

#[test]
fn other_words_for_a_command_work() {
    let mut session = Session::new("other_words");
    for (typed, meant) in [
        ("version", "--version"),
        ("show busy", "replay busy"),
        ("show split-vote --verbose", "replay split-vote --verbose"),
    ] {
        let run = session.run(typed);
        assert_eq!(run.code, Some(0), "{typed}: {}", run.stderr);
        assert_eq!(run.stdout, session.run(meant).stdout, "{typed}");
    }
}

#[test]
fn each_kind_of_name_can_be_listed_alone() {
    let mut session = Session::new("list_kinds");
    let kinds = ["models", "properties", "goals", "guards", "stories"];
    let lists = kinds.map(|kind| session.run(&format!("list {kind}")).stdout);
    assert!(lists[4].starts_with("Stories, ") && lists[4].contains("  failover "), "{}", lists[4]);
    assert_eq!(lists.join("\n"), session.run("list").stdout);
}

#[test]
fn the_advice_for_an_unknown_word_works() {
    let mut session = Session::new("advice");
    for typed in ["tutorial", "kill n1", "help stories", "lisst", "list story", "list x", "show x"]
    {
        let error = session.run(typed).stderr;
        let (_, advice) = error.trim_end().rsplit_once("; try quorate ").expect(&error);
        assert_eq!(session.run(advice).code, Some(0), "{error}");
    }
    assert!(session.run("SET a 1").stderr.contains("try redis-cli"));
}

#[test]
fn an_unknown_word_leads_to_the_one_that_was_meant() {
    let mut session = Session::new("meant");
    for (typed, advice) in [
        ("check small --nodes 5", "check small --servers 5"),
        ("simulate --replicas 5", "simulate --servers 5"),
        ("list --nodes 5", "help list"),
        ("check --max-states 10", "check --state-limit 10"),
        ("check --max-memory 1G", "check --memory-limit 1G"),
        ("check --max-trem 2", "check --max-term 2"),
        ("check --max-depth 10", "help check"),
        #[cfg(feature = "servers")]
        ("server", "serve"),
        #[cfg(feature = "servers")]
        ("member mov 2=127.0.0.1:7379", "member move 2=127.0.0.1:7379"),
        ("help histry", "help history"),
        #[cfg(feature = "servers")]
        ("logs logs", "log logs"),
    ] {
        let run = session.run(typed);
        run.must_fail(64);
        assert!(run.stderr.ends_with(&format!("; try quorate {advice}\n")), "{}", run.stderr);
    }
}

#[test]
fn more_voters_than_servers_are_refused() {
    let mut session = Session::new("excess_voters");
    let line = "check small --elections 0 --voters 5";
    for line in [line, "show leader_elected --model small --voters 5"] {
        let run = session.run(line);
        run.must_fail(64);
        assert!(
            run.stderr.ends_with(&format!("try quorate {line} --servers 5\n")),
            "{}",
            run.stderr
        );
    }

    // The two voters of `shipped` are not the user's choice.
    for line in [&format!("{line} --servers 5"), "check shipped --elections 0 --servers 1"] {
        let run = session.run(line);
        assert!(run.stdout.contains("no leader was elected"), "{}", run.stderr);
    }
}
