//! Patch files of mutations. Each has a header with the broken rule and the expected result.
//!
//! ```text
//! # name: vote_twice_in_a_term                the name of the file
//! # breaks: one vote per term [Ongaro14 §3.4] the rule with its source
//! # seen in: project#1                        a project with this bug
//! # check: check elections                    the arguments of `quorate`, or tests (see `harness`)
//! # killed by: Vote Once, Election Safety     the properties or goals that may report the mutation
//! # end to end check: check standard          another check for the next line, if necessary
//! # end to end: Election Safety               the end-to-end properties that may report it, or
//! # end to end: none: REASON                  the reason why they do not
//! ```
//!
//! A mutation that tests or a simulation find has no lines about end to end. An equivalent
//! mutation, which changes no behaviour, has the line `equivalent: REASON` instead of the last
//! three. Its check must find the same number of states as without the mutation. A header line that
//! begins with several spaces continues the previous line.
//!
//! The gate must refute a mutation of the core that violates liveness, unless it has the line
//! `only delays: REASON`.
//!
//! A variant has three more keys. `gate: OPTIONS` says how a safe one passes the gate.
//! `applies to: NAME` names the variant that it edits. A correct one has
//! `holds, and reaches: GOALS` instead of the last three lines. It may have several checks, separated
//! by semicolons. All must end without a violation, and the first must reach the goals.

use super::harness;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

const KEYS: [&str; 12] = [
    "name",
    "applies to",
    "holds, and reaches",
    "breaks",
    "seen in",
    "check",
    "killed by",
    "end to end check",
    "end to end",
    "equivalent",
    "only delays",
    "gate",
];

const REQUIRED_KEYS: [&str; 4] = ["name", "breaks", "seen in", "check"];

/// The flag that restricts a check to some properties.
const PROPERTY: &str = "--property";

/// The options of a check without local properties.
pub(crate) const END_TO_END_ONLY: [&str; 2] = [PROPERTY, "end-to-end"];

/// The prefix of a reason why no property reports a mutation.
const NONE: &str = "none:";

#[derive(Debug)]
pub(crate) struct Patch {
    pub(crate) path: PathBuf,
    pub(crate) name: String,
    /// The patch that must be applied first.
    pub(crate) base: Option<PathBuf>,
    /// The first file that it edits, as the diff names it.
    pub(crate) first_file: String,
    /// The rule that the mutation breaks, with its source.
    pub(crate) rule: String,
    pub(crate) seen_in: String,
    /// The arguments of `quorate`, or the names of tests.
    pub(crate) check: Vec<String>,
    pub(crate) expected: Expected,
    /// None if tests or a simulation find the mutation.
    pub(crate) end_to_end: Option<EndToEnd>,
    /// Why a violation of liveness leaves no cluster stuck.
    pub(crate) only_delays: Option<String>,
    /// The options with which a safe variant passes the gate.
    pub(crate) gate: Vec<String>,
}

impl Patch {
    /// Returns the checks in the header that must pass without the patch. That would show nothing for
    /// a correct variant, or for an edit of another variant.
    pub(crate) fn checks(&self) -> impl Iterator<Item = &[String]> {
        let end_to_end = self.end_to_end.as_ref().map(|end_to_end| &end_to_end.check[..]);
        let has_baseline = self.base.is_none() && !matches!(self.expected, Expected::Holds(_));
        std::iter::once(&self.check[..]).chain(end_to_end).filter(move |_| has_baseline)
    }

    /// Returns the files to apply, in order.
    pub(crate) fn files(&self) -> Vec<&Path> {
        self.base.iter().chain([&self.path]).map(PathBuf::as_path).collect()
    }

    /// Returns whether a simulation of servers finds the mutation.
    pub(crate) fn is_simulated(&self) -> bool {
        is_simulation(&self.check)
    }

    /// Returns the reason why no check, or no end-to-end check, reports the mutation.
    pub(crate) fn why_not_killed(&self) -> Option<&str> {
        let end_to_end = self.end_to_end.as_ref().map(|end_to_end| &end_to_end.expected);
        match (&self.expected, end_to_end) {
            (Expected::Equivalent(why), _) => Some(why),
            (Expected::Killed(_), Some(EndToEndExpected::NotKilled(why))) => Some(why),
            (Expected::Killed(_) | Expected::Holds(_), _) => None,
        }
    }
}

