//! The bitmaps of the index, and the lookup of the paths that a state takes.
//!
//! A `Table` of 600 paths has two `Section`s, for paths 0 to 511 and 512 to 599. A section has a `Column` for
//! each slot that its paths read, with a `Bitmap` for each value of that slot. The state's value selects one
//! bitmap from each column, and their intersection has the paths that it takes.

use std::ops::Range;

use crate::expand::{Snapshot, Step, walk};
use crate::layout::{Field, Layout};
use crate::rules::{Leaf, Node, Tree, TreeKind, WalkEnd};

/// Paths are split into sections, whose bitmaps fit in a few registers.
pub const SECTION_WORDS: usize = 8;
pub const SECTION_PATHS: usize = 64 * SECTION_WORDS;
/// All paths fit in 64 words, so that one word can say which of them are not 0.
pub const MAX_SECTIONS: usize = 64 / SECTION_WORDS;
/// Adjacent slots share a column if they span at most this many bits.
const COLUMN_BITS: u32 = 8;

/// The paths through some of the trees, numbered depth-first.
pub struct Table {
    pub sections: Vec<Section>,
    /// The step at the end of each path that is not exceptional.
    pub ends: Vec<Step>,
    /// The trees that are too large to get bits. They are walked for each state instead.
    pub walked: Vec<u32>,
}

impl Table {
    /// Returns whether one of the `walked` trees takes an exceptional path.
    #[inline]
    pub fn has_exceptional_walk(&self, snapshot: &Snapshot, words: &[u64]) -> bool {
        self.walked.iter().any(|&tree| {
            let Tree { kind, root, .. } = snapshot.rules.forest.trees[tree as usize];
            match walk(snapshot, root, words) {
                WalkEnd::Leaf(Leaf::Outcome(result)) => !is_ordinary(kind, result),
                end => !holds_for_all_members(snapshot, end, words),
            }
        })
    }
}

/// Returns whether a predicate is known to be true at the end of a walk, or in all subtrees of its member choice.
fn holds_for_all_members(snapshot: &Snapshot, end: WalkEnd, words: &[u64]) -> bool {
    const HOLDS: WalkEnd = WalkEnd::Leaf(Leaf::Outcome(1));
    let forest = &snapshot.rules.forest;
    let WalkEnd::Choice(choice) = end else { return end == HOLDS };
    let Node::Member { group, children } = forest.node(choice) else { return false };
    let holds_for = |position: u32| {
        let end = walk(snapshot, forest.child(children, position), words);
        end == HOLDS || holds_for_all_members(snapshot, end, words)
    };
    let mut holds = holds_for(0);
    snapshot.layout.for_each_member(group, words, |position| holds = holds && holds_for(position));
    holds
}

/// Returns whether the search has nothing to do about this result of a tree that is not a step.
pub fn is_ordinary(kind: TreeKind, result: u32) -> bool {
    use TreeKind::*;
    // A predicate has the result 1 if it is true. So: an invariant, bound or symmetry check holds; a goal is
    // not reached, or a counter does not count the state; or the result needs no action at this point.
    matches!(
        (kind, result),
        (Always | Bound | StepSymmetry(_) | PropertySymmetry(_), 1)
            | (Sometimes | Counter, 0)
            | (Terminal | Liveness | Mapping, _)
    )
}

/// The bitmaps for `SECTION_PATHS` consecutive paths.
pub struct Section {
    /// The paths that exist; the last section is not full.
    pub all: Bitmap,
    pub exceptional: Bitmap,
    pub columns: Vec<Column>,
    /// The sets whose size is observed, each with the paths that each of its sizes allows.
    pub group_sizes: Vec<(u32, Vec<Bitmap>)>,
}

impl Section {
    /// Returns the paths that the state in `words` takes.
    #[inline(always)]
    pub fn find_paths(&self, layout: &Layout, words: &[u64]) -> Bitmap {
        let mut paths = self.all;
        for (group, bitmaps) in &self.group_sizes {
            paths = paths.intersection(&bitmaps[layout.group_size(*group, words) as usize]);
        }
        for column in &self.columns {
            paths = paths.intersection(&column.bitmaps[column.field.get(words) as usize]);
        }
        paths
    }
}

/// The bits of one or more slots, and the paths that each of their values allows.
pub struct Column {
    field: Field,
    pub bitmaps: Vec<Bitmap>,
}

impl Column {
    /// Narrows the field to the bits that the slot's present values need. The layout may reserve more.
    pub fn new(field: Field, bitmaps: Vec<Bitmap>) -> Column {
        Column { field: Field { mask: bitmaps.len().next_power_of_two() as u64 - 1, ..field }, bitmaps }
    }

    /// Absorbs a column of higher bits, so that one lookup serves both. Returns false if the two are too far
    /// apart.
    pub fn try_merge(&mut self, next: &Column) -> bool {
        if next.field.word != self.field.word {
            return false;
        }
        let offset = u32::from(next.field.shift - self.field.shift);
        if offset + next.field.mask.count_ones() > COLUMN_BITS {
            return false;
        }
        let mut bitmaps = vec![Bitmap::default(); next.bitmaps.len() << offset];
        for (high, high_paths) in next.bitmaps.iter().enumerate() {
            for (low, low_paths) in self.bitmaps.iter().enumerate() {
                bitmaps[high << offset | low] = low_paths.intersection(high_paths);
            }
        }
        self.field.mask |= next.field.mask << offset;
        self.bitmaps = bitmaps;
        true
    }
}

/// A set of the paths of one section.
#[derive(Clone, Copy, Default)]
#[repr(align(64))]
pub struct Bitmap(pub [u64; SECTION_WORDS]);

impl Bitmap {
    pub const ALL: Bitmap = Bitmap([u64::MAX; SECTION_WORDS]);

    #[inline(always)]
    pub fn intersection(mut self, other: &Bitmap) -> Bitmap {
        for word in 0..SECTION_WORDS {
            self.0[word] &= other.0[word];
        }
        self
    }

    #[inline(always)]
    pub fn is_empty(&self) -> bool {
        self.0.iter().fold(0, |bits, word| bits | word) == 0
    }

    /// Removes a range of paths, as far as it lies in this section. `paths` and `first`, the section's first
    /// path, are numbers in the whole table.
    pub fn remove(&mut self, first: usize, paths: Range<usize>) {
        let mut start = paths.start.saturating_sub(first);
        let end = paths.end.saturating_sub(first).min(SECTION_PATHS);
        while start < end {
            let count = (end - start).min(64 - start % 64);
            self.0[start / 64] &= !(u64::MAX >> (64 - count) << (start % 64));
            start += count;
        }
    }
}
