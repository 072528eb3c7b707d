//! Sets of states as zero-suppressed multi-valued decision diagrams (MDDs).
//!
//! A node tests one slot, and has an edge for each value that occurs, to the set of the values of the
//! remaining slots. A slot that a path skips holds 0. With the slots x and y, the set {(0, 0), (2, 0), (2,
//! 1)} is:
//!
//! ```text
//! x?
//! +- 0: UNIT            y is skipped, so it is 0
//! +- 2: y?
//!       +- 0: UNIT
//!       +- 1: UNIT
//! ```
//!
//! So unused slots, such as unsent messages, take no space, and adding values or slots leaves existing
//! diagrams valid. Equal sets are the same node, so sets are compared by their ids.
//!
//! This is the multi-valued form of Minato, "Zero-suppressed BDDs for set manipulation in combinatorial
//! problems" (DAC 1993).

use super::order::{END, VariableOrder};

/// A set of states, as the id of its top node. Inner nodes have ids from 2 on.
pub type SetId = u32;

pub const EMPTY: SetId = 0;
/// The set of the one state in which all remaining slots hold 0.
pub const UNIT: SetId = 1;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Edge {
    pub value: u32,
    pub child: SetId,
}

/// Returns the child for `value` among edges that are sorted by value, or `EMPTY` if there is none.
#[inline]
pub fn find_child(edges: &[Edge], value: u32) -> SetId {
    edges.binary_search_by_key(&value, |edge| edge.value).map_or(EMPTY, |index| edges[index].child)
}

/// The nodes of all sets.
///
/// To build a node, note `stack.len()` as its `base`, push its edges on `stack`, and call `make_node`. A
/// recursive caller may build a child between two pushes, because `make_node` pops the child's edges again.
/// An edge to `EMPTY` must be left out, so that each set has only one representation.
pub struct Mdd {
    pub order: VariableOrder,
    /// The slot that each node tests. `EMPTY` and `UNIT` test none, and have `END`, which is `u32::MAX`.
    slots: Vec<u32>,
    /// The index of each node's first edge, followed by the total number of edges.
    starts: Vec<u32>,
    edges: Vec<Edge>,
    /// The unique table: a hash table of node ids with linear probing, and with 0 for a free entry.
    table: Vec<SetId>,
    /// The edges of the nodes under construction.
    pub stack: Vec<Edge>,
}

impl Mdd {
    pub fn new(order: VariableOrder) -> Mdd {
        Mdd {
            order,
            slots: vec![END; 2],
            starts: vec![0; 3],
            edges: Vec::new(),
            table: vec![0; 1 << 12],
            stack: Vec::new(),
        }
    }

    /// Returns the number of nodes, including those that no set uses any more.
    pub fn len(&self) -> usize {
        self.slots.len()
    }

    pub fn bytes(&self) -> usize {
        self.slots.capacity() * 4
            + self.starts.capacity() * 4
            + self.edges.capacity() * 8
            + self.table.capacity() * 4
    }

    #[inline]
    pub(crate) fn slot(&self, node: SetId) -> u32 {
        self.slots[node as usize]
    }

    /// Returns the position of the slot that a node tests; for `EMPTY` and `UNIT`, `END`, which is after all.
    #[inline]
    pub fn position(&self, node: SetId) -> u32 {
        let slot = self.slots[node as usize];
        if slot == END { END } else { self.order.position(slot) }
    }

    #[inline]
    pub fn edges(&self, node: SetId) -> &[Edge] {
        &self.edges[self.starts[node as usize] as usize..self.starts[node as usize + 1] as usize]
    }

    #[inline]
    pub(crate) fn edge_count(&self, node: SetId) -> usize {
        (self.starts[node as usize + 1] - self.starts[node as usize]) as usize
    }

    #[inline]
    pub(crate) fn edge(&self, node: SetId, index: usize) -> Edge {
        self.edges[self.starts[node as usize] as usize + index]
    }

    /// Pops the edges from index `base` of `stack` on, and returns the node for them. They must be sorted by
    /// value. A node whose only edge is for 0 is skipped.
    pub(crate) fn make_node(&mut self, slot: u32, base: usize) -> SetId {
        let node = match self.stack[base..] {
            [] => EMPTY,
            [Edge { value: 0, child }] => child,
            _ => self.find_or_insert(slot, base),
        };
        self.stack.truncate(base);
        node
    }

    pub(crate) fn make_single_edge(&mut self, slot: u32, value: u32, child: SetId) -> SetId {
        if child == EMPTY {
            return EMPTY;
        }
        let base = self.stack.len();
        self.stack.push(Edge { value, child });
        self.make_node(slot, base)
    }

