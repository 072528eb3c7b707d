//! Reuses the reply of a method in states that agree in all that it has read.
//!
//! Each method with its arguments has a decision tree over the versions of whole variables:
//!
//! ```text
//! queue? ── 7 ── requests? ── 12 ── the reply
//! ```
//!
//! That is coarser than a footprint, but costs almost nothing to record. It is only a cache: it is cleared
//! when it is full, and a method that seldom finds its reply here does without it for a while.

use dscheck_util::hashing::FastMap;

use super::{DirectResult, Leaf, Picks};

/// After this many misses of a method, its hits are counted. If they have saved less than the memo has cost,
/// it pauses, for twice as many calls as the last time.
const WINDOW: u32 = 1024;
/// Costs are in iterations of a compiled loop.
const LOOKUP_COST: u64 = 4;
const INSERTION_COST: u64 = 6;
const MIN_PAUSE: u32 = 8 * WINDOW;
const MAX_PAUSE: u32 = 64 * WINDOW;

/// Something that a method has read. Each kind has a version, as a cell has: a number for what it was.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Read {
    Cell(u32),
    /// A cell in the state before the step, which a step property has read.
    EarlierCell(u32),
    Slot(u32),
    /// The members of a cell that matter to a compiled comprehension.
    Selection {
        cell: u32,
        selection: u32,
    },
}

#[derive(Clone, Copy)]
pub enum MemoNode {
    /// The next thing to read, and the id of this node.
    Branch(Read, u32),
    End(Reply),
}

#[derive(Clone, Copy)]
pub enum Reply {
    /// One result without picks, which saves a CPU cache miss.
    Only(Leaf),
    /// The start and the end of a range of `Memo::results`.
    Range(u32, u32),
}

#[derive(Default)]
struct Tree {
    root: Option<MemoNode>,
    hits: u64,
    misses: u32,
    /// That of the calls that have missed.
    cost: u64,
    /// The number of further calls that do without the memo.
    pause: u32,
    last_pause: u32,
}

#[derive(Default)]
pub struct Memo {
    trees: Vec<Tree>,
    /// By the id of a branch: the first version that it has read, and what follows. Most branches have no
    /// other, and those of one path are adjacent, which saves CPU cache misses.
    first_edges: Vec<(u32, MemoNode)>,
    /// The others, by the id of a branch and the version.
    edges: FastMap<(u32, u32), MemoNode>,
    results: Vec<(Picks, Leaf)>,
}

impl Memo {
    pub fn len(&self) -> usize {
        self.first_edges.len() + self.edges.len() + self.results.len()
    }

    /// Returns the root of a tree, unless it pauses.
    #[inline]
    pub fn root(&self, tree: u32) -> Option<MemoNode> {
        self.trees.get(tree as usize).filter(|tree| tree.pause == 0)?.root
    }

    #[inline]
    pub fn follow(&self, branch: u32, version: u32) -> Option<MemoNode> {
        match self.first_edges[branch as usize] {
            (first, node) if first == version => Some(node),
            _ => self.edges.get(&(branch, version)).copied(),
        }
    }

    /// Appends the results of a reply that was found in a tree.
    pub fn reuse(&mut self, tree: u32, step: Option<u32>, reply: Reply, results: &mut Vec<DirectResult>) {
        self.trees[tree as usize].hits += 1;
        let result = |(picks, leaf)| DirectResult { tree, step, picks, leaf };
        match reply {
            Reply::Only(leaf) => results.push(result((Picks::new(), leaf))),
            Reply::Range(start, end) => {
                let stored = self.results[start as usize..end as usize].iter();
                results.extend(stored.map(|(picks, leaf)| result((picks.clone(), *leaf))))
            }
        }
    }

    /// Returns whether to `add` the reply of a call that was not found.
    #[inline]
    pub fn wants(&mut self, tree: u32) -> bool {
        if self.trees.len() <= tree as usize {
            self.trees.resize_with(tree as usize + 1, Tree::default);
        }
        let pause = &mut self.trees[tree as usize].pause;
        std::mem::replace(pause, pause.saturating_sub(1)) == 0
    }

    pub fn add(&mut self, number: u32, reads: &[(Read, u32)], results: &[DirectResult], cost: u32) {
        let tree = &mut self.trees[number as usize];
        tree.misses += 1;
        tree.cost += u64::from(cost);
        if tree.misses == WINDOW {
            let (hits, misses) = (tree.hits, u64::from(WINDOW));
            let pays = hits * (tree.cost / misses) >= (hits + misses) * LOOKUP_COST + misses * INSERTION_COST;
            tree.pause = if pays { 0 } else { (2 * tree.last_pause).clamp(MIN_PAUSE, MAX_PAUSE) };
            (tree.hits, tree.misses, tree.cost, tree.last_pause) = (0, 0, 0, tree.pause);
        }
        let reply = match results {
            [only] if only.picks.is_empty() => Reply::Only(only.leaf),
            _ => {
                let start = self.results.len() as u32;
                self.results.extend(results.iter().map(|result| (result.picks.clone(), result.leaf)));
                Reply::Range(start, self.results.len() as u32)
            }
        };
        // A subtree that reads something else next is replaced. A method that is not deterministic causes that.
        let (mut edge, mut known) = (None, tree.root);
        for &(read, version) in reads {
            (edge, known) = match known {
                Some(MemoNode::Branch(expected, id)) if expected == read => {
                    (Some((id, version)), self.follow(id, version))
                }
                _ => {
                    let id = self.first_edges.len() as u32;
                    self.first_edges.push((version, MemoNode::End(reply))); // until a later read replaces it
                    self.attach(number, edge, MemoNode::Branch(read, id));
                    (Some((id, version)), None)
                }
            };
        }
        self.attach(number, edge, MemoNode::End(reply));
    }

    /// Sets the target of an edge or, with `None`, the root of the tree.
    fn attach(&mut self, tree: u32, edge: Option<(u32, u32)>, node: MemoNode) {
        let Some((branch, version)) = edge else {
            self.trees[tree as usize].root = Some(node);
            return;
        };
        match &mut self.first_edges[branch as usize] {
            (first, target) if *first == version => *target = node,
            _ => drop(self.edges.insert((branch, version), node)),
        }
    }
}
