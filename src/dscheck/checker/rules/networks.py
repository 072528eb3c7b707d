"""The networks, which store the messages in flight in places of the state.

After s1 has sent `Ping()` to s2 twice:

    set         one place per message: whether it is in flight           Ping s1->s2: True
    persistent  the same, but delivery does not remove the message       Ping s1->s2: True
    bag         one place per message: the number of copies in flight    Ping s1->s2: 2
    fifo        one place per (source, destination) channel: its queue   s1->s2: Ping, Ping

A place is created by the first message that needs it. The places of one message class, or all channels, form
a `Collection`, so that they can be counted and listed like the members of a set.

The methods observe as little as possible, so that a footprint applies to many states. Sending observes
nothing: it is a write or a blind update. Value code 0 of a place means that it has no message. `place.key` is
the message, or the (source, destination) pair, that a place is for.
"""

from abc import ABC, abstractmethod
from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass
from functools import cache, lru_cache
from itertools import chain, compress
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from dscheck.checker.notation.introspection import ComparedByIdentity
from dscheck.checker.notation.messages import format_route
from dscheck.checker.notation.network import NETWORK_KINDS
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.run import Collection, Place
from dscheck.checker.notation.values import key, order
from dscheck.checker.rules.slot import Observation, Slot, State
from dscheck.checker.rules.slot_table import Slots

if TYPE_CHECKING:
    from dscheck.checker.notation.marks import Declared
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model
    from dscheck.checker.notation.network import MessageFilter
    from dscheck.checker.rules.runs.slot_run import SlotRun

_CACHED_SCANS: Final = 50_000

Scanner = Callable[[State], list["Message"]]
"""Returns the messages of a state that match one filter, in canonical order."""


@dataclass(frozen=True)
class Channel:
    """A directed pair of nodes, for labels."""

    src: Node | None
    dst: Node

    def __repr__(self) -> str:
        return format_route(self.src, self.dst)


class Delivery(NamedTuple):
    """A step that delivers a message to a handler, with the means to find that message in a state.

    In an unordered network, each message has its own delivery. In a FIFO network, a delivery belongs to a
    channel and a handler. It is enabled if the message at the head of that channel is for that handler.
    """

    identity: Hashable
    """Unique within its network."""
    handler: Declared
    dst: Node
    subject: Message | Channel
    """For labels: the message, or the channel if the message depends on the state."""
    peek: Callable[[SlotRun], Message | None]
    """Observes and returns the message to deliver, if there is one."""
    presence: Observation
    """The first observation of `peek`; its result 0 means that there is no message."""


class Network(ABC):
    def __init__(self, model: Model, slots: Slots) -> None:
        self._model, self._slots = model, slots
        self.removes_delivered = NETWORK_KINDS[model.network].removes_delivered
        self._places: dict[Hashable, Place] = {}
        self._sorted: list[Place] = []
        self._collections: dict[Any, Collection] = {}
        self._selections: dict[MessageFilter, Collection] = {}
        """A collection for each filter with field values that has been used so far, such as "Vote, term=2".

        The place of a message is in the collection of its class, and also in each of these that it matches.
        So a count of the votes of term 2 observes nothing about the votes of other terms.
        """

    @abstractmethod
    def place(self, message: Message) -> Place:
        """Return the place that holds a message while it is in flight."""

    @abstractmethod
    def place_for_key(self, place_key: Any) -> Place:
        """Return the place whose key is this message, or this (source, destination) pair."""

    def has(self, place: Place) -> bool:
        return self._places.get(key(place.key)) is place

    @abstractmethod
    def put(self, run: SlotRun, message: Message) -> None:
        """Add a message that is being sent."""

    @abstractmethod
    def take(self, run: SlotRun, message: Message) -> None:
        """Remove `message`, which a delivery has peeked at."""

    @abstractmethod
    def contains(self, run: SlotRun, message: Message) -> bool: ...

    def copies(self, run: SlotRun, message: Message) -> int:
        return 1

    @abstractmethod
    def count(self, run: SlotRun, message_filter: MessageFilter) -> int:
        """Return the number of distinct matching messages."""

    @abstractmethod
    def select(self, run: SlotRun, message_filter: MessageFilter) -> list[Message]:
        """Return the distinct matching messages, in canonical order."""

    def find_collection(self, message_filter: MessageFilter) -> Collection | None:
        return None

    @abstractmethod
    def create_scanner(self, message_filter: MessageFilter) -> Scanner:
        """Return a faster `select` for direct runs, which is valid until there are new slots."""

    @abstractmethod
    def delivery(self, message: Message) -> Delivery:
        """Return the delivery that will consume `message`."""

    @abstractmethod
    def messages(self, state: State) -> Iterator[Message]:
        """Yield every message in flight in `state`, with its copies, in canonical order."""

    def places(self) -> list[Place]:
        return list(self._places.values())

    def _place(self, identity: Hashable, name: str, zero: Hashable, place_key: Hashable, group: Any) -> Place:
        """Return or create a place.

        `identity` is `key(place_key)`, and `name` labels the place. `zero` is its value when it has no
        message. While it has any other value, the place counts as a member of the collection for `group`,
        which is the message class or "channels".
        """
        if (place := self._places.get(identity)) is None:
            self._places[identity] = place = Place(self._model, name, place_key)
            self._slots.declare(place, zero, self._collection(group))
            for message_filter, collection in self._selections.items():
                if message_filter.matches(place_key):
                    self._slots.join(place, collection)
        return place

    def _collection(self, group: Any) -> Collection:
        if group not in self._collections:
            self._collections[group] = Collection(self._model, "in flight", None)
        return self._collections[group]

    def _collection_for(self, message_filter: MessageFilter) -> Collection:
        if not message_filter.fields:
            return self._collection(message_filter.message_class)
        if message_filter not in self._selections:
            self._selections[message_filter] = collection = Collection(self._model, "in flight", None)
            for place in self._places.values():
                if message_filter.matches(place.key):
                    self._slots.join(place, collection)
        return self._selections[message_filter]

    def is_selection(self, collection: Collection) -> bool:
        return any(selection is collection for selection in self._selections.values())

    def _sorted_places(self) -> list[Place]:
        if len(self._sorted) < len(self._places):  # places are only ever added
            self._sorted = sorted(self._places.values(), key=lambda place: order(place.key))
        return self._sorted


