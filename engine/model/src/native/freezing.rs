//! Converts between frozen values and a machine's objects.
//!
//! A state does not record which containers are one object. So a run must leave each container in at most one
//! place, and may store no constant.

use super::machine::*;
use super::memory::*;
use super::{Miss, Outcome};

/// No recursion over a value goes deeper, which also ends that over a cycle.
pub const MAX_DEPTH: u32 = 100;

impl Machine {
    /// Returns the object for a frozen value of a cell.
    #[inline]
    pub fn thaw(&mut self, frozen: Word, cell: Word) -> Outcome {
        let memory = self.memory;
        if frozen < memory.interned || memory.head(frozen) & MUTABLE == 0 {
            return Ok(frozen);
        }
        let (head, object) = (memory.head(frozen), self.allocate(ARENA_HEADER)?);
        let data = if head & NESTED == 0 { frozen + HEADER } else { self.thaw_items(frozen, cell)? };
        let header = [head, memory.len(frozen) as Word, data, frozen, 0, cell, 0, 0];
        memory.slice_mut(object, ARENA_HEADER).copy_from_slice(&header);
        Ok(object)
    }

    fn thaw_items(&mut self, frozen: Word, cell: Word) -> Outcome {
        let items = self.memory.items(frozen);
        let data = self.allocate(items.len())?;
        for (address, &item) in (data..).zip(items) {
            let thawed = self.thaw(item, cell)?;
            self.memory.set(address, thawed);
        }
        Ok(data)
    }

    /// Appends the frozen value of each cell that the run has changed, in the order of the cells.
    pub fn commit(&mut self, writes: &mut Vec<(u32, Word)>) -> Outcome<()> {
        self.commits = self.commits.wrapping_add(1).max(1);
        self.scratch.clear();
        self.dirty.sort_unstable();
        for position in 0..self.dirty.len() {
            let cell = self.dirty[position];
            writes.push((cell, self.freeze(self.variables[cell as usize], MAX_DEPTH)?));
        }
        Ok(())
    }

    #[inline]
    fn freeze(&mut self, word: Word, depth: u32) -> Outcome {
        if self.memory.is_mutable(word) { self.freeze_object(word, depth) } else { Ok(word) }
    }

    fn freeze_object(&mut self, object: Word, depth: u32) -> Outcome {
        let memory = self.memory;
        if object < ARENAS || memory.get(object + MARK) == self.commits {
            return Err(Miss::Shared);
        }
        // If the cell that it came from is unchanged, it is still there.
        let home = memory.get(object + HOME);
        if home == SEALED || home >= 0 && !self.is_dirty[home as usize] {
            return Err(Miss::Shared);
        }
        memory.set(object + MARK, self.commits);
        let (head, origin) = (memory.head(object), memory.get(object + ORIGIN));
        if origin != 0 && head & NESTED == 0 {
            return Ok(origin);
        }
        match Kind::of(head) {
            Kind::Range => return Err(Miss::Unknown),
            Kind::List | Kind::Deque if memory.has_open_order(object) => return Err(Miss::Order),
            _ if depth == 0 => return Err(Miss::TooLarge),
            _ => {}
        }
        let start = self.scratch.len();
        for &item in memory.items(object) {
            let frozen = self.freeze(item, depth - 1)?;
            self.scratch.push(frozen);
        }
        let frozen = if origin != 0 && self.scratch[start..].iter().eq(memory.items(origin)) {
            origin
        } else {
            self.heap().freeze_items(head, &mut self.scratch[start..])?
        };
        self.scratch.truncate(start);
        Ok(frozen)
    }
}
