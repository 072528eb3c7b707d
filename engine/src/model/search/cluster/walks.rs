//! Distributed random walks.
//!
//! Workers run batches of walks ahead of the coordinator, as far as the known rules allow. The coordinator
//! reruns each walk that meets a query, a goal or a finding, in batch order, and counts the states of all
//! walks. The result is therefore that of a local run.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

use super::messages::Command;
use super::pool::{Transport, WorkerPool};
use crate::model::search::report::{Report, Tally};
use crate::model::search::task::Task;
use crate::model::search::{RandomWalks, SearchError, Session};
use crate::model::store::PackedStates;
use crate::util::budget::StopReason;

/// A worker's result for one batch of walks.
#[derive(Serialize, Deserialize)]
pub struct BatchResult {
    /// The walks that the worker left unfinished.
    deferred: Vec<u64>,
    /// The counts of the finished walks.
    tally: Tally,
    depth: i64,
    states: PackedStates,
}

/// Runs one batch on a worker.
pub fn run_batch_on_worker(
    session: &mut Session,
    walks: &RandomWalks,
    batch: u64,
) -> Result<BatchResult, SearchError> {
    session.clear();
    let mut walkers = walks.create_walkers(session, walks.batch_members(batch));
    let (mut deferred, mut tally, mut depth) = (Vec::new(), Tally::default(), -1);
    while !walkers.is_empty() {
        depth += 1;
        walkers.iter_mut().for_each(|walker| walker.is_at_length_limit = depth as u64 == walks.length);
        session.run_round(&mut walkers)?;
        walkers.retain_mut(|walker| {
            let has_goal = walker.goals.drain(..).any(|goal| !session.reached_goals.contains(goal));
            if has_goal || walker.has_finding() || walker.is_pending() {
                deferred.push(walker.number);
                return false;
            }
            if walker.has_ended {
                tally.add(&walker.tally)
            } else {
                walker.commit_step(session)
            }
            !walker.has_ended
        });
    }
    deferred.sort_unstable();
    Ok(BatchResult { deferred, tally, depth, states: session.space.pack_all() })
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

    /// Adds the next batch to the report.
    pub fn run_batch(
        &mut self,
        session: &mut Session,
        walks: &RandomWalks,
        batch: u64,
        report: &mut Report,
    ) -> Result<(), SearchError> {
        let result = loop {
            if let Some(result) = self.prefetched.pop_front() {
                break result;
            }
            let attempt = self.prefetch(session, walks, batch);
            self.prefetched.extend(self.pool.handle_loss(attempt)?.into_iter().flatten().flatten());
        };
        self.pool.is_up_to_date &= result.deferred.is_empty();
        let saved = (report.clone(), session.reached_goals.clone());
        walks.run_walkers(session, result.deferred, report)?;
        if report.finding.is_some() {
            // The other walks count only up to the step of the finding, so rerun the whole batch.
            let mut rerun;
            (rerun, session.reached_goals) = saved;
            session.reset_expanders();
            walks.run_walkers(session, walks.batch_members(batch), &mut rerun)?;
            *report = rerun;
            return Ok(());
        }
        if !session.has_room_for(result.states.len()) {
            return Err(StopReason::Memory.into());
        }
        session.space.insert_packed(&result.states);
        report.tally.add(&result.tally);
        report.depth = report.depth.max(result.depth);
        Ok(())
    }

    fn prefetch(
        &mut self,
        session: &Session,
        walks: &RandomWalks,
        first: u64,
    ) -> Result<Vec<Vec<BatchResult>>, SearchError> {
        self.pool.ensure_started()?;
        let steps = (walks.batch_members(first).count() as u64).saturating_mul(walks.length);
        let max_batches = self.pool.states_per_worker.div_ceil(steps) * self.pool.size as u64;
        // Ramp up slowly: at first every walk has queries, so running far ahead would be wasted.
        let part = self.pool.split(first..walks.batch_count().min(first + max_batches.min(first + 1)));
        self.pool.send(session, |worker| Command::Walk(walks.clone(), part(worker)))
    }
}
