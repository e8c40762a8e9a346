use crate::session::Session;
use serde_json::{Value, json};
use std::collections::BTreeSet;

/// Process 2 reads 1 after the write of 2 has completed. The comparison has an unknown outcome.
const STALE: &str = "\
0 invoke write 1
0 ok write 1
1 invoke cas [3,4]
0 invoke write 2
0 ok write 2
1 info cas nil
3 invoke write 1
3 fail write 1
2 invoke read nil
2 ok read 1
";

/// Writes each line `PROCESS TYPE F VALUE` in the form of a template.
fn written(history: &str, template: &str) -> String {
    let line = |line: &str| {
        let parts = ["PROCESS", "TYPE", "FUNCTION", "VALUE"].into_iter().zip(line.splitn(4, ' '));
        parts.fold(template.to_owned(), |text, (name, part)| text.replace(name, part)) + "\n"
    };
    history.lines().map(line).collect()
}

fn edn(history: &str) -> String {
    written(history, "{:process PROCESS, :type :TYPE, :f :FUNCTION, :value VALUE}")
}

fn json_lines(history: &str) -> String {
    let template = r#"{"process":PROCESS,"type":"TYPE","f":"FUNCTION","value":VALUE}"#;
    written(history, template).replace("nil", "null")
}

fn report(session: &mut Session, text: impl AsRef<[u8]>, options: &str) -> Value {
    session.write("history", text);
    let run = session.run(&format!("history history --format json {options}"));
    serde_json::from_str(&run.stdout).unwrap_or_else(|_| panic!("{}", run.stderr))
}

#[test]
fn verdicts_are_explained_with_lines() {
    let mut session = Session::new("history");
    session.write("stale.edn", edn(STALE));
    assert_eq!(session.run("history stale.edn").code, Some(1));
    assert_eq!(session.run("history stale.edn --budget 1").code, Some(1));
    session.write("fresh.edn", edn(&STALE.replace("read 1", "read 2")));
    assert_eq!(session.run("history fresh.edn").code, Some(0));
    assert_eq!(session.run("history fresh.edn --budget 2").code, Some(2));
    session.write("zero.edn", edn("0 invoke read nil\n0 ok read 0"));
    assert_eq!(session.run("history zero.edn").code, Some(1));
    assert_eq!(session.run("history zero.edn --initial 0").code, Some(0));
    session.write("down.edn", edn("0 invoke write 1\n0 info write 1"));
    assert_eq!(session.run("history down.edn").code, Some(1));

    let long = "x".repeat(70);
    let lost = format!(
        "0 invoke put \"{long}\"\n0 ok put nil\n0 invoke append \"a\"\n0 ok append nil\n\
         1 invoke append \"b\"\n1 ok append nil\n2 invoke get nil\n2 ok get \"{long}b\""
    );
    let template = "{:process PROCESS :type :TYPE :f :FUNCTION :key \"k\" :value VALUE}";
    session.write("lost.edn", written(&lost, template));
    assert_eq!(session.run("history lost.edn").code, Some(1));
    session.end();
}

