//! Selects a few of the values that cells have had, which together show all their *features*.
//!
//! The rules for a variable, such as its class, the keys of a table, and its annotation, concern single parts
//! of a value. So Python needs to test only one value for each part. A feature is a path in a value with what
//! is there: an integer, an atom, or a class with a length. A path has the position in each tuple or record,
//! but not that in a list, set or dict. Cells with the same rules form a *group*, and share their features.

use dscheck_util::hashing::{FastMap, FastSet, hash};

use super::memory::*;
use super::tree::Tree;

const RECENT_ENTRIES: usize = 1 << 14;
/// The position of a key or member in a path, and that of a dict's value.
const ANY_MEMBER: usize = usize::MAX;
const ANY_VALUE: usize = usize::MAX - 1;

pub struct Cover {
    groups: Vec<u32>,
    parts: Vec<Word>,
    covered_states: usize,
    features: Features,
}

struct Features {
    /// The number of each path, by that of its parent, the parent's class and its position. The path of a
    /// whole cell is its group.
    paths: FastMap<(u32, Word, usize), u32>,
    first_path: u32,
    seen: FastSet<(u32, Word, usize)>,
    /// A cache of the pairs of a path and a value whose features have been seen.
    recent: Vec<(u32, Word)>,
}

impl Cover {
    pub fn new(tree: &Tree, groups: Vec<u32>) -> Cover {
        let features = Features {
            paths: FastMap::default(),
            first_path: groups.iter().max().map_or(0, |last| last + 1),
            seen: FastSet::default(),
            recent: vec![(u32::MAX, 0); RECENT_ENTRIES],
        };
        Cover { groups, parts: tree.create_parts(), covered_states: 0, features }
    }

    /// Goes through the states that are new since the last call. Returns each value with a new feature,
    /// as (state, cell, word).
    pub fn extend(&mut self, memory: Memory, tree: &Tree, roots: &[u64]) -> Vec<(usize, usize, Word)> {
        let mut selected = Vec::new();
        for (state, &root) in roots.iter().enumerate().skip(self.covered_states) {
            tree.load(memory, root, &mut self.parts, &mut |cell, word| {
                if self.features.add(memory, self.groups[cell], word) {
                    selected.push((state, cell, word));
                }
            });
        }
        self.covered_states = roots.len();
        selected
    }
}

impl Features {
    /// Returns whether a value has a new feature.
    #[inline]
    fn add(&mut self, memory: Memory, path: u32, word: Word) -> bool {
        let position = hash(u64::from(path) << 32 | u64::from(word as u32)) as usize % RECENT_ENTRIES;
        std::mem::replace(&mut self.recent[position], (path, word)) != (path, word)
            && self.add_parts(memory, path, word)
    }

    fn add_parts(&mut self, memory: Memory, path: u32, word: Word) -> bool {
        if word < CONSTANTS {
            return self.seen.insert((path, word, usize::MAX));
        }
        let (class, kind) = (memory.head(word) & CLASS_MASK, memory.kind(word));
        let has_fields = matches!(kind, Kind::Tuple | Kind::Record | Kind::MutableRecord);
        let mut is_new = self.seen.insert((path, class, memory.len(word)));
        let mut last = None;
        for (index, &item) in memory.items(word).iter().enumerate() {
            let position = match kind {
                _ if has_fields => index,
                Kind::Dict if index % 2 == 1 => ANY_VALUE,
                _ => ANY_MEMBER,
            };
            let next = self.first_path + self.paths.len() as u32;
            let known = last.filter(|&(earlier, _)| earlier == position).map(|(_, inner)| inner);
            let inner = known.unwrap_or_else(|| *self.paths.entry((path, class, position)).or_insert(next));
            last = Some((position, inner));
            is_new |= self.add(memory, inner, item);
        }
        is_new
    }
}
