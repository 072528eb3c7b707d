"""A wrong search, which loses sharing or the order of dicts. It shows which properties would notice that."""

from __future__ import annotations

from collections import OrderedDict, deque
from collections.abc import Callable, Iterator
from copy import copy, deepcopy
from dataclasses import is_dataclass, replace
from typing import Any

from model_checker.plain_python.notation import Message, State
from model_checker.plain_python.reference import Reference, Step


def unshare(value: Any) -> Any:
    """Return a copy in which no object occurs twice."""
    if isinstance(value, Message):
        return type(value)(**unshare(vars(value)))
    if is_dataclass(value):
        return replace(value, part=unshare(value.part))
    if isinstance(value, tuple):
        return getattr(value, "_make", tuple)(map(unshare, value))
    if not isinstance(value, dict | list | deque):
        return deepcopy(value)
    result = copy(value)
    for key in value if isinstance(value, dict) else range(len(value)):
        result[key] = unshare(value[key])
    return result


def sort_keys(value: Any) -> Any:
    """Sort the dicts in a value in place, apart from each OrderedDict."""
    if isinstance(value, dict):
        for key in sorted(value):
            item = sort_keys(value[key])
            if not isinstance(value, OrderedDict):
                del value[key]
                value[key] = item
    elif isinstance(value, list | deque | tuple):
        for item in value:
            sort_keys(item)
    elif is_dataclass(value) or isinstance(value, Message):
        sort_keys(vars(value))
    return value


class Imitation(Reference):
    """A search that distorts each variable after each step."""

    def __init__(self, reference: Reference, distort: Callable[[Any], Any]) -> None:
        vars(self).update(vars(reference))  # the same classes, so that the values of both can be equal
        self.distort = distort

    def list_steps(self, state: State) -> Iterator[Step]:
        for step in super().list_steps(state):
            yield replace(step, state={name: self.distort(value) for name, value in step.state.items()})
