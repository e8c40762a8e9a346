use super::compile::{RECIPE, find_broken};
use super::matrix::{CheckResult, MutationResult, agrees, page, printed};
use super::patch::{EndToEnd, EndToEndExpected, Expected};
use super::patch::{parse, read_all};
use super::tree::Tree;
use super::verdict::{Kill, Pass, Verdict};
use super::{FOLDER, PAGE, SAMPLE};
use crate::workspace_root;
use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;

const GOOD: &str = "\
# name: example
# breaks: a rule of some length that needs
#   a second line [Ongaro14 §3.4]
# seen in: nowhere
# check: check elections --crashes 0
# killed by: Vote Once, Election Safety
# end to end check: check standard
# end to end: Election Safety
--- a/file
+++ b/file
@@ -1 +1 @@
-old
+new
";

/// The step `patches` requires that they apply.
#[test]
fn all_patches_have_a_valid_header() {
    assert!(super::read_with_variants().unwrap().len() > 100);
}

#[test]
fn a_new_message_needs_only_the_four_files_of_the_recipe() {
    let read = |file: &str| fs::read_to_string(workspace_root().join(file)).unwrap();
    let patch = read(&format!("models/variants/{RECIPE}.patch"));
    let files = patch.lines().filter_map(|line| line.strip_prefix("+++ b/"));
    let outside = Vec::from_iter(files.filter(|file| !file.starts_with("src/core/")));
    assert_eq!(outside.len(), 4, "use `..` or models/cluster/fields.rs instead: {outside:?}");

    let recipe = read("src/guide/change_the_code.md");
    for file in outside {
        assert!(recipe.contains(&format!("| `{file}` |")), "the recipe lacks {file}");
    }
}

