"""A call of a mock, or a mail, and whether it may have an effect in production.

>>> [is_harmless(name) for name in ("logger.info", "metrics.send", "reindex.delay", "prices.get")]
[True, True, False, False]
>>> is_harmless("prices.get", supplies_data=True), is_harmless("gateway.charge", supplies_data=True)
(True, False)
"""

import logging
from collections.abc import Iterator
from typing import Final, NamedTuple

from dscheck.common.lexicon import mocks
from dscheck.common.lexicon.words import split_name
from dscheck.testing.handlers.comparison.values import (
    Bag,
    Node,
    Symbol,
    Value,
    abridge,
    format_tree,
    is_entry,
)

_READING_OPERATORS: Final = frozenset(
    f"__{name}__"
    for name in (
        *("enter", "exit", "aenter", "aexit", "iter", "aiter", "getitem", "contains", "len", "bool", "hash"),
        *("eq", "ne", "lt", "le", "gt", "ge", "str", "repr", "int", "float", "index", "fspath"),
    )
)


class Call(NamedTuple):
    name: str
    arguments: Node
    """Positional arguments have an empty name. Those of a harmless call are not read."""
    is_harmless: bool = False

    def __str__(self) -> str:
        return abridge(self.name + format_tree(self.arguments), 100)


def is_harmless(name: str, *, owner_class: type | None = None, supplies_data: bool = False) -> bool:
    """Return whether a call only logs, measures, sleeps or reads.

    Args:
        name: A dotted name, whose last part is the function.
        owner_class: The `spec` of the object whose method it is.
        supplies_data: Whether the test has given the mock a result, and the caller uses it.
    """
    *owners, function = [part.removesuffix("()") for part in name.split(".")]
    if function in _READING_OPERATORS:
        return True
    *owners, function = [part.lower().lstrip("_").removeprefix("mock_") for part in (*owners, function)]
    is_output = function in ("print", "log") and not owners
    if function == "sleep" or is_output or mocks.TELEMETRY_NAMES.intersection(owners):
        return True
    if owner_class:
        is_logger = issubclass(owner_class, logging.Logger)
    else:
        is_logger = any(mocks.LOGGER_NAMES.intersection(split_name(owner)[-1:]) for owner in owners)
    original = name.rpartition(".")[2]
    if is_logger and (hasattr(logging.Logger, original) or original == "getLogger"):
        return True
    first, *rest = split_name(original) or [""]
    return supplies_data and first in mocks.READING_WORDS and not {"or", "and"}.intersection(rest)


def find_idempotency_key(call: Call) -> Value:
    """Return the value by which the receiver would recognise a repetition, or None."""
    for name, value in _iter_named(call.arguments):
        words = split_name(name)
        is_key = mocks.IDEMPOTENCY_WORDS.intersection(words) and words[-1] in mocks.KEY_WORDS
        if is_key and value not in (None, "", b"") and not isinstance(value, Symbol):
            return value
    return None


def _iter_named(value: Value) -> Iterator[tuple[str, Value]]:
    """Yield the named arguments, and the entries of dicts such as headers."""
    if is_entry(value):
        yield str(value.items[0]), value.items[1]
    if isinstance(value, Node):
        yield from zip(value.names, value.items, strict=False)
        for item in value.items:
            yield from _iter_named(item)
    elif isinstance(value, Bag):
        for member in value.list_members():
            yield from _iter_named(member)
