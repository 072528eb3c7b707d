"""The properties that a user's subclass inherits from a later revision of a catalogue model.

Suppose that `class Mine(Raft)` was written for revision 1 of Raft, and that revision 2 adds the property
`follower_commits`. `Mine` inherits it, and may violate it without being wrong. `explain_violation` gives
a note that says how to remove it.
"""

from __future__ import annotations

from collections.abc import Iterable

from dscheck._compat.catalogue import get_restored, is_in_catalogue
from dscheck.checker.notation.marks import declared_in
from dscheck.checker.notation.revisions import (
    list_applied_changes,
    may_fall_back,
)


def _as_named_in(model: type, names: Iterable[str]) -> set[str]:
    """Return the names that a subclass has for these catalogue methods; it may keep their former names."""
    return {get_restored(model).get(name, name) for name in names}


def _list_added_properties(model: type) -> set[str]:
    changes = [applied.change for applied in list_applied_changes(model)]
    return _as_named_in(model, (name for change in changes for name in change.new_properties))


def list_new_properties(model: type) -> list[str]:
    added = _list_added_properties(model)
    return [
        declared.name
        for declared in declared_in(model)
        if declared.name in added and is_in_catalogue(declared.owner)
    ]


def explain_violation(model: type, name: str) -> str:
    """Return a note if a user's subclass may violate a property only because the catalogue has changed."""
    changes = list_applied_changes(model) if may_fall_back(model) else []
    if not changes or name == getattr(model, "breaks", None):
        return ""
    base = changes[0].model
    if name in list_new_properties(model):
        return (
            f"{name} is newer than revision 1 of the catalogue's {base}; if it does not apply to "
            f"this subclass, write `{name} = None` there"
        )
    if corrections := "; ".join(
        applied.change.correction for applied in changes if applied.change.correction
    ):
        return (
            f"the catalogue's {base} was corrected ({corrections}); if this subclass was written for "
            "revision 1, base it on dscheck.models.at_revision(..., 1)"
        )
    return ""