/// The expected result with all properties.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Expected {
    /// One of these properties, tests or goals reports the mutation.
    Killed(Vec<String>),
    /// The mutation changes no behaviour, for this reason.
    Equivalent(String),
    /// The variant is correct, and its first check reaches these goals.
    Holds(Vec<String>),
}

/// The check without local properties.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct EndToEnd {
    /// The arguments of `quorate` without [`END_TO_END_ONLY`].
    pub(crate) check: Vec<String>,
    pub(crate) expected: EndToEndExpected,
}

/// The expected result without local properties.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum EndToEndExpected {
    /// One of these properties reports the mutation.
    Killed(Vec<String>),
    /// Clients see no damage, for this reason.
    NotKilled(String),
}

/// Reads all patches of a folder in the order of their names.
pub(crate) fn read_all(folder: &Path) -> Result<Vec<Patch>, String> {
    paths_in(folder)?.iter().map(|path| read(path)).collect()
}

/// Returns the patch files of a folder in the order of their names.
pub(crate) fn paths_in(folder: &Path) -> Result<Vec<PathBuf>, String> {
    let in_folder = |error| format!("{}: {error}", folder.display());
    let mut paths = Vec::new();
    for entry in std::fs::read_dir(folder).map_err(in_folder)? {
        let path = entry.map_err(in_folder)?.path();
        if path.extension().is_some_and(|extension| extension == "patch") {
            paths.push(path);
        }
    }
    paths.sort();
    if paths.is_empty() {
        return Err(format!("{}: no *.patch file; expected the mutations", folder.display()));
    }
    Ok(paths)
}

pub(crate) fn read(path: &Path) -> Result<Patch, String> {
    let text = std::fs::read_to_string(path).map_err(|e| format!("{}: {e}", path.display()))?;
    parse(path, &text).map_err(|problem| format!("{}: {problem}", path.display()))
}

/// Returns the path of the patch that another one builds on. It needs no other field of a header.
pub(crate) fn base_of(path: &Path, text: &str) -> Option<PathBuf> {
    let name = text.lines().find_map(|line| line.strip_prefix("# applies to:"))?;
    Some(path.with_file_name(format!("{}.patch", name.trim())))
}

/// Returns the paths of the files that a patch changes.
pub(crate) fn files_of(text: &str) -> BTreeSet<String> {
    let paths =
        text.lines().filter_map(|line| line.strip_prefix("--- a/").or(line.strip_prefix("+++ b/")));
    paths.map(String::from).collect()
}

/// Parses the text of a patch.
pub(crate) fn parse(path: &Path, text: &str) -> Result<Patch, String> {
    let mut header = read_header(text)?;
    let first_file = text.lines().find_map(|line| line.strip_prefix("--- "));
    let first_file = first_file.ok_or("no patch after the header; expected a unified diff")?.into();
    let name = header.remove("name").unwrap_or_default();
    if path.file_stem().is_none_or(|stem| stem != name.as_str()) {
        return Err(format!("name: {name:?}; expected the name of the file"));
    }
    let rule = header.remove("breaks").unwrap_or_default();
    if !rule.contains('[') {
        return Err(format!("breaks: {rule:?}; expected the rule and its source in brackets"));
    }
    let check = words(&header.remove("check").unwrap_or_default().replace(';', " ;"));
    let is_command = is_check(&check) || is_simulation(&check) || is_replay(&check);
    if !is_command && harness::tests_of(&check).is_none() {
        let expected = "the arguments of a check command or of simulate-servers, loom and its tests, \
                        test with a program and its tests, or unit with a package and its tests";
        return Err(format!("check: {check:?}; expected {expected}"));
    }
    let expected = read_expected(&mut header)?;
    let end_to_end = read_end_to_end(&mut header, &check, &expected)?;
    let seen_in = header.remove("seen in").unwrap_or_default();
    let base = base_of(path, text);
    let path = path.to_path_buf();
    let only_delays = header.remove("only delays");
    let gate = words(&header.remove("gate").unwrap_or_default());
    Ok(Patch {
        path,
        name,
        base,
        first_file,
        rule,
        seen_in,
        check,
        expected,
        end_to_end,
        only_delays,
        gate,
    })
}

/// Returns whether these words are the arguments of a check, and not tests.
fn is_check(words: &[String]) -> bool {
    words.first().is_some_and(|word| word == "check")
}