class UnorderedNetwork(Network):
    zero: Hashable = False
    """The value of the place of a message that is not in flight."""

    def place(self, message: Message) -> Place:
        return self._place(key(message), "in flight", self.zero, message, type(message))

    def place_for_key(self, place_key: Any) -> Place:
        return self.place(place_key)

    def count(self, run: SlotRun, message_filter: MessageFilter) -> int:
        return run.size(self._collection_for(message_filter))

    def select(self, run: SlotRun, message_filter: MessageFilter) -> list[Message]:
        places = self._slots.sort(run.member_places(self._collection_for(message_filter)))
        return [place.key for place in places]  # type: ignore[misc]

    def find_collection(self, message_filter: MessageFilter) -> Collection:
        return self._collection_for(message_filter)

    def create_scanner(self, message_filter: MessageFilter) -> Scanner:
        group = self._slots.group(self._collection_for(message_filter))

        # Only the messages in flight are sorted, since walks keep adding others, and each needs a new
        # scanner.
        @lru_cache(maxsize=_CACHED_SCANS)
        def sort(*places: Place) -> list[Any]:
            return [place.key for place in self._slots.sort(places)]

        places, positions = group.places.copy(), group.slots.copy()
        return lambda state: sort(*compress(places, map(state.__getitem__, positions)))

    def delivery(self, message: Message) -> Delivery:
        def peek(run: SlotRun) -> Message | None:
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
    def put(self, run: SlotRun, message: Message) -> None:
        run.write(self.place(message), True)

    def take(self, run: SlotRun, message: Message) -> None:
        run.write(self.place(message), False)

    def contains(self, run: SlotRun, message: Message) -> bool:
        return bool(run.read(self.place(message)))

    def _presence(self, message: Message) -> Observation:
        return self._slots[self.place(message)].observation


class BagNetwork(UnorderedNetwork):
    zero = 0

    def put(self, run: SlotRun, message: Message) -> None:
        run.operate(self.place(message), "one more", lambda count: count + 1)

    def take(self, run: SlotRun, message: Message) -> None:
        run.operate(self.place(message), "one less", lambda count: count - 1)

    def contains(self, run: SlotRun, message: Message) -> bool:
        """Observe only whether there is a copy, not how many."""
        return bool(run.view(self.place(message), "present", bool))

    def copies(self, run: SlotRun, message: Message) -> int:
        return int(run.read(self.place(message)))

    def _presence(self, message: Message) -> Observation:
        return self._slots[self.place(message)].view("present", bool).observation


class Queue(ComparedByIdentity):
    """An immutable, hash-consed message queue: there is one object for each content.

    >>> empty = Queue()
    >>> empty.push("a").push("b").pop() is empty.push("b")
    True

    A queue is a shorter queue plus a last message, so all queues form a trie. Nothing is copied, and queues
    are compared by identity.
    """

    def __init__(self, prefix: Queue | None = None, last: Message | None = None) -> None:
        self._prefix: Queue = self if prefix is None else prefix
        """This queue without its last message. The empty queue, which is false, is its own prefix."""
        self._last: Any = last
        self._length: int = 0 if prefix is None else prefix._length + 1
        self._extensions: dict[Hashable, Queue] = {}
        """The results of `push` so far, by the key of the message."""
        self._tail: Queue | None = self._prefix if self._length < 2 else None
        """The result of `pop`; None until it is computed."""
        self.head: Message | None = prefix.head if prefix else last
        """The message that is delivered next, if there is one."""

    def __len__(self) -> int:
        return self._length

    def __iter__(self) -> Iterator[Message]:
        backwards: list[Message] = [queue._last for queue in self._prefixes()]
        return reversed(backwards)

    def _prefixes(self) -> Iterator[Queue]:
        queue = self
        while queue:
            yield queue
            queue = queue._prefix

    def push(self, message: Message) -> Queue:
        identity = key(message)
        longer = self._extensions.get(identity)
        if longer is None:
            longer = self._extensions[identity] = Queue(self, message)
        return longer

    def map(self, function: Callable[[Message], Message]) -> Queue:
        result = self
        while result:
            result = result._prefix
        for message in self:
            result = result.push(function(message))
        return result

    def pop(self) -> Queue:
        """Return the queue without its head; the empty queue is returned unchanged."""
        # The tail of (a, b, c) is the tail of (a, b) with c pushed. So go back through the prefixes to one
        # whose tail is known: at the latest (a), whose tail is empty. Then push b and c, caching each tail.
        uncached, queue = [], self
        while queue._tail is None:  # iterative, because queues may be long
            uncached.append(queue)
            queue = queue._prefix
        tail = queue._tail
        for queue in reversed(uncached):
            tail = queue._tail = tail.push(queue._last)
        return tail


