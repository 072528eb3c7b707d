//! A lossy cache of the steps that satisfy the refinement and the step properties.
//!
//! Those checks read only some of the slots. Suppose that they read only `log`. Then "append x to `log`, and
//! send an ack" and "append x to `log`" are the same step to them. If one of the two has passed in some
//! state, both pass in every state with the same `log`.
//!
//! So the cache is keyed by the partial state: the bits that the checks read. Its value is the set of the
//! effects that have passed there. The *effect* of a step is the part of its outcome that changes those bits.
//! Effects are numbered, so that the set is a bit mask.
//!
//! This is sound because the partial state before a step and the step's effect together determine the partial
//! state after it, and the checks read nothing else.
//!
//! Each thread has its own cache. After a miss there, it tries a shared one, or else every thread would check
//! each step once. A thread never waits for its lock.

use std::sync::{Mutex, MutexGuard};

use dscheck_util::bit_set::FixedBitSet;
use dscheck_util::hashing::FastMap;

use super::properties::{ObservedBits, PartialStateCache};
use super::{Expander, Snapshot, Step};
use crate::layout::Layout;
use crate::rules::{Outcome, RuleSet, TreeKind};

const EFFECT_WORDS: usize = 4;
/// All effects from this number on share it, and are never cached.
const UNCACHED_EFFECT: u32 = 64 * EFFECT_WORDS as u32 - 1;

pub type EffectSet = FixedBitSet<EFFECT_WORDS>;

/// The bits that the checks of steps observe, and the number of each outcome's effect on them.
#[derive(Default)]
pub struct StepEffects {
    /// Empty if the cache is not used.
    pub bits: ObservedBits,
    numbers: FastMap<Outcome, u32>,
    /// For each outcome, the number of its effect.
    by_outcome: Vec<u32>,
    /// This many of `RuleSet::step_outcomes` have their entry in `by_outcome`.
    numbered: usize,
    /// What all threads have found since the last `update`.
    shared: Box<SharedCache>,
}

/// Aligned to prevent false sharing.
#[derive(Default)]
#[repr(align(128))]
struct SharedCache(Mutex<PartialStateCache<EffectSet>>);

impl StepEffects {
    /// Numbers the effects of new outcomes, and starts over if the checks have read new bits. Call it after
    /// the rules have changed.
    pub(crate) fn update(&mut self, rules: &RuleSet, layout: &Layout) {
        let kinds = [TreeKind::Mapping, TreeKind::StepProperty, TreeKind::Continuation];
        let has_checks = rules.forest.trees.iter().any(|tree| kinds.contains(&tree.kind));
        // It is unknown which slots a direct run reads.
        let bits = if !has_checks || rules.direct.is_used() {
            ObservedBits::default()
        } else {
            ObservedBits::new(rules, layout, &kinds)
        };
        if bits != self.bits {
            *self = StepEffects { bits, ..StepEffects::default() };
        }
        if self.bits.is_empty() {
            return;
        }
        *self.shared = SharedCache(Mutex::new(PartialStateCache::new(&self.bits)));
        self.by_outcome.resize(rules.outcomes.len(), UNCACHED_EFFECT);
        for &outcome in &rules.step_outcomes.order[self.numbered..] {
            let mut effect = rules.outcomes[outcome as usize].clone();
            effect.writes.retain(|(slot, _)| self.bits.contains(*slot));
            effect
                .blind_updates
                .retain(|&update_id| self.bits.contains(rules.blind_updates[update_id as usize].slot));
            let next = (self.numbers.len() as u32).min(UNCACHED_EFFECT);
            self.by_outcome[outcome as usize] = *self.numbers.entry(effect).or_insert(next);
        }
        self.numbered = rules.step_outcomes.order.len();
    }
}

impl Expander {
    /// Returns whether all these steps from the current state are known to pass their checks.
    #[inline]
    pub(crate) fn are_known_valid(&mut self, snapshot: &Snapshot, steps: impl Iterator<Item = Step>) -> bool {
        if snapshot.step_effects.bits.is_empty() {
            return false;
        }
        let mut effects = steps.map(|step| snapshot.step_effects.by_outcome[step.outcome as usize]);
        let own = self.valid_steps.get(&self.words);
        let Some(unknown) = effects.find(|&effect| !own.is_some_and(|valid| valid.contains(effect))) else {
            return own.is_some();
        };
        let Some(valid) = self.copy_shared_effects(snapshot) else { return false };
        valid.contains(unknown) && effects.all(|effect| valid.contains(effect))
    }

    /// Adds the shared cache's entry for the current state to this thread's, and returns the result.
    #[cold]
    fn copy_shared_effects(&mut self, snapshot: &Snapshot) -> Option<&EffectSet> {
        let shared = *self.lock_shared_cache(snapshot)?.peek(&self.words)?;
        let valid = self.valid_steps.insert(&self.words)?;
        valid.union_with(&shared);
        Some(valid)
    }

    fn lock_shared_cache<'a>(
        &self,
        snapshot: &Snapshot<'a>,
    ) -> Option<MutexGuard<'a, PartialStateCache<EffectSet>>> {
        let is_useful = snapshot.has_other_threads && self.valid_steps.is_active();
        is_useful.then(|| snapshot.step_effects.shared.0.try_lock().ok())?
    }

    /// Records that these steps from the current state have passed their checks.
    pub(crate) fn record_valid(&mut self, snapshot: &Snapshot, steps: &[Step]) {
        let Some(valid) = self.valid_steps.insert(&self.words) else { return };
        steps.iter().for_each(|step| valid.insert(snapshot.step_effects.by_outcome[step.outcome as usize]));
        valid.remove(UNCACHED_EFFECT);
        let valid = *valid;
        if let Some(mut shared) = self.lock_shared_cache(snapshot) {
            shared.insert(&self.words).into_iter().for_each(|entry| entry.union_with(&valid));
        }
    }
}