/// Returns whether these words replay a scenario, as the check of an unsafe edit does.
fn is_replay(words: &[String]) -> bool {
    words.first().is_some_and(|word| word == "replay")
}

/// Returns whether these words are the arguments of a simulation of servers.
pub(super) fn is_simulation(words: &[String]) -> bool {
    words.first().is_some_and(|word| word == "simulate-servers")
}

/// Returns whether a check is restricted to some properties.
fn is_restricted(words: &[String]) -> bool {
    words.iter().any(|word| word == PROPERTY)
}

fn words(text: &str) -> Vec<String> {
    text.split_whitespace().map(String::from).collect()
}

fn names(text: &str) -> Vec<String> {
    text.split(',').map(|name| name.trim().to_string()).collect()
}

fn read_expected(header: &mut BTreeMap<&'static str, String>) -> Result<Expected, String> {
    if let Some(goals) = header.remove("holds, and reaches") {
        return match header.contains_key("killed by") || header.contains_key("equivalent") {
            true => Err("holds: the variant has another result too; expected one".into()),
            false => Ok(Expected::Holds(names(&goals))),
        };
    }
    match (header.remove("killed by"), header.remove("equivalent")) {
        (Some(killed_by), None) => Ok(Expected::Killed(names(&killed_by))),
        (None, Some(why)) => Ok(Expected::Equivalent(why)),
        (None, None) => Err("killed by: missing from the header, and equivalent too".into()),
        (Some(_), Some(_)) => {
            Err("equivalent: the mutation is also killed; expected one of the two".into())
        }
    }
}

fn read_end_to_end(
    header: &mut BTreeMap<&'static str, String>,
    check: &[String],
    expected: &Expected,
) -> Result<Option<EndToEnd>, String> {
    let is_killed = matches!(expected, Expected::Killed(_));
    let is_required = is_check(check) && !is_restricted(check) && is_killed;
    let own_check = header.remove("end to end check");
    let text = match header.remove("end to end") {
        Some(text) if is_required => text,
        Some(_) => {
            let why = "equivalent, found by tests or a simulation, or checked for one property";
            return Err(format!("end to end: not allowed for a mutation that is {why}"));
        }
        None if is_required => return Err("end to end: missing from the header".into()),
        None => return Ok(None),
    };
    let words = own_check.map_or_else(|| check.to_vec(), |text| words(&text));
    if !is_check(&words)
        || is_restricted(&words)
        || words.iter().any(|word| word.starts_with("--convergence"))
    {
        let expected = "the arguments of a check, without a property and --convergence";
        return Err(format!("end to end check: {words:?}; expected {expected}"));
    }
    let expected = match text.strip_prefix(NONE) {
        Some(why) if !why.trim().is_empty() => EndToEndExpected::NotKilled(why.trim().to_string()),
        Some(_) => return Err("end to end: none; expected a reason after it".into()),
        None => EndToEndExpected::Killed(names(&text)),
    };
    Ok(Some(EndToEnd { check: words, expected }))
}

/// Reads the lines before the diff into a map.
fn read_header(text: &str) -> Result<BTreeMap<&'static str, String>, String> {
    let mut header: BTreeMap<&'static str, String> = BTreeMap::new();
    let mut latest = None;
    for line in text.lines().take_while(|line| line.starts_with('#')) {
        let body = line.trim_start_matches('#');
        if body.starts_with("  ") {
            let Some(value) = latest.and_then(|key| header.get_mut(key)) else {
                return Err(format!("{line:?}: continues no line; expected a key first"));
            };
            value.push(' ');
            value.push_str(body.trim());
            continue;
        }
        let key = KEYS.into_iter().find_map(|key| {
            let value = body.trim_start().strip_prefix(key)?.strip_prefix(':')?;
            Some((key, value.trim().to_string()))
        });
        let Some((key, value)) = key else {
            return Err(format!("{line:?}: unknown key; expected one of {}", KEYS.join(", ")));
        };
        if header.insert(key, value).is_some() {
            return Err(format!("{key}: appears twice"));
        }
        latest = Some(key);
    }
    if let Some((empty, _)) = header.iter().find(|(_, value)| value.is_empty()) {
        return Err(format!("{empty}: empty; see {}", super::FOLDER));
    }
    match REQUIRED_KEYS.into_iter().find(|key| !header.contains_key(key)) {
        Some(missing) => Err(format!("{missing}: missing from the header; see {}", super::FOLDER)),
        None => Ok(header),
    }
}
