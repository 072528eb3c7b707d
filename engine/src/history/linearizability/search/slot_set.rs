//! Fixed-size bit sets over the slots of open operations.

/// A set of up to 64 * W slots.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct SlotSet<const W: usize>(pub [u64; W]);

impl<const W: usize> SlotSet<W> {
    pub const EMPTY: Self = SlotSet([0; W]);

    #[inline]
    pub fn contains(&self, slot: u32) -> bool {
        self.0[slot as usize / 64] >> (slot % 64) & 1 == 1
    }

    #[inline]
    pub fn insert(&mut self, slot: u32) {
        self.0[slot as usize / 64] |= 1 << (slot % 64);
    }

    #[inline]
    pub fn remove(&mut self, slot: u32) {
        self.0[slot as usize / 64] &= !(1 << (slot % 64));
    }

    #[inline]
    pub fn with(mut self, slot: u32) -> Self {
        self.insert(slot);
        self
    }

    #[inline]
    pub fn intersection(&self, other: &Self) -> Self {
        SlotSet(std::array::from_fn(|word| self.0[word] & other.0[word]))
    }

    #[inline]
    pub fn is_subset(&self, other: &Self) -> bool {
        (0..W).all(|word| self.0[word] & !other.0[word] == 0)
    }

    pub fn count(&self) -> u32 {
        self.0.iter().map(|word| word.count_ones()).sum()
    }
}
