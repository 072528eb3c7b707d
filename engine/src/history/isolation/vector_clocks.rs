//! Vector clocks over a DAG whose nodes are partitioned into chains.

use crate::util::budget::{Budget, StopReason};
use crate::util::digraph::Digraph;

/// A node's chain, and its zero-based position in that chain.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ChainPosition {
    pub chain: u32,
    pub position: u32,
}

impl ChainPosition {
    /// Marks a node that belongs to no chain.
    pub const NONE: ChainPosition = ChainPosition { chain: u32::MAX, position: u32::MAX };
}

/// Returns a row per node that counts, for each chain, the nodes that reach it (itself included).
///
/// `order` is a topological order. Nodes beyond the end of `chain_positions` belong to no chain.
pub fn compute_vector_clocks(
    graph: &Digraph,
    order: &[u32],
    chains: usize,
    chain_positions: &[ChainPosition],
    budget: &Budget,
) -> Result<Vec<u32>, StopReason> {
    budget.check_memory((graph.len() * chains * 4) as u64)?;
    let mut rows = vec![0u32; graph.len() * chains];
    let mut clock = vec![0u32; chains];
    for &node in order {
        budget.check()?;
        let row = &mut rows[node as usize * chains..][..chains];
        let own = chain_positions.get(node as usize).copied().unwrap_or(ChainPosition::NONE);
        if own != ChainPosition::NONE {
            row[own.chain as usize] = own.position + 1;
        }
        clock.copy_from_slice(row);
        for &next in graph.successors(node) {
            let row = &mut rows[next as usize * chains..][..chains];
            row.iter_mut().zip(&clock).for_each(|(entry, &incoming)| *entry = (*entry).max(incoming));
        }
    }
    Ok(rows)
}
