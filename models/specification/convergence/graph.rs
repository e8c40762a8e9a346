//! Finds bad cycles and longest delays in a graph, through its strongly connected components.

use super::world::Timer;
use core::ops::Range;
use std::collections::VecDeque;

/// A timer with all its consequences.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Edge {
    pub(super) to: u32,
    pub(super) timer: Timer,
    pub(super) is_bad: bool,
}

/// The demand on each infinite path.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Demand {
    /// It has infinitely many good edges.
    Recurrence,
    /// It has finitely many bad edges.
    Persistence,
    /// No bad edge follows a cycle, so that the time until the last one is bounded.
    BoundedPersistence,
}

/// A path that refutes a demand.
#[derive(Debug, Default)]
pub(super) struct Witness {
    pub(super) prefix: Vec<Edge>,
    pub(super) cycle: Vec<Edge>,
    /// The way to a bad edge, if the cycle has none.
    pub(super) tail: Vec<Edge>,
}

/// A directed graph whose nodes are numbered from 0.
#[derive(Debug, Default)]
pub(super) struct Graph {
    /// The part of `edges` that leaves each node.
    pub(super) nodes: Vec<Range<u32>>,
    pub(super) edges: Vec<Edge>,
}

/// The component of a node that has none yet.
const OPEN: u32 = u32::MAX;

impl Graph {
    fn leaving(&self, node: u32) -> &[Edge] {
        let Range { start, end } = self.nodes[node as usize];
        &self.edges[start as usize..end as usize]
    }

    /// Checks a demand. For a bounded one, returns the most ticks of a path that ends with a bad
    /// edge.
    ///
    /// # Errors
    /// Returns an edge of a cycle that refutes the demand, with the node that it leaves. Cycles with
    /// a bad edge are preferred, and then small nodes.
    pub(super) fn check(&self, demand: Demand) -> Result<u32, (u32, Edge)> {
        let (components, order) = self.components(demand);
        let component = |node: u32| components[node as usize] as usize;
        let in_cycle = |test: &dyn Fn(&Edge) -> bool| {
            (0..self.nodes.len() as u32).try_for_each(|node| {
                let is_found = |edge: &&Edge| component(edge.to) == component(node) && test(edge);
                self.leaving(node).iter().find(is_found).map_or(Ok(()), |edge| Err((node, *edge)))
            })
        };
        in_cycle(&|edge| edge.is_bad)?;
        if demand != Demand::BoundedPersistence {
            return Ok(0);
        }
        // The delay of each component from which a bad edge can be reached.
        let mut delays: Vec<Option<u32>> = vec![None; self.nodes.len()];
        for node in order {
            for edge in self.leaving(node) {
                let rest = delays[component(edge.to)].or(edge.is_bad.then_some(0));
                let delay = rest.map(|ticks| ticks + u32::from(edge.timer == Timer::Tick));
                delays[component(node)] = delays[component(node)].max(delay);
            }
        }
        in_cycle(&|edge| delays[component(edge.to)].is_some())?;
        Ok(delays.into_iter().flatten().max().unwrap_or(0))
    }

    /// Runs Tarjan's algorithm on the edges that a bad cycle may have. Returns the component of each
    /// node, and the nodes in an order in which edges lead to no later component.
    fn components(&self, demand: Demand) -> (Vec<u32>, Vec<u32>) {
        let count = self.nodes.len();
        let (mut components, mut order) = (vec![OPEN; count], Vec::with_capacity(count));
        // For a node in `open`: the lowest position there that it is known to reach.
        let mut lowest = vec![OPEN; count];
        let (mut open, mut path) = (Vec::new(), Vec::new());
        for root in 0..count as u32 {
            let mut entered = (lowest[root as usize] == OPEN).then_some(root);
            loop {
                if let Some(node) = entered.take() {
                    lowest[node as usize] = open.len() as u32;
                    path.push((node as usize, open.len(), self.leaving(node)));
                    open.push(node);
                }
                let Some((node, position, edges)) = path.last_mut() else { break };
                let Some((edge, rest)) = edges.split_first() else {
                    if lowest[*node] as usize == *position {
                        for member in open.drain(*position..) {
                            components[member as usize] = *node as u32;
                            order.push(member);
                        }
                    }
                    path.pop();
                    continue;
                };
                if demand.permits(edge) && components[edge.to as usize] == OPEN {
                    if lowest[edge.to as usize] == OPEN {
                        // The edge stays, and is examined again after the visit.
                        entered = Some(edge.to);
                        continue;
                    }
                    lowest[*node] = lowest[*node].min(lowest[edge.to as usize]);
                }
                *edges = rest;
            }
        }
        (components, order)
    }

    /// Returns the witness for an error of [`Graph::check`], whose node `root` must reach.
    pub(super) fn witness(&self, demand: Demand, root: u32, node: u32, edge: Edge) -> Witness {
        let mut cycle = vec![edge];
        cycle.extend(self.path(edge.to, &|edge| demand.permits(edge), &|end| end == node));
        let mut tail = Vec::new();
        if !edge.is_bad {
            let bad_edge = |from| self.leaving(from).iter().find(|edge| edge.is_bad);
            tail = self.path(node, &|_| true, &|end| bad_edge(end).is_some());
            tail.extend(bad_edge(tail.last().map_or(node, |last| last.to)));
        }
        Witness { prefix: self.path(root, &|_| true, &|end| end == node), cycle, tail }
    }

