//! The repair search: a local search for one linearization.
//!
//! Each update has a *point*, a time within its call. The points give the order of the updates, and so the
//! state at any time. A read fits if any state during its call allows its result.
//!
//! The operations are added in the order of their completions. One whose result is refused stays in the order
//! as a *misfit*. Its *distance* says how far the recorded result is from the expected one, and the *cost* of
//! the order is the weighted sum of these distances. Random *moves* then shift, add and remove updates, until
//! the cost is zero again. That is one *repair*:
//!
//! ```text
//! before   enqueue(a)  enqueue(b)  enqueue(c)  dequeue() -> b    a misfit: a is expected
//! after    enqueue(b)  enqueue(a)  enqueue(c)  dequeue() -> b    b's update went before a's
//! ```
//!
//! Four things get a repair out of a local minimum:
//!
//! * A move may raise the cost a little, as in simulated annealing.
//! * The weight of a misfit grows while it stays, until it is cheaper to move the misfit towards its cause.
//! * A repair has *rounds*. Each begins from the same order, and looks further back.
//! * After a few rounds, a *rewind* forgets the last events, and adds them again with other points.
//!
//! The search may miss a linearization, so it never shows a violation. One that it finds is validated. Its
//! random numbers have a fixed seed. Its constants were tuned on generated runs like those of
//! `benchmarks/verify/general` and `benchmarks/verify/scaling`.
//!
//! * `order`: the order and its cost.
//! * `evaluator`: runs one operation, and measures its `distance`.
//! * `distinct`: finds the functions that never repeat a result.
//! * `moves`: the kinds of move. They find a misfit's cause with `blame`, and new points with `placement`.
//! * `prices`: keeps moves from wasting pending updates.
//! * `stalls`: counts the rewinds.
//! * `selection`: learns which kinds help.
//! * `undeclared_reads`: learns which functions change no state.
//! * `random`: the distributions.

mod blame;
mod distance;
mod distinct;
mod evaluator;
mod moves;
mod order;
mod placement;
mod prices;
mod random;
mod selection;
mod stalls;
mod undeclared_reads;

use dscheck_util::hashing::FastMap;
use dscheck_util::random::Random;

use super::oracle::{SearchStop, StepOracle};
use super::portfolio::{Finder, Search, Status};
use super::timeline::Timeline;
use super::validation::{Linearized, is_linearization};
use moves::{MOVES, Proposer, Scope};
use order::{Change, NOWHERE, Order, Point, locate_event, spiral};
use prices::price_move;
use random::{Distributions, luby};
use selection::MoveSelector;
use stalls::Stalls;
use undeclared_reads::UndeclaredReads;

pub use distance::Token;

// Numbers of moves and of events are multiples of `RepairSearch::width`.

/// The moves of a round, before they are multiplied by a term of the Luby sequence.
const ROUND_MOVES: usize = 40;
/// The moves of a round that use no pending update. One that is used without need may be missing later.
const MOVES_WITHOUT_PENDING: usize = 28;
/// The moves after which the misfits' weights grow.
const MOVES_PER_WEIGHTING: usize = 3;
/// A pending update is recent for so many events after its invocation.
const RECENT_EVENTS: usize = 8;
/// The events that the shortest rewind forgets.
const REWIND_EVENTS: usize = 8;

/// The rounds before the first rewind of a stall, and the rewinds that add one.
const ROUNDS: usize = 4;
const REWINDS_PER_ROUND: usize = 3;
const WEIGHT_STEP: f32 = 0.5;
const WEIGHT_DECAY: f32 = 0.9;
/// The median of the rise in cost that a move is allowed.
const TEMPERATURE: f32 = 0.13;
/// A smaller fall in cost is no improvement.
const MIN_GAIN: f32 = 0.01;

