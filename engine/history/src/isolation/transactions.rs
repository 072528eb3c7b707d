//! The input of the isolation checks: transactions in columns, as in `dscheck.histories.history`.
//!
//! The micro-operations of all history rows are concatenated:
//!
//! ```text
//! row 0: append(x, 1), r(y) = nil      offsets: 0, 2, 3
//! row 1: r(x) = [1]                    kind:    APPEND, READ, READ
//!                                      key:     x, y, x
//! ```

use dscheck_util::dense_ids::DenseIds;

use crate::reading::{ATOM_BASE, COMPOUND_BASE, FAIL, OK, READ};

/// The columns passed from Python, with rows in invocation order. Those that a check does not use are empty.
#[derive(Default)]
pub struct TransactionColumns {
    pub process: Vec<i64>,
    /// `OK` if it committed, `FAIL` if it aborted, or `INFO` if it is indeterminate.
    pub outcome: Vec<u8>,
    /// Event positions, as the clients saw them. `returned` is `NEVER` if it is indeterminate.
    pub invoked: Vec<i64>,
    pub returned: Vec<i64>,
    /// The database's start and commit timestamps; `NEVER` if there is none.
    pub begin: Vec<i64>,
    pub commit: Vec<i64>,
    /// Micro-operations of row i: `offsets[i]..offsets[i + 1]`.
    pub offsets: Vec<i64>,
    pub kind: Vec<u8>,
    pub key: Vec<i64>,
    pub value: Vec<i64>,
    /// Per micro-operation: its position in program order. Reads made by one multi-key operation share it.
    pub position: Vec<i64>,
    /// The list with the code `COMPOUND_BASE + i` has the items `items[bounds[i]..bounds[i + 1]]`.
    pub bounds: Vec<i64>,
    pub items: Vec<i64>,
    /// Whether `invoked` and `returned` reflect real-time order.
    pub has_real_time: bool,
    /// The initial value of every register. Lists are empty at first.
    pub initial: i64,
    /// Whether the history is incomplete, so that values may come from unrecorded writes.
    pub is_partial: bool,
}

impl TransactionColumns {
    pub(super) fn micro_ops(&self, row: u32) -> std::ops::Range<usize> {
        self.offsets[row as usize] as usize..self.offsets[row as usize + 1] as usize
    }

    pub(super) fn writes(&self, row: u32) -> impl DoubleEndedIterator<Item = usize> {
        self.micro_ops(row).filter(|&micro_op| self.kind[micro_op] != READ)
    }

    /// Checks the columns that all checks use.
    pub(super) fn validate(&self) -> Result<(), &'static str> {
        let rows = self.process.len();
        let lengths = [self.outcome.len(), self.invoked.len(), self.returned.len()];
        let micro_op_count = self.kind.len();
        if rows >= u32::MAX as usize - 1 || micro_op_count >= u32::MAX as usize {
            return Err("more than four billion transactions or micro-operations");
        }
        if lengths != [rows; 3] || self.offsets.len() != rows + 1 {
            return Err("the columns of a history have different lengths");
        }
        if self.key.len() != micro_op_count || self.value.len() != micro_op_count {
            return Err("the columns of micro-operations have different lengths");
        }
        if !self.offsets.windows(2).all(|pair| 0 <= pair[0] && pair[0] <= pair[1]) {
            return Err("the offsets of the micro-operations are negative or decrease");
        }
        if self.offsets.last().is_some_and(|&last| last as usize > micro_op_count) {
            return Err("the last offset is beyond the end of the micro-operations");
        }
        Ok(())
    }
}

/// A table of transactions in invocation order. Sessions and keys are numbered densely from 0.
#[derive(Default)]
pub struct Transactions {
    /// The history row.
    pub row: Vec<u32>,
    pub session: Vec<u32>,
    /// False if it is indeterminate or aborted.
    pub committed: Vec<bool>,
    pub invoked: Vec<i64>,
    pub returned: Vec<i64>,
    /// Micro-operations of transaction i: `offsets[i]..offsets[i + 1]`.
    pub offsets: Vec<u32>,
    pub kind: Vec<u8>,
    pub key: Vec<u32>,
    /// The code of the element that is appended, or of the list that was read.
    pub value: Vec<i64>,
}

impl Transactions {
    pub fn len(&self) -> usize {
        self.row.len()
    }

    pub(crate) fn micro_ops(&self, transaction: usize) -> std::ops::Range<usize> {
        self.offsets[transaction] as usize..self.offsets[transaction + 1] as usize
    }
}

/// A history split into unaborted and aborted transactions, which share key and session ids.
#[derive(Default)]
pub struct TransactionHistory {
    /// The committed and the indeterminate transactions. The reads of the indeterminate ones mean nothing.
    pub unaborted: Transactions,
    pub aborted: Transactions,
    /// The code of each key, by key id.
    pub keys: Vec<i64>,
    /// The code of each process, by session id.
    pub sessions: Vec<i64>,
    /// The lists that were read; see `TransactionColumns::bounds`.
    pub bounds: Vec<i64>,
    pub items: Vec<i64>,
    pub has_real_time: bool,
}

impl TransactionHistory {
    /// Returns the items of a list, set or map, whose codes are those in `COMPOUND_BASE..ATOM_BASE`. Any
    /// other code, such as that of nil, gives an empty slice.
    pub fn items(&self, code: i64) -> &[i64] {
        if !(COMPOUND_BASE..ATOM_BASE).contains(&code) {
            return &[];
        }
        let index = (code - COMPOUND_BASE) as usize;
        match (self.bounds.get(index), self.bounds.get(index + 1)) {
            (Some(&from), Some(&to)) => self.items.get(from as usize..to as usize).unwrap_or(&[]),
            _ => &[],
        }
    }
}

/// Fails if the columns are malformed.
pub fn split_by_outcome(columns: TransactionColumns) -> Result<TransactionHistory, &'static str> {
    columns.validate()?;
    let mut history =
        TransactionHistory { has_real_time: columns.has_real_time, ..TransactionHistory::default() };
    let mut keys = DenseIds::default();
    let mut sessions = DenseIds::default();
    for row in 0..columns.process.len() {
        let table = if columns.outcome[row] == FAIL { &mut history.aborted } else { &mut history.unaborted };
        table.row.push(row as u32);
        table.session.push(sessions.intern(columns.process[row]));
        table.committed.push(columns.outcome[row] == OK);
        table.invoked.push(columns.invoked[row]);
        table.returned.push(columns.returned[row]);
        table.offsets.push(table.kind.len() as u32);
        let micro_ops = columns.micro_ops(row as u32);
        table.kind.extend_from_slice(&columns.kind[micro_ops.clone()]);
        table.key.extend(columns.key[micro_ops.clone()].iter().map(|&code| keys.intern(code)));
        table.value.extend_from_slice(&columns.value[micro_ops]);
    }
    for table in [&mut history.unaborted, &mut history.aborted] {
        table.offsets.push(table.kind.len() as u32);
    }
    history.keys = keys.codes;
    history.sessions = sessions.codes;
    history.bounds = columns.bounds;
    history.items = columns.items;
    Ok(history)
}
