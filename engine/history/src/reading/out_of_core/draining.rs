//! Moves completed operations out of a `Recorder`, so that a file of any size is read in bounded memory.
//!
//! After each chunk of the file, `Drain::take` encodes the completed operations as records, and returns those
//! to be written to disk. Only the pending operations stay, so the recorder goes on pairing and validating
//! events. The pool is rebuilt from time to time, without the values that have gone.
//!
//! The records are later split by key, so a partition may lack the previous operation of a process. What
//! depends on that operation is therefore decided here:
//!
//! ```text
//! ann: put(x) from 1 to 5,  get(y) from 4 to 9      an error: the two overlap
//! ann: put(x) from 1 to 5,  get(y) from 5 to 9      the get is marked as back to back
//! ```

use dscheck_util::varint::write_varint;

use super::encoding::{Cursor, encoded, write_bytes, write_value};
use super::record::Record;
use super::sample::Sample;
use crate::reading::columns::NEVER;
use crate::reading::error::{ReadError, show};
use crate::reading::processes::Lasting;
use crate::reading::recorder::{Order, Recorder};

const IN_MEMORY_FIX: &str = "leave out {disk=}";

#[derive(Default)]
pub struct Drain {
    pub sample: Sample,
    pub operations: u64,
    /// Whether a process invoked an operation on a different key at the instant its previous operation
    /// returned.
    pub has_ties: bool,
    /// The lines of the operations that turned out to be back to back only after their records were encoded.
    /// `check_back_to_back` has an example.
    pub early_lines: Vec<i64>,
    /// The encoded notes.
    notes: Vec<u8>,
    /// The row count after the last drain, and the size after the last pool compaction. To amortise their
    /// cost, the next drain waits until the row count has doubled, and the next compaction until the size
    /// has.
    kept_rows: usize,
    kept_size: usize,
}

impl Drain {
    /// Removes the completed operations and returns their records. If `last` is set, also removes pending
    /// ones.
    pub fn take(&mut self, recorder: &mut Recorder, last: bool) -> Result<Vec<u8>, ReadError> {
        check_drainable(recorder)?;
        let (rows, by_time) = (recorder.columns.process.len(), is_by_time(recorder));
        let (mut records, mut record, mut pending_rows) = (Vec::new(), Vec::new(), Vec::new());
        if !last && rows <= 2 * self.kept_rows {
            return Ok(records);
        }
        for row in 0..rows {
            let state = recorder.processes.state_mut(recorder.columns.process[row]);
            if state.pending == row as u32 && !last {
                state.pending = pending_rows.len() as u32; // its row after the others are removed
                pending_rows.push(row as u32);
                continue;
            }
            let back_to_back = by_time && self.check_back_to_back(recorder, row)?;
            record.clear();
            Record::encode(&mut record, &recorder.columns, row, by_time, back_to_back);
            self.sample.add(&recorder.columns, row, &record);
            write_bytes(&mut records, &record);
            self.operations += 1;
        }
        self.take_notes(recorder);
        recorder.columns.extra.clear(); // linearizability does not depend on these fields
        recorder.select(&pending_rows);
        recorder.has_header = true; // reject any later header, even if no rows remain
        self.kept_rows = pending_rows.len();
        if recorder.columns.size() > 2 * self.kept_size {
            compact_pool(recorder);
            // A compaction also visits each process, so many processes postpone the next one.
            self.kept_size = recorder.columns.size() + 64 * recorder.processes.all.len();
        }
        Ok(records)
    }

    /// Encodes the metadata that every partition needs: the ordering, the function names and the notes.
    pub fn metadata(&self, recorder: &Recorder) -> Vec<u8> {
        let (mut metadata, functions) = (vec![is_by_time(recorder).into()], &recorder.columns.functions);
        write_varint(&mut metadata, functions.len() as u64);
        functions.iter().for_each(|name| write_bytes(&mut metadata, name.as_bytes()));
        [&metadata[..], &self.notes].concat()
    }

