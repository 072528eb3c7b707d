//! The new states of one window, without duplicates and in the order of their parents and steps.
//!
//! Two blocks may have found the same successor:
//!
//! ```text
//! block 0     x (from state 4), y (from state 7)
//! block 1     y (from state 600), z (from state 610)
//! new states  x, y, z, with the parents 4, 7, 610
//! ```
//!
//! `NewStates::collect` keeps the first of each. Its hash table is sized for the window, and so fits in the
//! CPU cache.

use std::cell::Cell;

use dscheck_util::buckets::prefetch;
use dscheck_util::hashing::hash;
use dscheck_util::records::Record;

use super::block::Block;
use super::lookups::Candidate;
use super::space::StateSpace;
use crate::rules::StepId;

/// The table entry of the candidate this far ahead is loaded into the CPU cache early.
const PREFETCH_DISTANCE: usize = 8;

/// Buffers that are reused for every window.
#[derive(Default)]
pub struct NewStates {
    pub roots: Vec<u64>,
    /// For each root, the state from which it was first reached.
    pub parents: Vec<u32>,
    /// For each root, the number of states that it represents under symmetry reduction.
    pub orbit_sizes: Vec<u32>,
    /// For each root, the step by which it was first reached.
    pub last_steps: Vec<StepId>,
    /// A hash table with linear probing. An entry is one more than an index in `roots`, or 0 if it is free.
    table: Vec<u32>,
}

impl NewStates {
    /// Replaces the contents by the new states of these blocks. Adds their missing parts to the store, but
    /// not the states themselves.
    pub fn collect(&mut self, space: &mut StateSpace, blocks: &[Block]) {
        let candidates: usize = blocks.iter().map(|block| block.successors.candidates.len()).sum();
        self.roots.clear();
        self.parents.clear();
        self.orbit_sizes.clear();
        self.last_steps.clear();
        self.table.clear();
        self.table.resize((3 * candidates).next_power_of_two(), 0);
        for successors in blocks.iter().map(|block| &block.successors) {
            for (position, candidate) in successors.candidates.iter().enumerate() {
                if let Some(ahead) = successors.candidates.get(position + PREFETCH_DISTANCE) {
                    prefetch(&self.table[self.home_position(ahead.root)]);
                }
                let mut root = candidate.root;
                if candidate.has_new_nodes {
                    // Here `candidate.root` is the offset of the description. 1 is the top node of the tree.
                    root = space.store.intern_new_nodes(1, &mut &successors.new_nodes[root as usize..]);
                }
                self.add(root, candidate);
            }
        }
    }

    #[inline]
    fn home_position(&self, root: u64) -> usize {
        hash(root) as usize & (self.table.len() - 1)
    }

    #[inline]
    fn add(&mut self, root: u64, candidate: &Candidate) {
        let mask = self.table.len() - 1;
        let mut position = self.home_position(root);
        while self.table[position] != 0 {
            if self.roots[self.table[position] as usize - 1] == root {
                return;
            }
            position = (position + 1) & mask;
        }
        self.roots.push(root);
        self.parents.push(candidate.parent);
        self.orbit_sizes.push(candidate.orbit_size);
        self.last_steps.push(candidate.step);
        self.table[position] = self.roots.len() as u32;
    }

    /// Each parent is stored as the difference from the last. When writing, `serialize_number` leaves `delta`
    /// unchanged, and the parent gets its own value back. When reading, it replaces `delta` by the stored
    /// number.
    pub(crate) fn serialize_parents(&mut self, record: &mut Record) {
        let last = Cell::new(0_u32); // parents never decrease, so most deltas take one byte
        record.serialize_list(&mut self.parents, |parent, record| {
            let mut delta = parent.wrapping_sub(last.get());
            record.serialize_number(&mut delta);
            *parent = last.get().wrapping_add(delta);
            last.set(*parent);
        });
    }

    /// Keeps the first `max_len` states. Returns whether any were dropped.
    pub fn truncate(&mut self, max_len: u64) -> bool {
        let too_many = self.roots.len() as u64 > max_len;
        if too_many {
            self.roots.truncate(max_len as usize);
            self.parents.truncate(max_len as usize);
            self.last_steps.truncate(max_len as usize);
            self.orbit_sizes.truncate(max_len as usize);
        }
        too_many
    }
}
