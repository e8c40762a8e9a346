//! Builds the structure of an abstract state, relation by relation.
//!
//! The description has some relations that follow from others: the last entries of logs, the reign
//! of a leader, and the configurations under which entries were chosen. They are computed here.
//!
//! Every log begins with the same entry at index zero. Its leader is that of term zero, which all
//! servers elected. In the abstract state, this is the position before the first entry.

use super::tables::{Element, Shape, Tables};
use super::universe::{NoElement, Universe, applied_value, value_of};
use quorate_cluster::Command;
use quorate_core::{Entry, Index, Payload, Term};
use quorate_specification::rules;
use quorate_specification::{Abstract, is_near, last_position};

macro_rules! symbols {
    ($($name:ident($($argument:ident)*) $result:ident;)*) => {
        /// The number of each symbol in the vocabulary.
        #[derive(Clone, Debug)]
        pub(super) struct Symbols {
            $(pub(super) $name: usize,)*
        }

        impl Symbols {
            /// The names of all symbols, with the sorts of their arguments and results.
            pub(super) const ALL: &[(&str, &[&str], &str)] =
                &[$((stringify!($name), &[$(stringify!($argument)),*], stringify!($result)),)*];

            /// Takes numbers in the order of [`Symbols::ALL`].
            pub(super) fn numbered(mut numbers: impl Iterator<Item = usize>) -> Option<Symbols> {
                Some(Symbols { $($name: numbers.next()?,)* })
            }
        }
    };
}

symbols! {
    member(node quorum) Bool;
    of(quorum config) Bool;
    near(config config) Bool;
    conf(value) config;
    tle(term term) Bool;
    ile(index index) Bool;
    t0() term;
    i0() index;
    seen(node term) Bool;
    left(node term) Bool;
    log(node index term) Bool;
    lval(node index) value;
    used(node index) Bool;
    voted(node term node) Bool;
    cand(node term) Bool;
    clog(node term index term) Bool;
    cval(node term index) value;
    cused(node term index) Bool;
    cend(node term index term) Bool;
    vend(node term index term) Bool;
    started(term) Bool;
    lead(term) node;
    vq(term) quorum;
    first(term) index;
    last(term) index;
    tlog(term index term) Bool;
    tval(term index) value;
    tused(term index) Bool;
    reign(term index) Bool;
    acked(node term index) Bool;
    chosen(term index) Bool;
    cq(term index) quorum;
    applied(node index term value term index) Bool;
    between(config term term) Bool;
    beyond(config term index) Bool;
}

/// A structure under construction.
pub(super) struct StructureBuilder<'a> {
    pub(super) symbols: &'a Symbols,
    pub(super) shape: &'a Shape,
    pub(super) universe: &'a Universe,
    pub(super) tables: Tables,
}

/// The symbols for the terms, the payloads and the length of a log.
struct LogSymbols {
    entries: usize,
    content: usize,
    reach: usize,
}

