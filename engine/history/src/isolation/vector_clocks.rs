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
//!
//! Each timeout begins a session, so there may be thousands of chains, of which few are active at a time. A
//! clock is then a radix tree, and shares its unchanged *blocks* with the clocks of the node's predecessors.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::csr::Csr;
use dscheck_util::digraph::Digraph;
use smallvec::SmallVec;

/// Up to this many chains, a clock is a single block.
pub const MAX_FLAT_CHAINS: usize = 128;
/// Beyond that, each level of the tree takes this many bits of a chain's number.
const RADIX_BITS: u32 = 4;

/// The number of a block in `VectorClocks::entries`.
type BlockId = u32;
/// The block of zeros, which is also a tree of any height that has only zeros.
const ZEROS: BlockId = 0;

/// A node's chain, and its position. Positions increase along a chain, and need not be consecutive.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ChainPosition {
    pub chain: u32,
    pub position: u32,
}

impl ChainPosition {
    /// Marks a node that belongs to no chain.
    pub const NONE: ChainPosition = ChainPosition { chain: u32::MAX, position: u32::MAX };
}

pub struct VectorClocks {
    /// The blocks, of `width` entries each: counts in a leaf, and else a `BlockId` for each child.
    entries: Vec<u32>,
    width: usize,
    /// The number of bits that the levels below the root take.
    shift: u32,
    /// Per node: its clock, which counts the node itself too.
    roots: Vec<BlockId>,
    pub positions: Vec<ChainPosition>,
}

impl VectorClocks {
    /// `order` is a topological order, and `positions` is indexed by node.
    pub fn new(
        graph: &Digraph,
        order: &[u32],
        chains: usize,
        positions: Vec<ChainPosition>,
        budget: &Budget,
    ) -> Result<VectorClocks, StopReason> {
        let width = if chains <= MAX_FLAT_CHAINS { chains.max(1) } else { 1 << RADIX_BITS };
        let shift = if chains <= width { 0 } else { (chains - 1).ilog2() / RADIX_BITS * RADIX_BITS };
        budget.check_memory((graph.len() * width * size_of::<u32>()) as u64)?;
        let roots = vec![ZEROS; graph.len()];
        let mut clocks = VectorClocks { entries: vec![0; width], width, shift, roots, positions };
        let edges =
            order.iter().flat_map(|&node| graph.successors(node).iter().map(move |&next| (next, node)));
        let predecessors = Csr::from_pairs(graph.len(), edges);
        for &node in order {
            budget.check()?;
            let blocks = predecessors.row(node).iter().map(|&before| clocks.roots[before as usize]).collect();
            let own = Some(clocks.positions[node as usize]).filter(|&own| own != ChainPosition::NONE);
            clocks.roots[node as usize] = clocks.merge(blocks, shift, own);
        }
        Ok(clocks)
    }

    fn block(&self, block: BlockId) -> &[u32] {
        &self.entries[block as usize * self.width..][..self.width]
    }

    fn slot(&self, chain: u32, shift: u32) -> usize {
        if self.shift == 0 { chain as usize } else { (chain >> shift) as usize % (1 << RADIX_BITS) }
    }

    /// Returns the entry-wise maximum of subtrees, with the node `own` added.
    fn merge(
        &mut self,
        mut blocks: SmallVec<BlockId, 16>,
        shift: u32,
        own: Option<ChainPosition>,
    ) -> BlockId {
        blocks.dedup();
        let merged = &mut [0; MAX_FLAT_CHAINS][..self.width];
        for &block in &blocks {
            merged.iter_mut().zip(self.block(block)).for_each(|(entry, &other)| *entry = other.max(*entry));
        }
        if shift > 0 {
            for (slot, entry) in merged.iter_mut().enumerate() {
                let own = own.filter(|own| self.slot(own.chain, shift) == slot);
                let children = blocks.iter().map(|&block| self.block(block)[slot]);
                if own.is_some() || children.clone().any(|child| child != ZEROS && child != *entry) {
                    *entry = self.merge(children.collect(), shift - RADIX_BITS, own);
                }
            }
        } else if let Some(own) = own {
            merged[self.slot(own.chain, 0)] = own.position + 1;
        }
        // Of equal blocks, all later clocks come to share the oldest.
        blocks.into_iter().filter(|&block| own.is_none() && self.block(block) == merged).min().unwrap_or_else(
            || {
                self.entries.extend_from_slice(merged);
                (self.entries.len() / self.width - 1) as BlockId
            },
        )
    }

    /// Returns 1 more than the last position of a chain that reaches a node, or 0 if none does.
    ///
    /// If the positions are 0, 1, 2 and so on, that is the number of the chain's nodes that reach it.
    #[inline]
    pub fn get(&self, node: u32, chain: u32) -> u32 {
        let (mut block, mut shift) = (self.roots[node as usize], self.shift);
        while shift > 0 {
            block = self.block(block)[self.slot(chain, shift)];
            shift -= RADIX_BITS;
        }
        self.entries[block as usize * self.width + self.slot(chain, 0)]
    }

    /// `from` must belong to a chain.
    #[inline]
    pub fn reaches(&self, from: u32, to: u32) -> bool {
        let ChainPosition { chain, position } = self.positions[from as usize];
        position < self.get(to, chain)
    }

    /// Calls `visit` with each chain of which more nodes reach `node` than `other`, the last chain first.
    pub fn for_each_ahead(&self, node: u32, other: u32, visit: &mut impl FnMut(u32)) {
        self.compare(self.roots[node as usize], self.roots[other as usize], 0, self.shift, visit);
    }

    fn compare(
        &self,
        block: BlockId,
        other: BlockId,
        first_chain: u32,
        shift: u32,
        visit: &mut impl FnMut(u32),
    ) {
        for (slot, (&entry, &other)) in self.block(block).iter().zip(self.block(other)).enumerate().rev() {
            let chain = first_chain + ((slot as u32) << shift);
            if shift == 0 && entry > other {
                visit(chain);
            } else if shift > 0 && entry != other && entry != ZEROS {
                self.compare(entry, other, chain, shift - RADIX_BITS, visit);
            }
        }
    }
}
