//! Distributed random walks, with the same result as on one machine.
//!
//! A walk is determined by its plan. The workers run those of a generation, and defer each walk that the
//! footprints do not cover, or that reaches a new goal or a violation:
//!
//! ```text
//! walks 512..1024   on a worker:       the counts of 510 walks; 600 and 777 are deferred
//!                   the coordinator:   adds the counts, and runs 600 and 777 from their start
//! ```
//!
//! A walk that was not deferred needed nothing from Python. So Python gets the same queries as in a search on
//! one machine.

use std::mem::take;

use dscheck_util::hashing::FastSet;
use serde::{Deserialize, Serialize};

use super::messages::Command;
use super::pool::{Transport, WorkerPool};
use crate::search::task::Task;
use crate::search::walks::{RandomWalks, Summary, WalkPlan, Walker};
use crate::search::{SearchError, Session};

#[derive(Default, Serialize, Deserialize)]
pub struct WalkReply {
    /// The numbers of the walks that the coordinator must run.
    deferred: Vec<u64>,
    /// The counts of the other walks.
    summary: Summary,
}

/// The walks for one worker.
#[derive(Serialize, Deserialize)]
pub struct WalkCommand {
    walks: RandomWalks,
    plans: Vec<WalkPlan>,
    /// The coordinator estimates the number of distinct states from a sample, which is smaller at a higher
    /// level. A worker uses the same level, so that it sends no states outside that sample.
    level: u32,
}

impl WalkCommand {
    /// Runs the walks on a worker.
    pub fn execute(self, session: &mut Session) -> Result<WalkReply, SearchError> {
        let mut walkers: Vec<Walker> =
            self.plans.into_iter().map(|plan| Walker::new(&self.walks, plan)).collect();
        // A walker that lacks a rule stays pending.
        session.run_round(&mut walkers)?;
        let mut reply = WalkReply::default();
        reply.summary.states.level = self.level;
        for walker in walkers {
            let has_goal = walker.satisfied.iter().any(|&goal| !session.reached_goals.contains(goal));
            if has_goal || walker.has_finding() || walker.is_pending() || !walker.is_covered {
                reply.deferred.push(walker.plan.number);
            } else {
                walker.into_counts().add_to(&mut reply.summary);
            }
        }
        Ok(reply)
    }
}

/// The coordinator's side of distributed walks.
pub struct DistributedWalks {
    pool: WorkerPool,
}

impl DistributedWalks {
    pub fn new(transport: Box<dyn Transport>) -> DistributedWalks {
        DistributedWalks { pool: WorkerPool::new(transport) }
    }

    /// Has the workers run some walks, and adds their counts to the summary. Leaves the deferred ones in
    /// `plans`. The coordinator will run those, and others if it `has_carried_walks`.
    pub(crate) fn run(
        &mut self,
        session: &mut Session,
        walks: &RandomWalks,
        plans: &mut Vec<WalkPlan>,
        has_carried_walks: bool,
        summary: &mut Summary,
    ) -> Result<(), SearchError> {
        session.space.sync(); // the workers get a layout with the rules
        let replies = loop {
            let attempt = self.send(session, walks, plans, summary.states.level);
            if let Some(replies) = self.pool.handle_loss(attempt)? {
                break replies;
            }
        };
        let mut deferred = FastSet::default();
        for reply in replies {
            deferred.extend(reply.deferred);
            summary.merge(reply.summary);
        }
        plans.retain(|plan| deferred.contains(&plan.number));
        // The coordinator's walks may add rules or reach goals, so the workers will need an update.
        self.pool.is_up_to_date &= plans.is_empty() && !has_carried_walks;
        Ok(())
    }

    fn send(
        &mut self,
        session: &Session,
        walks: &RandomWalks,
        plans: &[WalkPlan],
        level: u32,
    ) -> Result<Vec<WalkReply>, SearchError> {
        self.pool.ensure_started()?;
        let part_of = self.pool.split(0..plans.len() as u64);
        // A walk that needs a direct result is deferred, so those are not sent with the rules.
        let direct = take(&mut session.space.write_rules().direct);
        let replies = self.pool.send(session, |worker| {
            let plans = part_of(worker).map(|position| plans[position as usize].clone()).collect();
            Command::Walk(Box::new(WalkCommand { walks: walks.clone(), plans, level }))
        });
        session.space.write_rules().direct = direct;
        replies
    }
}
