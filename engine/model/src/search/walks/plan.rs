//! Decides where each walk starts, and how far it goes.
//!
//! Most walks are short *bursts* from a path of the corpus, since a long random walk uses up what a model
//! allows, and undoes what was rare about its start.

use dscheck_util::hashing::hash;
use dscheck_util::random::Random;
use serde::{Deserialize, Serialize};

use super::corpus::Corpus;
use super::hold::Hold;
use super::path::{Path, WalkStep};
use super::property::LivenessProperty;
use super::scheduler::Scheduler;
use super::side_searches::SideSearches;
use crate::expand::{Changes, Cursor, Entries};
use crate::rules::RuleSet;

/// One walk in this many starts from an initial state. The interval grows with the square root of the walk's
/// number, since most of what such walks can find is found early.
const MIN_FRESH_INTERVAL: u64 = 4;
const MAX_FRESH_INTERVAL: u64 = 64;
/// After the first generation, only one in this many of them has the full length. Late steps cost most, since
/// their messages and values are new.
const FULL_WALKS: usize = 4;
const SHORT_WALK_STEPS: usize = 40;
/// A prime above any number of initial states, so that its multiples reach them all.
const INITIAL_STRIDE: u64 = 2_654_435_761;
/// Features cost more than the steps of a small model. So if the corpus is saturated, only one walk in this
/// many uses it.
const SATURATED_WALKS: usize = 4;
/// One burst in this many starts earlier on its path, rewinds a node, or gets another path as its script.
const SHORTENED_PREFIXES: usize = 16;
const REWOUND_WALKS: usize = 4;
const SPLICED_WALKS: usize = 3;
const MAX_REWOUND_STEPS: usize = 24;
const MAX_SPLICED_STEPS: usize = 28;
const BURST_STEPS: [usize; 3] = [8, 16, 32];

/// Seeking revivals costs more than the walk. So one walk in an interval does it, which is the square root of
/// the walk's number, divided by this.
const REVIVAL_DIVISOR: u64 = 16;
const MAX_REVIVAL_INTERVAL: u64 = 64;
/// A cheaper root restarts a side search. So that this happens early, one in `SHORTENING_WALKS` of its first
/// walks looks for one.
const YOUNG_SEARCH_WALKS: u64 = 512;
const SHORTENING_WALKS: usize = 6;
const MAX_REMOVED_STEPS: usize = 3;
const STEPS_AFTER_ROOT: usize = 4;

/// A walk that ends without the goal of a `Recoverable` property searches for it from there. Half of the
/// walks search this many states, a quarter twice as many, and so on.
const MIN_GOAL_SEARCH_STATES: usize = 16;
const MAX_GOAL_SEARCH_DOUBLINGS: u32 = 10;

/// What all walks of a generation share.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct RandomWalks {
    pub(super) initial: Vec<Entries>,
    /// The most steps of a walk.
    pub(super) length: usize,
    pub(super) seed: u64,
    /// Guided walks look for bugs, with the corpus and with biased schedulers. Unguided walks serve only to
    /// learn rules: they choose their steps uniformly, and their counterexample is not shrunk.
    pub(super) is_guided: bool,
    pub(super) liveness: Vec<LivenessProperty>,
    /// One walk in this many checks liveness.
    pub(super) liveness_interval: u64,
    pub(super) corpus: Corpus,
    /// Whether the last generation has not improved it.
    pub(super) is_saturated: bool,
    pub(super) side_searches: SideSearches,
    /// The number of steps of the longest walk of the earlier generations.
    pub(super) longest_walk: Option<usize>,
}

/// Everything else that determines a walk, given the rules.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct WalkPlan {
    /// Determines the scheduler.
    pub number: u64,
    /// A path that an earlier walk has taken and checked.
    pub prefix: Path,
    /// The steps to try next. One that is disabled is replaced by a similar one, or skipped.
    pub script: Vec<WalkStep>,
    /// Two nodes that exchange their parts in the script.
    pub swapped_nodes: (u32, u32),
    /// Whether the walk goes on after the script.
    pub takes_random_steps: bool,
    /// The most steps of the walk, with its prefix.
    pub length: usize,
    /// The steps of this tree's method are evaluated in every state, to see whether they raise.
    pub watched_step: Option<u32>,
    pub extends_corpus: bool,
    /// The position of the side search that the walk belongs to; `None` for the main search.
    pub side_search: Option<usize>,
    /// Whether its path is searched for revivals afterwards.
    pub seeks_revivals: bool,
    pub checks_liveness: bool,
    /// The most states to search for the goal of a `Recoverable` property, from the last state of the walk.
    pub goal_search_states: usize,
}

