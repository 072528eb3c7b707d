//! Advances a list of tasks once, on several threads. Each thread has its own `Expander`, and takes the next
//! free task whenever it has finished one.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

use dscheck_util::memory::{STACK_BYTES, stack_allowance};

use super::SearchError;
use crate::expand::Expander;
use crate::search::task::{Context, Task};

/// Distributes the tasks over the expanders, one thread each. The calling thread also works. It polls between
/// tasks. If a poll fails, it sets `context.stop`, which makes all tasks return early. A task sets that flag
/// too if it sees the deadline pass, and a last poll then turns that into the error.
pub fn run_parallel<T: Task>(
    context: &Context,
    expanders: &mut [Expander],
    tasks: &mut [&mut T],
    mut poll: impl FnMut() -> Result<(), SearchError>,
) -> Result<(), SearchError> {
    let (first, others) = expanders.split_first_mut().expect("there is at least one worker");
    let spawned = others.len().min(tasks.len().saturating_sub(1));
    let spawned = if spawned > 0 { spawned.min(stack_allowance() / STACK_BYTES) } else { 0 };
    // `claimed` is the index of the next free task, so each thread gets its tasks in increasing order.
    let queue: Vec<Mutex<&mut T>> = tasks.iter_mut().map(|task| Mutex::new(&mut **task)).collect();
    let claimed = AtomicUsize::new(0);
    let claim = || queue.get(claimed.fetch_add(1, Ordering::Relaxed));
    let do_task = |task: &Mutex<&mut T>, expander: &mut Expander| {
        task.lock().expect("a task is claimed once").advance(context, expander);
    };
    let outcome = std::thread::scope(|scope| {
        for expander in &mut others[..spawned] {
            // If a thread cannot be started, the others do its share.
            let _ = std::thread::Builder::new().stack_size(STACK_BYTES).spawn_scoped(scope, || {
                while let Some(task) = claim() {
                    do_task(task, expander);
                }
            });
        }
        let mut outcome = Ok(());
        while let Some(task) = claim() {
            if outcome.is_ok() {
                outcome = poll();
                context.stop.fetch_or(outcome.is_err(), Ordering::Relaxed);
            }
            do_task(task, first);
        }
        outcome
    });
    if outcome.is_ok() && context.stop.load(Ordering::Relaxed) { poll() } else { outcome }
}
