use crate::session::Session;

/// Joins the lines of a text.
fn unwrapped(text: &str) -> String {
    text.split_whitespace().collect::<Vec<&str>>().join(" ")
}

/// Returns the first sentence of the README, without its link syntax.
fn first_sentence_of_readme() -> String {
    let readme = include_str!("../../README.md");
    let mut text = unwrapped(readme.split("\n\n").nth(1).expect("a paragraph below the title"));
    while let Some((before, rest)) = text.split_once("](") {
        let (_, after) = rest.split_once(')').expect("the end of the link");
        text = before.replace('[', "") + after;
    }
    text.split_inclusive(". ").next().expect("a sentence").trim_end().to_owned()
}

#[test]
fn help_begins_like_the_readme_and_ends_with_the_full_server() {
    let help = Session::new("front_door").run("--help").stdout;
    let paragraphs: Vec<String> = help.split("\n\n").map(unwrapped).collect();
    assert_eq!(paragraphs[0], first_sentence_of_readme());
    assert!(paragraphs[1].contains("small cluster") && paragraphs[1].contains("cargo thin"));

    let headings = help.lines().filter(|line| line.ends_with(':') && *line != "Exit codes:");
    assert!(headings.map(|heading| heading.contains("full server")).is_sorted(), "{help}");
}

#[test]
fn man_page_has_the_introduction_and_the_order_of_the_help() {
    let mut session = Session::new("front_door_man");
    let help = session.run("--help").stdout;
    assert_eq!(session.run("man pages").code, Some(0));
    let page = session.read("pages/quorate.1").replace(r"\-", "-");
    assert!(page.contains(&format!("NAME\nquorate - {}", first_sentence_of_readme())), "{page}");
    assert!(page.contains("cargo thin"), "{page}");

    let in_help = help.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let in_help = in_help.filter(|name| name.starts_with(char::is_alphabetic));
    let in_page =
        page.lines().filter_map(|line| line.strip_prefix("quorate-")?.strip_suffix("(1)"));
    assert_eq!(Vec::from_iter(in_page.filter(|name| *name != "help")), Vec::from_iter(in_help));
}

#[test]
fn crate_documentation_and_package_begin_like_the_readme() {
    let sentence = first_sentence_of_readme();
    let (summary, _) = include_str!("../../src/lib.rs").split_once("\n//!\n").expect("a paragraph");
    assert_eq!(unwrapped(&summary.replace("//!", "")), sentence);

    let description = env!("CARGO_PKG_DESCRIPTION");
    assert!(!description.is_empty() && sentence.starts_with(description), "{description}");
}

#[test]
fn help_explains_every_command() {
    let mut session = Session::new("texts");
    let help = session.run("help");
    for same in ["", "--help", "-h"] {
        assert_eq!(Session::new("texts_same").run(same).stdout, help.stdout, "{same}");
    }
    let commands =
        help.stdout.lines().filter_map(|line| line.strip_prefix("  ")?.split(' ').next());
    let commands: Vec<&str> =
        commands.filter(|name| name.starts_with(char::is_alphabetic)).collect();
    assert!(commands.len() > 12 && commands.starts_with(&["check"]), "{commands:?}");
    for command in commands {
        let explained = session.run(&format!("help {command}"));
        let same = Session::new("texts_same").run(&format!("{command} --help"));
        assert_eq!((explained.code, &explained.stdout), (Some(0), &same.stdout), "{command}");
        let short = Session::new("texts_same").run(&format!("{command} -h"));
        assert_eq!(short.code, Some(0), "{command}");
    }
    assert_eq!(session.run("list").code, Some(0));
    assert_eq!(session.run("--version").code, Some(0));
    session.end();
}

#[test]
fn completions_and_man_pages_are_generated() {
    let mut session = Session::new("install");
    for shell in ["bash", "zsh", "fish", "elvish", "powershell"] {
        let script = session.run(&format!("completions {shell}"));
        assert!(script.code == Some(0) && script.stdout.contains("simulate"), "{shell}");
    }
    assert_eq!(session.run("man pages").code, Some(0));
    assert!(session.read("pages/quorate.1").contains("quorate"));
    assert!(session.read("pages/quorate-check.1").contains("elections"));
    session.run("man /dev/null/pages").must_fail(73);
}
