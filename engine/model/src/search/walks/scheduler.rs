//! The random choice of a walk's next step.
//!
//! A uniform choice makes all walks alike: nodes advance at the same pace, no message is very late, and all
//! permitted faults happen at once. So each walk draws its own `Strategy`, as in swarm testing. A step's
//! priority is a sum of random terms for its method, its nodes and itself, and its weight is 2 to that power:
//!
//! ```text
//! step          method + node + step = priority   weight   probability
//! timeout(s1)   2        3      0      5          32       8/9
//! timeout(s2)   2        0      0      2          4        1/9
//! ```
//!
//! In this walk, s2 is a slow node. The terms stay the same for a while and, as in probabilistic concurrency
//! testing (PCT), are drawn again at a few random steps. No weight is zero, so a walk ends early only if no
//! step changes its state.
//!
//! In each state, the walker calls `weigh` with the enabled steps. It then calls `take` until it gets a step
//! that changes the state, and passes that step to `record`. If a state repeats, it calls
//! `change_priorities`, because the steps of high priority would otherwise repeat the same cycle.

use dscheck_util::bit_set::BitSet;
use dscheck_util::hashing::hash;
use dscheck_util::random::Random;

use super::path::WalkStep;
use crate::rules::{Signature, TreeDescriptions};

/// A priority that outweighs all other terms, whose sum is at most 3 * 12 + 8 + 4.
const DOMINANT: i64 = 100;

/// The strategy of one walk. The default is the uniform choice.
#[derive(Clone, Default)]
struct Strategy {
    /// The largest terms for a step's method, for each of its nodes, and for the step itself.
    method_range: u64,
    node_range: u64,
    step_range: u64,
    /// The term of a step that the previous step has enabled.
    follow_up_bonus: i64,
    /// The term of a step at the node of the previous step.
    same_node_bonus: i64,
    /// Whether a method's weight is divided among its enabled steps, so that their number does not matter.
    divides_weight: bool,
    /// A *timed* method is avoided until a random step of the walk, and then preferred to all others. On
    /// average, this many of eight faults are timed.
    timed_faults: usize,
    /// The same for the methods that are not faults.
    timed_methods: usize,
    /// The most steps that a timed method waits.
    max_wait: usize,
    /// The most steps between two changes of the priorities.
    max_period: usize,
    /// From this depth on, the choice is uniform among the fair steps, if any is enabled. A counterexample to
    /// liveness must be a fair run, and such a walk tends to get stuck or to close a fair cycle.
    fair_from: Option<usize>,
}

impl Strategy {
    /// Draws the strategy for a walk of up to `length` steps. The numbers in it are heuristic.
    fn draw(random: &mut Random, length: usize, checks_liveness: bool) -> Strategy {
        // The length is halved a random number of times, so that all orders of magnitude are equally likely.
        // For a length of 64, the result is 64, 32, 16 or 8.
        let mut draw_duration = || (length >> random.below(length.max(8).ilog2() as usize - 2)).max(1);
        let (max_wait, max_period, fair_limit) = (draw_duration(), draw_duration(), draw_duration());
        // Skewed priorities find bugs that need a long delay or many steps of one kind, but slow the search
        // for others. So half of the walks have no random terms.
        let ranges: &[u64] = if random.one_in(2) { &[0] } else { &[0, 3, 6, 12] };
        Strategy {
            method_range: random.pick(ranges),
            node_range: random.pick(ranges),
            step_range: random.pick(ranges),
            follow_up_bonus: random.pick(&[0, 2, 4, 8]),
            same_node_bonus: random.pick(&[0, 0, 2, 4]),
            divides_weight: random.one_in(2),
            timed_faults: random.pick(&[0, 8, 8, 8]),
            timed_methods: random.pick(&[0, 0, 2, 4]),
            max_wait,
            max_period,
            fair_from: (checks_liveness && random.one_in(3)).then(|| random.below(fair_limit)),
        }
    }
}

#[derive(Clone, Copy, Default)]
struct MethodState {
    /// Whether it has been decided if the method is timed.
    is_drawn: bool,
    /// For a timed method: the step from which it is preferred. Until then it is avoided.
    due: Option<usize>,
    /// The number of its enabled steps in the current state.
    enabled: u32,
}

/// The strategy of one walk, and what it remembers of the earlier steps.
#[derive(Clone)]
pub struct Scheduler {
    random: Random,
    strategy: Strategy,
    /// Determines the random terms of all priorities.
    salt: u64,
    /// The step at which the salt changes.
    next_change: usize,
    methods: Vec<MethodState>,
    /// The trees that were enabled before the previous step.
    previously_enabled: BitSet,
    /// The node that took the previous step.
    previous_actor: u32,
}

impl Scheduler {
    pub(crate) fn uniform(random: Random) -> Scheduler {
        Scheduler {
            random,
            strategy: Strategy::default(),
            salt: 0,
            next_change: 0,
            methods: Vec::new(),
            previously_enabled: BitSet::default(),
            previous_actor: 0,
        }
    }

