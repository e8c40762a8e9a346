//! Trusted: the meaning of the functions of `core` and `alloc`. The core can call the public ones.
//!
//! `usize` has 64 bits. `List` is `Vec`, `VecDeque`, a slice or an array. `Any` is each type.

enum Option<T> {
    None,
    Some(T),
}
enum Result<T, E> {
    Ok(T),
    Err(E),
}
enum Ordering {
    Less,
    Equal,
    Greater,
}
struct RangeTo {
    limit: Option<usize>,
}

/// An iterator. Its items are those of the slots that are `Some`. Adaptors are evaluated at once,
/// which `list` permits only for closures without effects.
struct Iter {
    slots: _,
}

// Operators and macros
fn add(a: &_, b: &_) -> _ {
    sum(a, b)
}
fn subtract(a: &_, b: &_) -> _ {
    sum(a, negative(b))
}
fn negate(a: &_) -> _ {
    negative(a)
}
fn divide(a: &_, b: &_) -> _ {
    quotient(a, b)
}
fn repeated(item: _, len: _) -> _ {
    list(len, 0, |_| item)
}
fn range(from: _, to: _) -> Iter {
    Iter {
        slots: list(max(to - from, 0), ite(is_constant(to - from), 0, from), |k| {
            Some(like(from + k, from, to))
        }),
    }
}
fn range_inclusive(from: _, to: _) -> Iter {
    range(from, to + 1)
}
fn range_to(end: _) -> RangeTo {
    RangeTo { limit: Some(end) }
}
fn range_full() -> RangeTo {
    RangeTo { limit: None }
}

fn no_panic(holds: bool) {
    lemma("no panic", holds, ["facts:ground", "facts"]);
}
fn slots_of(over: _) -> _ {
    over.into_iter().slots
}

impl Any {
    pub fn clone(&self) -> _ {
        unborrowed(self)
    }
    pub fn min(self, other: _) -> _ {
        min(self, other)
    }
    pub fn max(self, other: _) -> _ {
        max(self, other)
    }
    pub fn cmp(&self, other: _) -> Ordering {
        ite(self < other, Ordering::Less, ite(self == other, Ordering::Equal, Ordering::Greater))
    }
    pub fn into(self) -> _ {
        pending("from", self)
    }
}

impl mem {
    pub fn replace(place: &mut _, new: _) -> _ {
        let old = *place;
        *place = new;
        old
    }
    pub fn take(place: &mut _) -> _ {
        mem::replace(place, default_like(*place))
    }
    pub fn swap(a: &mut _, b: &mut _) {
        *a = mem::replace(b, *a);
    }
}

impl Box {
    /// A box is its content here, so `Box::as_mut` would be mistaken for `Option::as_mut`.
    pub fn new(value: _) -> _ {
        if is_option(value) {
            refuse("a boxed `Option`", "Use the `Option` without the box")
        } else {
            unborrowed(value)
        }
    }
}

/// Refuses a `&mut` where the library would treat it as the value behind it.
fn unborrowed(value: _) -> _ {
    if borrows(value) { refuse("a copy of a `&mut` or closure", "Use the original") } else { value }
}

impl Bool {
    pub fn then(self, f: _) -> _ {
        if self { Some(f()) } else { None }
    }
    pub fn then_some(self, value: _) -> _ {
        ite(self, Some(value), None)
    }
    fn widened(self) -> u64 {
        ite(self, 1, 0)
    }
}

/// Returns a number with the type of `a` and `b`.
fn like(number: _, a: _, b: _) -> _ {
    if is_wide(a) || is_wide(b) { wide(number) } else { narrow(number) }
}
fn wide(number: _) -> u64 {
    number
}
fn narrow(number: _) -> u32 {
    number
}
/// Returns a number if its type is known to have 64 bits. A literal alone does not tell that.
fn of_64_bits(number: _) -> u64 {
    if is_wide(number) {
        number
    } else {
        refuse(
            "an integer that may not have 64 bits",
            "Use `u64`, as in `1u64`, `x: u64` or `u64::from(id.get())`",
        )
    }
}

impl u64 {
    pub const MAX: u64 = 18_446_744_073_709_551_615;
    /// Rust has this conversion only for types whose values all fit.
    pub fn from(value: _) -> u64 {
        value.widened()
    }
    pub fn try_from(number: _) -> _ {
        Ok(of_64_bits(number))
    }
}

