//! `show --from` keeps the faults of its scenario, and can rule a situation out.

use crate::session::{Run, Session};
use crate::show::must_end_with;

/// n1 leads term 1, and all servers have its no-op.
const SETTLED: &str =
    "scenario version=3\nsetting servers=3 network=faulty\nelect n1 {n2}\nsettle\n";

const ISOLATE_N1: &str = "cut n1>n2\ncut n2>n1\ncut n1>n3\ncut n3>n1\n";

/// The leader of term 1 has committed a command.
const COMMITS: &str =
    r"\E i \in Server : state[i] = Leader /\ currentTerm[i] = 1 /\ commitIndex[i] = 2";

const ONE_COMMAND: &str = "--elections 0 --crashes 0 --commands 1";

/// Asks a question after some more lines of [`SETTLED`].
fn ask(session: &mut Session, lines: &str, options: &str, expression: &str) -> Run {
    session.write("start.txt", format!("{SETTLED}{lines}end\n"));
    let mut words = vec!["show", "--from", "start.txt", "--until", expression];
    words.extend(options.split_whitespace());
    session.run_with(&words)
}

#[track_caller]
fn must_exit(run: &Run, code: i32, part: &str) {
    assert_eq!(run.code, Some(code), "{}{}", run.stdout, run.stderr);
    assert!(run.stdout.contains(part) || run.stderr.contains(part), "{}{}", run.stdout, run.stderr);
}

#[test]
fn no_search_heals_a_cut() {
    let session = &mut Session::new("show_cuts");
    let calm = format!("{ISOLATE_N1}calm\n");
    for (lines, options, code) in
        [(ISOLATE_N1, "--time-limit 1s", 2), (ISOLATE_N1, ONE_COMMAND, 1), (&calm, "", 1)]
    {
        must_exit(&ask(session, lines, options, COMMITS), code, "n1 stays cut off");
    }

    for (last, options) in [("", ""), ("", ONE_COMMAND), ("calm\n", "")] {
        let healed = format!("{ISOLATE_N1}heal\n{last}");
        must_exit(&ask(session, &healed, options, COMMITS), 0, "REACHED");
        must_end_with(&session.read("until.txt"), COMMITS);
    }
}

#[test]
fn a_server_that_is_down_takes_no_step() {
    let session = &mut Session::new("show_down");
    let all_advance = r"\A i \in Server : currentTerm[i] = 2";
    let one_lags = r"\E i, j \in Server : state[i] = Leader /\ currentTerm[j] < currentTerm[i]";
    let three_ask = r"\A i \in Server : leader[i] = Nil /\ currentTerm[i] = 2";

    for options in ["", "--crashes 0 --commands 0 --sync at-once"] {
        must_exit(&ask(session, "calm\n", options, all_advance), 0, "REACHED");
        for expression in [all_advance, three_ask] {
            must_exit(&ask(session, "calm down={n1}\n", options, expression), 1, "n1 stays down");
        }
        must_exit(&ask(session, "calm down={n1}\n", options, one_lags), 0, "n1 stays down");
        must_end_with(&session.read("until.txt"), one_lags);
    }
}

#[test]
fn the_scenario_itself_must_keep_its_faults() {
    let session = &mut Session::new("show_kept");
    let cases = [
        ("calm down={n1}\npropose n1 r1\nsettle\n", "line 6: propose n1 r1: n1 is down"),
        ("propose n1 r1\ncalm down={n1}\nsettle\n", "line 7: sync n1 1: n1 is down"),
        ("propose n1 r1\ncalm hung={n1}\nsettle\n", "line 7: sync n1 1: the disk of n1 hangs"),
        ("propose n1 r1\ncalm down={n1}\ncrash n1 keep=1\n", "keep=1: n1 is down"),
        ("propose n1 r1\ncalm hung={n1}\ncrash n1 keep=1\n", "keep=1: the disk of n1 hangs"),
    ];
    for (lines, reason) in cases {
        let run = ask(session, lines, "", COMMITS);
        must_exit(&run, 65, reason);
        must_exit(&run, 65, "`settle {n2,n3}`");
        must_exit(&session.run_with(&["replay", "start.txt"]), 0, "HOLDS");
    }

    // Both remedies work.
    must_exit(&ask(session, "propose n1 r1\nsettle\ncalm down={n3}\n", "", COMMITS), 0, "REACHED");
    let moved_up = "propose n1 r1\nsettle\ncalm down={n1}\n";
    must_exit(&ask(session, moved_up, "", "Len(committed) = 2"), 0, "at the end of start.txt");
    let without_n1 =
        "propose n1 r1\ncalm down={n1}\ndeliver all n1>n2\ndrop all n1>n3\nsettle {n2,n3}\n";
    must_exit(&ask(session, without_n1, "", COMMITS), 1, "UNREACHABLE");

    // A server with a hung disk still acts, and a saved run can be continued.
    let hung = "calm hung={n3}\npropose n1 r1\ndeliver all n1>n3\nsettle {n1,n2}\n";
    let commits_more = r"\E i \in Server : commitIndex[i] = 3";
    must_exit(&ask(session, hung, "--save first.txt", commits_more), 0, "REACHED");
    let again = session.run_with(&["show", "--from", "first.txt", "--until", commits_more]);
    must_exit(&again, 0, "at the end of first.txt");
}

