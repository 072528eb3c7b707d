"""Runs `conforms` with the class that each line of input names as the implementation of a catalogue model.

It uses internal modules, so another installed version (`--python`, `--baseline`) must have those too.
"""

from __future__ import annotations

import io
import json
import sys
from collections.abc import Callable, Iterator
from contextlib import redirect_stderr
from functools import cache, partial
from random import Random
from time import process_time
from typing import Any

from hypothesis import settings

from dscheck import DscheckError, Message, Model, Node
from dscheck.checker.catalogue import model_class
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.values import format_value
from dscheck.checker.rules.instances import STEPS
from dscheck.checker.rules.networks import Channel
from dscheck.checker.rules.runs.footprint import DISABLED, Footprint
from dscheck.checker.rules.system import System
from dscheck.testing import conforms
from dscheck.testing.model_based.path_cache import PathCache

FAULTS = ("crash", "restart", "lose", "duplicate", "partition", "heal")

State = tuple[int, ...]


def to_plain(value: Any) -> Any:
    if isinstance(value, Node):
        return value.name
    if isinstance(value, Items):
        return list(map(to_plain, value))
    return type(value)(map(to_plain, value)) if type(value) in (tuple, frozenset) else value


def to_texts(values: Any) -> list[str]:
    """Return arguments in a form that two instances of a model share."""
    return [
        _format_message(value) if isinstance(value, Message) else format_value(to_plain(value))
        for value in values
    ]


_format_message = cache(format_value)


class Machine:
    """Executes the methods of a model on its states."""

    def __init__(self, model: Model) -> None:
        self.system = System(model, properties=())
        self.random = Random(0)
        self._paths = PathCache(self.system)
        self.read = cache(self._read)
        self._trees: dict[tuple[str, ...], list[int]] = {}
        """The steps by name and arguments, among which a message on a FIFO channel is left out."""
        self._indexed = 0
        actions = self.system.trees("action")
        self.actions = {
            (self.system.instances[tree].name, to_plain(self.system.instances[tree].args)): tree
            for tree in actions
        }

    def run(self, tree: int, state: State) -> list[Footprint]:
        footprints = self._paths.find(tree, state)
        return [footprint for footprint in footprints if footprint.leaf != DISABLED]

    def _read(self, state: State) -> dict[str, Any]:
        variables: dict[str, Any] = {}
        for one in self.system.model.layout.collections:  # an open set has no place before its first member
            name = f"{one.owner}.{one.name}" if isinstance(one.owner, Node) else one.name
            values, key = (
                (variables, name) if one.key is None else (variables.setdefault(name, {}), to_plain(one.key))
            )
            values[key] = frozenset()
        for place, value in self.system.view(state).variables():
            holder, values, name = place.within or place, variables, place.variable
            if holder.key is not None:
                values, name = variables.setdefault(name, {}), to_plain(holder.key)
            if place.within is None:
                values[name] = to_plain(value)
            else:
                values[name] = values[name] | ({to_plain(place.key)} if value else set())
        return variables

    def find_steps(self, state: State, name: str, args: list[str]) -> Iterator[Footprint]:
        """Yield the steps that agree with the arguments, and with as many choices as both sides make."""
        for tree, instance in enumerate(self.system.instances[self._indexed :], self._indexed):
            if instance.kind in STEPS:
                fixed = [arg for arg in instance.args if not isinstance(arg, Channel)]
                self._trees.setdefault((instance.name, *to_texts(fixed)), []).append(tree)
            self._indexed = tree + 1
        for count in range(len(args) + 1):
            for tree in self._trees.get((name, *args[:count]), ()):
                is_channel = len(self.system.instances[tree].args) > count
                for footprint in self.run(tree, state):
                    run = footprint.run
                    rest = to_texts([run.delivered, *run.chosen] if is_channel else run.chosen)
                    if all(own == given for own, given in zip(rest, args[count:], strict=False)):
                        yield footprint


class Adapter:
    """Performs each step in a machine. It shows the variables that the model has too, and what it sends."""

    def __init__(self, machine: Machine, model: Machine, steps: set[str], initial: dict[str, Any]) -> None:
        self._machine, self._steps, self._sent = machine, steps, []
        self._names = model.read(tuple(model.system.initial[0])).keys()
        self._state = max(
            map(tuple, machine.system.initial),
            key=lambda start: sum(initial.get(name) == value for name, value in machine.read(start).items()),
        )

    def __getattr__(self, name: str) -> Callable[..., None]:
        if name not in self._steps:
            raise AttributeError(name)
        return partial(self._step, name)

    def _step(self, name: str, *args: Any) -> None:
        steps = list(self._machine.find_steps(self._state, name, to_texts(args)))
        if not steps:
            raise RuntimeError("the step is not enabled")
        step = self._machine.random.choice(steps)  # several, if only the implementation makes some choice
        if step.error is not None:
            raise step.error
        self._state = tuple(self._machine.system.encoding.slots.apply(self._state, *step.effects))
        self._sent = step.run.sent

    def state(self) -> dict[str, Any]:
        variables = {
            name: value for name, value in self._machine.read(self._state).items() if name in self._names
        }
        return {**variables, "network::sent": self._sent}

    def allows(self, name: str, *args: Any) -> bool:
        tree = self._machine.actions.get((name, args))
        return tree is not None and bool(self._machine.run(tree, self._state))

    def allows_message(self, name: str, *args: Any) -> bool:
        return any(self._machine.find_steps(self._state, name, to_texts(args)))

    def allows_choice(self, name: str, *args: Any) -> bool:
        return self.allows_message(name, *args)


def run(model_name: str, class_name: str, params: str) -> tuple[int, str]:
    """Return an exit code as the command line would, and the output, whose last line is the CPU time."""
    base = model_class(model_name)
    implementation = next(cls for cls in (base, *base.mutants) if cls.__name__ == class_name)
    if implementation.network != base.network:
        implementation = type(class_name, (implementation,), {"network": base.network})
    model = Machine(base())
    steps = {*FAULTS, *(one.name for kind in ("action", "receive") for one in base().declared(kind))}
    create = partial(Adapter, Machine(implementation(**json.loads(params))), model, steps)
    start = process_time()
    try:
        with redirect_stderr(io.StringIO()) as account:
            conforms(base, create)
        code, output = 0, account.getvalue() or "passed"
    except AssertionError as failure:
        code, output = 1, str(failure)
    except DscheckError as error:
        code, output = 3, str(error)
    except Exception as error:
        code, output = 70, repr(error)
    return code, f"{output.strip()}\n{process_time() - start:.2f}"


if __name__ == "__main__":
    settings.register_profile("repeatable", database=None, derandomize=True)
    settings.load_profile("repeatable")
    for line in sys.stdin:
        print(json.dumps(run(*json.loads(line))), flush=True)
