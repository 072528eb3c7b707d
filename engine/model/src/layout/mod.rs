//! The bit layout of a state: the position and width of each slot.
//!
//! Each slot gets a field of as many bits as its values need, plus spare bits for values that the search has
//! yet to meet:
//!
//! ```text
//! slot   values     field
//! 0      0..=2      bits 0 and 1, which leave room for a fourth value
//! 1      0 only     none
//! 2      boolean    bit 2
//!
//! The state [2, 0, 1] is the word 0b1_10.
//! ```
//!
//! A state of up to 63 bits is flat. A larger one is split into *leaves* of two words each, which the store
//! shares between states.
//!
//! Slots and values appear during the search, and `Layout::extend` makes room for them. Unused bits are 0,
//! and so is a new slot in all earlier states, so it can take free bits without changing the stored states. A
//! slot that outgrows its field needs a new layout, and all states must then be encoded again.
//!
//! The *initial* slots existed before the search began, and are mostly variables. Later ones are mostly
//! messages and members of sets.
//!
//! * `grouping`: layouts in which the leaf of each slot is chosen.
//! * `observation`: evaluates a method's reads on the words of a state.

mod grouping;
mod observation;

use serde::{Deserialize, Serialize};

pub use self::grouping::{Grouping, NO_LEAF};
use self::observation::SetBits;
use crate::rules::{RuleSet, Slot};

/// Flat states leave one bit free, so that none equals `u64::MAX`, which marks an empty entry in a cache of
/// states.
const FLAT_BITS: u32 = 63;
const WORD_BITS: u32 = 64;
pub const LEAF_WORDS: usize = 2;
const LEAF_BITS: u32 = WORD_BITS * LEAF_WORDS as u32;
/// Marks a bit that belongs to no slot.
pub const NO_SLOT: u32 = u32::MAX;

/// The bits of one slot: `(words[word] >> shift) & mask`.
#[derive(Clone, Copy, Default, PartialEq, Debug, Serialize, Deserialize)]
pub struct Field {
    pub mask: u64,
    pub word: u32,
    pub shift: u8,
    /// The slot's bit in the 64-bit read set of a decision tree. After a step, a tree is evaluated again only
    /// if the bit of a changed slot is in that set. If two slots share a bit, some evaluations are needless,
    /// but none is missed.
    pub dependency_bit: u8,
}

impl Field {
    #[inline]
    pub fn get(self, words: &[u64]) -> u32 {
        ((words[self.word as usize] >> self.shift) & self.mask) as u32
    }

    #[inline]
    pub fn set(self, words: &mut [u64], value: u32) {
        let word = &mut words[self.word as usize];
        *word = *word & !(self.mask << self.shift) | u64::from(value) << self.shift;
    }
}

#[derive(Serialize, Deserialize)]
pub struct Layout {
    /// The field of each slot. Its mask is 0 if the slot has no bits.
    pub fields: Vec<Field>,
    pub words: usize,
    /// For each word and bit, the slot that owns it, or `NO_SLOT`.
    #[serde(skip)]
    pub slot_of_bit: Vec<[u32; 64]>,
    /// For each set, the masks that count its members.
    #[serde(skip)]
    sets: Vec<SetBits>,
    /// Bits in use per word; slots are placed from the low end.
    used_bits: Vec<u32>,
    headroom: Headroom,
    /// The number of slots before the search began.
    initial_slots: usize,
    /// The words that the initial slots occupy, rounded up to whole leaves. It is 0 if the layout is flat,
    /// has a `Grouping`, or was built before there were later slots.
    ///
    /// If it is nonzero, a later slot goes to the least used word, and so at first to a word without initial
    /// slots. Messages vary independently of the variables. A leaf with both would occur in all their
    /// combinations, so states share more leaves if the two are kept apart.
    initial_words: usize,
    /// Whether a `Grouping` has chosen the leaf of each slot.
    is_grouped: bool,
}

/// The result of adapting a layout to rules that have grown.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Fit {
    /// No field has changed.
    Same,
    /// Slots that had no bits now have some. Stored states are unchanged, but the patches must be compiled
    /// again.
    Extended,
    /// A slot does not fit, so a new layout is needed.
    Outgrown,
}

/// The spare capacity of a field for future values, which makes new layouts rare.
///
/// For a slot with 3 values, `Nothing` and `OneValue` give 2 bits, `OneBit` gives 3, and `Wide(3)` gives 6.
#[derive(Clone, Copy, Serialize, Deserialize)]
enum Headroom {
    Nothing,
    OneValue,
    OneBit,
    /// One spare bit, and this many more for a slot with more than two values.
    Wide(u32),
}

