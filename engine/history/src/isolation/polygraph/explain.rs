//! Explains a cycle in a polygraph, in terms of transactions. PolySI (VLDB 2023) calls this restoring the
//! counterexample.
//!
//! ```text
//! T1: w(x, 1), w(y, 1)
//! T2: w(x, 2), w(y, 2)
//! T3: r(x) = 1, r(y) = 2
//! ```
//!
//! The cycle is T1 -ww(y)-> T2 -ww(x)-> T1. But the history does not show the order of any two writes. Each
//! was a decision, and has a lemma:
//!
//! ```text
//! T2 wrote x before T1, or else T2 -wr(y)-> T3 -rw(x)-> T2
//! T1 wrote y before T2, or else T1 -wr(x)-> T3 -rw(y)-> T1
//! ```
//!
//! The cycle of a lemma may use earlier decisions, which get lemmas too.
//!
//! A link is given by its index in `Polygraph::links`.

use dscheck_util::hashing::FastMap;

use super::encoding::{DecisionReason, NO_DECISION, Polygraph, WriteOrder};
use crate::isolation::weak::{BaseOrder, EdgeReason, emit_base_edges};

/// A dependency between two transactions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Edge {
    pub source: u32,
    pub target: u32,
    pub kind: EdgeReason,
}

#[derive(Clone, Debug)]
pub struct Lemma {
    pub write_order: WriteOrder,
    pub cycle: Vec<Edge>,
}

/// A lemma in terms of links.
pub struct Justification {
    /// An index into `Polygraph::decisions`.
    pub decision: u32,
    /// The links that would form a cycle with `closing`.
    pub path: Vec<u32>,
    /// The edge that the opposite order would add. It is `None`, and `path` is empty, if the order needs no
    /// proof: it was an input, or one of the writers is transaction 0.
    pub closing: Option<Edge>,
}

/// An adjacency index over the links of a polygraph.
pub struct Explainer<'a, 'b> {
    polygraph: &'a Polygraph<'b>,
    /// Per node: its outgoing links, in insertion order.
    outgoing: Vec<Vec<u32>>,
    /// Whether each (source, target) of the base order is a session or a real-time edge.
    base_edge_kinds: FastMap<(u32, u32), EdgeReason>,
}

impl<'a, 'b> Explainer<'a, 'b> {
    pub fn new(polygraph: &'a Polygraph<'b>, base: BaseOrder) -> Explainer<'a, 'b> {
        let mut outgoing = vec![Vec::new(); polygraph.node_count];
        for (link, link_id) in polygraph.links.iter().zip(0u32..) {
            outgoing[link.from as usize].push(link_id);
        }
        let mut base_edge_kinds = FastMap::default();
        emit_base_edges(polygraph.facts, base, &mut |before: u32, after: u32, reason| {
            base_edge_kinds.insert((before, after), reason);
        });
        Explainer { polygraph, outgoing, base_edge_kinds }
    }

    /// Returns the links between consecutive nodes of a cycle or path.
    pub fn links_along(&self, nodes: &[u32], is_cycle: bool) -> Vec<u32> {
        let pairs = nodes.windows(2).map(|pair| (pair[0], pair[1]));
        let closing_pair =
            nodes.last().zip(nodes.first()).filter(|_| is_cycle).map(|(&from, &to)| (from, to));
        pairs.chain(closing_pair).filter_map(|(from, to)| self.find_link(from, to)).collect()
    }

    fn find_link(&self, from: u32, to: u32) -> Option<u32> {
        let links = self.outgoing[from as usize].iter().copied();
        links.into_iter().find(|&link| self.polygraph.links[link as usize].to == to)
    }

    /// Justifies the decisions on which the links transitively depend, in the order in which they were made.
    pub fn collect_lemmas(&self, links: &[u32]) -> Vec<Justification> {
        let mut seen = vec![false; self.polygraph.decisions.len()];
        let mut worklist: Vec<u32> = self.decisions_of(links);
        let mut lemmas = Vec::new();
        while let Some(decision) = worklist.pop() {
            if std::mem::replace(&mut seen[decision as usize], true) {
                continue;
            }
            if let Some((path, closing)) = self.refute_opposite(decision) {
                worklist.extend(self.decisions_of(&path));
                lemmas.push(Justification { decision, path, closing: Some(closing) });
            } else {
                lemmas.push(Justification { decision, path: Vec::new(), closing: None });
            }
        }
        lemmas.sort_by_key(|lemma| lemma.decision);
        lemmas
    }

    fn decisions_of(&self, links: &[u32]) -> Vec<u32> {
        let decision_of = |&link: &u32| self.polygraph.links[link as usize].decision;
        links.iter().map(decision_of).filter(|&decision| decision != NO_DECISION).collect()
    }

