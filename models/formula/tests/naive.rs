//! A second definition of the values and variables of the subset. It shares no code with the
//! crate, and copies everything.

use quorate_cluster::{Cluster, Entry, Log};
use quorate_core::{Index, Payload, Role, ServerId, ServerSet};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Naive {
    Bool(bool),
    Int(i64),
    /// A server, a role or the value of an entry.
    Atom(String),
    Set(BTreeSet<Naive>),
    Seq(Vec<Naive>),
    Record(BTreeMap<&'static str, Naive>),
    Function(BTreeMap<Naive, Naive>),
}

use Naive::{Atom, Bool, Function, Int, Record, Seq, Set};

pub(crate) type Variables = BTreeMap<String, Naive>;

impl Naive {
    pub(crate) fn is_true(&self) -> bool {
        let Bool(truth) = self else { panic!("{self:?}") };
        *truth
    }

    pub(crate) fn elements(&self) -> Vec<Naive> {
        match self {
            Set(elements) => elements.iter().cloned().collect(),
            Seq(items) => items.clone(),
            _ => panic!("{self:?}"),
        }
    }
}

fn set(elements: impl IntoIterator<Item = Naive>) -> Naive {
    Set(elements.into_iter().collect())
}

fn server(id: Option<ServerId>) -> Naive {
    Atom(id.map_or("Nil".to_owned(), |id| id.to_string()))
}

fn servers(ids: ServerSet) -> Naive {
    set(ids.iter().map(Some).map(server))
}

fn entry(entry: &Entry) -> Naive {
    let value = match &entry.payload {
        Payload::NoOp => "NoOp".to_owned(),
        other => format!("{other:?}"),
    };
    Record([("term", Int(entry.term.0 as i64)), ("value", Atom(value))].into())
}

/// Returns the variables and the constants of a state.
pub(crate) fn variables(cluster: &Cluster) -> Variables {
    let (int, history) = (|number: u64| Int(number as i64), &cluster.history);
    let ids = || cluster.servers.iter().map(|server| server.state.id);
    let whole = |log: &Log| {
        let at = |n| log.get(Index(n)).unwrap_or_else(|| &history.committed[n as usize - 1].entry);
        Seq((1..=log.last_index().0).map(at).map(entry).collect())
    };
    let mut functions: BTreeMap<&str, BTreeMap<Naive, Naive>> = BTreeMap::new();
    for quorate_cluster::Server { state, disk } in &cluster.servers {
        let (role, votes) = match &state.role {
            Role::Follower(_) => ("Follower", set([])),
            Role::Candidate(candidate) => ("Candidate", servers(candidate.votes)),
            Role::Leader(_) => ("Leader", set([])),
        };
        let known_leader = match &state.role {
            Role::Follower(follower) => follower.leader,
            Role::Candidate(_) => None,
            Role::Leader(_) => Some(state.id),
        };
        let peers = || {
            ids().map(|id| {
                (server(Some(id)), state.role.leader().and_then(|leader| leader.progress_of(id)))
            })
        };
        let next = peers().map(|(id, peer)| (id, int(peer.map_or(1, |peer| peer.next_index.0))));
        let matched =
            peers().map(|(id, peer)| (id, int(peer.map_or(0, |peer| peer.match_index.0))));
        for (name, value) in [
            ("currentTerm", int(state.current_term.0)),
            ("state", Atom(role.to_owned())),
            ("votedFor", server(state.voted_for)),
            ("leader", server(known_leader)),
            ("commitIndex", int(state.commit_index.0)),
            ("lastApplied", int(state.last_applied.0)),
            ("votesGranted", votes),
            ("nextIndex", Function(next.collect())),
            ("matchIndex", Function(matched.collect())),
            ("voters", servers(state.configuration().voters())),
            ("outgoing", servers(state.configuration().outgoing())),
            ("learners", servers(state.configuration().learners())),
            ("initialVoters", servers(state.first_configuration.voters())),
            ("durableTerm", int(disk.term.0)),
            ("durableVote", server(disk.voted_for)),
            ("log", whole(&state.log)),
            ("durableLog", whole(&disk.log)),
        ] {
            functions.entry(name).or_default().insert(server(Some(state.id)), value);
        }
    }
    let leaders = history.leaders.iter().flat_map(|(term, ids)| {
        ids.iter()
            .map(move |id| Record([("term", int(term.0)), ("server", server(Some(id)))].into()))
    });
    let others = [
        ("Server", servers(ids().collect())),
        ("committed", Seq(history.committed.iter().map(|known| entry(&known.entry)).collect())),
        ("committedIn", Seq(history.committed.iter().map(|known| int(known.term.0)).collect())),
        ("leaders", set(leaders)),
    ];
    let all = functions.into_iter().map(|(name, pairs)| (name, Function(pairs))).chain(others);
    all.map(|(name, value)| (name.to_owned(), value)).collect()
}

/// Applies an operator, as *Specifying Systems* defines it. `None` is an undefined value.
pub(crate) fn apply(operator: &str, operands: &[Naive]) -> Option<Naive> {
    let item = |items: &[Naive], n: i64| items.get(usize::try_from(n - 1).ok()?).cloned();
    Some(match (operator, operands) {
        ("=" | "<=>", [a, b]) => Bool(a == b),
        ("#", [a, b]) => Bool(a != b),
        ("~", [Bool(a)]) => Bool(!a),
        ("<", [Int(a), Int(b)]) => Bool(a < b),
        (">", [Int(a), Int(b)]) => Bool(a > b),
        ("<=", [Int(a), Int(b)]) => Bool(a <= b),
        (">=", [Int(a), Int(b)]) => Bool(a >= b),
        ("+", [Int(a), Int(b)]) => Int(a + b),
        ("-", [Int(a), Int(b)]) => Int(a - b),
        ("-", [Int(a)]) => Int(-a),
        ("*", [Int(a), Int(b)]) => Int(a * b),
        ("%", [Int(a), Int(b)]) => Int((0..*b).find(|rest| (a - rest) % b == 0)?),
        (r"\div", [Int(a), Int(b)]) => {
            Int((0..*b).find(|rest| (a - rest) % b == 0).map(|rest| (a - rest) / b)?)
        }
        ("..", [Int(a), Int(b)]) => set((*a..=*b).map(Int)),
        (r"\in", [a, Set(b)]) => Bool(b.contains(a)),
        (r"\notin", [a, Set(b)]) => Bool(!b.contains(a)),
        (r"\subseteq", [Set(a), Set(b)]) => Bool(a.is_subset(b)),
        (r"\cup", [Set(a), Set(b)]) => Set(a | b),
        (r"\cap", [Set(a), Set(b)]) => Set(a & b),
        (r"\", [Set(a), Set(b)]) => Set(a - b),
        ("SUBSET", [Set(all)]) => set((0..1 << all.len()).map(|bits: u32| {
            set(all.iter().zip(0..).filter(|(_, bit)| bits >> bit & 1 == 1).map(|(x, _)| x.clone()))
        })),
        ("UNION", [Set(sets)]) => set(sets.iter().flat_map(Naive::elements)),
        ("Cardinality" | "Len", [all]) => Int(all.elements().len() as i64),
        ("Min" | "Head", [all]) => all.elements().first()?.clone(),
        ("Max" | "Last", [all]) => all.elements().last()?.clone(),
        ("Tail", [Seq(items)]) => Seq(items.get(1..)?.to_vec()),
        ("Append", [Seq(items), last]) => Seq([items, std::slice::from_ref(last)].concat()),
        (r"\o", [Seq(a), Seq(b)]) => Seq([&a[..], b].concat()),
        ("SubSeq", [Seq(items), Int(m), Int(n)]) => {
            Seq((*m..=*n).map(|n| item(items, n)).collect::<Option<_>>()?)
        }
        ("IsPrefix", [Seq(a), Seq(b)]) => Bool(b.starts_with(a)),
        ("Range", [Seq(items)]) => set(items.clone()),
        ("DOMAIN", [Seq(items)]) => set((1..=items.len() as i64).map(Int)),
        ("DOMAIN", [Function(pairs)]) => set(pairs.keys().cloned()),
        ("[", [Seq(items), Int(n)]) => item(items, *n)?,
        ("[", [Function(pairs), argument]) => pairs.get(argument)?.clone(),
        ("{", all) => set(all.to_vec()),
        ("<<", all) => Seq(all.to_vec()),
        ("entry", [value, term]) => {
            Record([("term", term.clone()), ("value", value.clone())].into())
        }
        (field, [Record(fields)]) => fields[field].clone(),
        _ => panic!("{operator} {operands:?}"),
    })
}
