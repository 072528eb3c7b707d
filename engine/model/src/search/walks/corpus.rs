//! The paths to rare events, from which later random walks start, as in coverage-guided fuzzing.
//!
//! If one walk in a thousand elects a second leader, a bug that needs a third is out of reach of independent
//! walks. A walk that starts where the second was elected has a fair chance. So for each feature, the corpus
//! counts its visits, and keeps the cheapest path to it. A cheap path has used few of the terms, requests and
//! crashes that a model allows.
//!
//! A draw selects a projection first, and a projection keeps only its cheapest features. Otherwise a variable
//! with many values, such as a history, would get nearly all draws and all memory.
//!
//! The corpus changes only between generations, so the results of walks do not depend on their timing.

use std::sync::Arc;

use dscheck_util::buckets::prefetch;
use dscheck_util::hashing::{FastMap, FastSet, hash};
use dscheck_util::random::Random;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::feature_cache::{Cost, FeatureCache, FeatureId};
use super::features::{FAMILIES, Family, FeatureExtractor, ProjectionId};
use super::path::{Path, WalkStep};
use super::plan::WalkPlan;
use crate::expand::Change;
use crate::rules::{RuleSet, Signature};

/// The most features of a projection, and of one of the family `Values`.
const MAX_FEATURES: usize = 4096;
const MAX_VALUES: usize = 1024;
/// A visit by a much costlier path does not count: what can follow the cheapest is still unexplored.
const MAX_EXTRA_COST: Cost = 12;
/// A draw takes one of these families, and compares some features of some of its projections.
const DRAWN_FAMILIES: [Family; 14] = {
    use Family::{Effect, Methods, Order, Ranks, Values};
    [Methods, Effect, Values, Values, Ranks, Ranks, Ranks, Ranks, Ranks, Ranks, Ranks, Order, Order, Order]
};
const DRAWN_PROJECTIONS: usize = 3;
const DRAWN_FEATURES: usize = 32;
/// The most steps of all paths, which then take 32 MB.
const MAX_STEPS: usize = 2_000_000;
/// The same for the corpus of a side search.
const MAX_SIDE_STEPS: usize = MAX_STEPS / 4;
/// Visits are counted exactly up to this number, and then by ever fewer of the walks.
const EXACT_VISITS: u32 = 4;
/// A feature that was hard to reach deserves several draws.
const DRAWS_PER_VISIT: u32 = 4;
const RESERVED_FEATURES: usize = 256;
const PREFETCHED_VISITS: usize = 64;

#[derive(Clone)]
struct Feature {
    id: FeatureId,
    /// Each visit counts `DRAWS_PER_VISIT`, and each draw 1.
    visits: u32,
    cost: Cost,
    /// It is a feature of this step of the path.
    depth: u32,
    path: Arc<Path>,
}

/// A visit to a feature that changes the corpus.
#[derive(Clone, Copy, Serialize, Deserialize)]
struct Visit {
    id: FeatureId,
    projection: ProjectionId,
    cost: Cost,
    depth: u32,
    weight: u32,
}

/// What a walk adds to the corpus.
#[derive(Serialize, Deserialize)]
pub struct Discovery {
    pub walk: u64,
    /// As in `WalkPlan`.
    pub side_search: Option<usize>,
    path: Path,
    visits: Vec<Visit>,
}

/// The workers of a cluster do not draw, and so need only the first two fields.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Corpus {
    cache: FeatureCache,
    /// By projection: the cost from which its features are ignored.
    cost_limits: Vec<Cost>,
    /// By projection.
    #[serde(skip)]
    features: Vec<Vec<Feature>>,
    /// The position of each feature in its projection.
    #[serde(skip)]
    positions: FastMap<FeatureId, u32>,
    /// For each family, the projections that have had a feature.
    #[serde(skip)]
    families: [Vec<ProjectionId>; FAMILIES],
    /// The steps of all paths, including those that were replaced since the last `count_steps`.
    #[serde(skip)]
    steps: usize,
    /// How often a feature was new, or has got a cheaper path.
    #[serde(skip)]
    pub(super) improvements: u64,
}