#[test]
fn the_outstanding_messages_of_a_calm_scenario_may_arrive_or_be_lost() {
    let session = &mut Session::new("show_outstanding");
    let in_flight = "propose n1 r1\nsync n1 1\n";
    let unsynced = "propose n1 r1\ndeliver all n1>n2\ndeliver all n1>n3\n";
    for lines in [in_flight, unsynced] {
        for calm in ["calm\n", "calm down={n3}\n", "calm hung={n3}\n"] {
            must_exit(&ask(session, &format!("{lines}{calm}"), "", COMMITS), 0, "REACHED");
            must_end_with(&session.read("until.txt"), COMMITS);
        }
    }
    must_exit(&ask(session, &format!("{unsynced}calm\n"), ONE_COMMAND, COMMITS), 0, "REACHED");

    // A successor has the command of n1 only if its last messages arrive.
    let down = format!("{in_flight}calm down={{n1}}\n");
    for index in [2, 3] {
        let no_op = format!(
            r"\E i \in Server : /\ Len(log[i]) = {index} /\ Last(log[i]).term = 2
                               /\ Last(log[i]).value = NoOp"
        );
        must_exit(&ask(session, &down, "", &no_op), 0, "REACHED");
        must_end_with(&session.read("until.txt"), &no_op);
    }
    must_exit(&ask(session, &down, "", COMMITS), 2, "INCOMPLETE");

    // Their delivery keeps the faults.
    let all_store = r"\A i \in Server : Len(durableLog[i]) >= 2";
    for calm in ["calm down={n3}\n", "calm hung={n3}\n", "cut n1>n3\ncut n2>n3\ncalm\n"] {
        must_exit(
            &ask(session, &format!("{in_flight}{calm}"), "", all_store),
            2,
            "are outstanding",
        );
    }
}

#[test]
fn the_outstanding_messages_arrive_in_every_kind_of_network() {
    let session = &mut Session::new("show_outstanding_kinds");
    // If they are lost, the leader appends a command before it commits its no-op.
    let commits = r"\E i \in Server : currentTerm[i] = 1 /\ commitIndex[i] = 1 /\ Len(log[i]) = 1";
    for network in ["faulty", "in-flight", "facts"] {
        let setting = format!("setting servers=3 network={network}");
        session.write(
            "start.txt",
            format!("scenario version=3\n{setting}\nelect n1 {{n2}}\ncalm\nend\n"),
        );
        let words = ["show", "--from", "start.txt", "--until"];
        must_exit(&session.run_with(&[&words[..], &[commits]].concat()), 0, "REACHED");
        must_end_with(&session.read("until.txt"), commits);
        must_exit(&session.run_with(&[&words[..], &["FALSE"]].concat()), 2, "INCOMPLETE");
    }
}

#[test]
fn the_report_says_where_the_scenario_and_the_model_disagree() {
    let session = &mut Session::new("show_disagreeing");
    let unsent = "propose n1 r1\ndrop all n1>n2\ndrop all n1>n3\n";
    let is_lost = r"\A i \in Server : Len(log[i]) = 1";
    let options = "--model five --elections 0 --crashes 1";
    must_exit(&ask(session, unsent, options, is_lost), 1, "pending writes finish first");
    let remedy = format!("{options} --sync whole-queue");
    must_exit(&ask(session, unsent, &remedy, is_lost), 0, "REACHED");

    let asks = r"\E m \in sent : m.mtype = PreVoteRequest";
    let words = ["show", "--from", "start.txt", "--model", "pre-vote", "--until", asks];
    must_exit(&ask(session, "", "--model pre-vote --elections 1", asks), 1, "use no Pre-Vote");
    let with_pre_vote = SETTLED.replace("faulty", "faulty pre_vote=yes");
    session.write("start.txt", format!("{with_pre_vote}end\n"));
    must_exit(&session.run_with(&words), 0, "REACHED");
}

#[test]
fn a_majority_that_is_down_is_asked_about_with_cuts() {
    let session = &mut Session::new("show_majority");
    must_exit(&ask(session, "calm down={n2,n3}\n", ONE_COMMAND, COMMITS), 65, "delete `calm`");
    must_exit(&ask(session, ISOLATE_N1, ONE_COMMAND, COMMITS), 1, "UNREACHABLE");
}

