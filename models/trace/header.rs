//! The first line of a trace: the servers with their names, and the entries that they begin with.
//!
//! In version 2, a further server gets its id when a line first names it.

use crate::ignored::{Ignored, Origin};
use crate::json::{Field, Fields, Inner};
use crate::logs::Entry;
use crate::refusal::Refusal;
use quorate_cluster::cold_sort;
use quorate_core::{Configuration, Index, ServerId, ServerSet};
use serde_json::json;
use std::collections::BTreeSet;

const EXAMPLE: &str = r#"{"format":"raft-trace","version":1,"voters":["a","b","c"]}"#;

/// The maximum number of servers that may pass through a cluster.
const MAX_SERVERS: usize = 1000;

/// The names of the old voters in a joint configuration: ours, that of etcd and raft-rs, and its
/// form in the JSON of protobuf.
const OUTGOING: [&str; 3] = ["outgoing", "voters_outgoing", "votersOutgoing"];

/// The fields of a configuration of etcd and raft-rs that describe the next one, in both spellings.
/// They change no quorum.
const PLANS: [&str; 4] = ["auto_leave", "autoLeave", "learners_next", "learnersNext"];

/// The moment at which a membership change takes effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Changes {
    /// Version 1 has no changes.
    #[default]
    Never,
    /// Entries have the configurations, as in the proved protocol [Ongaro14 §4.1].
    OnAppend,
    /// States declare the configurations, as etcd and raft-rs need.
    OnApply,
}

impl Changes {
    /// Returns whether the proof covers this kind.
    pub(crate) fn is_proved(self) -> bool {
        self != Changes::OnApply
    }
}

const CHANGES: [(&str, Changes); 2] = [("append", Changes::OnAppend), ("apply", Changes::OnApply)];

/// The header. Its servers have the ids 1, 2, ..., in the order of `names`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Header {
    pub(crate) changes: Changes,
    /// The number or the name of the cluster, if a header so far has one.
    pub(crate) cluster: Option<String>,
    /// The initial voters and learners, each sorted, and then the later servers.
    pub(crate) names: Vec<String>,
    /// The servers that vote in any configuration so far.
    pub(crate) voters: BTreeSet<ServerId>,
    /// The initial voters and learners.
    pub(crate) configuration: Configuration,
    /// The committed entries that these have at the start.
    pub(crate) entries: Vec<Entry>,
    /// What the check has ignored so far, in this line and in all others.
    pub(crate) ignored: Ignored,
}

/// Returns the place of a server in lists of all servers.
pub(crate) fn place_of(server: ServerId) -> usize {
    server.get() as usize - 1
}

/// Returns the ids of the first `count` servers.
pub(crate) fn ids(count: usize) -> impl Iterator<Item = ServerId> {
    (1..).filter_map(ServerId::new).take(count)
}

/// Notes the cluster of a further header. A header without one fits any cluster.
pub(crate) fn join_clusters(
    known: &mut Option<String>,
    next: Option<String>,
) -> Result<(), Refusal> {
    let Some(next) = next else { return Ok(()) };
    let known = known.get_or_insert_with(|| next.clone());
    if *known != next {
        return Err(Refusal::Malformed(format!(
            "cluster: {next:?}, but an earlier header has {known:?}; expected the files of one cluster"
        )));
    }
    Ok(())
}

/// Returns the sets of which a decision needs a majority: the voters, and the other outgoing ones.
pub(crate) fn quorum_sets(configuration: &Configuration) -> [ServerSet; 2] {
    let voters = configuration.voters();
    let outgoing = configuration.outgoing();
    [voters, if outgoing == voters { ServerSet::EMPTY } else { outgoing }]
}

fn too_large() -> Refusal {
    let (voters, most) = (Configuration::MAX_VOTERS, Configuration::MAX_MEMBERS);
    Refusal::Unsupported(format!("more than {voters} voters, or more than {most} servers at once"))
}

