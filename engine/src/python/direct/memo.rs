//! Reuses the reply of a method in states that agree in all the variables that it has read.
//!
//! Each method with its arguments has a decision tree over the versions of whole variables:
//!
//! ```text
//! controller? ── 7 ── requests? ── 12 ── the reply
//! ```
//!
//! That is coarser than a footprint, but costs almost nothing to record. It is only a cache: it is cleared
//! when it is full, and a method that seldom finds its reply here does without it for a while.

use super::state::{DirectState, Read};
use crate::model::rules::DirectResult;
use crate::util::hashing::FastMap;

/// The most edges, results and versions together, which take about 200 MB.
const MAX_ENTRIES: usize = 4_000_000;

/// After this many misses of a method, its hits are counted. With fewer than `MIN_HITS`, it pauses.
const WINDOW: u32 = 1024;
const MIN_HITS: u32 = WINDOW / 8;
const PAUSE: u32 = 8 * WINDOW;

#[derive(Clone, Copy)]
enum Node {
    /// The next thing to read, and the id of this node in `Memo::edges`.
    Branch(Read, u32),
    /// The start and the end of a range of `Memo::results`.
    Reply(u32, u32),
}

#[derive(Default)]
struct Tree {
    root: Option<Node>,
    hits: u32,
    misses: u32,
    /// The number of further calls that do without the memo.
    pause: u32,
}

#[derive(Default)]
pub struct Memo {
    trees: Vec<Tree>,
    /// By the id of a branch and the version that it has read.
    edges: FastMap<(u32, u32), Node>,
    branches: u32,
    results: Vec<DirectResult>,
}

impl Memo {
    fn tree(&mut self, tree: u32) -> &mut Tree {
        if self.trees.len() <= tree as usize {
            self.trees.resize_with(tree as usize + 1, Tree::default);
        }
        &mut self.trees[tree as usize]
    }

    pub fn find(&mut self, tree: u32, state: &mut DirectState) -> Option<&[DirectResult]> {
        let mut node = Some(self.tree(tree)).filter(|tree| tree.pause == 0)?.root?;
        loop {
            match node {
                Node::Branch(read, id) => node = *self.edges.get(&(id, state.version(read)))?,
                Node::Reply(start, end) => {
                    self.tree(tree).hits += 1;
                    return self.results.get(start as usize..end as usize);
                }
            }
        }
    }

    /// Adds the reply of a call that `find` lacked, and that has read `reads`.
    pub fn add(&mut self, number: u32, reads: &[Read], state: &mut DirectState, reply: &[DirectResult]) {
        let tree = self.tree(number);
        if tree.pause > 0 {
            tree.pause -= 1;
            return;
        }
        tree.misses += 1;
        if tree.misses == WINDOW {
            tree.pause = if tree.hits < MIN_HITS { PAUSE } else { 0 };
            (tree.hits, tree.misses) = (0, 0);
        }
        let (mut edge, mut known) = (None, tree.root);
        for position in 0..=reads.len() {
            let node = match (known, reads.get(position)) {
                (Some(node @ Node::Branch(expected, _)), Some(&read)) if expected == read => node,
                // The method reads in another order than before, as a loop over a built-in set may.
                (Some(_), _) => return,
                (None, Some(&read)) => {
                    self.branches += 1;
                    Node::Branch(read, self.branches)
                }
                (None, None) => {
                    let start = self.results.len() as u32;
                    self.results.extend_from_slice(reply);
                    Node::Reply(start, self.results.len() as u32)
                }
            };
            match (known, edge) {
                (Some(_), _) => {}
                (None, Some(edge)) => drop(self.edges.insert(edge, node)),
                (None, None) => self.tree(number).root = Some(node),
            }
            if let Node::Branch(read, id) = node {
                let next = (id, state.version(read));
                (edge, known) = (Some(next), known.and_then(|_| self.edges.get(&next).copied()));
            }
        }
    }

    /// Starts again if it is full. No run may be in progress.
    pub fn limit_size(&mut self, state: &mut DirectState) {
        if self.edges.len() + self.results.len() + state.versions.len() > MAX_ENTRIES {
            *self = Memo::default();
            state.forget_versions();
        }
    }
}
