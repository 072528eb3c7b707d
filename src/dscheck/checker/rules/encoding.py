"""Encodes a model's states as vectors of small ints for the engine, and decodes them again.

    slot   place                values by code       the state [1, 0, 1] means
    0      s1.role              follower, leader     s1.role is leader
    1      s1.votes has s1      False, True          s1 is not in s1.votes
    2      Vote(term=1) s2->s1  False, True          that message is in flight

The declared variables get their state slots here. Messages, keys of dicts, and members that a set's
annotation does not list get theirs when they first appear. For these, the value code 0 means "absent".
"""

from collections.abc import Container, Iterator, Sequence
from typing import TYPE_CHECKING, Any

from dscheck._engine import Rules
from dscheck.checker.notation.key_order import KeyOrders
from dscheck.checker.notation.run import Place, represent_stored
from dscheck.checker.notation.shapes import Shape, find_splits
from dscheck.checker.notation.values import order
from dscheck.checker.rules.filters.loops import Loops
from dscheck.checker.rules.networks import create_network
from dscheck.checker.rules.slot import State
from dscheck.checker.rules.slot_table import Slots

if TYPE_CHECKING:
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.monitors.properties import MonitoredProperty


class Encoding:
    def __init__(
        self,
        model: Model,
        rules: Rules,
        monitored: Sequence[MonitoredProperty] = (),
        *,
        unsplit: Container[str] | None = None,
    ) -> None:
        """`unsplit` is as for `find_splits`. If it is None, no value is split."""
        self.model, self.layout, self.rules = model, model.layout, rules
        self.monitored = monitored
        """The properties such as @linearizable. A monitor numbers its states itself, and its slot adopts that
        numbering."""
        self.key_orders = KeyOrders(self.layout.precision)
        self.key_orders.reordered_tables |= self.layout.reordered_in_setup
        for message in (message for start in self.layout.starts for message in start.sent):
            if message._packed is not None:
                self.key_orders.represent(message._packed)
        self.slots = Slots(rules)
        self.network = create_network(model, self.slots)
        self.loops = Loops(self.layout, self.slots, self.network, unsplit or ())
        """Lets the model's loops skip the elements that their conditions reject."""
        assigned_in_setup = (place for start in self.layout.starts for place in start.values)
        self._fixed = list(dict.fromkeys([*self.layout.places, *assigned_in_setup]))
        """The places that have a slot from the start."""
        splits = self.slots.splits = {} if unsplit is None else find_splits(self.layout, self._fixed, unsplit)
        self.declared_values: dict[Place, Any] = {}
        for place in self._fixed:
            declared = splits[place].example if place in splits else self.layout.default(place)
            for target, value in self.list_stored(place, declared):
                self.declared_values[target] = value
                if target.within is None:  # for a member of a set or dict, number 0 is always "absent"
                    self.slots.declare(target, value)
                self.slots.allocate(target).example = declared if target in splits else None
        for monitored_property in monitored:
            self.slots.adopt(monitored_property.place, monitored_property.monitor)
            self.slots.allocate(monitored_property.place)
        self.default = self.slots.encode(self.declared_values)
        """The state in which every variable holds its declared initial value."""

    def represent(self, place: Place, value: Any) -> Any:
        """Return the value that stands for one of this place, whatever the order of the dicts in it."""
        return represent_stored(self.key_orders, place, value)

    def list_stored(self, place: Place, value: Any) -> list[tuple[Place, Any]]:
        """Return what the slots of a place hold for a value."""
        if (split := self.slots.splits.get(place)) is None or value is split.marker:
            return [(place, self.represent(place, value))]
        return [
            (place, split.marker),
            *((part, self.represent(part, one)) for part, one in split.split(value)),
        ]

    def list_shapes(self) -> Iterator[Shape]:
        return (shape for split in self.slots.splits.values() for shape in split.shape.walk())

    def view(self, state: State) -> StateView:
        return StateView(self, state)

    def places(self) -> Iterator[Place]:
        yield from self._fixed
        fixed = set(self._fixed)
        for collection in self.layout.collections:
            members = (place for place in self.slots.group(collection).places if place not in fixed)
            yield from sorted(members, key=lambda place: order(place.key))
        yield from (monitored_property.place for monitored_property in self.monitored)


class StateView:
    def __init__(self, encoding: Encoding, state: State) -> None:
        self._encoding, self._state = encoding, state

    def value(self, place: Place) -> Any:
        return self._encoding.slots.value(place, self._state)

    def variables(self) -> Iterator[tuple[Place, Any]]:
        """Yield every variable place with its value, in canonical order. All views list the same places."""
        return ((place, self.value(place)) for place in self._encoding.places())

    def messages(self) -> list[Message]:
        """Return the messages in flight, with copies, in canonical order (FIFO channels: oldest first)."""
        return list(self._encoding.network.messages(self._state))
