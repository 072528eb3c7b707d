//! Divides lists of tasks among threads.
//!
//! ```text
//! with_threads(8, || {
//!     for_each(blocks.iter_mut(), expand);         a *section*: up to 8 threads share the blocks
//!     ...                                          the caller alone; the 7 *helpers* wait
//!     in_background_of(answer, .., walks, go_on);  the caller answers, while the helpers go on
//!     for_each_beside(merge, parts, compress);     the same, and the caller then helps with the rest
//! })
//! ```
//!
//! A section may be shorter than the start of a thread, so helpers are kept until `with_threads` returns.
//! Outside of it, and within another section, the caller does all tasks itself.
//!
//! * `pool`: the helpers;
//! * `ranges`: which thread gets which task;
//! * `timing`: how much of the work could be divided.

mod pool;
mod ranges;
mod timing;

pub use timing::{background_time, parallel_time};

use std::cell::Cell;
use std::iter::{from_fn, once};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use pool::{Pool, Priority};
use ranges::Ranges;
use timing::{BackgroundTimes, TaskTimes};

/// A helper takes background tasks for this long, and then looks for a section.
const BACKGROUND_TURN: Duration = Duration::from_micros(200);

thread_local! {
    /// The pool of the innermost `with_threads`. A section takes it out while it runs.
    static POOL: Cell<Option<Pool>> = const { Cell::new(None) };
}

/// Calls `run`, whose sections use up to `count` threads, including this one.
pub fn with_threads<R>(count: usize, run: impl FnOnce() -> R) -> R {
    let _outer = RestorePool(POOL.replace(Some(Pool::new(count))));
    run()
}

/// Returns the most threads that a section would use here.
pub fn thread_count() -> usize {
    RestorePool(POOL.take()).0.as_ref().map_or(1, Pool::thread_count)
}

/// Calls `work` on each task, and returns when all are done.
pub fn for_each<T: Send>(tasks: impl Iterator<Item = T>, work: impl Fn(T) + Sync) {
    for_each_with(&mut vec![(); thread_count()], tasks, |(), task| work(task), || ());
}

/// Like `for_each`, and returns the results in the order of the tasks.
pub fn map<T: Send, R: Send>(
    tasks: impl ExactSizeIterator<Item = T>,
    work: impl Fn(T) -> R + Sync,
) -> Vec<R> {
    let mut results: Vec<Option<R>> = (0..tasks.len()).map(|_| None).collect();
    for_each(tasks.zip(&mut results), |(task, result)| *result = Some(work(task)));
    results.into_iter().map(|result| result.expect("all tasks are done")).collect()
}

/// Like `for_each`, but gives `work` a state that belongs to its thread, such as a cache. The caller has the
/// first, and calls `poll` before each of its tasks. A thread gets runs of consecutive tasks, but a run may
/// come before its previous one in the list.
pub fn for_each_with<S: Send, T: Send>(
    states: &mut [S],
    tasks: impl Iterator<Item = T>,
    work: impl Fn(&mut S, T) + Sync,
    poll: impl FnMut(),
) {
    let tasks = Vec::from_iter(tasks);
    let threads = states.len().min(thread_count()).min(tasks.len()).max(1);
    let ranges = Ranges::new(tasks, threads);
    run_section(&mut states[..threads], |thread| ranges.claim(thread), work, poll);
}

/// Like `for_each_with`, but takes each task from the iterator only when a thread is ready for it.
pub fn for_each_lazily<S: Send, T>(
    states: &mut [S],
    tasks: impl Iterator<Item = T> + Send,
    work: impl Fn(&mut S, T) + Sync,
) {
    let threads = states.len().min(tasks.size_hint().1.unwrap_or(usize::MAX)).max(1);
    let tasks = Mutex::new(tasks);
    run_section(&mut states[..threads], |_| lock(&tasks).next(), work, || ());
}

