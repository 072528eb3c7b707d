"""The unordered networks, and the choice of a model's network.

    set         one place per message: whether it is in flight
    persistent  the same, but delivery does not remove the message
    bag         one place per message: the number of copies in flight
    fifo        one place per channel: its queue (see `fifo`)

A place is created by the first message that needs it.
"""

from __future__ import annotations

from abc import abstractmethod
from collections.abc import Hashable, Iterator
from typing import TYPE_CHECKING, Any

from dscheck.checker.notation.network_kinds import NETWORK_KINDS
from dscheck.checker.notation.run import Collection, Place
from dscheck.checker.notation.values import key
from dscheck.checker.rules.fifo import FifoNetwork
from dscheck.checker.rules.network import Delivery, Network
from dscheck.checker.rules.slot import Observation, State
from dscheck.checker.rules.slots import Slots

if TYPE_CHECKING:
    from dscheck.checker.notation.in_flight import MessageFilter
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model
    from dscheck.checker.rules.tracked_run import TrackedRun


class UnorderedNetwork(Network):
    """A network with one place for each message."""

    zero: Hashable = False

    def place(self, message: Message) -> Place:
        return self._place(key(message), "in flight", self.zero, message, type(message))

    def place_for_key(self, place_key: Any) -> Place:
        return self.place(place_key)

    def count(self, run: TrackedRun, message_filter: MessageFilter) -> int:
        return run.size(self._collection_for(message_filter))

    def select(self, run: TrackedRun, message_filter: MessageFilter) -> list[Message]:
        return [place.key for place in run.member_places(self._collection_for(message_filter))]  # type: ignore[misc]

    def find_collection(self, message_filter: MessageFilter) -> Collection:
        return self._collection_for(message_filter)

    def delivery(self, message: Message) -> Delivery:

        def peek(run: TrackedRun) -> Message | None:
            return message if self.contains(run, message) else None

        handler = self._model.handler(message)
        return Delivery(key(message), handler, message.dst, message, peek, self._presence(message))

    def messages(self, state: State) -> Iterator[Message]:
        for place in self._sorted_places():
            for _ in range(int(self._slots.value(place, state))):
                yield place.key  # type: ignore[misc]

    @abstractmethod
    def _presence(self, message: Message) -> Observation:
        """Return the observation of whether `message` is in flight; its result 0 means no."""


class SetNetwork(UnorderedNetwork):
    """A network that merges equal messages."""

    def put(self, run: TrackedRun, message: Message) -> None:
        run.write(self.place(message), True)

    def take(self, run: TrackedRun, message: Message) -> None:
        run.write(self.place(message), False)

    def contains(self, run: TrackedRun, message: Message) -> bool:
        return bool(run.read(self.place(message)))

    def _presence(self, message: Message) -> Observation:
        return self._slots[self.place(message)].observation


class BagNetwork(UnorderedNetwork):
    """A network that counts the copies of each message."""

    zero = 0

    def put(self, run: TrackedRun, message: Message) -> None:
        run.operate(self.place(message), "one more", lambda count: count + 1)

    def take(self, run: TrackedRun, message: Message) -> None:
        run.operate(self.place(message), "one less", lambda count: count - 1)

    def contains(self, run: TrackedRun, message: Message) -> bool:
        """Observe only whether there is a copy, not how many."""
        return bool(run.view(self.place(message), "present", bool))

    def copies(self, run: TrackedRun, message: Message) -> int:
        return int(run.read(self.place(message)))

    def _presence(self, message: Message) -> Observation:
        return self._slots[self.place(message)].view("present", bool).observation


def create_network(model: Model, slots: Slots) -> Network:
    kind = NETWORK_KINDS[model.network]
    if kind.is_ordered:
        return FifoNetwork(model, slots)
    return BagNetwork(model, slots) if kind.counts_copies else SetNetwork(model, slots)
