//! Evaluates an `Observation` on the words of a state.

use super::Layout;
use crate::rules::{Observation, RuleSet};

/// The fields of the slots of one set.
#[derive(Default)]
pub struct SetBits {
    /// The fields of one bit, as (word, mask) pairs, so that one instruction counts many of them.
    one_bit_masks: Vec<(u32, u64)>,
    wider_slots: Vec<u32>,
}

impl Layout {
    pub(crate) fn observe(&self, rules: &RuleSet, words: &[u64], observation: Observation) -> u32 {
        match observation {
            Observation::Slot(slot) => self.fields[slot as usize].get(words),
            Observation::View(view) => {
                let view = &rules.views[view as usize];
                view.results[self.fields[view.slot as usize].get(words) as usize]
            }
            Observation::Size(group) => self.group_size(group, words),
            Observation::Next { group, after } => {
                self.next_member(&rules.groups[group as usize].slots, after, words)
            }
        }
    }

    #[inline]
    pub(crate) fn group_size(&self, group: u32, words: &[u64]) -> u32 {
        let group = &self.sets[group as usize];
        let narrow: u32 =
            group.one_bit_masks.iter().map(|&(word, mask)| (words[word as usize] & mask).count_ones()).sum();
        let wide =
            group.wider_slots.iter().filter(|&&slot| self.fields[slot as usize].get(words) != 0).count();
        narrow + wide as u32
    }

    fn next_member(&self, slots: &[u32], after: u32, words: &[u64]) -> u32 {
        let members = slots.iter().enumerate().skip(after as usize);
        let mut occupied = members.filter(|&(_, &slot)| self.fields[slot as usize].get(words) != 0);
        occupied.next().map_or(0, |(position, _)| position as u32 + 1)
    }

    pub(super) fn set_bits(&self, slots: &[u32]) -> SetBits {
        let mut masks = SetBits::default();
        for &slot in slots {
            let field = self.fields[slot as usize];
            match field.mask {
                0 => {}
                1 => match masks.one_bit_masks.iter_mut().find(|(word, _)| *word == field.word) {
                    Some((_, mask)) => *mask |= 1 << field.shift,
                    None => masks.one_bit_masks.push((field.word, 1 << field.shift)),
                },
                _ => masks.wider_slots.push(slot),
            }
        }
        masks
    }
}