/// Calls `foreground` on this thread. Meanwhile, helpers call `work` on tasks from the iterator, except while
/// its sections need them. `states` is as for `for_each_with`. The tasks that they have not begun are left.
pub fn in_background_of<S: Send, T, R>(
    foreground: impl FnOnce() -> R,
    states: &mut [S],
    tasks: &mut (impl ExactSizeIterator<Item = T> + Send),
    work: impl Fn(&mut S, T) + Sync,
) -> R {
    let threads = states.len().min(tasks.len() + 1);
    let helpers = RestorePool(POOL.take()).0.as_mut().map(|pool| pool.prepare(threads));
    let Some(helpers) = helpers.filter(|_| threads > 1) else { return foreground() };
    let states: Vec<Mutex<&mut S>> = states.iter_mut().map(Mutex::new).collect();
    let (tasks, times) = (Mutex::new(tasks), Mutex::new(BackgroundTimes::default()));
    let is_over = AtomicBool::new(false);
    let take_tasks = |thread: usize| {
        let Some(first) = lock(&tasks).next() else { return false };
        let end = Instant::now() + BACKGROUND_TURN;
        let has_time = || !is_over.load(Ordering::Relaxed) && Instant::now() < end;
        let turn = once(first).chain(from_fn(|| if has_time() { lock(&tasks).next() } else { None }));
        let own_times = TaskTimes::measure(turn, |task| work(&mut lock(&states[thread]), task));
        lock(&times).add(own_times);
        true
    };
    helpers.run(Priority::Background, &take_tasks, || {
        let result = foreground();
        is_over.store(true, Ordering::Relaxed);
        result
    })
}

/// Like `for_each`, but this thread first calls `foreground`. The tasks are begun in order, so the longest
/// should come first.
pub fn for_each_beside<T: Send, R>(
    foreground: impl FnOnce() -> R,
    tasks: Vec<T>,
    work: impl Fn(T) + Sync,
) -> R {
    let (tasks, mut states) = (Mutex::new(tasks.into_iter()), vec![(); thread_count()]);
    let mut turns = 0..lock(&tasks).len();
    let next_task = || lock(&tasks).next();
    // This thread joins in while the helpers are still at their tasks.
    let foreground = || {
        let result = foreground();
        for_each_lazily(&mut vec![(); thread_count()], from_fn(next_task), |(), task| work(task));
        result
    };
    in_background_of(foreground, &mut states, &mut turns, |(), _| next_task().into_iter().for_each(&work))
}

/// Runs a thread for each state. `claim` returns the next task of a thread, given its number.
fn run_section<S: Send, T>(
    states: &mut [S],
    claim: impl Fn(usize) -> Option<T> + Sync,
    work: impl Fn(&mut S, T) + Sync,
    mut poll: impl FnMut(),
) {
    let states: Vec<Mutex<&mut S>> = states.iter_mut().map(Mutex::new).collect();
    let times = Mutex::new(TaskTimes::default());
    let take_tasks = |thread: usize, poll: &mut dyn FnMut()| {
        let mut state = lock(&states[thread]);
        let own_times = TaskTimes::measure(from_fn(|| claim(thread)), |task| {
            poll();
            work(&mut state, task);
        });
        lock(&times).add(own_times);
    };
    let help = |thread| {
        take_tasks(thread, &mut || ());
        false
    };
    let mut own = || take_tasks(0, &mut poll);
    let mut pool = RestorePool(POOL.take());
    match &mut pool.0 {
        Some(pool) if states.len() > 1 => pool.prepare(states.len()).run(Priority::Section, &help, own),
        _ => own(),
    }
    lock(&times).record();
}

/// A panic in a task reaches the caller of its section, so a poisoned lock needs no second one.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Makes a pool the current one when it is dropped, also after a panic.
struct RestorePool(Option<Pool>);

impl Drop for RestorePool {
    fn drop(&mut self) {
        POOL.set(self.0.take());
    }
}

