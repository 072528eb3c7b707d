//! The helper threads, and how they get their jobs.
//!
//! A helper prefers the job of a section. While there is none, it takes a few tasks of the background job at
//! a time.

use std::any::Any;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use super::lock;
use super::timing::{BackgroundTimes, TaskTimes};
use crate::memory::{STACK_BYTES, stack_allowance};

/// After a job, a thread polls for this long before it sleeps. Waking it would take as long as many sections do.
const SPIN_TIME: Duration = Duration::from_micros(200);

/// What a helper does, given the number of its thread. The caller is thread 0. It returns whether to be
/// called again.
pub(super) type Job<'a> = &'a (dyn Fn(usize) -> bool + Sync);

#[derive(Clone, Copy)]
pub(super) enum Priority {
    Section,
    Background,
}

pub(super) struct Pool {
    shared: Arc<Shared>,
    /// They are started when a job first needs them.
    helpers: Vec<JoinHandle<()>>,
    max_helpers: usize,
}

#[derive(Default)]
struct Shared {
    board: Mutex<Board>,
    /// Counts the signals of both conditions. It changes only under the lock, and can be polled without.
    signals: AtomicU64,
    /// Signals a new job, or the end of the pool.
    has_news: Condvar,
    /// Signals that an `Offer::working` has become 0.
    is_idle: Condvar,
}

#[derive(Default)]
struct Board {
    /// By `Priority`.
    offers: [Offer; 2],
    /// A helper polls while the caller has gone on, so that counts as background until the next job ends.
    polled: BackgroundTimes,
    is_closed: bool,
}

#[derive(Default)]
struct Offer {
    /// The number of jobs so far.
    number: u64,
    /// The job and the number of its threads, while helpers may still begin it.
    job: Option<(Job<'static>, usize)>,
    /// The number of helpers that are in the job.
    working: usize,
    panic: Option<Box<dyn Any + Send>>,
}

/// The right to run one job on the helpers of a pool.
pub(super) struct Helpers {
    shared: Arc<Shared>,
    threads: usize,
}

impl Pool {
    pub fn new(threads: usize) -> Pool {
        let max_helpers = threads.saturating_sub(1).min(stack_allowance() / STACK_BYTES);
        Pool { shared: Arc::default(), helpers: Vec::new(), max_helpers }
    }

    pub fn thread_count(&self) -> usize {
        self.max_helpers + 1
    }

    /// Starts the helpers that are missing for a job with this many threads.
    pub fn prepare(&mut self, threads: usize) -> Helpers {
        while self.helpers.len() + 1 < threads.min(self.thread_count()) {
            let (shared, thread) = (Arc::clone(&self.shared), self.helpers.len() + 1);
            match std::thread::Builder::new().stack_size(STACK_BYTES).spawn(move || shared.help(thread)) {
                Ok(helper) => self.helpers.push(helper),
                Err(_) => self.max_helpers = self.helpers.len(), // the others do its share
            }
        }
        Helpers { shared: Arc::clone(&self.shared), threads }
    }
}

impl Drop for Pool {
    fn drop(&mut self) {
        let mut board = lock(&self.shared.board);
        board.is_closed = true;
        self.shared.signal(&self.shared.has_news, board);
        for helper in self.helpers.drain(..) {
            let _ = helper.join(); // `help` catches the panics of jobs
        }
    }
}

impl Helpers {
    /// Offers `job` to the helpers while this thread runs `own`, and then waits for those that have begun it.
    /// So a helper that gets no core delays nothing, and the caller must do what the helpers have left. They
    /// get nothing if another job of this priority is running.
    pub fn run<R>(self, priority: Priority, job: Job, own: impl FnOnce() -> R) -> R {
        let shared = &*self.shared;
        let mut board = lock(&shared.board);
        let offer = &mut board.offers[priority as usize];
        if offer.job.is_some() {
            drop(board);
            return own();
        }
        // SAFETY: this only extends the lifetime. A helper takes the job from the board and counts itself as
        // working under one lock. Below, also after a panic, the job is removed, and the function does not
        // return until no helper is working.
        let job = unsafe { std::mem::transmute::<Job, Job<'static>>(job) };
        (offer.number, offer.job) = (offer.number + 1, Some((job, self.threads)));
        shared.signal(&shared.has_news, board);
        let outcome = catch_unwind(AssertUnwindSafe(own));
        let mut board = lock(&shared.board);
        board.offers[priority as usize].job = None;
        let spin_end = Instant::now() + SPIN_TIME;
        while board.offers[priority as usize].working > 0 {
            board = shared.wait(&shared.is_idle, board, spin_end);
        }
        board.polled = BackgroundTimes::default();
        let outcome = board.offers[priority as usize].panic.take().map_or(outcome, Err);
        drop(board);
        outcome.unwrap_or_else(|panic| resume_unwind(panic))
    }
}

impl Shared {
    fn signal(&self, condition: &Condvar, board: MutexGuard<Board>) {
        self.signals.fetch_add(1, Ordering::Relaxed);
        drop(board);
        condition.notify_all();
    }

    /// Waits for a signal of `condition`, but may return for any other. It polls until `spin_end`.
    fn wait<'a>(
        &'a self,
        condition: &Condvar,
        board: MutexGuard<'a, Board>,
        spin_end: Instant,
    ) -> MutexGuard<'a, Board> {
        let seen = self.signals.load(Ordering::Relaxed);
        let is_unchanged = || self.signals.load(Ordering::Relaxed) == seen;
        drop(board);
        let polled = TaskTimes::of_polling(|| {
            while is_unchanged() && Instant::now() < spin_end {
                std::thread::yield_now(); // there may be more threads than cores
            }
        });
        let mut board = lock(&self.board);
        board.polled.add(polled);
        if is_unchanged() { condition.wait(board).unwrap_or_else(PoisonError::into_inner) } else { board }
    }

    /// The life of a helper: it works on each job that has room for it, until that returns false.
    fn help(&self, thread: usize) {
        // By priority: the number of the last job that it has finished.
        let mut finished = [0; 2];
        let (mut board, mut spin_end) = (lock(&self.board), Instant::now());
        while !board.is_closed {
            let wanted = board.offers.iter().enumerate().find_map(|(priority, offer)| {
                let (job, threads) = offer.job?;
                (thread < threads && offer.number > finished[priority]).then_some((priority, job))
            });
            let Some((priority, job)) = wanted else {
                board = self.wait(&self.has_news, board, spin_end);
                continue;
            };
            board.offers[priority].working += 1;
            drop(board);
            let outcome = catch_unwind(AssertUnwindSafe(|| job(thread)));
            spin_end = Instant::now() + SPIN_TIME;
            board = lock(&self.board);
            let offer = &mut board.offers[priority];
            offer.working -= 1;
            if !matches!(outcome, Ok(true)) {
                finished[priority] = offer.number;
            }
            offer.panic = offer.panic.take().or(outcome.err());
            if offer.working == 0 && offer.job.is_none() {
                self.signal(&self.is_idle, board);
                board = lock(&self.board);
            }
        }
    }
}
