//! Why an operation is impossible. `dscheck.consistency.versioned_kv.witness` puts it into words.

use super::operation::{Field, Key, Origin, UNKNOWN};

/// In each description, "it" is the conflict's `subject`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// It shows another `field` than the `code` that `other` left.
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
    /// As `OldRevision`, but found before it runs, when `other` tries to make the revision `code`.
    Overtaken,
    /// It and `other` both made the revision `code`.
    SharedRevision,
    /// It needs the revision `code`, which nothing can make now. `other` made the one before.
    MissingRevision,
    /// It shows a change of the key at the revision `code`, at which `other` did not change that key.
    WrongChange,
    /// It lacks the event of the change that `other` made at the revision `code`.
    MissingEvent,
    /// It has an event at the revision `code`, which `other` had passed.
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

#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Conflict {
    pub kind: Kind,
    pub subject: Origin,
    pub other: Origin,
    pub writer: Origin,
    pub key: Option<Key>,
    pub field: Field,
    pub code: i64,
}

impl Conflict {
    pub fn new(kind: Kind, subject: Origin) -> Conflict {
        let (other, writer) = (Origin::Initial, Origin::Initial);
        Conflict { kind, subject, other, writer, key: None, field: Field::Version, code: UNKNOWN }
    }

    pub fn against(self, other: Origin, code: i64) -> Conflict {
        Conflict { other, code, ..self }
    }

    pub fn on(self, key: Key) -> Conflict {
        Conflict { key: Some(key), ..self }
    }

    /// Whether an operation may only be waiting for its turn in the order of revisions.
    pub fn is_out_of_turn(&self) -> bool {
        matches!(
            self.kind,
            Kind::Overtaken | Kind::MissingRevision | Kind::SharedRevision | Kind::WrongChange
        )
    }
}