#[cfg(test)]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};
    use std::sync::Barrier;
    use std::sync::atomic::AtomicU64;

    use super::*;

    #[test]
    fn each_task_is_done_once() {
        with_threads(16, || {
            for count in (0..2000).map(|section| section % 40) {
                let mut taken = vec![Vec::new(); 16];
                for_each_with(&mut taken, 0..count, |own, task| own.push(task), || ());
                for_each_lazily(&mut taken, count..2 * count, |own, task| own.push(task));
                let mut all = taken.concat();
                all.sort_unstable();
                assert_eq!(all, Vec::from_iter(0..2 * count));
            }
        });
    }

    #[test]
    fn background_tasks_run_beside_the_caller_and_its_sections() {
        with_threads(3, || {
            let (in_background, in_section) = (Barrier::new(2), Barrier::new(2));
            let foreground = || {
                in_background.wait();
                // The caller and the helper that is free each wait in their first task.
                let meet = |first: &mut Option<&Barrier>, _| _ = first.take().map(Barrier::wait);
                for_each_with(&mut [Some(&in_section); 3], 0..3, meet, || ());
                in_background.wait();
                "result"
            };
            let work =
                |(): &mut (), task| (0..2).filter(|_| task == 0).for_each(|_| _ = in_background.wait());
            assert_eq!(in_background_of(foreground, &mut [(); 3], &mut (0..100), work), "result");
        });
    }

    #[test]
    fn each_background_task_is_done_once_or_left() {
        for threads in [1, 2, 16] {
            with_threads(threads, || {
                for count in (0..1000).map(|round| round % 40) {
                    let (mut outer, mut inner, mut taken) =
                        (0..count, count..2 * count, vec![Vec::new(); 32]);
                    let (outer_taken, inner_taken) = taken.split_at_mut(16);
                    let nested =
                        || in_background_of(std::thread::yield_now, inner_taken, &mut inner, Vec::push);
                    in_background_of(nested, outer_taken, &mut outer, Vec::push);
                    let mut all = Vec::from_iter(taken.concat().into_iter().chain(outer).chain(inner));
                    all.sort_unstable();
                    assert_eq!(all, Vec::from_iter(0..2 * count));
                }
            });
        }
    }

    #[test]
    fn the_caller_takes_tasks_after_its_foreground_while_a_helper_is_busy() {
        with_threads(2, || {
            // The helper's first task ends only when another thread has begun the second.
            let (has_begun, both_run) = (Barrier::new(2), Barrier::new(2));
            let work = |task| {
                if task == 0 {
                    has_begun.wait();
                }
                both_run.wait();
            };
            for_each_beside(|| _ = has_begun.wait(), vec![0, 1], work);
        });
    }

    #[test]
    fn each_task_beside_a_foreground_is_done_once() {
        for threads in [1, 2, 16] {
            with_threads(threads, || {
                for count in (0..1000).map(|round| round % 40) {
                    let taken = Mutex::new(Vec::new());
                    let work = |task| lock(&taken).push(task);
                    assert_eq!(for_each_beside(|| count, Vec::from_iter(0..count), work), count);
                    lock(&taken).sort_unstable();
                    assert_eq!(*lock(&taken), Vec::from_iter(0..count));
                }
            });
        }
    }

    #[test]
    fn a_section_within_a_task_has_one_thread() {
        let sum = AtomicU64::new(0);
        with_threads(3, || {
            for_each(0..10, |_| {
                assert_eq!(thread_count(), 1);
                for_each(0..5, |task| _ = sum.fetch_add(task, Ordering::Relaxed));
            });
            assert_eq!(thread_count(), 3);
        });
        assert_eq!((sum.into_inner(), thread_count()), (100, 1));
    }

    #[test]
    fn a_panic_in_any_thread_reaches_the_caller_and_leaves_the_pool_usable() {
        with_threads(3, || {
            for panicking in 0..3 {
                let all_have_begun = Barrier::new(3);
                let work = |thread: &mut usize, _| {
                    all_have_begun.wait();
                    assert_ne!(*thread, panicking);
                };
                let section = || for_each_with(&mut [0, 1, 2], 0..3, work, || ());
                assert!(catch_unwind(AssertUnwindSafe(section)).is_err());
            }
        });
    }
}
