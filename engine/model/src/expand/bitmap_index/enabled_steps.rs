//! Finds the enabled steps of a state with the bitmap index, and counts them.
//!
//! The steps are a bit set of paths through the decision trees. If word 1 of the set is 0b101, then paths 64
//! and 66 are enabled, and `members(1, 0b101)` lists them. `ends` has the step at the end of each path.

use dscheck_util::bit_set::BitSet;

use super::BitmapIndex;
use super::table::{MAX_SECTIONS, SECTION_WORDS};
use crate::expand::{Snapshot, Step, StepCounts, members};
use crate::rules::{RuleSet, StepId, UNKNOWN_STEP};

/// The enabled steps of one state, as a set of paths.
pub struct EnabledSteps<'a> {
    pub index: &'a BitmapIndex,
    paths: [u64; MAX_SECTIONS * SECTION_WORDS],
    /// A bit for each word of `paths` that is not 0.
    used_words: u64,
    /// A counter of one byte for each path, so that one addition counts eight paths. Among the paths of a
    /// word, number `p` has byte `p / 8` of element `p % 8`.
    counters: Vec<[u64; 8]>,
    /// The number of states in `counters`. They are flushed before a byte can overflow.
    counted_states: u8,
}

impl EnabledSteps<'_> {
    /// Finds the steps of a state. Returns false if the state must be left to the `Expander`: it has no step
    /// and may be a deadlock, or a step takes an exceptional path.
    #[inline(never)]
    pub fn find(&mut self, snapshot: &Snapshot, words: &[u64]) -> bool {
        self.used_words = 0;
        for (number, section) in self.index.steps.sections.iter().enumerate() {
            let paths = section.find_paths(snapshot.layout, words);
            if !paths.intersection(&section.exceptional).is_empty() {
                return false;
            }
            self.paths[number * SECTION_WORDS..][..SECTION_WORDS].copy_from_slice(&paths.0);
        }
        let paths = &self.paths[..self.index.steps.ends.len().div_ceil(64)];
        self.used_words = paths.iter().rev().fold(0, |used, &word| 2 * used + u64::from(word != 0));
        self.used_words != 0 && !self.index.steps.has_exceptional_walk(snapshot, words)
    }

    /// Iterates over the steps, in the order of their trees and choices. Their `branch`, the position among
    /// the enabled choices of their tree, is not set.
    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = Step> {
        let paths = members(0, self.used_words).flat_map(|word| members(word, self.paths[word as usize]));
        paths.map(|path| self.index.steps.ends[path as usize])
    }

    /// Counts each step `weight` times: the number of states that this one stands for under symmetry. The
    /// counts are complete only after `flush_counts`.
    #[inline]
    pub fn count(&mut self, weight: u64, counts: &mut StepCounts) {
        if weight != 1 || self.index.has_choices {
            return self.count_each(weight, counts);
        }
        for word in members(0, self.used_words) {
            let paths = self.paths[word as usize];
            for (bit, counters) in self.counters[word as usize].iter_mut().enumerate() {
                // The mask keeps the lowest bit of each byte, so this counts paths `bit`, `bit + 8`, ...
                *counters += paths >> bit & u64::from_le_bytes([1; 8]);
            }
        }
        self.counted_states += 1;
        if self.counted_states == u8::MAX {
            self.flush_counts(counts);
        }
    }

    /// Moves the counters of the paths to those of their trees.
    pub(crate) fn flush_counts(&mut self, counts: &mut StepCounts) {
        if std::mem::take(&mut self.counted_states) == 0 {
            return;
        }
        for (counters, steps) in self.counters.iter_mut().zip(self.index.steps.ends.chunks(64)) {
            let counters = std::mem::take(counters).map(u64::to_le_bytes);
            for (path, step) in steps.iter().enumerate() {
                counts.enabled[step.tree as usize] += u64::from(counters[path % 8][path / 8]);
            }
        }
    }

    /// Like `count`, without the counters of one byte. The first step of a tree counts in `enabled`, and its
    /// further choices in `extra_branches`.
    fn count_each(&self, weight: u64, counts: &mut StepCounts) {
        let (enabled, extra_branches) = (&mut counts.enabled[..], &mut counts.extra_branches[..]);
        let mut previous_tree = u32::MAX;
        self.iter().for_each(|Step { tree, .. }| {
            if tree == previous_tree {
                extra_branches[tree as usize] += weight;
            } else {
                enabled[tree as usize] += weight;
            }
            previous_tree = tree;
        });
    }

    /// Replaces `steps` by those that are not asleep in a state that was first reached by step `last`.
    #[inline]
    pub(crate) fn select_awake(&self, rules: &RuleSet, last: StepId, steps: &mut Vec<Step>) {
        let asleep = self.index.asleep_paths(rules, last);
        steps.clear();
        for word in members(0, self.used_words) {
            for path in members(word, self.paths[word as usize] & !asleep.words[word as usize]) {
                steps.push(self.index.steps.ends[path as usize]);
            }
        }
    }
}

impl BitmapIndex {
    #[inline]
    fn asleep_paths(&self, rules: &RuleSet, last: StepId) -> &BitSet {
        self.sleep_sets[usize::from(last)].get_or_init(|| {
            let sleep_set = rules.independence.sleep_set(last);
            let mut paths = BitSet::with_capacity(self.steps.ends.len());
            for (path, step) in (0..).zip(&self.steps.ends) {
                // A step without an id is never asleep.
                if step.id != UNKNOWN_STEP && sleep_set.contains(step.tree, step.id) {
                    paths.insert(path);
                }
            }
            paths
        })
    }

    /// Returns an empty set of steps, for `EnabledSteps::find`.
    pub(crate) fn new_step_set(&self) -> EnabledSteps<'_> {
        EnabledSteps {
            index: self,
            paths: [0; MAX_SECTIONS * SECTION_WORDS],
            used_words: 0,
            counters: vec![[0; 8]; self.steps.ends.len().div_ceil(64)],
            counted_states: 0,
        }
    }
}
