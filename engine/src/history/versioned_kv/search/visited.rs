//! The configurations that the search need not enter again.
//!
//! A pending operation never has to run. So a configuration is *dominated* by one with the same state and
//! completed operations that has used only a subset of its pending ones.

use crate::util::hashing::FastMap;

/// A multiset of pending operations: a node of the tree in `Visited`. The root, 0, is the empty one.
pub type Used = u32;

struct Node {
    parent: Used,
    /// Operations of one class are interchangeable.
    class: u32,
}

#[derive(Default)]
pub struct Visited {
    /// Without the root.
    nodes: Vec<Node>,
    /// For each fingerprint, the index of its last entry.
    last_entries: FastMap<u128, u32>,
    /// Each with the index of the previous entry of its fingerprint.
    entries: Vec<(Used, Option<u32>)>,
    /// The number of nodes that have been compared.
    pub work: u64,
}

impl Visited {
    pub fn extend(&mut self, parent: Used, class: u32) -> Used {
        self.nodes.push(Node { parent, class });
        self.nodes.len() as Used
    }

    pub fn insert(&mut self, fingerprint: u128, used: Used) {
        let previous = self.last_entries.insert(fingerprint, self.entries.len() as u32);
        self.entries.push((used, previous));
    }

    pub fn dominates(&mut self, fingerprint: u128, used: Used) -> bool {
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

    fn is_subset(&mut self, mut part: Used, mut whole: Used) -> bool {
        // Only the classes below the common ancestor can differ. A parent has a smaller number than its child.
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
        let mut rest = available.iter();
        needed.iter().all(|class| rest.any(|other| other == class))
    }
}
