//! The effects of steps, compiled to bit edits for one layout.
//!
//! A patch is an outcome in the form that the search applies. All writes to one word become a single edit:
//!
//! ```text
//! layout    slot 0 has bits 0 and 1 of word 0, and slot 2 has bit 2
//! outcome   slot 0 := 1, slot 2 := 1
//! edit      words[0] = words[0] & !0b111 | 0b101
//! ```
//!
//! Blind updates, such as `x += 1`, cannot be edits, because their result depends on the old value. Whenever
//! the field of a slot changes, the owner must start again with empty `Patches`.

use crate::layout::{Field, Layout};
use crate::rules::{Outcome, RuleSet};

/// States of at most this many words also get `Patches::dense`.
const MAX_DENSE_WORDS: usize = 4;

/// A change to the word at index `word` of a state: `new = (old & keep) | bits`.
#[derive(Clone, Copy)]
pub struct Edit {
    pub word: u32,
    pub keep: u64,
    pub bits: u64,
}

#[derive(Default)]
pub struct Patches {
    /// The edits of all outcomes, one outcome after the other.
    edits: Vec<Edit>,
    /// The blind updates of all outcomes: the id of each, with the field of its slot.
    updates: Vec<(u32, Field)>,
    /// Indexed by outcome.
    patches: Vec<Patch>,
    /// For states of few words: `[keep, bits]` for every outcome and word, also for the unchanged words.
    dense: Vec<[u64; 2]>,
    /// How much of the list `used` earlier calls of `extend` have compiled.
    compiled: usize,
}

/// Where the parts of one outcome are: (start, end) in `Patches::edits` and in `Patches::updates`.
#[derive(Clone, Copy, Default)]
struct Patch {
    edits: (u32, u32),
    updates: (u32, u32),
    halves: Halves,
}

/// Which halves of a state's binary tree an outcome can change. Any other half keeps its id in the successor,
/// which saves a lookup in the store.
#[derive(Clone, Copy, Default)]
pub struct Halves {
    pub left: bool,
    pub right: bool,
}

impl Patches {
    /// Compiles the outcomes that have been appended to `used` since the last call.
    ///
    /// `rules.outcomes` has the outcomes of steps, and also those of a refinement mapping, which write the
    /// slots of another model. `used` lists the ids of those that belong to this layout. The others get empty
    /// patches.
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
            for &update_id in &outcome.blind_updates {
                self.updates
                    .push((update_id, layout.fields[rules.blind_updates[update_id as usize].slot as usize]));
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
                Patch { edits: (start as u32, self.edits.len() as u32), updates, halves };
        }
        self.compiled = used.len();
    }

    /// Appends one edit for each word that the outcome writes.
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
    pub(crate) fn halves(&self, outcome: u32) -> Halves {
        self.patches[outcome as usize].halves
    }

    /// Applies the edits of an outcome to a state of at most `MAX_DENSE_WORDS` words, without a loop.
    #[inline]
    pub(crate) fn edit_dense<const WORDS: usize>(&self, outcome: u32, words: [u64; WORDS]) -> [u64; WORDS] {
        let edits = &self.dense[outcome as usize * WORDS..][..WORDS];
        std::array::from_fn(|word| words[word] & edits[word][0] | edits[word][1])
    }

    #[inline]
    pub(crate) fn updates_of(&self, outcome: u32) -> &[(u32, Field)] {
        let (start, end) = self.patches[outcome as usize].updates;
        &self.updates[start as usize..end as usize]
    }

    #[inline]
    pub(crate) fn edits_of(&self, outcome: u32) -> &[Edit] {
        let (start, end) = self.patches[outcome as usize].edits;
        &self.edits[start as usize..end as usize]
    }
}
