//! Depth-first search for sequential consistency: one order of all operations that respects each process's
//! order, and that the specification accepts. Real time does not matter.
//!
//! ```text
//! ann: write(x, 1), read(y) -> nil
//! bob: write(y, 1), read(x) -> nil
//! ```
//!
//! Each read must precede the other process's write, and follow its own, so there is no such order. Yet x
//! alone has one, and so has y. The objects must therefore be searched together, and the problem is
//! NP-complete (Gibbons and Korach 1997).
//!
//! The completed operations of a process are its *chain*, and its position is how many of them are done. A
//! *move* appends the next operation of a chain to the order, or a pending one. An optional operation of a
//! chain may be skipped. The search never visits the same positions, object states and used pending
//! operations twice.

use std::collections::HashSet;

use super::oracle::{SearchStop, StepOracle};
use super::timeline::SearchOperation;
use crate::reading::NEVER;

/// The priority of a pending operation, which is tried after all completed ones. The priority of a completed
/// operation is the time of its completion.
const PENDING_PRIORITY: i64 = i64::MAX;

/// A valid order of all operations, or else the longest valid order of some.
#[derive(Default)]
pub struct SequentialResult {
    pub is_consistent: bool,
    /// The history rows of the longest valid order found.
    pub order: Vec<u32>,
    /// The rows of each process's next operation after that order. None of them can follow it.
    pub stuck_rows: Vec<u32>,
    /// The (object, state) pairs after that order.
    pub states: Vec<(u32, u32)>,
}

#[derive(Clone, Copy)]
enum Place {
    Chain { process: u32, index: u32 },
    Pending(u32),
}

#[derive(Clone, Copy)]
struct Move {
    place: Place,
    /// The state of the operation's object afterwards.
    state: u32,
}

/// An operation that may go next. The lowest `priority` is tried first.
#[derive(Clone, Copy)]
struct MoveCandidate {
    priority: i64,
    place: Place,
    item: ObjectOperation,
}

/// A state on the stack of the search.
struct Frame {
    untried_moves: std::vec::IntoIter<Move>,
    /// `None` for the first state, to which no move led.
    undo: Option<Undo>,
}

/// What a move, and the reads after it, have replaced.
struct Undo {
    positions: Box<[u32]>,
    /// The object that the move changed, and its `state` before.
    object: u32,
    state: u32,
    place: Place,
    order_length: usize,
}

/// The state of the search. Call `run`, and then read `best`.
pub struct SequentialSearch<'a> {
    processes: &'a ProgramOrders,
    /// Per process.
    positions: Vec<u32>,
    /// Per object: the number of the specification's state.
    states: Vec<u32>,
    used_pending: Vec<bool>,
    /// The rows of the operations so far.
    order: Vec<u32>,
    /// The `state_key` of each state that has been entered.
    visited: HashSet<Box<[u32]>>,
    pub best: SequentialResult,
}

impl<'a> SequentialSearch<'a> {
    pub fn new(processes: &'a ProgramOrders, initial: u32) -> Self {
        SequentialSearch {
            processes,
            positions: vec![0; processes.chains.len()],
            states: vec![initial; processes.object_count],
            used_pending: vec![false; processes.pending.len()],
            order: Vec::new(),
            visited: HashSet::new(),
            best: SequentialResult::default(),
        }
    }

    /// Searches for an order. `best` holds the progress even if the search is stopped.
    pub fn run(&mut self, oracle: &mut StepOracle) -> Result<(), SearchStop> {
        self.apply_reads(oracle)?;
        let mut frames = vec![Frame { untried_moves: self.enabled_moves(oracle)?.into_iter(), undo: None }];
        while let Some(frame) = frames.last_mut() {
            if self.is_complete() {
                self.update_best(true);
                return Ok(());
            }
            let Some(step) = frame.untried_moves.next() else {
                self.update_best(false);
                if let Some(undo) = frames.pop().and_then(|frame| frame.undo) {
                    self.undo(&undo);
                }
                continue;
            };
            oracle.tick(self.positions.len() + self.processes.pending.len() + 1)?;
            let undo = self.apply(step);
            self.apply_reads(oracle)?;
            if self.visited.insert(self.state_key()) {
                frames
                    .push(Frame { untried_moves: self.enabled_moves(oracle)?.into_iter(), undo: Some(undo) });
            } else {
                self.undo(&undo);
            }
        }
        Ok(())
    }

