"""Reference semantics of @view: the identity of a state, up to what the view hides."""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable, Mapping, Set
from dataclasses import replace
from typing import Any

from dscheck import Counter
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.run import running
from model_checker.oracle.execution import Inspection
from model_checker.oracle.identity import identity
from model_checker.oracle.state import Network, State


def view_identity(state: State) -> Hashable:
    """Return the results of the views, with the messages, faults and operations of a state."""
    model, layout = state.model, state.model.layout
    of_variables = [declared for declared in model.declared("view") if "messages" not in declared.options]
    run = Inspection(state)
    run.property = "a view"
    with running(run):
        results = [
            freeze(declared.function(model, *args))
            for declared in of_variables
            for args in model.instances_of(declared)
        ]
        named = [(name_message(state, message), message) for message in state.network.messages]
    faults = (*layout.budgets.values(), *layout.up.values(), layout.partition)
    changed = {place: value for place, value in state.changed.items() if place in faults or not of_variables}
    kept = [(name, message) for name, message in named if name is not None]
    network = Network(model.network, tuple(dict(kept).items() if model.network == "persistent" else kept))
    return tuple(results), replace(state, changed=changed, network=network).exact_identity


def name_message(state: State, message: Message) -> Hashable:
    """Return what stands for a message in flight; None if it is left out."""
    results = [
        declared.function(state.model, message)
        for declared in state.model.declared("view")
        if isinstance(message, declared.options.get("messages", ()))
    ]
    if any(result is None for result in results):
        return None
    return (type(message), message.src, message.dst, freeze(results)) if results else identity(message)


def freeze(value: Any) -> Hashable:
    if isinstance(value, Counter):
        return value.value
    if isinstance(value, Mapping):
        return frozenset((identity(name), freeze(part)) for name, part in value.items())
    if isinstance(value, Set):
        return frozenset(map(identity, value))
    return (
        tuple(map(freeze, value))
        if isinstance(value, list | deque) or type(value) is tuple
        else identity(value)
    )