#[test]
fn bounds_count_from_the_end_of_the_scenario() {
    let session = &mut Session::new("show_counts");
    let lines = "propose n1 r1\nsettle\nelect n2 {n3}\nsettle\ncut n3>n1\ncut n3>n2\n";
    let terms = "--max-term 1 --elections 2 --crashes 0 --commands 0 --sync at-once";
    let logs = "--max-log 1 --elections 0 --crashes 0 --commands 2";

    for (options, measure, greatest) in [(terms, "currentTerm[i]", 3), (logs, "Len(log[i])", 4)] {
        let reaches = |value| format!(r"\E i \in Server : {measure} = {value}");
        must_exit(&ask(session, lines, options, &reaches(greatest)), 0, "REACHED");
        must_end_with(&session.read("until.txt"), &reaches(greatest));
        must_exit(&ask(session, lines, options, &reaches(greatest + 1)), 1, "count from there");
    }
}

#[test]
fn a_server_that_is_down_has_lost_its_memory() {
    let session = &mut Session::new("show_crashed");
    let lines = "propose n1 r1\ndrop all n1>n2\ndrop all n1>n3\ncalm down={n1}\n";
    let leads = r"\E i \in Server : state[i] = Leader /\ currentTerm[i] = 1";
    for (options, expression) in [("", leads), (ONE_COMMAND, leads), (ONE_COMMAND, "restarted")] {
        must_exit(&ask(session, lines, options, expression), 1, "UNREACHABLE");
    }
}

#[test]
fn a_saved_run_is_continued_with_its_faults() {
    let session = &mut Session::new("show_twice");
    let second = r"\E i \in Server : state[i] = Leader /\ currentTerm[i] = 2";
    must_exit(&ask(session, "calm down={n1}\n", "--save first.txt", second), 0, "REACHED");

    let committed = r"Cardinality({i \in Server : commitIndex[i] = 2})";
    for (count, code) in [(2, 0), (3, 1)] {
        let expression = format!("{committed} = {count}");
        let words = ["show", "--from", "first.txt", "--elections", "0", "--commands", "0"];
        let run = session.run_with(&[&words[..], &["--until", &expression]].concat());
        must_exit(&run, code, "n1 stays down");
    }
    assert_eq!(session.read("until.txt").matches("crash n1").count(), 1);
}

#[test]
fn only_the_user_can_force_a_snapshot_at_the_start() {
    let session = &mut Session::new("show_opening");
    let lagging = "propose n1 r1\npropose n1 r2\nsettle {n1,n2}\ndrop all n1>n3\n";
    let options = "--elections 0 --crashes 0 --commands 0 --heartbeats 1";
    let appends = r"\E m \in received : /\ m.mtype = AppendEntriesRequest
                                       /\ Len(log'[actor]) > Len(log[actor])";
    must_exit(&ask(session, lagging, options, appends), 0, "REACHED");
    let forced = format!("{options} --snapshots at-once");
    must_exit(&ask(session, lagging, &forced, appends), 1, "UNREACHABLE");

    // The steps that the bounds demand can answer a question themselves.
    let syncs = "Len(durableLog'[actor]) = 2";
    let run = ask(session, "propose n1 r1\n", &format!("{options} --sync at-once"), syncs);
    must_exit(&run, 0, "1 step after start.txt");
}

#[test]
fn a_scenario_with_many_pending_writes_is_searched() {
    let session = &mut Session::new("show_pending");
    let writes: String = (1..=20).map(|request| format!("propose n1 r{request}\n")).collect();
    let options = "--elections 0 --crashes 1 --commands 0";
    let lost_some = r"\E i \in Server : Len(log[i]) = 18";
    must_exit(&ask(session, &format!("{ISOLATE_N1}{writes}"), options, lost_some), 0, "REACHED");
}

#[test]
fn reports_say_where_the_search_began_and_what_it_left_out() {
    let mut session = Session::new("show_faults");
    ask(&mut session, &format!("{ISOLATE_N1}cut n2>n3\n"), ONE_COMMAND, COMMITS);
    ask(&mut session, "calm down={n1}\n", "", COMMITS);
    ask(&mut session, "propose n1 r1\ndrop all n1>n3\ncalm down={n1}\n", "", COMMITS);
    // A calm schedule has no history.
    ask(&mut session, "calm down={n3}\n", "", "Len(committed) = 2");

    for options in ["--servers 5", "--voters 2", "--batch 2", "--pre-vote yes"] {
        ask(&mut session, "", options, COMMITS).must_fail(64);
    }
    ask(&mut session, "calm hung={n3}\n", ONE_COMMAND, COMMITS).must_fail(65);
    session.end();
}

#[test]
fn options_that_agree_with_the_scenario_are_accepted() {
    let session = &mut Session::new("show_agreeing");
    for options in ["--servers 3 --voters 3 --pre-vote no", "--voters 0", "--network in-flight"] {
        must_exit(&ask(session, "", &format!("{ONE_COMMAND} {options}"), COMMITS), 0, "REACHED");
        must_end_with(&session.read("until.txt"), COMMITS);
    }
}