impl usize {
    pub const MAX: usize = u64::MAX;
    pub fn try_from(number: _) -> _ {
        u64::try_from(number)
    }
}

impl NonZeroU32 {
    pub fn new(number: u32) -> _ {
        (number != 0).then_some(number)
    }
}

/// No integer of the core is negative, because it can make none.
impl Int {
    pub fn get(self) -> u32 {
        self
    }
    fn widened(self) -> u64 {
        self
    }
    pub fn saturating_add(self, other: _) -> _ {
        min(of_64_bits(self + other), u64::MAX)
    }
    pub fn saturating_sub(self, other: _) -> _ {
        max(of_64_bits(self - other), 0)
    }
    pub fn saturating_mul(self, other: _) -> _ {
        min(of_64_bits(product(self, other)), u64::MAX)
    }
    pub fn checked_add(self, other: _) -> _ {
        (self + other <= u64::MAX).then_some(of_64_bits(self + other))
    }
    pub fn checked_sub(self, other: _) -> _ {
        (other <= self).then_some(of_64_bits(self - other))
    }
    pub fn abs_diff(self, other: _) -> _ {
        max(self, other) - min(self, other)
    }
    /// `/` refuses each divisor but a positive constant.
    pub fn checked_div(self, other: _) -> _ {
        Some(self / other)
    }
    pub fn checked_rem(self, other: _) -> _ {
        Some(self - product(self / other, other))
    }
    pub fn midpoint(self, other: _) -> _ {
        (self + other) / 2
    }
    pub fn div_euclid(self, other: _) -> _ {
        self / other
    }
    pub fn div_ceil(self, other: _) -> _ {
        (self + other - 1) / other
    }
}

impl Result {
    pub fn ok(self) -> _ {
        if let Ok(value) = self { Some(value) } else { None }
    }
    pub fn is_ok(&self) -> bool {
        matches!(self, Ok(_))
    }
    pub fn is_err(&self) -> bool {
        matches!(self, Err(_))
    }
    pub fn unwrap_or(self, other: _) -> _ {
        if let Ok(value) = self { value } else { other }
    }
}

impl Option {
    pub fn default() -> _ {
        None
    }
    pub fn as_ref(&self) -> _ {
        self
    }
    pub fn as_mut(&mut self) -> _ {
        if let Some(value) = self { Some(value) } else { None }
    }
    pub fn take(&mut self) -> _ {
        mem::replace(self, None)
    }
    pub fn replace(&mut self, value: _) -> _ {
        mem::replace(self, Some(value))
    }
    pub fn cloned(self) -> _ {
        self.map(|value| unborrowed(&value))
    }
    pub fn copied(self) -> _ {
        self.map(|value| &value)
    }
    pub fn iter(&self) -> Iter {
        Iter { slots: [self] }
    }
    pub fn into_iter(self) -> Iter {
        self.iter()
    }
    pub fn is_some(&self) -> bool {
        matches!(self, Some(_))
    }
    pub fn is_none(&self) -> bool {
        matches!(self, None)
    }
    pub fn is_some_and(self, f: _) -> bool {
        if let Some(value) = self { f(value) } else { false }
    }
    pub fn is_none_or(self, f: _) -> bool {
        if let Some(value) = self { f(value) } else { true }
    }
    pub fn map(self, f: _) -> _ {
        if let Some(value) = self { Some(f(value)) } else { None }
    }
    pub fn map_or(self, other: _, f: _) -> _ {
        if let Some(value) = self { f(value) } else { other }
    }
    pub fn map_or_else(self, other: _, f: _) -> _ {
        if let Some(value) = self { f(value) } else { other() }
    }
    pub fn ok_or(self, error: _) -> _ {
        self.map_or(Err(error), Ok)
    }
    pub fn zip(self, other: _) -> _ {
        Some((self?, other?))
    }
    pub fn flatten(self) -> _ {
        self?
    }
    pub fn and(self, other: _) -> _ {
        self.and_then(|_| other)
    }
    pub fn and_then(self, f: _) -> _ {
        if let Some(value) = self { f(value) } else { None }
    }
    pub fn filter(self, f: _) -> _ {
        if self.is_some_and(|value| f(&value)) { self } else { None }
    }
    pub fn or(self, other: _) -> _ {
        self.or_else(|| other)
    }
    pub fn or_else(self, f: _) -> _ {
        if self.is_some() { self } else { f() }
    }
    pub fn unwrap_or(self, other: _) -> _ {
        if let Some(value) = self { value } else { other }
    }
    pub fn unwrap_or_else(self, f: _) -> _ {
        if let Some(value) = self { value } else { f() }
    }
    pub fn unwrap_or_default(self) -> _ {
        self.unwrap_or_else(|| default_like(field(self, "Some.0")))
    }
}