/// The attempts to remove the misfits that one event has caused.
#[derive(Default)]
struct Repair {
    /// Rounds are numbered from 1.
    round: usize,
    /// The moves of this round.
    moves: usize,
    /// The index in `pending` of the oldest update that the next moves may use.
    oldest_pending: usize,
    /// The least sum of distances so far, in any round.
    least: f32,
    /// The changes that undo this round, by operation.
    undo: FastMap<u32, Change>,
    /// The operations whose weight has been raised.
    weighted: Vec<u32>,
}

pub struct RepairSearch<'t> {
    timeline: &'t Timeline,
    order: Order<'t>,
    random: Random,
    /// The number of events that have been added.
    added: usize,
    /// The greatest number of events that had an order without a misfit.
    furthest: usize,
    stalls: Stalls,
    /// The updates that have been invoked, and complete later.
    open: Vec<u32>,
    /// The updates that have been invoked, and never complete; the latest last.
    pending: Vec<u32>,
    repair: Repair,
    selector: MoveSelector,
    undeclared_reads: UndeclaredReads,
}

impl Search for RepairSearch<'_> {
    fn advance(&mut self, oracle: &mut StepOracle) -> Result<Status, SearchStop> {
        self.order.evaluator.limit_caches();
        if !self.order.misfits.is_empty() {
            self.continue_repair(oracle)?;
        } else if self.added < self.timeline.events.len() {
            self.add_event(oracle)?;
        } else {
            let initial = self.order.steps[0].state;
            let is_valid = is_linearization(self.timeline, initial, &self.sort_operations(), oracle)?;
            debug_assert!(is_valid, "the repair search found an invalid order");
            return Ok(if is_valid { Status::Complete } else { Status::GivenUp });
        }
        if self.order.misfits.is_empty() && self.added > self.furthest {
            self.furthest = self.added;
            self.undeclared_reads.learn(self.timeline, &self.order.steps);
        }
        Ok(Status::Running)
    }

    fn processed_events(&self) -> usize {
        self.furthest
    }

    fn peak(&self) -> usize {
        1
    }
}

impl Finder for RepairSearch<'_> {
    fn list_order(&self, _: &mut StepOracle) -> Result<Vec<Linearized>, SearchStop> {
        Ok(self.sort_operations())
    }
}

impl<'t> RepairSearch<'t> {
    pub fn new(timeline: &'t Timeline, initial: u32) -> Self {
        RepairSearch {
            timeline,
            order: Order::new(timeline, initial),
            random: Random::new(0, 0),
            added: 0,
            furthest: 0,
            stalls: Stalls::default(),
            open: Vec::new(),
            pending: Vec::new(),
            repair: Repair::default(),
            selector: MoveSelector::new(),
            undeclared_reads: UndeclaredReads::default(),
        }
    }

    /// Returns the updates and the reads in the order of their points.
    fn sort_operations(&self) -> Vec<Linearized> {
        let order = &self.order;
        let updates = order.steps[1..].iter().map(|step| step.operation);
        let mut operations: Vec<u32> = updates.chain(order.reads.iter().copied()).collect();
        operations.sort_by_key(|&operation| (order.item(operation).point, order.item(operation).is_read));
        let with_state =
            |operation| Linearized { operation, state: order.steps[order.locate(operation)].state };
        operations.into_iter().map(with_state).collect()
    }

    /// Returns the time of the last event that was added.
    fn now(&self) -> Point {
        locate_event(self.added - 1)
    }

    /// Returns about the number of updates that overlap one.
    fn width(&self) -> usize {
        4 + 2 * self.open.len()
    }

    fn add_event(&mut self, oracle: &mut StepOracle) -> Result<(), SearchStop> {
        let event = self.timeline.events[self.added];
        let operation = event.operation;
        self.added += 1;
        oracle.tick(4)?;
        if !event.is_completion {
            self.invoke(operation);
            return Ok(());
        }
        let item = *self.order.item(operation);
        if !item.is_read {
            self.open.retain(|&other| other != operation);
            if item.point == NOWHERE {
                self.place_update(operation, oracle)?;
            }
        } else if !item.is_optional {
            self.order.add_read(operation, oracle)?;
        }
        self.begin_round(1);
        self.repair.least = self.order.sum_distances();
        Ok(())
    }