    /// Returns the set that contains one state, given as the value of each slot.
    pub fn singleton(&mut self, values: &[u32]) -> SetId {
        let mut node = UNIT;
        for position in (0..self.order.len()).rev() {
            let slot = self.order.slot(position);
            let value = values.get(slot as usize).copied().unwrap_or(0);
            node = self.make_single_edge(slot, value, node);
        }
        node
    }

    /// Returns the node with the edges `stack[base..]`, which is added if the unique table has none.
    fn find_or_insert(&mut self, slot: u32, base: usize) -> SetId {
        let mask = self.table.len() - 1;
        let mut bucket = hash(slot, &self.stack[base..]) as usize & mask;
        while self.table[bucket] != 0 {
            let candidate = self.table[bucket];
            if self.slots[candidate as usize] == slot && self.edges(candidate) == &self.stack[base..] {
                return candidate;
            }
            bucket = (bucket + 1) & mask;
        }
        let node = self.slots.len() as SetId;
        self.table[bucket] = node;
        self.slots.push(slot);
        self.edges.extend_from_slice(&self.stack[base..]);
        self.starts
            .push(u32::try_from(self.edges.len()).expect("the memory budget allows fewer than 2^32 edges"));
        if self.slots.len() * 2 > self.table.len() {
            self.rebuild_table(self.table.len() * 2);
        }
        node
    }

    fn rebuild_table(&mut self, size: usize) {
        self.table = vec![0; size];
        for node in 2..self.slots.len() as SetId {
            let mut bucket = hash(self.slot(node), self.edges(node)) as usize & (size - 1);
            while self.table[bucket] != 0 {
                bucket = (bucket + 1) & (size - 1);
            }
            self.table[bucket] = node;
        }
    }

    /// Flags the nodes that are reachable from `roots`.
    ///
    /// A child is built before its parent, and so has a lower id. One pass from the highest id down therefore
    /// visits each node after all its parents.
    pub(crate) fn reachable(&self, roots: &[SetId]) -> Vec<bool> {
        let mut live = vec![false; self.slots.len()];
        for &root in roots {
            live[root as usize] = true;
        }
        for node in (2..self.slots.len()).rev() {
            if live[node] {
                for &Edge { child, .. } in self.edges(node as SetId) {
                    live[child as usize] = true;
                }
            }
        }
        live
    }

    /// Returns the number of inner nodes of a set.
    pub fn node_count(&self, root: SetId) -> usize {
        self.reachable(&[root]).into_iter().skip(2).filter(|&live| live).count()
    }

    /// Removes all nodes that are unreachable from `roots`, and updates `roots` to the new ids.
    pub fn collect_garbage(&mut self, roots: &mut [SetId]) {
        let live = self.reachable(roots);
        let mut new_ids = vec![EMPTY; self.slots.len()];
        new_ids[UNIT as usize] = UNIT;
        // Move the live nodes and their edges to the front, in place and in the same order. A child thus has
        // its new id before its parent is moved. `nodes` and `edges` count what has been kept so far.
        let (mut nodes, mut edges) = (2, 0);
        for node in 2..self.slots.len() {
            if !live[node] {
                continue;
            }
            new_ids[node] = nodes as SetId;
            let range = self.starts[node] as usize..self.starts[node + 1] as usize;
            self.slots[nodes] = self.slots[node];
            self.starts[nodes] = edges as u32;
            for from in range {
                let Edge { value, child } = self.edges[from];
                self.edges[edges] = Edge { value, child: new_ids[child as usize] };
                edges += 1;
            }
            nodes += 1;
        }
        self.slots.truncate(nodes);
        self.starts.truncate(nodes);
        self.starts.push(edges as u32);
        self.edges.truncate(edges);
        for root in roots {
            *root = new_ids[*root as usize];
        }
        let size = (self.slots.len() * 4).next_power_of_two().max(1 << 12);
        self.rebuild_table(size);
        if self.slots.capacity() > self.slots.len() * 4 {
            self.slots.shrink_to(self.slots.len() * 2);
            self.starts.shrink_to(self.starts.len() * 2);
            self.edges.shrink_to(self.edges.len() * 2);
        }
    }
}

fn hash(slot: u32, edges: &[Edge]) -> u64 {
    let mut hash = u64::from(slot).wrapping_mul(0xA24B_AED4_963E_E407);
    for &Edge { value, child } in edges {
        hash = (hash ^ (u64::from(value) << 32 | u64::from(child))).wrapping_mul(0x9FB2_1C65_1E98_DF25);
        hash ^= hash >> 29;
    }
    hash
}