    /// Returns whether a row starts at the instant the previous operation of its process ended, and fails if
    /// it starts earlier. A single partition does not have the data to determine this.
    ///
    /// The operations of a process must be listed in order, with one exception. An *instant* call, which
    /// takes no time, may be listed after a *lasting* one that begins at the same time:
    ///
    /// ```text
    /// line 1   ann: put(x) from 5 to 9     returns false, and is remembered in `state.lasting`
    /// line 2   ann: get(y) from 5 to 5     returns false, and adds line 1 to `early_lines`
    /// ```
    ///
    /// A process makes one call at a time, so the get came first, and the put is back to back. The get takes
    /// the put's place after ann's earlier calls, so it gets the mark that the put had: true if one of those
    /// ended at 5. A call that never returned (`NEVER`) counts as instant.
    fn check_back_to_back(&mut self, recorder: &mut Recorder, row: usize) -> Result<bool, ReadError> {
        let columns = &recorder.columns;
        let begin = columns.invoke_time[row];
        let end = columns.return_time[row];
        let key = columns.key[row];
        let state = recorder.processes.state_mut(columns.process[row]);
        let is_instant = end == begin || end == NEVER;
        // The exception above: `next` was listed earlier, but happened after this row.
        if let Some(next) = state.lasting.as_mut().filter(|next| is_instant && next.begin == begin) {
            self.has_ties |= key != state.drained_key;
            self.early_lines.push(next.line);
            return Ok(std::mem::replace(&mut next.back_to_back, true));
        }
        let previous_end = state.drained_end;
        if begin < previous_end {
            let process_name = show(&columns.pool, columns.process[row]);
            let message = format!(
                "process {process_name} calls at {begin}, but its operation on an earlier line runs until {previous_end}"
            );
            let fix = "out-of-core checking needs the operations of each process in order: \
                       sort them by call time";
            return Err(ReadError::line(columns.line[row] as u64, message).fix(fix));
        }
        let back_to_back = begin == previous_end;
        self.has_ties |= back_to_back && key != state.drained_key;
        state.drained_end = if end == NEVER { begin } else { end };
        state.drained_key = key;
        state.lasting = (!is_instant).then_some(Lasting { begin, line: columns.line[row], back_to_back });
        Ok(back_to_back)
    }

    fn take_notes(&mut self, recorder: &mut Recorder) {
        let by_time = is_by_time(recorder);
        for note in recorder.columns.notes.drain(..) {
            write_varint(&mut self.notes, note.line);
            write_bytes(&mut self.notes, note.phase.as_bytes());
            write_bytes(&mut self.notes, note.name.as_bytes());
            write_value(&mut self.notes, &recorder.columns.pool, note.detail);
            write_varint(&mut self.notes, if by_time { note.time } else { note.position } as u64);
        }
    }
}

/// Whether the times order the events, rather than the lines. They must in a file of whole operations.
fn is_by_time(recorder: &Recorder) -> bool {
    recorder.has_whole_operations == Some(true) || recorder.order == Order::Times
}

/// Rejects histories that can only be checked or validated in memory.
///
/// `recorder.indices` has the operations' optional field `index`, which must be unique. If the indices
/// increase, they are unique, and only the last one need be kept for the next comparison.
fn check_drainable(recorder: &mut Recorder) -> Result<(), ReadError> {
    recorder.check_order()?;
    let (message, fix) = if !recorder.spans.is_empty() {
        ("transactions span several keys and cannot be checked out of core", IN_MEMORY_FIX)
    } else if !recorder.anonymous.is_empty() {
        ("operations without a process cannot be checked out of core", IN_MEMORY_FIX)
    } else if !recorder.indices.is_sorted_by(|one, next| one < next) {
        (
            "indices must increase from line to line, or out-of-core checking could miss a duplicate",
            "leave them out",
        )
    } else {
        recorder.indices.drain(..recorder.indices.len().saturating_sub(1));
        return Ok(());
    };
    Err(ReadError::line(0, message).fix(fix))
}

/// Rebuilds the pool without the values that only drained operations used.
///
/// Each code that is still in use is encoded with the old pool, and decoded into the new one. The processes
/// are looked up by their codes, so their table is rebuilt too. Pending rows have no results yet.
fn compact_pool(recorder: &mut Recorder) {
    let columns = &mut recorder.columns;
    let old = std::mem::take(&mut columns.pool);
    let mut reintern =
        |code: &mut i64| *code = Cursor { unread: &encoded(&old, &[*code]) }.value(&mut columns.pool);
    for mut state in std::mem::take(&mut recorder.processes).all {
        reintern(&mut state.process);
        reintern(&mut state.drained_key);
        let slot = recorder.processes.state_mut(state.process);
        *slot = state;
    }
    [&mut columns.process, &mut columns.key, &mut columns.argument].into_iter().flatten().for_each(reintern);
}
