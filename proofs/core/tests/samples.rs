//! Small programs for each form of Rust and each library function that the executor accepts.
//!
//! rustc compiles this file into the tests, and the executor reads it as the root of a core.

#![allow(clippy::all, unused_parens, reason = "the programs use unusual forms on purpose")]

extern crate alloc;

use alloc::boxed::Box;
use alloc::collections::VecDeque;
use alloc::vec;
use alloc::vec::Vec;
use core::mem;
use core::num::NonZeroU32;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) struct Index(pub(crate) u64);

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) struct Pair {
    pub(crate) y: u64,
    pub(crate) x: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Figure {
    Dot,
    Line(u64),
    Frame { corner: Pair },
}

/// The input of each program, which it may change.
#[derive(Clone, Debug)]
pub(crate) struct Sample {
    pub(crate) a: u64,
    pub(crate) b: u64,
    pub(crate) flag: bool,
    pub(crate) maybe: Option<u64>,
    pub(crate) figure: Figure,
    pub(crate) pair: Pair,
    pub(crate) array: [u64; 3],
    pub(crate) list: Vec<u64>,
    pub(crate) queue: VecDeque<u64>,
}

const LIMIT: u64 = 2;

impl Sample {
    /// Records that it ran, and in which order.
    fn note<'a>(&'a mut self, number: u64) -> u64 {
        self.queue.push_back(number);
        number
    }
}

impl From<Pair> for Index {
    fn from(Pair { x, .. }: Pair) -> Self {
        Self(x)
    }
}

impl FromIterator<u64> for Pair {
    fn from_iter<I: IntoIterator<Item = u64>>(items: I) -> Pair {
        Pair { x: items.into_iter().next().unwrap_or(9), ..Default::default() }
    }
}

pub(crate) fn arithmetic(&mut Sample { a, b, .. }: &mut Sample) -> ([u64; 9], [Option<u64>; 5]) {
    let count = usize::try_from(a).unwrap_or(usize::MAX);
    let (sum, times) = (a.saturating_add(b), u64::try_from(count).unwrap_or(0).saturating_mul(3));
    let halves = (a / 2, a.div_euclid(3), a.div_ceil(2));
    let number = NonZeroU32::new(if a < b { 0 } else { 7u32 });
    let is_seven = number.filter(|number| number.get() == 7).map(|_| u64::MAX);
    let (less, middle) = (a.saturating_sub(b), a.midpoint(b));
    let numbers = [sum, times, less, middle, halves.0, halves.1, halves.2, a.min(b), a.max(b)];
    (numbers, [a.checked_add(b), a.checked_sub(b), a.checked_div(2), a.checked_rem(3), is_seven])
}

pub(crate) fn comparisons(s: &mut Sample) -> ([bool; 6], [bool; 8], Pair) {
    let (a, b, pair) = (s.a, s.b, Pair { x: s.a, y: s.b });
    let (line, frame, is_text) = (Figure::Line(a), Figure::Frame { corner: pair }, "a" == "b");
    let figures = (s.figure < line, s.figure >= frame, s.figure == line, s.maybe < Some(a));
    let (lists, cmp) = (s.list == vec![a], a.cmp(&b) == b.cmp(&LIMIT));
    let others = [figures.0, figures.1, figures.2, figures.3, lists, cmp, is_text, pair < s.pair];
    ([a < b, a <= b, a > b, a >= b, a == b, !(a != b)], others, pair.max(s.pair))
}

pub(crate) fn assignments(s: &mut Sample) -> (Pair, Index, Pair) {
    let (mut copy, boxed) = (s.pair, Box::new(Index(s.a)).clone());
    (s.a, s.b) = (s.b, s.a);
    (*s).pair.x = 7;
    (copy.y) = 8;
    let reference = &mut s.pair.y;
    *reference = mem::replace(&mut copy.x, 5);
    mem::swap(&mut s.a, &mut copy.y);
    s.list = mem::take(&mut s.maybe).into_iter().collect();
    let a = 1;
    {
        let a = LIMIT;
        s.note(a);
    }
    (Pair { x: a, ..copy }, *boxed, mem::take(&mut copy))
}

fn both(s: &Sample) -> Option<bool> {
    Some(s.flag && s.maybe? == s.a)
}

pub(crate) fn order_of_evaluation(s: &mut Sample) -> (Pair, bool, Option<bool>, u64) {
    let pair = Pair { x: s.note(1), y: s.note(2) };
    let lazy = (s.flag && s.note(3) == s.a) || s.note(4) < s.b;
    assert!(pair.x < pair.y, "{}", s.note(5));
    assert_eq!(s.note(6), 6);
    let early = s.a.min({
        s.a = 0;
        LIMIT
    });
    assert_eq!(
        {
            matches!(s.note(7), 7);
        },
        ()
    );
    match s.b {
        b if mem::replace(&mut s.pair.x, b) > 1 => {}
        b => s.a = b,
    }
    (pair, lazy, both(s), early)
}

