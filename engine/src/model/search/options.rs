//! Options and limits of an explicit-state search.

use crate::util::budget::Limits;

#[derive(Default, Clone)]
pub struct SearchOptions {
    pub max_depth: Option<u64>,
    pub max_states: Option<u64>,
    /// Unlike at `max_states`, the search stops between two windows, and can be resumed.
    pub pause_states: Option<u64>,
    pub limits: Limits,
    /// With a disk archive: the most states to keep in memory. `None` means as many as fit.
    pub max_in_memory: Option<usize>,
    /// Whether to report a state without successors, unless it is a valid terminal state.
    pub check_deadlock: bool,
}