    /// Returns all that the rest of the search depends on, with `used_pending` packed into bits.
    fn state_key(&self) -> Box<[u32]> {
        let mut key =
            Vec::with_capacity(self.positions.len() + self.states.len() + self.used_pending.len() / 32 + 1);
        key.extend_from_slice(&self.positions);
        key.extend_from_slice(&self.states);
        let word = |chunk: &[bool]| chunk.iter().fold(0, |word, &used| word << 1 | u32::from(used));
        key.extend(self.used_pending.chunks(32).map(word));
        key.into()
    }

    fn is_complete(&self) -> bool {
        let is_finished = |(chain, &position): (&Vec<ObjectOperation>, &u32)| {
            chain[position as usize..].iter().all(|item| item.operation.is_optional)
        };
        self.processes.chains.iter().zip(&self.positions).all(is_finished)
    }

    fn update_best(&mut self, is_consistent: bool) {
        // An incomplete order always has a stuck row. So if `best` has none, nothing is stored in it yet.
        let is_longer = self.order.len() > self.best.order.len() || self.best.stuck_rows.is_empty();
        if !is_consistent && !is_longer {
            return;
        }
        let chains = self.processes.chains.iter().zip(&self.positions);
        let next = chains.filter_map(|(chain, &position)| {
            chain[position as usize..].iter().find(|item| !item.operation.is_optional)
        });
        self.best = SequentialResult {
            is_consistent,
            order: self.order.clone(),
            stuck_rows: next.map(|item| item.operation.row).collect(),
            states: (0..).zip(self.states.iter().copied()).collect(),
        };
    }

    /// Applies every required read-only operation that is next in its process and enabled.
    ///
    /// That loses no solution. If a valid order has such a read later, the read can be moved to this point:
    /// its result is right here, it changes no state, and its process has nothing before it.
    fn apply_reads(&mut self, oracle: &mut StepOracle) -> Result<(), SearchStop> {
        for (process, chain) in self.processes.chains.iter().enumerate() {
            while let Some(item) = chain.get(self.positions[process] as usize) {
                if !item.operation.is_read_only() || item.operation.is_optional {
                    break;
                }
                let state = self.states[item.object as usize];
                if !oracle.is_enabled(state, item.operation.class)? {
                    break;
                }
                self.order.push(item.operation.row);
                self.positions[process] += 1;
            }
        }
        Ok(())
    }

    fn apply(&mut self, Move { place, state }: Move) -> Undo {
        let positions = self.positions.clone().into();
        let item = match place {
            Place::Chain { process, index } => {
                self.positions[process as usize] = index + 1;
                self.processes.chains[process as usize][index as usize]
            }
            Place::Pending(index) => {
                let pending = &self.processes.pending[index as usize];
                let position = &mut self.positions[pending.process];
                // It follows the earlier operations of its process, so any optional ones among them that are
                // not done are skipped.
                *position = pending.predecessor_count.max(*position);
                self.used_pending[index as usize] = true;
                pending.item
            }
        };
        let order_length = self.order.len();
        self.order.push(item.operation.row);
        let old_state = std::mem::replace(&mut self.states[item.object as usize], state);
        Undo { positions, object: item.object, state: old_state, place, order_length }
    }

    fn undo(&mut self, undo: &Undo) {
        self.positions.copy_from_slice(&undo.positions);
        self.states[undo.object as usize] = undo.state;
        if let Place::Pending(index) = undo.place {
            self.used_pending[index as usize] = false;
        }
        self.order.truncate(undo.order_length);
    }

    /// Returns the enabled moves, in the order in which they are tried.
    fn enabled_moves(&self, oracle: &mut StepOracle) -> Result<Vec<Move>, SearchStop> {
        let mut candidates = self.list_chain_candidates();
        self.add_pending_candidates(&mut candidates);
        let mut moves: Vec<Move> = Vec::new();
        // Suppose that a required `write(1)` is next in its chain, and a pending `write(1)` is available. If
        // a valid order takes the pending one here and the required one later, then swapping the two gives a
        // valid order too. So a pending operation is not tried with the effect of such a required one. The
        // candidates from chains come first, so this list is complete by then.
        let mut required_effects: Vec<(u32, u32, u32)> = Vec::new();
        for &MoveCandidate { place, item, .. } in &candidates {
            let entry = oracle.look_up(self.states[item.object as usize], item.operation.class)?;
            for &state in oracle.cache.states(&entry) {
                let effect = (item.object, item.operation.request, state);
                match place {
                    Place::Chain { process, index } => {
                        if self.positions[process as usize] == index && !item.operation.is_optional {
                            required_effects.push(effect);
                        }
                    }
                    Place::Pending(index) => {
                        if self.processes.pending[index as usize].is_deferrable
                            && required_effects.contains(&effect)
                        {
                            continue;
                        }
                    }
                }
                moves.push(Move { place, state });
            }
        }
        Ok(moves)
    }

