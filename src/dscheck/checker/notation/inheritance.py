"""The properties that a user's subclass inherits from a later revision of a catalogue model.

Suppose that `class Mine(Raft)` was written for revision 1 of Raft, and that revision 2 adds the property
`follower_commits`. `Mine` inherits it, and may violate it without being wrong. `list_advisory_properties`
returns the new properties that it need not satisfy, and `explain_violation` gives a note for the others.
"""

from __future__ import annotations

from collections.abc import Iterable

from dscheck._compat.catalogue import get_restored, is_in_catalogue
from dscheck.checker.notation.marks import declared_in, mark_of
from dscheck.checker.notation.members import list_members
from dscheck.checker.notation.properties import LIVENESS, SAFETY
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


def list_advisory_properties(model: type) -> list[str]:
    """Return the new properties that a user's subclass inherits, and need not satisfy.

    These are the ones that their revision lists as advisory, or all if the subclass promises less than the
    catalogue's model did.
    """
    if is_in_catalogue(model) or not (inherited := list_new_properties(model)):
        return []
    changes = [applied.change for applied in list_applied_changes(model)]
    advisory = _as_named_in(model, (name for change in changes for name in change.advisory.split()))
    is_weaker = _promises_less(model)
    breaks = getattr(model, "breaks", None)  # a mutant must still violate this one
    return [name for name in inherited if name != breaks and (is_weaker or name in advisory)]


def _promises_less(model: type) -> bool:
    """Return whether a subclass gives up something that the first revision of the model guaranteed.

    It does so if it is a mutant that violates an original property or deadlocks. It also does so if it
    removes an original safety or liveness property, or an @ends, by setting its name to None. A new property
    may depend on what was given up. Removing a @sometimes, which only requires that some state is reachable,
    does not count.
    """
    added = _list_added_properties(model)
    original_kinds = {
        name: mark.kind
        for owner, name, value in list_members(model)
        if is_in_catalogue(owner) and (mark := mark_of(value)) and name not in added
    }
    removed = original_kinds.keys() - {declared.name for declared in declared_in(model)}
    has_removed = any(original_kinds[name] in (*SAFETY, *LIVENESS, "ends") for name in removed)
    return has_removed or vars(model).get("breaks") in (*original_kinds, "deadlock")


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
