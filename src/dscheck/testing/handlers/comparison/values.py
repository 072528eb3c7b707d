"""Immutable trees of data. A leaf is None, a number, text, bytes, a time or a `Symbol`."""

import re
from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple, TypeGuard

from dscheck.testing.handlers.comparison.times import ISO_TIME

type Value = Hashable

ENTRY: Final = "dict entry"
"""The kind of a `Node` that has a key and its value."""
UUID_TEXT: Final = r"[0-9a-fA-F]{8}(?:-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12}"
_LONG_WORD: Final = re.compile(r"[\w+-]{16,}")
_LOOKS_RANDOM: Final = re.compile(r"[a-z][A-Z]{2}|[A-Z]{2}[a-z]|\d[A-Z]")
_PLAIN_WORD: Final = re.compile(rf"{UUID_TEXT}|[^\W_]+")
_MAX_SMALL_DIGITS: Final = 5


@dataclass(frozen=True)
class Symbol:
    """A value that has only a name. True is one, so that it differs from 1."""

    name: str
    is_opaque: bool = False
    """Whether it stands for an object whose data was not read."""

    def __str__(self) -> str:
        return self.name


class Node(NamedTuple):
    """A sequence, or a record if its items have names."""

    kind: str
    items: tuple[Value, ...]
    names: tuple[str, ...] = ()
    is_partial: bool = False
    """Whether an absent name is only not loaded, as in an instance of an ORM."""


class Bag(NamedTuple):
    """A multiset: a set, the entries of a dict, or the rows of a table."""

    counts: frozenset[tuple[Value, int]]

    def list_members(self) -> list[Value]:
        return self.subtract(EMPTY)

    def subtract(self, other: Bag) -> list[Value]:
        """Return the members that `other` lacks, in an order that does not depend on hashes."""
        if self is other:
            return []
        others = dict(other.counts - self.counts)
        surplus = self.counts - other.counts
        return sorted((item for item, count in surplus for _ in range(count - others.get(item, 0))), key=repr)

    def __repr__(self) -> str:
        return f"Bag({', '.join(sorted(map(repr, self.counts)))})"


EMPTY: Final = Bag(frozenset())


def build_bag(members: Iterable[Value]) -> Bag:
    return Bag(frozenset(Counter(members).items()))


def build_record(kind: str, items: Mapping[str, Value], *, is_partial: bool = False) -> Node:
    return Node(kind, tuple(items.values()), tuple(items), is_partial)


def is_entry(value: Value) -> TypeGuard[Node]:
    return isinstance(value, Node) and value.kind == ENTRY


def iter_leaves(value: Value, path: tuple[Value, ...] = ()) -> Iterator[tuple[tuple[Value, ...], Value]]:
    """Yield each leaf after the positions that lead to it."""
    if isinstance(value, Node):
        for index, item in enumerate(value.items):
            yield from iter_leaves(item, (*path, index))
    elif isinstance(value, Bag):
        for member in value.list_members():
            yield from iter_leaves(member, path)
    else:
        yield path, value


def pair_items(first: Node, second: Node) -> list[tuple[str | int, Value, Value]] | None:
    """Return the name or index of each item with its two values, or None if the nodes differ in shape."""
    if first.kind != second.kind:
        return None
    if first.is_partial:
        others = dict(zip(second.names, second.items, strict=True))
        named = zip(first.names, first.items, strict=True)
        return [(name, item, others[name]) for name, item in named if name in others]
    if first.names != second.names or len(first.items) != len(second.items):
        return None
    steps: Sequence[str | int] = first.names or range(len(first.items))
    return list(zip(steps, first.items, second.items, strict=True))


def pair_similar(firsts: list[Value], seconds: list[Value]) -> list[tuple[Value, Value]]:
    """Pair the members of two bags by what they have in common, until one bag has none left.

    Members that are equally similar are paired in the order of their numbers, which skipping ids preserves.
    """
    firsts, seconds = sorted(firsts, key=_list_numbers), sorted(seconds, key=_list_numbers)
    features = {member: _collect_features(member) for member in (*firsts, *seconds)}
    shared = {feature for first in firsts for feature in features[first]}
    shared &= {feature for second in seconds for feature in features[second]}
    groups = defaultdict(list)
    for second in seconds:
        groups[features[second] & shared].append(second)
    pairs, unpaired = [], []
    for first in firsts:
        if group := groups[features[first] & shared]:
            pairs.append((first, group.pop(0)))
        else:
            unpaired.append(first)
    rest = [second for group in groups.values() for second in group]
    for first in unpaired[: len(rest)]:
        scores = [len(features[first] & features[second]) for second in rest]
        pairs.append((first, rest.pop(scores.index(max(scores)))))
    return pairs


def _list_numbers(value: Value) -> list[int]:
    return [leaf for _, leaf in iter_leaves(value) if isinstance(leaf, int)]


def _collect_features(value: Value) -> frozenset[Hashable]:
    return frozenset((path, word) for path, leaf in iter_leaves(value) for word in list_words(leaf))


def list_words(leaf: Value) -> list[Value]:
    """Return a leaf, and for text also its words and a prefix such as `user_`."""
    if not isinstance(leaf, str):
        return [leaf]
    return [leaf, *re.findall(r"[\w-]+", leaf), *re.findall(r"^[a-z]+[_-]", leaf)]


def extend_field(field: str, step: str | int) -> str:
    if isinstance(step, int):
        return f"{field}[{step}]"
    return f"{field}.{step}" if field and step else field or step


def mask_text(text: str, *, keeps_small_numbers: bool = False) -> str:
    """Replace what may be generated.

    >>> mask_text("order:17:x9Kq-TbWWe_rmzPa:INSUFFICIENT_FUNDS")
    'order:*:*:INSUFFICIENT_FUNDS'
    """

    def mask_word(word: re.Match[str]) -> str:
        is_kept = word[0].isalpha() or (keeps_small_numbers and len(word[0]) <= _MAX_SMALL_DIGITS)
        return word[0] if is_kept else "*"

    text = re.sub(ISO_TIME, "*", text)
    text = _LONG_WORD.sub(lambda word: "*" if _LOOKS_RANDOM.search(word[0]) else word[0], text)
    return _PLAIN_WORD.sub(mask_word, text)


def format_leaf(leaf: Value) -> str:
    return abridge(repr(leaf) if isinstance(leaf, str | bytes) else str(leaf), 48)


def format_tree(value: Value, show: Callable[[Value], str] = format_leaf) -> str:
    if isinstance(value, Bag):
        return "{" + ", ".join(sorted(format_tree(member, show) for member in value.list_members())) + "}"
    if not isinstance(value, Node):
        return show(value)
    items = [format_tree(item, show) for item in value.items]
    if value.names:
        items = [f"{name}={item}" if name else item for name, item in zip(value.names, items, strict=True)]
    if value.kind == ENTRY:
        return ": ".join(items)
    return f"[{', '.join(items)}]" if value.kind == "list" else f"{value.kind}({', '.join(items)})"


def abridge(text: str, width: int) -> str:
    return text if len(text) <= width else f"{text[: width - 3]}..."
