"""The messages in flight along a log, indexed by the fields that the log shows.

Each distinct message has one `Envelope`, which is the cell for the number of its copies. If the model allows
duplicates:

    event                the envelope's cell    can it be received?
    (never sent)         0                      no
    sent                 2 (one copy)           yes
    received             1 (delivered)          yes, as a duplicate

The rules are those of the model's `NetworkKind`, except that a log need not show losses and duplicates as
steps of their own. A lost message is simply never delivered; on a FIFO channel, later messages may skip it if
the model allows losses. If the model allows duplicates, a delivered message can be delivered again.

The pattern of a received message is looked up in a hash index, because a long log leaves many messages
behind.
"""

from collections.abc import Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass
from decimal import Decimal
from typing import TYPE_CHECKING, Any, Final, Protocol

from dscheck.checker.notation.messages import seal
from dscheck.checker.notation.network import NETWORK_KINDS
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.values import key
from dscheck.trace_validation.semantics.matching import ATOMS, NUMBER, find_difference, get_field

if TYPE_CHECKING:
    from dscheck.checker.notation.messages import Message
    from dscheck.checker.notation.model import Model
    from dscheck.trace_validation.semantics.state import Cell, Cells

_DELIVERED: Final = 1
_COPY: Final = 2
_UNINDEXED: Final = object()
"""The token of a value that cannot be looked up by a hash, such as a set or a predicate."""


@dataclass(slots=True, eq=False)
class Envelope:
    """An interned message, used as a cell.

    The cell's value (`held`) packs two things: the number of copies in flight times `_COPY`, and the bit
    `_DELIVERED`, which is set after a delivery that may be repeated.
    """

    message: Message

    @property
    def channel(self) -> Cell:
        """The cell with the envelopes of its FIFO channel."""
        return "channel", self.message.src, self.message.dst

    @property
    def last_delivered(self) -> Cell:
        """The cell with the envelope that its FIFO channel delivered last."""
        return "delivered", self.message.src, self.message.dst


def count_copies(held: int) -> int:
    return held // _COPY


class Store(Protocol):
    def get(self, cell: Cell) -> Any: ...

    def set(self, cell: Cell, value: Any) -> None: ...


class _MessageTable:
    """The envelopes of one message class, with a hash index for each combination of fields looked up.

    An index maps the *tokens* of those fields, their normalised values, to envelopes. For the pattern
    `{"type": "Vote", "src": "S2", "term": "3"}`, the index of ("src", "term") is built on first use, and is
    searched for ("s2", 3).
    """

    def __init__(self) -> None:
        self.envelopes: dict[Hashable, Envelope] = {}
        self._indexes: dict[tuple[str, ...], dict[Hashable, list[Envelope]]] = {}
        self._unindexed = {"type"}
        """Fields that no index uses: `type`, which is the class, and those with a value that has no token."""

    def intern(self, message: Message) -> Envelope:
        new = Envelope(message)
        if (envelope := self.envelopes.setdefault(key(message), new)) is new:
            for names, index in list(self._indexes.items()):
                self._insert(envelope, names, index)
        return envelope

    def _insert(
        self, envelope: Envelope, names: tuple[str, ...], index: dict[Hashable, list[Envelope]]
    ) -> None:
        tokens = tuple([_tokenize(get_field(envelope.message, name)) for name in names])
        # If a field has no token, lookups would miss this envelope. So stop using indexes with that field.
        if _UNINDEXED in tokens:
            self._unindexed.add(names[tokens.index(_UNINDEXED)])
            self._indexes.pop(names, None)
        index.setdefault(tokens, []).append(envelope)

    def remove(self, envelope: Envelope) -> None:
        del self.envelopes[key(envelope.message)]
        for names, index in self._indexes.items():
            tokens = tuple([_tokenize(get_field(envelope.message, name)) for name in names])
            index[tokens].remove(envelope)
            if not index[tokens]:
                del index[tokens]

    def find(self, pattern: Mapping[str, Any]) -> Iterable[Envelope]:
        """Return a superset of the envelopes that match."""
        tokens = {name: _tokenize(value) for name, value in pattern.items() if name not in self._unindexed}
        names = tuple([name for name, token in tokens.items() if token is not _UNINDEXED])
        if names not in self._indexes:
            index = self._indexes[names] = {}
            for envelope in self.envelopes.values():
                self._insert(envelope, names, index)
            return self.find(pattern)  # again, because a field may have turned out not to be indexable
        return self._indexes[names].get(tuple([tokens[name] for name in names]), ())


