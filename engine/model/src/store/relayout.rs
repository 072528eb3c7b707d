//! Encodes all states again in another layout, on several threads.
//!
//! Threads cannot add nodes to one store. So each task compresses a range of states into a small store of its
//! own, and the caller then adds the nodes of those to the new store, in the order of the ranges:
//!
//! ```text
//! task   its table of a leaf   the new store's table   its ids there
//! 0      0, a, b               0, a, b                 0, 1, 2
//! 1      0, b, c               0, a, b, c              0, 2, 3
//! ```
//!
//! So each table numbers its nodes in the order of the first state that has them, for any number of threads.
//! Checkpoints rely on that order, since their later records refer to these ids.

use dscheck_util::threads::{for_each, for_each_beside, thread_count};

use super::{Store, leaf_key, pair, unpair};
use crate::layout::{LEAF_WORDS, Layout};

/// The states of a task. The more there are, the more of their nodes it merges.
const TASK_STATES: usize = 1 << 13;
/// A batch has this many tasks for each thread. The stores of two batches are in memory at once.
const TASKS_PER_THREAD: usize = 8;

/// The states of a range, between the stages.
struct Part<'a> {
    /// First in the old store, then in `nodes`, and last in the new store.
    roots: &'a mut [u64],
    nodes: Store,
    /// By node and id in `nodes`: the id in the new store.
    new_ids: Vec<Vec<u32>>,
}

struct Reencoding<'a> {
    old_store: &'a Store,
    from: &'a Layout,
    to: &'a Layout,
}

fn count_batch_states() -> usize {
    TASK_STATES * TASKS_PER_THREAD * thread_count()
}

impl Reencoding<'_> {
    /// Replaces roots of the old store by those that their states have in `store`, and interns their nodes.
    /// While threads compress one batch, the caller merges the previous one.
    fn replace_roots(&self, store: &mut Store, roots: &mut [u64]) {
        let compress = |part: &mut Part| part.nodes.reencode(self.old_store, self.from, self.to, part.roots);
        let mut previous = Vec::new();
        for batch in roots.chunks_mut(count_batch_states()) {
            let new_part = |roots| Part { roots, nodes: Store::new(self.to), new_ids: Vec::new() };
            let mut parts: Vec<Part> = batch.chunks_mut(TASK_STATES).map(new_part).collect();
            for_each_beside(|| self.merge(store, previous), parts.iter_mut().collect(), compress);
            previous = parts;
        }
        self.merge(store, previous);
    }

    fn merge(&self, store: &mut Store, mut parts: Vec<Part>) {
        if self.to.is_flat() {
            return;
        }
        for part in &mut parts {
            part.new_ids = store.intern_nodes_of(&part.nodes);
        }
        for_each(parts.into_iter(), |part| {
            part.roots.iter_mut().for_each(|root| *root = translate_children(1, *root, &part.new_ids));
        });
    }
}

impl Store {
    /// Re-encodes all states in another layout. They keep their numbers.
    pub(crate) fn relayout(&mut self, from: &Layout, to: &Layout) {
        let mut roots = std::mem::take(&mut self.roots);
        let old_store = std::mem::replace(self, Store::new(to));
        let reencoding = Reencoding { old_store: &old_store, from, to };
        // Roots can be replaced in place only in memory. If some are on disk, all are copied to a new table,
        // which moves the same states to disk.
        if roots.archived() == 0 {
            roots.replace_all(|all| reencoding.replace_roots(self, all));
        } else {
            let mut copy = roots.new_sibling();
            for start in (0..roots.len()).step_by(count_batch_states()) {
                let states = start..roots.len().min(start + count_batch_states());
                let mut batch: Vec<u64> = states.map(|state| roots.key(state as u32)).collect();
                reencoding.replace_roots(self, &mut batch);
                batch.into_iter().for_each(|root| copy.push_copy(root, &roots));
            }
            roots = copy;
        }
        self.roots = roots;
    }

    /// Like `Reencoding::replace_roots`, on one thread.
    fn reencode(&mut self, old_store: &Store, from: &Layout, to: &Layout, roots: &mut [u64]) {
        let (mut old, mut new) = (vec![0; from.words], vec![0; to.words]);
        let (mut old_ids, mut new_ids) = (vec![0; old_store.node_count()], vec![0; self.node_count()]);
        let mut previous = vec![0; to.words];
        // Consecutive states differ in few slots, so only those are copied, and only their nodes interned.
        for root in roots {
            old_store.visit_changes(*root, &mut old_ids, &mut |position, word| {
                let mut changed = std::mem::replace(&mut old[position], word) ^ word;
                while changed != 0 {
                    let slot = from.slot_of_bit[position][changed.trailing_zeros() as usize] as usize;
                    let field = from.fields[slot];
                    changed &= !(field.mask << field.shift);
                    to.fields[slot].set(&mut new, field.get(&old));
                }
            });
            *root = self.compress_changes(&new, &mut previous, &mut new_ids);
        }
    }

    /// Like `compress`, but interns only the nodes that differ from the state in `previous`. On entry, `ids`
    /// must hold the node ids of that state. On return, `previous` and `ids` describe the state in `words`.
    fn compress_changes(&mut self, words: &[u64], previous: &mut [u64], ids: &mut [u32]) -> u64 {
        if self.leaf_count == 0 {
            return words[0];
        }
        for node in (2..self.node_count()).rev() {
            if let Some(leaf) = node.checked_sub(self.leaf_count) {
                let key = leaf_key(words, leaf);
                if key != leaf_key(previous, leaf) {
                    previous[leaf * LEAF_WORDS..][..LEAF_WORDS].copy_from_slice(&key);
                    ids[node] = self.leaves[leaf].intern(key).0;
                }
            } else {
                let (table, key) = (&mut self.inner[node - 2], pair(ids[2 * node], ids[2 * node + 1]));
                if key != table.key(ids[node]) {
                    ids[node] = table.intern(key).0;
                }
            }
        }
        pair(ids[2], ids[3])
    }

    /// Interns all nodes of another store with the same layout. Returns, for each node, their ids here.
    fn intern_nodes_of(&mut self, other: &Store) -> Vec<Vec<u32>> {
        let mut ids = vec![Vec::new(); self.node_count()];
        // A parent's contents are its children's ids, so the children come first.
        for node in (2..self.node_count()).rev() {
            ids[node] = if let Some(leaf) = node.checked_sub(self.leaf_count) {
                self.leaves[leaf].intern_all(other.leaves[leaf].keys()).map(|(id, _)| id).collect()
            } else {
                let keys = other.inner[node - 2].keys().iter();
                let keys: Vec<u64> = keys.map(|&children| translate_children(node, children, &ids)).collect();
                self.inner[node - 2].intern_all(&keys).map(|(id, _)| id).collect()
            };
        }
        ids
    }
}

/// Replaces the ids of a node's two children by their entries in `ids`.
#[inline]
fn translate_children(node: usize, children: u64, ids: &[Vec<u32>]) -> u64 {
    let (left, right) = unpair(children);
    pair(ids[2 * node][left as usize], ids[2 * node + 1][right as usize])
}
