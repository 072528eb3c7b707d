//! Counts the events that the field `index` shows to be missing, as between the indices 1 and 410.

use super::error::ReadError;

pub struct Gap {
    /// The index of the event before the gap.
    pub before: i64,
    /// The index of the event after the gap.
    pub after: i64,
    /// The number of missing events.
    pub missing: u64,
    /// The position of the event after the gap.
    pub position: i64,
}

#[derive(Default)]
pub struct IndexGaps {
    /// Each gap that is longer than all earlier ones. So the first gap above any length is among them.
    pub longest: Vec<Gap>,
    pub count: u64,
    /// The number of missing events in all gaps.
    pub missing: u64,
    /// The number of steps from one index to the next.
    pub steps: u64,
    /// The indices on both sides of the latest gap.
    latest: Option<(i64, i64)>,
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
        let Some((before, after)) = self.latest else { return error };
        error.fix(format!(
            "events are missing between the indices {before} and {after}, so check the whole history, \
             or only the part before a gap"
        ))
    }

    pub fn add_event(&mut self, index: i64, position: i64) {
        let notes = std::mem::take(&mut self.notes);
        let Some(before) = self.last_index.replace(index) else { return };
        let missing = index.abs_diff(before).saturating_sub(notes + 1);
        self.missing = self.missing.saturating_add(missing);
        self.steps += 1;
        if missing > 0 {
            self.count += 1;
            self.latest = Some((before, index));
        }
        if missing > self.longest.last().map_or(0, |gap| gap.missing) {
            self.longest.push(Gap { before, after: index, missing, position });
        }
    }
}
