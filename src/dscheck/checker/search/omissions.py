"""Properties that a check leaves out, so that additions to a catalogue model do not break its users.

A property that a catalogue model has gained is left out if it raises on a user's subclass, or if it would
prevent `--symmetry on`. If it is advisory, it is also left out when a subclass violates it. A property that
the user has selected is never left out.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from dscheck._compat.catalogue import is_in_catalogue
from dscheck.checker.notation.inheritance import list_advisory_properties, list_new_properties
from dscheck.checker.rules.system import list_default_properties
from dscheck.checker.search.reduction.symmetry import list_unsupported
from dscheck.common.account import Omission

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.search.request import Request
    from dscheck.checker.traces.finding import Finding

FAILED_ADVISORY: Final = "advisory, and false for this subclass"


def may_fail(model: Model, name: str, *, has_raised: bool) -> bool:
    """Return whether a check goes on without a property that has failed, unless the user has selected it."""
    if is_in_catalogue(type(model)):
        return False
    list_names = list_new_properties if has_raised else list_advisory_properties
    return name in list_names(type(model))


def format_exceptions(names: Collection[str]) -> str:
    """Return the end of a headline that names the advisory properties that have failed."""
    return f", apart from {', '.join(names)}" if names else ""


def list_advisory(model: Model, request: Request) -> list[str]:
    """Return the properties whose failure is no violation. A selected property always counts."""
    return list_advisory_properties(type(model)) if request.selected is None else []


def find_failed(model: Model, request: Request, finding: Finding | None) -> str | None:
    """Return the advisory property that a subclass violates, or the new one that raises on it."""
    if finding is None or request.selected is not None:
        return None
    name = finding.name.partition("(")[0]  # an exception has the label of the instance
    return name if may_fail(model, name, has_raised=finding.kind == "fault") else None


def omit_properties(model: Model, request: Request, failed: Collection[str]) -> Request:
    """Leave out advisory properties that have failed, and new ones that symmetry reduction rules out."""
    if request.properties is not None:
        return request
    unsupported = {declared.name for declared in list_unsupported(model)}
    if request.symmetry != "on" or not unsupported <= set(list_new_properties(type(model))):
        unsupported = set()
    names = list_default_properties(model)
    if not (dropped := [name for name in names if name in failed or name in unsupported]):
        return request
    reasons, remedies = [], []
    if failed:
        reasons.append(FAILED_ADVISORY)
        remedies.append(f"see the counterexample with dscheck explore --property {next(iter(failed))}")
    if unsupported:
        reasons.append("not with symmetry reduction")
        remedies.append("leave out --symmetry on")
    omission = Omission(", ".join(dropped), len(dropped), "; or ".join(reasons), ", or ".join(remedies))
    return replace(
        request, properties=tuple(name for name in names if name not in dropped), omission=omission
    )
