//! Evaluates the model on one state of a random walk, without storing the state.
//!
//! If the rules do not cover the state, the functions here add queries and return `Blocked`. The caller
//! repeats the call once Python has answered.

use super::path::WalkStep;
use crate::expand::{Expander, Snapshot, Target};
use crate::search::task::Queries;

/// The task must wait for Python's replies, or must stop.
pub struct Blocked;

/// Evaluates the properties of a state and, if they hold and it is within the bounds, its steps.
pub fn evaluate(
    snapshot: &Snapshot,
    expander: &mut Expander,
    words: &[u64],
    needs_steps: bool,
    queries: &mut Queries,
) -> Result<(), Blocked> {
    let mut misses = Vec::new();
    expander.move_to_words(snapshot, words);
    expander.refresh_properties(snapshot, &mut misses);
    if needs_steps && misses.is_empty() && expander.violated.is_empty() && expander.exceeded_bounds.is_empty()
    {
        expander.refresh_steps(snapshot, &mut misses);
    }
    if misses.is_empty() {
        return Ok(());
    }
    queries.add(&mut misses);
    Err(Blocked)
}

/// Computes the successor of the expander's state by a step, and leaves it in `expander.successor()`. The
/// result is `Target::Same` if nothing changed.
pub fn apply(
    snapshot: &Snapshot,
    expander: &mut Expander,
    step: WalkStep,
    queries: &mut Queries,
) -> Result<Target, Blocked> {
    expander.apply_to_words(snapshot, step.outcome).map_err(|missing| {
        queries.add_update(missing);
        Blocked
    })
}

pub fn list_enabled_steps(expander: &Expander) -> Vec<WalkStep> {
    let mut steps = Vec::new();
    expander.for_each_step(|step| steps.push(step.into()));
    steps
}
