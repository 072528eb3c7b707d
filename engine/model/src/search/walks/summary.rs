//! The counts of many random walks, in bounded memory. They do not depend on the order in which walks are
//! added.
//!
//! Walks store no states, so the number of distinct states is estimated from a sample of their fingerprints,
//! by adaptive sampling. At `level` k, the sample has the fingerprints that start with k zero bits, which is
//! one in 2^k. So 50,000 fingerprints at level 3 mean about 400,000 states. The level starts at 0, where the
//! count is exact, and rises whenever the sample gets too large.

use dscheck_util::hashing::FastSet;
use serde::{Deserialize, Serialize};

use super::corpus::Discovery;
use crate::search::report::Tally;

/// The largest sample. If there are more distinct states, the standard error of the estimate is below 1 %.
const MAX_FINGERPRINTS: usize = 1 << 16;
const MAX_DISCOVERIES: usize = 1024;

/// Estimates the number of distinct states.
#[derive(Default, Serialize, Deserialize)]
pub struct StateCounter {
    pub level: u32,
    sample: FastSet<u64>,
}

impl StateCounter {
    pub fn add(&mut self, fingerprint: u64) {
        if fingerprint.leading_zeros() >= self.level {
            self.sample.insert(fingerprint);
            while self.sample.len() > MAX_FINGERPRINTS {
                self.raise_level(self.level + 1);
            }
        }
    }

    fn raise_level(&mut self, level: u32) {
        if level > self.level {
            self.level = level;
            self.sample.retain(|fingerprint| fingerprint.leading_zeros() >= level);
        }
    }

    /// Adds the states of another counter. Both samples are complete only at the higher level.
    fn merge(&mut self, other: StateCounter) {
        self.raise_level(other.level);
        other.sample.into_iter().for_each(|fingerprint| self.add(fingerprint));
    }

    pub(crate) fn estimate(&self) -> u64 {
        (self.sample.len() as u64) << self.level
    }

    pub fn bytes(&self) -> u64 {
        (self.sample.len() * size_of::<u64>()) as u64
    }
}

#[derive(Default, Serialize, Deserialize)]
pub struct Summary {
    /// The number of walks that have checked a state.
    pub walks: u64,
    /// The number of steps of the longest walk.
    pub depth: u64,
    pub tally: Tally,
    pub states: StateCounter,
    /// The walks with new features, sorted by their numbers, until they are moved to the corpus. If there are
    /// too many, those with the lowest numbers are kept, so that the order in which walks finish does not
    /// matter.
    pub discoveries: Vec<Discovery>,
}

impl Summary {
    pub(crate) fn add_discovery(&mut self, discovery: Discovery) {
        let position = self.discoveries.partition_point(|other| other.walk < discovery.walk);
        self.discoveries.insert(position, discovery);
        self.discoveries.truncate(MAX_DISCOVERIES);
    }

    pub fn merge(&mut self, other: Summary) {
        self.walks += other.walks;
        self.depth = self.depth.max(other.depth);
        self.tally.add(&other.tally);
        self.states.merge(other.states);
        other.discoveries.into_iter().for_each(|discovery| self.add_discovery(discovery));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use dscheck_util::hashing::hash;

    fn count(states: impl Iterator<Item = u64>) -> StateCounter {
        let mut counter = StateCounter::default();
        states.for_each(|state| counter.add(hash(state)));
        counter
    }

    #[test]
    fn few_states_are_counted_exactly() {
        assert_eq!(count((0..1000).chain(500..1500)).estimate(), 1500);
    }

    #[test]
    fn many_states_are_estimated_alike_in_any_order() {
        let (whole, mut parts) = (count(0..400_000), count(350_000..400_000));
        parts.merge(count((0..380_000).rev()));
        assert_eq!(parts.estimate(), whole.estimate());
        assert!(whole.estimate().abs_diff(400_000) < 8_000 && whole.sample.len() <= MAX_FINGERPRINTS);
    }
}
