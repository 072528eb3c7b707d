"""The public data of a result that has no `__eq__`, without what may differ between correct runs."""

from __future__ import annotations

import re
import reprlib
import sys
from typing import Any, Final

from dscheck.common.lexicon.members import ID_WORDS, VOLATILE_WORDS
from dscheck.testing.concurrency.objects.introspection import get_attributes
from dscheck.testing.concurrency.objects.object_graph import iter_parts
from dscheck.testing.concurrency.objects.operations import Field, Opaque, take_snapshot

_VOLATILE_TEXT: Final = re.compile(r"\d{4}|[0-9a-f]{8}|\d:\d\d|Thread|Task-")
"""Addresses, random names, times of day and the names of threads."""
_MAX_NUMBER: Final = 10_000
"""A larger number may be an address, a hash, a time or random."""
_MAX_DEPTH: Final = 5


def add_contents(snapshot: Any, instance: object) -> Any:
    """Return a result's snapshot with the contents of an opaque result.

    What the object under test still refers to is left out, because other calls may be changing it.
    """
    if not isinstance(snapshot, Opaque) or not get_attributes(snapshot.value):
        return snapshot
    shared = {id(part) for part in iter_parts(instance)}
    return Opaque(snapshot.value, _read(snapshot.value, shared, _MAX_DEPTH).contents)


def _read(value: Any, shared: set[int], depth: int) -> Opaque:
    """Return an `Opaque` with the comparable contents of a value. Contents of None match anything.

    `shared` has the ids of the objects that the object under test refers to, which are not read.
    """
    cls, contents = type(value), None
    if cls in (str, bytes):
        contents = None if _VOLATILE_TEXT.search(str(value)) else take_snapshot(value)
    elif value is None or (cls in (int, bool) and abs(value) < _MAX_NUMBER):
        contents = take_snapshot(value)
    elif id(value) in shared or not depth:
        pass
    elif cls in (list, tuple):
        contents = tuple(_read(item, shared, depth - 1) for item in value)
    elif str(cls.__module__).partition(".")[0] not in sys.stdlib_module_names:
        fields = sorted(one for one in get_attributes(value).items() if _is_data(cls, one[0]))
        contents = tuple(_read_field(cls, name, item, shared, depth - 1) for name, item in fields)
    return Opaque(object(), contents)


def _read_field(cls: type, name: str, value: Any, shared: set[int], depth: int) -> Field:
    label, wrapper = f"{cls.__name__}.{name}", _read(value, shared, depth)
    if ID_WORDS.isdisjoint(name.lower().split("_")):
        return Field(label, wrapper)
    # Opaque objects are compared by identity, up to a renaming. Interning makes equal ids one object.
    is_plain = type(value) in (int, str, bytes) and wrapper.contents is not None
    return Field(label, Opaque(object(), Opaque(sys.intern(f"{label}={value!r}")) if is_plain else None))


def format_contents(value: object) -> str:
    """Return the fields that may be compared, as in ` words=['a']`."""
    fields = get_attributes(value).items()
    return "".join(f" {name}={reprlib.repr(item)}" for name, item in fields if _is_data(type(value), name))


def _is_data(cls: type, name: str) -> bool:
    is_public = name[0] != "_" or isinstance(getattr(cls, name[1:], None), property)
    return is_public and VOLATILE_WORDS.isdisjoint(name.lower().split("_"))
