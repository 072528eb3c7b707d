"""Persistent lists, sets and dicts: successive states share the parts that a step does not change.

Along a log, a variable may grow without a bound, and copying it in each step would take quadratic time. So a
step that changes one item copies only one part, and the table of parts:

    LongItems       a list, as chunks of 128 items; `append` copies the last chunk
    LargeMembers    a set, as 43 rows of 47 hash buckets; `add` copies one bucket and its row
    Entries         a dict, in the same way

>>> before = Entries().replace("a", (1,))
>>> after = before.replace("b", (2,))
>>> dict(before.items()), after.get("b")
({'a': (1,)}, (2,))

The entry of a dict's key is a tuple with its value, or `ABSENT`. A set's members are stored as their places.

Equal lists that are split differently do not compare equal. That is sound: it only keeps two equal states
from being merged.
"""

from collections.abc import Hashable, Iterator, Sequence
from functools import cached_property, reduce
from itertools import chain
from operator import itemgetter
from typing import Any, Final

from dscheck._engine import Packed
from dscheck.checker.notation.items import NEEDS_OBJECTS, Items, MethodCall
from dscheck.checker.notation.run import ABSENT, Place
from dscheck.checker.notation.values import key

CHUNK_SIZE: Final = 128
_ROWS: Final = 43
_COLUMNS: Final = 47
"""The dimensions of the tables of buckets. They are primes, so that aligned addresses as hashes spread
evenly, and a hash modulo each gives independent coordinates."""


class _Chunk(Items):
    @cached_property
    def token(self) -> Hashable:
        """The hashable identity of its items, in a frozenset because that caches its hash."""
        return frozenset([self._key])


class LongItems(Items):
    """The content of a long list or deque. All chunks are full, except the first and the last."""

    chunks: tuple[_Chunk, ...]
    _length: int

    def __init__(self, chunks: tuple[_Chunk, ...], length: int) -> None:
        vars(self).update(chunks=chunks, _length=length)

    @classmethod
    def split(cls, items: tuple[Any, ...]) -> LongItems:
        starts = range(0, len(items), CHUNK_SIZE)
        return cls(tuple(_Chunk(items[start : start + CHUNK_SIZE]) for start in starts), len(items))

    @property
    def items(self) -> tuple[Any, ...]:
        return tuple(self)

    @cached_property
    def _key(self) -> Hashable:
        return LongItems, tuple([chunk.token for chunk in self.chunks])

    def __len__(self) -> int:
        return self._length

    def __iter__(self) -> Iterator[Any]:
        return chain.from_iterable([chunk.items for chunk in self.chunks])

    def __getitem__(self, index: int) -> Any:
        number, offset = self._locate(index)
        return self.chunks[number].items[offset]

    def _locate(self, index: int) -> tuple[int, int]:
        """Return the number of the chunk with a valid index, and the offset in it.

        Only the first chunk shifts the others. If it has 100 items, index 100 is (1, 0), and 228 is (2, 0).
        """
        index, first = index % self._length, len(self.chunks[0].items)
        return (0, index) if index < first else divmod(index - first + CHUNK_SIZE, CHUNK_SIZE)

    def _is_index(self, index: Any) -> bool:
        return type(index) is int and -self._length <= index < self._length

    @property
    def has_packed(self) -> bool:
        return any(chunk.has_packed for chunk in self.chunks)

    def evaluate(self, call: MethodCall) -> Any:
        result = self._evaluate(call)
        return (
            NEEDS_OBJECTS
            if type(result) is Packed or (type(result) is Items and result.has_packed)
            else result
        )

    def _evaluate(self, call: MethodCall) -> Any:
        match call.name, *call.arguments:
            case ("__len__",):
                return self._length
            case "__getitem__", index if self._is_index(index):
                return self[int(index)]
            case "__getitem__", slice() as part if call.builtin_class is list and _has_int_bounds(part):
                return Items(tuple(map(self.__getitem__, range(self._length)[part])))
            case "__setitem__", index, _ if self._is_index(index):
                return None
            case "__eq__" | "__ne__", other if len(other) != self._length:
                return call.name == "__ne__"
        end = self._find_popped_end(call)
        return call.evaluate(self) if end is None else self[end]

    def apply(self, call: MethodCall) -> Items:
        match call.name, *call.arguments:
            case "append", item:
                return self._extend((item,))
            case "extend", items:
                return self._extend(tuple(items))
            case "__setitem__", index, item if self._is_index(index):
                number, offset = self._locate(int(index))
                old = self.chunks[number].items
                return self._replace(number, (*old[:offset], item, *old[offset + 1 :]))
        end = self._find_popped_end(call)
        # Any other method works on a full copy. So does a pop from a short list, which becomes plain `Items`.
        if end is None or self._length <= CHUNK_SIZE:
            container = call.builtin_class(self)
            call.perform(container)
            return Items(tuple(container))
        if end == 0:
            return self._replace(0, self.chunks[0].items[1:])
        return self._replace(len(self.chunks) - 1, self.chunks[-1].items[:-1])

    def _find_popped_end(self, call: MethodCall) -> int | None:
        """Return 0 if the call removes the first item, -1 if it removes the last, and otherwise None."""
        match call.name, *call.arguments:
            case ("pop",):
                return -1
            case ("popleft",):
                return 0
            case "pop", (0 | -1) as index if call.builtin_class is list and type(index) is int:
                return index
        return None

    def _replace(self, number: int, items: tuple[Any, ...]) -> LongItems:
        """Return the list in which one chunk has these items. An empty chunk is dropped."""
        chunks, new = self.chunks, (_Chunk(items),) if items else ()
        length = self._length + len(items) - len(chunks[number].items)
        return LongItems(chunks[:number] + new + chunks[number + 1 :], length)

    def _extend(self, items: tuple[Any, ...]) -> LongItems:
        if len(last := self.chunks[-1].items + items) <= CHUNK_SIZE:
            return LongItems((*self.chunks[:-1], _Chunk(last)), self._length + len(items))
        end = LongItems.split(last)
        return LongItems(self.chunks[:-1] + end.chunks, self._length + len(items))