impl Header {
    pub(crate) fn parse(line: &str, ignored: Ignored) -> Result<Header, Refusal> {
        let fields = Fields::parse(line)?;
        if fields.format != Field::Text("raft-trace".into()) {
            return Err(fields.format.refused("format", &format!("a first line like {EXAMPLE}")));
        }
        let changes = match fields.version.number("version")? {
            1 => Changes::Never,
            2 => fields.changes.word("changes", &CHANGES)?,
            version => {
                return Err(Refusal::Unsupported(format!(
                    "version {version}; this build reads 1 and 2"
                )));
            }
        };
        let sorted = |field: &Field<'_>, name| {
            let mut names = field.names().ok_or_else(|| field.refused(name, "a list of names"))?;
            cold_sort(&mut names, |name| (name.len(), name.clone()));
            Ok::<_, Refusal>(names)
        };
        let mut names = sorted(&fields.voters, "voters")?;
        let voters = names.len();
        names.extend(sorted(&fields.learners, "learners")?);
        if voters > Configuration::MAX_VOTERS || names.len() > Configuration::MAX_MEMBERS {
            return Err(too_large());
        }
        if let Some(twice) = (1..names.len()).find(|at| names[..*at].contains(&names[*at])) {
            let why = format!("{:?} is listed twice; expected different names", names[twice]);
            return Err(Refusal::Malformed(why));
        }
        let sets =
            (ids(voters).collect(), ServerSet::EMPTY, ids(names.len()).skip(voters).collect());
        let configuration = Configuration::try_from(sets)
            .map_err(|_| fields.voters.refused("voters", "a list with at least one name"))?;
        let voters = ids(voters).collect();
        let entries = Vec::new();
        let cluster = (!fields.cluster.is_blank()).then(|| {
            fields.cluster.name().map_or_else(|| fields.cluster.to_string(), String::from)
        });
        let mut header =
            Header { changes, cluster, names, voters, configuration, entries, ignored };
        header.entries = header.entries(&fields, Index::ZERO)?;
        if !header.entries.is_sorted_by_key(|entry| entry.term) {
            return Err(Refusal::Malformed("entries: a term decreases; expected a log".into()));
        }
        let last = header.entries.iter().rev().find_map(|entry| entry.configuration.as_deref());
        if last.is_some_and(|last| *last != configuration) {
            let why = "entries: another last configuration; expected the servers of the header";
            return Err(Refusal::Malformed(why.into()));
        }

        let mut earlier = fields.entries.iter().flatten().flatten().rev();
        if let Some(last) = earlier.find(|entry| !entry.configuration.is_blank()) {
            header.expect_initial_voters(&last.configuration);
        }
        header.expect_initial_voters(&fields.configuration);

