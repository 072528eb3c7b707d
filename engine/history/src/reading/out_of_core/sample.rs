//! Keeps a small sample of a history that goes to disk, from which its data type and conventions are
//! detected.
//!
//! The sample has one or two operations of each *kind*, which is a combination of a function, an outcome and
//! the types of the values. Of `write(5)`, `write(5)`, `write(6)`, `write(7)` and `write("a")`, all
//! successful, it keeps the first, the third and the last. So a test of whether some or all operations are of
//! a kind gives the same result as on the full history.

use dscheck_util::hashing::FastMap;

use super::encoding::write_bytes;
use crate::reading::columns::Columns;
use crate::reading::conventions::pair;
use crate::reading::pool::{ATOM_BASE, BOOL, COMPOUND_BASE, NIL, Pool};

/// The first record of each kind, plus the first with a different integer argument.
///
/// The second record distinguishes real arguments from a constant such as a timeout.
#[derive(Default)]
pub struct Sample {
    /// The encoded operations.
    pub records: Vec<u8>,
    /// The argument seen for each kind, or `None` once two different ones have been seen.
    arguments: FastMap<u64, Option<i64>>,
}

impl Sample {
    pub fn add(&mut self, columns: &Columns, row: usize, record: &[u8]) {
        let (pool, argument, result) = (&columns.pool, columns.argument[row], columns.result[row]);
        // The argument and the result may be Jepsen's `[key value]` pairs.
        let split = |code| pair(pool, code).unwrap_or((NIL, code));
        let (argument_key, argument_value) = split(argument);
        let (result_key, result_value) = split(result);
        let parts = [
            columns.process[row],
            columns.key[row],
            argument,
            result,
            argument_key,
            argument_value,
            result_value,
        ];
        // A row's kind packs its function, its outcome, `echoes`, and the type tag of each part. `echoes` has
        // one bit for whether the result repeats the argument's key, and one for its value.
        let echoes = u64::from(argument_key == result_key) << 1 | u64::from(argument_value == result_value);
        let first = u64::from(columns.function[row]) << 4 | u64::from(columns.outcome[row]) << 2 | echoes;
        let kind = parts.iter().fold(first, |kind, &code| kind << 5 | u64::from(shape(pool, code)));
        let number = argument_value.min(COMPOUND_BASE); // all strings, lists and the like count as one
        let is_new = match self.arguments.get_mut(&kind) {
            Some(None) => false,
            Some(Some(seen)) if *seen == number => false,
            Some(seen) => {
                *seen = None;
                true
            }
            None => {
                self.arguments.insert(kind, Some(number));
                true
            }
        };
        if is_new {
            write_bytes(&mut self.records, record);
        }
    }
}

/// Returns a 5-bit type tag. Pairs and the possible success flags (0, 1, false, true) have their own tags.
///
/// ```text
/// 0, 1    those integers        4        a pair                   8         false
/// 2       nil                   5 to 7   a list, a set, a map     from 9    the kinds of atom
/// 3       other small integers
/// ```
///
/// Since false has tag 8, the tag of the Boolean atoms is left to true.
fn shape(pool: &Pool, code: i64) -> u8 {
    match code {
        0 | 1 => code as u8,
        NIL => 2,
        _ if code < COMPOUND_BASE => 3,
        _ if pair(pool, code).is_some() => 4,
        COMPOUND_BASE..ATOM_BASE => 5 + pool.kinds[(code - COMPOUND_BASE) as usize],
        _ if pool.atom_of(code) == Some((BOOL, &[0])) => 8,
        _ => 9 + pool.atom_kinds[(code - ATOM_BASE) as usize],
    }
}