def _has_int_bounds(part: slice) -> bool:
    return part.step is None and all(type(end) is int or end is None for end in (part.start, part.stop))


class LargeMembers:
    __slots__ = ("_length", "_rows")

    def __init__(self, rows: tuple[tuple[frozenset[Place], ...], ...], length: int) -> None:
        self._rows, self._length = rows, length

    def __len__(self) -> int:
        return self._length

    def __iter__(self) -> Iterator[Place]:
        return chain.from_iterable(chain.from_iterable(self._rows))

    def __contains__(self, place: object) -> bool:
        return place in self._rows[hash(place) % _ROWS][hash(place) % _COLUMNS]

    def __eq__(self, other: object) -> bool:
        return type(other) is LargeMembers and self._rows == other._rows

    def __hash__(self) -> int:
        return hash(self._rows)

    def toggle(self, place: Place) -> LargeMembers:
        row, column = hash(place) % _ROWS, hash(place) % _COLUMNS
        rows, buckets = list(self._rows), list(self._rows[row])
        buckets[column] ^= {place}
        rows[row] = tuple(buckets)
        return LargeMembers(tuple(rows), self._length + (1 if place in buckets[column] else -1))


_NO_MEMBERS: Final = LargeMembers(((frozenset(),) * _COLUMNS,) * _ROWS, 0)


def toggle_member(members: frozenset[Place] | LargeMembers, place: Place) -> frozenset[Place] | LargeMembers:
    """Return the members with a place added, or removed if it is among them.

    Up to `CHUNK_SIZE` members are a frozenset. The form depends only on the size, so equal sets are equal.
    """
    if isinstance(members, LargeMembers):
        large = members.toggle(place)
        return large if len(large) > CHUNK_SIZE else frozenset(large)
    members ^= {place}
    return reduce(LargeMembers.toggle, members, _NO_MEMBERS) if len(members) > CHUNK_SIZE else members


def is_literal(name: Hashable) -> bool:
    """Return whether a key can be recovered from its text alone: an int, a string, or a tuple of these."""
    return type(name) in (int, str) or (type(name) is tuple and all(map(is_literal, name)))


class OrderRecord:
    """What the `Entries` of one search do about the order of their keys."""

    def __init__(self, *, is_compared: bool = False) -> None:
        self.is_compared = is_compared
        """Whether two dicts in different orders differ. If not, a search keeps only one of them."""
        self.was_ignored = False
        """Whether that may have happened."""


