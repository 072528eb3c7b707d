//! The branches of one extension. A node is a configuration, with the move that led to it.

use std::ops::Range;

use dscheck_util::hashing::{FastMap, hash};
use smallvec::SmallVec;

use super::moves::Move;
use super::path::{Path, Position};
use super::schedule::{NONE, Schedule};

/// A node is dropped if this many comparable ones have used no more pending operations, although other ones.
/// Each of them can follow the whole rest of the path, and the difference seldom matters.
const MAX_RIVALS: usize = 2;
/// Clearing a hash table takes time in proportion to its capacity, so a larger one is replaced.
const MAX_KEPT_CAPACITY: usize = 256;

#[derive(Clone)]
pub struct Node {
    /// The move that led here. `parent` and `item` are `NONE` at the start of a branch.
    pub parent: u32,
    pub item: u32,
    pub is_skip: bool,
    /// In `Tree::items`: the read-only items that took effect after the move, and the open items, in order.
    pub reads: Range<u32>,
    pub open: Range<u32>,
    pub position: Position,
    pub cost: f32,
    /// The number of steps of the path before the branch.
    pub base: u32,
    /// The index of the step of the path that the branch would follow next.
    pub cursor: u32,
    /// The number of steps of the path that the branch has followed since it last deviated.
    pub streak: u16,
    /// In `BestFirst::moves`: the moves that are not made yet.
    pub moves: Range<u32>,
    pub has_child: bool,
    /// The latest node of the branch whose item is pending, or `NONE`.
    last_pending: u32,
    /// The previous node with the same state and the same items done, apart from pending ones.
    comparable: u32,
}

#[derive(Default)]
pub struct Tree {
    pub nodes: Vec<Node>,
    items: Vec<u32>,
    /// The latest node, by a hash of its state and its items. A collision can only lose a linearization.
    latest: FastMap<u64, u32>,
}

impl Tree {
    pub fn clear(&mut self) {
        self.nodes.clear();
        self.items.clear();
        self.latest.clear();
        self.latest.shrink_to(MAX_KEPT_CAPACITY);
    }

    pub fn bytes(&self) -> usize {
        size_of_val(&self.nodes[..]) + size_of_val(&self.items[..]) + 16 * self.latest.capacity()
    }

    pub fn open(&self, node: &Node) -> &[u32] {
        &self.items[node.open.start as usize..node.open.end as usize]
    }

    pub fn reads(&self, node: &Node) -> &[u32] {
        &self.items[node.reads.start as usize..node.reads.end as usize]
    }

    /// Returns the open item of a node that is the next to complete.
    pub fn front(&self, id: u32) -> u32 {
        self.items[self.nodes[id as usize].open.start as usize]
    }

    /// Returns a node for the point after `base` steps of the path. Like that of `begin_child`, it is not in
    /// the tree yet.
    pub fn begin_branch(&mut self, base: u32, position: Position, open: &[u32], cost: f32) -> Node {
        let start = self.items.len() as u32;
        self.items.extend_from_slice(open);
        Node {
            parent: NONE,
            item: NONE,
            is_skip: false,
            reads: start..start,
            open: start..self.items.len() as u32,
            position,
            cost,
            base,
            cursor: base,
            streak: 0,
            moves: 0..0,
            has_child: false,
            last_pending: NONE,
            comparable: NONE,
        }
    }

    pub fn begin_child(&mut self, id: u32, next: Move, state: u32, cost: f32, schedule: &Schedule) -> Node {
        let parent = self.nodes[id as usize].clone();
        let mut position = parent.position;
        position.state = state;
        position.linearize(next.item, schedule);
        if schedule[next.item].is_blind && !next.is_skip {
            position.overwritten = schedule[self.front(id)].returned;
        }
        let start = self.items.len() as u32;
        for index in parent.open.clone() {
            let item = self.items[index as usize];
            if item != next.item {
                self.items.push(item);
            }
        }
        let is_pending = schedule[next.item].is_pending();
        Node {
            parent: id,
            item: next.item,
            is_skip: next.is_skip,
            reads: start..start,
            open: start..self.items.len() as u32,
            position,
            cost,
            cursor: next.cursor,
            has_child: false,
            streak: if next.is_next_step { parent.streak.saturating_add(1) } else { 0 },
            last_pending: if is_pending { self.nodes.len() as u32 } else { parent.last_pending },
            ..parent
        }
    }

    /// Replaces the lists of the node that was begun last.
    pub fn set_lists(&mut self, node: &mut Node, reads: &[u32], open: &[u32]) {
        self.items.truncate(node.reads.start as usize);
        self.items.extend_from_slice(reads);
        node.reads.end = self.items.len() as u32;
        self.items.extend_from_slice(open);
        node.open = node.reads.end..self.items.len() as u32;
    }

    /// Inserts the node that was begun last, and returns its index, unless another node dominates it.
    pub fn insert(&mut self, mut node: Node, schedule: &Schedule, path: &Path) -> Option<u32> {
        let id = self.nodes.len() as u32;
        let key = node.position.done_hash ^ hash(!u64::from(node.position.state));
        node.comparable = self.latest.get(&key).copied().unwrap_or(NONE);
        self.nodes.push(node);
        let node = &self.nodes[id as usize];
        let others = std::iter::successors(self.get(node.comparable), |other| self.get(other.comparable));
        let count_used = |node: &Node| path.count_pending(node.base) + self.iter_pending(node).count();
        let used = count_used(node);
        let rivals = others.filter(|other| count_used(other) <= used);
        let is_redundant = rivals
            .enumerate()
            .any(|(count, other)| count + 1 == MAX_RIVALS || self.dominates(other, node, schedule, path));
        if is_redundant {
            self.items.truncate(node.reads.start as usize);
            self.nodes.pop();
            return None;
        }
        self.latest.insert(key, id);
        Some(id)
    }

    pub fn has_used(&self, node: &Node, pending: u32, path: &Path) -> bool {
        path.index_of(pending) < node.base || self.iter_pending(node).any(|item| item == pending)
    }

    /// Returns `None` for `NONE`.
    pub fn get(&self, id: u32) -> Option<&Node> {
        self.nodes.get(id as usize)
    }

    /// Iterates over the pending items of the node's branch.
    fn iter_pending(&self, node: &Node) -> impl Iterator<Item = u32> {
        let previous = |node: &&Node| self.get(self.nodes[node.parent as usize].last_pending);
        std::iter::successors(self.get(node.last_pending), previous).map(|node| node.item)
    }

    /// Returns whether `first` has used no more pending operations of any class than a comparable node.
    fn dominates(&self, first: &Node, second: &Node, schedule: &Schedule, path: &Path) -> bool {
        let shared = path.count_pending(first.base.min(second.base));
        let list_classes = |node: &Node| {
            let on_path = path.pending[shared..path.count_pending(node.base)].iter().copied();
            let mut classes: SmallVec<u32, 16> =
                on_path.chain(self.iter_pending(node)).map(|item| schedule[item].class).collect();
            classes.sort_unstable();
            classes
        };
        let mut others = list_classes(second).into_iter();
        list_classes(first).into_iter().all(|class| others.any(|other| other == class))
    }
}
