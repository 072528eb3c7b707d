"""A model's values as JSON for an adapter program, and their comparison with the JSON that it returns.

>>> to_json({(1, 2): frozenset({"b", "a"})})
{'[1,2]': ['a', 'b']}
>>> matches(frozenset({"a", "b"}), ["b", "a"]), matches(("a", "b"), ["b", "a"]), matches(1, True)
(True, False, False)

A node or a member of an enum becomes its name. A record becomes an object, and a message also has `@type`.
"""

import json
import math
from collections import deque
from collections.abc import Iterable, Mapping, Sequence
from typing import Any, Final

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.messages import Message
from dscheck.checker.notation.values import format_value, in_order
from dscheck.checker.traces.itf_values import get_name, list_fields
from dscheck.common.new_builtins import DICT_TYPES

TYPE_FIELD: Final = "@type"
"""The field with the class of a message. No field of a Python class can have this name."""


def to_json(value: Any) -> Any:
    """Convert a value of the model. What JSON cannot express becomes the text that traces show."""
    value = unpack(value)
    if (name := get_name(value)) is not None:
        return name
    if value is None or isinstance(value, int | str) or (isinstance(value, float) and math.isfinite(value)):
        return value
    if (parts := _list_parts(value)) is not None:
        return {name: to_json(part) for name, part in parts.items()}
    if isinstance(value, frozenset | set | tuple | list | deque | Items):
        return list(map(to_json, in_order(value)))
    return format_value(value)


def _list_parts(value: Any) -> Mapping[str, Any] | None:
    if isinstance(value, DICT_TYPES):
        return {_format_key(key): entry for key, entry in value.items()}
    fields = list_fields(value)
    return {TYPE_FIELD: type(value).__name__, **fields} if fields and isinstance(value, Message) else fields


def _format_key(key: Any) -> str:
    data = to_json(key)
    return data if isinstance(data, str) else json.dumps(data, separators=(",", ":"), ensure_ascii=False)


def matches(value: Any, data: Any) -> bool:
    """Return whether JSON data stand for a value. A set may be in any order, and `true` is not 1."""
    value = unpack(value)
    # A node or a member of an enum is compared by its name, even if it has fields or items.
    if get_name(value) is None:
        if (parts := _list_parts(value)) is not None:
            has_same_keys = isinstance(data, dict) and data.keys() == parts.keys()
            return has_same_keys and all(matches(part, data[name]) for name, part in parts.items())
        if isinstance(value, frozenset | set):
            return isinstance(data, list) and matches_in_any_order(value, data)
        if isinstance(value, tuple | list | deque | Items):
            items = list(value)
            return isinstance(data, list) and len(items) == len(data) and all(map(matches, items, data))
    expected = to_json(value)
    return isinstance(expected, bool) == isinstance(data, bool) and bool(expected == data)


def matches_in_any_order(values: Iterable[Any], data: Sequence[Any]) -> bool:
    """Return whether the values and the elements of `data` can be paired, so that each pair matches.

    Each value takes the first unpaired element that it matches.
    """
    unmatched = list(data)
    for value in values:
        index = next((index for index, element in enumerate(unmatched) if matches(value, element)), None)
        if index is None:
            return False
        del unmatched[index]
    return not unmatched
