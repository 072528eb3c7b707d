//! A round of walks that runs while Python answers the queries of other walks.
//!
//! Its result is that of running the round first, and answering afterwards. One thread does just that. With
//! more, the round reads a replica of the rules, so it cannot see what Python adds meanwhile.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use dscheck_util::threads::{in_background_of, thread_count};

use super::{Polling, SearchError, Session};
use crate::expand::Expander;
use crate::search::space::StateSpace;
use crate::search::task::{Context, Queries, Task};

impl Session<'_> {
    /// The tasks must use only the rules, and there must be no refinement.
    pub(crate) fn run_round_and_answer<T: Task>(
        &mut self,
        tasks: &mut [T],
        queries: Queries,
    ) -> Result<(), SearchError> {
        assert!(self.refinement.is_none(), "a replica lacks the abstract model");
        if thread_count() == 1 || !tasks.iter().any(Task::is_pending) {
            self.run_round(tasks)?;
            return self.answer_and_journal(queries).map(drop);
        }
        let replica = self.replica.take().unwrap_or_else(|| StateSpace::new(Arc::default()));
        self.space.read_rules().replicate_for_walks(&mut replica.write_rules());
        let outcome = self.overlap(&replica, tasks, queries);
        self.replica = Some(replica);
        outcome
    }

    fn overlap<T: Task>(
        &mut self,
        replica: &StateSpace,
        tasks: &mut [T],
        queries: Queries,
    ) -> Result<(), SearchError> {
        let rules = replica.read_rules();
        self.reached_goals.resize(rules.forest.trees.len());
        let (reached_goals, stop) = (self.reached_goals.clone(), AtomicBool::new(false));
        let context = Context {
            snapshot: &replica.snapshot(&rules, &reached_goals, T::NEEDS_WORDS),
            refinement: None,
            stop: &stop,
            limits: self.options.limits,
            check_deadlock: self.options.check_deadlock,
        };
        let mut pending = Vec::from_iter(tasks.iter_mut().filter(|task| task.is_pending())).into_iter();
        let mut expanders = std::mem::take(&mut self.expanders);
        let advance = |expander: &mut Expander, task: &mut T| task.advance(&context, expander);
        let answer = || self.answer_and_journal(queries).inspect_err(|_| stop.store(true, Ordering::Relaxed));
        let outcome = in_background_of(answer, &mut expanders, &mut pending, advance).and_then(|_| {
            let polling = Polling { poller: &mut self.poller, host: self.host, progress: &self.progress };
            polling.run_section(&context, &mut expanders, pending, advance)
        });
        self.expanders = expanders;
        outcome
    }
}
