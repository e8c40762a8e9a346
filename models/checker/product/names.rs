//! Numbers values together with their renamed versions, so that a renaming is one lookup.

use crate::fast::place_of;
use quorate_cluster::{Permute, Setup};
use quorate_core::{Configuration, ServerId};
use quorate_specification::assumptions::{keeps_first_configuration, permutations};
use rustc_hash::FxHashMap;
use std::hash::{Hash, Hasher};
use std::ops::Range;
use xxhash_rust::xxh3::xxh3_128;

/// The number of a value in its table.
pub(super) type Id = u32;

/// The number of a renaming.
pub(super) type Renaming = usize;

/// The renaming that keeps all names.
pub(super) const IDENTITY: Renaming = 0;

/// The greatest number of servers.
pub(super) const MAX_SERVERS: usize = Configuration::MAX_VOTERS;

/// The number of servers that exchange their names. Each step runs under all renamings, and five
/// servers have 120 of them.
const RENAMED_SERVERS: usize = 5;

/// The renamings of the servers.
pub(super) struct Names {
    /// For each renaming, the new name of each server.
    orders: Vec<Vec<ServerId>>,
    /// By two renamings, the one that applies both.
    products: Vec<Renaming>,
    inverses: Vec<Renaming>,
}

impl Names {
    /// Returns the renamings that keep the first configuration.
    pub(super) fn symmetric(setup: &Setup) -> Names {
        let ids = Vec::from_iter(setup.ids());
        let (renamed, fixed) = ids.split_at(ids.len().min(RENAMED_SERVERS));
        let mut orders = permutations(renamed);
        orders.iter_mut().for_each(|order| order.extend(fixed));
        orders.retain(|order| keeps_first_configuration(setup, order));
        Names::of(orders)
    }

    /// Returns only the identity.
    pub(super) fn fixed(setup: &Setup) -> Names {
        Names::of(vec![setup.ids().collect()])
    }

    fn of(orders: Vec<Vec<ServerId>>) -> Names {
        let mut products = Vec::new();
        let mut inverses = Vec::new();
        for first in &orders {
            for (renaming, second) in orders.iter().enumerate() {
                let both = Vec::from_iter(first.iter().map(|id| second[place_of(*id)]));
                let product = orders.binary_search(&both).expect("a sorted group of renamings");
                products.push(product);
                if product == IDENTITY {
                    inverses.push(renaming);
                }
            }
        }
        Names { orders, products, inverses }
    }

    pub(super) const fn all(&self) -> Range<Renaming> {
        0..self.orders.len()
    }

    /// Returns the number of servers.
    pub(super) fn servers(&self) -> usize {
        self.orders[IDENTITY].len()
    }

    /// Returns a renamed value. An edited core may name a server that the model lacks; it keeps that name.
    pub(super) fn apply<T: Permute>(&self, value: &T, renaming: Renaming) -> T {
        let order = &self.orders[renaming];
        value.permute(&|id| order.get(place_of(id)).copied().unwrap_or(id))
    }

    /// Returns the place to which a renaming moves the server at a place.
    pub(super) fn place(&self, place: usize, renaming: Renaming) -> usize {
        place_of(self.orders[renaming][place])
    }

    pub(super) fn then(&self, first: Renaming, second: Renaming) -> Renaming {
        self.products[first * self.orders.len() + second]
    }

    pub(super) fn inverse(&self, renaming: Renaming) -> Renaming {
        self.inverses[renaming]
    }
}

/// Numbers values in the order of their first appearance. It recognises them by a hash of 128 bits.
#[derive(Default)]
pub(super) struct Numbering {
    by_hash: FxHashMap<u128, Id>,
    bytes: Bytes,
}

impl Numbering {
    pub(super) fn len(&self) -> usize {
        self.by_hash.len()
    }

    /// Returns the number of a value. A new one gets the former [length](Self::len).
    pub(super) fn number(&mut self, value: &impl Hash) -> Id {
        self.bytes.0.clear();
        value.hash(&mut self.bytes);
        let next = self.by_hash.len() as Id;
        *self.by_hash.entry(xxh3_128(&self.bytes.0)).or_insert(next)
    }
}

/// Collects the bytes of a value. Hashing them at once is several times as fast as field by field.
#[derive(Default)]
struct Bytes(Vec<u8>);

impl Hasher for Bytes {
    #[inline(always)]
    fn write(&mut self, bytes: &[u8]) {
        self.0.extend_from_slice(bytes);
    }

    fn finish(&self) -> u64 {
        xxh3_128(&self.0) as u64
    }
}

/// The ids of values under all names, without the values.
pub(super) struct Ids {
    numbering: Numbering,
    /// By id and renaming, the id of the renamed value.
    renamed: Vec<Id>,
    renamings: usize,
}

impl Ids {
    pub(super) fn new(names: &Names) -> Ids {
        Ids { numbering: Numbering::default(), renamed: Vec::new(), renamings: names.all().len() }
    }

    /// Returns the id of a value. A new one is numbered under all names. `keep` gets each distinct version
    /// with its renaming, in the order of their ids, and so the value itself first.
    pub(super) fn of<T: Permute + Hash>(
        &mut self,
        names: &Names,
        value: &T,
        mut keep: impl FnMut(Renaming, &T),
    ) -> Id {
        let known = self.numbering.len();
        let id = self.numbering.number(value);
        if (id as usize) < known {
            return id;
        }

        keep(IDENTITY, value);
        let mut versions = vec![id];
        let mut distinct = vec![IDENTITY];
        for renaming in names.all().skip(1) {
            let renamed = names.apply(value, renaming);
            let known = self.numbering.len();
            versions.push(self.numbering.number(&renamed));
            if self.numbering.len() > known {
                distinct.push(renaming);
                keep(renaming, &renamed);
            }
        }

        for first in distinct {
            self.renamed.extend(names.all().map(|second| versions[names.then(first, second)]));
        }
        id
    }

    pub(super) fn rename(&self, id: Id, renaming: Renaming) -> Id {
        self.renamed[id as usize * self.renamings + renaming]
    }
}

/// Values under all names. The first one has the id 0.
pub(super) struct Table<T> {
    ids: Ids,
    values: Vec<T>,
}

impl<T: Permute + Clone + Hash> Table<T> {
    pub(super) fn new(names: &Names) -> Table<T> {
        Table { ids: Ids::new(names), values: Vec::new() }
    }

    pub(super) const fn len(&self) -> usize {
        self.values.len()
    }

    pub(super) fn id(&mut self, names: &Names, value: &T) -> Id {
        self.ids.of(names, value, |_, version| self.values.push(version.clone()))
    }

    pub(super) fn get(&self, id: Id) -> &T {
        &self.values[id as usize]
    }

    pub(super) fn rename(&self, id: Id, renaming: Renaming) -> Id {
        self.ids.rename(id, renaming)
    }
}

/// Returns the item of an id in a list that grows on demand.
pub(super) fn item_of<T: Default>(list: &mut Vec<T>, id: Id) -> &mut T {
    let index = id as usize;
    if list.len() <= index {
        list.resize_with(index + 1, T::default);
    }
    &mut list[index]
}
