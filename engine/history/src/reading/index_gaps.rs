//! Finds the events that the field `index` shows to be missing, as between the indices 1 and 410.

use super::error::ReadError;

#[derive(Clone, Copy)]
pub struct Gap {
    /// The index of the event before the gap.
    pub before: i64,
    /// The index of the event after the gap.
    pub after: i64,
    /// The position of the event after the gap.
    pub position: i64,
}

#[derive(Default)]
pub struct IndexGaps {
    pub first: Option<Gap>,
    latest: Option<Gap>,
    last_index: Option<i64>,
    /// The number of notes since the last event. Notes have indices too, so they are not missing.
    notes: u64,
}

impl IndexGaps {
    pub fn add_note(&mut self) {
        self.notes += 1;
    }

    /// Names the latest gap as the cause of an error in pairing events, since it may have cut through a call.
    pub fn explain(&self, error: ReadError) -> ReadError {
        let Some(Gap { before, after, .. }) = self.latest else { return error };
        error.fix(format!(
            "events are missing between the indices {before} and {after}, so check the whole history, \
             or remove only whole calls"
        ))
    }

    pub fn add_event(&mut self, index: i64, position: i64) {
        let notes = std::mem::take(&mut self.notes);
        let Some(before) = self.last_index.replace(index) else { return };
        if index.abs_diff(before) > notes + 1 {
            self.latest = Some(Gap { before, after: index, position });
            self.first = self.first.or(self.latest);
        }
    }
}
