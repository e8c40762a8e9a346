use crate::session::Session;

const GOOD: &str = "\
scenario version=1
setting servers=3 network=faulty
# n1 starts an election, and n2 votes for it.
election_timeout n1
settle {n1,n2}
expect n1 leader
end
";

/// n2 votes for n1 and then loses its disk.
const BAD: &str = "\
scenario version=1
setting servers=3 network=faulty
election_timeout n1
sync n1 1
deliver n1>n2 RequestVote
sync n2 1
wipe n2
expect violated TermMonotonic
end
";

#[test]
fn replay_ends_with_the_verdict() {
    let mut session = Session::new("replay");
    session.write("good.txt", GOOD);
    session.write("bad.txt", BAD);
    assert_eq!(session.run("replay good.txt").code, Some(0));
    assert_eq!(session.run("replay bad.txt").code, Some(1));
    // An expected violation that does not happen is not an error. Any other violation is.
    session.write("mended.txt", GOOD.replace("end\n", "expect violated VoteOnce\nend\n"));
    assert_eq!(session.run("replay mended.txt").code, Some(0));
    session.write("other.txt", BAD.replace("TermMonotonic", "VoteOnce"));
    assert_eq!(session.run("replay other.txt").code, Some(1));
    // A record that differs from the effects is reported.
    session.write("recorded.txt", GOOD.replace("settle", "  | n1 did nothing\nsettle"));
    let run = session.run("replay recorded.txt");
    assert!(run.stdout.contains("DIFFERS from the record in the file, from line 5"));
    session.end();
}

#[test]
fn stories_are_replayed_by_name() {
    let mut session = Session::new("stories");
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/scenarios/figure_8_overwritten.txt");
    let expected = session.run_with(&["replay", file]).stdout;
    assert!(expected.contains("HOLDS"), "{expected}");
    assert_eq!(session.run("replay figure-8").stdout, expected);
    assert!(session.run("list").stdout.contains("\n  figure_8_overwritten "));
    assert!(session.run("replay Wiped-Disk").stdout.ends_with("quorate explore Wiped-Disk\n"));
    assert_eq!(session.run("explore Wiped-Disk --html run.html").code, Some(0));
    for misspelt in ["split-voet", "tests/split_vote.txt"] {
        let run = session.run(&format!("replay {misspelt}"));
        run.must_fail(66);
        assert!(run.stderr.ends_with("; try quorate replay split_vote\n"), "{}", run.stderr);
    }
    session.write("figure-8", BAD);
    assert_eq!(session.run("replay figure-8").code, Some(1), "a file has precedence");
}

#[test]
fn every_kind_of_action_is_drawn() {
    let mut session = Session::new("diagram");
    let steps = "elect n3 {n1}\npropose n3 r1\nsync n3 1\nduplicate n3>n1 AppendEntries previous=0@0\n\
                 drop n3>n2 AppendEntries previous=0@0\ncut n1>n3\nheal\nheartbeat_timeout n3\nread n3 r2\n\
                 change n3 {n1,n3}\ntransfer n3 n1\ncrash n1 keep=1\ncrash n3 keep=0\nwipe n2\n";
    let heading = "scenario version=1\nsetting servers=3 network=faulty\n";
    session.write("run.txt", format!("{heading}{steps}end\n"));
    assert_eq!(session.run("replay run.txt").code, Some(0));
    assert_eq!(session.run("replay run.txt --verbose").code, Some(0));
    // n3 joins as a learner, and then replaces n2.
    let heading = "scenario version=1\nsetting servers=3 voters=2 network=faulty\n";
    let steps =
        "elect n1 {n2}\nsettle\nchange n1 {n1,n2}+{n3}\nsettle\nchange n1 {n1,n3}<{n1,n2}\n";
    session.write("changes.txt", format!("{heading}{steps}end\n"));
    assert_eq!(session.run("replay changes.txt").code, Some(0));
    session.end();
}

#[test]
fn wrong_scenarios_are_refused_with_the_line() {
    let mut session = Session::new("replay_errors");
    session.write("empty.txt", "");
    session.write("cut_short.txt", GOOD.replace("end\n", ""));
    session.write("other_version.txt", GOOD.replace("version=1", "version=6"));
    session.write("no_setting.txt", "scenario version=1\nelection_timeout n1\nend\n");
    session.write("eight.txt", GOOD.replace("servers=3", "servers=8"));
    session.write("unknown_word.txt", GOOD.replace("settle {n1,n2}", "explode n1"));
    session.write("no_such_server.txt", GOOD.replace("election_timeout n1", "election_timeout n4"));
    session.write("no_write.txt", GOOD.replace("settle {n1,n2}", "sync n2 1"));
    session.write("no_message.txt", GOOD.replace("settle {n1,n2}", "deliver n2>n1 Vote"));
    session.write("unmet.txt", GOOD.replace("expect n1 leader", "expect n2 leader"));
    session.write("after_the_end.txt", format!("{GOOD}election_timeout n1\n"));
    session.write("binary.txt", b"scenario version=1\n\xff\xfe\x00");
    session.run("replay missing.txt").must_fail(66);
    session.run("replay .").must_fail(66);
    for file in [
        "empty",
        "cut_short",
        "other_version",
        "no_setting",
        "eight",
        "unknown_word",
        "no_such_server",
        "no_write",
        "no_message",
        "unmet",
        "after_the_end",
        "binary",
    ] {
        let run = session.run(&format!("replay {file}.txt"));
        run.must_fail(65);
        assert!(run.stderr.starts_with(&format!("quorate: {file}.txt: ")), "{}", run.stderr);
        let says_where = run.stderr.contains(": line ") || run.stderr.contains(": byte ");
        assert!(says_where, "{}", run.stderr);
    }
    session.end();
}

#[test]
fn a_compaction_may_come_late_but_not_early() {
    let mut session = Session::new("replay_late_compaction");
    let installed = "scenario version=1\nsetting servers=3 network=faulty\nelect n1 {n2}\nsettle\n\
                     propose n1 r1\nsettle {n1,n2}\ncompact n1 2\ndrop all n1>n3\n\
                     heartbeat_timeout n1\nsettle";
    for (index, code) in [(1, 0), (2, 0), (3, 65)] {
        let text = format!("{installed}\ncompact n3 {index}\nexpect n3 log=2@1+[]\nend\n");
        session.write("late.txt", text);
        let run = session.run("replay late.txt");
        assert_eq!(run.code, Some(code), "{index}: {}{}", run.stdout, run.stderr);
    }
}
