//! The record of a random walk: its steps, and the violation that it has found.

use serde::{Deserialize, Serialize};

use crate::expand::Step;
use crate::search::report::{Finding, LivenessViolation};

/// `branch` is the position among the enabled choices of the tree: `choose([a, b])` gives the branches 0 and
/// 1.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct WalkStep {
    pub tree: u32,
    pub branch: u32,
    pub outcome: u32,
}

impl From<Step> for WalkStep {
    fn from(step: Step) -> WalkStep {
        WalkStep { tree: step.tree, branch: step.branch, outcome: step.outcome }
    }
}

/// The number of an initial state, and steps from it.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Path {
    pub initial: usize,
    pub steps: Vec<WalkStep>,
}

impl Path {
    pub fn prefix(&self, length: usize) -> Path {
        Path { initial: self.initial, steps: self.steps[..length].to_vec() }
    }
}

pub enum Violation {
    Safety(Finding),
    Liveness(LivenessViolation),
}

pub struct Counterexample {
    /// It includes the invalid step or the cycle, if there is one.
    pub path: Path,
    pub violation: Violation,
}