impl WalkPlan {
    /// Adapts an unfinished walk to the result of `SideSearches::update`.
    pub(super) fn move_side_search(&mut self, new_positions: &[Option<usize>]) {
        if let Some(position) = self.side_search {
            self.side_search = new_positions[position];
            self.extends_corpus &= self.side_search.is_some();
        }
    }

    /// Turns a walk from a root into one of the main search, which repeats that root without a few steps.
    fn shorten_root(&mut self, random: &mut Random) {
        self.side_search = None;
        self.script = std::mem::take(&mut self.prefix.steps);
        self.length = self.length.min(self.script.len() + STEPS_AFTER_ROOT);
        let start = random.below(self.script.len());
        let end = self.script.len().min(start + 1 + random.below(MAX_REMOVED_STEPS));
        self.script.drain(start..end);
    }

    /// Removes the last steps of one node from the prefix. Those of the others become the script. So a rare
    /// event can recur without the step that has made it harmless, such as the update of a stale replica.
    /// The first `root` steps stay.
    fn rewind_node(&mut self, rules: &RuleSet, root: usize, random: &mut Random) {
        let steps = &mut self.prefix.steps;
        let rewound = 1 + random.below((steps.len() - root).min(MAX_REWOUND_STEPS));
        self.script = steps.split_off(steps.len() - rewound);
        let actor_of = |step: &WalkStep| rules.descriptions.signature(step.tree).actor;
        let node = actor_of(&self.script[0]);
        self.script.retain(|step| actor_of(step) != node);
    }
}

impl RandomWalks {
    /// `initial` has the value of each slot for each initial state.
    pub fn new(
        initial: &[Vec<u32>],
        length: usize,
        seed: u64,
        is_guided: bool,
        liveness: Vec<LivenessProperty>,
    ) -> RandomWalks {
        let list_entries =
            |values: &Vec<u32>| (0..).zip(values.iter().copied()).filter(|&(_, value)| value != 0).collect();
        let initial = initial.iter().map(list_entries).collect();
        RandomWalks { initial, length, seed, is_guided, liveness, liveness_interval: 1, ..Default::default() }
    }

    pub(super) fn plan(&mut self, rules: &RuleSet, number: u64) -> WalkPlan {
        let mut random = Random::new(!self.seed, number);
        // Half of all numbers end in no 1 bit, a quarter in exactly one, and so on.
        let doublings = (number / self.liveness_interval).trailing_ones().min(MAX_GOAL_SEARCH_DOUBLINGS);
        let mut plan = WalkPlan {
            number,
            prefix: Path { initial: random.below(self.initial.len()), steps: Vec::new() },
            takes_random_steps: true,
            length: self.length,
            extends_corpus: self.is_guided,
            checks_liveness: !self.liveness.is_empty() && number.is_multiple_of(self.liveness_interval),
            goal_search_states: MIN_GOAL_SEARCH_STATES << doublings,
            ..WalkPlan::default()
        };
        if let Some(initial) = self.select_unused_initial(number) {
            plan.prefix.initial = initial;
            return plan;
        }
        plan.extends_corpus &= !self.is_saturated || random.one_in(SATURATED_WALKS);
        if !plan.extends_corpus || self.longest_walk.is_none() {
            return plan;
        }
        plan.side_search = self.side_searches.draw(&mut random);
        let mut earlier_walks = number;
        if let Some(position) = plan.side_search {
            let search = &mut self.side_searches.all[position];
            (plan.prefix, earlier_walks) = (search.root.path.clone(), search.walks);
            search.walks += 1;
            if earlier_walks < YOUNG_SEARCH_WALKS && random.one_in(SHORTENING_WALKS) {
                plan.shorten_root(&mut random);
                return plan;
            }
        } else {
            let interval = (number.isqrt() / REVIVAL_DIVISOR).clamp(1, MAX_REVIVAL_INTERVAL);
            plan.seeks_revivals = random.one_in(interval as usize);
        }
        let fresh_interval = (earlier_walks.isqrt() / 3).clamp(MIN_FRESH_INTERVAL, MAX_FRESH_INTERVAL);
        if !random.one_in(fresh_interval as usize) {
            self.plan_burst(rules, &mut plan, &mut random);
        } else if !random.one_in(FULL_WALKS) {
            plan.length = self.length.min(plan.prefix.steps.len() + SHORT_WALK_STEPS);
        }
        plan
    }