fn size(figure: &Figure, limit: u64) -> u64 {
    match *figure {
        Figure::Line(0) | Figure::Dot => 10,
        Figure::Line(size) if size < limit => return size,
        Figure::Frame { corner: Pair { x: 1, y: limit } | Pair { y: 1, x: limit } } => limit,
        _ => limit,
    }
}

pub(crate) fn patterns(s: &mut Sample) -> (u64, bool, u64) {
    let (size, is_long) = (size(&s.figure, s.a), matches!(s.figure, Figure::Line(x) if x > s.b));
    if let Figure::Line(size) = &mut s.figure
        && let (Some(other), true, ..) = (s.maybe, s.flag, 0)
    {
        *size = other;
    } else if let Figure::Frame { mut corner } = s.figure {
        corner.x = size;
        s.pair = corner;
    }
    let Some(&first) = s.list.first() else { return (size, is_long, 0) };
    (size, is_long, first)
}

pub(crate) fn options(s: &mut Sample) -> ([Option<u64>; 8], [u64; 4], [bool; 4]) {
    let Sample { a, b, flag, maybe, .. } = *s;
    let (mapped, kept) = (maybe.map(|x| x.min(a)), maybe.filter(|x| *x < a));
    let (chained, other) = (maybe.and_then(|x| x.checked_sub(a)), maybe.or_else(|| Some(b)));
    let (copied, first) = (maybe.as_ref().copied(), maybe.iter().cloned().next());
    let index: Index = maybe.map(Index).unwrap_or_default();
    (
        [mapped, kept, chained, other, copied, first, flag.then(|| a), flag.then_some(b)],
        [maybe.unwrap_or(a), maybe.unwrap_or_else(|| b), maybe.map_or(a, |_| b), index.0],
        [
            maybe.is_some(),
            maybe.is_none(),
            maybe.is_some_and(|x| x < a),
            maybe.is_none_or(|x| x < a),
        ],
    )
}

pub(crate) fn changing_options(s: &mut Sample) -> ([Option<u64>; 6], u64, [bool; 2]) {
    let (mut other, result) = (s.flag.then_some(s.a), s.maybe.ok_or(s.b));
    if let Some(number) = s.maybe.as_mut() {
        *number = s.a.abs_diff(s.b);
    }
    let (either, both) = (s.maybe.or(other), s.maybe.and(other.as_ref().cloned()));
    let less = s.maybe.zip(other).map(|(a, b)| a.checked_sub(b)).flatten();
    let options = [either, both, less, result.ok(), other.replace(7), s.maybe.take()];
    (options, either.and(other).map_or_else(|| s.b, |x| x), [result.is_ok(), result.is_err()])
}

fn twice(f: impl Fn(u64) -> u64, number: u64) -> u64 {
    f(f(number))
}

pub(crate) fn closures(s: &mut Sample) -> (u64, Option<u64>, u64) {
    let mut step = s.a;
    let add = move |x: u64| x.saturating_add(step);
    step = 1u64;
    let maybe = s.maybe;
    let _ = maybe.is_some_and(|x| s.note(x) > 0);
    let half = |x: Option<u64>| Some(x? / 2);
    let mut double = || step = step.max(s.b).saturating_mul(2);
    double();
    double();
    (twice(&add, s.b), half(maybe), step)
}

fn has_large(list: &[u64]) -> bool {
    for item in list {
        if *item > LIMIT {
            return true;
        }
    }
    false
}

pub(crate) fn loops(s: &mut Sample) -> bool {
    for item in s.list.clone() {
        if item == s.a {
            continue;
        } else if item == s.b {
            break;
        }
        s.note(item);
    }
    while let Some(item) = s.queue.pop_front_if(|item| *item < LIMIT) {
        s.a = item;
    }
    for item in &mut s.array {
        *item = mem::replace(&mut s.b, *item);
    }
    has_large(&s.list)
}

pub(crate) fn reading_lists(s: &mut Sample) -> ([Option<u64>; 4], usize, bool, bool) {
    let (list, queue, k) = (&s.list, &s.queue, usize::try_from(s.a).unwrap_or(0));
    let ends = [list.get(k), list.last(), queue.front(), queue.back()];
    let mut items: [Option<u64>; 4] = [None; 4];
    items.iter_mut().zip(ends).for_each(|(item, end)| *item = end.copied());
    (items, list.len(), queue.is_empty(), list.contains(&s.b))
}

pub(crate) fn changing_lists(s: &mut Sample) -> ([Option<u64>; 3], Vec<u64>, VecDeque<u64>) {
    let (front, back, mut list) = (s.queue.pop_front(), s.queue.pop_back(), Vec::with_capacity(1));
    list.extend(s.list.iter().cloned());
    list.push(s.a);
    list.extend([s.b, 4]);
    let drained = list.drain(..s.list.len()).next_back();
    s.list.drain(..);
    s.list.extend(s.maybe.into_iter().chain(Vec::new()).chain(Vec::default()));
    ([front, back, drained], list, VecDeque::new())
}

