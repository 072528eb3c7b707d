//! The paths to rare events, from which later random walks start, as in coverage-guided fuzzing.
//!
//! If one walk in a thousand elects a second leader, a bug that needs a third is out of reach of independent
//! walks. A walk that starts where the second was elected has a fair chance. To recognise such events without
//! knowing the model, each step gets two *features*, which are hashes of:
//!
//! 1. how often the walk has taken each method so far: never, once, or more often;
//! 2. the step's changes to the state, together with the set of methods taken so far.
//!
//! The later in the search a feature is first seen, the rarer it is. So the corpus keeps the paths to the
//! latest new features.
//!
//! The corpus changes only between generations, so the results of walks do not depend on their timing.

use dscheck_util::bit_set::BitSet;
use dscheck_util::hashing::hash;
use dscheck_util::random::Random;
use serde::{Deserialize, Serialize};

use super::path::Path;

/// The size of the bit set of the features that were seen. A collision only hides a feature.
const FEATURE_BITS: usize = 1 << 20;
/// The number of paths that are kept for each kind of feature.
const MAX_PATHS: usize = 256;
/// The count of a method's steps stops at this number.
const MAX_COUNTED_STEPS: u8 = 2;

/// The number of features of a step, one of each kind.
const KINDS: usize = 2;

/// Computes the features of the steps of one walk.
#[derive(Default)]
pub struct FeatureExtractor {
    /// The number of steps of each method, whatever their arguments.
    counts: Vec<u8>,
    /// A hash of these counts.
    counts_hash: u64,
    /// A hash of the set of methods that were taken.
    methods_hash: u64,
}

impl FeatureExtractor {
    /// Returns the features of the next step, given a hash of its changes to the state.
    pub fn add_step(&mut self, method: u32, changes: u64) -> [u64; KINDS] {
        if self.counts.len() <= method as usize {
            self.counts.resize(method as usize + 1, 0);
        }
        let count = &mut self.counts[method as usize];
        // Both hashes are independent of the order of the steps: one has a term for each method, and the
        // other a term for each counted step.
        if *count == 0 {
            self.methods_hash ^= hash(method.into());
        }
        if *count < MAX_COUNTED_STEPS {
            *count += 1;
            self.counts_hash = self.counts_hash.wrapping_add(hash(method.into()));
        }
        [self.counts_hash, hash(changes ^ self.methods_hash)]
    }
}

/// A feature that is not in the corpus, of a walk's step number `depth`.
#[derive(Serialize, Deserialize)]
pub struct NewFeature {
    /// 0 or 1, in the order of the module comment.
    kind: usize,
    /// The index of its bit in `Corpus::seen`.
    bit: u32,
    depth: usize,
}

/// A walk with new features.
#[derive(Serialize, Deserialize)]
pub struct Discovery {
    pub walk: u64,
    pub path: Path,
    pub features: Vec<NewFeature>,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct Corpus {
    /// The features of all earlier generations.
    seen: BitSet,
    /// For each kind of feature, from the oldest to the latest.
    paths: [Vec<Path>; KINDS],
}

impl Default for Corpus {
    fn default() -> Corpus {
        Corpus { seen: BitSet::with_capacity(FEATURE_BITS), paths: Default::default() }
    }
}

impl Corpus {
    /// Iterates over the new ones among the features of a walk's step number `depth`.
    pub(crate) fn find_new(&self, features: [u64; KINDS], depth: usize) -> impl Iterator<Item = NewFeature> {
        features.into_iter().enumerate().filter_map(move |(kind, feature)| {
            let bit = (feature % FEATURE_BITS as u64) as u32;
            (!self.seen.contains(bit)).then_some(NewFeature { kind, bit, depth })
        })
    }

    /// Adds the discoveries of a generation. If `seen` is three quarters full, most new features would
    /// collide with old ones, so it is cleared first.
    pub(crate) fn update(&mut self, discoveries: &[Discovery]) {
        if self.seen.count() as usize > FEATURE_BITS / 4 * 3 {
            self.seen.words.fill(0);
        }
        discoveries.iter().for_each(|discovery| self.add(discovery));
    }

    /// Adds the features of a walk, and for each kind the path to the first new one.
    ///
    /// An earlier walk of the same generation may have added a feature, so each is tested again.
    fn add(&mut self, discovery: &Discovery) {
        let mut has_path = [false; KINDS];
        for &NewFeature { kind, bit, depth } in &discovery.features {
            if !self.seen.contains(bit) && !has_path[kind] {
                has_path[kind] = true;
                let paths = &mut self.paths[kind];
                if paths.len() == MAX_PATHS {
                    paths.remove(0);
                }
                paths.push(discovery.path.prefix(depth));
            }
            self.seen.insert(bit);
        }
    }

    /// Returns a random path or a prefix of it; `None` if there is none of the drawn kind. The path is the
    /// later of two random ones, which favours rare features.
    pub(crate) fn draw(&self, random: &mut Random) -> Option<Path> {
        let paths = &self.paths[random.below(KINDS)];
        let path = paths.get(random.below(paths.len()).max(random.below(paths.len())))?;
        let length = path.steps.len();
        Some(path.prefix(if random.one_in(2) { length } else { random.below(length) }))
    }
}