    /// Returns a scheduler with a random strategy for a walk of up to `length` steps.
    pub(crate) fn draw(mut random: Random, length: usize, checks_liveness: bool) -> Scheduler {
        let strategy = Strategy::draw(&mut random, length, checks_liveness);
        Scheduler { strategy, ..Scheduler::uniform(random) }
    }

    pub(crate) fn change_priorities(&mut self) {
        self.next_change = 0;
    }

    /// Sets the weight of each enabled step, after `depth` steps.
    pub(crate) fn weigh(
        &mut self,
        trees: &TreeDescriptions,
        depth: usize,
        candidates: &mut [(WalkStep, f64)],
    ) {
        if self.strategy.fair_from.is_some_and(|from| depth >= from) {
            for (step, weight) in candidates {
                *weight = power_of_two(if trees.is_fair(step.tree) { DOMINANT } else { 0 });
            }
            return;
        }
        if depth >= self.next_change {
            self.salt = self.random.bits();
            self.next_change = depth + 1 + self.random.below(self.strategy.max_period);
        }
        self.methods.iter_mut().for_each(|method| method.enabled = 0);
        for (step, _) in candidates.iter() {
            self.method_state(trees.signature(step.tree), depth).enabled += 1;
        }
        for (step, weight) in candidates {
            let signature = trees.signature(step.tree);
            *weight = power_of_two(self.priority(*step, signature, depth));
            if self.strategy.divides_weight {
                *weight /= f64::from(self.methods[signature.method as usize].enabled);
            }
        }
    }

    /// Returns the state of a method. The first call decides whether the method is timed.
    fn method_state(&mut self, signature: Signature, depth: usize) -> &mut MethodState {
        if self.methods.len() <= signature.method as usize {
            self.methods.resize(signature.method as usize + 1, MethodState::default());
        }
        let (method, strategy) = (&mut self.methods[signature.method as usize], &self.strategy);
        if !method.is_drawn {
            method.is_drawn = true;
            let share = if signature.is_fault { strategy.timed_faults } else { strategy.timed_methods };
            if self.random.below(8) < share {
                method.due = Some(depth + self.random.below(strategy.max_wait));
            }
        }
        method
    }

    fn priority(&self, step: WalkStep, signature: Signature, depth: usize) -> i64 {
        let strategy = &self.strategy;
        // A term in `0..=range`, which is the same for the same key until the salt changes. `kind` separates
        // the keys of methods (0), steps (1) and nodes (2).
        let term = |kind: u64, key: u64, range: u64| match range {
            0 => 0,
            // The high 32 bits of the hash are a fraction of 2^32, which is scaled to the range.
            _ => (((hash(self.salt ^ (key << 2 | kind)) >> 32) * (range + 1)) >> 32) as i64,
        };
        let mut priority = term(0, signature.method.into(), strategy.method_range)
            + term(1, u64::from(step.branch) << 32 | u64::from(step.tree), strategy.step_range);
        // A step between two nodes is as slow as the slower one.
        let node_term = |node: u32| term(2, node.into(), strategy.node_range);
        priority += match signature.peer {
            0 => node_term(signature.actor),
            peer => node_term(signature.actor).min(node_term(peer)),
        };
        let enabled = &self.previously_enabled;
        if step.tree as usize >= enabled.capacity() || !enabled.contains(step.tree) {
            priority += strategy.follow_up_bonus;
        }
        if signature.actor == self.previous_actor {
            priority += strategy.same_node_bonus;
        }
        match self.methods[signature.method as usize].due {
            Some(due) if depth < due => priority - DOMINANT,
            Some(_) => priority + DOMINANT,
            None => priority,
        }
    }

    /// Removes a random one of the candidates, with a probability in proportion to its weight.
    pub fn take(&mut self, candidates: &mut Vec<(WalkStep, f64)>) -> Option<WalkStep> {
        let last = candidates.len().checked_sub(1)?;
        let mut rest = self.random.fraction() * candidates.iter().map(|(_, weight)| weight).sum::<f64>();
        let position = candidates.iter().position(|(_, weight)| {
            rest -= weight;
            rest < 0.0
        });
        // Rounding can leave `rest` at 0 or above, and the last candidate is then taken.
        let (step, _) = candidates.swap_remove(position.unwrap_or(last));
        Some(step)
    }

    /// Records step number `depth`, which was one of the `enabled` trees.
    ///
    /// If its method is timed, the method gets a new waiting time. It would otherwise stay preferred, and all
    /// permitted crashes, for example, would happen in a row.
    pub(crate) fn record(&mut self, signature: Signature, depth: usize, enabled: &BitSet) {
        self.previously_enabled.words.clone_from(&enabled.words);
        self.previous_actor = signature.actor;
        if let Some(MethodState { due: Some(due), .. }) = self.methods.get_mut(signature.method as usize) {
            *due = depth + self.random.below(self.strategy.max_wait);
        }
    }
}

/// Builds the number from its IEEE 754 exponent. Unlike `exp2`, this is exact on every platform.
fn power_of_two(exponent: i64) -> f64 {
    f64::from_bits(((1023 + exponent) as u64) << 52)
}