#[test]
fn all_notations_give_the_same_report() {
    let mut session = Session::new("history_notations");
    let nemesis = "{:process :nemesis :type :info :f [:kill 1.5] :value #{\"n1\"}}";
    let noise = "INFO jepsen.core - 5 workers: :ok\nINFO jepsen.util - :nemesis\t:info\t:stop\tnil";
    let modern =
        "[12:00:01,5] INFO [jepsen worker 7] jepsen.util: PROCESS\t:TYPE\t:FUNCTION\tVALUE\twhy";
    let console =
        "INFO [12:00:01,5] jepsen worker 7 - jepsen.util PROCESS\t:TYPE\t:FUNCTION\tVALUE";
    let texts = [
        edn(STALE) + nemesis,
        format!("[{}] ; the end", edn(STALE)),
        written(
            STALE,
            "#jepsen.history.Op{:index 0 :value VALUE :f :FUNCTION :type :TYPE :process PROCESS}",
        ),
        written(STALE, "PROCESS\t:TYPE\t:FUNCTION\tVALUE"),
        written(STALE, "INFO  jepsen.util - PROCESS  :TYPE :FUNCTION  VALUE") + noise,
        written(STALE, modern),
        written(STALE, console) + "2 :invoke :write 1",
        format!("#_ #_ [1] 2 [{} #_ {{}}]", edn(STALE)),
        written(STALE, console),
        json_lines(STALE),
        format!("[{}]", json_lines(STALE).trim_end().replace('\n', ",\n")),
    ];
    let violation = json!({
        "why": "no order of the operations explains line 10",
        "key": "nil", "line": 9, "order": [1, 4], "open": [],
    });
    let on_windows = format!("\u{feff}{}", edn(STALE).replace('\n', " \r\n"));
    let on_windows = on_windows.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in texts.map(String::into_bytes).into_iter().chain([on_windows]) {
        let found = report(&mut session, &bytes, "");
        assert_eq!(found["violation"], violation, "{}", String::from_utf8_lossy(&bytes));
        assert_eq!([&found["ok"], &found["failed"], &found["unknown"]], [3, 1, 1]);
    }
    let decimal = json_lines(&STALE.replace("read 1", "read 2.0"));
    assert_eq!(report(&mut session, format!("```json\n{decimal}```"), "")["verdict"], "holds");
    let spread =
        report(&mut session, format!("; a title\n\n({})", edn(STALE).replace(", ", "\n")), "");
    assert_eq!(spread["violation"]["line"], 3 + 8 * 4);
}

#[test]
fn replacement_character_is_a_value_beside_an_undecodable_comment() {
    let mut session = Session::new("history_replacement");
    let history = edn("0 invoke put [\"\u{fffd}\"]\n1 invoke get nil\n1 ok get [\"\u{fffd}\"]");
    let bytes = [b"; caf\xe9\n", history.as_bytes()].concat();
    assert_eq!(report(&mut session, bytes, "")["verdict"], "holds");
}