impl Vec {
    pub fn new() -> _ {
        []
    }
    pub fn default() -> _ {
        []
    }
    pub fn with_capacity(_: _) -> _ {
        []
    }
    pub fn from_iter(items: _) -> _ {
        mapped(items_of(items, false), |item| unborrowed(item))
    }
}

impl VecDeque {
    pub fn new() -> _ {
        []
    }
}

impl List {
    pub fn len(&self) -> usize {
        length(self)
    }
    pub fn is_empty(&self) -> bool {
        length(self) == 0
    }
    pub fn get(&self, k: _) -> _ {
        ite(k < length(self), Some(self[k]), None)
    }
    pub fn first(&self) -> _ {
        self.get(0)
    }
    pub fn front(&self) -> _ {
        self.get(0)
    }
    pub fn last(&self) -> _ {
        ite(0 < length(self), Some(self[length(self) - 1]), None)
    }
    pub fn back(&self) -> _ {
        self.last()
    }
    pub fn get_mut(&mut self, k: _) -> _ {
        ite(k < self.len(), Some(&mut self[k]), None)
    }
    pub fn first_mut(&mut self) -> _ {
        self.get_mut(0)
    }
    pub fn last_mut(&mut self) -> _ {
        self.get_mut(max(self.len() - 1, 0))
    }
    pub fn to_vec(&self) -> _ {
        unborrowed(self)
    }
    pub fn split_at(&self, k: usize) -> _ {
        no_panic(k <= length(self));
        (window(self, 0, k), skipped(self, k))
    }
    pub fn contains(&self, wanted: _) -> bool {
        !each(self, |item| item != wanted)
    }
    pub fn iter(&self) -> Iter {
        Iter { slots: mapped(self, Some) }
    }
    pub fn into_iter(self) -> Iter {
        self.iter()
    }
    pub fn iter_mut(&mut self) -> Iter {
        Iter { slots: list(self.len(), base(self), |k| Some(&mut self[k])) }
    }
    pub fn push(&mut self, item: _) {
        *self = joined(*self, [item]);
    }
    pub fn push_back(&mut self, item: _) {
        self.push(item);
    }
    pub fn push_front(&mut self, item: _) {
        *self = joined([item], *self);
    }
    pub fn extend(&mut self, items: _) {
        *self = joined(*self, Vec::from_iter(items));
    }
    pub fn retain(&mut self, keeps: _) {
        *self = dense(self.iter().filter(keeps));
    }
    pub fn clear(&mut self) {
        *self = [];
    }
    pub fn truncate(&mut self, len: usize) {
        *self = window(*self, 0, min(len, self.len()));
    }
    pub fn split_off(&mut self, k: usize) -> _ {
        let (first, second) = self.split_at(k);
        *self = first;
        second
    }
    pub fn pop(&mut self) -> _ {
        self.pop_back()
    }
    pub fn pop_back(&mut self) -> _ {
        mem::replace(self, window(*self, 0, max(self.len() - 1, 0))).last()
    }
    pub fn pop_front(&mut self) -> _ {
        mem::replace(self, skipped(*self, min(1, self.len()))).first()
    }
    pub fn pop_front_if(&mut self, holds: _) -> _ {
        if 0 < self.len() && unchanged(holds, self[0]) { self.pop_front() } else { None }
    }
    pub fn drain(&mut self, range: RangeTo) -> Iter {
        let count = range.limit.unwrap_or(self.len());
        no_panic(count <= self.len());
        window(mem::replace(self, skipped(*self, count)), 0, count).iter()
    }
    /// Sorts a list of indices with a constant length, the greatest first.
    pub fn sort_unstable_by(&mut self, compare: _) {
        let (a, b) = (named::<Index>("sorted.a"), named::<Index>("sorted.b"));
        if !is_constant(self.len()) || !same(list(1, 0, |_| compare(a, b)), [b.cmp(a)]) {
            refuse("this order", "Use `sort_unstable_by(|a, b| b.cmp(a))` on an array of `Index`");
        }
        // Element k is the greatest index that more than k elements reach.
        let ranked = mapped(*self, |x| (x, self.iter().filter(|y| y >= x).count()));
        *self = list(self.len(), 0, |k| {
            let mut best = Index(0);
            for (x, count) in ranked {
                best = ite(k < count && best < x, x, best);
            }
            best
        });
    }
}