    fn invoke(&mut self, operation: u32) {
        let invoked = &self.timeline.operations[operation as usize];
        let item = &mut self.order.items[operation as usize];
        item.is_read = invoked.is_read_only() || self.undeclared_reads.includes(invoked.function);
        item.point = NOWHERE;
        match (item.is_read, invoked.is_pending()) {
            (true, _) => {}
            (false, true) => self.pending.push(operation),
            (false, false) => self.open.push(operation),
        }
    }

    /// Gives an update the point with the least cost, as near to the middle of its call as possible.
    fn place_update(&mut self, operation: u32, oracle: &mut StepOracle) -> Result<(), SearchStop> {
        let item = *self.order.item(operation);
        let is_rewound = self.added <= self.furthest;
        let middle = if is_rewound {
            self.random.between(item.start, item.end).midpoint(self.random.between(item.start, item.end))
        } else {
            // The small offset leaves room between updates with the same middle.
            item.start.midpoint(item.end) + self.random.below(1 << 16) as Point
        };
        let [first, guess, last] =
            [item.start, middle, item.end - 1].map(|point| self.order.find_step(point));
        let mut best = Change { operation, point: middle, choice: item.choice };
        let mut least = f32::INFINITY;
        for index in spiral(first, guess, last) {
            let (low, high) = self.order.get_gap(index);
            let point = if index == guess {
                middle
            } else {
                self.random.between(low.max(item.start), high.min(item.end)).min(item.end - 1)
            };
            let change = Change { point, ..best };
            if let Some(rise) = self.order.evaluate(&[change], least - MIN_GAIN, oracle)? {
                if rise <= 0.0 {
                    self.order.commit(&[change]);
                    return Ok(());
                }
                (best, least) = (change, rise);
            }
        }
        if item.is_optional { Ok(()) } else { self.order.force(&[best], oracle) }
    }

    fn begin_round(&mut self, round: usize) {
        (self.repair.round, self.repair.moves) = (round, 0);
        self.repair.undo.clear();
        for operation in self.repair.weighted.drain(..) {
            self.order.items[operation as usize].weight = 1.0;
        }
    }

    fn continue_repair(&mut self, oracle: &mut StepOracle) -> Result<(), SearchStop> {
        let (round, width) = (self.repair.round, self.width());
        self.repair.moves += 1;
        if self.repair.moves <= ROUND_MOVES * width * luby(round) {
            if self.repair.moves.is_multiple_of(MOVES_PER_WEIGHTING * width) {
                self.raise_weights();
            }
            if self.repair.moves % width == 1 {
                self.repair.oldest_pending = self.find_usable_pending(oracle)?;
            }
            return self.try_move(oracle);
        }
        let undo: Vec<Change> = self.repair.undo.values().copied().collect();
        self.order.confirm_misfits(oracle)?;
        if self.order.misfits.is_empty() {
            return Ok(());
        }
        self.order.force(&undo, oracle)?;
        self.order.confirm_misfits(oracle)?;
        let rewinds = self.stalls.get_rewinds(self.added, width);
        if round >= ROUNDS + *rewinds / REWINDS_PER_ROUND && !self.order.misfits.is_empty() {
            *rewinds += 1;
            self.undeclared_reads.note_rewinds(*rewinds);
            // Half of the rewinds are the shortest, a quarter are twice as long, and so on.
            let events = (REWIND_EVENTS * width) << rewinds.trailing_zeros();
            self.rewind(events, oracle)?;
        }
        self.begin_round(round + 1);
        Ok(())
    }

    fn raise_weights(&mut self) {
        for &operation in &self.repair.weighted {
            let weight = &mut self.order.items[operation as usize].weight;
            *weight = 1.0 + (*weight - 1.0) * WEIGHT_DECAY;
        }
        for &misfit in &self.order.misfits {
            if !self.repair.weighted.contains(&misfit) {
                self.repair.weighted.push(misfit);
            }
            self.order.items[misfit as usize].weight += WEIGHT_STEP;
        }
    }

