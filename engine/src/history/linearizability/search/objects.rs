//! Runs the linearizability search on each object (key) of a history, and explains a violation.
//!
//! A history is linearizable exactly if the history of each object is (Herlihy and Wing 1990, theorem 1). One
//! object may take hours while another has an obvious violation. So `check_objects` works in rounds: it gives
//! each object 4,096 units of work, then starts the undecided ones again with 262,144, and then runs the rest
//! without a limit.

use super::linearizability::{Sweep, Trail, TrailEntry, UNOBSERVED};
use super::oracle::{SearchStop, StepOracle};
use super::timeline::{SearchOperation, Timeline};

/// The units of work per object in each round.
const ROUND_STEP_LIMITS: [u64; 3] = [1 << 12, 1 << 18, u64::MAX];

#[derive(Clone, Copy, Default)]
pub struct ObjectProgress {
    pub is_decided: bool,
    /// The history row of the operation whose completion left no configuration.
    pub stuck_row: Option<u32>,
    /// The number of events processed; all of them if the object is linearizable.
    pub processed_events: usize,
    pub total_events: usize,
    /// The position of the last event processed.
    pub position: i64,
    /// The greatest number of configurations that were held at once.
    pub peak: usize,
}

/// Checks all objects. If the search is stopped, the results so far remain valid. No new round starts once an
/// object has a violation. Each object starts in any of the `initial` states.
pub fn check_objects(
    timelines: &[Timeline],
    initial: &[u32],
    oracle: &mut StepOracle,
) -> (Vec<ObjectProgress>, Option<SearchStop>) {
    let mut progress = vec![ObjectProgress::default(); timelines.len()];
    let mut stop_reason = None;
    // A single object delays no other, so it needs only the last round.
    let rounds = if timelines.len() == 1 { &ROUND_STEP_LIMITS[2..] } else { &ROUND_STEP_LIMITS };
    'rounds: for &step_limit in rounds {
        for (timeline, progress) in timelines.iter().zip(&mut progress) {
            if progress.is_decided {
                continue;
            }
            oracle.step_limit = oracle.step_count.saturating_add(step_limit);
            match check_object(timeline, initial, oracle, progress) {
                Ok(()) | Err(SearchStop::StepLimit) => {}
                // This affects only the current object, so continue with the others.
                Err(SearchStop::TooManyOpen) => stop_reason = Some(SearchStop::TooManyOpen),
                Err(stop) => {
                    stop_reason = Some(stop);
                    break 'rounds;
                }
            }
        }
        if progress.iter().any(|object| object.stuck_row.is_some())
            && progress.iter().any(|object| !object.is_decided)
        {
            stop_reason = Some(SearchStop::ViolationFound);
            break;
        }
    }
    (progress, stop_reason)
}

/// Runs the search with bit sets that have enough 64-bit words for the operations that are open at once.
fn check_object(
    timeline: &Timeline,
    initial: &[u32],
    oracle: &mut StepOracle,
    progress: &mut ObjectProgress,
) -> Result<(), SearchStop> {
    match timeline.width.div_ceil(64) {
        0 | 1 => run_sweep::<1>(timeline, initial, oracle, progress),
        2 => run_sweep::<2>(timeline, initial, oracle, progress),
        3 | 4 => run_sweep::<4>(timeline, initial, oracle, progress),
        5..=8 => run_sweep::<8>(timeline, initial, oracle, progress),
        9..=16 => run_sweep::<16>(timeline, initial, oracle, progress),
        17..=64 => run_sweep::<64>(timeline, initial, oracle, progress),
        65..=256 => run_sweep::<256>(timeline, initial, oracle, progress),
        _ => {
            progress.total_events = timeline.events.len();
            Err(SearchStop::TooManyOpen)
        }
    }
}

fn run_sweep<const W: usize>(
    timeline: &Timeline,
    initial: &[u32],
    oracle: &mut StepOracle,
    progress: &mut ObjectProgress,
) -> Result<(), SearchStop> {
    let mut sweep = Sweep::<W>::new(timeline, initial);
    progress.total_events = timeline.events.len();
    for index in 0..timeline.events.len() {
        let event = timeline.events[index];
        let is_linearizable = sweep.step(index, oracle);
        progress.peak = progress.peak.max(sweep.peak);
        if !is_linearizable? {
            progress.stuck_row = Some(timeline.operations[event.operation as usize].row);
            break;
        }
        // An earlier round may have got further.
        if index >= progress.processed_events {
            (progress.processed_events, progress.position) = (index + 1, event.position);
        }
    }
    progress.is_decided = true;
    Ok(())
}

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
    initial: &[u32],
    max_events: usize,
    oracle: &mut StepOracle,
) -> Result<Explanation, SearchStop> {
    let mut progress = ObjectProgress::default();
    check_object(timeline, initial, oracle, &mut progress)?;
    let end = if progress.stuck_row.is_some() { progress.processed_events } else { timeline.events.len() };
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
    initial: &[u32],
    end: usize,
    max_events: usize,
    oracle: &mut StepOracle,
) -> Result<Explanation, SearchStop> {
    let mut sweep = Sweep::<W>::new(timeline, initial);
    let mut explanation = Explanation::default();
    let first_recorded = end.saturating_sub(max_events);
    for event_index in 0..end {
        if event_index == first_recorded {
            sweep.start_recording();
        }
        sweep.step(event_index, oracle)?;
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
        sweep.step(end, oracle)?;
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
