"""The base class of networks, which store the messages in flight in places of the state."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation.messages import format_route
from dscheck.checker.notation.network_kinds import NETWORK_KINDS
from dscheck.checker.notation.run import Collection, Place
from dscheck.checker.notation.values import key, order
from dscheck.checker.rules.slot import Observation, State
from dscheck.checker.rules.slots import Slots

if TYPE_CHECKING:
    from dscheck.checker.notation.in_flight import MessageFilter
    from dscheck.checker.notation.marks import Declared
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.nodes import Node
    from dscheck.checker.rules.tracked_run import TrackedRun


@dataclass(frozen=True)
class Channel:
    """A directed pair of nodes, for labels."""

    src: Node | None
    dst: Node

    def __repr__(self) -> str:
        return format_route(self.src, self.dst)


@dataclass(frozen=True)
class Delivery:
    """The message that a step consumes: a fixed one, or the head of a channel if it is for one handler."""

    identity: Hashable
    """Unique within its network."""
    handler: Declared
    dst: Node
    subject: Message | Channel
    """For labels: the message, or the channel if the message depends on the state."""
    peek: Callable[[TrackedRun], Message | None]
    """Observes and returns the message to deliver, if there is one."""
    presence: Observation
    """The first observation of `peek`; its result 0 means that there is no message."""


class Network(ABC):
    """The messages in flight, as places of one model."""

    def __init__(self, model: Model, slots: Slots) -> None:
        self._model, self._slots = model, slots
        self.removes_delivered = NETWORK_KINDS[model.network].removes_delivered
        self._places: dict[Hashable, Place] = {}
        self._sorted: list[Place] = []
        self._collections: dict[Any, Collection] = {}
        self._selections: dict[MessageFilter, Collection] = {}
        """The collections for the filters with field values that have been used so far."""

    @abstractmethod
    def place(self, message: Message) -> Place:
        """Return the place that holds a message while it is in flight."""

    @abstractmethod
    def place_for_key(self, place_key: Any) -> Place:
        """Return the place whose key is this message, or this (source, destination) pair."""

    def has(self, place: Place) -> bool:
        """Return whether `place` belongs to the network."""
        return self._places.get(key(place.key)) is place

    @abstractmethod
    def put(self, run: TrackedRun, message: Message) -> None: ...

    @abstractmethod
    def take(self, run: TrackedRun, message: Message) -> None:
        """Remove `message`, which a delivery has peeked at."""

    @abstractmethod
    def contains(self, run: TrackedRun, message: Message) -> bool: ...

    def copies(self, run: TrackedRun, message: Message) -> int:
        """Return the number of copies of a message that is in flight."""
        return 1

    @abstractmethod
    def count(self, run: TrackedRun, message_filter: MessageFilter) -> int:
        """Return the number of distinct matching messages."""

    @abstractmethod
    def select(self, run: TrackedRun, message_filter: MessageFilter) -> list[Message]:
        """Return the distinct matching messages, in no particular order."""

    def find_collection(self, message_filter: MessageFilter) -> Collection | None:
        """Return the collection with one place for each matching message; None if there is none."""
        return None

    @abstractmethod
    def delivery(self, message: Message) -> Delivery:
        """Return the delivery that will consume `message`."""

    @abstractmethod
    def messages(self, state: State) -> Iterator[Message]:
        """Yield every message in flight in `state`, with its copies, in canonical order."""

    def places(self) -> list[Place]:
        """Return every place that has been created so far."""
        return list(self._places.values())

    def _place(self, identity: Hashable, name: str, zero: Hashable, place_key: Hashable, group: Any) -> Place:
        """Return or create a place. It is a member of the collection `group` while it is not `zero`."""
        if identity not in self._places:
            self._places[identity] = place = Place(self._model, name, place_key)
            self._slots.declare(place, zero, self._collection(group))
            for message_filter, collection in self._selections.items():
                if message_filter.matches(place_key):
                    self._slots.join(place, collection)
        return self._places[identity]

    def _collection(self, group: Any) -> Collection:
        if group not in self._collections:
            self._collections[group] = Collection(self._model, "in flight", None)
        return self._collections[group]

    def _collection_for(self, message_filter: MessageFilter) -> Collection:
        """Return the collection of the matching messages; places created later join it too."""
        if not message_filter.fields:
            return self._collection(message_filter.message_class)
        if message_filter not in self._selections:
            self._selections[message_filter] = collection = Collection(self._model, "in flight", None)
            for place in self._places.values():
                if message_filter.matches(place.key):
                    self._slots.join(place, collection)
        return self._selections[message_filter]

    def is_selection(self, collection: Collection) -> bool:
        """Return whether the collection selects messages by their fields."""
        return any(selection is collection for selection in self._selections.values())

    def _sorted_places(self) -> list[Place]:
        if len(self._sorted) < len(self._places):  # places are only ever added
            self._sorted = sorted(self._places.values(), key=lambda place: order(place.key))
        return self._sorted
