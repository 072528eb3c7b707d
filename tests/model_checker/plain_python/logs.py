"""Logs for `follow` from runs of the reference. An event has a step and the values after it."""

from __future__ import annotations

from dataclasses import dataclass, replace
from random import Random
from typing import Any

from model_checker.plain_python.graphs import SCALARS
from model_checker.plain_python.notation import NETWORK, Node, State
from model_checker.plain_python.reference import TEMPLATE, Reference, Step, identify_state

MAX_EVENTS = 6


@dataclass(frozen=True)
class Event:
    name: str
    arguments: list[Any]
    message: dict[str, Any] | None
    after: dict[str, Any]


def is_loggable(value: Any) -> bool:
    if type(value) in (list, tuple, set):
        return all(map(is_loggable, value))
    return all(map(is_loggable, value.items())) if type(value) is dict else type(value) in SCALARS


def record(step: Step) -> Event:
    arguments = [argument.name if isinstance(argument, Node) else argument for argument in step.arguments]
    note = step.message
    message = note and {"type": "Note", "number": note.number, "src": note.src.name, "dst": note.dst.name}
    shown = {name: value for name, value in step.state.items() if name not in (NETWORK, TEMPLATE, "crashes")}
    return Event(step.name, arguments, message, {name: v for name, v in shown.items() if is_loggable(v)})


def list_successors(reference: Reference, states: list[State], event: Event) -> list[State]:
    """Return the states to which the event can lead."""
    successors = {}
    for state in states:
        for step in reference.list_steps(state):
            is_same_step = replace(record(step), after=event.after) == event
            if is_same_step and all(step.state[name] == value for name, value in event.after.items()):
                successors[identify_state(step.state, is_exact=True)] = step.state
    return list(successors.values())


def draw_run(reference: Reference, rng: Random) -> list[Event]:
    state, events = rng.choice(reference.initial_states), []
    while len(events) < MAX_EVENTS and (steps := list(reference.list_steps(state))):
        step = rng.choice(steps)
        state = step.state
        events.append(record(step))
    return events


def draw_forbidden_log(
    reference: Reference, rng: Random, run: list[Event], states: list[State]
) -> list[Event]:
    """Return a part of the run whose last event Python cannot match, or [] if none was found.

    That event is a disabled action, or has the value of one variable from another of the reachable states.
    """
    possible = [reference.initial_states]
    for event in run:
        possible.append(list_successors(reference, possible[-1], event))
    for _ in range(20):
        position = max(rng.randrange(len(run)), rng.randrange(len(run)))
        event, other = run[position], rng.choice(states)
        name = rng.choice(sorted(event.after))
        if rng.random() < 0.2:
            call = rng.choice(reference.calls["action"])
            event = replace(record(Step(call.func.__name__, call.args, None, [], other, None)), after={})
        elif is_loggable(other[name]):
            event = replace(event, after={name: other[name]})
        if not list_successors(reference, possible[position], event):
            return [*run[:position], event]
    return []
