//! Chooses the points that give updates a wanted place in the order.

use dscheck_util::random::Random;
use smallvec::SmallVec;

use super::order::{Change, Order, Point, locate_event};
use super::random::Distributions;

pub type Changes = SmallVec<Change, 4>;

/// An update that would push more steps along is not moved.
const MAX_PUSHED: usize = 100;

#[derive(Clone, Copy, PartialEq)]
pub enum Side {
    Before,
    After,
}

/// Updates are named by their operations, and steps by their indices.
pub struct Placer<'a, 't> {
    pub order: &'a Order<'t>,
    pub random: &'a mut Random,
    /// No point may be later.
    pub now: Point,
}

impl Placer<'_, '_> {
    fn get_gap(&self, index: usize) -> (Point, Point) {
        let (low, high) = self.order.get_gap(index);
        (low, high.min(self.now))
    }

    /// Moves an update into the gap after a step, or as near to it as its call allows.
    pub fn move_towards(&mut self, operation: u32, gap: usize) -> Change {
        let period = self.order.item(operation).get_period(self.now);
        let (mut low, mut high) = self.get_gap(gap);
        if high <= period.start {
            (low, high) = self.get_gap(self.order.find_step(period.start));
        } else if low >= period.end {
            (low, high) = self.get_gap(self.order.find_step(period.end - 1));
        }
        let point = self.random.between(low.max(period.start), high.min(period.end));
        self.order.make_change(operation, point.min(period.end - 1))
    }

    /// Puts an update on one side of a step. If its call does not reach that far, the step is pushed along.
    /// Usually the steps between the two are too, so that their order stays.
    ///
    /// ```text
    /// before    a  b  |  c      c is to go before a, but its call begins at the bar
    /// after           |  c  a  b
    /// ```
    pub fn put_beside(&mut self, operation: u32, index: usize, side: Side) -> Option<Changes> {
        let gap = if side == Side::Before { index.checked_sub(1)? } else { index };
        let nearest = self.move_towards(operation, gap);
        if (nearest.point < self.order.steps[index].point) == (side == Side::Before) {
            return Some(Changes::from([nearest]));
        }
        let period = self.order.item(operation).get_period(self.now);
        let reached = self.order.find_step(nearest.point);
        let (low, high) = self.get_gap(reached);
        let (low, high) = (low.max(period.start), high.min(period.end));
        let pushed = if side == Side::Before { index..reached + 1 } else { reached + 1..index + 1 };
        // They all stay within half an event of the end of the call, which the other calls may not outlast.
        let room = high.saturating_sub(low).min(locate_event(0) / 2);
        let spacing = room / (pushed.len() as Point + 2);
        if spacing == 0 || pushed.len() > MAX_PUSHED {
            return None;
        }
        let locate = |rank: usize| match side {
            Side::Before => low + rank as Point * spacing,
            Side::After => high - rank as Point * spacing,
        };
        let mut changes = Changes::from([self.order.make_change(operation, locate(1))]);
        let keeps_order = self.random.below(5) < 3;
        for step in pushed.filter(|&step| step == index || keeps_order) {
            let (other, point) = (self.order.steps[step].operation, locate(step.abs_diff(index) + 2));
            if other != operation && self.order.item(other).get_period(self.now).contains(&point) {
                changes.push(self.order.make_change(other, point));
            } else if step == index {
                return None;
            }
        }
        Some(changes)
    }

    /// Moves a step to the other side of a read that sees the state after the step `seen`.
    pub fn move_past_read(&mut self, index: usize, read: u32, seen: usize, width: usize) -> Option<Changes> {
        let operation = self.order.steps[index].operation;
        let offset = if self.random.one_in(2) { 0 } else { self.random.skewed(width) };
        if index > seen {
            return Some(Changes::from([self.move_towards(operation, seen.saturating_sub(offset))]));
        }
        let read_start = self.order.item(read).start;
        let first_seen = self.order.find_step(read_start);
        let gap = seen + offset + usize::from(index == seen && seen > first_seen);
        let mut change = self.move_towards(operation, gap.min(self.order.last_index()));
        if change.point <= read_start {
            let end = self.order.item(operation).get_period(self.now).end;
            if end <= read_start + 1 {
                return None;
            }
            change.point = self.random.between(read_start + 1, end.min(self.get_gap(first_seen).1));
        }
        Some(Changes::from([change]))
    }
}
