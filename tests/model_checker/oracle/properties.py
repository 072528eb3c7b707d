"""Reference evaluation of state properties, step properties and refinement."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from copy import deepcopy
from types import SimpleNamespace
from typing import Any

from dscheck.checker.notation.marks import Declared
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.properties import MONITORED, evaluate_property
from dscheck.checker.notation.run import Collection, Place, running
from dscheck.common.errors import ModelError
from model_checker.oracle.execution import Execution, Inspection
from model_checker.oracle.operations import history_satisfies
from model_checker.oracle.state import State, default_state, initial_states
from model_checker.oracle.steps import steps


def holds(state: State, declared: Declared, args: tuple[Any, ...]) -> bool:
    """Evaluate one instance of a property in a state."""
    if declared.kind in MONITORED:
        return history_satisfies(state.model, declared, args, state.history)
    run = Inspection(state)
    run.property = declared.name
    with running(run):
        return evaluate_property(declared, state.model, args)


class Comparison(Inspection):
    """A read-only execution on the state after a step, with access to the state before it."""

    def __init__(self, before: State, after: State):
        super().__init__(after)
        self.before = before

    def evaluate_before(self, function: Callable[[], Any]) -> Any:
        with running(Inspection(self.before)):
            return deepcopy(SimpleNamespace(result=function())).result  # so that nodes stay names


def holds_of_step(before: State, after: State, declared: Declared, args: tuple[Any, ...]) -> bool:
    """Evaluate one instance of a step property on a transition."""
    run = Comparison(before, after)
    run.property = declared.name
    with running(run):
        return bool(evaluate_property(declared, after.model, args))


class MappingExecution(Execution):
    """The execution of a refinement mapping: reads the model's state, writes the specification's."""

    def __init__(self, state: State, spec: Model):
        super().__init__(state)
        self.spec = spec

    def write(self, place: Place, value: Hashable) -> None:
        if not self.is_abstract(place):
            raise ModelError("a refinement assigns variables of the specification only")
        super().write(place, value)

    def member_place(self, collection: Collection, element: Hashable) -> Place:
        model = self.spec if self.is_abstract(collection) else self.state.model
        return model.layout.member_place(collection, element)

    def is_abstract(self, target: Place | Collection) -> bool:
        """Return whether it belongs to the abstract model."""
        return target.owner is self.spec or target.owner in self.spec.layout.nodes


class Refinement:
    """Every step of the model is a step of the specification, or changes nothing there."""

    def __init__(self, model: Model, declared: Declared):
        self.model, self.declared = model, declared
        self.spec: Model = declared.options["spec"](model)
        self.starts = {start.identity() for start in initial_states(self.spec)}
        self.images: dict[Hashable, State] = {}
        self.reachable_from: dict[Hashable, set[Hashable]] = {}

    def image(self, state: State) -> State:
        """Return the abstract state of a state."""
        image = self.images.get(name := state.identity())
        if image is None:
            image = self.images[name] = self.map(state)
        return image

    def map(self, state: State) -> State:
        assigned: dict[Place, Any] = {}
        for args in self.model.instances_of(self.declared):
            run = MappingExecution(state, self.spec)
            with running(run):
                self.declared.call(self.model, self.spec, *args)
            if assigned.keys() & run.written.keys():
                raise ModelError("two instances of a refinement assign the same variable")
            assigned |= run.written
        return default_state(self.spec).updated(assigned)

    def may_start(self, state: State) -> bool:
        return self.image(state).identity() in self.starts

    def allows(self, before: State, after: State) -> bool:
        """Return whether the abstract model allows the step, or stutters."""
        source, target = self.image(before), self.image(after).identity()
        allowed = self.reachable_from.get(source.identity())
        if allowed is None:
            allowed = {step.after.identity() for step in steps(source) if step.after} | {source.identity()}
            self.reachable_from[source.identity()] = allowed
        return target in allowed
