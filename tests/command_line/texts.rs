use crate::session::Session;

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
