//! Random walks (simulation). They prove nothing, but reach deep states early.
//!
//! A batch of a few hundred walkers advances in lockstep, so that their queries to Python are batched too.

use std::error::Error;
use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::report::{Report, Tally, Termination};
use super::session::{SearchError, Session};
use super::walker::Walker;
use crate::util::budget::StopReason;

/// The number of walkers that advance in lockstep.
const BATCH_WALKERS: u64 = 256;

/// The parameters of a simulation: `count` walks of at most `length` steps.
#[derive(Clone, Serialize, Deserialize)]
pub struct RandomWalks {
    pub initial: Vec<Vec<u32>>,
    pub count: u64,
    pub length: u64,
    pub seed: u64,
}

impl RandomWalks {
    /// Calls `run_batch` for each batch in turn, until one has a finding.
    pub fn run(
        &self,
        session: &mut Session,
        mut run_batch: impl FnMut(&mut Session, u64, &mut Report) -> Result<(), SearchError>,
    ) -> Result<Report, Box<dyn Error + Send + Sync>> {
        let mut report = Report {
            stop: Termination::Walks,
            finding: None,
            trace: Vec::new(),
            states: 0,
            depth: -1,
            frontier: 0,
            tally: Tally::default(),
            goals: Vec::new(),
            bytes: 0,
            levels: Vec::new(),
            stored: Vec::new(),
            previous_elapsed: Duration::ZERO,
        };
        for batch in 0..self.batch_count() {
            report.stop = match run_batch(session, batch, &mut report) {
                Err(SearchError::Failure(error)) => return Err(error),
                _ if report.finding.is_some() => Termination::Violation,
                Err(SearchError::Stop(stop)) => stop,
                Ok(()) => continue,
            };
            break;
        }
        session.sync();
        report.states = session.space.store.len() as u64;
        report.bytes = session.space.store.bytes() as u64;
        Ok(report)
    }

    pub fn batch_count(&self) -> u64 {
        self.count.div_ceil(BATCH_WALKERS)
    }

    /// Returns the numbers of the walkers in a batch.
    pub fn batch_members(&self, batch: u64) -> Range<u64> {
        batch * BATCH_WALKERS..self.count.min((batch + 1) * BATCH_WALKERS)
    }

    /// Creates walkers in their initial states.
    pub(super) fn create_walkers(
        &self,
        session: &mut Session,
        numbers: impl IntoIterator<Item = u64>,
    ) -> Vec<Walker> {
        let space = &mut session.space;
        if space.store.len() == 0 {
            for values in &self.initial {
                space.insert(values);
            }
        }
        let start = |index: usize| {
            space.store.find(&space.encode(&self.initial[index])).expect("they were stored first")
        };
        numbers.into_iter().map(|number| Walker::new(self.seed, number, self.initial.len(), start)).collect()
    }

    /// Advances walkers in lockstep until all have ended or one has a finding.
    pub fn run_walkers(
        &self,
        session: &mut Session,
        numbers: impl IntoIterator<Item = u64>,
        report: &mut Report,
    ) -> Result<(), SearchError> {
        let mut walkers = self.create_walkers(session, numbers);
        for depth in 0..=self.length {
            walkers.iter_mut().for_each(|walker| walker.is_at_length_limit = depth == self.length);
            session.run_to_completion(&mut walkers)?;
            for walker in &mut walkers {
                report.tally.add(&std::mem::take(&mut walker.tally));
                for tree in walker.goals.drain(..) {
                    if !session.reached_goals.contains(tree) {
                        session.reached_goals.insert(tree);
                        report.goals.push((tree, -1));
                    }
                }
                if let Some(finding) = walker.finding.take() {
                    report.trace = walker.build_trace(session, &finding);
                    report.finding = Some(finding);
                    return Ok(());
                }
            }
            walkers.retain(|walker| !walker.has_ended);
            if !session.has_room_for(walkers.len()) {
                return Err(StopReason::Memory.into());
            }
            for walker in &mut walkers {
                walker.commit_step(session);
                report.tally.add(&std::mem::take(&mut walker.tally));
            }
            report.depth = report.depth.max(depth as i64);
            session.progress.states = session.space.store.len() as u64;
            session.progress.transitions = report.tally.transitions;
            session.progress.depth = depth;
            session.progress.bytes = session.space.store.bytes() as u64;
            session.poll()?;
            if walkers.is_empty() {
                break;
            }
        }
        Ok(())
    }
}
