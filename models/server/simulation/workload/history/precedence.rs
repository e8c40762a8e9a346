//! A graph of what must precede what, and the search for a cycle in it.

/// The demand that one node precedes another, with a reason of type `R`.
#[derive(Clone, Copy)]
pub(super) struct Edge<R> {
    pub(super) earlier: usize,
    pub(super) reason: R,
}

/// The progress of the search at a node.
#[derive(Clone, Copy)]
enum Visit {
    New,
    /// The node is on the current path, at this depth.
    Open(usize),
    /// No cycle precedes the node.
    Closed,
}

/// A directed graph whose nodes are numbered from 0.
pub(super) struct Precedence<R> {
    /// The edges that end at each node.
    incoming: Vec<Vec<Edge<R>>>,
}

impl<R: Copy> Precedence<R> {
    pub(super) fn new(nodes: usize) -> Precedence<R> {
        Precedence { incoming: vec![Vec::new(); nodes] }
    }

    pub(super) fn add_node(&mut self) -> usize {
        self.incoming.push(Vec::new());
        self.incoming.len() - 1
    }

    pub(super) fn add(&mut self, earlier: usize, later: usize, reason: R) {
        self.incoming[later].push(Edge { earlier, reason });
    }

    /// Returns a cycle, if there is one. Each edge ends where the next one begins.
    ///
    /// The depth-first search follows the edges backwards, and takes linear time. It keeps its own
    /// stack, because a path can be as long as a run.
    pub(super) fn into_cycle(mut self) -> Option<Vec<Edge<R>>> {
        let mut visits = vec![Visit::New; self.incoming.len()];
        let mut path: Vec<Edge<R>> = Vec::new();
        for root in 0..visits.len() {
            visits[root] = Visit::Open(0);
            while let Visit::Open(_) = visits[root] {
                let node = path.last().map_or(root, |edge| edge.earlier);
                let Some(edge) = self.incoming[node].pop() else {
                    visits[node] = Visit::Closed;
                    path.pop();
                    continue;
                };

                match visits[edge.earlier] {
                    Visit::New => {
                        path.push(edge);
                        visits[edge.earlier] = Visit::Open(path.len());
                    }
                    Visit::Open(depth) => {
                        path.push(edge);
                        return Some(path.drain(depth..).rev().collect());
                    }
                    Visit::Closed => {}
                }
            }
        }
        None
    }
}
