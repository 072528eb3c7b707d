//! A batch of states in a form that can be sent from one store to another.
//!
//! The ids of one store mean nothing to another. So a batch has tables of its own, with only the nodes that
//! its states use, and with local ids:
//!
//! ```text
//! roots in the sender's store   (70, 12)  (70, 95)
//! roots in the batch            (0, 0)    (0, 1)     with the contents of one left and two right halves
//! ```
//!
//! Each shared node is thus sent once, and looked up once on arrival.

use std::ops::Range;

use dscheck_util::hashing::FastMap;
use serde::{Deserialize, Serialize};

use super::{LeafKey, Store, pair, unpair};
use crate::layout::{Field, LEAF_WORDS, Layout};

#[derive(Serialize, Deserialize)]
pub struct PackedStates {
    /// The sender's bit layout: the field of each slot, and the number of words of a state.
    fields: Vec<Field>,
    words: usize,
    /// The table of each leaf: its words, indexed by local id.
    leaves: Vec<Vec<LeafKey>>,
    /// The table of each inner node: the local ids of its two children, indexed by its own local id.
    inner: Vec<Vec<(u32, u32)>>,
    /// For each state, the local ids of its halves. For a state of one word, the high and the low half of
    /// that word.
    roots: Vec<(u32, u32)>,
}

impl PackedStates {
    /// Packs the states that have these roots in `store`.
    pub fn new(store: &Store, layout: &Layout, roots: impl IntoIterator<Item = u64>) -> PackedStates {
        let mut batch = PackedStates {
            fields: layout.fields.clone(),
            words: layout.words,
            leaves: vec![Vec::new(); store.leaves.len()],
            inner: vec![Vec::new(); store.inner.len()],
            roots: Vec::new(),
        };
        let mut local_ids = vec![FastMap::default(); store.node_count()];
        for root in roots {
            let root = if layout.is_flat() {
                unpair(root)
            } else {
                batch.pack_children(1, root, store, &mut local_ids)
            };
            batch.roots.push(root);
        }
        batch
    }

    /// Packs the two children of a node, given as a pair of store ids, and returns their local ids. For each
    /// node, `local_ids` maps the store ids that are already packed to their local ids.
    fn pack_children(
        &mut self,
        node: usize,
        children: u64,
        store: &Store,
        local_ids: &mut [FastMap<u32, u32>],
    ) -> (u32, u32) {
        let mut pack = |node: usize, id: u32| {
            if let Some(&local_id) = local_ids[node].get(&id) {
                return local_id;
            }
            if let Some(leaf) = node.checked_sub(store.leaf_count) {
                self.leaves[leaf].push(store.leaves[leaf].key(id));
            } else {
                let children = self.pack_children(node, store.inner[node - 2].key(id), store, local_ids);
                self.inner[node - 2].push(children);
            }
            let local_id = local_ids[node].len() as u32;
            local_ids[node].insert(id, local_id);
            local_id
        };
        let (left, right) = unpair(children);
        (pack(2 * node, left), pack(2 * node + 1, right))
    }

    pub fn len(&self) -> usize {
        self.roots.len()
    }

    /// Returns the values of one state, for the slots that existed when it was packed.
    pub fn values(&self, index: usize) -> Vec<u32> {
        let (left, right) = self.roots[index];
        // A flat state is its root. For any other, the leaves overwrite these words below.
        let mut words = vec![pair(left, right); self.words];
        // The local id at each node, filled from the top down. The entries 0 and 1 are unused.
        let mut ids = vec![0, 0, left, right];
        for (node, table) in self.inner.iter().enumerate() {
            let (left, right) = table[ids[node + 2] as usize];
            ids.extend([left, right]);
        }
        for ((table, &id), words) in
            self.leaves.iter().zip(&ids[self.leaves.len()..]).zip(words.chunks_mut(LEAF_WORDS))
        {
            words.copy_from_slice(&table[id as usize]);
        }
        self.fields.iter().map(|field| field.get(&words)).collect()
    }

    /// Interns the nodes in `store`, and returns the roots that the states in `range` have there.
    pub(crate) fn unpack(&self, range: Range<usize>, store: &mut Store, layout: &Layout) -> Vec<u64> {
        // If the receiver places the slots differently, the nodes cannot be reused. Each state is then
        // decoded, and interned from its values.
        if !layout.is_compatible_with(&self.fields, self.words) {
            let (mut words, mut ids) = (vec![0; layout.words], vec![0; store.node_count()]);
            let reencode = |index: usize| {
                layout.encode(&self.values(index), &mut words);
                store.compress(&words, &mut ids)
            };
            return range.map(reencode).collect();
        }
        let roots = self.roots[range].iter();
        if layout.is_flat() {
            return roots.map(|&(high, low)| pair(high, low)).collect();
        }
        // For each node, the store id of each local id. A parent's contents are its children's ids, so the
        // children come first.
        let mut ids = vec![Vec::new(); store.node_count()];
        for node in (2..store.node_count()).rev() {
            ids[node] = if let Some(leaf) = node.checked_sub(store.leaf_count) {
                store.leaves[leaf].intern_all(&self.leaves[leaf]).map(|(id, _)| id).collect()
            } else {
                let keys: Vec<u64> =
                    self.inner[node - 2].iter().map(|children| to_store_key(node, children, &ids)).collect();
                store.inner[node - 2].intern_all(&keys).map(|(id, _)| id).collect()
            };
        }
        roots.map(|children| to_store_key(1, children, &ids)).collect()
    }
}

#[inline]
fn to_store_key(node: usize, &(left, right): &(u32, u32), ids: &[Vec<u32>]) -> u64 {
    pair(ids[2 * node][left as usize], ids[2 * node + 1][right as usize])
}
