//! Compresses a state to its root, a pair of words.
//!
//! The cells are the leaves of a tree, whose inner nodes are interned with up to four children each. A step
//! changes few cells, so most nodes of a successor are those of its parent. The *parts* of a state are the
//! words of its cells, then a 0 for the missing children, and then the addresses of its nodes.

use std::ops::Range;

use super::Outcome;
use super::heap::Heap;
use super::memory::{Memory, Word};
use crate::store::{pair, unpair};

const NO_PARENT: usize = usize::MAX;

pub struct Tree {
    cell_count: usize,
    /// The parts that are the children of each node. A node comes after its children.
    nodes: Vec<[usize; 4]>,
    /// By part, the position in `nodes` of its parent.
    parents: Vec<usize>,
    halves: [usize; 2],
}

impl Tree {
    pub fn new(cell_count: usize) -> Tree {
        let mut tree =
            Tree { cell_count, nodes: Vec::new(), parents: vec![NO_PARENT; cell_count + 1], halves: [0; 2] };
        tree.halves = [tree.add(0..cell_count / 2), tree.add(cell_count / 2..cell_count)];
        tree
    }

    fn add(&mut self, cells: Range<usize>) -> usize {
        if cells.len() <= 1 {
            return if cells.is_empty() { self.cell_count } else { cells.start };
        }
        // Each child is as large as a full tree of its height, so that there are few nodes.
        let count = cells.len().div_ceil(4usize.pow((cells.len() - 1).ilog(4)));
        let bound = |child: usize| cells.start + child.min(count) * cells.len() / count;
        let children = [0, 1, 2, 3].map(|child| self.add(bound(child)..bound(child + 1)));
        children.iter().for_each(|&child| self.parents[child] = self.nodes.len());
        self.nodes.push(children);
        self.parents.push(NO_PARENT);
        self.parents.len() - 1
    }

    pub fn cell_count(&self) -> usize {
        self.cell_count
    }

    /// Returns parts that no state has, for the first `load`.
    pub fn create_parts(&self) -> Vec<Word> {
        let mut parts = vec![Word::MIN; self.parents.len()];
        parts[self.cell_count] = 0;
        parts
    }

    /// Changes `parts` to those of a state, and calls `visit` with each cell that differs, and its new word.
    #[inline]
    pub fn load(&self, memory: Memory, root: u64, parts: &mut [Word], visit: &mut impl FnMut(usize, Word)) {
        let (left, right) = unpair(root);
        self.load_part(memory, self.halves[0], left as Word, parts, visit);
        self.load_part(memory, self.halves[1], right as Word, parts, visit);
    }

    #[inline]
    fn load_part(
        &self,
        memory: Memory,
        part: usize,
        word: Word,
        parts: &mut [Word],
        visit: &mut impl FnMut(usize, Word),
    ) {
        if std::mem::replace(&mut parts[part], word) == word {
            return;
        }
        match part.checked_sub(self.cell_count + 1) {
            None => visit(part, word),
            Some(node) => {
                for (&child, &word) in self.nodes[node].iter().zip(memory.slice(word, 4)) {
                    if parts[child] != word {
                        self.load_part(memory, child, word, parts, visit);
                    }
                }
            }
        }
    }

    /// Returns the root of a state after some writes. It restores `parts`, and uses `undo` for that.
    #[inline]
    pub fn apply(
        &self,
        heap: &Heap,
        parts: &mut [Word],
        writes: &[(u32, Word)],
        undo: &mut Vec<(usize, Word)>,
    ) -> Outcome<u64> {
        let mut stale = smallvec::SmallVec::<usize, 16>::new();
        let mut change =
            |parts: &mut [Word], stale: &mut smallvec::SmallVec<usize, 16>, part: usize, word: Word| {
                if parts[part] != word {
                    undo.push((part, std::mem::replace(&mut parts[part], word)));
                    let parent = self.parents[part];
                    // `stale` is in descending order, so children are taken before their parents.
                    let position = stale.iter().take_while(|&&other| other > parent).count();
                    if parent != NO_PARENT && stale.get(position) != Some(&parent) {
                        stale.insert(position, parent);
                    }
                }
            };
        writes.iter().rev().for_each(|&(cell, word)| change(parts, &mut stale, cell as usize, word));
        let mut outcome = Ok(());
        while let Some(node) = stale.pop() {
            match heap.intern_node(self.nodes[node].map(|child| parts[child])) {
                Ok(address) => change(parts, &mut stale, self.cell_count + 1 + node, address),
                Err(miss) => outcome = Err(miss),
            }
        }
        let root = pair(parts[self.halves[0]] as u32, parts[self.halves[1]] as u32);
        undo.drain(..).for_each(|(part, word)| parts[part] = word);
        outcome.map(|()| root)
    }

    pub fn compress(&self, heap: &Heap, cells: &[Word]) -> Outcome<u64> {
        let writes = Vec::from_iter((0..).zip(cells.iter().copied()));
        self.apply(heap, &mut self.create_parts(), &writes, &mut Vec::new())
    }

    pub fn decompress(&self, memory: Memory, root: u64) -> Vec<Word> {
        let mut parts = self.create_parts();
        self.load(memory, root, &mut parts, &mut |_, _| {});
        parts.truncate(self.cell_count);
        parts
    }
}
