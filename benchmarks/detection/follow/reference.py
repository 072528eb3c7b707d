"""Walks of a model, and whether it allows a log. Both use the tests' reference search, not `follow`."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, fields, replace
from enum import Enum
from inspect import signature
from pathlib import Path
from random import Random
from typing import Any, Final

from dscheck import Message, Model, Node

sys.path.append(str(Path(__file__).parents[3] / "tests"))

from model_checker.oracle.properties import holds
from model_checker.oracle.state import State, initial_states
from model_checker.oracle.steps import Step, steps

_UNLOGGED_FAULTS: Final = ("lose", "duplicate", "partition", "heal")


@dataclass(frozen=True)
class Event:
    """A step, with its values as JSON data."""

    action: str
    node: str | None
    arguments: Mapping[str, Any]
    """Those of an action, without its node."""
    message: Mapping[str, Any]
    variables: Mapping[str, Any]
    """Some variables of the node after the step; of the model, if the step has no node."""


def _encode(value: Any) -> Any:
    """Return a value as a logger would write it. Raises TypeError if it has no such form."""
    if isinstance(value, Node | Enum):
        return value.name
    if value is None or isinstance(value, bool | int | str):
        return value
    if isinstance(value, tuple):
        return [_encode(item) for item in value]
    if isinstance(value, frozenset):
        return sorted(map(_encode, value), key=json.dumps)
    raise TypeError(value)


def _encode_all(values: Mapping[str, Any]) -> dict[str, Any]:
    encoded = {}
    for name, value in values.items():
        try:
            encoded[name] = _encode(value)
        except TypeError:
            continue
    return encoded


def _describe(step: Step) -> Event:
    """Return the event of a step, with all plain variables."""
    model = step.after.model
    node = next((argument for argument in step.args if isinstance(argument, Node)), None)
    arguments, message = {}, {}
    if step.args and isinstance(received := step.args[-1], Message):
        names = [field.name for field in fields(received) if field.name != "dst"]
        message = {"type": type(received).__name__, **{name: getattr(received, name) for name in names}}
    elif method := getattr(model, step.name, None):
        arguments = dict(zip(signature(method).parameters, step.args, strict=True))
        arguments.pop(next((name for name, value in arguments.items() if node and value is node), ""), None)
    variables = {
        place.name: step.after[place]
        for place in model.layout.places
        if place.owner is (node or model)
        and str(place).endswith(place.name)
        and place.within is None
        and place not in (*model.layout.budgets.values(), *model.layout.up.values())
    }
    return Event(step.name, node and node.name, *map(_encode_all, (arguments, message, variables)))


def walk(model: Model, random: Random, length: int) -> list[Event]:
    """Return the events of a random run. They show about two thirds of the variables."""
    state, events = random.choice(initial_states(model)), []
    names = sorted({place.name for place in model.layout.places})
    shown = {name for name in names if random.random() < 2 / 3}
    while len(events) < length:
        options = [step for step in steps(state) if step.after and step.name not in _UNLOGGED_FAULTS]
        if not options:
            break
        name = random.choice(sorted({step.name for step in options}))
        step = random.choice([step for step in options if step.name == name])
        state, event = step.after, _describe(step)
        events.append(replace(event, variables={k: v for k, v in event.variables.items() if k in shown}))
    return events


def is_allowed(model: Model, events: list[Event]) -> bool:
    """Return whether some run has these events and keeps the invariants.

    As along a log, crashes are unlimited, and equal messages may be merged or arrive one by one.
    """
    for kind in ("set", "bag") if model.network == "set" else (model.network,):
        states = [replace(one, network=replace(one.network, kind=kind)) for one in initial_states(model)]
        for event in events:
            states = list(
                {one.exact_identity: one for state in states for one in _apply(state, event)}.values()
            )
        if states:
            return True
    return False


def _apply(state: State, event: Event) -> Iterator[State]:
    model = state.model
    if event.action in model.layout.budgets:
        state = state.updated({model.layout.budgets[event.action]: 1})
    invariants = [(one, args) for one in model.declared("always") for args in model.instances_of(one)]
    for step in steps(state):
        if step.after and step.name == event.action:
            actual = _describe(step)
            actual = replace(actual, variables={name: actual.variables.get(name) for name in event.variables})
            if repr(actual) == repr(event) and all(holds(step.after, *one) for one in invariants):
                yield step.after