    /// Replaces the prefix of a walk by a path of its corpus, which begins with that prefix.
    fn plan_burst(&mut self, rules: &RuleSet, plan: &mut WalkPlan, random: &mut Random) {
        let root = plan.prefix.steps.len();
        let Some(prefix) = self.corpus_mut(plan.side_search).draw(random) else { return };
        plan.prefix = prefix;
        let steps = &mut plan.prefix.steps;
        if steps.len() >= self.length || random.one_in(SHORTENED_PREFIXES) {
            steps.truncate(root + random.below(steps.len() - root));
        }
        if steps.len() > root && random.one_in(REWOUND_WALKS) {
            plan.rewind_node(rules, root, random);
        } else if random.one_in(SPLICED_WALKS) {
            self.splice(rules, plan, random);
        }
        // A long prefix gets a longer burst, so that repeating it takes only a share of the time.
        let known = plan.prefix.steps.len();
        plan.length = self.length.min(known + plan.script.len() + random.pick(&BURST_STEPS).max(known / 4));
    }

    fn corpus_mut(&mut self, side_search: Option<usize>) -> &mut Corpus {
        side_search.map_or(&mut self.corpus, |position| &mut self.side_searches.all[position].corpus)
    }

    /// Every second walk starts from another initial state, until each has had one.
    fn select_unused_initial(&self, number: u64) -> Option<usize> {
        let (turn, count) = (number / 2, self.initial.len() as u64);
        (self.is_guided && number.is_multiple_of(2) && turn < count)
            .then(|| ((hash(self.seed) % count + turn * INITIAL_STRIDE) % count) as usize)
    }

    /// Gives a walk a part of another path as its script, perhaps with another node in the first step. So
    /// what was hard to find once, such as a complete election, is easy to repeat.
    fn splice(&mut self, rules: &RuleSet, plan: &mut WalkPlan, random: &mut Random) {
        let Some(mut other) = self.corpus_mut(plan.side_search).draw(random) else { return };
        let start = if random.one_in(2) { 0 } else { random.below(other.steps.len()) };
        plan.script = other.steps.split_off(start);
        plan.script.truncate(1 + random.below(MAX_SPLICED_STEPS));
        let actor = rules.descriptions.signature(plan.script[0].tree).actor;
        if actor != 0 {
            plan.swapped_nodes = (actor, 1 + random.below(rules.descriptions.nodes as usize) as u32);
        }
    }

    pub(super) fn create_scheduler(&self, plan: &WalkPlan) -> Scheduler {
        let random = Random::new(self.seed, plan.number);
        if !self.is_guided {
            return Scheduler::uniform(random);
        }
        let start = plan.prefix.steps.len();
        let steps = plan.length.saturating_sub(start).min(self.longest_walk.unwrap_or(usize::MAX));
        Scheduler::draw(random, start, steps, plan.checks_liveness)
    }

    pub(super) fn create_hold(&self, plan: &WalkPlan) -> Option<Hold> {
        let root = &self.side_searches.all[plan.side_search?].root;
        Some(Hold::new(root.message, root.path.steps.len(), Random::new(hash(self.seed), plan.number)))
    }

    /// Returns each state on a path that a walk has taken, and leaves the cursor in the last.
    pub(super) fn list_states(&self, rules: &RuleSet, cursor: &mut Cursor, path: &Path) -> Vec<Entries> {
        cursor.load(rules, &self.initial[path.initial]);
        let (mut states, mut changes) = (vec![cursor.entries().to_vec()], Changes::new());
        for step in &path.steps {
            cursor.repeat(rules, step.outcome, &mut changes);
            states.push(cursor.entries().to_vec());
        }
        states
    }
}