impl StructureBuilder<'_> {
    fn set(&mut self, symbol: usize, arguments: &[Element], value: Element) {
        self.tables.set(self.shape, symbol, arguments, value);
    }

    fn holds(&mut self, symbol: usize, arguments: &[Element]) {
        self.set(symbol, arguments, 1);
    }

    /// Adds everything.
    ///
    /// # Errors
    /// Fails if the universe lacks an element of the state.
    pub(super) fn build(mut self, state: &Abstract<Command>) -> Result<Tables, NoElement> {
        self.orders()?;
        self.configurations()?;
        self.nodes(state)?;
        self.elections(state)?;
        self.first_leader(state)?;
        self.leaders(state)?;
        self.acknowledged(state)?;
        self.chosen(state)?;
        self.applied(state)?;
        Ok(self.tables)
    }

    fn orders(&mut self) -> Result<(), NoElement> {
        let (symbols, universe) = (self.symbols, self.universe);
        let last_term = universe.term(universe.last_term)?;
        for term in 0..=last_term {
            (term..=last_term).for_each(|later| self.holds(symbols.tle, &[term, later]));
        }
        let last_index = universe.index(universe.last_index)?;
        for index in 0..=last_index {
            (index..=last_index).for_each(|later| self.holds(symbols.ile, &[index, later]));
        }
        self.set(symbols.t0, &[], universe.term(Term::ZERO)?);
        self.set(symbols.i0, &[], universe.index(Index::ZERO)?);
        Ok(())
    }

    fn configurations(&mut self) -> Result<(), NoElement> {
        let (symbols, universe) = (self.symbols, self.universe);
        for (quorum, members) in (0..).zip(&universe.majorities) {
            for server in members.iter() {
                self.holds(symbols.member, &[universe.node(server)?, quorum]);
            }
        }
        for (element, configuration) in (0..).zip(&universe.configurations) {
            for (quorum, members) in (0..).zip(&universe.majorities) {
                let is_majority = rules::is_quorum(configuration, *members);
                self.set(symbols.of, &[quorum, element], Element::from(is_majority));
            }
            for (other, near) in (0..).zip(&universe.configurations) {
                let is_near = is_near(configuration, near);
                self.set(symbols.near, &[element, other], Element::from(is_near));
            }
        }
        for (value, (_, configuration)) in (0..).zip(&universe.values) {
            self.set(symbols.conf, &[value], universe.configuration(configuration)?);
        }
        Ok(())
    }

    /// Adds a log, with the entry that all logs share. `owner` contains the first arguments of its
    /// symbols.
    fn log(
        &mut self,
        LogSymbols { entries, content, reach }: LogSymbols,
        owner: &[Element],
        state: &Abstract<Command>,
        log: &[Entry<Command>],
    ) -> Result<(), NoElement> {
        let shared = Entry { term: Term::ZERO, payload: Payload::NoOp };
        let mut configuration = state.founders;
        for (index, entry) in (0..).map(Index).zip([&shared].into_iter().chain(log)) {
            let index = self.universe.index(index)?;
            let term = self.universe.term(entry.term)?;
            let value = value_of(&entry.payload, configuration);
            configuration = value.1;
            let value = self.universe.value(&value)?;
            let at = |more: &[Element]| [owner, more].concat();
            self.holds(entries, &at(&[index, term]));
            self.set(content, &at(&[index]), value);
            self.holds(reach, &at(&[index]));
        }
        Ok(())
    }

    fn nodes(&mut self, state: &Abstract<Command>) -> Result<(), NoElement> {
        let symbols = self.symbols;
        for (server, node) in &state.nodes {
            let (server, current) = (self.universe.node(*server)?, self.universe.term(node.term)?);
            (0..=current).for_each(|term| self.holds(symbols.seen, &[server, term]));
            (0..current).for_each(|term| self.holds(symbols.left, &[server, term]));
            self.log(
                LogSymbols { entries: symbols.log, content: symbols.lval, reach: symbols.used },
                &[server],
                state,
                &node.log,
            )?;
        }
        Ok(())
    }

    fn elections(&mut self, state: &Abstract<Command>) -> Result<(), NoElement> {
        let (symbols, universe) = (self.symbols, self.universe);
        for ((term, voter), candidate) in &state.voted {
            let (voter, in_term) = (universe.node(*voter)?, universe.term(*term)?);
            self.holds(symbols.voted, &[voter, in_term, universe.node(*candidate)?]);
            if let Some(log) = state.candidates.get(&(*term, *candidate)) {
                let end = universe.position(last_position(log))?;
                self.holds(symbols.vend, &[&[voter, in_term], &end[..]].concat());
            }
        }
        for ((term, candidate), log) in &state.candidates {
            let standing = [universe.node(*candidate)?, universe.term(*term)?];
            self.holds(symbols.cand, &standing);
            self.log(
                LogSymbols { entries: symbols.clog, content: symbols.cval, reach: symbols.cused },
                &standing,
                state,
                log,
            )?;
            let end = universe.position(last_position(log))?;
            self.holds(symbols.cend, &[&standing, &end[..]].concat());
        }
        Ok(())
    }

    /// Adds the leader of term zero, which all servers elected.
    fn first_leader(&mut self, state: &Abstract<Command>) -> Result<(), NoElement> {
        let (symbols, universe) = (self.symbols, self.universe);
        let (term, index) = (universe.term(Term::ZERO)?, universe.index(Index::ZERO)?);
        let leader = 0;
        for server in state.nodes.keys() {
            self.holds(symbols.voted, &[universe.node(*server)?, term, leader]);
        }
        self.holds(symbols.cand, &[leader, term]);
        self.holds(symbols.started, &[term]);
        self.set(symbols.lead, &[term], leader);
        self.set(symbols.vq, &[term], universe.quorum(state.founders.voters())?);
        self.set(symbols.first, &[term], index);
        self.set(symbols.last, &[term], index);
        self.holds(symbols.reign, &[term, index]);
        self.log(
            LogSymbols { entries: symbols.tlog, content: symbols.tval, reach: symbols.tused },
            &[term],
            state,
            &[],
        )
    }

    fn leaders(&mut self, state: &Abstract<Command>) -> Result<(), NoElement> {
        let (symbols, universe) = (self.symbols, self.universe);
        for (number, leader) in &state.leaders {
            let term = universe.term(*number)?;
            self.holds(symbols.started, &[term]);
            self.set(symbols.lead, &[term], universe.node(leader.server)?);
            self.set(symbols.vq, &[term], universe.quorum(leader.votes)?);
            self.log(
                LogSymbols { entries: symbols.tlog, content: symbols.tval, reach: symbols.tused },
                &[term],
                state,
                &leader.log,
            )?;
            let last = Index(leader.log.len() as u64);
            let first = leader.log.iter().position(|entry| entry.term == *number);
            let first = first.map_or(Index::ZERO, |place| Index(place as u64 + 1));
            self.set(symbols.first, &[term], universe.index(first)?);
            self.set(symbols.last, &[term], universe.index(last)?);
            for index in (leader.reign(*number).0..=last.0).map(Index) {
                self.holds(symbols.reign, &[term, universe.index(index)?]);
            }
        }
        Ok(())
    }

    fn acknowledged(&mut self, state: &Abstract<Command>) -> Result<(), NoElement> {
        let (symbols, universe) = (self.symbols, self.universe);
        for ((term, server), last) in &state.acked {
            let (server, term) = (universe.node(*server)?, universe.term(*term)?);
            for index in 0..=universe.index(*last)? {
                self.holds(symbols.acked, &[server, term, index]);
            }
        }
        Ok(())
    }

    fn chosen(&mut self, state: &Abstract<Command>) -> Result<(), NoElement> {
        let (symbols, universe) = (self.symbols, self.universe);
        let newest = universe.term(universe.last_term)?;
        for (number, indices) in &state.chosen {
            let term = universe.term(*number)?;
            let log = state.leader_log(*number);
            for (place, acknowledged) in indices {
                let index = universe.index(*place)?;
                self.holds(symbols.chosen, &[term, index]);
                self.set(symbols.cq, &[term, index], universe.quorum(*acknowledged)?);
                let configuration = universe.configuration(&state.configuration_at(log, *place))?;
                for earlier in 0..term {
                    for later in term + 1..=newest {
                        self.holds(symbols.between, &[configuration, earlier, later]);
                    }
                }
                for before in 0..index {
                    self.holds(symbols.beyond, &[configuration, term, before]);
                }
            }
        }
        Ok(())
    }

    fn applied(&mut self, state: &Abstract<Command>) -> Result<(), NoElement> {
        let (symbols, universe) = (self.symbols, self.universe);
        for ((server, index), entries) in &state.applied {
            for (chooser, entry) in entries {
                let applied = [
                    universe.node(*server)?,
                    universe.index(*index)?,
                    universe.term(entry.term)?,
                    universe.value(&applied_value(state, *index, chooser.term, entry))?,
                    universe.term(chooser.term)?,
                    universe.index(chooser.index)?,
                ];
                self.holds(symbols.applied, &applied);
            }
        }
        Ok(())
    }
}
