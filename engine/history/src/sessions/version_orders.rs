//! Infers each key's version order, as far as the history shows it.
//!
//! The known write order, `Accesses::write_order`, comes from lists, compare-and-sets and commit timestamps.
//! Each session's order of its own writes is added, unless it contradicts that. The examples show the
//! resulting `OrderKind`:
//!
//! ```text
//! ann: w(x, 1), w(x, 2)   bob: w(x, 3)                 SessionsOnly
//! ann: w(x, 1), w(x, 2)   bob: cas(x, 2, 3)            Total: 1, 2, 3
//! ann: w(x, 1), w(x, 2)   bob: cas(x, 1, 3)            Partial: 1 is before 2 and 3
//! ann: r(x) = [1, 2]      bob: r(x) = [2, 1]           Contradictory
//! ```

use dscheck_util::csr::Csr;
use dscheck_util::digraph::Digraph;
use dscheck_util::hashing::FastMap;

use super::accesses::{Accesses, NONE};

/// The number of contradictory keys for which a cycle is reported.
const MAX_REPORTED_KEYS: usize = 100;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OrderKind {
    /// Only each session's own writes are ordered.
    SessionsOnly,
    /// The versions are in the order of `KnownOrders::rank`. Only the appends that no read saw, which come
    /// last, may be unordered among themselves.
    Total,
    /// Some pairs are ordered; see `KnownOrders::partial_edges`.
    Partial,
    /// The known write order is inconsistent.
    Contradictory,
}

pub struct KnownOrders {
    /// Per key.
    pub kinds: Vec<OrderKind>,
    /// Per write to a key with a known write order: its position in one order that respects all that is
    /// known. It is indexed like `Accesses`, and stays empty if no key has such an order.
    pub rank: Vec<u32>,
    /// Per `Partial` key: the known (earlier, later) pairs.
    pub partial_edges: Vec<Vec<(u32, u32)>>,
    /// Per key: whether the known write order contradicts session order, which is then ignored.
    pub contradicts_sessions: Vec<bool>,
    pub writes: Csr<u32>,
}

impl KnownOrders {
    pub fn new(accesses: &Accesses) -> KnownOrders {
        let key_count = accesses.key_count;
        let mut write_order: Vec<Vec<(u32, u32)>> = vec![Vec::new(); key_count];
        for &(earlier, later) in &accesses.write_order {
            write_order[accesses.key[earlier as usize] as usize].push((earlier, later));
        }
        let mut orders = KnownOrders {
            kinds: vec![OrderKind::SessionsOnly; key_count],
            rank: if accesses.write_order.is_empty() { vec![] } else { vec![0; accesses.len()] },
            partial_edges: vec![Vec::new(); key_count],
            contradicts_sessions: vec![false; key_count],
            writes: accesses.writes_by_key(),
        };
        let mut branch_edges: FastMap<usize, Vec<(u32, u32)>> = FastMap::default();
        for (earlier, later) in find_branch_edges(accesses) {
            branch_edges.entry(accesses.key[later as usize] as usize).or_default().push((earlier, later));
        }
        for (key, key_order) in write_order.into_iter().enumerate() {
            let branches = branch_edges.remove(&key).unwrap_or_default();
            if !key_order.is_empty() || !branches.is_empty() || accesses.has_incompatible_lists[key] {
                orders.infer_key_order(accesses, key, key_order, branches);
            }
        }
        orders
    }

    /// Returns a cycle of writes for each of the first contradictory keys. The cycle is empty if the
    /// contradiction is not a cycle, as with incompatible lists.
    pub fn find_cycles(&self, accesses: &Accesses) -> Vec<Vec<u32>> {
        let is_contradictory = |key: &usize| self.kinds[*key] == OrderKind::Contradictory;
        let keys: Vec<usize> = (0..accesses.key_count).filter(is_contradictory).collect();
        let cycle = |&key: &usize| {
            let writes = self.key_writes(key);
            let has_key = |&&(earlier, _): &&(u32, u32)| accesses.key[earlier as usize] as usize == key;
            let local_index = |write: u32| writes.binary_search(&write).unwrap_or(0) as u32;
            let key_edges =
                accesses.write_order.iter().filter(has_key).map(|&(a, b)| (local_index(a), local_index(b)));
            let local: Vec<(u32, u32)> = key_edges.collect();
            let nodes = Digraph::new(writes.len(), &local).find_short_cycle().unwrap_or_default();
            nodes.into_iter().map(|index| writes[index as usize]).collect()
        };
        keys.iter().take(MAX_REPORTED_KEYS).map(cycle).collect()
    }

    /// Returns the writes to a key, ascending, and so grouped by session.
    pub(crate) fn key_writes(&self, key: usize) -> &[u32] {
        self.writes.row(key as u32)
    }

