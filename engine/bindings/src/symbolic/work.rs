//! Runs an operation on decision diagrams (MDDs) so that a limit or Ctrl-C can stop it.
//!
//! One operation can take minutes, and needs a large stack. So it runs on a thread of its own, while the
//! calling thread checks the limits and Python's signals, and reports progress. To stop the operation, it
//! raises the abort flag, which the operation tests.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{RecvTimeoutError, channel};
use std::time::{Duration, Instant};

use dscheck_model::symbolic::{AbortReason, SetId, SymbolicSpace};
use dscheck_util::budget::Limits;
use dscheck_util::memory::stack_allowance;
use pyo3::exceptions::{PyException, PyKeyboardInterrupt, PyRuntimeError, PyValueError};
use pyo3::prelude::*;

use super::roots::StateSet;
use super::{Diagrams, abort_reason_name};
use crate::host::PROGRESS_INTERVAL;

/// MDD operations recurse once per variable of the state, so they need a large stack.
const STACK_BYTES: usize = 1 << 28;
/// The smallest stack size, used if `ulimit` leaves too little address space.
const MIN_STACK_BYTES: usize = 1 << 24;
/// Time between checks of limits, signals and progress.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Garbage collection discards cached results, so it runs only if the diagrams are large in both bytes and
/// nodes. This is the threshold in bytes, unless a quarter of their memory limit is less.
const GC_MIN_BYTES: usize = 1 << 30;
/// The threshold in nodes, unless twice the number that survived the last collection (`in_use`) is more.
const GC_MIN_NODES: usize = 1 << 18;

#[derive(Default)]
pub struct Supervision {
    pub limits: Limits,
    pub progress: Option<Py<PyAny>>,
    pub last_progress: Option<Instant>,
}

pyo3::create_exception!(_engine, Aborted, PyException, "An MDD operation was aborted.");

impl Diagrams {
    /// Runs `job` on the nodes of `sets`. Raises `Aborted` if it was aborted, as its result is then invalid.
    pub(super) fn work<T: Send, const N: usize>(
        &self,
        py: Python<'_>,
        sets: [&StateSet; N],
        job: impl FnOnce(&mut SymbolicSpace, [SetId; N]) -> T + Send,
    ) -> PyResult<T> {
        match self.run_partial(py, sets, job)? {
            (result, None) => Ok(result),
            (_, Some(reason)) => Err(Aborted::new_err(abort_reason_name(reason))),
        }
    }

    /// Like `work`, for a job whose result is a set.
    pub(super) fn compute_set<const N: usize>(
        &self,
        py: Python<'_>,
        sets: [&StateSet; N],
        job: impl FnOnce(&mut SymbolicSpace, [SetId; N]) -> SetId + Send,
    ) -> PyResult<StateSet> {
        Ok(self.hold(self.work(py, sets, job)?))
    }

    /// Runs `job`. Returns its possibly partial result and the abort reason, if any.
    pub(super) fn run_partial<T: Send, const N: usize>(
        &self,
        py: Python<'_>,
        sets: [&StateSet; N],
        job: impl FnOnce(&mut SymbolicSpace, [SetId; N]) -> T + Send,
    ) -> PyResult<(T, Option<AbortReason>)> {
        if sets.iter().any(|set| !Arc::ptr_eq(&self.roots, &set.roots)) {
            return Err(PyValueError::new_err("a set belongs to other diagrams"));
        }
        // The ids of the sets are read inside the closure, because `in_thread` may collect garbage first.
        let mut result = None;
        let work = |space: &mut SymbolicSpace| result = Some(job(space, sets.map(StateSet::node)));
        let abort_reason = self.in_thread(py, Box::new(work))?;
        Ok((result.expect("the work was done"), abort_reason))
    }

    /// Runs `work` on a thread with a large stack while this thread polls. The closure is boxed so that this
    /// function is compiled only once.
    fn in_thread(
        &self,
        py: Python<'_>,
        work: Box<dyn FnOnce(&mut SymbolicSpace) + Send + '_>,
    ) -> PyResult<Option<AbortReason>> {
        py.detach(|| {
            let mut space = self.lock();
            let in_use = *self.in_use.lock().expect("the lock is not poisoned");
            let is_large = space.mdd.bytes() > GC_MIN_BYTES.min(space.max_bytes / 4);
            if is_large && space.mdd.len() > GC_MIN_NODES.max(in_use * 2) {
                self.collect(&mut space);
            }
            let (done, wait) = channel();
            let space = &mut *space;
            std::thread::scope(|scope| {
                let stack = stack_allowance().clamp(MIN_STACK_BYTES, STACK_BYTES);
                // The size is rounded down to a power of two, so that an earlier thread's stack can be
                // reused.
                let builder = std::thread::Builder::new().stack_size(1 << stack.ilog2());
                let started = builder.spawn_scoped(scope, move || {
                    work(space);
                    let _ = done.send(()); // a dropped receiver is harmless
                });
                let worker = started.map_err(|_| Aborted::new_err(abort_reason_name(AbortReason::Memory)))?;
                // `failure` is the first exception of a signal handler or of the progress callback. `poll`
                // has then raised the abort flag, and this loop only waits for the worker to stop.
                let mut failure = Ok(());
                while let Err(RecvTimeoutError::Timeout) = wait.recv_timeout(POLL_INTERVAL) {
                    if failure.is_ok() {
                        failure = self.poll();
                    }
                }
                worker.join().map_err(|_| PyRuntimeError::new_err("the diagrams' work panicked"))?;
                let abort_reason = self.abort.reason();
                self.abort.clear();
                match failure {
                    Ok(()) => Ok(abort_reason),
                    // Ctrl-C is delivered only once, and would be lost if another reason were returned.
                    Err(error) if Python::attach(|py| error.is_instance_of::<PyKeyboardInterrupt>(py)) => {
                        Ok(Some(AbortReason::Interrupted))
                    }
                    Err(error) => Err(error),
                }
            })
        })
    }

    /// Aborts the operation if a limit is reached or Python raises an exception, and reports progress if due.
    fn poll(&self) -> PyResult<()> {
        let mut supervision = self.supervision.lock().expect("the lock is not poisoned");
        if supervision.limits.is_expired() {
            self.abort.raise(AbortReason::Time);
        }
        if supervision.limits.check_memory(0).is_err() {
            self.abort.raise(AbortReason::Memory);
        }
        let is_due = supervision.last_progress.is_none_or(|last| last.elapsed() >= PROGRESS_INTERVAL);
        Python::attach(|py| {
            let mut outcome = py.check_signals();
            if let (Some(callback), true, Ok(())) = (&supervision.progress, is_due, &outcome) {
                let nodes = self.abort.nodes.load(Ordering::Relaxed);
                outcome = callback.call1(py, (nodes,)).map(drop);
            }
            if is_due {
                supervision.last_progress = Some(Instant::now());
            }
            outcome.inspect_err(|_| self.abort.raise(AbortReason::Interrupted))
        })
    }
}
