//! Finds the longest linearizable prefix of one object's history, which explains a violation.

use super::oracle::{SearchStop, StepOracle};
use super::portfolio::{Search, Status, start_sweep};
use super::sweep::{Sweep, Trail, TrailEntry, UNOBSERVED};
use super::timeline::{SearchOperation, Timeline};

/// The longest linearization found for an object, and where it fails.
#[derive(Default)]
pub struct Explanation {
    /// The last rows of a valid linearization.
    pub order: Vec<u32>,
    /// The number of linearized operations before those in `order`.
    pub skipped: usize,
    /// The states that are possible when `stuck_row` has to take effect.
    pub states: Vec<u32>,
    /// The row of the operation that cannot be linearized, if there is one.
    pub stuck_row: Option<u32>,
    /// The rows of the operations that are open at its completion.
    pub open_rows: Vec<u32>,
}

/// Returns a linearization up to the first violation. Only the last `max_events` events are recorded.
///
/// A first search finds the event at which it is stuck, so that the second knows where to start recording.
pub fn explain(
    timeline: &Timeline,
    initial: u32,
    max_events: usize,
    oracle: &mut StepOracle,
) -> Result<Explanation, SearchStop> {
    let mut sweep = start_sweep(timeline, initial, false).ok_or(SearchStop::TooManyOpen)?;
    while sweep.advance(oracle)? == Status::Running {}
    let end = sweep.processed_events();
    drop(sweep);
    match timeline.width.div_ceil(64) {
        0 | 1 => record_sweep::<1>(timeline, initial, end, max_events, oracle),
        2..=4 => record_sweep::<4>(timeline, initial, end, max_events, oracle),
        5..=16 => record_sweep::<16>(timeline, initial, end, max_events, oracle),
        _ => record_sweep::<256>(timeline, initial, end, max_events, oracle),
    }
}

/// Processes the events before `end`, and explains why the one at `end`, if there is any, fails.
fn record_sweep<const W: usize>(
    timeline: &Timeline,
    initial: u32,
    end: usize,
    max_events: usize,
    oracle: &mut StepOracle,
) -> Result<Explanation, SearchStop> {
    let mut sweep = Sweep::<W>::new(timeline, initial, false);
    let mut explanation = Explanation::default();
    let first_recorded = end.saturating_sub(max_events);
    while sweep.processed_events() < end {
        if sweep.processed_events() == first_recorded {
            sweep.start_recording();
        }
        sweep.advance(oracle)?;
    }
    let row = |index: u32| timeline.operations[index as usize].row;
    // Every configuration has a valid order. The one with the most open operations linearized is longest.
    let best = sweep.current.iter().max_by_key(|configuration| configuration.linearized.count());
    let mut states: Vec<u32> = sweep.current.iter().map(|configuration| configuration.state).collect();
    if let Some(best) = best {
        explanation.order =
            reconstruct_order(timeline, &sweep.trail, best.trail).into_iter().map(row).collect();
        let returned = timeline.events[..end].iter().filter(|event| event.is_completion).count();
        explanation.skipped =
            (returned + best.linearized.count() as usize).saturating_sub(explanation.order.len());
    }
    if let Some(event) = timeline.events.get(end) {
        // This event fails. It leaves in `waiting` the configurations that it reached by linearizing other
        // open operations first. Their states are possible too.
        while sweep.advance(oracle)? == Status::Running {}
        states.extend(sweep.waiting.iter().map(|configuration| configuration.state));
        explanation.stuck_row = Some(row(event.operation));
        let is_open = |operation: &&SearchOperation| {
            operation.invoked < event.position && operation.returned >= event.position
        };
        explanation.open_rows =
            timeline.operations.iter().filter(is_open).map(|operation| operation.row).collect();
    }
    states.sort_unstable();
    states.dedup();
    explanation.states = states;
    Ok(explanation)
}

/// Returns the operations of the trail that ends with the entry `last`, in order.
///
/// If write(1) and write(2) overlap and nothing reads the 1, the search may linearize only write(2). When
/// write(1) completes, it gets an entry with the flag `UNOBSERVED`. It is inserted here before the first
/// blind write that took effect after its invocation, which gives write(1), write(2). If the recording has no
/// such write, it is left out.
fn reconstruct_order(timeline: &Timeline, trail: &Trail, last: u32) -> Vec<u32> {
    let mut entries = Vec::new();
    let mut entry = last;
    while entry != 0 {
        let TrailEntry { parent, operation, event } = trail.entries[entry as usize - 1];
        entries.push((operation, event));
        entry = parent;
    }
    let mut order: Vec<(u32, u32)> = Vec::new();
    for (index, event) in entries.into_iter().rev() {
        if index & UNOBSERVED == 0 {
            order.push((index, event));
            continue;
        }
        let invoked = timeline.operations[(index & !UNOBSERVED) as usize].invoked;
        let overwrites = |&(other, event): &(u32, u32)| {
            timeline.operations[other as usize].is_blind()
                && timeline.events[event as usize].position > invoked
        };
        if let Some(position) = order.iter().position(overwrites) {
            let (_, event) = order[position];
            order.insert(position, (index & !UNOBSERVED, event));
        }
    }
    order.into_iter().map(|(index, _)| index).collect()
}
