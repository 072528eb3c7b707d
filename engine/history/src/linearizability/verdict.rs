//! The verdicts of the type-specific linearizability checks.
//!
//! A violation is a `Rule` with the rows of the history that break it. For example, if row 0 enqueues a value
//! and rows 1 and 2 both dequeue it, the verdict is `Violated(Rule::TakenTwice, vec![1, 2])`.
//!
//! Below, "Rows" lists the cited operations in their order, and "the first completion" there means the
//! operation that completes first. Zones are explained in `registers`.

/// The rule that a history violates. Python selects the explanation by these numbers, so they must not
/// change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub enum Rule {
    /// A value was observed but never written.
    Unwritten = 0,
    /// A value was observed before it was written. Rows: the put, the observer.
    Early = 1,
    /// Two forward zones of a register overlap. Rows: the first completion and last invocation of each.
    Overlap = 2,
    /// A backward zone lies inside a forward zone. Rows: the first completion and last invocation of the
    /// forward zone, then of the backward zone.
    Inside = 3,
    /// Two operations took a value that was put once, or two compare-and-sets replaced it.
    TakenTwice = 4,
    /// In a chain of compare-and-sets, of which each replaces the value of the one before, an operation
    /// completed before an earlier one was invoked.
    Chain = 5,
    /// Compare-and-sets form a cycle, so that none of their values can be first.
    Cycle = 6,
    /// A value was read after it was taken. Rows: the take, the read.
    ReadAfterTake = 7,
    /// Two values must be at the head of a queue at once. Rows: the first completion and last invocation that
    /// observe one of them, then two operations on the other.
    HeadConflict = 8,
    /// A value reached the head of a queue while an earlier one was still in it. Rows: the earlier put, the
    /// later put, the observer of the later value, the observer of the earlier one.
    Overtaken = 9,
    /// An operation returned empty, but some value was present throughout it. Rows: that operation, then
    /// the puts of those values.
    Empty = 10,
    /// The values of a stack have no LIFO order.
    Nesting = 11,
    /// A priority queue returned a value while a higher-priority one was present. Rows: the value's put, its
    /// observer, then the puts of higher-priority values, of which at least one was present at each moment of
    /// the observer.
    Priority = 12,
    /// An operation needs a set element to be present (or a lock to be held), but it is absent. Rows: that
    /// operation, then earlier ones.
    Absent = 13,
    /// An operation needs a set element to be absent (or a lock to be free), but it is present.
    Present = 14,
    /// Neither of two whole-set reads of a grow-only set contains the other.
    Incomparable = 15,
    /// A whole-set read completed before an operation that must precede it could take effect. Rows: the read,
    /// that operation.
    ReadTooEarly = 16,
    /// A whole-set read lacks an element that was already added. Rows: the completed add, the read, and the
    /// operation that the read must follow.
    MissingElement = 17,
}

/// The verdict for one object, with the history rows involved.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    Accepted,
    Violated(Rule, Vec<u32>),
    /// The algorithm cannot decide it, so the general search must.
    NotApplicable,
}

impl Verdict {
    pub fn is_violated(&self) -> bool {
        matches!(self, Verdict::Violated(..))
    }
}