        // A copy reads the field, so that its learners do not join the trace.
        let field = &fields.configuration;
        if changes != Changes::Never
            && !field.is_blank()
            && !header.clone().has_initial_voters(field)
        {
            return Err(
                field.refused("configuration", "the voters of this header, or no such field")
            );
        }
        Ok(header)
    }

    /// Checks that a further header in a file means the same as this one. Its text may differ, for
    /// example in a time, or in the order of the voters.
    pub(crate) fn check_repetition(&mut self, line: &str) -> Result<(), Refusal> {
        // The servers that have joined since follow those of the first line.
        let is_same = |again: &Header| {
            self.names.starts_with(&again.names)
                && self.changes == again.changes
                && self.configuration == again.configuration
                && self.entries == again.entries
        };
        let Some(again) = Header::parse(line, Ignored::default()).ok().filter(is_same) else {
            let why =
                "a second header that differs from the first; expected the same after a restart";
            return Err(Refusal::Malformed(why.into()));
        };

        self.ignored.has_other_voters |= again.ignored.has_other_voters;
        join_clusters(&mut self.cluster, again.cluster)
    }

    /// Returns the server that a field names.
    pub(crate) fn server(&mut self, field: &Field<'_>, what: &str) -> Result<ServerId, Refusal> {
        let name = field.name().ok_or_else(|| field.refused(what, "the name of a server"))?;
        if let Some(known) = self.find(&name) {
            return Ok(known);
        }
        let why = if self.changes == Changes::Never {
            "the header does not list it, and membership changes are not supported in version 1"
                .into()
        } else if let Some(next) = ids(MAX_SERVERS).nth(self.names.len()) {
            self.names.push(name.into_owned());
            return Ok(next);
        } else {
            format!("the trace has more than {MAX_SERVERS} servers")
        };
        Err(Refusal::Unsupported(format!("{what}: {field}; {why}")))
    }

    pub(crate) fn find(&self, name: &str) -> Option<ServerId> {
        ids(self.names.len()).zip(&self.names).find(|(_, known)| *known == name).map(|(id, _)| id)
    }

    /// Returns the list `entries` of a line, which may be absent. They follow the index `after`.
    pub(crate) fn entries(
        &mut self,
        fields: &Fields<'_>,
        after: Index,
    ) -> Result<Vec<Entry>, Refusal> {
        let origin = if fields.event.is_empty() { Origin::Header } else { Origin::State };
        let entries = (1..).zip(fields.entries.iter().flatten().flatten());
        entries
            .map(|(n, entry)| self.entry(origin, entry, Index(after.0.saturating_add(n))))
            .collect()
    }

    pub(crate) fn entry(
        &mut self,
        origin: Origin,
        fields: &Inner<'_>,
        index: Index,
    ) -> Result<Entry, Refusal> {
        let mut entry = fields.entry()?;
        self.ignored.note_entry(origin, index, entry.term, fields, self.changes != Changes::Never);

        let field = &fields.configuration;
        if origin != Origin::Header && self.is_after_bootstrap(index) {
            self.expect_initial_voters(field);
        }
        if self.has_configuration(field, Changes::OnAppend)? {
            let empty = || field.refused("configuration", "at least one voter");
            entry.configuration = Some(Box::new(self.members(field)?.ok_or_else(empty)?));
        }
        Ok(entry)
    }

    /// Returns whether an index follows the entries of the header, which may add the voters one by one.
    pub(crate) fn is_after_bootstrap(&self, index: Index) -> bool {
        index.0 > self.entries.len() as u64
    }

    /// Raises a doubt if a configuration in version 1 may have other voters than the header. That
    /// version counts all quorums among the voters of the header.
    pub(crate) fn expect_initial_voters(&mut self, field: &Field<'_>) {
        if self.changes == Changes::Never && !field.is_blank() && !self.has_initial_voters(field) {
            self.ignored.has_other_voters = true;
        }
    }

    /// Returns whether a configuration, or a bare list of names, repeats the voters of the header.
    fn has_initial_voters(&mut self, field: &Field<'_>) -> bool {
        let initial = self.configuration.voters();
        if let Some(names) = field.names() {
            let listed: Option<ServerSet> = names.iter().map(|name| self.find(name)).collect();
            return listed == Some(initial);
        }
        match self.members(field) {
            Ok(Some(declared)) => quorum_sets(&declared) == [initial, ServerSet::EMPTY],
            // A new server knows no voters yet.
            Ok(None) => true,
            Err(_) => false,
        }
    }

    /// Returns whether there is a configuration in a field that only one kind of `changes` uses.
    pub(crate) fn has_configuration(
        &self,
        field: &Field<'_>,
        changes: Changes,
    ) -> Result<bool, Refusal> {
        let is_given = self.changes != Changes::Never && !field.is_empty();
        if is_given && self.changes != changes {
            let expected = r#"it in entries with "changes":"append", or in states with "apply""#;
            return Err(field.refused("configuration", expected));
        }
        Ok(is_given)
    }

    /// Reads a configuration. That of a new server may have no voters, and is then `None`.
    pub(crate) fn members(&mut self, field: &Field<'_>) -> Result<Option<Configuration>, Refusal> {
        if field.get("voters") == Field::Absent {
            return Err(field.refused("configuration", r#"an object like {"voters":["a","b"]}"#));
        }
        for key in field.keys().map(String::as_str) {
            let is_read = matches!(key, "voters" | "learners") || OUTGOING.contains(&key);
            if !is_read && !PLANS.contains(&key) && !field.get(key).is_blank() {
                self.ignored.in_configurations.insert(key.to_owned());
            }
        }

        let mut set = |what| {
            let (list, mut set) = (field.get(what), ServerSet::EMPTY);
            for name in list.names().ok_or_else(|| list.refused(what, "a list of names"))? {
                let server = self.server(&Field::Text(name.into()), what)?;
                if set.contains(server) {
                    return Err(list.refused(what, "different names"));
                } else if set.len() == ServerSet::CAPACITY {
                    return Err(too_large());
                }
                set.insert(server);
            }
            Ok(set)
        };
        let (voters, mut outgoing) = (set("voters")?, ServerSet::EMPTY);
        for name in OUTGOING {
            let named = set(name)?;
            if outgoing.is_empty() {
                outgoing = named;
            } else if !named.is_empty() && named != outgoing {
                return Err(field.refused("configuration", "one list of outgoing voters"));
            }
        }
        let learners = set("learners")?;
        self.voters.extend(voters.iter().chain(outgoing.iter()));
        let sets = (!voters.is_empty()).then_some((voters, outgoing, learners));
        sets.map(Configuration::try_from).transpose().map_err(|_| too_large())
    }

    /// Reads the configuration of a snapshot, which may be a bare list of voters. No quorum is taken
    /// from it, so its other fields raise no doubt.
    pub(crate) fn members_in_snapshot(
        &mut self,
        field: &Field<'_>,
    ) -> Result<Option<Configuration>, Refusal> {
        if field.is_blank() {
            return Ok(None);
        }
        let listed =
            field.names().map(|voters| Field::Other(Box::new(json!({ "voters": voters }))));
        let doubts = self.ignored.in_configurations.clone();
        let members = self.members(listed.as_ref().unwrap_or(field));
        self.ignored.in_configurations = doubts;
        members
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