    /// Returns a write to the same key that is known to be later, if there is one.
    pub fn find_later_write(&self, accesses: &Accesses, write: u32) -> Option<u32> {
        let key = accesses.key[write as usize] as usize;
        let writes = self.key_writes(key);
        let session = accesses.session[write as usize];
        match self.kinds[key] {
            OrderKind::Contradictory => None,
            OrderKind::Total => {
                let last = writes.iter().copied().max_by_key(|&access| self.rank[access as usize]);
                last.filter(|&last| last != write)
            }
            OrderKind::Partial => self.partial_edges[key]
                .iter()
                .find(|&&(earlier, _)| earlier == write)
                .map(|&(_, later)| later),
            OrderKind::SessionsOnly => {
                let next = writes.get(writes.binary_search(&write).ok()? + 1).copied();
                next.filter(|&next| accesses.session[next as usize] == session)
            }
        }
    }

    /// Classifies one key, and ranks its writes. `known_edges` are its known write order. `branches` are the
    /// edges of session order that lead to its writes of unknown outcome, from `find_branch_edges`.
    ///
    /// After `w(x, 1), w(x, 2)` in one session and a read of the list `[2, 1]`, the edges form a cycle. The
    /// read is evidence of the real order, whereas a weak system may reorder a session's writes. So the edges
    /// of sessions are dropped, and the order is 2, 1. Only a cycle that remains is `Contradictory`.
    fn infer_key_order(
        &mut self,
        accesses: &Accesses,
        key: usize,
        known_edges: Vec<(u32, u32)>,
        branches: Vec<(u32, u32)>,
    ) {
        if accesses.has_incompatible_lists[key] {
            self.kinds[key] = OrderKind::Contradictory;
            return;
        }
        let mut edges = known_edges.clone();
        edges.extend(self.session_edges(accesses, key));
        edges.extend(branches);
        let order = self.sort_writes(key, &edges).or_else(|| {
            self.contradicts_sessions[key] = true;
            edges.clone_from(&known_edges);
            self.sort_writes(key, &edges)
        });
        let Some(order) = order else {
            self.kinds[key] = OrderKind::Contradictory;
            return;
        };
        if self.rank.is_empty() {
            self.rank = vec![0; accesses.len()];
        }
        for (rank, &write) in order.iter().enumerate() {
            self.rank[write as usize] = rank as u32;
        }
        // The order is total if an edge connects each write with the next, since no other topological order
        // exists then. A key with lists counts as `Total` anyway, which allows for appends that no read saw.
        let steps = edges.iter().filter(|&&(a, b)| self.rank[b as usize] == self.rank[a as usize] + 1);
        let mut has_next_edge = vec![false; order.len()];
        steps.for_each(|&(a, _)| has_next_edge[self.rank[a as usize] as usize] = true);
        let is_total = has_next_edge.iter().rev().skip(1).all(|&step| step);
        if accesses.is_ordered_by_lists[key] || is_total {
            self.kinds[key] = OrderKind::Total;
        } else {
            self.kinds[key] = OrderKind::Partial;
            self.partial_edges[key] = edges;
        }
    }

    fn session_edges(&self, accesses: &Accesses, key: usize) -> Vec<(u32, u32)> {
        let pairs = self.key_writes(key).windows(2).map(|pair| (pair[0], pair[1]));
        pairs.filter(|&(a, b)| accesses.session[a as usize] == accesses.session[b as usize]).collect()
    }

    fn sort_writes(&self, key: usize, edges: &[(u32, u32)]) -> Option<Vec<u32>> {
        let writes = self.key_writes(key);
        let local_index = |write: u32| writes.binary_search(&write).unwrap_or(0) as u32;
        let local: Vec<(u32, u32)> = edges.iter().map(|&(a, b)| (local_index(a), local_index(b))).collect();
        let order = Digraph::new(writes.len(), &local).topological_order()?;
        Some(order.into_iter().map(|index| writes[index as usize]).collect())
    }
}

/// Returns an edge to each write that branches off, from its process's previous write to the key.
/// `session_edges` misses that edge.
///
/// ```text
/// ann: w(x, 1), w(y, 5), w(x, 2) of unknown outcome, w(x, 3)
/// ```
///
/// Here `w(x, 2)` branches off ann's session: its predecessor `w(y, 5)` is in another session than its own.
/// Following the predecessors finds `w(x, 1)`, so the edge is from 1 to 2. The writes 2 and 3 stay unordered.
fn find_branch_edges(accesses: &Accesses) -> Vec<(u32, u32)> {
    let mut edges = Vec::new();
    for access in (0..accesses.len()).filter(|&access| accesses.is_write[access]) {
        let mut predecessor = accesses.predecessor[access];
        if predecessor == NONE || accesses.session[predecessor as usize] == accesses.session[access] {
            continue;
        }
        while predecessor != NONE {
            if accesses.is_write[predecessor as usize]
                && accesses.key[predecessor as usize] == accesses.key[access]
            {
                edges.push((predecessor, access as u32));
                break;
            }
            predecessor = accesses.predecessor[predecessor as usize];
        }
    }
    edges
}
