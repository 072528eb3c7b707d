//! Evaluates an `Observation` on the words of a state.

use super::Layout;
use crate::rules::{Observation, RuleSet};

/// Up to this many slots are tested one by one, and more by their masks.
const FEW_SLOTS: usize = 16;

/// The fields of the slots of one set.
#[derive(Default)]
pub struct SetBits {
    words: Vec<WordBits>,
    /// The position of each field's slot in its group, in the order of the bits.
    positions: Vec<u32>,
}

/// Those in one word.
struct WordBits {
    word: u32,
    /// The number of fields in earlier words.
    earlier: u32,
    /// The highest bit of each field, and all its others.
    highest: u64,
    lower: u64,
}

impl WordBits {
    /// Returns the highest bit of each field that is not 0. In the sum, any lower bit carries into that one.
    #[inline]
    fn find_occupied(&self, words: &[u64]) -> u64 {
        let bits = words[self.word as usize];
        (((bits & self.lower) + self.lower) | bits) & self.highest
    }
}

impl Layout {
    #[inline(always)]
    pub(crate) fn observe(&self, rules: &RuleSet, words: &[u64], observation: Observation) -> u32 {
        match observation {
            Observation::Slot(slot) => self.fields[slot as usize].get(words),
            Observation::View(view) => {
                let view = &rules.views[view as usize];
                view.results[self.fields[view.slot as usize].get(words) as usize]
            }
            Observation::Size(group) => self.group_size(group, words),
            Observation::Next { group, after } => self.next_member(rules, group, after, words),
        }
    }

    #[inline]
    pub(crate) fn group_size(&self, group: u32, words: &[u64]) -> u32 {
        self.sets[group as usize].words.iter().map(|bits| bits.find_occupied(words).count_ones()).sum()
    }

    /// Calls `visit` with the position of each member, in no particular order.
    #[inline]
    pub(crate) fn for_each_member(&self, group: u32, words: &[u64], mut visit: impl FnMut(u32)) {
        let set = &self.sets[group as usize];
        for bits in &set.words {
            let mut occupied = bits.find_occupied(words);
            while occupied != 0 {
                let below = (1 << occupied.trailing_zeros()) - 1;
                visit(set.positions[(bits.earlier + (bits.highest & below).count_ones()) as usize]);
                occupied &= occupied - 1;
            }
        }
    }

    #[inline(never)]
    fn next_member(&self, rules: &RuleSet, group: u32, after: u32, words: &[u64]) -> u32 {
        let later = rules.groups[group as usize].slots.get(after as usize..).unwrap_or_default();
        let is_member = |&slot: &u32| self.fields[slot as usize].get(words) != 0;
        if let Some(skipped) = later.iter().take(FEW_SLOTS).position(is_member) {
            return after + skipped as u32 + 1;
        }
        let mut next = 0;
        if later.len() > FEW_SLOTS {
            self.for_each_member(group, words, |position| {
                if position > after && (next == 0 || position < next) {
                    next = position;
                }
            });
        }
        next
    }

    pub(super) fn set_bits(&self, slots: &[u32]) -> SetBits {
        let fields = slots.iter().map(|&slot| self.fields[slot as usize]);
        let mut members: Vec<_> = (1..).zip(fields).filter(|(_, field)| field.mask != 0).collect();
        members.sort_unstable_by_key(|(_, field)| (field.word, field.shift));
        let mut set = SetBits::default();
        for (position, field) in members {
            if set.words.last().is_none_or(|last| last.word != field.word) {
                let earlier = set.positions.len() as u32;
                set.words.push(WordBits { word: field.word, earlier, highest: 0, lower: 0 });
            }
            let bits = set.words.last_mut().expect("the word has been added");
            let lower = field.mask >> 1;
            bits.lower |= lower << field.shift;
            bits.highest |= (field.mask ^ lower) << field.shift;
            set.positions.push(position);
        }
        set
    }
}
