//! Distributed random walks, with the same result as on one machine.
//!
//! A walk is determined by its number. Workers run batches of walks ahead of the coordinator, and defer each
//! walk that the rules do not cover, or that reaches a new goal or a violation:
//!
//! ```text
//! batch 512..1024   on a worker:       the counts of 510 walks; 600 and 777 are deferred
//!                   the coordinator:   adds the counts, and runs 600 and 777 from their start
//! ```
//!
//! The coordinator takes the batches in order, and runs the deferred walks of each. A walk that was not
//! deferred needed nothing from Python. So Python gets the same queries as in a search on one machine.

use std::collections::VecDeque;
use std::mem::take;

use serde::{Deserialize, Serialize};

use super::messages::Command;
use super::pool::{Transport, WorkerPool};
use crate::search::task::Task;
use crate::search::walks::{Batch, RandomWalks, Summary};
use crate::search::{SearchError, Session};

/// A worker's result for one batch of walks.
#[derive(Default, Serialize, Deserialize)]
pub struct BatchResult {
    /// The numbers of the walks that the coordinator must run.
    deferred: Vec<u64>,
    /// The counts of the other walks.
    summary: Summary,
}

/// The batches for one worker.
#[derive(Serialize, Deserialize)]
pub struct WalkCommand {
    walks: RandomWalks,
    batches: Vec<Batch>,
    /// The coordinator estimates the number of distinct states from a sample, which is smaller at a higher
    /// level. A worker uses the same level, so that it sends no states outside that sample.
    level: u32,
}

impl WalkCommand {
    /// Runs the batches on a worker.
    pub fn execute(self, session: &mut Session) -> Result<Vec<BatchResult>, SearchError> {
        let mut results = Vec::new();
        for batch in self.batches {
            let mut walkers = self.walks.create_walkers(batch.collect());
            // A walker that lacks a rule stays pending.
            session.run_round(&mut walkers)?;
            let mut result = BatchResult::default();
            result.summary.states.level = self.level;
            for walker in walkers {
                let has_goal = walker.satisfied.iter().any(|&goal| !session.reached_goals.contains(goal));
                if has_goal || walker.has_finding() || walker.is_pending() {
                    result.deferred.push(walker.plan.number);
                } else {
                    walker.add_to(&mut result.summary);
                }
            }
            results.push(result);
        }
        Ok(results)
    }
}

/// The coordinator's side of distributed walks.
pub struct DistributedWalks {
    pool: WorkerPool,
    /// The results of the next batches.
    prefetched: VecDeque<BatchResult>,
}

impl DistributedWalks {
    pub fn new(transport: Box<dyn Transport>) -> DistributedWalks {
        DistributedWalks { pool: WorkerPool::new(transport), prefetched: VecDeque::new() }
    }

    /// Adds the counts of `batches[0]` to the summary, and returns its deferred walks. The later `batches`
    /// may be run ahead.
    pub(crate) fn run_next(
        &mut self,
        session: &Session,
        walks: &RandomWalks,
        batches: &[Batch],
        summary: &mut Summary,
    ) -> Result<Vec<u64>, SearchError> {
        let result = loop {
            if let Some(result) = self.prefetched.pop_front() {
                break result;
            }
            let attempt = self.prefetch(session, walks, batches, summary.states.level);
            self.prefetched.extend(self.pool.handle_loss(attempt)?.into_iter().flatten().flatten());
        };
        // Running the deferred walks may add rules or reach goals, so the workers will need an update.
        self.pool.is_up_to_date &= result.deferred.is_empty();
        summary.merge(result.summary);
        Ok(result.deferred)
    }

    /// Has the workers run the first few of `batches`. Returns the results of each worker.
    fn prefetch(
        &mut self,
        session: &Session,
        walks: &RandomWalks,
        batches: &[Batch],
        level: u32,
    ) -> Result<Vec<Vec<BatchResult>>, SearchError> {
        self.pool.ensure_started()?;
        // Each worker gets enough batches for about `states_per_worker` steps, and its batches are
        // consecutive. So the replies, joined in the order of the workers, are in the order of the batches.
        let steps = (batches[0].end - batches[0].start).saturating_mul(walks.length as u64);
        let max_batches = self.pool.states_per_worker.div_ceil(steps) * self.pool.size as u64;
        let part_of = self.pool.split(0..max_batches.min(batches.len() as u64));
        // The results of direct runs are taken out of the rules while those are sent. Before the coordinator
        // reaches a batch, a tracked run may replace such a result. A walk on one machine could then make
        // queries that a worker with the old result would not make. Without the result, the worker defers the
        // walk instead.
        let write_rules = || session.space.rules.write().expect("rules are not poisoned");
        let direct = take(&mut write_rules().direct);
        let replies = self.pool.send(session, |worker| {
            let batches = part_of(worker).map(|position| batches[position as usize].clone()).collect();
            Command::Walk(Box::new(WalkCommand { walks: walks.clone(), batches, level }))
        });
        write_rules().direct = direct;
        replies
    }
}