    /// Returns each chain's operations up to its first required one. They are in order of completion, since
    /// real time is a good guess at a valid order.
    fn list_chain_candidates(&self) -> Vec<MoveCandidate> {
        let mut candidates = Vec::new();
        for (process, chain) in self.processes.chains.iter().enumerate() {
            let first = self.positions[process];
            for (index, &item) in (first..).zip(&chain[first as usize..]) {
                // `apply_reads` would have applied a required read at the front if it were enabled.
                if !(item.operation.is_read_only() && index == first && !item.operation.is_optional) {
                    let place = Place::Chain { process: process as u32, index };
                    candidates.push(MoveCandidate { priority: item.operation.returned, place, item });
                }
                if !item.operation.is_optional {
                    break;
                }
            }
        }
        candidates.sort_by_key(|candidate| candidate.priority);
        candidates
    }

    /// Adds the unused pending operations whose predecessors in their process are all done or optional.
    ///
    /// Those of one class on one object are interchangeable if they skip no optional operation. So once such
    /// an operation is a candidate, later ones of its class are not.
    fn add_pending_candidates(&self, candidates: &mut Vec<MoveCandidate>) {
        for (index, pending) in self.processes.pending.iter().enumerate() {
            let position = self.positions[pending.process];
            let chain = &self.processes.chains[pending.process];
            let skipped =
                &chain[position.min(pending.predecessor_count) as usize..pending.predecessor_count as usize];
            let class = pending.item.operation.class;
            let is_equivalent = |other: &MoveCandidate| {
                other.priority == PENDING_PRIORITY
                    && other.item.object == pending.item.object
                    && other.item.operation.class == class
            };
            let is_available =
                !self.used_pending[index] && skipped.iter().all(|item| item.operation.is_optional);
            if is_available && !candidates.iter().any(is_equivalent) {
                // An operation that skips optional ones cannot stand in for others of its class, since those
                // may leave the optional ones usable. Its different priority hides it from `is_equivalent`.
                let priority = if skipped.is_empty() { PENDING_PRIORITY } else { PENDING_PRIORITY - 1 };
                let place = Place::Pending(index as u32);
                candidates.push(MoveCandidate { priority, place, item: pending.item });
            }
        }
    }
}

#[derive(Clone, Copy)]
pub struct ObjectOperation {
    pub operation: SearchOperation,
    pub object: u32,
}

/// An operation without a completion. It takes effect after its process's earlier operations, or never.
pub struct PendingOperation {
    pub item: ObjectOperation,
    /// An index into `chains`.
    pub process: usize,
    /// The number of operations of that chain that precede it.
    pub predecessor_count: u32,
    /// Whether any result is accepted for it. It can then take the place of a completed operation with the
    /// same function and argument.
    pub is_deferrable: bool,
}

#[derive(Default)]
pub struct ProgramOrders {
    /// Per process: its completed operations in program order.
    pub chains: Vec<Vec<ObjectOperation>>,
    pub pending: Vec<PendingOperation>,
    pub object_count: usize,
}

impl ProgramOrders {
    /// Regroups the operations of all objects by process, in invocation order.
    pub fn new(objects: Vec<Vec<SearchOperation>>) -> ProgramOrders {
        let mut processes = ProgramOrders { object_count: objects.len(), ..ProgramOrders::default() };
        let mut items: Vec<ObjectOperation> = Vec::new();
        for (object, operations) in objects.into_iter().enumerate() {
            items.extend(
                operations.into_iter().map(|operation| ObjectOperation { operation, object: object as u32 }),
            );
        }
        items.sort_by_key(|item| (item.operation.process, item.operation.invoked, item.operation.row));
        let mut process = None;
        for item in items {
            if process != Some(item.operation.process) {
                process = Some(item.operation.process);
                processes.chains.push(Vec::new());
            }
            let chain = processes.chains.len() - 1;
            if item.operation.returned == NEVER {
                let predecessor_count = processes.chains[chain].len() as u32;
                let is_deferrable = item.operation.is_deferrable();
                processes.pending.push(PendingOperation {
                    item,
                    process: chain,
                    predecessor_count,
                    is_deferrable,
                });
            } else {
                processes.chains[chain].push(item);
            }
        }
        // Of several interchangeable pending operations, the search then uses the one invoked first.
        processes.pending.sort_by_key(|pending| pending.item.operation.invoked);
        processes
    }
}
