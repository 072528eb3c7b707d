//! The search for a shorter counterexample, after a random walk has found one.
//!
//! Each attempt is a new walk whose script is the best counterexample so far, with some steps removed. A step
//! of the script that has become disabled is replaced by a similar one, or skipped.
//!
//! ```text
//! counterexample   read(c1), read(c3), read(c2), write(c1), write(c2)
//! without c1       read(c3), read(c2), write(c2)                         no violation
//! without c3       read(c1), read(c2), write(c1), write(c2)              a violation: the new best
//! ```
//!
//! `shrink` first removes steps systematically, and then tries random variations. An attempt is checked like
//! any other walk, so the result is always a real counterexample, though perhaps to another property. The
//! effort is limited by counts and not by time, so the result is deterministic.

use dscheck_util::random::Random;

use super::path::{Counterexample, Path, Violation, WalkStep};
use super::plan::{RandomWalks, WalkPlan};
use super::summary::Work;
use super::walker::Walker;
use crate::rules::Signature;
use crate::search::report::{FindingKind, LivenessViolation};
use crate::search::session::{SearchError, Session};

/// Shrinking may take this much work, or half of that of finding the violation. `Work` is only an estimate.
const MIN_WORK: u64 = 3 * Work::SECOND / 2;

/// Random attempts run in batches. They end after `MAX_IDLE_BATCHES` in a row without success.
const BATCH_WALKS: usize = 64;
const MAX_IDLE_BATCHES: usize = 32;

/// If the violation is that a goal has become unreachable, an attempt must search all states after its last
/// one to confirm that. Most attempts give up after this many states.
const SMALL_GOAL_SEARCH: usize = 64;
/// The same limit for the last attempts.
const LARGE_GOAL_SEARCHES: [usize; 2] = [4_000, 100_000];

/// Replaces a counterexample by shorter ones. If a limit stops that, `best` is the shortest so far.
pub fn shrink(
    walks: &RandomWalks,
    session: &mut Session,
    best: &mut Counterexample,
    search_work: u64,
) -> Result<(), SearchError> {
    let random = Random::new(walks.seed, u64::MAX);
    let mut shrinker = Shrinker {
        walks,
        session,
        best,
        random,
        goal_search_states: SMALL_GOAL_SEARCH,
        walk_work: 0,
        max_work: 0,
    };
    let end = shrinker.work() + MIN_WORK.max(search_work / 2);
    shrinker.max_work = end;
    shrinker.remove_steps()?;
    shrinker.max_work = end - end.saturating_sub(shrinker.work()) / 2;
    shrinker.try_random_walks()?;
    // A shorter counterexample ends in an earlier state. More states follow that, and all must be searched to
    // confirm that the goal is unreachable. So removals that failed may succeed with a larger search.
    shrinker.max_work = end;
    for states in LARGE_GOAL_SEARCHES {
        if shrinker.is_about_unreachable_goal() {
            shrinker.goal_search_states = states;
            shrinker.remove_ranges(1)?;
        }
    }
    Ok(())
}

impl Counterexample {
    /// Returns a key by which better counterexamples come first. As in an exhaustive search, violations of
    /// safety come before those of liveness.
    pub fn rank(&self) -> (bool, usize) {
        (matches!(self.violation, Violation::Liveness(_)), self.path.steps.len())
    }

    fn is_exception(&self) -> bool {
        matches!(&self.violation, Violation::Safety(finding) if finding.kind == FindingKind::Raised)
    }
}

struct Shrinker<'a, 'h> {
    walks: &'a RandomWalks,
    session: &'a mut Session<'h>,
    best: &'a mut Counterexample,
    random: Random,
    /// `SMALL_GOAL_SEARCH`, or one of `LARGE_GOAL_SEARCHES`.
    goal_search_states: usize,
    walk_work: u64,
    /// The value of `work` at which the current phase ends.
    max_work: u64,
}

impl Shrinker<'_, '_> {
    fn work(&self) -> u64 {
        self.walk_work + Work::of_queries(self.session)
    }

    fn can_work(&self) -> bool {
        self.work() < self.max_work
    }

    fn length(&self) -> usize {
        self.best.path.steps.len()
    }

    fn is_about_liveness(&self) -> bool {
        matches!(self.best.violation, Violation::Liveness(_))
    }

    /// A violation of liveness without a cycle is a bad prefix if the property can have one, and otherwise an
    /// unreachable goal.
    fn is_about_unreachable_goal(&self) -> bool {
        matches!(self.best.violation, Violation::Liveness(LivenessViolation { property, stem: None })
            if !self.walks.liveness[property].may_have_bad_prefix())
    }

