//! The step by which each state of the frontier was first reached. It determines the state's sleep set.

use std::ops::Range;

use crate::model::rules::{StepId, UNKNOWN_STEP};

/// The steps of consecutive states. Those of other states are unknown, which only costs time.
#[derive(Default)]
pub struct LastSteps {
    first: usize,
    steps: Vec<StepId>,
}

impl LastSteps {
    /// Records the steps of the states from number `first` on.
    pub fn extend(&mut self, first: usize, steps: &[StepId]) {
        if first != self.first + self.steps.len() {
            *self = LastSteps { first, steps: Vec::new() };
        }
        crate::util::memory::reserve(&mut self.steps, steps.len());
        self.steps.extend_from_slice(steps);
    }

    pub fn get(&self, states: Range<u32>) -> Vec<StepId> {
        let step = |state: u32| self.steps.get((state as usize).checked_sub(self.first)?).copied();
        states.map(|state| step(state).unwrap_or(UNKNOWN_STEP)).collect()
    }

    /// Frees the steps of the states before number `end`, once they are a quarter of all.
    pub fn discard_before(&mut self, end: usize) {
        let count = end.saturating_sub(self.first).min(self.steps.len());
        if 4 * count >= self.steps.len() {
            self.steps.drain(..count);
            self.first += count;
        }
    }

    pub fn bytes(&self) -> usize {
        size_of_val(&self.steps[..])
    }
}
