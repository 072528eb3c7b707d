//! The reasons why an operation on a key-value store cannot be applied next in a given state.
//! `dscheck.consistency.versioned_kv.witness` puts them into words.
//!
//! Suppose that row 0 has put the value 1 in the key x, and that row 1, a `get` of x, returned 2. The
//! conflict is:
//!
//! ```text
//! kind: WrongEntry, subject: Call(1), other: Call(0), key: x, field: Value, code: 1
//! ```

use super::operation::{Field, Key, Origin, UNKNOWN};

/// What is wrong. In each description, "it" is the conflict's `subject`, and the names are fields of
/// `Conflict`.
///
/// Python receives the names of these variants, so they must not change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// `other` left `code` in the `field` of the key's entry, but its result shows something else there.
    WrongEntry,
    /// It succeeded, but its condition is false of the `code` that `other` left.
    WrongSuccess,
    /// It was refused, but its condition is true of the `code` that `other` left.
    WrongRefusal,
    /// Its count is not that of the keys that exist.
    WrongCount,
    /// It shows the `code` that `writer` left, after `other` replaced it.
    Stale,
    /// It shows the tag `code` with another value than `other` does.
    ReusedTag,
    /// Its revision is too small, after `other` showed the revision `code`.
    OldRevision,
    /// It returned the store's current revision, so it must be applied before the next change. But it has not
    /// been applied yet, and `other` is about to make the revision `code`.
    Overtaken,
    /// It and `other` both made the revision `code`.
    SharedRevision,
    /// It needs the revision `code`, which nothing can make now. `other` made the one before.
    MissingRevision,
    /// It shows a change of the key at the revision `code`, at which `other` did not change that key.
    WrongChange,
    /// It lacks the event of the change that `other` made at the revision `code`.
    MissingEvent,
    /// It is a response of a watch with an event at the revision `code`, but `other` had already delivered
    /// that revision or a later one.
    OldEvent,
    /// It has an event at the revision `code`, which is before the start of its watch.
    EarlyEvent,
    /// Its progress `code` is less than a revision that `other` had delivered.
    OldProgress,
    /// It returns a key that it did not select.
    UnselectedKey,
    /// It returns a key twice.
    RepeatedKey,
    /// The parts of its result contradict each other or its argument.
    Inconsistent,
}

/// One reason, with the operations involved. Fields that its `kind` does not mention keep their defaults.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Conflict {
    pub kind: Kind,
    /// The operation whose result is impossible.
    pub subject: Origin,
    /// The operation that it contradicts.
    pub other: Origin,
    /// For `Stale` and `ReusedTag`: the operation that wrote the entry.
    pub writer: Origin,
    pub key: Option<Key>,
    pub field: Field,
    /// The content of `field` (the value code of a value or tag, or a number), a revision, or a count. It is
    /// `UNKNOWN` if the kind has none.
    pub code: i64,
}

impl Conflict {
    pub fn new(kind: Kind, subject: Origin) -> Conflict {
        let (other, writer) = (Origin::Initial, Origin::Initial);
        Conflict { kind, subject, other, writer, key: None, field: Field::Version, code: UNKNOWN }
    }

    pub(crate) fn against(self, other: Origin, code: i64) -> Conflict {
        Conflict { other, code, ..self }
    }

    pub(crate) fn on(self, key: Key) -> Conflict {
        Conflict { key: Some(key), ..self }
    }

    /// Returns whether the operation may be correct, and only waiting for its turn in the order of revisions.
    ///
    /// For example, a put that returned revision 7 has a `MissingRevision` while the store is at revision 5.
    /// The real error may be in the operation that should make revision 6. So reports prefer other conflicts.
    pub fn is_out_of_turn(&self) -> bool {
        matches!(
            self.kind,
            Kind::Overtaken | Kind::MissingRevision | Kind::SharedRevision | Kind::WrongChange
        )
    }
}
