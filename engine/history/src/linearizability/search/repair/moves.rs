//! The kinds of move. A move changes the order near an *anchor*, in the hope of removing one misfit.

use dscheck_util::random::Random;

use super::super::oracle::{SearchStop, StepOracle};
use super::blame::{find_difference, find_origin};
use super::distance::Token;
use super::order::{Change, NOWHERE, Order, Point, spiral};
use super::placement::{Changes, Placer, Side};
use super::random::Distributions;

/// A move chooses among so many of the nearest updates that mention a token.
const MENTIONING_CANDIDATES: usize = 4;
/// The updates that one move tries, in search of a helpful one.
const TRIED_STEPS: usize = 6;
const TRIED_ADDITIONS: usize = 12;
/// The median of the rise in distance that still counts as helpful, since some misfits need two updates.
const TOLERANCE: f32 = 0.05;
/// `Move::TakeUnrecorded` tries so many consecutive states, within this many steps before the misfit.
const TRIED_STATES: usize = 40;
const MAX_TAKING_REACH: usize = 300;

#[derive(Clone, Copy)]
pub enum Anchor {
    Misfit,
    /// See `blame`.
    Origin,
    /// A random step before the misfit.
    Earlier,
}

/// The updates that a move may choose: all, or those that mention a token in which the results differ.
#[derive(Clone, Copy)]
pub enum Filter {
    Any,
    Expected,
    Recorded,
}

/// The updates from which a move adds one.
#[derive(Clone, Copy, PartialEq)]
pub enum Pool {
    Open,
    Pending,
}

#[derive(Clone, Copy)]
pub enum Move {
    /// Reverses the order of the anchor and an update that overlaps it.
    Reorder(Anchor, Filter),
    /// Adds an update next to the anchor, perhaps in place of another.
    Add(Pool, Anchor, Filter),
    /// Removes an update that need not have taken effect. Another may take its place.
    Remove(Anchor),
    /// Gives an update a random point, or another of its successors.
    Shift(Anchor),
    /// Adds an update that reduces the misfit's distance if it goes just before it.
    AddHelpful(Pool),
    /// Moves an update before a read if it reduces the read's distance, or after it if it raises that.
    FollowGradient,
    /// Adds a pending update where its result would be one that no call has returned; see `distinct`.
    TakeUnrecorded,
}

pub const MOVES: [Move; 25] = {
    use Anchor::{Earlier, Misfit, Origin};
    use Filter::{Any, Expected, Recorded};
    use Pool::{Open, Pending};
    [
        Move::Reorder(Misfit, Any),
        Move::Reorder(Misfit, Expected),
        Move::Reorder(Misfit, Recorded),
        Move::Reorder(Origin, Any),
        Move::Reorder(Origin, Expected),
        Move::Reorder(Origin, Recorded),
        Move::Reorder(Earlier, Any),
        Move::Add(Open, Misfit, Expected),
        Move::Add(Open, Misfit, Recorded),
        Move::Add(Open, Origin, Recorded),
        Move::Add(Open, Earlier, Any),
        Move::Add(Pending, Misfit, Recorded),
        Move::Add(Pending, Origin, Recorded),
        Move::Add(Pending, Origin, Any),
        Move::Add(Pending, Earlier, Any),
        Move::Remove(Misfit),
        Move::Remove(Origin),
        Move::Remove(Earlier),
        Move::Shift(Misfit),
        Move::Shift(Origin),
        Move::Shift(Earlier),
        Move::AddHelpful(Open),
        Move::AddHelpful(Pending),
        Move::FollowGradient,
        Move::TakeUnrecorded,
    ]
};

/// What a move may use.
#[derive(Clone, Copy)]
pub struct Scope<'a> {
    /// The end of the part of the history that is being ordered.
    pub now: Point,
    pub open: &'a [u32],
    /// The latest is last.
    pub pending: &'a [u32],
    /// About the number of updates that overlap one.
    pub width: usize,
    /// How many steps before a misfit its cause may be.
    pub reach: usize,
}

/// Where an anchor is. Steps are named by their indices.
#[derive(Clone, Copy)]
enum Place {
    /// The misfit is this step.
    Update(usize),
    /// The misfit is a read that may see the state after this step.
    Read(usize),
    /// The anchor is another step.
    Step(usize),
}

impl Place {
    fn index(self) -> usize {
        let (Place::Update(index) | Place::Read(index) | Place::Step(index)) = self;
        index
    }
}

