//! The cache of configurations that the search for a linearization need not enter again.
//!
//! A configuration is the state of the store, the completed operations that have been linearized, and the
//! pending ones that have been used. The first two are given as one 128-bit fingerprint.
//!
//! A pending operation never has to run, so having it left is never a disadvantage. Suppose that the search
//! has failed from some fingerprint with only P used. Then it would also fail from the same fingerprint with
//! P and Q used. In general, a configuration is *dominated* by one with the same fingerprint that has used a
//! subset of its pending operations.
//!
//! The search uses pending operations one by one, so those sets form a tree, in which each node adds one to
//! its parent.

use dscheck_util::hashing::FastMap;

/// A multiset of pending operations: a node of the tree in `Visited`. The root, 0, is the empty one.
pub type UsedPending = u32;

struct Node {
    parent: UsedPending,
    /// The class of the operation that it adds.
    class: u32,
}

#[derive(Default)]
pub struct Visited {
    /// Node n is at index n - 1, since the root is not stored.
    nodes: Vec<Node>,
    /// For each fingerprint, the index of its last entry.
    last_entries: FastMap<u128, u32>,
    /// The configurations, as one linked list per fingerprint: each has the index of the previous entry.
    entries: Vec<(UsedPending, Option<u32>)>,
    /// The number of nodes that have been compared. The search counts them as part of its own work.
    pub work: u64,
}

impl Visited {
    /// Returns the multiset `parent` with one more operation of a class.
    pub fn extend(&mut self, parent: UsedPending, class: u32) -> UsedPending {
        self.nodes.push(Node { parent, class });
        self.nodes.len() as UsedPending
    }

    pub fn insert(&mut self, fingerprint: u128, used: UsedPending) {
        let previous = self.last_entries.insert(fingerprint, self.entries.len() as u32);
        self.entries.push((used, previous));
    }

    /// Returns whether a configuration in the cache dominates this one.
    pub fn dominates(&mut self, fingerprint: u128, used: UsedPending) -> bool {
        let mut entry = self.last_entries.get(&fingerprint).copied();
        while let Some(index) = entry {
            let (earlier, previous) = self.entries[index as usize];
            if self.is_subset(earlier, used) {
                return true;
            }
            entry = previous;
        }
        false
    }

    /// Returns whether `whole` has at least as many operations of each class as `part`.
    fn is_subset(&mut self, mut part: UsedPending, mut whole: UsedPending) -> bool {
        // The two multisets share the operations from the root down to their common ancestor, so only the
        // rest is compared. A parent has a smaller number than its child, so the greater of two nodes is not
        // that ancestor, and moves up. For the paths P, Q and P, R, Q, `needed` is [Q] and `available` is [Q,
        // R].
        let (mut needed, mut available) = (Vec::new(), Vec::new());
        while part != whole {
            let (used, classes) =
                if part > whole { (&mut part, &mut needed) } else { (&mut whole, &mut available) };
            let node = &self.nodes[*used as usize - 1];
            classes.push(node.class);
            *used = node.parent;
            self.work += 1;
        }
        needed.sort_unstable();
        available.sort_unstable();
        // Both are sorted, so one pass matches each needed class with an available one.
        let mut rest = available.iter();
        needed.iter().all(|class| rest.any(|other| other == class))
    }
}