impl Layout {
    /// Builds a layout with spare capacity. A flat state is the cheapest to store, so one word is tried
    /// first, even if that leaves no spare capacity.
    pub fn new(rules: &RuleSet, initial_slots: usize) -> Layout {
        for headroom in [Headroom::OneValue, Headroom::Nothing] {
            if let Some(layout) = Layout::try_with_words(1, headroom, rules, initial_slots) {
                return layout;
            }
        }
        let bits = |slots: &[Slot]| slots.iter().map(|slot| field_width(slot, Headroom::OneBit)).sum::<u32>();
        let (initial, later_slots) = rules.slots.split_at(initial_slots);
        // Reserve 50% more bits than are needed now: spare zero bits cost almost nothing.
        let later_bits = bits(later_slots) * 3 / 2 + WORD_BITS;
        let mut leaves = (bits(initial).div_ceil(LEAF_BITS) + later_bits.div_ceil(LEAF_BITS)).max(2) as usize;
        // This makes the binary tree balanced.
        leaves = leaves.next_power_of_two();
        loop {
            // Fields do not straddle words, so wide ones may need more room than their bits.
            if let Some(layout) =
                Layout::try_with_words(leaves * LEAF_WORDS, Headroom::OneBit, rules, initial_slots)
            {
                return layout;
            }
            leaves += 1;
        }
    }

    /// Builds the layout that replaces this one once a slot has outgrown it.
    pub(crate) fn replacement(&self, rules: &RuleSet) -> Layout {
        let regrouped = self.is_grouped.then(|| self.regroup(rules, &self.grouping())).flatten();
        regrouped.unwrap_or_else(|| Layout::new(rules, self.initial_slots))
    }

    fn empty(words: usize, headroom: Headroom, initial_slots: usize) -> Layout {
        Layout {
            fields: Vec::new(),
            words,
            slot_of_bit: Vec::new(),
            sets: Vec::new(),
            used_bits: vec![0; words],
            headroom,
            initial_slots,
            initial_words: 0,
            is_grouped: false,
        }
    }

    /// Returns `None` if the slots do not fit.
    fn try_with_words(
        words: usize,
        headroom: Headroom,
        rules: &RuleSet,
        initial_slots: usize,
    ) -> Option<Layout> {
        let mut layout = Layout::empty(words, headroom, initial_slots);
        for index in 0..rules.slots.len() {
            if index == initial_slots && words > 1 {
                layout.initial_words = layout
                    .used_bits
                    .iter()
                    .filter(|&&used_bits| used_bits > 0)
                    .count()
                    .next_multiple_of(LEAF_WORDS);
            }
            layout.append_field(rules)?;
        }
        layout.rebuild_indexes(rules);
        Some(layout)
    }

    /// Allocates the field of the next slot. Returns `None` if there is no room.
    fn append_field(&mut self, rules: &RuleSet) -> Option<()> {
        let field = self.allocate_field(rules, self.fields.len(), self.initial_words)?;
        self.fields
            .push(Field { dependency_bit: dependency_bit(self.fields.len(), self.initial_slots), ..field });
        Some(())
    }

    pub(crate) fn used_bits(&self) -> u32 {
        self.used_bits.iter().sum()
    }

    pub(crate) fn is_grouped(&self) -> bool {
        self.is_grouped
    }

    pub(crate) fn is_flat(&self) -> bool {
        self.words == 1
    }

    /// Returns whether states encoded with `fields` and `words` decode to the same values in this layout.
    ///
    /// A slot that had no bits was 0 in all those states. It has since got bits that were unused, and so are
    /// 0 too.
    pub(crate) fn is_compatible_with(&self, fields: &[Field], words: usize) -> bool {
        words == self.words && fields.iter().zip(&self.fields).all(|(old, new)| old.mask == 0 || old == new)
    }

    /// Iterates over the slots that own some of these bits of a word, with their fields.
    #[inline]
    pub(crate) fn slots_in(&self, word: usize, mut bits: u64) -> impl Iterator<Item = (u32, Field)> {
        std::iter::from_fn(move || {
            (bits != 0).then(|| {
                let slot = self.slot_of_bit[word][bits.trailing_zeros() as usize];
                let field = self.fields[slot as usize];
                bits &= !(field.mask << field.shift);
                (slot, field)
            })
        })
    }

    pub(crate) fn leaf_count(&self) -> usize {
        self.words.div_ceil(LEAF_WORDS)
    }

    /// Returns the node of the leaf that holds a word, in the store's binary tree.
    #[inline]
    pub(crate) fn leaf_node(&self, word: usize) -> usize {
        self.leaf_count() + word / LEAF_WORDS
    }

    /// Returns whether a word lies below the left child of the root.
    pub(crate) fn is_left(&self, word: usize) -> bool {
        self.is_flat() || half_of(self.leaf_node(word)) == 0
    }