    /// Returns a shortest path to a goal, which must exist.
    fn path(
        &self,
        from: u32,
        permits: &dyn Fn(&Edge) -> bool,
        is_goal: &dyn Fn(u32) -> bool,
    ) -> Vec<Edge> {
        let mut arrivals: Vec<Option<(u32, Edge)>> = vec![None; self.nodes.len()];
        let (mut node, mut queue) = (from, VecDeque::new());
        while !is_goal(node) {
            for edge in self.leaving(node).iter().filter(|edge| permits(edge) && edge.to != from) {
                if arrivals[edge.to as usize].is_none() {
                    arrivals[edge.to as usize] = Some((node, *edge));
                    queue.push_back(edge.to);
                }
            }
            node = queue.pop_front().expect("a goal is reachable");
        }
        let mut path = VecDeque::new();
        while let Some((previous, edge)) = arrivals[node as usize] {
            path.push_front(edge);
            node = previous;
        }
        path.into()
    }
}

impl Demand {
    /// Returns whether a cycle that refutes this demand may have an edge.
    fn permits(self, edge: &Edge) -> bool {
        edge.is_bad || self != Demand::Recurrence
    }
}

#[cfg(test)]
mod tests {
    use super::Demand::{BoundedPersistence, Persistence, Recurrence};
    use super::{Demand, Edge, Graph, Timer, Witness};

    fn random_graph(random: &mut fastrand::Rng) -> Graph {
        let (mut graph, count) = (Graph::default(), random.u32(1..9));
        for node in 0..count {
            let first = graph.edges.len() as u32;
            for _ in 0..random.u32(0..4) {
                // Most edges lead forward, so that many graphs have no bad cycle.
                let least = if random.u32(..4) == 0 { 0 } else { node + 1 };
                let Some(to) = random.choice(least..count) else { continue };
                let timer = if random.bool() { Timer::Tick } else { Timer::Election(0) };
                graph.edges.push(Edge { to, timer, is_bad: random.u32(..3) == 0 });
            }
            graph.nodes.push(first..graph.edges.len() as u32);
        }
        graph
    }

    /// Extends all walks edge by edge, and knows nothing of components. A walk with more edges than
    /// the graph repeats one.
    fn naive(graph: &Graph, demand: Demand) -> Option<u32> {
        // The greatest weight of a long walk that ends with a bad edge.
        let heaviest = |weight: &dyn Fn(&Edge) -> Option<u32>| {
            let mut best: Vec<Option<u32>> = vec![None; graph.nodes.len()];
            for _ in 0..(graph.edges.len() + 1) * graph.nodes.len() {
                for node in 0..graph.nodes.len() {
                    let rest = |edge: &Edge| best[edge.to as usize].or(edge.is_bad.then_some(0));
                    let edges = graph.leaving(node as u32).iter();
                    best[node] = edges.filter_map(|edge| Some(weight(edge)? + rest(edge)?)).max();
                }
            }
            best.into_iter().flatten().max().unwrap_or(0)
        };
        let counted = heaviest(&|edge| match demand {
            Recurrence => edge.is_bad.then_some(1),
            Persistence => Some(edge.is_bad.into()),
            BoundedPersistence => Some(1),
        });
        let is_counted = |edge: &Edge| demand == BoundedPersistence && edge.timer == Timer::Tick;
        let ticks = || heaviest(&|edge| Some(is_counted(edge).into()));
        (counted as usize <= graph.edges.len()).then(ticks)
    }

    #[test]
    fn the_cycle_search_agrees_with_a_naive_one_on_random_graphs() {
        let mut random = fastrand::Rng::with_seed(1);
        for demand in [Recurrence, Persistence, BoundedPersistence] {
            let mut refuted = 0;
            for _ in 0..2000 {
                let graph = random_graph(&mut random);
                let result = graph.check(demand);
                assert_eq!(result.ok(), naive(&graph, demand), "{demand:?} {graph:?}");
                let Err((node, edge)) = result else { continue };
                let Witness { cycle, tail, .. } = graph.witness(demand, node, node, edge);
                let follow = |at, edge: &Edge| graph.leaving(at).contains(edge).then_some(edge.to);
                assert_eq!(cycle.iter().try_fold(node, follow), Some(node));
                assert!(tail.iter().try_fold(node, follow).is_some());
                assert!(cycle.iter().chain(&tail).any(|edge| edge.is_bad));
                assert!(demand != Recurrence || cycle.iter().all(|edge| edge.is_bad));
                assert!(demand == BoundedPersistence || tail.is_empty());
                refuted += 1;
            }
            assert!((200..1800).contains(&refuted), "{demand:?}: {refuted}");
        }
    }
}
