"""Decides whether a model can be compiled to machine code. A search may still have a miss."""

from collections.abc import Iterator
from typing import Final

from dscheck.checker.notation.members import with_subclasses
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.precision import Precision
from dscheck.checker.notation.variables import variables_of
from dscheck.checker.notation.views import VIEW
from dscheck.checker.rules.compiled_model import CompiledModel
from dscheck.checker.rules.instances import CONJUNCT, DERIVED, STEPS

PROPERTY_KINDS: Final = ("always", "bound", "sometimes", "ends")


def find_obstacle(system: CompiledModel) -> str:
    """Return what rules out machine code; empty if nothing does. A search should have made some runs."""
    return next(_list_obstacles(system), "")


def _list_obstacles(system: CompiledModel) -> Iterator[str]:
    model, layout = system.model, system.model.layout
    if layout.processes or layout.remote_nodes:
        yield "the model has processes or remote calls"
    if model.declared(VIEW):
        yield "the model has a @view"
    if layout.precision._replace(real=frozenset(), imports=frozenset()) != Precision():
        yield "a step depends on an order, on identity or on shared containers"
    if layout.sharing.is_used or layout.has_sealed_members or any(layout.globals.list_stored()):
        yield "the states have shared containers"
    if any(handler.takes_several for handler in model.declared("receive")):
        yield "a handler takes batches"
    if model.network == "fifo" and any(
        cls._is_anonymous and model._behaviour.find_handler(cls, type(node))
        for cls in with_subclasses([Message])
        for node in layout.nodes
    ):
        yield "a FIFO network has anonymous messages"
    for cls in {type(model), *map(type, layout.nodes)}:
        if any(variable.is_unordered for variable in variables_of(cls).values()):
            yield "the model uses a service"
    for instance in system.instances:
        if instance.kind not in (*STEPS, *PROPERTY_KINDS, *DERIVED, CONJUNCT):
            yield f"@{instance.kind} is not supported"
