//! Finds the transactions on real-time cycles: those that reach a transaction that completed before their
//! invocation.

use super::cycle_classes::{AutomatonState, CycleClass, STATE_COUNT, reachable_states};
use super::graph::{DATA, DependencyGraph, HUB, INFERRED_WW, PREDICATE, RW, WR, WW};
use crate::util::budget::{Budget, StopReason};

/// Per product state: the earliest completion among the transactions that an accepted walk from it reaches.
pub struct EarliestCompletions {
    class: CycleClass,
    /// Indexed by automaton state, then node; `i64::MAX` if there is none.
    returns: Vec<Vec<i64>>,
}

impl EarliestCompletions {
    /// Searches backwards from each completion, earliest first, so that each state is set once.
    pub fn compute(
        graph: &DependencyGraph,
        class: CycleClass,
        budget: &Budget,
    ) -> Result<EarliestCompletions, StopReason> {
        let states = reachable_states(class);
        let reverse_graph = ReverseGraph::new(graph);
        let mut returns: Vec<Vec<i64>> = vec![Vec::new(); STATE_COUNT];
        for &state in &states {
            returns[state as usize] = vec![i64::MAX; graph.len()];
        }
        let previous_states = invert_transitions(class, &states);
        let mut completed: Vec<u32> = (1..graph.transaction_count as u32).collect();
        completed.retain(|&txn| graph.returned[txn as usize] != i64::MAX);
        completed.sort_unstable_by_key(|&txn| graph.returned[txn as usize]);
        let mut worklist: Vec<(u32, AutomatonState)> = Vec::new();
        for end_txn in completed {
            let completion = graph.returned[end_txn as usize];
            worklist.extend(
                states.iter().filter(|&&state| class.accepts(state, 0)).map(|&state| (end_txn, state)),
            );
            // An accepted walk can be extended, so accepting states are also set from their successors.
            worklist.retain(|&(node, state)| {
                let earliest = &mut returns[state as usize][node as usize];
                let is_new = *earliest == i64::MAX;
                *earliest = (*earliest).min(completion);
                is_new
            });
            while let Some((node, state)) = worklist.pop() {
                for (source, kind) in reverse_graph.edges(node) {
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

const EDGE_KINDS: [u8; 6] = [WW, INFERRED_WW, WR, RW, PREDICATE, HUB];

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

/// The reversed graph, without session and real-time edges.
struct ReverseGraph {
    starts: Vec<u32>,
    sources: Vec<u32>,
    kinds: Vec<u8>,
}

impl ReverseGraph {
    fn new(graph: &DependencyGraph) -> ReverseGraph {
        let mut starts = vec![0u32; graph.len() + 1];
        let nodes = 0..graph.len() as u32;
        let data_edges = || {
            nodes.clone().flat_map(|node| graph.edges(node).map(move |edge| (node, edge))).filter(
                |&(node, edge)| {
                    let kind = graph.kind(edge);
                    kind & DATA != 0 || (kind & HUB != 0 && !graph.is_order_hub(node))
                },
            )
        };
        for (_, edge) in data_edges() {
            starts[graph.target(edge) as usize + 1] += 1;
        }
        for index in 0..graph.len() {
            starts[index + 1] += starts[index];
        }
        let mut next = starts.clone();
        let total = starts[graph.len()] as usize;
        let (mut sources, mut kinds) = (vec![0; total], vec![0; total]);
        for (node, edge) in data_edges() {
            let position = &mut next[graph.target(edge) as usize];
            (sources[*position as usize], kinds[*position as usize]) = (node, graph.kind(edge));
            *position += 1;
        }
        ReverseGraph { starts, sources, kinds }
    }

    fn edges(&self, node: u32) -> impl Iterator<Item = (u32, u8)> + '_ {
        let range = self.starts[node as usize] as usize..self.starts[node as usize + 1] as usize;
        range.map(|index| (self.sources[index], self.kinds[index]))
    }
}
