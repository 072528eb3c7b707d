//! Partitioning of states among the workers of a cluster, by Zobrist hashing.
//!
//! The owner of a state is the worker that records whether it was visited. All workers must agree on it. But
//! each has its own store, which numbers the parts of states differently, and the layout changes during the
//! search. So the hash uses only the values of the slots. Each bit of each slot has a fixed random number,
//! and a state's hash is the XOR of the numbers of its set bits:
//!
//! ```text
//! slot 0 holds 0b101, slot 1 holds 0b010:   hash = random(0, 0) ^ random(0, 2) ^ random(1, 1)
//! ```
//!
//! The hash of each id of each node is cached, so that the hash of a state is one XOR of those of its two
//! halves.

use dscheck_util::hashing::hash;

use super::{Store, pair, unpair};
use crate::layout::{LEAF_WORDS, Layout};

/// The Zobrist hashes of the nodes of one store.
#[derive(Default)]
pub struct Partitioner {
    /// For each byte position in a state and each value of that byte, the XOR of the numbers of its bits.
    byte_hashes: Vec<[u32; 256]>,
    /// For each node of the binary tree, the hash of each of its ids. Empty if states have one word.
    node_hashes: Vec<Vec<u32>>,
}

impl Partitioner {
    /// Recomputes `byte_hashes`, and computes the hashes of the ids that are new since the last call.
    pub fn update(&mut self, store: &Store, layout: &Layout) {
        self.byte_hashes = vec![[0; 256]; layout.words * 8];
        for (slot, field) in layout.fields.iter().enumerate() {
            for bit in 0..field.mask.count_ones() {
                let position = (field.word * 64 + u32::from(field.shift) + bit) as usize;
                let random = hash(pair(slot as u32, bit)) as u32;
                let bytes_with_bit = (0..256).filter(|byte| byte >> (position % 8) & 1 == 1);
                bytes_with_bit.for_each(|byte| self.byte_hashes[position / 8][byte] ^= random);
            }
        }
        self.node_hashes.resize(store.node_count(), Vec::new());
        // Children have higher numbers, and so are hashed before their parents.
        for node in (2..store.node_count()).rev() {
            let old_count = self.node_hashes[node].len();
            let hashes: Vec<u32> = if let Some(leaf) = node.checked_sub(store.leaf_count) {
                store.leaves[leaf].keys()[old_count..]
                    .iter()
                    .map(|key| self.hash_words(leaf * LEAF_WORDS, key))
                    .collect()
            } else {
                store.inner[node - 2].keys()[old_count..]
                    .iter()
                    .map(|&key| self.hash_node(node, key))
                    .collect()
            };
            self.node_hashes[node].extend(hashes);
        }
    }

    /// Returns the owner, in `0..owners`, of the state that has this root in the store. `update` must have
    /// seen its nodes.
    #[inline]
    pub fn owner_of(&self, root: u64, owners: usize) -> usize {
        let digest =
            if self.node_hashes.is_empty() { self.hash_words(0, &[root]) } else { self.hash_node(1, root) };
        // Scales a 32-bit hash to `0..owners` without a division.
        (((hash(u64::from(digest)) >> 32) * owners as u64) >> 32) as usize
    }

    /// Hashes the words of a state from number `first` on.
    fn hash_words(&self, first: usize, words: &[u64]) -> u32 {
        let byte_hashes = words.iter().flat_map(|word| word.to_le_bytes());
        byte_hashes
            .zip(&self.byte_hashes[first * 8..])
            .fold(0, |digest, (byte, table)| digest ^ table[usize::from(byte)])
    }

    /// Hashes an inner node, given the pair of the ids of its children.
    fn hash_node(&self, node: usize, children: u64) -> u32 {
        let (left, right) = unpair(children);
        self.node_hashes[2 * node][left as usize] ^ self.node_hashes[2 * node + 1][right as usize]
    }
}
