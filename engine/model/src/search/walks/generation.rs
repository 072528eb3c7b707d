//! The rounds of one generation of walks.
//!
//! While Python answers the queries of a round, the other threads examine the walks that have ended in it.
//!
//! A few walks need many times as many rounds as the others, and in those only one thread would have work. So
//! a large generation *carries* them over into the next ones:
//!
//! ```text
//! round               1     2     3    4   | 1
//! walks that run    800   390   210  130   | 90 + 820
//! ```

use std::collections::VecDeque;
use std::ops::Range;

use dscheck_util::threads::in_background_of;

use super::walker::Walker;
use crate::search::session::{SearchError, Session};
use crate::search::task::Task;

/// A generation carries over at most one in this many of its walks, and none if it has fewer than the minimum.
const CARRIED_SHARE: u64 = 8;
const MIN_CARRYING_WALKS: u64 = 128;
/// A walk ends at the latest in this many generations after its own.
const MAX_DELAY: usize = 3;

/// Which walks a generation may leave unfinished. The default is none.
#[derive(Clone, Copy, Default)]
pub struct CarryLimit {
    count: usize,
    min_number: u64,
}

impl CarryLimit {
    fn allows(self, walkers: &[Walker]) -> bool {
        let mut pending = walkers.iter().filter(|walker| walker.is_pending());
        pending.clone().count() <= self.count
            && pending.all(|walker| walker.plan.number >= self.min_number)
            && !walkers.iter().any(Task::has_finding)
    }
}

/// The numbers of the first walks of the last `MAX_DELAY` generations.
#[derive(Default)]
pub struct RecentGenerations(VecDeque<u64>);

impl RecentGenerations {
    /// Adds the generation with these walks, and returns its limit.
    pub fn add(&mut self, numbers: &Range<u64>) -> CarryLimit {
        if self.0.len() == MAX_DELAY {
            self.0.pop_front();
        }
        self.0.push_back(numbers.start);
        let size = numbers.end - numbers.start;
        let count = if size < MIN_CARRYING_WALKS { 0 } else { size / CARRIED_SHARE };
        CarryLimit { count: count as usize, min_number: self.0[0] }
    }
}

/// Runs rounds until all walks up to the first violation have ended, or the others can be carried over.
pub fn run_rounds(session: &mut Session, walkers: &mut [Walker], limit: CarryLimit) -> Result<(), SearchError> {
    loop {
        let queries = session.collect_queries(walkers)?;
        let (is_last, variables) = (queries.is_none(), session.space.read_rules().variables.clone());
        let ended: Vec<_> = walkers.iter_mut().filter(|walker| walker.needs_examination()).collect();
        // Nothing that a walker keeps depends on a layout, so none has to restart.
        let answer = || queries.map_or(Ok(false), |queries| session.answer_and_journal(queries));
        in_background_of(answer, ended.into_iter(), |walker| walker.examine(&variables))?;
        if is_last || limit.allows(walkers) {
            return Ok(());
        }
        session.poll()?;
    }
}
