//! The rounds of one generation of walks.
//!
//! A large generation has two *halves*, the walks with even and with odd numbers. While Python answers the
//! queries of one, the other goes on:
//!
//! ```text
//! threads    even   odd    even   odd    corpora
//! Python            even   odd    even   odd
//! ```
//!
//! A few walks need many times as many rounds as the others, and in those only one thread would have work. So
//! a large generation also *carries* them over into the next ones.
//!
//! All this depends only on counts. The first rounds of both halves see the rules from the start of the
//! generation, as do the workers of a cluster.

use std::collections::VecDeque;
use std::ops::Range;

use super::walker::Walker;
use crate::search::session::{SearchError, Session};
use crate::search::task::{Queries, Task};

/// The walks of a large generation, at least.
const MIN_LARGE_WALKS: u64 = 32;
/// It carries over at most one in this many.
const CARRIED_SHARE: u64 = 8;
/// A walk ends at the latest in this many generations after its own.
const MAX_DELAY: usize = 3;

/// How a large generation runs.
#[derive(Clone, Copy)]
pub struct Pipeline {
    /// It may leave this many walks unfinished, if they have at least this number.
    max_carried: usize,
    min_carried_number: u64,
}

/// The numbers of the first walks of the last `MAX_DELAY` generations.
#[derive(Default)]
pub struct RecentGenerations(VecDeque<u64>);

impl RecentGenerations {
    /// Adds the generation with these walks. Returns `None` if it is small.
    pub fn add(&mut self, numbers: &Range<u64>, is_last: bool) -> Option<Pipeline> {
        if self.0.len() == MAX_DELAY {
            self.0.pop_front();
        }
        self.0.push_back(numbers.start);
        let size = numbers.end - numbers.start;
        let max_carried = if is_last { 0 } else { (size / CARRIED_SHARE) as usize };
        (size >= MIN_LARGE_WALKS).then_some(Pipeline { max_carried, min_carried_number: self.0[0] })
    }
}

impl Pipeline {
    /// Runs rounds until the walks have ended, or can be carried over. After a violation, it ends once all
    /// walks before that one have. Returns the queries of the last round, unless they are answered.
    pub fn run(self, session: &mut Session, walkers: &mut [Walker]) -> Result<Queries, SearchError> {
        if session.refinement.is_some() {
            return session.run_to_completion(walkers).map(|()| Queries::default());
        }
        walkers.sort_by_cached_key(|walker| walker.plan.number % 2);
        let middle = walkers.partition_point(|walker| walker.plan.number % 2 == 0);
        let (halves, mut queries) = ([0..middle, middle..walkers.len()], Queries::default());
        for round in 0.. {
            let running = &mut walkers[halves[round % 2].clone()];
            if queries.is_empty() {
                session.run_round(running)?;
            } else {
                session.run_round_and_answer(running, queries)?;
            }
            queries = Queries::take_from(running);
            queries.drop_answered(&session.space.read_rules());
            if round > 0 && (walkers.iter().any(Task::has_finding) || self.can_end(walkers)) {
                break;
            }
            session.poll()?;
        }
        if !walkers.iter().any(Task::has_finding) {
            return Ok(queries);
        }
        if !queries.is_empty() {
            session.answer_and_journal(queries)?;
        }
        session.run_to_completion(walkers).map(|()| Queries::default())
    }

    fn can_end(self, walkers: &[Walker]) -> bool {
        let mut pending = walkers.iter().filter(|walker| walker.is_pending());
        pending.clone().count() <= self.max_carried
            && pending.all(|walker| walker.plan.number >= self.min_carried_number)
    }
}