    /// Returns a walk that follows the script and then, with a `seed`, takes random steps. It ends before it
    /// is as long as the best counterexample. It checks liveness only if that counterexample violates
    /// liveness, since a violation of liveness never replaces one of safety.
    fn plan(&self, script: Path, seed: Option<u64>) -> WalkPlan {
        // A step that raises is not on the path, and is evaluated only if it is tried.
        let raising = match &self.best.violation {
            Violation::Safety(finding) if self.best.is_exception() => finding.tree,
            _ => None,
        };
        WalkPlan {
            number: seed.unwrap_or(0),
            prefix: script.prefix(0),
            script: script.steps,
            takes_random_steps: seed.is_some(),
            watched_step: raising,
            length: self.length().saturating_sub(1),
            checks_liveness: self.is_about_liveness(),
            goal_search_states: if self.is_about_unreachable_goal() { self.goal_search_states } else { 0 },
            ..WalkPlan::default()
        }
    }

    /// Runs walks, and returns whether one has improved the counterexample.
    fn attempt(&mut self, plans: Vec<WalkPlan>) -> Result<bool, SearchError> {
        let mut walkers: Vec<Walker> = plans.into_iter().map(|plan| Walker::new(self.walks, plan)).collect();
        self.session.progress.counterexample = Some(self.length() as u64);
        self.session.run_to_completion(&mut walkers)?;
        let mut has_improved = false;
        for walker in walkers {
            self.walk_work += walker.work.total;
            let Some(counterexample) = walker.counterexample else { continue };
            // An exception gives another verdict than a violation, so neither replaces the other.
            if counterexample.rank() < self.best.rank()
                && counterexample.is_exception() == self.best.is_exception()
            {
                (*self.best, has_improved) = (counterexample, true);
            }
        }
        Ok(has_improved)
    }

    /// Tries a script, if it is shorter than the counterexample and there is work left.
    fn try_script(&mut self, script: Path) -> Result<bool, SearchError> {
        if script.steps.len() >= self.length() || !self.can_work() {
            return Ok(false);
        }
        self.attempt(vec![self.plan(script, None)])
    }

    /// Removes steps until no removal keeps a violation (delta debugging).
    fn remove_steps(&mut self) -> Result<(), SearchError> {
        loop {
            let rank = self.best.rank();
            self.remove_groups(|signature| signature.method)?;
            self.remove_groups(|signature| signature.actor)?;
            let mut size = self.length().next_power_of_two();
            while size > 1 {
                size /= 2;
                self.remove_ranges(size)?;
            }
            if self.best.rank() == rank {
                return Ok(());
            }
        }
    }

    /// Groups the steps by `key`, and tries to remove each group.
    fn remove_groups(&mut self, key: fn(Signature) -> u32) -> Result<(), SearchError> {
        let key_of = |session: &Session, step: &WalkStep| {
            key(session.space.read_rules().descriptions.signature(step.tree))
        };
        let mut keys: Vec<u32> = self.best.path.steps.iter().map(|step| key_of(self.session, step)).collect();
        keys.sort();
        keys.dedup();
        for removed in keys {
            let mut script = self.best.path.clone();
            script.steps.retain(|step| key_of(self.session, step) != removed);
            self.try_script(script)?;
        }
        Ok(())
    }

    /// Tries to remove each block of `size` steps, from the last to the first.
    fn remove_ranges(&mut self, size: usize) -> Result<(), SearchError> {
        let mut end = self.length();
        while end > 0 && self.can_work() {
            let (mut script, start) = (self.best.path.clone(), end.saturating_sub(size));
            script.steps.drain(start..end);
            self.try_script(script)?;
            end = start.min(self.length());
        }
        Ok(())
    }

    /// Looks for a shorter counterexample that is not a subsequence of this one.
    fn try_random_walks(&mut self) -> Result<(), SearchError> {
        let mut idle_batches = 0;
        while idle_batches < MAX_IDLE_BATCHES && self.can_work() && self.length() > 0 {
            let plans = (0..BATCH_WALKS).map(|_| self.draw_plan()).collect();
            idle_batches += 1;
            if self.attempt(plans)? {
                idle_batches = 0;
                self.remove_steps()?;
            }
        }
        Ok(())
    }

    /// Returns a shorter walk: a new one, or one that starts with a part of the counterexample.
    fn draw_plan(&mut self) -> WalkPlan {
        let (mut script, length) = (self.best.path.clone(), self.length());
        let mut random = Random::new(self.random.bits(), 0);
        // An empty script, a prefix, a script without about three steps, or one with a step moved and about
        // one removed.
        match random.below(4) {
            0 => script = Path { initial: random.below(self.walks.initial.len()), steps: Vec::new() },
            1 => script.steps.truncate(random.below(length)),
            2 => script.steps.retain(|_| random.below(length) >= 3),
            _ => {
                let moved = script.steps.remove(random.below(length));
                script.steps.insert(random.below(length), moved);
                script.steps.retain(|_| !random.one_in(length));
            }
        }
        self.plan(script, Some(random.bits()))
    }
}
