//! What walks look up about the features of the corpus, dozens of times in each step.
//!
//! It is a direct-mapped cache with four bytes for an entry, so that a lookup needs one access to memory, which
//! can be prefetched. A walk reports a missing feature as new, and the corpus then stores it here again.

use dscheck_util::buckets::prefetch;
use serde::{Deserialize, Serialize};

/// A hash of a feature. A collision only hides one.
pub type FeatureId = u32;
pub type Cost = u16;

const ENTRIES_PER_FEATURE: usize = 3;
const WEIGHT_BITS: u32 = 4;
const MAX_WEIGHT_EXPONENT: u16 = (1 << WEIGHT_BITS) - 1;

#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Entry {
    /// That of the feature's cheapest path.
    pub cost: Cost,
    /// The high bits of its id, and the logarithm of its weight.
    tag_and_weight: u16,
}

impl Entry {
    const EMPTY: Entry = Entry { cost: Cost::MAX, tag_and_weight: 0 };

    /// One walk in this many counts its visits, each with this weight.
    pub fn weight(self) -> u32 {
        1 << (self.tag_and_weight & MAX_WEIGHT_EXPONENT)
    }
}

#[derive(Clone, Serialize, Deserialize)]
pub struct FeatureCache(Vec<Entry>);

impl Default for FeatureCache {
    fn default() -> FeatureCache {
        FeatureCache(vec![Entry::EMPTY])
    }
}

fn tag_of(id: FeatureId) -> u16 {
    (id >> u16::BITS) as u16 & !MAX_WEIGHT_EXPONENT
}

impl FeatureCache {
    #[inline]
    fn position(&self, id: FeatureId) -> usize {
        id as usize & (self.0.len() - 1)
    }

    #[inline]
    pub fn prefetch(&self, id: FeatureId) {
        prefetch(&self.0[self.position(id)]);
    }

    /// A missing feature has the highest cost.
    #[inline]
    pub fn get(&self, id: FeatureId) -> Entry {
        let entry = self.0[self.position(id)];
        if entry.tag_and_weight & !MAX_WEIGHT_EXPONENT == tag_of(id) { entry } else { Entry::EMPTY }
    }

    /// The weight is rounded up to a power of two.
    pub fn insert(&mut self, id: FeatureId, cost: Cost, weight: u32) {
        let exponent = MAX_WEIGHT_EXPONENT.min(weight.next_power_of_two().ilog2() as u16);
        let position = self.position(id);
        self.0[position] = Entry { cost, tag_and_weight: tag_of(id) | exponent };
    }

    /// Makes room for this many features. An entry is copied to both positions that its id may now have.
    pub fn reserve(&mut self, features: usize) {
        while self.0.len() < ENTRIES_PER_FEATURE * features {
            self.0.extend_from_within(..);
        }
    }
}