    /// Returns the path and the closing edge of the cycle that the opposite of a decision would create.
    ///
    /// The decision says that `earlier` wrote before `later`. The opposite order would add a ww edge from
    /// `later` to `earlier`, and an rw edge to `earlier` from each reader of the version of `later`. The
    /// decision's `reason` says which of these edges closes a cycle. The path leads from that edge's target
    /// back to its source. It uses only the links that existed when the decision was made, so that no lemma
    /// depends on itself or on a later one.
    fn refute_opposite(&self, decision: u32) -> Option<(Vec<u32>, Edge)> {
        let record = self.polygraph.decisions[decision as usize];
        let WriteOrder { key, earlier, later } = record.write_order;
        let (edge, closing) = match record.reason {
            DecisionReason::Given => return None,
            DecisionReason::WriteCycle => (
                self.polygraph.ww_edge(record.write_order.reversed()),
                Edge { source: later, target: earlier, kind: EdgeReason::VersionOrder { key } },
            ),
            DecisionReason::ReadCycle(reader) => (
                self.polygraph.rw_edge(reader, earlier),
                Edge { source: reader, target: earlier, kind: EdgeReason::AntiDependency { key } },
            ),
        };
        let (source, target) = edge;
        Some((self.find_path(target, source, record.link_count), closing))
    }

    /// Returns a shortest path that uses only the first `link_count` links.
    fn find_path(&self, from: u32, to: u32, link_count: u32) -> Vec<u32> {
        let mut parent_links: FastMap<u32, u32> = FastMap::default();
        let mut queue = vec![from];
        let mut head = 0;
        while head < queue.len() && !(parent_links.contains_key(&to) || from == to) {
            for &link in self.outgoing[queue[head] as usize].iter().take_while(|&&link| link < link_count) {
                let next = self.polygraph.links[link as usize].to;
                if next != from && !parent_links.contains_key(&next) {
                    parent_links.insert(next, link);
                    queue.push(next);
                }
            }
            head += 1;
        }
        let mut path = Vec::new();
        let mut node = to;
        while let Some(&link) = parent_links.get(&node).filter(|_| node != from) {
            path.push(link);
            node = self.polygraph.links[link as usize].from;
        }
        path.reverse();
        path
    }

    /// Returns the transactions that the links and their decisions mention, except for transaction 0.
    pub fn transactions_of(&self, links: &[u32]) -> Vec<u32> {
        let ends = links.iter().flat_map(|&link| {
            let link = self.polygraph.links[link as usize];
            let write_order =
                self.polygraph.decisions.get(link.decision as usize).map(|decision| decision.write_order);
            let writers = write_order.map(|pair| [pair.earlier, pair.later]);
            [link.from, link.to]
                .into_iter()
                .filter_map(|node| self.polygraph.transaction(node))
                .chain(writers.into_iter().flatten())
        });
        ends.filter(|&txn| txn != 0).collect()
    }

    /// Converts links to edges between transactions, skipping start-to-commit links and real-time nodes.
    ///
    /// With the real-time nodes a and b, the links commit(T1) -> a -> b -> start(T2) -> commit(T2) become the
    /// single real-time edge T1 -> T2.
    pub fn to_edges(&self, links: &[u32]) -> Vec<Edge> {
        let mut edges = Vec::new();
        // The transaction at which the current path of real-time nodes began.
        let mut pending_source = None;
        // A cycle may be listed from within such a path. So rotate the links to begin at a transaction.
        let start = links
            .iter()
            .position(|&link| self.polygraph.transaction(self.polygraph.links[link as usize].from).is_some());
        for index in 0..links.len() {
            let link = self.polygraph.links[links[(index + start.unwrap_or(0)) % links.len()] as usize];
            let (from, to) = (self.polygraph.transaction(link.from), self.polygraph.transaction(link.to));
            match (from, to) {
                (Some(source), Some(target)) if source != target => {
                    edges.push(Edge { source, target, kind: self.edge_kind(link.decision, source, target) });
                }
                (Some(source), None) => pending_source = Some(source),
                (None, Some(target)) => {
                    let source = pending_source.take().unwrap_or(target);
                    edges.push(Edge { source, target, kind: EdgeReason::RealTime });
                }
                _ => {}
            }
        }
        edges
    }

    /// Returns the kind of a link between two transactions.
    ///
    /// A decision adds links to the later writer: a ww link from the earlier writer, and rw links from the
    /// readers of the earlier version. A link with `NO_DECISION`, which is no valid index, is a wr edge if
    /// the target read from the source, and is otherwise in the base order.
    fn edge_kind(&self, decision: u32, source: u32, target: u32) -> EdgeReason {
        if let Some(record) = self.polygraph.decisions.get(decision as usize) {
            let key = record.write_order.key;
            let is_write = record.write_order.earlier == source;
            return if is_write {
                EdgeReason::VersionOrder { key }
            } else {
                EdgeReason::AntiDependency { key }
            };
        }
        let facts = self.polygraph.facts;
        let start = facts.reads.partition_point(|read| read.reader < target);
        let mut reads = facts.reads[start..].iter().take_while(|read| read.reader == target);
        match reads.find(|read| read.writer == source) {
            Some(read) => EdgeReason::ReadsFrom { key: read.key },
            None => self.base_edge_kinds.get(&(source, target)).copied().unwrap_or(EdgeReason::Session),
        }
    }
}
