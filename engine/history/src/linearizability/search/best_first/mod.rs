//! A best-first search for one linearization.
//!
//! The search keeps a *path*: a valid order of all operations that complete before some event. The first
//! operation that it lacks is its *front*. To get past the front, the search branches off the path at any
//! point, the cheapest move first. As soon as a branch gets past, it becomes the end of the path, and the
//! other branches are forgotten. So memory is linear in the history, apart from one such *extension*.
//!
//! ```text
//! path      enqueue(a)  enqueue(b)  enqueue(c)      the front, dequeue() -> b, is refused
//! branch 1  enqueue(a)  enqueue(c)  enqueue(b)      it is still refused
//! branch 2  enqueue(b)  enqueue(a)  enqueue(c)  dequeue() -> b      the new path
//! ```
//!
//! The less likely a move is, the more it costs, as in sequential decoding. After a deviation, following the
//! path's order again is free, as in limited discrepancy search. So a mistake that shows only much later is
//! corrected without trying all orders in between.
//!
//! The search may miss a linearization, so it never shows a violation. One that it finds is validated.
//!
//! * `schedule`: numbers the operations by their completions.
//! * `path`: the path, and the points at which a branch can begin.
//! * `tree`: the branches.
//! * `moves`: what can happen next in a branch, and at what cost.

mod moves;
mod path;
mod schedule;
mod tree;

use std::cmp::Ordering;
use std::collections::BinaryHeap;

use smallvec::SmallVec;

use super::oracle::{SearchStop, StepOracle};
use super::portfolio::{Finder, Search, Status};
use super::timeline::Timeline;
use super::validation::{Linearized, is_linearization};
use moves::{Move, Moves, PendingMove};
use path::{Path, Position};
use schedule::{NONE, Schedule};
use tree::{Node, Tree};

/// An extension that needs more memory is given up.
const MAX_EXTENSION_BYTES: usize = 256 << 20;
/// The work of one task, besides its lookups and its loops over the open operations.
const WORK_PER_TASK: usize = 8;

/// Moves are made one at a time, since most are never needed, and each may call the specification.
#[derive(Clone, Copy)]
enum Task {
    /// Begins a branch at the latest point of the path that has none yet.
    Branch,
    /// Lists the moves of a node.
    Expand(u32),
    /// Makes the next of those moves.
    Move(u32),
    Pending(u32, PendingMove),
}

struct QueuedTask {
    cost: f32,
    /// Of equally cheap tasks, the newest is first.
    serial: u32,
    task: Task,
}

impl Ord for QueuedTask {
    fn cmp(&self, other: &Self) -> Ordering {
        other.cost.total_cmp(&self.cost).then(self.serial.cmp(&other.serial))
    }
}

impl PartialOrd for QueuedTask {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl PartialEq for QueuedTask {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other).is_eq()
    }
}

impl Eq for QueuedTask {}

pub struct BestFirst<'t> {
    timeline: &'t Timeline,
    initial: u32,
    schedule: Schedule,
    path: Path,
    tree: Tree,
    /// The moves of all expanded nodes, each node's from the cheapest.
    moves: Vec<Move>,
    queue: BinaryHeap<QueuedTask>,
    serial: u32,
    peak: usize,
}

impl Search for BestFirst<'_> {
    fn advance(&mut self, oracle: &mut StepOracle) -> Result<Status, SearchStop> {
        if self.path.front().is_none() {
            let order = self.list_order(oracle)?;
            let is_valid = is_linearization(self.timeline, self.initial, &order, oracle)?;
            debug_assert!(is_valid, "the best-first search found an invalid order");
            return Ok(if is_valid { Status::Complete } else { Status::GivenUp });
        }
        let bytes = self.tree.bytes() + size_of_val(&self.moves[..]) + size_of_val(self.queue.as_slice());
        let Some(QueuedTask { cost, task, .. }) = self.queue.pop().filter(|_| bytes < MAX_EXTENSION_BYTES)
        else {
            return Ok(Status::GivenUp);
        };
        oracle.tick(WORK_PER_TASK)?;
        match task {
            Task::Branch => self.branch(cost),
            Task::Expand(node) => self.expand(node, oracle)?,
            Task::Move(node) => {
                let moves = &mut self.tree.nodes[node as usize].moves;
                let next = self.moves[moves.start as usize];
                moves.start += 1;
                self.queue_move(node);
                self.apply(node, next, cost, oracle)?;
            }
            Task::Pending(node, pending) => {
                self.queue_pending(node, pending.next(), oracle)?;
                self.apply(node, self.moves_of(node).to_move(pending), cost, oracle)?;
            }
        }
        Ok(Status::Running)
    }

    fn processed_events(&self) -> usize {
        self.path.front().map_or(self.timeline.events.len(), |front| self.schedule[front].returned as usize)
    }

    fn peak(&self) -> usize {
        self.peak.max(self.tree.nodes.len())
    }
}

