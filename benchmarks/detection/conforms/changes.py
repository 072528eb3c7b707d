"""Decides whether a mutant changes the behaviour of its model, by comparing the engine's two state graphs.

An implementation is given the model's steps, on the model's network, so the mutant is searched with only
those, and without initial states that it adds. A state is its messages and the variables that the
model has. Nothing here uses the cover.
"""

from __future__ import annotations

from functools import cache, lru_cache
from typing import Any, Final

from dscheck import Model, ModelError
from dscheck._engine import Search
from dscheck.checker.notation.values import format_value
from dscheck.checker.rules.instances import Instance
from dscheck.checker.rules.networks import Queue
from dscheck.checker.rules.system import System
from dscheck.checker.traces.from_engine import format_variables

STATE_LIMITS: Final = (100, 2_000, 20_000)
"""The two are compared as deep as the model has this many states; most differ at the first limit."""

Edges = set[tuple[int, str, int]]
"""The transitions as (hash of the source, label, hash of the target)."""


def find_changing_params(model: type[Model], mutant: type[Model]) -> dict[str, Any] | None:
    """Return parameters with which the mutant changes behaviour, or None.

    They are the model's defaults. A mutant's own defaults are tried only then, because some only set one.
    """
    if mutant.network != model.network:
        mutant = type(mutant.__name__, (mutant,), {"network": model.network})
    defaults = model().params
    has_own_defaults = not defaults.items() <= mutant().params.items()
    for params in (defaults, {}) if has_own_defaults else ({},):
        try:
            instance = mutant(**params)
        except ModelError:  # it cannot have the model's size
            continue
        for limit in STATE_LIMITS:
            depth, edges = _search_model(model, limit)
            if _list_edges(instance, model(), depth) != edges:
                return params
            if depth is None:
                break
    return None


def is_compared_in_full(model: type[Model]) -> bool:
    """Return whether the limit allows the whole state graph; otherwise a mutant may differ beyond it."""
    return _search_model(model, STATE_LIMITS[-1])[0] is None


@lru_cache(len(STATE_LIMITS))
def _search_model(model: type[Model], states: int) -> tuple[int | None, Edges]:
    """Return the depth that so many states reach, or None if they are all, and the transitions up to it."""
    system = System(model(), properties=())
    report = Search(system.rules, system, system.initial).breadth_first(states=states)
    depth = None if report.stop == "exhausted" else max(1, report.depth)
    return depth, _list_edges(model(), model(), depth)


def _list_edges(instance: Model, model: Model, depth: int | None) -> Edges:
    methods = {one.name for kind in ("action", "receive") for one in model.declared(kind)}

    def is_step_of_model(step: Instance) -> bool:
        if step.kind == "fault":
            return model.layout.can_happen("partition" if step.name == "heal" else step.name)
        return step.name in methods

    system = System(instance, properties=(), only=is_step_of_model)
    original = System(model, properties=())
    starts = [format_variables(original, start) for start in original.initial]
    shared = [start for start in system.initial if format_variables(system, start) in starts]
    search = Search(system.rules, system, shared if len(shared) == len(starts) else system.initial)
    report = search.breadth_first(depth=depth, states=4 * STATE_LIMITS[-1])
    added = {one.variable for one in instance.layout.places} - {one.variable for one in model.layout.places}
    declared, slots = set(instance.layout.places), system.encoding.slots.all()

    def hash_cell(slot: int, number: int) -> int:
        """The zero of a slot that is added on demand counts as nothing, because the other may lack it."""
        place = slots[slot].place
        if place.variable in added or not (number or place in declared):
            return 0
        value = slots[slot].values[number]
        return hash((str(place), format_value(tuple(value) if isinstance(value, Queue) else value)))

    tables = [[hash_cell(slot.number, number) for number in range(len(slot.values))] for slot in slots]
    hash_state = cache(lambda index: sum(map(list.__getitem__, tables, search.state(index))))
    labels = [step.label() for step in system.instances]
    return {
        (hash_state(index), labels[tree], hash_state(target))
        for index in range(sum(report.stored[:depth]))
        for tree, _, target in search.successors(index)
    }