pub(crate) fn cutting_lists(s: &mut Sample) -> (Vec<u64>, Vec<u64>, Option<u64>) {
    let (k, b) = (usize::try_from(s.a).unwrap_or(0), s.b);
    s.list.last_mut().map(|item| *item = 8);
    s.queue.get_mut(k).map(|item| *item = 9);
    s.queue.push_front(b);
    s.queue.truncate(3);
    let (first, second) = s.list.split_at(k.min(s.list.len()));
    let result = (first.to_vec(), second.to_vec(), s.list.pop());
    if s.flag {
        s.list.clear();
    } else if let Some(first) = s.list.first_mut() {
        *first = 7;
        s.queue.extend(s.list.split_off(1));
    }
    result
}

pub(crate) fn positions(s: &mut Sample) -> (Vec<(usize, u64)>, Option<usize>, [Option<u64>; 3]) {
    let (a, items) = (s.a, || s.list.iter().copied());
    let middle: Vec<_> = items().enumerate().skip(1).take(s.queue.len()).collect();
    let others = s.array.iter().filter(|x| **x != a);
    let folded = others.fold(s.b, |sum, x| (sum / 2).saturating_add(*x));
    let found = [items().max(), items().find_map(|x| x.checked_sub(a)), Some(folded)];
    (middle, items().position(|x| x == a), found)
}

pub(crate) fn searches(s: &mut Sample) -> ([Option<u64>; 4], [bool; 3]) {
    let (a, items) = (s.a, || s.list.iter().cloned());
    let (first, last) = (items().find(|x| *x > a), items().rev().find(|x| *x <= a));
    let fails = items().try_for_each(|x| if x > a { Err(x) } else { Ok(()) });
    let tests = [items().any(|x| x == a), items().all(|x| x > a), fails == Err(LIMIT)];
    ([first, last, items().min(), items().last()], tests)
}

pub(crate) fn adaptors(s: &mut Sample) -> (usize, usize, Vec<u64>, Vec<u64>) {
    let pairs = s.list.iter().zip(&s.queue);
    let rising = pairs.take_while(|(ours, theirs)| ours <= theirs).count();
    let mapped: Vec<u64> = s.maybe.iter().flat_map(|_| &s.list).map(|x| s.a.max(*x)).collect();
    let numbers = (s.a.min(1)..LIMIT).chain(LIMIT..=s.b.min(3)).collect::<Vec<u64>>();
    (rising, s.array.iter().filter(|x| **x > s.a).count(), mapped, numbers)
}

pub(crate) fn filters(s: &mut Sample) -> (Vec<u64>, usize) {
    let a = s.a;
    s.queue.retain(|x| *x != a);
    let kept: Vec<u64> = s.array.iter().filter_map(|x| x.checked_sub(a)).collect();
    (kept, s.list.iter().filter(|x| **x > a).count())
}

pub(crate) fn changing_elements(s: &mut Sample) -> [Index; 3] {
    let (a, mut moved) = (s.a, s.b);
    let mut indices: [Index; 3] = [Index(1); 3];
    if let Some(item) = s.list.iter_mut().find(|item| **item > a) {
        *item = 0;
    }
    s.array.iter_mut().rev().filter(|x| **x < a).for_each(|x| mem::swap(x, &mut moved));
    for (index, item) in indices.iter_mut().zip(s.array.iter().filter(|x| **x != a)) {
        *index = Index(*item);
    }
    indices.sort_unstable_by(|a, b| b.cmp(a));
    indices
}

impl Default for Figure {
    fn default() -> Figure {
        Figure::Dot
    }
}

/// The forms that remedies quote, and that no other program has.
pub(crate) fn remedies(&mut Sample { mut a, b, mut flag, .. }: &mut Sample) -> (bool, Figure) {
    a = a.saturating_add(1);
    flag = flag || a != b;
    (flag, Figure::default())
}

pub(crate) fn widening(s: &mut Sample) -> [u64; 5] {
    let number = if s.a < s.b { 4_294_967_295u32 } else { 7 };
    let inferred: u64 = number.into();
    let sum = u64::from(number).saturating_add(1);
    let id = NonZeroU32::new(number).map_or(0, |id| u64::from(id.get()));
    [inferred, sum, id, u64::from(s.a), u64::from(s.flag)]
}

pub(crate) fn conversions(s: &mut Sample) -> (Index, Pair, Option<u64>) {
    let index: Index = s.pair.into();
    s.pair = s.list.iter().cloned().collect();
    (index.max(Index::from(s.pair)), s.array.into_iter().collect::<Pair>(), Option::default())
}