    fn find_usable_pending(&mut self, oracle: &mut StepOracle) -> Result<usize, SearchStop> {
        let is_use_checked = !self.pending.is_empty() && self.order.evaluator.has_distinct_results(oracle)?;
        let (&Repair { round, moves, .. }, width) = (&self.repair, self.width());
        let item = |index: usize| self.order.item(self.pending[index]);
        let unused = (0..self.pending.len()).rev().filter(|&index| item(index).point == NOWHERE);
        let recent_start = locate_event(self.added.saturating_sub(RECENT_EVENTS * width));
        let recent = unused.clone().take_while(|&index| item(index).start >= recent_start).count();
        // The more calls have just timed out, the likelier it is that one of them is the cause.
        if !is_use_checked && moves * (1 + 2 * recent) < MOVES_WITHOUT_PENDING * width {
            return Ok(self.pending.len());
        }
        let older = round * round * if is_use_checked { 16 } else { 5 };
        let oldest = unused.take(recent + older).last().unwrap_or(self.pending.len());
        oracle.tick((self.pending.len() - oldest) / 8)?;
        Ok(oldest)
    }

    fn try_move(&mut self, oracle: &mut StepOracle) -> Result<(), SearchStop> {
        let width = self.width();
        let scope = Scope {
            now: self.now(),
            open: &self.open,
            pending: &self.pending[self.repair.oldest_pending..],
            width,
            reach: (width * width * self.repair.round).isqrt() + self.repair.moves.isqrt(),
        };
        let (kind, work_before) = (self.selector.pick(&mut self.random), oracle.work);
        oracle.tick(8)?;
        let misfit = self.random.pick(&self.order.misfits);
        let mut proposer =
            Proposer { order: &mut self.order, scope, random: &mut self.random, oracle, misfit };
        if let Some(changes) = proposer.propose(MOVES[kind])? {
            self.try_changes(&changes, oracle)?;
        }
        // A move that only undoes a worse one is no success.
        let sum = self.order.sum_distances();
        self.selector.record(kind, oracle.work - work_before, sum < self.repair.least - MIN_GAIN);
        self.repair.least = self.repair.least.min(sum);
        Ok(())
    }

    fn try_changes(&mut self, changes: &[Change], oracle: &mut StepOracle) -> Result<(), SearchStop> {
        let limit = self.random.exponential(TEMPERATURE) - price_move(&mut self.order, changes, oracle)?;
        if self.order.evaluate(changes, limit, oracle)?.is_none() {
            return Ok(());
        }
        for &Change { operation, .. } in changes {
            let item = self.order.item(operation);
            let undo = Change { operation, point: item.point, choice: item.choice };
            self.repair.undo.entry(operation).or_insert(undo);
        }
        self.order.commit(changes);
        Ok(())
    }

    /// Forgets the last events, so that they are added again. The order must be that before the first round.
    fn rewind(&mut self, events: usize, oracle: &mut StepOracle) -> Result<(), SearchStop> {
        let last = self.timeline.events[self.added - 1].operation;
        if !self.order.item(last).is_read {
            self.order.force(&[Change { operation: last, point: NOWHERE, choice: 0 }], oracle)?;
        }
        let kept = self.added.saturating_sub(events);
        for event in self.timeline.events[kept..self.added].iter().rev() {
            let item = self.order.item(event.operation);
            if item.is_read {
                continue;
            }
            if event.is_completion {
                self.open.push(event.operation);
            } else if item.end == NOWHERE {
                self.pending.pop();
            } else {
                self.open.retain(|&other| other != event.operation);
            }
        }
        oracle.tick(self.added - kept)?;
        self.added = kept;
        self.order.truncate(locate_event(kept));
        Ok(())
    }
}
