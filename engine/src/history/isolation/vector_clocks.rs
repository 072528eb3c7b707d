//! Vector clocks over a DAG whose nodes are partitioned into chains.

use crate::util::budget::{Budget, StopReason};
use crate::util::digraph::Digraph;

/// Marks a node that belongs to no chain.
pub const NO_CHAIN: u32 = u32::MAX;

/// Returns a row per node that counts, for each chain, the nodes that reach it (itself included).
///
/// `order` is a topological order. `chain_positions` gives each node's (chain, position); nodes beyond its
/// end belong to no chain.
pub fn compute_vector_clocks(
    graph: &Digraph,
    order: &[u32],
    chains: usize,
    chain_positions: &[(u32, u32)],
    budget: &Budget,
) -> Result<Vec<u32>, StopReason> {
    budget.check_memory((graph.len() * chains * 4) as u64)?;
    let mut rows = vec![0u32; graph.len() * chains];
    let mut clock = vec![0u32; chains];
    for &node in order {
        budget.check()?;
        let row = &mut rows[node as usize * chains..][..chains];
        if let Some(&(chain, position)) =
            chain_positions.get(node as usize).filter(|entry| entry.0 != NO_CHAIN)
        {
            row[chain as usize] = position + 1;
        }
        clock.copy_from_slice(row);
        for &next in graph.successors(node) {
            let row = &mut rows[next as usize * chains..][..chains];
            row.iter_mut().zip(&clock).for_each(|(entry, &incoming)| *entry = (*entry).max(incoming));
        }
    }
    Ok(rows)
}
