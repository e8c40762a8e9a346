//! Builds the graph of all calm schedules in one network.

use super::graph::{Edge, Graph};
use super::steps::Move;
use super::world::{Abort, Claim, Marks, Player, Timer, World};
use super::{MAX_SERVERS, Numbered};
use crate::places::Places;

/// The number of ticks after which a cluster that does not work violates Convergence. Terms that
/// grow forever form no cycle.
pub(super) const LATE: u32 = 40;

/// The number of ticks without a repeated state at which the search gives up.
const ENDLESS: u32 = 1_000;

/// The number of states between two reports of progress.
const REPORTED: u64 = 1_024;

/// A world, by its number, and its election timers.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Node {
    world: u32,
    /// The timers that have run for no, one and two ticks. The last must expire before the next tick.
    ages: [u8; 3],
    /// The timers that may expire before their first tick.
    short: u8,
}

impl Node {
    /// Returns the timers that may expire next.
    fn timers(self) -> impl Iterator<Item = Timer> {
        let ready = Places(self.short | self.ages[1] | self.ages[2]);
        let elections = ready.iter().map(|place| Timer::Election(place as u8));
        elections.chain((self.ages[2] == 0).then_some(Timer::Tick))
    }

    fn after(self, timer: Timer, Rest { world, active, marks, .. }: Rest) -> Node {
        let (ages, short, running) = match timer {
            Timer::Tick => ([0, self.ages[0], self.ages[1]], 0, active),
            Timer::Election(place) => (self.ages, self.short, active.without(place.into())),
        };
        let untouched = running.0 & !marks.started.0;
        let mut ages = ages.map(|timers| timers & untouched);
        ages[0] |= marks.started.0;
        Node { world, ages, short: short & untouched | marks.short.0 }
    }
}

/// The end of an exchange.
#[derive(Clone, Copy)]
struct Rest {
    world: u32,
    active: Places,
    marks: Marks,
}

/// The reason why the graph is incomplete. It arose at the end of [`Schedules::path`].
pub(super) enum Interruption {
    Aborted(Timer, Abort),
    /// The cluster does not work after [`LATE`] ticks.
    Late,
    Endless,
}

/// The schedules from some worlds.
#[derive(Default)]
pub(super) struct Schedules {
    pub(super) graph: Graph,
    /// The way from the latest root to the node that is being expanded.
    pub(super) path: Vec<Edge>,
    nodes: Numbered<Node>,
    worlds: Numbered<World>,
    /// For each world and timer, its part of `rests`. It is empty until it is needed.
    known: Vec<[(u32, u32); MAX_SERVERS + 1]>,
    rests: Vec<Rest>,
}

impl Schedules {
    pub(super) fn world(&self, node: u32) -> World {
        self.worlds[self.nodes[node as usize].world as usize]
    }

    /// Adds all schedules from a world. Any election timer may expire at once, unless the timers
    /// are new. If that root is new, it gets the next number.
    pub(super) fn add(
        &mut self,
        player: &mut Player<'_>,
        world: World,
        has_new_timers: bool,
    ) -> Result<(), Interruption> {
        let all = world.active.0;
        let short = if has_new_timers { 0 } else { all };
        let root = Node { world: self.number(world), ages: [all, 0, 0], short };
        let (mut node, true) = self.insert(root) else { return Ok(()) };
        let (mut ticks, mut stack) = (0, Vec::new());
        self.path.clear();
        loop {
            let is_timed = ticks >= LATE && matches!(player.claim, Claim::Convergence);
            if is_timed && player.defect(&self.world(node)).is_some() {
                return Err(Interruption::Late);
            } else if ticks >= ENDLESS {
                return Err(Interruption::Endless);
            }
            let depth = self.path.len();
            self.expand(player, node, |edge| stack.push((edge, depth, ticks)))?;
            let Some((edge, depth, before)) = stack.pop() else { return Ok(()) };
            self.path.truncate(depth);
            self.path.push(edge);
            (node, ticks) = (edge.to, before + u32::from(edge.timer == Timer::Tick));
        }
    }

    /// Adds the edges of a node, and calls `discover` with those to new nodes.
    fn expand(
        &mut self,
        player: &mut Player<'_>,
        number: u32,
        mut discover: impl FnMut(Edge),
    ) -> Result<(), Interruption> {
        player.expanded += 1;
        if player.expanded.is_multiple_of(REPORTED) && (player.report)(REPORTED) {
            return Err(Interruption::Aborted(Timer::Tick, Abort::Stopped));
        }
        let (node, first) = (self.nodes[number as usize], self.graph.edges.len() as u32);
        for timer in node.timers() {
            let rests = self.rests_after(player, node.world as usize, timer);
            let (start, end) = rests.map_err(|abort| Interruption::Aborted(timer, abort))?;
            for position in start..end {
                let rest = self.rests[position as usize];
                let (to, is_new) = self.insert(node.after(timer, rest));
                let edge = Edge { to, timer, is_bad: rest.marks.is_bad };
                self.graph.edges.push(edge);
                if is_new {
                    discover(edge);
                }
            }
        }
        self.graph.nodes[number as usize] = first..self.graph.edges.len() as u32;
        Ok(())
    }

    fn rests_after(
        &mut self,
        player: &mut Player<'_>,
        world: usize,
        timer: Timer,
    ) -> Result<(u32, u32), Abort> {
        let slot = if let Timer::Election(place) = timer { usize::from(place) + 1 } else { 0 };
        if self.known[world][slot].1 == 0 {
            let first = self.rests.len() as u32;
            for end in player.expire(self.worlds[world], timer)? {
                let rest = self.rest(end.world, end.marks);
                self.rests.push(rest);
            }
            self.known[world][slot] = (first, self.rests.len() as u32);
        }
        Ok(self.known[world][slot])
    }

    /// Returns the steps of an edge. The player must be recording.
    pub(super) fn trail(&mut self, player: &mut Player<'_>, from: u32, edge: Edge) -> Vec<Move> {
        let [node, next] = [from, edge.to].map(|number| self.nodes[number as usize]);
        let mut ends = player.expire(self.world(from), edge.timer).into_iter().flatten();
        let found = ends.find(|end| {
            let rest = self.rest(end.world, end.marks);
            node.after(edge.timer, rest) == next && end.marks.is_bad == edge.is_bad
        });
        found.expect("an exchange has made this edge").trail
    }

    fn rest(&mut self, world: World, marks: Marks) -> Rest {
        Rest { world: self.number(world), active: world.active, marks }
    }

    fn number(&mut self, world: World) -> u32 {
        let number = self.worlds.insert_full(world).0;
        self.known.resize(self.worlds.len(), Default::default());
        number as u32
    }

    /// Returns the number of a node, and whether it is new.
    fn insert(&mut self, node: Node) -> (u32, bool) {
        let (number, is_new) = self.nodes.insert_full(node);
        if is_new {
            self.graph.nodes.push(0..0);
        }
        (number as u32, is_new)
    }
}
