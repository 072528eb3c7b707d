//! Learns which kinds of move help on this history, and gives them most of the work.
//!
//! A kind's share of the work is proportional to its successes per unit of work. So the search follows the
//! blamed values of a queue, and the gradient of a sum, without knowing the data type.

use dscheck_util::random::Random;

use super::moves::MOVES;

/// The share that is divided equally among the kinds, beside a share of 1 by success.
const EQUAL_SHARE: f64 = 0.2;
/// This is added to the mean work of a move, so that kinds which never apply are not drawn all the time.
const OVERHEAD: f64 = 200.0;
const MOVES_PER_UPDATE: usize = 64;

#[derive(Clone, Copy)]
struct Record {
    moves: f64,
    work: f64,
    successes: f64,
}

/// What is assumed of each kind at the start.
const PRIOR: Record = Record { moves: 10.0, work: 5000.0, successes: 1.0 };

/// Kinds are indices into `MOVES`.
pub struct MoveSelector {
    records: [Record; MOVES.len()],
    /// The partial sums of the weights with which the kinds are drawn.
    bounds: [f64; MOVES.len()],
    moves: usize,
}

impl MoveSelector {
    pub fn new() -> Self {
        let mut selector =
            MoveSelector { records: [PRIOR; MOVES.len()], bounds: [0.0; MOVES.len()], moves: 0 };
        selector.update_weights();
        selector
    }

    pub fn pick(&self, random: &mut Random) -> usize {
        let drawn = random.fraction() * self.bounds[MOVES.len() - 1];
        self.bounds.partition_point(|&bound| bound < drawn)
    }

    pub fn record(&mut self, kind: usize, work: u64, is_success: bool) {
        let record = &mut self.records[kind];
        record.moves += 1.0;
        record.work += work as f64;
        record.successes += f64::from(is_success);
        self.moves += 1;
        if self.moves.is_multiple_of(MOVES_PER_UPDATE) {
            self.update_weights();
        }
    }

    fn update_weights(&mut self) {
        let rate = |record: &Record| record.successes / record.work;
        let total_rate: f64 = self.records.iter().map(rate).sum();
        let mut sum = 0.0;
        for (record, bound) in self.records.iter().zip(&mut self.bounds) {
            let share = rate(record) / total_rate + EQUAL_SHARE / MOVES.len() as f64;
            sum += share / (record.work / record.moves + OVERHEAD);
            *bound = sum;
        }
    }
}
