"""Properties that a check leaves out, so that additions to a catalogue model do not break its users.

Suppose that a user wrote a subclass of `idempotent_receiver`, and a later release adds the property
`within_window` to that model. The subclass may violate it and still be correct, because the property
describes only the catalogue's own implementation. Such a property is advisory. The check goes on without
it, and its headline ends with "apart from within_window".

A *new* property is any that a catalogue model has gained after its first revision. It is left out

* if it is advisory, and a user's subclass violates it;
* if it raises an exception on a user's subclass;
* if `--symmetry on` does not support it.

A property that the user has selected with `--property` is never left out.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import TYPE_CHECKING, Final

from dscheck._compat.catalogue import is_in_catalogue
from dscheck.checker.notation.inheritance import list_advisory_properties, list_new_properties

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.search.request import Request
    from dscheck.checker.traces.finding import Finding

FAILED_ADVISORY: Final = "advisory, and false for this subclass"


def may_fail(model: Model, name: str, *, has_raised: bool) -> bool:
    """Return whether a check may go on without a property that was false or, if `has_raised`, has raised.

    The caller must know that the user has not selected the property.
    """
    if is_in_catalogue(type(model)):  # the catalogue's own class, and not a user's subclass
        return False
    list_names = list_new_properties if has_raised else list_advisory_properties
    return name in list_names(type(model))


def format_exceptions(names: Collection[str]) -> str:
    return f", apart from {', '.join(names)}" if names else ""


def list_advisory(model: Model, request: Request) -> list[str]:
    """Return the properties whose failure is no violation. A selected property always counts."""
    return list_advisory_properties(type(model)) if request.properties is None else []


def find_failed(model: Model, request: Request, finding: Finding | None) -> str | None:
    """Return the advisory property that a subclass violates, or the new one that raises on it."""
    if finding is None or request.properties is not None:
        return None
    name = finding.raising_method or finding.name
    return name if may_fail(model, name, has_raised=finding.kind == "fault") else None