/// The changes of a move, or `None` if the move that was drawn is impossible.
type Proposal = Result<Option<Changes>, SearchStop>;

pub struct Proposer<'a, 't, 'o> {
    pub order: &'a mut Order<'t>,
    pub scope: Scope<'a>,
    pub random: &'a mut Random,
    pub oracle: &'a mut StepOracle<'o>,
    pub misfit: u32,
}

impl<'a, 't> Proposer<'a, 't, '_> {
    pub fn propose(&mut self, kind: Move) -> Proposal {
        match kind {
            Move::Reorder(anchor, filter) => self.at(anchor, filter, Self::reorder),
            Move::Add(pool, anchor, filter) => {
                self.at(anchor, filter, |this, place, token| this.add(pool, place, token))
            }
            Move::Remove(anchor) => self.at(anchor, Filter::Any, |this, place, _| Ok(this.remove(place))),
            Move::Shift(anchor) => self.at(anchor, Filter::Any, |this, place, _| Ok(this.shift(place))),
            Move::AddHelpful(pool) => self.add_helpful(pool),
            Move::FollowGradient => self.follow_gradient(),
            Move::TakeUnrecorded => self.take_unrecorded(),
        }
    }

    /// Calls `propose` with the anchor's place and the filter's token, if they exist.
    fn at(
        &mut self,
        anchor: Anchor,
        filter: Filter,
        propose: impl FnOnce(&mut Self, Place, Option<Token>) -> Proposal,
    ) -> Proposal {
        let difference = find_difference(self.order, self.misfit, self.random, self.oracle)?;
        let token = match (filter, difference.expected, difference.recorded) {
            (Filter::Any, _, _) => None,
            (Filter::Expected, Some(token), _) | (Filter::Recorded, _, Some(token)) => Some(token),
            _ => return Ok(None),
        };
        let place = match (anchor, difference.expected) {
            (Anchor::Misfit, _) => Some(self.place_misfit()),
            (Anchor::Earlier, _) => {
                let steps_back = self.random.skewed(self.scope.reach);
                Some(Place::Step(self.order.locate(self.misfit).saturating_sub(steps_back)))
            }
            (Anchor::Origin, Some(expected)) => {
                find_origin(self.order, self.misfit, expected, self.random, self.oracle)?.map(Place::Step)
            }
            (Anchor::Origin, None) => None,
        };
        place.map_or(Ok(None), |place| propose(self, place, token))
    }

    fn place_misfit(&mut self) -> Place {
        let item = *self.order.item(self.misfit);
        if !item.is_read {
            return Place::Update(self.order.locate(self.misfit));
        }
        let point =
            if self.random.one_in(3) { self.random.between(item.start, item.end) } else { item.point };
        Place::Read(self.order.find_step(point))
    }

    fn placer(&mut self) -> Placer<'_, 't> {
        Placer { order: self.order, random: self.random, now: self.scope.now }
    }

    fn get_pool(&self, pool: Pool) -> &'a [u32] {
        if pool == Pool::Open { self.scope.open } else { self.scope.pending }
    }

    fn operation_at(&self, index: usize) -> u32 {
        self.order.steps[index].operation
    }

    /// Returns the anchor's operation; `None` for the initial state.
    fn get_operation(&self, place: Place) -> Option<u32> {
        match place {
            Place::Update(_) | Place::Read(_) => Some(self.misfit),
            Place::Step(index) => (index > 0).then(|| self.operation_at(index)),
        }
    }

    fn mentions(&mut self, operation: u32, token: Option<Token>) -> Result<bool, SearchStop> {
        token.map_or(Ok(true), |token| self.order.evaluator.mentions(operation, token, self.oracle))
    }

    fn overlap(&self, first: u32, second: u32) -> bool {
        let (first, second) = (self.order.item(first), self.order.item(second));
        first.start < second.end && second.start < first.end
    }

    fn may_be_left_out(&self, index: usize) -> bool {
        let item = self.order.item(self.operation_at(index));
        item.is_optional || item.end > self.scope.now
    }

    fn leave_out(&self, index: usize) -> Change {
        self.order.make_change(self.operation_at(index), NOWHERE)
    }

    /// Returns the last step up to this one that may be left out.
    fn find_optional(&self, last: usize) -> Option<usize> {
        let first = last.saturating_sub(2 * self.scope.reach).max(1);
        (first..=last).rfind(|&index| self.may_be_left_out(index))
    }

    fn reorder(&mut self, place: Place, token: Option<Token>) -> Proposal {
        let Some(anchor) = self.get_operation(place) else { return Ok(None) };
        let (index, width) = (place.index(), self.scope.width);
        let mut skipped = self.random.skewed(if token.is_some() { MENTIONING_CANDIDATES } else { width });
        let (first, last) = (index.saturating_sub(3 * width), self.order.last_index().min(index + 3 * width));
        let mut chosen = None;
        for other in spiral(first, index, last).filter(|&other| other > 0) {
            let operation = self.operation_at(other);
            if operation != anchor && self.overlap(operation, anchor) && self.mentions(operation, token)? {
                chosen = Some(other);
                if skipped == 0 {
                    break;
                }
                skipped -= 1;
            }
        }
        let Some(other) = chosen else { return Ok(None) };
        if let Place::Read(seen) = place {
            return Ok(self.placer().move_past_read(other, anchor, seen, width));
        }
        let operation = self.operation_at(other);
        let (side, opposite) =
            if other > index { (Side::Before, Side::After) } else { (Side::After, Side::Before) };
        let mut placer = self.placer();
        Ok(match placer.random.below(5) {
            0 | 1 => placer.put_beside(operation, index, side),
            2 | 3 => placer.put_beside(anchor, other, opposite),
            _ => Some(Changes::from([
                placer.move_towards(anchor, other),
                placer.move_towards(operation, index),
            ])),
        })
    }

    /// Puts an update before the misfit, or on any side of another anchor.
    fn put_at(&mut self, operation: u32, place: Place) -> Option<Changes> {
        let side = match place {
            Place::Update(_) => Side::Before,
            Place::Read(_) => Side::After,
            Place::Step(_) => self.random.pick(&[Side::Before, Side::After]),
        };
        self.placer().put_beside(operation, place.index(), side)
    }

    fn add(&mut self, pool: Pool, place: Place, token: Option<Token>) -> Proposal {
        let pool = self.get_pool(pool);
        let end = self.get_operation(place).map_or(NOWHERE, |anchor| self.order.item(anchor).end);
        let mut skipped =
            self.random.skewed(if token.is_some() { MENTIONING_CANDIDATES } else { pool.len() });
        let mut chosen = None;
        for &operation in pool.iter().rev() {
            let item = self.order.item(operation);
            if item.point == NOWHERE && item.start < end && self.mentions(operation, token)? {
                chosen = Some(operation);
                if skipped == 0 {
                    break;
                }
                skipped -= 1;
            }
        }
        let Some(mut changes) = chosen.and_then(|operation| self.put_at(operation, place)) else {
            return Ok(None);
        };
        if changes.len() == 1 && self.random.one_in(3) {
            let last = place.index().saturating_sub(self.random.skewed(self.scope.width));
            changes.extend(self.find_optional(last).map(|replaced| self.leave_out(replaced)));
        }
        Ok(Some(changes))
    }

    fn remove(&mut self, place: Place) -> Option<Changes> {
        let (width, last_index) = (self.scope.width, self.order.last_index());
        let last = last_index.min(place.index() + self.random.skewed(width) / 2);
        let index = self.find_optional(last)?;
        let mut changes = Changes::from([self.leave_out(index)]);
        let substitute = if !self.order.item(self.misfit).is_read && self.random.one_in(2) {
            self.order.locate(self.misfit)
        } else {
            last_index.min(index + 1 + self.random.skewed(2 * width))
        };
        if substitute != index && self.random.one_in(2) {
            let operation = self.operation_at(substitute);
            changes.push(self.placer().move_towards(operation, index));
        }
        Some(changes)
    }

    fn shift(&mut self, place: Place) -> Option<Changes> {
        let offset = self.random.skewed(self.scope.width);
        let index =
            if self.random.one_in(2) { place.index() + offset } else { place.index().checked_sub(offset)? };
        let operation = self.order.steps.get(index).filter(|_| index > 0)?.operation;
        let item = *self.order.item(operation);
        let change = if self.order.evaluator.is_nondeterministic && self.random.one_in(2) {
            Change { operation, point: item.point, choice: self.random.bits() as u32 }
        } else if item.end != NOWHERE && self.random.one_in(2) {
            let period = item.get_period(self.scope.now);
            self.order.make_change(operation, self.random.between(period.start, period.end))
        } else {
            let offset = self.random.skewed(self.scope.reach);
            let gap =
                if self.random.one_in(2) { index + 1 + offset } else { index.saturating_sub(2 + offset) };
            let gap = gap.min(self.order.last_index());
            self.placer().move_towards(operation, gap)
        };
        Some(Changes::from([change]))
    }

    /// Returns the distance that the misfit has in a state.
    fn measure(&mut self, state: u32) -> Result<f32, SearchStop> {
        let item = *self.order.item(self.misfit);
        if item.is_read {
            return self.order.evaluator.run_read(self.misfit, state, self.oracle);
        }
        Ok(self.order.evaluator.run_update(self.misfit, state, item.choice, self.oracle)?.distance)
    }

    /// Returns whether an update fits after this step, and reduces the distance that the misfit has there.
    fn helps(&mut self, operation: u32, index: usize) -> Result<bool, SearchStop> {
        let (state, choice) = (self.order.steps[index].state, self.order.item(operation).choice);
        let outcome = self.order.evaluator.run_update(operation, state, choice, self.oracle)?;
        if outcome.distance > 0.0 || outcome.state == state {
            return Ok(false);
        }
        Ok(self.measure(outcome.state)? < self.measure(state)? + self.random.exponential(TOLERANCE))
    }

    fn add_helpful(&mut self, pool: Pool) -> Proposal {
        let (place, candidates) = (self.place_misfit(), self.get_pool(pool));
        let gap = if let Place::Read(seen) = place { seen } else { place.index() - 1 };
        let skipped = self.random.skewed(candidates.len());
        for &operation in candidates.iter().rev().skip(skipped).take(TRIED_ADDITIONS) {
            let item = *self.order.item(operation);
            // A pending update may also be taken from a later point.
            let is_free = if pool == Pool::Open {
                item.point == NOWHERE
            } else {
                item.point > self.order.steps[gap].point
            };
            let is_candidate = is_free && operation != self.misfit && self.overlap(operation, self.misfit);
            if !is_candidate || !self.helps(operation, gap)? {
                continue;
            }
            if self.random.one_in(2) {
                return Ok(self.put_at(operation, place));
            }
            let earlier = if pool == Pool::Pending && self.random.one_in(2) {
                self.order.find_step(item.start) + self.random.skewed(self.scope.width)
            } else {
                gap.saturating_sub(self.random.skewed(self.scope.reach))
            };
            return Ok(Some(Changes::from([self.placer().move_towards(operation, earlier.min(gap))])));
        }
        Ok(None)
    }

    fn follow_gradient(&mut self) -> Proposal {
        let Place::Read(seen) = self.place_misfit() else { return Ok(None) };
        let (read, width) = (self.misfit, self.scope.width);
        for _ in 0..TRIED_STEPS {
            let offset = self.random.skewed(width);
            let index = if self.random.one_in(2) { seen + 1 + offset } else { seen.saturating_sub(offset) };
            if !(1..=self.order.last_index()).contains(&index)
                || !self.overlap(self.operation_at(index), read)
            {
                continue;
            }
            if index > seen {
                if self.helps(self.operation_at(index), seen)? {
                    return Ok(self.placer().move_past_read(index, read, seen, width));
                }
            } else if self.measure(self.order.steps[index].state)?
                > self.measure(self.order.steps[index - 1].state)?
            {
                if self.may_be_left_out(index) && self.random.one_in(2) {
                    return Ok(Some(Changes::from([self.leave_out(index)])));
                }
                return Ok(self.placer().move_past_read(index, read, seen, width));
            }
        }
        Ok(None)
    }

    fn take_unrecorded(&mut self) -> Proposal {
        let pool = self.scope.pending;
        let Some(&operation) = pool.iter().rev().nth(self.random.skewed(pool.len())) else { return Ok(None) };
        let item = *self.order.item(operation);
        if item.point != NOWHERE || !self.order.evaluator.is_distinct(operation, self.oracle)? {
            return Ok(None);
        }
        let last = self.order.locate(self.misfit).saturating_sub(self.random.skewed(MAX_TAKING_REACH));
        for index in (self.order.find_step(item.start)..=last).rev().take(TRIED_STATES) {
            let state = self.order.steps[index].state;
            let outcome = self.order.evaluator.run_update(operation, state, item.choice, self.oracle)?;
            self.oracle.tick(2)?;
            if outcome.distance == 0.0 && outcome.state != state {
                return Ok(Some(Changes::from([self.placer().move_towards(operation, index)])));
            }
        }
        Ok(None)
    }
}
