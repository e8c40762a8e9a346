//! Finds the messages and fields of an edited core that a check does not know.
//!
//! Some checks have a rule for each message or field, such as the fact that it states. They compile
//! without a rule for a new one, so that an edit gets its end-to-end verdict early. In return, such
//! a check is INCOMPLETE until its file names the addition. Violations are still reported.
//!
//! No addition escapes this comparison, because the compiler demands each in `symmetry`.

use crate::fields::FieldNames;
use crate::symmetry::{MESSAGES, ROLES};

/// The messages and roles that every check knows. An edit that only some checks know belongs in
/// their [`Known::additions`].
const COMMON: FieldNames = &[
    ("RequestVote", &["last"]),
    ("VoteGranted", &[]),
    ("AppendEntries", &["previous", "entries", "commit_index", "round"]),
    ("AppendAccepted", &["match_index", "round"]),
    ("AppendRejected", &["previous", "hint", "round"]),
    ("StaleTerm", &["current"]),
    ("RequestPreVote", &["last"]),
    ("PreVoteGranted", &["current"]),
    ("TimeoutNow", &[]),
    ("InstallSnapshot", &["snapshot"]),
    ("Follower", &["leader", "verified", "pre_votes"]),
    ("Candidate", &["votes"]),
    ("Leader", &["first_index", "reign", "progress", "recently_heard"]),
    ("Leader", &["round", "writes", "reads", "successor"]),
];

/// The messages or fields for which one file of a check has rules.
#[derive(Clone, Copy, Debug)]
pub struct Known {
    /// The path of that file.
    pub file: &'static str,
    /// Those that an edit has added, such as `("RequestVote", &["committed"])`.
    pub additions: FieldNames,
}

impl Known {
    /// Describes the other messages and their fields, and the file to extend, if there are any.
    pub fn unknown_messages(self) -> Option<String> {
        self.unknown_among(MESSAGES)
    }

    /// Describes the other fields of roles, and the file to extend, if there are any.
    pub fn unknown_role_fields(self) -> Option<String> {
        self.unknown_among(ROLES)
    }

    fn unknown_among(self, compiled: FieldNames) -> Option<String> {
        let mut unknown = Vec::new();
        for (name, fields) in compiled {
            let rows = COMMON.iter().chain(self.additions);
            let rows = Vec::from_iter(rows.filter(|(known, _)| known == name));
            if rows.is_empty() {
                unknown.push((*name).to_owned());
                continue;
            }
            for field in *fields {
                if !rows.iter().any(|(_, known)| known.contains(field)) {
                    unknown.push(format!("{name}.{field}"));
                }
            }
        }

        if unknown.is_empty() {
            return None;
        }
        Some(format!("no rule for {}; extend {} and its `KNOWN`", unknown.join(", "), self.file))
    }
}

#[test]
fn an_addition_is_unknown_until_the_file_names_it_with_each_field() {
    let edited: FieldNames =
        &[("RequestVote", &["last", "round"]), ("Refusal", &["last"]), ("Ping", &[])];
    let unknown = |additions| Known { file: "rules.rs", additions }.unknown_among(edited);
    let report = |names| Some(format!("no rule for {names}; extend rules.rs and its `KNOWN`"));

    assert_eq!(unknown(&[]), report("RequestVote.round, Refusal, Ping"));
    assert_eq!(
        unknown(&[("RequestVote", &["round"]), ("Refusal", &[])]),
        report("Refusal.last, Ping")
    );
    assert_eq!(unknown(edited), None);
}

#[test]
fn the_names_of_the_compiled_core_include_the_common_ones() {
    for (name, fields) in COMMON {
        let compiled = MESSAGES.iter().chain(ROLES).find(|(compiled, _)| compiled == name);
        let (_, compiled) = compiled.expect(name);
        assert!(fields.iter().all(|field| compiled.contains(field)), "{name}: {compiled:?}");
    }
}
