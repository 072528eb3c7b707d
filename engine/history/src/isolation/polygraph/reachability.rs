//! The transitive closure of a polygraph's known edges, which answers "does event a precede event b?" in
//! constant time.
//!
//! It has two representations. A bit matrix needs one bit for each pair of nodes, so 100,000 nodes take 1.25
//! GB. But if the level respects session order, each session is a path through the graph, and a vector clock
//! per node is enough. With 10 sessions that takes about 4 MB. `Closure::new` chooses the smaller one.

use dscheck_util::bit_set::BitSet;
use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::digraph::Digraph;

use super::encoding::Polygraph;
use crate::isolation::vector_clocks::{ChainPosition, MAX_FLAT_CHAINS, VectorClocks};
use crate::isolation::weak::BaseOrder;

/// A reflexive transitive closure.
pub enum Closure {
    Chains(VectorClocks),
    /// Per node: a row of `words` words, the bit set of the nodes that reach it.
    Bits {
        words: usize,
        rows: Vec<u64>,
    },
}

impl Closure {
    /// Computes the closure of a DAG from a topological order.
    ///
    /// Unless `base` is `None`, the sessions must be paths in `graph`.
    pub fn new(
        polygraph: &Polygraph,
        base: BaseOrder,
        graph: &Digraph,
        order: &[u32],
        budget: &Budget,
    ) -> Result<Closure, StopReason> {
        // The initial transaction is a chain of its own.
        let chains = polygraph.facts.sessions.len() + 1;
        let words = graph.len().div_ceil(64);
        // A word of the matrix is twice as large as an entry of a vector clock.
        if base == BaseOrder::None || words * 2 <= chains.min(MAX_FLAT_CHAINS) {
            Closure::from_bit_matrix(words, graph, order, budget)
        } else {
            Closure::from_chains(polygraph, chains, graph, order, budget)
        }
    }

    fn from_bit_matrix(
        words: usize,
        graph: &Digraph,
        order: &[u32],
        budget: &Budget,
    ) -> Result<Closure, StopReason> {
        budget.check_memory((graph.len() * words * 8) as u64)?;
        let mut rows = vec![0u64; graph.len() * words];
        // A copy of the current row. In topological order, a row is complete when its node is visited.
        let mut ancestors = BitSet::with_capacity(graph.len());
        for &node in order {
            budget.check()?;
            let mut row = BitSet { words: &mut rows[node as usize * words..][..words] };
            row.insert(node);
            ancestors.words.copy_from_slice(row.words);
            for &next in graph.successors(node) {
                let mut row = BitSet { words: &mut rows[next as usize * words..][..words] };
                row.union_with(&ancestors);
            }
        }
        Ok(Closure::Bits { words, rows })
    }

    fn from_chains(
        polygraph: &Polygraph,
        width: usize,
        graph: &Digraph,
        order: &[u32],
        budget: &Budget,
    ) -> Result<Closure, StopReason> {
        let mut positions = vec![ChainPosition::NONE; graph.len()];
        let initial = [vec![0]];
        for (chain, session) in polygraph.facts.sessions.iter().chain(&initial).enumerate() {
            let mut position = 0;
            for &txn in session {
                for node in polygraph.start(txn)..=polygraph.commit(txn) {
                    positions[node as usize] = ChainPosition { chain: chain as u32, position };
                    position += 1;
                }
            }
        }
        Ok(Closure::Chains(VectorClocks::new(graph, order, width, positions, budget)?))
    }

    /// Returns whether there is a path. `from` must be an event of a transaction.
    #[inline]
    pub(crate) fn reaches(&self, from: u32, to: u32) -> bool {
        match self {
            Closure::Chains(clocks) => clocks.reaches(from, to),
            Closure::Bits { words, rows } => BitSet { words: &rows[to as usize * words..] }.contains(from),
        }
    }
}
