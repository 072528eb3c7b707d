//! The explicit state graph, and the labels of its states.
//!
//! Steps are numbered by their source, and stored in compressed sparse row form.
//!
//! ```text
//! state 0 has steps to 1 and 2, state 1 has none, and state 2 has one to 0
//!
//! offsets   0 2 2 3
//! targets   1 2 0
//! ```

use std::ops::Range;

use dscheck_util::components::FilteredGraph;

/// Numbered states and steps. A step that changes nothing is left out, unless the graph was built with
/// `Stuttering::Kept`. A step can also lead to its own source if the model's `@view` merges the two states.
pub struct StateGraph {
    /// The first step of each state, followed by the total number of steps.
    offsets: Vec<u32>,
    targets: Vec<u32>,
    /// The tree of each step. Steps with the same source and tree are adjacent.
    trees: Vec<u32>,
    /// The states that were not expanded, in ascending order.
    unexpanded: Vec<u32>,
}

impl StateGraph {
    pub fn with_capacity(states: usize, steps: usize) -> StateGraph {
        let mut offsets = Vec::with_capacity(states + 1);
        offsets.push(0);
        let (targets, trees) = (Vec::with_capacity(steps), Vec::with_capacity(steps));
        StateGraph { offsets, targets, trees, unexpanded: Vec::new() }
    }

    /// Appends states, given their out-degrees, the targets and trees of their steps, and the numbers of
    /// those that are unexpanded. Returns false if the steps would overflow 32-bit numbers.
    pub fn append(&mut self, degrees: &[u32], targets: &[u32], trees: &[u32], unexpanded: &[u32]) -> bool {
        if self.targets.len() + targets.len() > u32::MAX as usize {
            return false;
        }
        let mut end = self.targets.len() as u32;
        for degree in degrees {
            end += degree;
            self.offsets.push(end);
        }
        self.targets.extend_from_slice(targets);
        self.trees.extend_from_slice(trees);
        self.unexpanded.extend_from_slice(unexpanded);
        true
    }

    pub fn target(&self, step: u32) -> u32 {
        self.targets[step as usize]
    }

    pub fn tree(&self, step: u32) -> u32 {
        self.trees[step as usize]
    }

    /// Returns whether a state may have steps that are not stored, because it exceeds a `@bound` (a state
    /// constraint) or lies at the depth limit.
    pub(crate) fn is_unexpanded(&self, state: u32) -> bool {
        self.unexpanded.binary_search(&state).is_ok()
    }
}

impl FilteredGraph for StateGraph {
    fn len(&self) -> usize {
        self.offsets.len() - 1
    }

    fn edges(&self, state: u32) -> Range<u32> {
        self.offsets[state as usize]..self.offsets[state as usize + 1]
    }

    fn target(&self, _: u32, step: u32) -> Option<u32> {
        Some(self.target(step))
    }
}

/// Label bit: the goal of the property holds in the state.
pub const GOAL: u32 = 1;
/// Label bit: the trigger of a leads-to property holds in the state.
pub const TRIGGER: u32 = 2;

/// The `GOAL` and `TRIGGER` bits of one property, for every state. Each word packs 32 labels of two bits.
#[derive(Default)]
pub struct Labels {
    words: Vec<u64>,
    len: usize,
}

const LABELS_PER_WORD: usize = 32;

impl Labels {
    pub fn push(&mut self, label: u32) {
        if self.len.is_multiple_of(LABELS_PER_WORD) {
            self.words.push(0);
        }
        self.words[self.len / LABELS_PER_WORD] |= u64::from(label) << (2 * (self.len % LABELS_PER_WORD));
        self.len += 1;
    }

    #[inline]
    pub(crate) fn has(&self, state: u32, flag: u32) -> bool {
        let state = state as usize;
        self.words[state / LABELS_PER_WORD] >> (2 * (state % LABELS_PER_WORD)) & u64::from(flag) != 0
    }
}