/// Calls a closure with a `&mut`, and refuses a change.
fn unchanged(f: _, value: _) -> _ {
    list(1, 0, |_| f(&mut value))[0]
}
fn mapped(items: _, f: _) -> _ {
    list(length(items), base(items), |k| f(items[k]))
}
fn skipped(items: _, count: _) -> _ {
    window(items, count, length(items) - count)
}

impl Iter {
    pub fn into_iter(self) -> Iter {
        self
    }
    pub fn map(self, f: _) -> Iter {
        Iter { slots: mapped(self.slots, |slot| slot.map(f)) }
    }
    pub fn filter(self, f: _) -> Iter {
        Iter { slots: mapped(self.slots, |slot| slot.filter(f)) }
    }
    pub fn filter_map(self, f: _) -> Iter {
        Iter { slots: mapped(self.slots, |slot| slot.and_then(f)) }
    }
    pub fn cloned(self) -> Iter {
        self.map(|item| unborrowed(&item))
    }
    pub fn copied(self) -> Iter {
        self.cloned()
    }
    pub fn enumerate(self) -> Iter {
        let items = dense(self);
        list(length(items), base(items), |k| (k, items[k])).iter()
    }
    pub fn take(self, count: usize) -> Iter {
        let items = dense(self);
        window(items, 0, min(count, length(items))).iter()
    }
    pub fn skip(self, count: usize) -> Iter {
        let items = dense(self);
        skipped(items, min(count, length(items))).iter()
    }
    pub fn chain(self, other: _) -> Iter {
        Iter { slots: joined(self.slots, slots_of(other)) }
    }
    pub fn collect(self) -> _ {
        pending("from_iter", self)
    }
    pub fn last(self) -> _ {
        let is_dense = same(each(self.slots, |slot| slot.is_some()), true);
        if is_dense { dense(self).last() } else { self.rev().next() }
    }
    pub fn next(&mut self) -> _ {
        self.find(|_| true)
    }
    pub fn next_back(&mut self) -> _ {
        consumed(self).last()
    }
    pub fn find(&mut self, f: _) -> _ {
        search(consumed(self).slots, |item| f(&item))
    }
    pub fn find_map(&mut self, f: _) -> _ {
        consumed(self).filter_map(f).next()
    }
    pub fn position(&mut self, f: _) -> _ {
        search(consumed(self).enumerate().slots, |(_, item)| f(item)).map(|(k, _)| k)
    }
    pub fn any(&mut self, f: _) -> bool {
        search(consumed(self).slots, f).is_some()
    }
    pub fn all(&mut self, f: _) -> bool {
        !self.any(|item| !f(item))
    }
    pub fn rev(self) -> Iter {
        let len = length(self.slots);
        Iter { slots: list(len, 0, |k| self.slots[len - 1 - k]) }
    }
    /// Supports only the iterator of an `Option`.
    pub fn flat_map(self, f: _) -> Iter {
        if !same(length(self.slots) == 1, true) {
            refuse("`flat_map` of this iterator", "Write a `for` loop");
        }
        Iter { slots: list(1, 0, |_| self.slots[0].map_or([], |item| slots_of(f(item))))[0] }
    }
    pub fn take_while(self, f: _) -> Iter {
        Iter {
            slots: window(
                self.slots,
                0,
                prefix(mapped(self.slots, |slot| slot.is_none_or(|item| f(&item)))),
            ),
        }
    }
    pub fn zip(self, other: _) -> Iter {
        let (a, b) = (dense(self), dense(other));
        if is_constant(length(a)) {
            return Iter { slots: list(length(a), 0, |k| b.get(k).map(|item| (a[k], item))) };
        }
        let len = min(length(a), length(b));
        let b = aligned(b, base(a), 0 < len);
        Iter { slots: list(len, base(a), |k| Some((a[k], b[k]))) }
    }
    pub fn count(self) -> usize {
        if !is_constant(length(self.slots)) {
            return length(dense(self));
        }
        let mut count = 0;
        for slot in self.slots {
            count = count + ite(slot.is_some(), 1, 0);
        }
        count
    }
    pub fn min(self) -> _ {
        first_best(self, |a, b| a <= b)
    }
    pub fn max(self) -> _ {
        first_best(self.rev(), |a, b| b <= a)
    }
    /// A loop without an invariant, so the number of items needs a bound.
    pub fn fold(self, mut result: _, f: _) -> _ {
        for item in if is_constant(length(self.slots)) { self } else { dense(self) } {
            result = f(result, item);
        }
        result
    }
    pub fn try_for_each(&mut self, f: _) -> _ {
        consumed(self).map(f).find(|result| matches!(result, Err(_))).unwrap_or(Ok(()))
    }
}

