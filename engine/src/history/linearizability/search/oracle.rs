//! Gives the search the transitions of the sequential specification, and enforces the search's limits.
//!
//! Calling Python is slow. So transitions are cached, and missing ones are fetched in batches:
//!
//! ```text
//! oracle.request(state, class);   // for each transition that will be needed
//! oracle.flush()?;                // calls Python for those that are not cached
//! oracle.entry(state, class)      // the successor states
//! ```

use std::error::Error;
use std::time::{Duration, Instant};

use super::step_cache::{SpecStepCache, StepEntry};
use crate::util::budget::{Limits, Poller, StopReason};

/// The reason why a search stopped without a verdict.
pub enum SearchStop {
    /// The time or memory limit was reached, or the user interrupted.
    Budget(StopReason),
    /// More operations are in progress at once than the search's bit sets can hold.
    TooManyOpen,
    /// Another object already violates linearizability.
    ViolationFound,
    /// `StepOracle::step_limit` was reached.
    StepLimit,
    /// The specification raised an exception.
    Failed(Box<dyn Error + Send + Sync>),
}

pub trait SpecCallback {
    /// Returns the successor states of each (state, class). There are none if the class's result is
    /// impossible in that state, and there may be several if the specification is nondeterministic.
    fn compute_successors(&self, pairs: &[(u32, u32)]) -> Result<Vec<Vec<u32>>, SearchStop>;
    /// Called periodically; an error stops the search.
    fn poll(&self) -> Result<(), SearchStop>;
}

const POLL_INTERVAL: Duration = Duration::from_millis(30);
/// The batch size grows while a batch takes less than this. After a slower batch, it falls back to 1.
const TARGET_BATCH_DURATION: Duration = Duration::from_millis(2);
/// The factor by which it grows, and its limit.
const BATCH_GROWTH: usize = 16;
const MAX_BATCH_SIZE: usize = 1 << 12;
/// Units of work between two checks of the limits; a power of two.
const STEPS_PER_CHECK: u64 = 512;

pub struct StepOracle<'a> {
    pub cache: &'a mut SpecStepCache,
    callback: &'a dyn SpecCallback,
    limits: Limits,
    /// The units of work so far: the calls of `tick`, not transitions. The search is stopped soon after this
    /// reaches `step_limit`.
    pub step_count: u64,
    pub step_limit: u64,
    /// Checks `limits`, and returns true once per `POLL_INTERVAL`, when the callback is to be polled.
    poller: Poller,
    missing: Vec<(u32, u32)>,
    /// The number of transitions to query per callback.
    batch_size: usize,
}

impl<'a> StepOracle<'a> {
    pub fn new(cache: &'a mut SpecStepCache, callback: &'a dyn SpecCallback, limits: Limits) -> Self {
        StepOracle {
            cache,
            callback,
            limits,
            step_count: 0,
            step_limit: u64::MAX,
            poller: Poller::new(POLL_INTERVAL),
            missing: Vec::new(),
            batch_size: 1,
        }
    }

    /// Counts one unit of work.
    #[inline]
    pub fn tick(&mut self) -> Result<(), SearchStop> {
        self.step_count += 1;
        if self.step_count & (STEPS_PER_CHECK - 1) == 0 { self.check_limits() } else { Ok(()) }
    }

    #[cold]
    fn check_limits(&mut self) -> Result<(), SearchStop> {
        if self.step_count >= self.step_limit {
            return Err(SearchStop::StepLimit);
        }
        if self.poller.poll(&self.limits).map_err(SearchStop::Budget)? {
            self.callback.poll()
        } else {
            Ok(())
        }
    }

    /// Queues a transition for the next `flush`, unless it is cached.
    #[inline]
    pub fn request(&mut self, state: u32, class: u32) {
        if !self.cache.entry(state, class).is_cached() {
            self.missing.push((state, class));
        }
    }

    #[inline]
    pub fn flush(&mut self) -> Result<(), SearchStop> {
        if self.missing.is_empty() { Ok(()) } else { self.query_missing() }
    }

    /// The batches are short enough for the limits to be checked often.
    #[cold]
    fn query_missing(&mut self) -> Result<(), SearchStop> {
        let mut missing = std::mem::take(&mut self.missing);
        missing.sort_unstable();
        missing.dedup();
        let mut remaining = missing.as_slice();
        while !remaining.is_empty() {
            let (batch, tail) = remaining.split_at(self.batch_size.min(remaining.len()));
            let start = Instant::now();
            let replies = self.callback.compute_successors(batch)?;
            for (&(state, class), states) in batch.iter().zip(&replies) {
                self.cache.insert(state, class, states);
            }
            // The specification may be slow, so check the limits after every call into Python.
            self.check_limits()?;
            self.batch_size = if start.elapsed() < TARGET_BATCH_DURATION {
                (BATCH_GROWTH * self.batch_size).min(MAX_BATCH_SIZE)
            } else {
                1
            };
            remaining = tail;
        }
        Ok(())
    }

    /// The transition must have been requested and flushed.
    #[inline]
    pub fn entry(&self, state: u32, class: u32) -> StepEntry {
        self.cache.entry(state, class)
    }
}
