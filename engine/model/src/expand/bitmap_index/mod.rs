//! A bitmap index of the paths through the decision trees. It evaluates all trees on a state at once.
//!
//! Suppose that step A is enabled if x = 0, and step B if x = 0 and y = 1. Each of these two paths gets a
//! bit, and each value of a slot gets a bitmap of the paths that it allows:
//!
//! ```text
//!          A B
//! x = 0    1 1
//! x = 1    0 0
//! y = 0    1 0
//! y = 1    1 1
//! ```
//!
//! A state takes the paths in the intersection of the bitmaps of its values: with x = 0 and y = 0, only A.
//! Unlike a walk down a tree, that needs no branches, which the CPU would mispredict.
//!
//! A path gets a bit only if it ends in an enabled step, or is *exceptional*, which means that the search
//! must act on it. It then ends in a gap, a violation, an exception, a goal that no state has reached before,
//! or an exceeded bound. A state that takes an exceptional path is left to the `Expander`, which walks the
//! trees. So the results of a search do not depend on the index.
//!
//! * `table`: the bitmaps. An index has one table for the properties, and one for the steps.
//! * `builder`: makes the tables from the trees.
//! * `enabled_steps`: finds and counts the steps of a state.

mod builder;
mod enabled_steps;
mod table;

use std::sync::OnceLock;

use dscheck_util::bit_set::BitSet;

use self::builder::Builder;
pub use self::enabled_steps::EnabledSteps;
use self::table::Table;
use super::{Expander, ObservedBits, Snapshot, TreeSet};
use crate::layout::Layout;
use crate::rules::RuleSet;

/// The work, counted in bitmaps, that the builder may spend for each state that will use the index. It is a
/// fraction of what the index saves.
const WORK_PER_STATE: usize = 16;
/// The same with symmetry reduction, where a state stands for its orbit, and the index also saves the walks
/// of the symmetry checks.
const WORK_PER_ORBIT: usize = 64;

/// Holds the index for the present rules, and decides when building one pays.
#[derive(Default)]
pub struct IndexCache {
    pub index: Option<BitmapIndex>,
    /// The goals that were reached before. The search need not act on them again, so the index omits them.
    reached_goals: TreeSet,
    /// The work that the last index took. If that attempt failed, it is 1.5 times its budget, so that
    /// attempts become rarer.
    work_needed: usize,
}

impl IndexCache {
    /// Builds a missing or outdated index, if that pays for this many states.
    pub fn prepare(&mut self, rules: &RuleSet, layout: &Layout, reached_goals: &TreeSet, states: usize) {
        if self.reached_goals != *reached_goals {
            (self.index, self.reached_goals) = (None, reached_goals.clone());
        }
        let budget = states * if rules.symmetry.is_some() { WORK_PER_ORBIT } else { WORK_PER_STATE };
        // A direct tree has a gap in most states, so the index would leave most states to the `Expander`.
        if self.index.is_some() || budget <= self.work_needed || !rules.direct.trees.is_empty() {
            return;
        }
        let mut builder = Builder::new(rules, layout, budget);
        self.index = builder.build_index(reached_goals);
        self.work_needed = if self.index.is_some() { budget - builder.budget } else { budget + budget / 2 };
    }
}

pub struct BitmapIndex {
    /// The exceptional paths of all trees that are not steps.
    properties: Table,
    /// The bits of a state that the trees of `properties` read.
    pub property_bits: ObservedBits,
    /// The paths of the steps, and of the extra trees that check their symmetry.
    steps: Table,
    /// Whether a state can take several paths of one tree, because a step has a nondeterministic choice.
    has_choices: bool,
    /// For each `StepId`, the paths that are asleep after that step. Computed at the first use.
    sleep_sets: Vec<OnceLock<BitSet>>,
}

impl Expander {
    /// Returns whether a property, goal, bound or mapping takes an exceptional path in the current state.
    #[inline]
    pub(crate) fn has_exceptional_property(&mut self, snapshot: &Snapshot, index: &BitmapIndex) -> bool {
        let Table { sections, walked, .. } = &index.properties;
        let is_cached = sections.len() > 1 || !walked.is_empty(); // one section is as fast as the cache
        if is_cached && self.unexceptional.get(&self.words).is_some() {
            return false;
        }
        if sections.iter().any(|section| !section.find_paths(snapshot.layout, &self.words).is_empty())
            || index.properties.has_exceptional_walk(snapshot, &self.words)
        {
            return true;
        }
        if is_cached {
            self.unexceptional.insert(&self.words);
        }
        false
    }
}
