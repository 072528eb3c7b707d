//! Checks a linearization against the definition. It shares no logic with the search that found it.

use super::oracle::{SearchStop, StepOracle};
use super::timeline::Timeline;

/// One operation of a linearization.
#[derive(Clone, Copy, Debug)]
pub struct Linearized {
    /// An index into the timeline's operations.
    pub operation: u32,
    /// The state after it.
    pub state: u32,
}

/// Returns whether the order has every required operation, has none twice, respects real time, and is a run
/// of the specification.
pub fn is_linearization(
    timeline: &Timeline,
    initial: u32,
    order: &[Linearized],
    oracle: &mut StepOracle,
) -> Result<bool, SearchStop> {
    let mut is_included = vec![false; timeline.operations.len()];
    let (mut state, mut last_invocation) = (initial, i64::MIN);
    for step in order {
        oracle.tick(1)?;
        let operation = &timeline.operations[step.operation as usize];
        let is_repeated = std::mem::replace(&mut is_included[step.operation as usize], true);
        last_invocation = last_invocation.max(operation.invoked);
        let entry = oracle.look_up(state, operation.class)?;
        let is_allowed = oracle.cache.states(&entry).contains(&step.state);
        if is_repeated || operation.returned < last_invocation || !is_allowed {
            return Ok(false);
        }
        state = step.state;
    }
    let mut operations = timeline.operations.iter().zip(is_included);
    Ok(operations.all(|(operation, is_included)| is_included || operation.is_optional))
}