#[test]
fn values_are_compared_exactly() {
    let mut session = Session::new("history_values");
    let mut check = |notation: fn(&str) -> String, one: &str, other: &str, verdict: &str| {
        let history = format!("0 invoke put [{one}]\n1 invoke get nil\n1 ok get [{other}]");
        assert_eq!(report(&mut session, notation(&history), "")["verdict"], verdict, "{history}");
    };
    for notation in [edn, json_lines] {
        for digits in ["9".repeat(20), "9".repeat(400), format!("-0.{}", "9".repeat(20))] {
            check(notation, &format!("{digits}1"), &format!("{digits}2"), "violated");
        }
        check(notation, r#""\u00e9\ud83e\udd80\b\f""#, r#""é🦀\u0008\u000c""#, "holds");
        check(notation, "0.1,-0.0,25e-3", "0.10000000000000001,0,0.0250", "holds");
        check(notation, "1e23,1e-45", "9.999999999999999e22,9.9999999999999998e-46", "holds");
        check(notation, "1e400", "2e400", "violated");
        check(notation, "1e-400", "0", "violated");
    }
    check(edn, r#""\ufffd""#, "\"\u{fffd}\"", "holds");
    check(json_lines, "1e20", "100000000000000000000", "holds");
    check(edn, "{1 2, 1.0 3, 1M 4} #{1.0 2}", "{1.0M 4, 1e0 3, 1 2} #{1 2}", "holds");
    check(edn, "{1 2, 1.0 3}", "{1 3, 1.0 2}", "violated");
    check(edn, "#{[1] [1.0]}", "#{[1]}", "violated");
    check(edn, "0x10N", "16", "holds");
    check(edn, r"+7N 0x10 2r11 1.50M \u0061\u0020", r"7 16 3 1.5M \a \space", "holds");
    check(edn, "(1 #_ 2) #{1 2} ^:m {:a 1 :b 2}", "[1] #{2 1} {:b 2, :a 1}", "holds");
    let printed = r##"##NaN ##-Inf 1/3 \] #"\d\"" #'a/b #:a{:b 1} #object[A 0x1f "a"] #<A b>"##;
    check(edn, printed, printed, "holds");
    for other in ["-1", "10", "0.1", "1/2", ":1", r"\1", "\"1\"", "#a 1"] {
        check(edn, "1", other, "violated");
    }
}

#[test]
fn other_lines_of_a_log_are_ignored() {
    let mut session = Session::new("history_log");
    let noise = b"{0 :ok\n 1 :ok\n 2 :down}\ndb - 0 :retries :put\ndb - 0 :info :up\n\xe9\0\xff\n";
    let lines = ["log - 0 :invoke :put 12\n", "log - 1 :invoke :get nil\n", "log - 1 :ok :get 12"];
    let log = lines.map(|line| [noise, line.as_bytes()].concat()).concat();
    assert_eq!(report(&mut session, log, "")["verdict"], "holds");
}

#[test]
fn lost_data_is_refuted_without_a_search() {
    let mut session = Session::new("history_loss");
    for (function, outcome, result) in [
        ("put", "ok", "nil"),
        ("put", "ok", "\"never\""),
        ("put", "info", "\"a\""),
        ("append", "ok", "\"a<7>\""),
        ("append", "ok", "\"ab<99>\""),
    ] {
        let unknown = (2..60).map(|client| format!("{client} invoke {function} \"<{client}>\"\n"));
        let history = unknown.collect::<String>()
            + &format!(
                "1 invoke put \"a\"\n1 {outcome} put nil\n0 invoke get nil\n0 ok get \"a\"\n\
             0 invoke {function} \"b\"\n0 ok {function} nil\n0 invoke get nil\n0 ok get {result}"
            );
        let found = report(&mut session, edn(&history), "--budget 1");
        assert_eq!(found["violation"]["line"], 65, "{function} {result}");
    }
}

#[test]
fn the_name_of_a_process_begins_no_line() {
    let mut session = Session::new("history_names");
    session.write("history", json_lines(STALE).replace(r#""process":2"#, r#""process":"a\nb""#));
    let run = session.run("history history");
    assert!(run.stdout.contains(r"process a\nb reads 1"), "{}", run.stdout);
}

#[test]
fn the_operations_show_the_object() {
    let mut session = Session::new("history_objects");
    let mut check = |history: &str, options: &str, expected: [&str; 2]| {
        let found = report(&mut session, edn(history), options);
        assert_eq!([&found["object"], &found["verdict"]], expected, "{history}");
    };
    let keyed = "0 invoke write [1 5]\n0 ok write [1 5]\n0 invoke cas [1 [5 6]]\n0 ok cas [1 [5 6]]\n\
                 0 invoke read [2 nil]\n0 ok read [2 nil]";
    check(keyed, "", ["kv", "holds"]);
    check(keyed, "--object register", ["register", "violated"]);
    check(&keyed.replace("[2 ", "[1 "), "", ["kv", "violated"]);
    check("0 invoke cas [nil 2]\n0 ok cas [nil 2]", "", ["register", "holds"]);
    // A write of unknown outcome may take effect long after its `info`.
    let late = "0 invoke write 1\n0 info write 1\n1 invoke read nil\n1 ok read nil\n\
                1 invoke read nil\n1 ok read 1";
    check(late, "", ["register", "holds"]);
    check(&late.replace("info", "fail"), "", ["register", "violated"]);
    check(&late.replace("read 1", "read \"1\""), "", ["register", "violated"]);
    // A key without a value reads as an empty string, unless the store also answers with nil.
    let empty = "0 invoke get [1 nil]\n0 ok get [1 \"\"]\n0 invoke delete [1 nil]\n0 ok delete nil\n\
                 0 invoke get [1 nil]\n0 ok get [1 \"\"]";
    check(empty, "", ["kv", "holds"]);
    let lost_delete = format!("0 invoke put [1 \"\"]\n0 ok put nil\n{empty}");
    check(&lost_delete, "--initial nil", ["kv", "violated"]);
    check(&empty.replacen("\"\"", "nil", 1), "", ["kv", "violated"]);
}

#[test]
fn a_hard_key_hides_no_easy_refutation() {
    let mut session = Session::new("history_rounds");
    let events = |phase| {
        (0..40).map(move |process| format!("{process} {phase} write [1 {}]\n", process / 2))
    };
    let hard = events("invoke").chain(events("ok")).collect::<String>()
        + "0 invoke read [1 nil]\n1 invoke read [1 nil]\n0 ok read [1 0]\n1 ok read [1 1]\n";
    assert_eq!(report(&mut session, edn(&hard), "--budget 1000")["undecided"], json!(["1"]));
    let both = hard + "0 invoke cas [2 [nil 1]]\n1 invoke cas [2 [nil 2]]\n0 ok cas 7\n1 ok cas 8";
    assert_eq!(report(&mut session, edn(&both), "--budget 1e15")["violation"]["key"], "2");
}

#[test]
fn wrong_histories_are_refused_with_the_line() {
    let mut session = Session::new("history_errors");
    let (stale, json) = (edn(STALE), json_lines(STALE));
    let files = [
        ("empty", String::new(), 1),
        ("cut_short", stale[..stale.len() - 3].to_owned(), 10),
        ("open_list", format!("[{stale}"), 10),
        ("bracket", stale.replace("[3,4]", "[3,4"), 3),
        ("json", json.replace("[3,4]", "[3 4]"), 3),
        ("log", "0 :invoke :read nil\n0 :ok :read".to_owned(), 2),
        ("type", "0 :invoke :read nil\n0 :done :read 1".to_owned(), 2),
        ("deep", stale.replace("[3,4]", &("[".repeat(50_000) + &"]".repeat(50_000))), 3),
        ("keys", stale.replace("[3,4]", &("{".repeat(200_000) + &" 1 1}".repeat(200_000))), 3),
        ("no_map", stale.clone() + "7", 11),
        ("no_field", stale.replacen(":process", ":proces", 1), 1),
        ("function", stale.replace(":cas", ":txn"), 3),
        ("no_pair", stale.replace("[3,4]", "3"), 3),
        ("twice", edn("0 invoke read nil\n0 invoke read nil"), 2),
        ("not_invoked", edn("0 ok read 1"), 1),
        ("other_function", edn("0 invoke read nil\n0 ok write 1"), 2),
        ("other_key", edn("0 invoke read [1 nil]\n0 ok read [2 1]"), 2),
        ("bank", edn("0 invoke read nil\n0 ok read {0 5, 1 5}"), 2),
        ("set", edn("1 invoke put 1\n0 invoke get nil\n0 ok get [1]"), 3),
        ("batch", edn("1 invoke put [[:w 1]]\n0 invoke get [[:r nil]]\n0 ok get [[:r 1]]"), 3),
        ("cut_value", "1 :invoke :put 12\n0 :invoke :get nil\n0 :ok :get 1".to_owned(), 3),
        ("cut_key", "0 :invoke :get [1 nil]\n0 :ok :get [1 nil]\n0 :invoke :get".to_owned(), 3),
        ("other_argument", edn("0 invoke write 2\n0 ok write 3"), 2),
        ("info_fills", edn(&sequential("write nil info 2; read nil ok 2")), 1),
        ("no_string", edn("0 invoke append \"a\"\n1 invoke write 1"), 2),
    ];
    for (name, text, line) in files {
        session.write(name, text);
        let run = session.run(&format!("history {name}"));
        run.must_fail(65);
        assert!(run.stderr.contains(&format!("{name}: line {line}: ")), "{}", run.stderr);
    }
    session.write("register", stale);
    session.run("history register --object kv").must_fail(65);
    session.write("latin", b"0 :invoke :write [\"\xe9\"]\n");
    session.run("history latin").must_fail(65);
    session.write("packed", b"\x1f\x8b\x08\0");
    session.run("history packed").must_fail(65);
    session.run("history -").must_fail(66);
    session.run("history missing").must_fail(66);
    session.must_refuse(&[
        "history a --object registr",
        "history a --initial [1",
        "history a --results --late-arguments",
    ]);
    session.end();
}

#[test]
fn arguments_may_stand_only_on_the_ok_line() {
    let mut session = Session::new("history_late_arguments");
    let mut random = fastrand::Rng::with_seed(1);
    let updates =
        [("put", r#""a""#), ("put", r#""ab""#), ("append", r#""b""#), ("cas", r#"["a" "ab"]"#)];
    let mut verdicts = BTreeSet::new();
    for fields in [":value VALUE", ":key 1 :value VALUE", ":value [1 VALUE]"].repeat(15) {
        let mut whole = String::new();
        let mut blanked = String::new();
        for _ in 0..random.usize(1..=2) {
            let (function, argument) = updates[random.usize(..updates.len())];
            let read = ["nil", r#""a""#, r#""ab""#][random.usize(..3)];
            let rest = format!("1 invoke get nil\n0 ok {function} {argument}\n1 ok get {read}\n");
            whole += &format!("0 invoke {function} {argument}\n{rest}");
            blanked += &format!("0 invoke {function} nil\n{rest}");
        }

        let template = format!("{{:process PROCESS :type :TYPE :f :FUNCTION {fields}}}");
        let expected = report(&mut session, written(&whole, &template), "");
        let found = report(&mut session, written(&blanked, &template), "--late-arguments");
        assert_eq!(found["verdict"], expected["verdict"], "{fields}\n{whole}");
        assert_eq!(session.run("history history").code, Some(65), "{fields}\n{blanked}");
        verdicts.insert(found["verdict"].to_string());
    }
    assert_eq!(verdicts.len(), 2, "{verdicts:?}");
}

/// The options that say what completions have, after none.
const READINGS: [&str; 3] = ["", "--late-arguments", "--results"];

/// Turns steps `F ARGUMENT TYPE VALUE; ...` into a history in which each has its own process.
fn sequential(steps: &str) -> String {
    let mut history = String::new();
    for (process, step) in steps.split("; ").enumerate() {
        let [function, argument, phase, value] = step.split(' ').collect::<Vec<_>>()[..] else {
            panic!("{step}")
        };
        history += &format!("{process} invoke {function} {argument}\n");
        history += &format!("{process} {phase} {function} {value}\n");
    }
    history
}

/// Asserts the exit code for each of the `READINGS`, with each place of the key.
fn assert_codes(session: &mut Session, steps: &str, expected: [i32; 3]) {
    for fields in [":value VALUE", ":key 1 :value VALUE", ":value [1 VALUE]"] {
        let template = format!("{{:process PROCESS :type :TYPE :f :FUNCTION {fields}}}");
        session.write("history", written(&sequential(steps), &template));
        let codes = READINGS.map(|option| session.run(&format!("history history {option}")).code);
        assert_eq!(codes, expected.map(Some), "{fields}: {steps}");
    }
}

#[test]
fn an_ok_line_that_disagrees_needs_an_option() {
    let mut session = Session::new("history_disagreements");
    // Each update, and what it leaves according to its invocation and to its `ok` line.
    for (update, invoked, completed) in [
        ("write 2 ok 3", "2", "3"),
        ("put \"b\" ok 17", "\"b\"", "17"),
        ("set nil ok 3", "nil", "3"),
        ("append \"b\" ok \"c\"", "\"ab\"", "\"ac\""),
        ("cas [\"a\",2] ok [\"a\",3]", "2", "3"),
        ("cas [\"a\",nil] ok [\"a\",\"a\"]", "nil", "\"a\""),
    ] {
        let steps = |read| format!("write \"a\" ok \"a\"; {update}; read nil ok {read}");
        assert_codes(&mut session, &steps(invoked), [65, 1, 0]);
        assert_codes(&mut session, &steps(completed), [65, 0, 1]);
    }
    // The `ok` line omits the key.
    for update in ["cas [1,[nil,2]] ok [nil,3]", "put [1,nil] ok 3"] {
        let history = edn(&sequential(&format!("{update}; get [1,nil] ok [1,3]")));
        assert_eq!(report(&mut session, history, "--late-arguments")["verdict"], "holds");
        session.run("history history").must_fail(65);
    }
    // A lock that is granted twice, or a swap.
    assert_codes(&mut session, "cas [nil,1] ok [nil,1]; cas [nil,2] ok [1,2]", [65, 0, 1]);
}

#[test]
fn nil_a_status_and_an_impossible_argument_do_not_disagree() {
    let mut session = Session::new("history_statuses");
    for steps in [
        "write 3 ok nil; read nil ok 3",
        "write 3 ok \"OK\"; read nil ok 3",
        "write 3 ok true; write nil ok :ok; read nil ok nil",
        "write 3 ok 3; write nil ok nil; read nil ok nil",
        "write 3 ok 3; delete nil ok 3; read nil ok nil",
        "cas [nil,1] ok 17; cas [1,nil] ok [1,:ok]; read nil ok nil",
        "append \"a\" ok 1; read nil ok \"a\"",
    ] {
        assert_codes(&mut session, steps, [0, 0, 0]);
    }

    let cut = "0 :invoke :put 12\n1 :invoke :get nil\n1 :ok :get 12\n0 :ok :put 1";
    assert_eq!(report(&mut session, cut, "")["verdict"], "holds");
}

#[test]
fn a_history_without_an_observation_is_vacuous() {
    let mut session = Session::new("history_vacuous");
    for (step, verdict) in [
        ("read nil fail nil", "vacuous"),
        ("read nil info nil", "vacuous"),
        ("cas [1,2] fail [1,2]", "vacuous"),
        ("cas [1,2] info [1,2]", "vacuous"),
        ("delete nil ok nil", "vacuous"),
        ("read nil ok 1", "holds"),
        ("cas [1,2] ok [1,2]", "holds"),
    ] {
        let history = edn(&sequential(&format!("write 1 ok 1; {step}")));
        assert_eq!(report(&mut session, history, "")["verdict"], verdict, "{step}");
    }
}

#[test]
fn times_on_invocations_alone_may_have_jitter() {
    let mut session = Session::new("history_jitter");
    let history = "{:process 0, :type :invoke, :f :write, :value 1, :time 101}
        {:process 1, :type :invoke, :f :read, :value nil, :time 100}
        {:process 0, :type :ok, :f :write, :value 1}
        {:process 1, :type :ok, :f :read, :value 1}";
    session.write("history", history);
    let run = session.run("history history");
    assert_eq!(run.code, Some(0), "{}", run.stderr);
}

#[test]
fn times_that_go_back_must_give_the_same_verdict() {
    let mut session = Session::new("history_times");
    let read_first = "read nil ok nil; write 1 ok 1";
    let write_first = "write 1 ok 1; read nil ok nil";
    let timestamps =
        |times: [&str; 4]| times.map(|time| format!("\"2024-01-01T{time}\"")).join(" ");
    let concatenated = timestamps(["00:00:03Z", "00:00:04Z", "00:00:01.5Z", "00:00:02Z"]);
    let in_two_zones = timestamps(["02:00:01+02:00", "02:00:02+02:00", "00:00:03Z", "00:00:04Z"]);
    for (steps, times, code) in [
        (read_first, concatenated.as_str(), 65),
        (read_first, in_two_zones.as_str(), 0),
        (read_first, "3 4 1 2", 65),
        (read_first, "0.3 0.4 0.15 2e-1", 65),
        (read_first, "\"30\" \"40\" \"8\" \"9\"", 65),
        (read_first, "3 nil 1 2", 65),
        (
            read_first,
            "1700000000000000003 1700000000000000004 1700000000000000001 1700000000000000002",
            65,
        ),
        (read_first, "2 1 3 4", 65),
        (read_first, "2 4 1 3", 0),
        (write_first, "3 4 1 2", 65),
        ("write 1 ok 1; read nil ok 2", "2 4 1 3", 1),
    ] {
        let history = edn(&sequential(steps));
        let timed = |(line, time): (&str, &str)| line.replace('}', &format!(" :time {time}}}\n"));
        session
            .write("history", history.lines().zip(times.split(' ')).map(timed).collect::<String>());
        let run = session.run("history history");
        assert_eq!(run.code, Some(code), "{steps} at {times}");
        assert_eq!(run.stderr.contains("the time goes back"), code == 65, "{}", run.stderr);
    }
}

#[test]
#[cfg(target_os = "linux")]
fn a_history_that_exceeds_the_memory_is_incomplete() {
    let session = Session::new("history_memory");
    let many_events = "0 :invoke :get\n0 :ok :get 1\n".repeat(400_000);
    let long_list = edn(&format!("0 invoke put [{}]", "a ".repeat(4_000_000)));
    let long_text = "x".repeat(50_000_000);
    for text in [many_events, long_list, long_text] {
        session.write("history", text);
        let run = session.run_under("-d 100000", "history history");
        run.must_fail(2);
        assert!(run.stderr.contains("exceeds the memory"), "{}", run.stderr);
    }
}

#[test]
fn a_late_argument_needs_its_own_key_and_a_whole_line() {
    let mut session = Session::new("history_late_errors");
    let cut = "0 :invoke :put nil\n1 :invoke :get nil\n1 :ok :get 12\n0 :ok :put 1".to_owned();
    let other_key = edn("0 invoke put [1 nil]\n0 ok put [2 3]");
    for (text, reason) in
        [(cut, "line 4: a value that may be cut"), (other_key, "line 2: the key 2")]
    {
        session.write("history", text);
        let run = session.run("history history --late-arguments");
        run.must_fail(65);
        assert!(run.stderr.contains(reason), "{}", run.stderr);
    }
}

#[test]
fn only_late_arguments_fill_a_nil_from_an_info_line() {
    let mut session = Session::new("history_late_info");
    for (update, read, expected) in [
        ("write nil info 2", "1", [0, 0, 0]),
        ("write nil info 2", "2", [65, 0, 1]),
        ("write nil info 2", "nil", [65, 1, 0]),
        ("cas [1,nil] info [1,2]", "2", [65, 0, 1]),
        ("write 3 info 2", "2", [1, 1, 1]),
        ("write nil info :timed-out", "nil", [0, 65, 0]),
        ("write nil info nil", "nil", [0, 65, 0]),
        ("write nil info nil", "2", [1, 65, 1]),
    ] {
        assert_codes(
            &mut session,
            &format!("write 1 ok 1; {update}; read nil ok {read}"),
            expected,
        );
    }
    // No later update explains an earlier read.
    assert_codes(&mut session, "write 1 ok 1; read nil ok 2; write nil info 2", [1, 1, 1]);
}

/// Returns a random history, and the same one from clients that log their arguments late.
fn whole_and_late_history(random: &mut fastrand::Rng) -> (String, String) {
    let mut whole = "0 invoke put \"a\"\n0 ok put \"a\"\n".to_owned();
    let mut late = "0 invoke put nil\n0 ok put \"a\"\n".to_owned();

    let values = [r#""a""#, r#""b""#, r#""ab""#];
    for process in 1..=random.usize(1..=3) {
        let old = values[random.usize(..3)];
        let new = values[random.usize(..3)];
        let pair = format!("[{old} {new}]");
        let (function, argument, blank) = match random.usize(..5) {
            0 | 1 => ("put", new, "nil".to_owned()),
            2 => ("append", new, "nil".to_owned()),
            3 => ("cas", &*pair, format!("[{old} nil]")),
            _ => ("cas", &*pair, "[nil nil]".to_owned()),
        };
        let completion = match random.usize(..6) {
            0 => format!("{process} ok {function} {argument}\n"),
            1 => format!("{process} fail {function} {blank}\n"),
            2 => format!("{process} info {function} {argument}\n"),
            3 => format!("{process} info {function} {blank}\n"),
            4 => format!("{process} info {function} :timed-out\n"),
            _ => String::new(),
        };
        let read = ["nil", values[0], values[0], new][random.usize(..4)];
        let rest = format!("{completion}0 invoke get nil\n0 ok get {read}\n");

        whole += &format!("{process} invoke {function} {argument}\n{rest}");
        late += &format!("{process} invoke {function} {blank}\n{rest}");
    }
    (whole, late)
}

#[test]
fn late_arguments_keep_a_verdict_or_get_a_refusal() {
    let mut session = Session::new("history_late_outcomes");
    let mut random = fastrand::Rng::with_seed(1);
    let mut seen = BTreeSet::new();
    for fields in [":value VALUE", ":key 1 :value VALUE", ":value [1 VALUE]"].repeat(60) {
        let (whole, late) = whole_and_late_history(&mut random);
        let template = format!("{{:process PROCESS :type :TYPE :f :FUNCTION {fields}}}");
        let [expected, found] = [&whole, &late].map(|history| {
            session.write("history", written(history, &template));
            session.run("history history --late-arguments").code.expect("an exit code")
        });
        assert!(found == expected || found == 65, "{found}, not {expected}: {fields}\n{late}");
        seen.insert((expected, found));
    }
    assert_eq!(Vec::from_iter(seen), [(0, 0), (0, 65), (1, 1), (1, 65)]);
}

#[test]
fn an_ok_line_must_not_name_another_key() {
    let mut session = Session::new("history_other_key");
    let mut run = |history: String| {
        session.write("history", history);
        session.run("history history")
    };
    let in_field = |function: &str, keys: [&str; 2]| {
        let line =
            |phase, key| format!("{{:process 0 :type :{phase} :f :{function} {key} :value 1}}\n");
        line("invoke", keys[0]) + &line("ok", keys[1])
    };

    for history in [
        in_field("put", [":key 1", ":key 2"]),
        in_field("delete", [":key 1", ":key 2"]),
        edn("0 invoke put [1 5]\n0 ok put [2 5]"),
        edn("0 invoke cas [1 [nil 5]]\n0 ok cas [2 [nil 5]]"),
        edn("0 invoke put [1 5]\n0 ok put [2 6]\n0 invoke put [1 7]\n0 ok put [1 7]"),
    ] {
        let refused = run(history);
        refused.must_fail(65);
        let expected = "line 2: the key 2; expected 1, as on line 1";
        assert!(refused.stderr.contains(expected), "{}", refused.stderr);
    }

    // These lines have no key.
    for history in [
        in_field("put", [":key 1", ""]),
        in_field("put", [":key \"a\"", ":key \"\""]),
        edn("0 invoke put [\"a\" 5]\n0 ok put [17 5]"),
        edn("0 invoke delete [\"a\" nil]\n0 ok delete [1 nil]"),
        edn("0 invoke put [1 5]\n0 ok put [:ok 5]"),
        edn("0 invoke put [1 5]\n0 ok put [17 nil]"),
        edn("0 invoke cas [1 [nil 5]]\n0 ok cas [nil 5]\n0 invoke cas [1 [5 6]]\n0 ok cas [5 6]"),
    ] {
        let accepted = run(history.clone());
        assert!(accepted.stdout.contains(" ok, 0 failed"), "{history}{}", accepted.stderr);
    }
}

#[test]
fn a_cas_that_answers_false_is_no_success() {
    let mut session = Session::new("history_refused_cas");
    let history = |answer: &str| {
        format!(
            "0 invoke write false\n0 ok write false\n0 invoke cas [false 3]\n0 ok cas {answer}\n\
             0 invoke read nil\n0 ok read 3"
        )
    };
    let map = |fields: &str| format!("{{:process PROCESS :type :TYPE :f :FUNCTION {fields}}}");
    let templates = [
        map(":value VALUE"),
        map(":key 1 :value VALUE"),
        map(":value [1 VALUE]"),
        "PROCESS\t:TYPE\t:FUNCTION\tVALUE".to_owned(),
    ];
    let mut assert_code = |text: String, options: &str, expected: i32| {
        session.write("history", &text);
        let run = session.run(&format!("history history {options}"));
        assert_eq!(run.code, Some(expected), "{options}\n{text}{}", run.stderr);
        let names_the_cause = run.stderr.contains("line 4: a cas with the type ok");
        assert_eq!(names_the_cause, expected == 65, "{options}\n{text}{}", run.stderr);
    };

    for options in READINGS {
        for template in &templates {
            let nested = "{:status :ok :body {:swapped false}}";
            for answer in ["false", r#""False""#, nested, "[false 3 false]", "#{false}"] {
                assert_code(written(&history(answer), template), options, 65);
            }
            for answer in ["[false 3]", "true", "17", "{:swapped true :revision 7}"] {
                assert_code(written(&history(answer), template), options, 0);
            }
        }
        assert_code(json_lines(&history("false").replace("false 3", "false,3")), options, 65);
        let without_key = written(&history("false"), &templates[2]);
        assert_code(without_key.replace(":cas :value [1 false]", ":cas :value false"), options, 65);
    }
    for options in READINGS {
        assert_code(edn(&history("[5 false]")), options, 65);
        assert_code(edn(&history("[false 3 true]").replace("false", "1")), options, 0);

        // Only as a result is such a value no refusal: it may be the previous value.
        let code = if options == "--results" { 0 } else { 65 };
        for answer in [":fail", r#""mismatch""#, "0", "-1", "{:error :conflict}", "{:revision 7}"] {
            assert_code(edn(&history(answer)), options, code);
        }
    }
    assert_code(
        edn(&history("[false 3]").replace("invoke cas [false", "invoke cas [nil")),
        "--late-arguments",
        0,
    );

    let lock = history("[false nil]").replace("invoke cas [false", "invoke cas [nil");
    assert_code(edn(&lock), "--results", 65);

    // The remedy of the message.
    let refused = history("false").replace("ok cas", "fail cas").replace("read 3", "read false");
    assert_code(edn(&refused), "", 0);
}