impl Finder for BestFirst<'_> {
    fn list_order(&self, oracle: &mut StepOracle) -> Result<Vec<Linearized>, SearchStop> {
        self.path.to_order(&self.schedule, oracle)
    }
}

impl<'t> BestFirst<'t> {
    pub fn new(timeline: &'t Timeline, initial: u32, oracle: &mut StepOracle) -> Result<Self, SearchStop> {
        let schedule = Schedule::new(timeline);
        let start = Position::new(initial);
        let mut search = BestFirst {
            timeline,
            initial,
            path: Path::new(&schedule, start),
            schedule,
            tree: Tree::default(),
            moves: Vec::new(),
            queue: BinaryHeap::new(),
            serial: 0,
            peak: 0,
        };
        let mut root = search.tree.begin_branch(0, start, &[], 0.0);
        search.linearize_reads(&mut root, oracle)?;
        search.extend_path(&root);
        Ok(search)
    }

    fn moves_of(&self, node: u32) -> Moves<'_> {
        Moves::new(&self.schedule, &self.path, &self.tree, node)
    }

    fn queue_task(&mut self, cost: f32, task: Task) {
        self.serial = self.serial.wrapping_add(1);
        self.queue.push(QueuedTask { cost, serial: self.serial, task });
    }

    fn queue_move(&mut self, id: u32) {
        let node = &self.tree.nodes[id as usize];
        if !node.moves.is_empty() {
            self.queue_task(node.cost + self.moves[node.moves.start as usize].cost, Task::Move(id));
        }
    }

    /// Queues the first move by a pending operation that is at or after `from`.
    fn queue_pending(
        &mut self,
        id: u32,
        from: PendingMove,
        oracle: &mut StepOracle,
    ) -> Result<(), SearchStop> {
        let found = self.moves_of(id).find_pending(from);
        let end = found.map_or(self.schedule.first_pending(), |(pending, _)| pending.end);
        oracle.tick((from.end - end) as usize)?;
        if let Some((pending, cost)) = found {
            self.queue_task(self.tree.nodes[id as usize].cost + cost, Task::Pending(id, pending));
        }
        Ok(())
    }

    fn add_node(&mut self, node: Node) {
        let cost = node.cost;
        if let Some(id) = self.tree.insert(node, &self.schedule, &self.path) {
            self.queue_task(cost, Task::Expand(id));
        }
    }

    fn branch(&mut self, cost: f32) {
        let (length, position, open) = self.path.cut();
        let node = self.tree.begin_branch(length, position, open, cost + self.path.doubt_at_cut());
        self.add_node(node);
        if self.path.move_cut_back(&self.schedule) {
            self.queue_task(moves::compute_branch_cost(self.path.evidence_after_cut()), Task::Branch);
        }
    }

    fn expand(&mut self, id: u32, oracle: &mut StepOracle) -> Result<(), SearchStop> {
        let moves = Moves::new(&self.schedule, &self.path, &self.tree, id);
        let (start, first_pending) = (self.moves.len(), moves.first_pending());
        let cursor = moves.list(&mut self.moves);
        self.favour_observer(id, start, oracle)?;
        self.moves[start..].sort_by(|first, second| first.cost.total_cmp(&second.cost));
        let node = &mut self.tree.nodes[id as usize];
        (node.cursor, node.moves) = (cursor, start as u32..self.moves.len() as u32);
        oracle.tick(2 * node.open.len())?;
        self.queue_pending(id, first_pending, oracle)?;
        self.queue_move(id);
        Ok(())
    }

    /// An operation whose result fits and that changes nothing is probably read-only, although the
    /// specification does not declare that. If the node's moves from `start` on have one, the others cost
    /// more.
    fn favour_observer(&mut self, id: u32, start: usize, oracle: &mut StepOracle) -> Result<(), SearchStop> {
        let state = self.tree.nodes[id as usize].position.state;
        for index in start..self.moves.len() {
            let item = self.moves[index].item;
            let may_observe = self.schedule[item].information > 0.0 && !self.path.changes_state(item);
            if !may_observe {
                continue;
            }
            let entry = oracle.look_up(state, self.schedule[item].class)?;
            if oracle.cache.states(&entry) == [state] {
                self.tree.nodes[id as usize].cost += moves::DELAYED_OBSERVER;
                self.moves[index].cost =
                    -moves::DELAYED_OBSERVER - moves::compute_reward(item, &self.schedule, &self.path);
                break;
            }
        }
        Ok(())
    }

    fn apply(&mut self, id: u32, next: Move, cost: f32, oracle: &mut StepOracle) -> Result<(), SearchStop> {
        let item = self.schedule[next.item];
        let before = self.tree.nodes[id as usize].position.state;
        let states: SmallVec<u32, 2> = if next.is_skip {
            SmallVec::from([before])
        } else {
            let entry = oracle.look_up(before, item.class)?;
            SmallVec::from(oracle.cache.states(&entry))
        };
        for state in states {
            if item.is_pending() && state == before {
                continue;
            }
            let parent = &mut self.tree.nodes[id as usize];
            let is_first = !std::mem::replace(&mut parent.has_child, true);
            let cost = if is_first { cost.min(parent.cost + moves::MAX_FIRST_CHILD) } else { cost };
            let mut node = self.tree.begin_child(id, next, state, cost, &self.schedule);
            self.linearize_reads(&mut node, oracle)?;
            if self.tree.open(&node).first().is_none_or(|&front| Some(front) > self.path.front()) {
                self.extend_path(&node);
                break;
            }
            let is_early_write = item.is_blind && !next.is_skip && next.item != self.tree.front(id);
            if is_early_write && !self.is_observed(&node, oracle)? {
                node.cost += moves::UNOBSERVED_WRITE;
            }
            self.add_node(node);
        }
        Ok(())
    }

    /// Returns whether an operation other than a blind write can follow the node's move.
    fn is_observed(&self, node: &Node, oracle: &mut StepOracle) -> Result<bool, SearchStop> {
        if !node.reads.is_empty() {
            return Ok(true);
        }
        for item in self.tree.open(node).iter().map(|&item| &self.schedule[item]) {
            if !item.is_blind && oracle.is_enabled(node.position.state, item.class)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Completes the newest node. Its read-only operations take effect if they are enabled, and the
    /// operations that are invoked before its front completes become open.
    fn linearize_reads(&mut self, node: &mut Node, oracle: &mut StepOracle) -> Result<(), SearchStop> {
        let before: SmallVec<u32, 64> = SmallVec::from(self.tree.open(node));
        let mut candidates = before.iter().copied();
        let mut open = SmallVec::<u32, 64>::new();
        let mut reads = SmallVec::<u32, 16>::new();
        while let Some(id) = candidates.next().or_else(|| node.position.invoke_next(&open, &self.schedule)) {
            oracle.tick(1)?;
            let item = &self.schedule[id];
            if item.is_read_only && oracle.is_enabled(node.position.state, item.class)? {
                node.cost -= moves::compute_reward(id, &self.schedule, &self.path);
                node.position.linearize(id, &self.schedule);
                reads.push(id);
            } else if open.last().is_none_or(|&last| last < id) {
                open.push(id);
            } else {
                open.insert(open.partition_point(|&other| other < id), id);
            }
        }
        self.tree.set_lists(node, &reads, &open);
        Ok(())
    }

    /// Makes the branch that ends with this node the end of the path, and begins the next extension.
    fn extend_path(&mut self, last: &Node) {
        let parent = |node: &&Node| (node.parent != NONE).then(|| &self.tree.nodes[node.parent as usize]);
        let branch: SmallVec<&Node, 8> = std::iter::successors(Some(last), parent).collect();
        self.path.truncate(last.base);
        for node in branch.into_iter().rev() {
            if node.item != NONE {
                self.path.push(node.item, node.is_skip, node.position, &self.schedule);
            }
            for &read in self.tree.reads(node) {
                self.path.push(read, false, node.position, &self.schedule);
            }
        }
        self.path.finish(last.position, self.tree.open(last));
        self.peak = self.peak();
        self.tree.clear();
        self.moves.clear();
        self.queue.clear();
        self.queue_task(0.0, Task::Branch);
    }
}
