//! Outcomes compiled to bit edits for one layout.

use crate::model::layout::{Field, Layout};
use crate::model::rules::{Outcome, RuleSet, TreeKind};

const MAX_DENSE_WORDS: usize = 4;

/// A change to the word at index `word` of a state: `new = (old & keep) | bits`.
#[derive(Clone, Copy)]
pub struct Edit {
    pub word: u32,
    pub keep: u64,
    pub bits: u64,
}

/// The edits of all outcomes, in one flat table.
#[derive(Default)]
pub struct Patches {
    edits: Vec<Edit>,
    /// The blind updates of all outcomes: each operator with the field of its slot.
    updates: Vec<(u32, Field)>,
    patches: Vec<Patch>,
    /// For states of few words: `keep` and `bits` of every word, by outcome.
    dense: Vec<[u64; 2]>,
    /// The number of entries of `used` that are compiled.
    compiled: usize,
}

#[derive(Clone, Copy, Default)]
struct Patch {
    start: u32,
    end: u32,
    updates: (u32, u32),
    halves: Halves,
}

/// The halves of a state that an outcome can change.
#[derive(Clone, Copy, Default)]
pub struct Halves {
    pub left: bool,
    pub right: bool,
}

impl Patches {
    /// Compiles the outcomes added since the last call. `used` lists the outcomes that refer to this layout's
    /// slots, in order of first use.
    pub fn extend(&mut self, rules: &RuleSet, used: &[u32], layout: &Layout) {
        self.patches.resize(rules.outcomes.len(), Patch::default());
        let dense_words = if layout.words <= MAX_DENSE_WORDS { layout.words } else { 0 };
        self.dense.resize(rules.outcomes.len() * dense_words, [u64::MAX, 0]);
        for &id in &used[self.compiled..] {
            let outcome = &rules.outcomes[id as usize];
            let start = self.edits.len();
            self.compile(outcome, layout);
            for edit in self.edits[start..].iter().filter(|_| dense_words > 0) {
                self.dense[id as usize * dense_words + edit.word as usize] = [edit.keep, edit.bits];
            }
            let first_update = self.updates.len();
            for &operator in &outcome.operators {
                self.updates
                    .push((operator, layout.fields[rules.operators[operator as usize].slot as usize]));
            }
            let updated_words = self.updates[first_update..].iter().map(|(_, field)| field.word);
            let mut halves = Halves::default();
            for word in self.edits[start..].iter().map(|edit| edit.word).chain(updated_words) {
                let left = layout.is_left(word as usize);
                halves.left |= left;
                halves.right |= !left;
            }
            let updates = (first_update as u32, self.updates.len() as u32);
            self.patches[id as usize] =
                Patch { start: start as u32, end: self.edits.len() as u32, updates, halves };
        }
        self.compiled = used.len();
    }

    fn compile(&mut self, outcome: &Outcome, layout: &Layout) {
        let start = self.edits.len();
        for &(slot, value) in &outcome.writes {
            let field = layout.fields[slot as usize];
            if field.mask == 0 {
                continue; // a slot with one value has no bits
            }
            let (keep, bits) = (!(field.mask << field.shift), u64::from(value) << field.shift);
            match self.edits[start..].iter_mut().find(|edit| edit.word == field.word) {
                Some(edit) => {
                    edit.bits = edit.bits & keep | bits;
                    edit.keep &= keep;
                }
                None => self.edits.push(Edit { word: field.word, keep, bits }),
            }
        }
    }

    #[inline]
    pub fn halves(&self, outcome: u32) -> Halves {
        self.patches[outcome as usize].halves
    }

    /// Applies the edits of an outcome to a state of at most `MAX_DENSE_WORDS` words, without a loop.
    #[inline]
    pub fn edit_dense<const WORDS: usize>(&self, outcome: u32, words: [u64; WORDS]) -> [u64; WORDS] {
        let edits = &self.dense[outcome as usize * WORDS..][..WORDS];
        std::array::from_fn(|word| words[word] & edits[word][0] | edits[word][1])
    }

    #[inline]
    pub fn updates_of(&self, outcome: u32) -> &[(u32, Field)] {
        let (start, end) = self.patches[outcome as usize].updates;
        &self.updates[start as usize..end as usize]
    }

    #[inline]
    pub fn edits_of(&self, outcome: u32) -> &[Edit] {
        let patch = self.patches[outcome as usize];
        &self.edits[patch.start as usize..patch.end as usize]
    }
}

/// For each outcome, the refinement mapping trees that observe a slot that it changes.
#[derive(Default)]
pub struct AffectedTrees {
    trees: Vec<Vec<u32>>,
    /// For each slot, the mapping trees that observe it, as of the last update.
    observers: Vec<Vec<u32>>,
    /// All mapping trees.
    pub mappings: Vec<u32>,
    /// All step properties.
    pub step_properties: Vec<u32>,
    /// Whether a mapping or step property is run directly.
    pub has_direct_checks: bool,
}

impl AffectedTrees {
    pub fn update(&mut self, rules: &RuleSet) {
        let is_mapping = |tree: &u32| rules.forest.trees[*tree as usize].kind == TreeKind::Mapping;
        let is_step_property = |tree: &u32| rules.forest.trees[*tree as usize].kind == TreeKind::StepProperty;
        self.mappings = (0..rules.forest.trees.len() as u32).filter(is_mapping).collect();
        self.step_properties = (0..rules.forest.trees.len() as u32).filter(is_step_property).collect();
        self.has_direct_checks =
            self.mappings.iter().chain(&self.step_properties).any(|&tree| rules.direct.is_direct(tree));
        let observers: Vec<Vec<u32>> = rules
            .slots
            .iter()
            .map(|slot| slot.observers.iter().copied().filter(is_mapping).collect())
            .collect();
        if observers != self.observers {
            self.observers = observers;
            self.trees.clear();
        }
        for outcome in &rules.outcomes[self.trees.len()..] {
            let written = outcome.writes.iter().map(|&(slot, _)| slot);
            let updated_words = outcome.operators.iter().map(|&id| rules.operators[id as usize].slot);
            let affected =
                written.chain(updated_words).filter_map(|slot| self.observers.get(slot as usize)).flatten();
            let mut trees: Vec<u32> = affected.copied().collect();
            trees.sort_unstable();
            trees.dedup();
            self.trees.push(trees);
        }
    }

    #[inline]
    pub fn affected_by(&self, outcome: u32) -> &[u32] {
        &self.trees[outcome as usize]
    }
}
