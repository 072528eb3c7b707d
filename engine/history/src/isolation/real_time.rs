//! Finds the transactions on cycles of dependencies that one real-time edge closes.
//!
//! ```text
//! T1: append(x, 1)   invoked 1, returned 2
//! T2: r(x) = []      invoked 3, returned 4
//! ```
//!
//! T2 missed T1's write, so it must precede T1 (an rw edge). But T1 completed before T2 was invoked. In
//! general, a transaction starts such a cycle if it reaches, along dependencies, one that completed before
//! its invocation. So it is enough to know the earliest completion that each transaction reaches: here 2 for
//! T2, which is less than 3.
//!
//! The dependencies must also match the automaton of a `CycleClass`. So the earliest completion is computed
//! for each pair of a node and an automaton state, in linear time after sorting.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::csr::Csr;

use super::cycle_classes::{AutomatonState, CycleClass, STATE_COUNT, reachable_states};
use super::graph::{DATA, DependencyGraph, HUB, INFERRED_WW, PREDICATE, RW, WR, WW};

/// Per node and automaton state: the earliest completion among the transactions at which a walk from there
/// can end and be accepted.
pub struct EarliestCompletions {
    class: CycleClass,
    /// Indexed by automaton state, then node; `i64::MAX` if there is none.
    returns: Vec<Vec<i64>>,
}

impl EarliestCompletions {
    /// Searches backwards from each completed transaction, the earliest first.
    ///
    /// The first search that reaches a pair of a node and a state thus has the earliest completion for it. A
    /// later search can stop at that pair, since all pairs that lead to it have been reached too.
    pub fn compute(
        graph: &DependencyGraph,
        class: CycleClass,
        budget: &Budget,
    ) -> Result<EarliestCompletions, StopReason> {
        let states = reachable_states(class);
        let incoming_edges = index_incoming_edges(graph);
        let mut returns: Vec<Vec<i64>> = vec![Vec::new(); STATE_COUNT];
        for &state in &states {
            returns[state as usize] = vec![i64::MAX; graph.len()];
        }
        let previous_states = invert_transitions(class, &states);
        let mut completed: Vec<u32> = (1..graph.transaction_count as u32).collect();
        completed.retain(|&txn| graph.returned[txn as usize] != i64::MAX);
        completed.sort_by_key(|&txn| graph.returned[txn as usize]);
        let mut worklist: Vec<(u32, AutomatonState)> = Vec::new();
        for end_txn in completed {
            let completion = graph.returned[end_txn as usize];
            // A walk may end here in any accepting state. The 0 says that a real-time edge closes it, so that
            // its last edge is not adjacent to its first.
            worklist.extend(
                states.iter().filter(|&&state| class.accepts(state, 0)).map(|&state| (end_txn, state)),
            );
            // If a walk can go on from here to an earlier completion, an earlier search has set the pair
            // already. That pair keeps its value, and is not searched again.
            worklist.retain(|&(node, state)| {
                let earliest = &mut returns[state as usize][node as usize];
                let is_new = *earliest == i64::MAX;
                *earliest = (*earliest).min(completion);
                is_new
            });
            while let Some((node, state)) = worklist.pop() {
                for &IncomingEdge { source, kind } in incoming_edges.row(node) {
                    budget.tick(1)?;
                    for &state in &previous_states[state as usize][kind_index(kind)] {
                        let earliest = &mut returns[state as usize][source as usize];
                        if *earliest == i64::MAX {
                            *earliest = completion;
                            worklist.push((source, state));
                        }
                    }
                }
            }
        }
        Ok(EarliestCompletions { class, returns })
    }

    pub fn get(&self, node: u32, state: AutomatonState) -> i64 {
        self.returns[state as usize].get(node as usize).copied().unwrap_or(i64::MAX)
    }

    /// Returns whether a transaction reaches one that completed before it was invoked.
    pub fn starts_cycle(&self, graph: &DependencyGraph, node: u32) -> bool {
        self.get(node, self.class.initial_state()) < graph.invoked[node as usize]
    }
}

/// The kinds of edge that a walk may use before the real-time edge closes it.
const EDGE_KINDS: [u8; 6] = [WW, INFERRED_WW, WR, RW, PREDICATE, HUB];

/// Returns a kind's index in `EDGE_KINDS`, or the length of that for any other kind.
fn kind_index(kind: u8) -> usize {
    EDGE_KINDS.iter().position(|&other| other == kind).unwrap_or(EDGE_KINDS.len())
}

/// Returns, per state and edge kind, the states with a transition to it.
fn invert_transitions(class: CycleClass, states: &[AutomatonState]) -> Vec<Vec<Vec<AutomatonState>>> {
    let mut previous_states = vec![vec![Vec::new(); EDGE_KINDS.len() + 1]; STATE_COUNT];
    for &state in states {
        for kind in EDGE_KINDS {
            if let Some(next) = class.step(state, kind) {
                previous_states[next as usize][kind_index(kind)].push(state);
            }
        }
    }
    previous_states
}

#[derive(Clone, Copy, Default)]
#[repr(C, packed)] // five bytes instead of eight
struct IncomingEdge {
    source: u32,
    kind: u8,
}

/// Returns the edges into each node, without session and real-time edges.
fn index_incoming_edges(graph: &DependencyGraph) -> Csr<IncomingEdge> {
    let edges = (0..graph.len() as u32).flat_map(|source| {
        graph.edges(source).filter_map(move |edge| {
            let kind = graph.kind(edge);
            let is_data_edge = kind & DATA != 0 || (kind & HUB != 0 && !graph.is_order_hub(source));
            is_data_edge.then(|| (graph.target(edge), IncomingEdge { source, kind }))
        })
    });
    Csr::from_pairs(graph.len(), edges)
}
