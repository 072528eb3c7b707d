"""Lets a frame refer to the object of a variable by name.

    seen = yield from self.db.read(key)         the helper's `self` is the object in `db`

If the frame held that object, states would have to record sharing, and each step would read all processes.
The name stands for the object as long as no step assigns the variable, which `Variable.set` checks.
"""

from collections.abc import Callable
from dataclasses import dataclass
from operator import is_
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation.codec import is_packed
from dscheck.checker.notation.run import require_run

if TYPE_CHECKING:
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.nodes import Node


@dataclass(frozen=True)
class VariableReference:
    node: Node | None
    name: str

    def __repr__(self) -> str:
        return self.name if self.node is None else f"{self.node}.{self.name}"


def resolve_references(model: Model, frame: Any) -> Any:
    def resolve(value: Any) -> Any:
        if type(value) is not VariableReference:
            return value
        return getattr(model if value.node is None else value.node, value.name)

    return _map_locals(resolve, frame)


def insert_references(model: Model, frame: Any) -> Any:
    run, references = require_run(model), {}
    for place in model.layout.referenced:
        if run.layout is not None:  # it must not observe a variable that the step has not used
            held = run.bindings.values.get(place)
        elif not is_packed(held := getattr(place.owner, place.name)):
            continue
        if held is not None:
            node: Any = None if place.owner is model else place.owner
            references[id(held)] = VariableReference(node, place.name)
    return _map_locals(lambda value: references.get(id(value), value), frame)


def _map_locals(convert: Callable[[Any], Any], frame: Any) -> Any:
    """The frames of helpers are tuples in it. Any tuple without a change keeps its identity, for `is`."""
    if type(converted := convert(frame)) is not tuple or converted is not frame:
        return converted
    values = [_map_locals(convert, value) for value in frame]
    return frame if all(map(is_, values, frame)) else tuple(values)
