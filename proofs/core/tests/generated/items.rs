// The types and functions that generated programs use. This text follows the programs.

extern crate alloc;
use alloc::collections::VecDeque;
use core::{mem, num::NonZeroU32};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
struct Index(u64);
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
struct Pair { y: u64, x: u64 }
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Figure { Dot, Line(u64), Frame { corner: Pair } }
#[derive(Clone, Debug)]
struct Sample {
    a: u64, b: u64, flag: bool, maybe: Option<u64>, figure: Figure, pair: Pair,
    array: [u64; 2], list: Vec<u64>, queue: VecDeque<u64>,
}
#[derive(Debug)]
struct Output(Option<u64>, Sample);
struct Holder<T> { held: T }
struct Writer<'a>(&'a mut u64);
struct Reader<'a>(&'a Pair);

impl Pair {
    fn by_value(mut self, n: u64) -> u64 { self.by_mut(n) }
    fn by_ref(&self, n: u64) -> u64 { mix(self.x, mix(self.y, n)) }
    fn by_mut(&mut self, n: u64) -> u64 { self.x = self.by_ref(n); self.x }
    fn least(&mut self) -> &mut u64 { if self.x < self.y { &mut self.x } else { &mut self.y } }
}
impl From<Index> for Pair { fn from(Index(x): Index) -> Pair { Pair { x, y: 4 } } }
impl Writer<'_> { fn put(self, n: u64) -> u64 { mem::replace(self.0, n) } }

fn mix(a: u64, b: u64) -> u64 { a.saturating_add(a).saturating_add(b) }
fn bump(n: &mut u64) -> u64 { mem::replace(n, mix(*n, 1)) }
fn peek(n: &u64) -> u64 { *n }
fn number(n: usize) -> u64 { u64::try_from(n).unwrap_or(0) }
fn position(n: u64) -> usize { usize::try_from(n / 3).unwrap_or(0) }
fn pass<T>(value: T) -> T { value }
fn share<T>(value: &T) -> &T { value }
fn pick<T>(is_first: bool, a: T, b: T) -> T { if is_first { a } else { b } }
fn put<T>(place: &mut T, value: T) { *place = value; }
fn once<T>(f: impl FnOnce() -> T) -> T { f() }
fn twice(mut f: impl FnMut(u64) -> u64) -> u64 { mix(f(1), f(2)) }
fn head<T>(items: impl IntoIterator<Item = T>) -> Option<T> { items.into_iter().next() }

// The executor calls those of `replacements.rs` instead.
fn replaced_all(items: impl IntoIterator) -> u64 { for _ in items {} 1 }
fn replaced_one<I: IntoIterator>(items: Option<I>) -> u64 { items.map(head); 1 }
fn replaced_unused(items: impl IntoIterator, n: u64) -> u64 { head(items); n }
fn replaced_count(items: impl IntoIterator) -> u64 { number(items.into_iter().count()) }
fn replaced_bump(n: &mut u64) -> u64 { bump(n) }
