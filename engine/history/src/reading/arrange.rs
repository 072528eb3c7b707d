//! The last stage of reading: sorts the rows by invocation, numbers the events, and checks for overlaps.
//!
//! A file of events gives the event positions by its lines. A file of whole operations gives them by their
//! times:
//!
//! ```text
//! line  process  call  return            row  process  invoked  returned
//! 1     ann      10    30       =>       0    bob      0        2
//! 2     bob      5     10                1    ann      1        3
//! ```
//!
//! At equal times invocations come first, so these two operations are concurrent. `Recorder::finish` is the
//! entry point.

use super::columns::{Columns, NEVER};
use super::error::{ErrorKind, ReadError, show};
use super::processes::Processes;
use super::recorder::{Order, Recorder};

impl Recorder {
    pub fn finish(mut self) -> Result<Columns, ReadError> {
        let is_timed = !self.columns.invoke_time.is_empty();
        self.columns.pool.free_atom_index();
        self.check_indices()?;
        self.check_order()?;
        // A file of events has its positions already, unless the user wants it ordered by time.
        if self.has_whole_operations == Some(true) || (self.order == Order::Times && is_timed) {
            self.sort();
            if self.has_whole_operations == Some(true) && self.check_overlaps().is_err() {
                // Calls with equal start times may only be listed in the wrong order.
                self.put_instants_first();
                self.check_overlaps()?;
            }
        }
        self.gather_micro_ops();
        // The events have a field `index`, but each process counts by itself, so it gives no common order.
        if self.event_indices.by_process {
            let message = "each process numbers its own events: the order of the lines counts";
            self.columns.warnings.push(message.into());
        }
        if self.columns.unordered {
            let message = "no invocation was recorded: only the order of the lines of each process counts";
            self.columns.warnings.push(message.into());
        }
        Ok(self.columns)
    }

    pub(super) fn check_order(&self) -> Result<(), ReadError> {
        if self.order == Order::Times && self.columns.invoke_time.len() < self.columns.process.len() {
            let message = "the history is to be ordered by time, but it has no times";
            return Err(ReadError::line(0, message).kind(ErrorKind::NoTimes));
        }
        Ok(())
    }

    fn check_indices(&mut self) -> Result<(), ReadError> {
        self.indices.sort_unstable();
        match self.indices.windows(2).find(|two| two[0] == two[1]) {
            Some(two) => Err(ReadError::line(0, format!("duplicate index {}", two[0]))),
            None => Ok(()),
        }
    }

    /// Sorts the rows by invocation time, and assigns event positions by time.
    pub(super) fn sort(&mut self) {
        if !self.columns.invoke_time.is_sorted() {
            self.sort_rows();
        }
        let columns = &mut self.columns;
        let (rows, ends) = (columns.invoke_time.len(), &columns.return_time);
        let end = |row: u32| ends[row as usize];
        let mut returns: Vec<u32> = (0..rows as u32).filter(|&row| end(row) != NEVER).collect();
        returns.sort_by_key(|&row| end(row));
        columns.invoked.clear();
        columns.invoked.reserve_exact(rows);
        columns.returned.clear();
        columns.returned.resize(rows, NEVER);
        // Merge the invocations, which are the rows in order, with the completions in `returns`. When an
        // event is placed, `row` invocations and `next` completions precede it, so its position is their sum.
        // In the example at the top, no completion is before time 10, so the invocations get 0 and 1. The
        // second loop places the completions that follow the last invocation, here at 2 and 3.
        let mut next = 0;
        for (row, &time) in columns.invoke_time.iter().enumerate() {
            while let Some(&earlier) = returns.get(next).filter(|&&earlier| end(earlier) < time) {
                columns.returned[earlier as usize] = (row + next) as i64;
                next += 1;
            }
            columns.invoked.push((row + next) as i64);
        }
        for (rank, &row) in returns.iter().enumerate().skip(next) {
            columns.returned[row as usize] = (rows + rank) as i64;
        }
        // The position of a note is the number of invocations and completions before its time.
        for note in columns.notes.iter_mut().filter(|note| note.time != NEVER) {
            let calls = columns.invoke_time.partition_point(|&time| time < note.time);
            note.position = (calls + returns.partition_point(|&row| end(row) < note.time)) as i64;
        }
    }