class FifoNetwork(Network):
    def __init__(self, model: Model, slots: Slots) -> None:
        super().__init__(model, slots)
        self._empty = Queue()

    def place(self, message: Message) -> Place:
        if message._ignores_network_kind:  # it has a channel of its own
            return self.place_for_key((message.src, message.dst, message))
        return self.place_for_key((message.src, message.dst))

    def place_for_key(self, place_key: Any) -> Place:
        return self._place(key(place_key), "channel", self._empty, place_key, "channels")

    def put(self, run: SlotRun, message: Message) -> None:
        run.operate(self.place(message), ("push", key(message)), lambda queue: queue.push(message))

    def take(self, run: SlotRun, message: Message) -> None:
        run.operate(self.place(message), "pop", Queue.pop)

    def contains(self, run: SlotRun, message: Message) -> bool:
        identity = key(message)
        is_present = run.view(
            self.place(message), ("holds", identity), lambda queue: identity in map(key, queue)
        )
        return bool(is_present)

    def count(self, run: SlotRun, message_filter: MessageFilter) -> int:
        # Equal messages have the same source and destination, so no message is counted in two channels.
        return sum(
            run.view(
                channel,
                ("count", message_filter),
                lambda queue: len(_distinct_matches(queue, message_filter)),
            )
            for channel in self._list_channels(run, message_filter)
        )

    def select(self, run: SlotRun, message_filter: MessageFilter) -> list[Message]:
        matches = [
            message
            for channel in self._list_channels(run, message_filter)
            for message in run.view(
                channel, ("list", message_filter), lambda queue: _distinct_matches(queue, message_filter)
            )
        ]
        return sorted(matches, key=order)

    def _list_channels(self, run: SlotRun, message_filter: MessageFilter) -> list[Place]:
        """Return the channels that may hold a matching message. If the filter names one, observe no other."""
        wanted = dict(message_filter.fields)
        ends = wanted.get("src"), wanted.get("dst")
        if all(isinstance(end, Node) and end.layout is self._model.layout for end in ends):
            return [self.place_for_key(ends)]
        return run.member_places(self._collection("channels"))

    def create_scanner(self, message_filter: MessageFilter) -> Scanner:
        channels = [self._slots[place] for place in self._slots.group(self._collection("channels")).places]

        positions = [slot.number for slot in channels]

        @cache
        def list_matches(slot: Slot, number: int) -> list[tuple[Any, Message]]:
            matches = _distinct_matches(slot.values[number], message_filter)
            return [(order(message), message) for message in matches]

        @lru_cache(maxsize=_CACHED_SCANS)
        def scan(*numbers: int) -> list[Message]:
            matches = sorted(chain.from_iterable(map(list_matches, channels, numbers)), key=itemgetter(0))
            return [message for _, message in matches]

        return lambda state: scan(*map(state.__getitem__, positions))

    def delivery(self, message: Message) -> Delivery:
        handler, channel = self._model.handler(message), self.place(message)
        name = ("head for", handler.name)

        def head_for(queue: Queue) -> Message | None:
            head = queue.head
            return head if head is not None and self._model.handler(head).name == handler.name else None

        def peek(run: SlotRun) -> Message | None:
            return run.view(channel, name, head_for)  # type: ignore[no-any-return]

        subject = message if message._ignores_network_kind else Channel(message.src, message.dst)
        # `head_for` gives None for the empty queue, so None is the view's result number 0.
        presence = self._slots[channel].view(name, head_for).observation
        return Delivery((channel, handler.name), handler, message.dst, subject, peek, presence)

    def messages(self, state: State) -> Iterator[Message]:
        for place in self._sorted_places():
            yield from self._slots.value(place, state)


def _distinct_matches(queue: Queue, message_filter: MessageFilter) -> tuple[Message, ...]:
    return tuple({key(message): message for message in queue if message_filter.matches(message)}.values())


def create_network(model: Model, slots: Slots) -> Network:
    kind = NETWORK_KINDS[model.network]
    if kind.is_ordered:
        return FifoNetwork(model, slots)
    return BagNetwork(model, slots) if kind.counts_copies else SetNetwork(model, slots)
