"""Chooses the values of the free parameters for small instances."""

from collections.abc import Mapping
from itertools import product
from typing import Final

from dscheck.checker.proof.all_sizes.logic.terms import (
    FALSE,
    TRUE,
    Op,
    Sort,
    Term,
    constant,
    replace,
)
from dscheck.checker.proof.all_sizes.translation.system import TransitionSystem

Values = Mapping[str, int]

_MAX_SEARCHED: Final = 3
"""The most parameters whose combinations are tried."""


def list_size_parameters(system: TransitionSystem) -> list[str]:
    """Return the free parameters on which a number of nodes depends."""
    counted = {name for group in system.world.groups for name in group.count.symbols}
    return [name for name, term in system.parameters.items() if term.data in counted]


def instantiate(system: TransitionSystem, term: Term, values: Values) -> Term:
    return replace(term, {system.parameters[name]: constant(value) for name, value in values.items()})


def is_covered(system: TransitionSystem, values: Values) -> bool:
    """Return whether a proof would cover the instance with these values of all free parameters."""
    return instantiate(system, system.assumption, values) is TRUE


def count_nodes(system: TransitionSystem, values: Values) -> dict[Sort, int]:
    counts = {group.sort: instantiate(system, group.count, values) for group in system.world.groups}
    assert all(count.op is Op.CONSTANT for count in counts.values())
    return {sort: count.data for sort, count in counts.items()}


def find_size(system: TransitionSystem, nodes: int) -> dict[str, int] | None:
    """Return the values of the size parameters that give each group closest to this many nodes."""
    names = list_size_parameters(system)
    searched, fixed = names[:_MAX_SEARCHED], dict.fromkeys(names[_MAX_SEARCHED:], nodes)
    for values in sorted(
        product(range(max(0, nodes - 3), nodes + 4), repeat=len(searched)),
        key=lambda values: sum(abs(value - nodes) for value in values),
    ):
        chosen = dict(zip(searched, values, strict=True)) | fixed
        if instantiate(system, system.assumption, chosen) is not FALSE:
            return chosen
    return None