    /// Allocates the field of a slot, or returns `None` if there is no room. Without a `Grouping`, it goes to
    /// the least used word if `initial_words` is nonzero, and otherwise to the first word with room.
    fn allocate_field(&mut self, rules: &RuleSet, slot: usize, initial_words: usize) -> Option<Field> {
        let width = field_width(&rules.slots[slot], self.headroom);
        if width == 0 {
            Some(Field::default())
        } else if self.is_grouped {
            self.allocate_near(rules, slot as u32, width)
        } else if initial_words > 0 {
            self.allocate_in_word(width, (0..self.words).min_by_key(|&word| self.used_bits[word])?)
        } else {
            (0..self.words).find_map(|word| self.allocate_in_word(width, word))
        }
    }

    fn allocate_in_word(&mut self, width: u32, word: usize) -> Option<Field> {
        let capacity = if self.is_flat() { FLAT_BITS } else { WORD_BITS };
        if self.used_bits[word] + width > capacity {
            return None;
        }
        let shift = self.used_bits[word];
        self.used_bits[word] += width;
        Some(Field {
            mask: u64::MAX >> (WORD_BITS - width),
            word: word as u32,
            shift: shift as u8,
            dependency_bit: 0,
        })
    }

    /// Adapts the layout to new slots and values, if they fit.
    pub fn extend(&mut self, rules: &RuleSet) -> Fit {
        let mut fit = Fit::Same;
        for (index, slot) in rules.slots.iter().enumerate() {
            match self.fields.get(index).copied() {
                Some(field) if u64::from(slot.size - 1) <= field.mask => {}
                // A slot that had one value had no bits: it can still be placed anywhere.
                Some(field) if field.mask == 0 => match self.allocate_field(rules, index, 0) {
                    Some(placed) => {
                        self.fields[index] = Field { dependency_bit: field.dependency_bit, ..placed };
                        fit = Fit::Extended;
                    }
                    None => return Fit::Outgrown,
                },
                Some(_) => return Fit::Outgrown,
                None => {
                    if self.append_field(rules).is_none() {
                        return Fit::Outgrown;
                    }
                }
            }
        }
        self.rebuild_indexes(rules);
        fit
    }

    /// Rebuilds `slot_of_bit` and `sets` from the fields.
    pub(crate) fn rebuild_indexes(&mut self, rules: &RuleSet) {
        self.slot_of_bit = vec![[NO_SLOT; 64]; self.words];
        for (slot, field) in self.fields.iter().enumerate() {
            for bit in 0..field.mask.count_ones() {
                self.slot_of_bit[field.word as usize][usize::from(field.shift) + bit as usize] = slot as u32;
            }
        }
        self.sets = rules.groups.iter().map(|set| self.set_bits(&set.slots)).collect();
    }

    pub fn encode(&self, values: &[u32], words: &mut [u64]) {
        words.fill(0);
        for (field, &value) in self.fields.iter().zip(values) {
            field.set(words, value);
        }
    }

    pub(crate) fn decode(&self, words: &[u64]) -> Vec<u32> {
        self.fields.iter().map(|field| field.get(words)).collect()
    }
}

fn field_width(slot: &Slot, headroom: Headroom) -> u32 {
    let bits_for = |size: u32| u32::BITS - (size - 1).leading_zeros();
    match headroom {
        _ if slot.size == 1 => 0,
        _ if slot.boolean => 1,
        Headroom::Nothing => bits_for(slot.size),
        Headroom::OneValue => bits_for(slot.size.saturating_add(1)),
        Headroom::OneBit => bits_for(slot.size.saturating_mul(2)),
        Headroom::Wide(extra) => {
            (bits_for(slot.size) + 1 + if slot.size > 2 { extra } else { 0 }).min(u32::BITS)
        }
    }
}

/// Chooses `Field::dependency_bit`. The slots that exist before the search are read by many trees, so they
/// are spread over most of the bits. Later slots are mostly read by one tree each, and share the rest.
fn dependency_bit(slot: usize, initial_slots: usize) -> u8 {
    const INITIAL_BITS: usize = 48;
    const LATER_BITS: usize = 16;
    (if slot < initial_slots { slot % INITIAL_BITS } else { INITIAL_BITS + slot % LATER_BITS }) as u8
}

/// Returns 0 for a node in the left half of a state's binary tree, and 1 for one in the right half.
///
/// The bits of a node's number after its highest one spell the path from the root, with 0 for left. Node
/// 0b101 is reached by left, right, and gives 0.
#[inline]
pub fn half_of(node: usize) -> usize {
    node >> (node.ilog2() - 1) & 1
}
