"""Vacuity of liveness properties under a @bound: no counterexample, but no real test either."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from dscheck.checker.rules.instances import Instance
    from dscheck.checker.rules.system import System


class Evidence(NamedTuple):
    """What the states within the bound show about one instance of a property."""

    has_goal: bool
    """Its goal holds in some state."""
    has_cause: bool
    """The first condition of a @leads_to holds in some state; True for other properties."""
    has_witness: bool
    """Some fair run stays within the bound, and passes the first condition if there is one.

    For @recoverable: every state has a path to the goal within the bound.  A path that leaves it may lead
    anywhere, so it neither shows nor refutes the property.
    """


def untested(system: System, evidence: Mapping[int, Evidence]) -> dict[str, str]:
    """Return the properties that the bound leaves undecided, each with the reason; `evidence` is by tree."""
    by_name: dict[str, list[tuple[Instance, Evidence]]] = defaultdict(list)
    for tree, found in evidence.items():
        by_name[system.instances[tree].name].append((system.instances[tree], found))
    return {name: reason for name, instances in by_name.items() if (reason := _reason(instances))}


def _reason(instances: list[tuple[Instance, Evidence]]) -> str:
    applicable = [(instance, found) for instance, found in instances if found.has_cause]
    if not applicable:
        return f"the first condition of {instances[0][0].name} holds in no state within the bound"
    for instance, found in applicable:
        name = instance.label() if instance.args else instance.name
        if not found.has_goal:
            return f"the goal of {name} holds in no state within the bound"
        if found.has_witness:
            continue
        if instance.kind == "recoverable":
            return f"from some states, no path within the bound reaches the goal of {name}"
        if instance.kind == "leads_to":
            return f"no fair run that meets the first condition of {name} stays within the bound"
        return f"no fair run stays within the bound, so {name} could not fail"
    return ""
