"""Encoding of a model's states as vectors of slot values, and decoding them again."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

from dscheck._engine import Rules
from dscheck.checker.notation.run import Place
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
    """The slots of a model's places and messages in the engine's `rules`."""

    def __init__(
        self, model: Model, rules: Rules, monitored: Sequence[MonitoredProperty] = (), *, legacy: bool = False
    ) -> None:
        """With `legacy`, loops observe all elements, and new values are reported one at a time.

        A checkpoint of version 1 needs that: its journal has digests of the calls to the engine.
        """
        self.is_legacy = legacy
        self.model, self.layout, self.rules = model, model.layout, rules
        self.monitored = monitored
        """The properties about operations; each has a place for its monitor."""
        self.slots = Slots(rules, batches_values=not legacy)
        self.network = create_network(model, self.slots)
        self.loops = None if legacy else Loops(self.layout, self.slots, self.network)
        """None if every loop observes all elements."""
        self._fixed = list(
            dict.fromkeys([*self.layout.places, *(p for start in self.layout.starts for p in start.values)])
        )
        for place in self._fixed:
            if place.within is None:
                self.slots.declare(place, self.layout.default(place))
            self.slots.allocate(place)
        for monitored_property in monitored:
            self.slots.adopt(monitored_property.place, monitored_property.monitor)
            self.slots.allocate(monitored_property.place)
        self.declared_values = {place: self.layout.default(place) for place in self._fixed}
        self.default = self.slots.encode(self.declared_values)
        """The state in which every variable holds its declared initial value."""

    def view(self, state: State) -> StateView:
        """Return a decoded view of `state`."""
        return StateView(self, state)

    def places(self) -> Iterator[Place]:
        """Yield the places of all variables: the fixed ones, later members of collections, and monitors."""
        yield from self._fixed
        fixed = set(self._fixed)
        for collection in self.layout.collections:
            members = (place for place in self.slots.group(collection).places if place not in fixed)
            yield from sorted(members, key=lambda place: order(place.key))
        yield from (monitored_property.place for monitored_property in self.monitored)


class StateView:
    """A decoded view of an encoded state."""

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
