//! The first line of a trace: the servers with their names, and the entries that they begin with.

use crate::json::{Field, Fields};
use crate::logs::Entry;
use crate::refusal::Refusal;
use quorate_cluster::cold_sort;
use quorate_core::{Configuration, ServerId, ServerSet};

const EXAMPLE: &str = r#"{"format":"raft-trace","version":1,"voters":["a","b","c"]}"#;

/// The header. Its servers have the ids 1, 2, ..., in the order of `names`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Header {
    /// The voters and then the learners, each sorted.
    pub(crate) names: Vec<String>,
    /// The voters.
    pub(crate) configuration: Configuration,
    /// The committed entries that every server has at the start.
    pub(crate) entries: Vec<Entry>,
}

/// Returns the place of a server in lists of all servers.
pub(crate) fn place_of(server: ServerId) -> usize {
    server.get() as usize - 1
}

/// Returns the ids of the first `count` servers.
pub(crate) fn ids(count: usize) -> impl Iterator<Item = ServerId> {
    (1..).filter_map(ServerId::new).take(count)
}

impl Header {
    pub(crate) fn parse(line: &str) -> Result<Header, Refusal> {
        let fields = Fields::parse(line)?;
        if fields.format != Field::Text("raft-trace".into()) {
            return Err(fields.format.refused("format", &format!("a first line like {EXAMPLE}")));
        }
        let version = fields.version.number("version")?;
        if version != 1 {
            return Err(Refusal::Unsupported(format!("version {version}; this build reads 1")));
        }
        let sorted = |field: &Field<'_>, name| {
            let mut names = field.names().ok_or_else(|| field.refused(name, "a list of names"))?;
            cold_sort(&mut names, |name| (name.len(), name.clone()));
            Ok::<_, Refusal>(names)
        };
        let mut names = sorted(&fields.voters, "voters")?;
        let voters = names.len();
        names.extend(sorted(&fields.learners, "learners")?);
        let (most_voters, most) = (Configuration::MAX_VOTERS, ServerSet::CAPACITY);
        if voters > most_voters || names.len() > most {
            let why = format!("more than {most_voters} voters, or more than {most} servers");
            return Err(Refusal::Unsupported(why));
        }
        if let Some(twice) = (1..names.len()).find(|at| names[..*at].contains(&names[*at])) {
            let why = format!("{:?} is listed twice; expected different names", names[twice]);
            return Err(Refusal::Malformed(why));
        }
        let configuration = Configuration::new(ids(voters).collect())
            .map_err(|_| fields.voters.refused("voters", "a list with at least one name"))?;
        let entries = fields.entries()?;
        if !entries.is_sorted_by_key(|entry| entry.term) {
            return Err(Refusal::Malformed("entries: a term decreases; expected a log".into()));
        }
        Ok(Header { names, configuration, entries })
    }

    /// Returns the server that a field names.
    pub(crate) fn server(&self, field: &Field<'_>, what: &str) -> Result<ServerId, Refusal> {
        let name = field.name().ok_or_else(|| field.refused(what, "the name of a server"))?;
        let found = ids(self.names.len()).zip(&self.names).find(|(_, known)| **known == name);
        found.map(|(id, _)| id).ok_or_else(|| {
            let fixed = "the header does not list it, and membership changes are not supported";
            Refusal::Unsupported(format!("{what}: {field}; {fixed}"))
        })
    }

    pub(crate) fn name(&self, server: ServerId) -> &str {
        &self.names[place_of(server)]
    }

    /// Replaces the ids in a sentence, such as `n2`, by the names of the trace.
    pub(crate) fn with_names(&self, sentence: &str) -> String {
        let rename = |part: &str| {
            let word = part.trim_end_matches(|c: char| !c.is_alphanumeric());
            let number = word.strip_prefix('n').and_then(|number| number.parse::<usize>().ok());
            let Some(name) = number.and_then(|number| self.names.get(number.checked_sub(1)?))
            else {
                return part.to_owned();
            };
            // A bare number or letter would read as a part of the sentence.
            let is_bare = name.len() < 2 || name.bytes().all(|byte| byte.is_ascii_digit());
            format!("{}{name}{}", if is_bare { "server " } else { "" }, &part[word.len()..])
        };
        sentence.split_inclusive(|c: char| !c.is_alphanumeric()).map(rename).collect()
    }
}