class Entries:
    """The entries of a dict variable by key, in a table of buckets by the hashes of the keys.

    A bucket has each entry with a number that grows with the time of its key's insertion.
    """

    __slots__ = ("_hash", "_insertions", "_length", "_listed", "_nonliteral_count", "_order", "_rows")

    def __init__(self, order: OrderRecord | None = None) -> None:
        self._rows: dict[int, dict[int, dict[Any, tuple[int, Any, Any]]]] = {}
        """For each key: its number, the key, and its entry."""
        self._length = self._hash = self._nonliteral_count = self._insertions = 0
        self._order = order
        self._listed: dict[Any, Any] | None = None

    @property
    def has_literal_keys(self) -> bool:
        return not self._nonliteral_count

    def __len__(self) -> int:
        return self._length

    def to_dict(self) -> dict[Any, Any]:
        """Return the entries in the order of insertion. The caller must not change the dict."""
        if (listed := self._listed) is None:
            numbered = [
                item for row in self._rows.values() for bucket in row.values() for item in bucket.values()
            ]
            listed = {name: entry for _, name, entry in sorted(numbered, key=itemgetter(0))}
            self._listed = listed if len(listed) <= CHUNK_SIZE else None
        return listed

    def items(self) -> list[tuple[Any, Any]]:
        return list(self.to_dict().items())

    def _find(self, name: Hashable) -> tuple[int, Any, Any] | None:
        code = hash(name)
        return self._rows.get(code % _ROWS, {}).get(code % _COLUMNS, {}).get(name)

    def get(self, name: Hashable) -> Any:
        item = self._find(name)
        return ABSENT if item is None else item[2]

    def replace(self, name: Hashable, entry: Any) -> Entries:
        """Return a copy in which a key has this entry, which may be `ABSENT`."""
        code, copy = hash(name), Entries(self._order)
        number, _, old = self._find(name) or (self._insertions, name, ABSENT)
        row = self._rows.get(code % _ROWS, {}).copy()
        row[code % _COLUMNS] = bucket = row.get(code % _COLUMNS, {}) | {name: (number, name, entry)}
        # `ABSENT` is false, and any other entry is true, because it is a tuple with one item.
        if not entry:
            del bucket[name]
        if not bucket:
            del row[code % _COLUMNS]
        copy._rows = self._rows | {code % _ROWS: row}
        copy._length = self._length + bool(entry) - bool(old)
        copy._insertions = max(self._insertions, number + 1)
        copy._nonliteral_count = self._nonliteral_count + (
            0 if is_literal(name) else copy._length - self._length
        )
        # The hash is updated incrementally: XOR removes the old entry and adds the new one.
        copy._hash = self._hash ^ hash((code, old)) ^ hash((code, entry))
        # Only the latest version of a short dict keeps its listing, since a search stores many.
        listed, self._listed = self._listed, None
        if listed is not None and len(listed) < CHUNK_SIZE:
            copy._listed = listed | {name: entry}
            if not entry:
                del copy._listed[name]
        return copy

    def reorder(self, names: Sequence[Any]) -> Entries:
        current, moved = list(self.to_dict()), self
        first = next(
            (position for position, name in enumerate(names) if name != current[position]), len(names)
        )
        for name in names[first:]:
            moved = moved.replace(name, ABSENT).replace(name, self.get(name))
        return moved

    def __eq__(self, other: object) -> bool:
        if type(other) is not Entries or (self._length, self._hash) != (other._length, other._hash):
            return False
        # The lengths are equal, so it is enough that the other has each entry of this one.
        pairs = [  # rows and buckets that the two share need no comparison
            (item, other._find(name))
            for number, row in self._rows.items()
            if row is not other._rows.get(number)
            for column, bucket in row.items()
            if bucket is not other._rows.get(number, {}).get(column)
            for name, item in bucket.items()
        ]
        if not all(
            theirs and (mine[2] is theirs[2] or key(mine[2]) == key(theirs[2])) for mine, theirs in pairs
        ):
            return False
        if self._order is None or all(theirs and mine[0] == theirs[0] for mine, theirs in pairs):
            return True
        if self._order.is_compared:
            return [name for name, _ in self.items()] == [name for name, _ in other.items()]
        self._order.was_ignored = True
        return True

    def __hash__(self) -> int:
        return self._hash
