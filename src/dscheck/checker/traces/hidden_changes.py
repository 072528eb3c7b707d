"""Finds the changes that the text of a value does not show, because a `repr` omits an attribute.

    @dataclass
    class Session:
        user: str
        lapsed: bool = field(repr=False)

If `lapsed` changes, a trace shows that variable with `format_completely`, even if `user` changes too.
"""

from collections import deque
from collections.abc import Iterable, Iterator
from typing import Any

from dscheck.checker.notation.codec import unpack
from dscheck.checker.notation.introspection import inspect_type
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.values import SCALARS, format_value, in_order


def hides_change(old: Any, new: Any) -> bool:
    """Return whether two values differ in some attribute that their ordinary texts do not reflect."""
    pending, seen = [(old, new)], {}
    while pending:
        old, new = map(unpack, pending.pop())
        if old is new or type(old) is not type(new) or type(old) in SCALARS or (id(old), id(new)) in seen:
            continue
        seen[id(old), id(new)] = old, new  # keeps the ids valid
        complete = format_completely(old), format_completely(new)
        if complete[0] == complete[1] or complete == (texts := (format_value(old), format_value(new))):
            continue
        if texts[0] == texts[1] or _omits_changed_attribute(old, new):
            return True
        pending += _pair_parts(old, new)
    return False


def format_completely(value: object) -> str:
    return format_value(list(value) if isinstance(value, Items) else value, is_complete=True)


def _read_attributes(record: object) -> dict[str, Any]:
    cls: Any = type(record)
    info = inspect_type(cls)
    return {} if info.is_opaque or info.content else dict(info.attributes(record))


def _omits_changed_attribute(old: object, new: object) -> bool:
    """Change one attribute at a time in a copy of `old`, and see whether its text changes."""
    before, after, text = _read_attributes(old), _read_attributes(new), format_value(old)
    for name in before.keys() | after.keys():
        changed = {other: part for other, part in before.items() if other != name}
        changed |= {name: after[name]} if name in after else {}
        copied = object.__new__(type(old))
        for other, part in changed.items():
            object.__setattr__(copied, other, part)
        if format_value(copied) == text and format_completely(copied) != format_completely(old):
            return True
    return False


def _pair_parts(old: Any, new: Any) -> Iterator[tuple[Any, Any]]:
    if isinstance(old, dict):
        yield from _pair_entries(old.items(), new.items())
    elif isinstance(old, Items | list | tuple | deque | set | frozenset):
        yield from zip(in_order(old), in_order(new), strict=False)
    yield from _pair_entries(_read_attributes(old).items(), _read_attributes(new).items())


def _pair_entries(
    old: Iterable[tuple[Any, Any]], new: Iterable[tuple[Any, Any]]
) -> Iterator[tuple[Any, Any]]:
    later = {format_value(name): part for name, part in new}
    return ((part, later[text]) for name, part in old if (text := format_value(name)) in later)
