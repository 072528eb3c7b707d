//! Makes the compiled runs of a batch in advance, on several threads. They only read the program.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use dscheck_model::compiled::program::Program;
use dscheck_model::compiled::worker::{Reply, Worker};
use dscheck_model::rules::{DirectResult, RuleSet};
use dscheck_model::search::DirectQuery;
use dscheck_util::threads::for_each_lazily;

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
    workers.iter_mut().for_each(Worker::clear_drafts);
    let mut numbered: Vec<(usize, &mut Worker)> = workers.iter_mut().enumerate().collect();
    let mut answered: Vec<Vec<Replies>> = queries.chunks(CHUNK).map(|_| Vec::new()).collect();
    let deadline = Instant::now() + MAX_DURATION;
    let chunks = queries.chunks(CHUNK).zip(&mut answered).enumerate();
    let in_time = chunks.take_while(|&(index, _)| index == 0 || Instant::now() <= deadline);
    let answer = |(number, worker): &mut (usize, &mut Worker),
                  (chunk, answered): (&[DirectQuery], &mut Vec<_>)| {
        for query in chunk {
            let mut results = Vec::with_capacity(2 * query.run_count());
            let mut reply = |call| worker.reply(program, rules, call, &mut results);
            let replies = query.calls().map(|call| is_tried(call.tree).then(|| reply(call))).collect();
            answered.push(Replies { worker: *number, replies, results, taken: 0 });
        }
    };
    for_each_lazily(&mut numbered, in_time.map(|(_, chunk)| chunk), answer);
    answered.into_iter().flatten().collect()
}