/// Returns the first item that is as good as all others. With a symbolic length, it is any such item.
fn first_best(iterator: Iter, is_as_good: _) -> _ {
    if is_constant(length(iterator.slots)) {
        let (mut best, better) = (None, |a, b| ite(is_as_good(a, b), a, b));
        for slot in iterator.slots {
            best = slot.map_or(best, |item| Some(better(best.unwrap_or(item), item)));
        }
        return best;
    }
    let (items, k) = (dense(iterator), any::<nat>());
    let is_best = || each(items, |item| is_as_good(items[k], item));
    defined(length(items) <= 0 || k < length(items) && is_best());
    items.get(ite(0 < length(items), k, 0))
}

/// It has no methods, and holds a function so that it cannot be compared.
struct UsedIterator(_);

/// Takes an iterator out of its place, so that each later use is refused.
fn consumed(iterator: &mut _) -> Iter {
    mem::replace(iterator, UsedIterator(consumed))
}

/// Any position. Each search also states its result for this one, which the solver may not guess.
static mut PROBE: _ = named::<int>("probe");

/// Returns the number of leading elements that are true.
fn prefix(tests: _) -> usize {
    if is_constant(length(tests)) {
        for k in 0..length(tests) {
            if !tests[k] {
                return k;
            }
        }
        return length(tests);
    }
    let count = any::<nat>();
    defined(length(tests) < 0 || count <= length(tests));
    defined_as("facts, search", below(tests, count, |k| tests[k]));
    defined_as("probe", implies(0 <= PROBE && PROBE < count, tests[PROBE]));
    defined(length(tests) <= count || !tests[count]);
    count
}

/// Returns the first slot whose item satisfies `f`.
fn search(slots: _, f: _) -> _ {
    if is_constant(length(slots)) {
        for slot in slots {
            if slot.is_some_and(f) {
                return slot;
            }
        }
        return None;
    }
    let k = prefix(mapped(slots, |slot| !slot.is_some_and(f)));
    (k < length(slots)).then_some(field(slots[k], "Some.0"))
}

fn dense(iterator: _) -> _ {
    items_of(iterator, true)
}

/// Returns the items of an iterator as a list. `counts` prefers a sum to quantifiers for its length.
fn items_of(iterator: _, counts: bool) -> _ {
    let slots = slots_of(iterator);
    let item = |k| field(slots[k], "Some.0");
    if same(each(slots, |slot| slot.is_some()), true) {
        return list(length(slots), base(slots), item);
    } else if is_constant(length(slots)) {
        let mut items = [];
        for slot in slots {
            items = slot.map_or(items, |item| joined(items, [item]));
        }
        if counts || is_constant(length(items)) {
            return items;
        }
    }
    // Item k is in slot `at(k)`, and slot i has item `rank(i)`.
    let (len, at, rank) = (any::<nat>(), any::<Map<int, int>>(), any::<Map<int, int>>());
    let is_item = |k| 0 <= k && k < len;
    let is_used = |i| 0 <= i && i < length(slots) && slots[i].is_some();
    defined(forall(|k| implies(is_item(k), is_used(at(k)))));
    defined(below(slots, length(slots), |i| {
        implies(is_used(i), is_item(rank(i)) && at(rank(i)) == i)
    }));
    defined(forall(|j, k| implies(is_item(j) && is_item(k) && j < k, at(j) < at(k))));
    list(len, 0, |k| item(at(k)))
}