    fn sort_rows(&mut self) {
        let columns = &self.columns;
        let mut order: Vec<u32> = (0..columns.invoke_time.len() as u32).collect();
        order.sort_by_key(|&row| columns.invoke_time[row as usize]);
        self.select(&order);
    }

    /// Sorts again, so that a call from time 5 to 5, an *instant*, comes before one from 5 to 9. One process
    /// can have made them only in that order.
    ///
    /// An indeterminate operation counts as an instant, because its process may go on at once. Instants keep
    /// the order of their lines.
    fn put_instants_first(&mut self) {
        let columns = &self.columns;
        let mut order: Vec<u32> = (0..columns.invoke_time.len() as u32).collect();
        order.sort_by_key(|&row| {
            let (start, end) = (columns.invoke_time[row as usize], columns.return_time[row as usize]);
            (start, start < end && end != NEVER)
        });
        self.select(&order);
        self.sort();
    }

    /// Keeps only the rows listed in `order`, in that order.
    pub(super) fn select(&mut self, order: &[u32]) {
        self.columns.select(order);
        // `spans` may lack the last rows, if they have no micro-operations. It stays empty if there are no
        // transactions.
        self.spans.resize(if self.spans.is_empty() { 0 } else { order.len() }, (0, 0));
        permute(&mut self.spans, order);
    }

    /// Checks that no process has overlapping operations. One may start at the instant the previous one
    /// returns.
    fn check_overlaps(&self) -> Result<(), ReadError> {
        let columns = &self.columns;
        let mut processes = Processes::default();
        for row in 0..columns.process.len() {
            // An indeterminate operation leaves `state.time` as it is, because its process may go on at once.
            let state = processes.state_mut(columns.process[row]);
            if columns.invoke_time[row] < state.time {
                let message = format!(
                    "two operations at once in process {}: its operation of line {} returned only after this call",
                    show(&columns.pool, columns.process[row]),
                    state.line
                );
                return Err(ReadError::line(columns.line[row] as u64, message));
            }
            if columns.return_time[row] != NEVER {
                state.time = columns.return_time[row];
            }
            state.line = columns.line[row] as u64;
        }
        Ok(())
    }

    /// Puts the micro-operations in row order, drops those that no span covers, and fills `micro_ends`.
    ///
    /// The spans (3, 2) and (0, 1) give the micro-operations 3, 4 and 0, and the ends 2 and 3. Nothing is
    /// copied if the spans already follow each other, and cover everything.
    fn gather_micro_ops(&mut self) {
        if self.spans.is_empty() {
            return;
        }
        let columns = &mut self.columns;
        self.spans.resize(columns.process.len(), (0, 0));
        let mut end = 0;
        let mut in_order = true;
        for &(first, count) in &self.spans {
            in_order &= count == 0 || first == end;
            end += u64::from(count);
            columns.micro_ends.push(end as i64);
        }
        if in_order && end == columns.micro_kind.len() as u64 {
            return;
        }
        columns.micro_kind = gather(&columns.micro_kind, &self.spans);
        columns.micro_key = gather(&columns.micro_key, &self.spans);
        columns.micro_value = gather(&columns.micro_value, &self.spans);
    }
}

impl Columns {
    /// Like `Recorder::select`, but leaves the micro-operations as they are.
    pub(super) fn select(&mut self, order: &[u32]) {
        let i64_columns = [
            &mut self.invoked,
            &mut self.returned,
            &mut self.process,
            &mut self.key,
            &mut self.argument,
            &mut self.result,
            &mut self.line,
            &mut self.invoke_time,
            &mut self.return_time,
            &mut self.begin_stamp,
            &mut self.commit_stamp,
            &mut self.extra,
        ];
        i64_columns.into_iter().for_each(|column| permute(column, order));
        permute(&mut self.function, order);
        permute(&mut self.outcome, order);
    }
}

/// Replaces a column by its rows in `order`. A column that the history does not use is empty, and stays so.
pub fn permute<T: Copy>(column: &mut Vec<T>, order: &[u32]) {
    if !column.is_empty() {
        *column = order.iter().map(|&row| column[row as usize]).collect();
    }
}

/// Concatenates the parts of a column that are given as (start, count).
fn gather<T: Copy>(column: &[T], spans: &[(u64, u32)]) -> Vec<T> {
    let parts = spans.iter().map(|&(first, count)| &column[first as usize..][..count as usize]);
    parts.flatten().copied().collect()
}
