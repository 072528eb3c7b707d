"""Runs that cannot change the state that they read: for properties and refinement mappings.

A mapping uses two models:

    @refines(lambda self: Total())
    def total(self, spec: Total) -> None:
        spec.count = self.left + self.right

It reads the concrete model, `self`, and assigns the abstract one, `spec`. A `RefinementRun` passes each
access to the run of the model that owns the variable.
"""

from collections.abc import Callable, Hashable, Iterator, Sequence
from types import FrameType
from typing import TYPE_CHECKING, Any

from dscheck._engine import Packed
from dscheck.checker.notation.parts import PartBuffer, open_parts
from dscheck.checker.notation.properties import ReadOnly
from dscheck.checker.notation.run import Collection, Loop, Place, Run
from dscheck.checker.rules.runs.slot_run import Effects
from dscheck.checker.rules.runs.tracked_run import TrackedRun
from dscheck.checker.rules.slot import Observe
from dscheck.common.errors import ModelError

if TYPE_CHECKING:
    from dscheck.checker.notation.held_objects import Target
    from dscheck.checker.notation.key_order import KeyOrders
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.network import MessageFilter
    from dscheck.checker.notation.nodes import Node
    from dscheck.checker.notation.operations import Event
    from dscheck.checker.rules.encoding import Encoding


class ReadOnlyRun(ReadOnly, TrackedRun):
    """A tracked run that rejects all changes. `name` is that of the property or mapping, for errors."""

    def __init__(self, encoding: Encoding, observe: Observe, name: str, picks: Sequence[int] = ()) -> None:
        """`picks` are those of member choices."""
        super().__init__(encoding, observe, picks)
        self.property = name


class RefinementRun(Run):
    """A run that reads a model's state and assigns the variables of its abstract model.

    It delegates to two runs: the concrete one records the footprint, and the abstract one the effects.
    Choices, sends and recorded client events go to the concrete run, which rejects them.
    """

    def __init__(self, concrete: TrackedRun, abstract: TrackedRun, name: str) -> None:
        self.concrete, self.key_orders, self.layout = concrete, concrete.key_orders, concrete.layout
        self._name, self.splits = name, concrete.splits
        self.abstract = abstract
        """Starts from the state in which each abstract variable has its declared initial value."""
        self._owners = {id(abstract.model), *map(id, abstract.layout.nodes)}

    @property
    def observer(self) -> TrackedRun:
        return self.concrete

    def effects(self) -> Effects:
        return self.abstract.effects()

    def open_parts(self, place: Place) -> PartBuffer:
        return open_parts(self, place)

    def _side(self, target: Place | Collection | Target) -> TrackedRun:
        return self.abstract if id(target.owner) in self._owners else self.concrete

    def _readable_side(self, place: Place) -> TrackedRun:
        """Like `_side`, but reject a read of an abstract variable that the mapping has not assigned.

        Such a read would only give the initial value. The members of a set or dict may be read, since a
        mapping builds those up from their initial content.
        """
        side = self._side(place)
        if side is self.abstract and place.within is None and place not in side.touched():
            raise ModelError(
                f"{self._name} reads {place} of the abstract model without having assigned it; "
                "compute the value from the variables of self"
            )
        return side

    def is_read_only(self, layout: Layout) -> bool:
        return id(layout.model) not in self._owners

    def needs_proxies(self, layout: Layout) -> bool:
        """Only with proxies can the parts of a mapping assign different members of one set."""
        return not self.is_read_only(layout)

    def check_assignment(self, target: Target) -> None:
        self._side(target).check_assignment(target)

    def find_key_orders(self, holder: Place | Collection | type) -> KeyOrders | None:
        return (self.concrete if isinstance(holder, type) else self._side(holder)).find_key_orders(holder)

    def arrange(self, keys: list[Any], holder: Place | Collection) -> list[Any]:
        return self._side(holder).arrange(keys, holder)

    def note_reordered(self, table: Place) -> None:
        self._side(table).note_reordered(table)

    def hold(self, container: Any, holder: Target) -> None:
        """Ignore it: a mapping assigns by value, so no container is shared."""

    def freeze(
        self, held: Any, holder: Place | Collection, child: Hashable = ..., context: object = None
    ) -> Any:
        value = self.pack(held, holder, context)
        return self.represent(value, holder) if type(value) is Packed else value

    def read(self, place: Place) -> Any:
        return self._readable_side(place).read(place)

    def write(self, place: Place, value: Hashable) -> None:
        self._side(place).write(place, value)

    def view(self, place: Place, name: Hashable, function: Callable[[Any], Hashable]) -> Any:
        return self._readable_side(place).view(place, name, function)

    def operate(self, place: Place, name: Hashable, function: Callable[[Any], Hashable]) -> None:
        """An abstract variable that the mapping has not assigned starts from its declared initial value."""
        self._side(place).operate(place, name, function)

    def contains(self, collection: Collection, element: Hashable) -> bool:
        return self._side(collection).contains(collection, element)

    def put(self, collection: Collection, element: Hashable, member: bool) -> None:
        self._side(collection).put(collection, element, member)

    def size(self, collection: Collection) -> int:
        return self._side(collection).size(collection)

    def members(self, collection: Collection) -> Iterator[Any]:
        return self._side(collection).members(collection)

    def open_loop(self, frame: FrameType, owner: Model | Node | None) -> Loop | None:
        return self.concrete.open_loop(frame, owner)

    def choose(self, options: Sequence[Any]) -> Any:
        return self.concrete.choose(options)

    def send(self, message: Message) -> None:
        self.concrete.send(message)

    def is_in_flight(self, message: Message) -> bool:
        return self.concrete.is_in_flight(message)

    def count_in_flight(self, message_filter: MessageFilter) -> int:
        return self.concrete.count_in_flight(message_filter)

    def list_in_flight(self, message_filter: MessageFilter) -> Iterator[Message]:
        return self.concrete.list_in_flight(message_filter)

    def record(self, event: Event) -> None:
        self.concrete.record(event)
