//! Reads the state of a server from its reply to INFO.

use crate::client::Client;
use quorate_kv::resp::Value;
use std::collections::BTreeMap;
use std::ops::Index;
use std::time::Duration;

/// A paused server accepts the connection, but does not reply.
const TIMEOUT: Duration = Duration::from_millis(500);

/// The fields in a reply to INFO. Indexing panics if the field is missing.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Info(BTreeMap<String, String>);

/// A leader and its term.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Leader {
    /// The index among the servers: 0 for n1.
    pub index: usize,
    /// The term in which it leads.
    pub term: u64,
}

/// Returns the state of the server at a client port, if it replies.
pub fn info(port: u16) -> Option<Info> {
    let mut client = Client::connect(port, TIMEOUT).ok()?;
    match client.request(&["INFO", "server", "quorate"]).ok()? {
        Value::Bulk(bytes) => Some(Info::parse(&String::from_utf8(bytes).ok()?)),
        _ => None,
    }
}

impl Info {
    fn parse(text: &str) -> Info {
        let pairs = text.lines().filter_map(|line| line.split_once(':'));
        Info(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect())
    }

    /// Returns a field that holds a number.
    pub fn number(&self, name: &str) -> Option<u64> {
        self.0.get(name)?.parse().ok()
    }

    /// Returns the index of the server that a field names.
    fn server(&self, name: &str) -> Option<usize> {
        self.0.get(name)?.strip_prefix('n')?.parse::<usize>().ok()?.checked_sub(1)
    }

    fn leader(&self) -> Option<Leader> {
        Some(Leader { index: self.server("leader")?, term: self.number("term")? })
    }
}

impl Index<&str> for Info {
    type Output = String;

    fn index(&self, name: &str) -> &String {
        self.0.get(name).unwrap_or_else(|| panic!("no field {name} in {self:?}"))
    }
}

/// Returns the leader of the newest term, if `quorum` servers name it and it has replied itself.
pub(crate) fn common_leader(infos: &[Info], quorum: usize) -> Option<Leader> {
    let named = || infos.iter().filter_map(Info::leader);
    let newest = named().max_by_key(|leader| leader.term)?;
    let agree = named().filter(|leader| *leader == newest).count();
    let has_replied = infos.iter().any(|info| info.server("server") == Some(newest.index));
    (agree >= quorum && has_replied).then_some(newest)
}

#[cfg(test)]
mod tests {
    use super::{Info, Leader, common_leader};

    fn info(id: u32, leader: &str, term: u64) -> Info {
        Info::parse(&format!("server:n{id}\r\nleader:{leader}\r\nterm:{term}"))
    }

    #[test]
    fn servers_agree_on_one_leader() {
        let all = [info(1, "n4", 2), info(4, "n4", 2), info(3, "n4", 2)];
        assert_eq!(common_leader(&all, 3), Some(Leader { index: 3, term: 2 }));
        assert_eq!(common_leader(&[info(1, "n1", 0)], 1), Some(Leader { index: 0, term: 0 }));
        for (index, other) in [(0, info(1, "n1", 2)), (1, info(4, "n4", 3)), (1, info(2, "n4", 2))]
        {
            let mut infos = all.clone();
            infos[index] = other;
            assert_eq!(common_leader(&infos, 3), None, "{infos:?}");
        }
        assert_eq!(common_leader(&[info(1, "none", 1), info(2, "none", 1)], 2), None);
        assert_eq!(common_leader(&[], 0), None);
    }

    #[test]
    fn a_deposed_leader_does_not_hide_the_new_one() {
        let infos = [info(1, "n1", 1), info(2, "n3", 2), info(3, "n3", 2)];
        assert_eq!(common_leader(&infos, 2), Some(Leader { index: 2, term: 2 }));
    }

    #[test]
    fn fields_are_parsed() {
        let text = "# Quorate\r\nserver:n3\r\nterm:7\r\nleader:n2\r\nlast_applied:5\r\n";
        let info = Info::parse(text);
        assert_eq!((info["server"].as_str(), info.server("server")), ("n3", Some(2)));
        assert_eq!(info.leader(), Some(Leader { index: 1, term: 7 }));
        assert_eq!((info.number("last_applied"), info.number("commit_index")), (Some(5), None));
        assert_eq!(Info::parse("server:n3\r\nterm:7\r\nleader:none").leader(), None);
    }
}