#[test]
fn correct_variant_must_reach_its_goals() {
    let (start, end) = (GOOD.find("# check").unwrap(), GOOD.find("--- ").unwrap());
    let lines = "# applies to: base\n# check: check a; check b\n# holds, and reaches: one, two\n";
    let text = [&GOOD[..start], lines, &GOOD[end..]].concat();
    let patch = parse(Path::new("variants/example.patch"), &text).unwrap();
    assert_eq!(patch.files(), ["variants/base.patch", "variants/example.patch"].map(Path::new));
    assert_eq!(patch.check, ["check", "a", ";", "check", "b"]);
    let Expected::Holds(goals) = &patch.expected else { panic!("{patch:?}") };
    let verdict = |reached| Verdict::new(Some(0), &format!(r#"{{"reached": {reached}}}"#), "");
    assert_eq!(verdict(r#"["two", "one"]"#).reaches(goals), Ok(()));
    assert_eq!(verdict(r#"["one"]"#).reaches(goals), Err("the search never reached two".into()));
    assert!(parse(&patch.path, &format!("# killed by: VoteOnce\n{text}")).is_err());
}

#[test]
fn headers_are_parsed() {
    let patch = parse(Path::new("example.patch"), GOOD).unwrap();
    assert_eq!(patch.name, "example");
    assert_eq!(patch.check, ["check", "elections", "--crashes", "0"]);
    let by = |names: &[&str]| names.iter().map(|name| name.to_string()).collect::<Vec<_>>();
    assert_eq!(patch.expected, Expected::Killed(by(&["Vote Once", "Election Safety"])));
    let expected = EndToEndExpected::Killed(by(&["Election Safety"]));
    let check = by(&["check", "standard"]);
    assert_eq!(patch.end_to_end, Some(EndToEnd { check, expected }));
    assert_eq!(patch.why_not_killed(), None);
    assert_eq!(patch.checks().count(), 2);

    let harmless =
        GOOD.replace("end to end: Election Safety", "end to end: none: no client sees it");
    let patch = parse(Path::new("example.patch"), &harmless).unwrap();
    assert_eq!(patch.why_not_killed(), Some("no client sees it"));

    let lines = "# killed by: Vote Once, Election Safety\n# end to end check: check standard\n# end to end: Election Safety\n";
    let equal = GOOD.replace(lines, "# equivalent: the rule follows from another\n");
    let patch = parse(Path::new("example.patch"), &equal).unwrap();
    assert_eq!(patch.expected, Expected::Equivalent("the rule follows from another".into()));
    assert_eq!((patch.end_to_end, patch.check.len()), (None, 4));
}

#[test]
fn invalid_headers_are_errors() {
    let cases = [
        ("# seen in: nowhere\n", "", "seen in: missing"),
        ("# killed by: Vote Once, Election Safety", "# killed by:", "killed by: empty"),
        ("# killed by: Vote Once, Election Safety\n", "", "killed by: missing"),
        ("# end to end: Election Safety\n", "", "end to end: missing"),
        ("# end to end: Election Safety", "# end to end: none:", "expected a reason"),
        ("check standard", "check standard --convergence", "and --convergence"),
        ("check: check standard", "check: standard", "the arguments of a check"),
        ("# name: example\n", "# name: example\n# equivalent: yes\n", "expected one of the two"),
        ("check elections --crashes 0", "loom servers::a", "found by tests"),
        ("# name: example", "# name: other", "expected the name of the file"),
        (" [Ongaro14 §3.4]", "", "its source in brackets"),
        ("check elections --crashes 0", "elections", "arguments of a check command"),
        ("check elections --crashes 0", "loom", "loom and its tests"),
        ("# seen in", "# sen in", "unknown key"),
        ("# seen in: nowhere", "# name: example", "appears twice"),
        ("# name: example\n", "#   more\n", "continues no line"),
        ("--- a/file\n", "", "no patch after the header"),
    ];
    for (old, new, expected) in cases {
        assert!(GOOD.contains(old), "{old:?} is not in the sample");
        let problem = parse(Path::new("example.patch"), &GOOD.replacen(old, new, 1)).unwrap_err();
        assert!(problem.contains(expected), "{problem:?} does not say {expected:?}");
    }
}

fn verdict(code: i32, report: &str) -> Result<Kill, String> {
    let killed_by = ["Vote Once".to_string(), "Election Safety".to_string()];
    Verdict::new(Some(code), report, "").kill(&killed_by)
}

#[test]
fn violations_of_named_properties_are_kills() {
    let report = r#"{"verdict": "VIOLATED", "distinct": 812,
        "violation": {"property": "vote_once", "length": 6}}"#;
    let kill = Kill { property: "vote_once".into(), size: [Some(812), Some(6)] };
    assert_eq!(verdict(1, report), Ok(kill.clone()));
    // Other lines may precede the report.
    let line = report.replace('\n', " ");
    assert_eq!(verdict(1, &format!("exploring\n{line}\n")), Ok(kill));
    let simulated = r#"{"verdict": "violated", "seconds": 4.2,
        "violation": {"property": "VoteOnce", "seed": 17}}"#;
    let kill = Kill { property: "VoteOnce".into(), size: [Some(17), Some(5)] };
    assert_eq!(verdict(1, simulated), Ok(kill));
}

#[test]
fn other_results_are_no_kills() {
    let other = r#"{"verdict": "VIOLATED", "violation": {"property": "Log Matching"}}"#;
    let vacuous = r#"{"verdict": "VACUOUS"}"#;
    let cases = [
        (0, r#"{"verdict": "EXHAUSTED"}"#, "SURVIVED"),
        (1, other, "Log Matching"),
        (1, vacuous, "VACUOUS"),
        (1, "VIOLATED: Vote Once", "no JSON report"),
        (2, r#"{"verdict": "INCOMPLETE"}"#, "exit code 2"),
        (101, "", "exit code 101"),
    ];
    for (code, report, expected) in cases {
        let problem = verdict(code, report).unwrap_err();
        assert!(problem.contains(expected), "{problem:?} does not say {expected:?}");
    }
    let killed = Verdict::new(None, "", "killed").kill(&[]).unwrap_err();
    assert!(killed.contains("a signal"), "{killed}");
}

#[test]
fn baselines_need_a_successful_report() {
    let pass = |code, report| Verdict::new(code, report, "").pass();
    let exhausted = Pass { states: Some(812) };
    assert_eq!(pass(Some(0), r#"{"verdict": "EXHAUSTED", "distinct": 812}"#), Ok(exhausted));
    assert!(pass(Some(0), "hello").unwrap_err().contains("no JSON report"));
    assert!(pass(Some(1), r#"{"verdict": "VIOLATED"}"#).unwrap_err().contains("exit code 1"));
}

#[test]
fn missed_goals_are_kills() {
    let vacuous = r#"{"verdict": "vacuous", "distinct": 7, "missing": ["a", "noop_committed"]}"#;
    let verdict = Verdict::new(Some(1), vacuous, "");
    let property = "noop_committed missing".to_string();
    let kill = Kill { property, size: [Some(7), None] };
    assert_eq!(verdict.kill(&["noop_committed".into()]), Ok(kill));
    assert!(verdict.kill(&["write_done".into()]).unwrap_err().contains("vacuous"));
}

#[test]
fn changed_counts_and_missed_goals_are_no_violations() {
    let no_violation = |code, report| Verdict::new(Some(code), report, "").no_violation();
    let pass = Ok(Pass { states: Some(7) });
    assert_eq!(no_violation(0, r#"{"verdict": "exhausted", "distinct": 7}"#), pass);
    assert_eq!(no_violation(1, r#"{"verdict": "count changed", "distinct": 7}"#), pass);
    assert_eq!(no_violation(1, r#"{"verdict": "vacuous", "distinct": 7}"#), pass);
    let violated = r#"{"verdict": "violated", "violation": {"property": "ElectionSafety"}}"#;
    assert!(no_violation(1, violated).unwrap_err().contains("ElectionSafety"));
    // An incomplete search proves nothing.
    assert!(no_violation(2, r#"{"verdict": "incomplete", "distinct": 7}"#).is_err());
    assert!(no_violation(0, "hello").is_err());
}

/// Returns a mutation that a simulation finds.
fn simulated() -> super::patch::Patch {
    let lines = "# end to end check: check standard\n# end to end: Election Safety\n";
    let text = GOOD.replace("check elections --crashes 0", "simulate-servers --servers 5");
    parse(Path::new("example.patch"), &text.replace(lines, "")).unwrap()
}

/// Returns a mutation with this name, and a result for each kind of check.
fn example(name: &str) -> (super::patch::Patch, MutationResult) {
    let text = GOOD.replace("name: example", &format!("name: {name}"));
    let patch = parse(Path::new(&format!("{name}.patch")), &text).unwrap();
    let kill = Kill { property: "Vote Once".into(), size: [Some(812), None] };
    let end_to_end = Some(CheckResult::NotKilled(Some(7)));
    (patch, MutationResult { all: CheckResult::Killed(kill), end_to_end })
}

#[test]
fn the_matrix_contains_survivors() {
    let ((found, result), (unseen, _)) = (example("found"), example("unseen"));
    let rows = [(&found, Some(result)), (&unseen, None)];
    let expected = "\
mutation  check                  property    states  length  end to end  states  length
found     elections --crashes 0  Vote Once   812     -       none        7       -
unseen    elections --crashes 0  NOT KILLED  -       -       -           -       -";
    assert_eq!(printed(&rows), expected);
}

#[test]
fn simulations_have_a_table_of_their_own() {
    let patches = [example("found").0, simulated()];
    let kill = Kill { property: "VoteOnce".into(), size: [Some(17), Some(5)] };
    let result = MutationResult { all: CheckResult::Killed(kill), end_to_end: None };
    let rows = [(&patches[1], Some(result))];
    let expected = "\
mutation  check                         property  seed  seconds
example   simulate-servers --servers 5  VoteOnce  17    5";
    assert_eq!(printed(&rows), expected);
    let text = "<!-- matrix -->\n<!-- end of matrix -->\n";
    let written = page(text, &rows, &patches).unwrap();
    assert!(written.contains("not run | - | - | - | - | - |\n\n| mutation |"), "{written}");
    assert!(written.contains("| `simulate-servers --servers 5` | VoteOnce |\n<"));
}

#[test]
fn the_page_contains_the_matrix_and_agrees_with_the_headers() {
    let (patch, result) = example("found");
    let text = "why\n<!-- matrix -->\nold\n<!-- end of matrix -->\nmore\n";
    let patches = [patch];
    let written = page(text, &[(&patches[0], Some(result))], &patches).unwrap();
    assert!(
        written.starts_with("why\n<!-- matrix -->\n| mutation | rule that it breaks |"),
        "{written}"
    );
    assert!(written.ends_with("| none | 7 | - |\n<!-- end of matrix -->\nmore\n"), "{written}");
    assert!(!written.contains("old"));
    assert!(page("no place", &[], &[]).unwrap_err().contains("<!-- matrix -->"));

    assert_eq!(agrees(&written, &patches), Ok(()));
    // Rows of other mutations stay unless their header has changed. Survivors are errors.
    assert_eq!(page(&written, &[], &patches).unwrap(), written);
    let of_old_header = page(&written.replace("a rule", "an old rule"), &[], &patches).unwrap();
    assert!(of_old_header.contains("| `elections --crashes 0` | not run | - |"), "{of_old_header}");
    assert!(agrees(&of_old_header, &patches).unwrap_err().contains("not run"));
    let survived = page(&written, &[(&patches[0], None)], &patches).unwrap();
    assert!(agrees(&survived, &patches).unwrap_err().contains("NOT KILLED"));
    assert!(agrees(text, &patches).unwrap_err().contains("no row begins"));
    for (old, new) in
        [("a rule", "an old rule"), ("nowhere", "elsewhere"), ("--crashes 0", "--crashes 1")]
    {
        assert!(agrees(&written.replace(old, new), &patches).is_err(), "{old}");
    }
    let two = written.replacen("| [`found`]", "| [`x`](x.patch) | - |\n| [`found`]", 1);
    assert!(agrees(&two, &patches).unwrap_err().contains("no patch belongs"));
}

#[test]
fn the_words_of_a_rule_are_no_result() {
    let (mut patch, result) = example("found");
    patch.rule = "a script does not run again, and is NOT KILLED".into();
    let patches = [patch];
    let text = "<!-- matrix -->\n<!-- end of matrix -->\n";
    let written = page(text, &[(&patches[0], Some(result))], &patches).unwrap();
    assert_eq!(agrees(&written, &patches), Ok(()));
}

#[test]
fn the_readme_agrees_with_the_headers() {
    let folder = workspace_root().join(FOLDER);
    let patches = read_all(&folder).unwrap();
    agrees(&fs::read_to_string(folder.join(PAGE)).unwrap(), &patches).unwrap();
    for name in SAMPLE {
        assert!(patches.iter().any(|patch| patch.name == name), "no mutation {name}");
    }
}

/// Creates an empty folder for one test.
fn scratch(name: &str) -> PathBuf {
    let folder = std::env::temp_dir().join(format!("quorate xtask-{}-{name}", std::process::id()));
    let _ = fs::remove_dir_all(&folder);
    fs::create_dir_all(folder.join("source/inner")).unwrap();
    folder
}

#[test]
fn restoring_the_copy_keeps_unchanged_files_and_links() {
    let folder = scratch("tree");
    let (source, copy) = (folder.join("source"), folder.join("copy"));
    fs::write(source.join("file"), "old\n").unwrap();
    fs::write(source.join("inner/equal"), "equal\n").unwrap();
    symlink("inner", source.join("link")).unwrap();
    let is_created = Command::new("git").args(["init", "--quiet"]).arg(&source).status();
    assert!(is_created.unwrap().success());
    let patch = folder.join("example.patch");
    fs::write(&patch, GOOD).unwrap();
    let tree = Tree::new(source, copy.clone());
    tree.restore().unwrap();
    tree.keep_times().unwrap();
    assert_eq!(fs::read_to_string(copy.join("link/equal")).unwrap(), "equal\n");
    let written = |name: &str| fs::metadata(copy.join(name)).unwrap().modified().unwrap();
    let before = written("inner/equal");

    tree.apply(&[&patch]).unwrap();
    assert_eq!(fs::read_to_string(copy.join("file")).unwrap(), "new\n");
    assert!(tree.apply(&[&patch]).unwrap_err().contains("does not apply"));
    fs::write(copy.join("stray"), "").unwrap();

    tree.restore().unwrap();
    assert_eq!(fs::read_to_string(copy.join("file")).unwrap(), "old\n");
    assert!(!copy.join("stray").exists());
    assert_eq!(written("inner/equal"), before);
    fs::remove_dir_all(folder).unwrap();
}

#[test]
fn only_patches_that_fail_alone_are_broken() {
    let folder = scratch("compile");
    let (source, copy) = (folder.join("source"), folder.join("copy"));
    // Each has a name, the file that it changes, and the old and the new line.
    let changes = [
        ("left", "a", "old", "left"),
        ("overlapping", "a", "old", "error"),
        ("right", "b", "old", "right"),
        ("outdated", "b", "right", "new"),
        ("wrong", "c", "old", "error"),
    ];
    let patches = changes.map(|(name, file, old, new)| {
        fs::write(source.join(file), "old\n").unwrap();
        let text = GOOD.replace("example", name).replace("/file", &format!("/{file}"));
        let text = text.replace("-old\n+new", &format!("-{old}\n+{new}"));
        let path = folder.join(format!("{name}.patch"));
        fs::write(&path, &text).unwrap();
        parse(&path, &text).unwrap()
    });
    let (tree, patches) = (Tree::new(source, copy.clone()), patches.each_ref());
    // The patches `left` and `right` contradict each other.
    let mut compile = || {
        let text = ["a", "b", "c"].map(|file| fs::read_to_string(copy.join(file)).unwrap());
        let text = text.concat();
        if text.contains("error") || text.contains("left\nright") { Err(text) } else { Ok(()) }
    };
    let problems = find_broken(&tree, &patches, &mut compile).unwrap();
    let expected = [
        "outdated.patch: the patch does not apply",
        "wrong.patch: the patch does not compile",
        "overlapping.patch: the patch does not compile",
    ];
    assert_eq!(problems.len(), expected.len(), "{problems:?}");
    assert!(
        problems.iter().zip(expected).all(|(found, text)| found.contains(text)),
        "{problems:?}"
    );
    let never = find_broken(&tree, &patches, &mut || Err("error".into()));
    assert_eq!(never, Err("without a patch: error".into()));
    fs::remove_dir_all(folder).unwrap();
}

/// Each bug in the table of properties is found by a property of its row.
#[test]
fn mutations_in_the_table_of_properties_violate_them() {
    fn cells(line: &str) -> Option<Vec<&str>> {
        Some(line.strip_prefix('|')?.strip_suffix('|')?.split('|').map(str::trim).collect())
    }
    let read = |page: &str| std::fs::read_to_string(crate::workspace_root().join(page)).unwrap();
    let (properties, mutations) =
        (read("src/guide/assurance.md"), read("models/mutants/README.md"));
    let mut count = 0;
    for row in properties.lines().filter_map(cells) {
        let [names, .., mutants] = row[..] else { continue };
        for mutant in mutants.split('`').skip(1).step_by(2).filter(|_| row.len() == 6) {
            let found = mutations.lines().find(|line| line.starts_with(&format!("| [`{mutant}`]")));
            let found = found.and_then(cells).unwrap_or_else(|| panic!("no mutation {mutant}"));
            let is_found = names.split(", ").any(|name| found[4..].contains(&name));
            assert!(is_found, "{mutant}: violates {:?} instead of {names}", &found[4..]);
            count += 1;
        }
    }
    assert!(count > 10, "found only {count} mutations; the columns have changed");
}
