//! Vector clocks over a DAG whose nodes are partitioned into *chains*: paths, such as the transactions of one
//! session.
//!
//! ```text
//! chain 0:       a0 -> a1      clock of a1: [2, 0]
//! chain 1:       b0 -> b1      clock of b1: [1, 2]
//! another edge:  a0 -> b1
//! ```
//!
//! With the extra edge from a0 to b1, one node of chain 0 reaches b1, and two of chain 1. The nodes of a
//! chain that reach a given node are always a prefix of that chain. So the node at position p of chain c
//! reaches a node exactly if p is less than entry c of its clock.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::digraph::Digraph;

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

/// Returns the clocks of all nodes, concatenated: entry c of node n's clock is at `n * chains + c`. It counts
/// the nodes of chain c that reach n, including n itself.
///
/// `chains` is the number of chains, and `order` is a topological order. `chain_positions` is indexed by
/// node; nodes beyond its end belong to no chain.
pub fn compute_vector_clocks(
    graph: &Digraph,
    order: &[u32],
    chains: usize,
    chain_positions: &[ChainPosition],
    budget: &Budget,
) -> Result<Vec<u32>, StopReason> {
    budget.check_memory((graph.len() * chains * size_of::<u32>()) as u64)?;
    let mut rows = vec![0u32; graph.len() * chains];
    let mut clock = vec![0u32; chains];
    for &node in order {
        budget.check()?;
        let row = &mut rows[node as usize * chains..][..chains];
        // All predecessors have been merged into this row already, so only the node itself is missing.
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
