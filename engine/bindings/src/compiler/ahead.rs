//! Makes the compiled runs of a batch in advance, on several threads. They only read the program.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use dscheck_model::compiled::program::Program;
use dscheck_model::compiled::worker::{Reply, Worker};
use dscheck_model::rules::{DirectResult, RuleSet};
use dscheck_model::search::DirectQuery;
use dscheck_util::memory::{STACK_BYTES, stack_allowance};
use dscheck_util::sorting::SharedSort;

/// After this time, the threads take no further query, so that Ctrl-C is noticed.
const MAX_DURATION: Duration = Duration::from_millis(50);
/// A thread takes this many consecutive queries, whose states are similar.
const CHUNK: usize = 8;

/// A reply that a worker has computed in advance.
pub struct Ahead<'a> {
    pub worker: usize,
    pub reply: Reply,
    /// Its results, if it is final.
    pub results: &'a [DirectResult],
}

/// The replies to one query. A call that was skipped has none.
#[derive(Default)]
pub struct Replies {
    worker: usize,
    replies: VecDeque<Option<Reply>>,
    results: Vec<DirectResult>,
    taken: usize,
}

impl Replies {
    pub fn next(&mut self) -> Option<Ahead<'_>> {
        let (reply, first) = (self.replies.pop_front()??, self.taken);
        if let Reply::Final(count) = reply {
            self.taken += count;
        }
        Some(Ahead { worker: self.worker, reply, results: &self.results[first..self.taken] })
    }
}

/// Returns the replies to the first queries; to at least one.
pub fn run_ahead(
    (program, rules): (&Program, &RuleSet),
    workers: &mut [Worker],
    queries: &[DirectQuery],
    is_tried: &(dyn Fn(u32) -> bool + Sync),
) -> VecDeque<Replies> {
    let (claimed, deadline) = (AtomicUsize::new(0), Instant::now() + MAX_DURATION);
    let work = |number: usize, worker: &mut Worker| {
        let mut answered = Vec::new();
        worker.clear_drafts();
        loop {
            let first = claimed.fetch_add(CHUNK, Ordering::Relaxed);
            for (index, query) in queries.iter().enumerate().skip(first).take(CHUNK) {
                let mut results = Vec::with_capacity(2 * query.run_count());
                let mut reply = |call| worker.reply(program, rules, call, &mut results);
                let replies = query.calls().map(|call| is_tried(call.tree).then(|| reply(call))).collect();
                answered.push((index, Replies { worker: number, replies, results, taken: 0 }));
            }
            if first + CHUNK >= queries.len() || Instant::now() > deadline {
                return answered;
            }
        }
    };
    let (own, others) = workers.split_first_mut().expect("there is a worker");
    let count = (queries.len() / CHUNK).min(stack_allowance() / STACK_BYTES);
    let mut answered = std::thread::scope(|scope| {
        let spawn = |(number, worker)| {
            // If a thread cannot be started, the others do its share.
            let builder = std::thread::Builder::new().stack_size(STACK_BYTES);
            builder.spawn_scoped(scope, move || work(number + 1, worker)).ok()
        };
        let threads: Vec<_> = others.iter_mut().enumerate().take(count).filter_map(spawn).collect();
        let mut answered = work(0, own);
        for thread in threads {
            answered.extend(thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)));
        }
        answered
    });
    answered.sort_by_integer(|&(index, _)| index as i64);
    answered.into_iter().map(|(_, replies)| replies).collect()
}