pub fn cost_of(signature: Signature) -> Cost {
    match signature {
        Signature { is_delivery: true, .. } => 1,
        Signature { is_fault: false, .. } => 4,
        _ => 7,
    }
}

impl Corpus {
    /// Compares the features of some steps of a walk with the corpus. `changes` has those of each step, and
    /// `is_examined` selects steps by their number.
    pub(super) fn examine<'a>(
        &self,
        rules: &RuleSet,
        initial: &[(u32, u32)],
        (plan, path): (&WalkPlan, &Path),
        changes: impl Iterator<Item = &'a [Change]>,
        is_examined: impl Fn(usize, &WalkStep) -> bool,
    ) -> Option<Discovery> {
        let mut extractor = FeatureExtractor::new(&rules.variables, initial);
        let (mut visits, mut cost) = (Vec::new(), Cost::MIN);
        let mut seen = Vec::with_capacity(RESERVED_FEATURES);
        let max_weight = 1_u32 << hash(plan.number).trailing_zeros().min(u32::BITS - 1);
        for ((depth, step), changes) in (1..).zip(&path.steps).zip(changes) {
            let signature = rules.descriptions.signature(step.tree);
            extractor.add_step(signature, changes);
            cost = cost.saturating_add(cost_of(signature));
            if !is_examined(depth as usize, step) {
                continue;
            }
            extractor.for_each(|projection, feature| {
                if !self.ignores(projection, cost) {
                    self.cache.prefetch(feature as FeatureId);
                    seen.push((projection, feature as FeatureId));
                }
            });
            for (projection, id) in seen.drain(..) {
                let known = self.cache.get(id);
                let weight = if known.cost <= cost { known.weight() } else { 1 };
                if weight <= max_weight && cost <= known.cost.saturating_add(MAX_EXTRA_COST) {
                    visits.push(Visit { id, projection, cost, depth, weight });
                }
            }
        }
        let path = path.prefix(visits.last()?.depth as usize);
        Some(Discovery { walk: plan.number, side_search: plan.side_search, path, visits })
    }

    #[inline]
    fn ignores(&self, projection: ProjectionId, cost: Cost) -> bool {
        self.cost_limits.get(projection.index()).is_some_and(|&limit| cost >= limit)
    }

    pub(super) fn add(&mut self, discovery: Discovery) {
        self.features.resize_with(ProjectionId::COUNT, Vec::new);
        self.cost_limits.resize(ProjectionId::COUNT, Cost::MAX);
        self.cache.reserve(self.positions.len() + discovery.visits.len());
        let path = Arc::new(discovery.path);
        for visits in discovery.visits.chunks(PREFETCHED_VISITS) {
            self.prefetch_features(visits);
            for &visit in visits {
                if !self.ignores(visit.projection, visit.cost) {
                    self.add_visit(visit, &path);
                }
            }
        }
        if Arc::strong_count(&path) > 1 {
            self.steps += path.steps.len();
        }
        let max_steps = if discovery.side_search.is_some() { MAX_SIDE_STEPS } else { MAX_STEPS };
        if self.steps > max_steps {
            while self.count_steps() > max_steps / 2 {
                let size = self.features.iter().map(Vec::len).max().unwrap_or(0) / 2;
                (0..ProjectionId::COUNT).for_each(|projection| self.keep_cheapest(projection, size));
            }
        }
    }

    /// Loads what `add_visit` will read into the CPU cache. Separate loops let the CPU wait for many loads at
    /// once.
    fn prefetch_features(&self, visits: &[Visit]) {
        let mut known = [None; PREFETCHED_VISITS];
        for (visit, feature) in visits.iter().zip(&mut known) {
            self.cache.prefetch(visit.id);
            let position = self.positions.get(&visit.id);
            *feature = position.and_then(|&at| self.features[visit.projection.index()].get(at as usize));
            feature.inspect(|&feature| prefetch(feature));
        }
        // A path that is replaced has its count of references changed, which lies just before it.
        known.iter().flatten().for_each(|feature| prefetch(Arc::as_ptr(&feature.path).wrapping_byte_sub(16)));
    }

    fn add_visit(&mut self, Visit { id, projection, cost, depth, weight }: Visit, path: &Arc<Path>) {
        let features = &mut self.features[projection.index()];
        let position = *self.positions.entry(id).or_insert_with(|| {
            if features.is_empty() {
                self.families[projection.family()].push(projection);
            }
            features.push(Feature { id, visits: 0, cost, depth, path: Arc::clone(path) });
            features.len() as u32 - 1
        });
        // After a collision, the position may belong to another projection.
        let Some(feature) = features.get_mut(position as usize).filter(|one| one.id == id) else {
            return;
        };
        self.improvements += u64::from(feature.visits == 0 || cost < feature.cost);
        if cost < feature.cost {
            feature.visits /= 2; // the new path deserves new draws
        }
        feature.visits = feature.visits.saturating_add(weight * DRAWS_PER_VISIT);
        // An equally cheap path replaces the old one too, which varies the rest of the state.
        if cost <= feature.cost {
            (feature.cost, feature.depth, feature.path) = (cost, depth, Arc::clone(path));
        }
        self.cache.insert(id, feature.cost, feature.visits / EXACT_VISITS / DRAWS_PER_VISIT);
        let capacity = if projection.family() == Family::Values as usize { MAX_VALUES } else { MAX_FEATURES };
        if features.len() >= capacity {
            self.keep_cheapest(projection.index(), capacity * 3 / 4);
        }
    }

    fn count_steps(&mut self) -> usize {
        let mut counted = FastSet::default();
        let paths = self.features.iter().flatten().map(|feature| &feature.path);
        self.steps =
            paths.filter(|path| counted.insert(Arc::as_ptr(path))).map(|path| path.steps.len()).sum();
        self.steps
    }

    fn keep_cheapest(&mut self, projection: usize, size: usize) {
        let features = &mut self.features[projection];
        if features.len() <= size {
            return;
        }
        features.sort_by_key(|feature| feature.cost);
        self.cost_limits[projection] = features[size].cost;
        for dropped in features.drain(size..) {
            self.positions.remove(&dropped.id);
        }
        for (position, feature) in (0..).zip(features.iter()) {
            self.positions.insert(feature.id, position);
        }
    }

    /// Returns the path to the rarest among some features; `None` if there are none of the drawn family.
    pub(super) fn draw(&mut self, random: &mut Random) -> Option<Path> {
        let family = &self.families[random.pick(&DRAWN_FAMILIES) as usize];
        // Most bugs need few of the terms and requests that a model allows, so most draws prefer cheap paths.
        let cost_exponent = random.below(4) as u32;
        let mut drawn = SmallVec::<_, { DRAWN_PROJECTIONS * DRAWN_FEATURES }>::new();
        for _ in 0..DRAWN_PROJECTIONS {
            let projection = family.get(random.below(family.len()))?.index();
            let features = &self.features[projection];
            for _ in 0..DRAWN_FEATURES.min(features.len()) {
                let position = random.below(features.len());
                prefetch(&features[position].visits);
                drawn.push((projection, position));
            }
        }
        let score = |&(projection, position): &(usize, usize)| {
            let features = &self.features[projection];
            let Feature { visits, cost, .. } = features[position];
            // Few visits mean less in a projection with many features.
            let frequency = u64::from(visits) * features.len() as u64;
            frequency.saturating_mul(u64::from(cost).pow(cost_exponent))
        };
        let (projection, position) = drawn.iter().copied().min_by_key(score)?;
        let feature = &mut self.features[projection][position];
        feature.visits = feature.visits.saturating_add(1);
        Some(feature.path.prefix(feature.depth as usize))
    }
}