def _tokenize(value: Any) -> Hashable:
    """Return a token that is equal for all ways of writing a simple value.

    Different values may share a token, since `Network.find` compares each candidate with the pattern. The
    simple values are nodes and the `ATOMS`: None, booleans, integers and strings.

    >>> _tokenize(3) == _tokenize("3.0"), _tokenize(None) == _tokenize("null")
    (True, True)
    """
    if type(value) is int:
        return value
    if isinstance(value, Node):
        return value.name.lower()
    if type(value) not in ATOMS:
        return _UNINDEXED
    text = str(value).strip("'\"").lower()
    if NUMBER.fullmatch(text):
        return Decimal(text)
    return text.replace("null", "none") if text.isprintable() and "\\" not in text else _UNINDEXED


class Network:
    def __init__(self, model: Model) -> None:
        self.kind = NETWORK_KINDS[model.network]
        self.may_lose = "lose" in model.layout.budgets
        self.may_duplicate = "duplicate" in model.layout.budgets
        self.has_merged = False
        """Whether a message was merged with an equal one in flight, and so can be received only once."""
        self.was_inspected = False
        """Whether the model has looked at the messages in flight, so that a loss may make a difference."""
        self.tables: dict[type[Message], _MessageTable] = {}

    def count_equal_messages(self) -> None:
        """Keep the copies of a message apart from now on, as a real network does."""
        self.kind = self.kind._replace(counts_copies=True)

    def intern(self, message: Message) -> Envelope:
        if (table := self.tables.get(type(message))) is None:
            table = self.tables[type(message)] = _MessageTable()
        return table.intern(seal(message))

    def put(self, store: Store, message: Message) -> None:
        envelope = self.intern(message)
        held = store.get(envelope)
        if self.kind.is_ordered:
            store.set(envelope.channel, (*(store.get(envelope.channel) or ()), envelope))
        if held < _COPY or self.kind.counts_copies:
            store.set(envelope, held + _COPY)
        elif self.kind.removes_delivered and not self.may_duplicate:
            # Only here does merging matter: on other networks, one copy can be received twice.
            self.has_merged = True

    def take(self, store: Store, envelope: Envelope, position: int = 0, *, is_lost: bool = False) -> None:
        """Deliver one copy of a message, or with `is_lost` lose it.

        On a FIFO channel, the `position` messages before it are lost. So with the queue (a, b, c), taking b
        at position 1 leaves (c,). If duplicates are allowed, b can then be delivered again until the
        channel's next message is taken.
        """
        if not self.kind.removes_delivered:
            return
        flag = _DELIVERED if self.may_duplicate and not is_lost else 0
        if self.kind.is_ordered:
            queue = store.get(envelope.channel)
            for skipped in queue[:position]:
                store.set(skipped, store.get(skipped) - _COPY)
            store.set(envelope.channel, queue[position + 1 :])
            if self.may_duplicate:
                store.set(envelope.last_delivered, 0 if is_lost else envelope)
        store.set(envelope, (store.get(envelope) - _COPY) | flag)

    def count(self, store: Store, envelope: Envelope) -> int:
        return count_copies(store.get(envelope))

    def list_in_flight(self, store: Store) -> list[Message]:
        envelopes = (envelope for table in self.tables.values() for envelope in table.envelopes.values())
        return [envelope.message for envelope in envelopes if self.count(store, envelope)]

    def list_positions(self, store: Store, envelope: Envelope, *, is_exact: bool) -> list[int | None]:
        """Return the ways to deliver a message.

        Each is the number of messages that it skips on a FIFO channel, or None for repeating its last
        delivery. With `is_exact`, nothing is skipped or repeated: losses and duplicates are steps of their
        own.
        """
        held = store.get(envelope)
        if not self.kind.is_ordered:
            if held >= _COPY:
                return [0]
            # No copy is in flight, so `held` is either `_DELIVERED` or 0.
            return [None] if held and not is_exact else []
        queue = store.get(envelope.channel) or ()
        # A message can be reached past others only if those may be lost. Of several copies, only the first is
        # offered: that loses the fewest messages, and a later delivery can still skip the rest.
        reachable = queue if self.may_lose and not is_exact and held >= _COPY else queue[:1]
        positions: list[int | None] = []
        if envelope in reachable:
            positions.append(reachable.index(envelope))
        if not is_exact and store.get(envelope.last_delivered) is envelope:
            positions.append(None)
        return positions

    def find(self, classes: Iterable[type[Message]], pattern: Mapping[str, Any]) -> Iterator[Envelope]:
        """Yield the known messages of these classes that match, whether in flight or not, newest first."""
        for message_class in classes:
            if table := self.tables.get(message_class):
                for envelope in reversed(list(table.find(pattern))):
                    if find_difference(envelope.message, pattern) is None:
                        yield envelope

    def release(self, base: Cells, cells: Cells) -> None:
        """Forget the messages that are gone, so that a long log does not fill the memory.

        `cells` are those that were just written to `base`. Call this only if a single state is left, since
        another might still have the message.
        """
        for cell, value in cells.items():
            if type(cell) is Envelope and not value:
                del base[cell]
                self.tables[type(cell.message)].remove(cell)
