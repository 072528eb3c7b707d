//! Cancellation of operations on decision diagrams (MDDs), through an atomic flag.
//!
//! One operation can run for hours, deep in a recursion. A second thread watches the clock, the memory and
//! Ctrl-C, and calls `AbortFlag::raise`. The operation also raises the flag itself, when it has too many
//! nodes or finds a violation. Its caller reads the `reason` afterwards.

use std::sync::atomic::{AtomicU8, AtomicU64, Ordering};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum AbortReason {
    /// The nodes exceed their memory budget; garbage collection is needed.
    NodeTableFull = 1,
    /// The number of nodes exceeds the limit for one round of the search. The next round continues.
    TooManyNodes,
    /// A property is violated.
    Violation,
    Time,
    Memory,
    Interrupted,
}

/// The state that a running operation shares with its supervising thread.
///
/// Every recursion and every long loop checks the flag at each iteration. An aborted operation only has to
/// return quickly and leave the caches correct.
pub struct AbortFlag {
    /// The `AbortReason` as a number, or 0 if there is none.
    reason_code: AtomicU8,
    /// The number of calls of `is_aborted` until it raises `Time`. Unlike a real timeout, that aborts an
    /// operation at a reproducible point. `u64::MAX` is in effect no limit.
    steps_left: AtomicU64,
    /// The current number of MDD nodes, for progress reports.
    pub nodes: AtomicU64,
}

impl Default for AbortFlag {
    fn default() -> Self {
        AbortFlag {
            reason_code: AtomicU8::new(0),
            steps_left: AtomicU64::new(u64::MAX),
            nodes: AtomicU64::new(0),
        }
    }
}

impl AbortFlag {
    /// Requests an abort. An earlier reason is kept, unless it is `NodeTableFull` or `TooManyNodes`. The
    /// search goes on after those two, so they must not hide a reason that ends it, such as Ctrl-C.
    pub fn raise(&self, reason: AbortReason) {
        if self
            .reason()
            .is_none_or(|current| matches!(current, AbortReason::NodeTableFull | AbortReason::TooManyNodes))
        {
            self.reason_code.store(reason as u8, Ordering::Relaxed);
        }
    }

    /// Counts one step, and returns whether the operation must stop.
    #[inline]
    pub(crate) fn is_aborted(&self) -> bool {
        match self.steps_left.load(Ordering::Relaxed) {
            0 => self.raise(AbortReason::Time),
            // Only one thread runs operations at a time, so the decrement need not be atomic.
            remaining => self.steps_left.store(remaining - 1, Ordering::Relaxed),
        }
        self.reason_code.load(Ordering::Relaxed) != 0
    }

    pub fn reason(&self) -> Option<AbortReason> {
        let reasons = [
            AbortReason::NodeTableFull,
            AbortReason::TooManyNodes,
            AbortReason::Violation,
            AbortReason::Time,
            AbortReason::Memory,
            AbortReason::Interrupted,
        ];
        reasons.into_iter().find(|&reason| reason as u8 == self.reason_code.load(Ordering::Relaxed))
    }

    /// Clears `NodeTableFull` after garbage collection. Returns false if another reason has replaced it.
    pub fn clear_table_full(&self) -> bool {
        self.reason_code
            .compare_exchange(AbortReason::NodeTableFull as u8, 0, Ordering::Relaxed, Ordering::Relaxed)
            .is_ok()
    }

    pub fn clear(&self) {
        self.reason_code.store(0, Ordering::Relaxed);
    }

    /// Sets the number of steps until a simulated timeout. `None` means unlimited.
    pub fn set_step_limit(&self, steps: Option<u64>) {
        self.steps_left.store(steps.unwrap_or(u64::MAX), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_interrupt_during_garbage_collection_is_kept() {
        let abort = AbortFlag::default();
        abort.raise(AbortReason::NodeTableFull);
        assert!(abort.clear_table_full() && !abort.is_aborted());
        abort.raise(AbortReason::NodeTableFull);
        abort.raise(AbortReason::Interrupted);
        assert!(!abort.clear_table_full());
        assert!(abort.reason() == Some(AbortReason::Interrupted));
    }
}
