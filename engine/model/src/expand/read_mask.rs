//! `ReadMask`: the parts of a state that an evaluation has read, or that a step has changed.
//!
//! A result stays valid until the two masks intersect. Several parts may share a bit, which causes needless
//! evaluations, but never a missing one.

use super::cursor::Change;
use crate::rules::{Read, RuleSet};

/// The first slots are the variables, and have a bit each. Later ones are mostly messages, and share bits.
const OWN_SLOT_BITS: u32 = 96;
const SHARED_SLOT_BITS: u32 = 32;
const GROUP_BITS: u32 = 32;
/// Compiled runs read whole cells, and not slots.
const CELL_BITS: u32 = 96;
const FIRST_GROUP_BIT: u32 = OWN_SLOT_BITS + SHARED_SLOT_BITS;
const FIRST_CELL_BIT: u32 = FIRST_GROUP_BIT + GROUP_BITS;
const WORDS: usize = ((FIRST_CELL_BIT + CELL_BITS) / u64::BITS) as usize;

#[derive(Clone, Copy, Default)]
pub struct ReadMask([u64; WORDS]);

impl ReadMask {
    pub const NOTHING: ReadMask = ReadMask([0; WORDS]);
    pub const EVERYTHING: ReadMask = ReadMask([u64::MAX; WORDS]);

    pub fn of_compiled_run(reads: &[Read]) -> ReadMask {
        let mut mask = ReadMask::NOTHING;
        for &read in reads {
            match read {
                Read::Cell(cell) | Read::EarlierCell(cell) | Read::Selection { cell, .. } => {
                    mask.add_cell(cell)
                }
                Read::Slot(slot) => mask.add_slot(slot),
            }
        }
        mask
    }

    /// Returns the changed slots, with their groups and cells.
    pub fn of_changes(rules: &RuleSet, changes: &[Change]) -> ReadMask {
        let mut mask = ReadMask::NOTHING;
        for &Change { slot, before, after } in changes {
            mask.add_slot(slot);
            if before == 0 || after == 0 {
                rules.slots[slot as usize].memberships.iter().for_each(|member| mask.add_group(member.group));
            }
            let Some(program) = &rules.compiled else { continue };
            // A slot that the program lacks may belong to any cell.
            let Some(slot) = program.slots.get(slot as usize) else { return ReadMask::EVERYTHING };
            if let Some(cell) = slot.cell {
                mask.add_cell(cell);
                mask.add_cell(program.cells[cell as usize].variable);
            }
        }
        mask
    }

    #[inline]
    fn add_bit(&mut self, bit: u32) {
        self.0[(bit / u64::BITS) as usize] |= 1 << (bit % u64::BITS);
    }

    #[inline]
    pub fn add_slot(&mut self, slot: u32) {
        self.add_bit(if slot < OWN_SLOT_BITS { slot } else { OWN_SLOT_BITS + slot % SHARED_SLOT_BITS });
    }

    #[inline]
    pub fn add_group(&mut self, group: u32) {
        self.add_bit(FIRST_GROUP_BIT + group % GROUP_BITS);
    }

    #[inline]
    fn add_cell(&mut self, cell: u32) {
        self.add_bit(FIRST_CELL_BIT + cell % CELL_BITS);
    }

    #[inline]
    pub fn add(&mut self, other: &ReadMask) {
        self.0.iter_mut().zip(other.0).for_each(|(word, other)| *word |= other);
    }

    #[inline]
    pub fn intersects(&self, other: &ReadMask) -> bool {
        self.0.iter().zip(other.0).fold(0, |common, (word, other)| common | word & other) != 0
    }
}
