"""Restores the plain data in a test's fixtures before each run.

    @pytest.fixture
    def service():
        return Service(cache={})

pytest sets a fixture up only once. If the first run filled this cache, no schedule could show a race in it.

Containers and the objects under test are restored. Any other object may be a *resource*, such as a connection
or a callback for cleaning up. A fixture that gains or loses one is left as it is.
"""

from collections import OrderedDict, deque
from collections.abc import Callable, Iterator, Mapping
from datetime import date, time, timedelta
from enum import Enum
from inspect import getattr_static
from itertools import chain
from numbers import Number
from operator import is_
from pathlib import PurePath
from random import Random
from types import MemberDescriptorType, NoneType, SimpleNamespace
from typing import Any, Final
from uuid import UUID

from dscheck.testing.scheduling.introspection import get_attributes, is_subclass

_LEAVES: Final = (NoneType, str, bytes, Number, date, time, timedelta, Enum, UUID, PurePath, range)
_MUTABLE: Final = (OrderedDict, dict, list, set, deque)
_CONTAINERS: Final = (*_MUTABLE, tuple, frozenset)
_MAX_OBJECTS: Final = 10_000
"""A fixture with more containers and objects is left as it is."""


class Fixtures:
    def __init__(self, values: Mapping[str, object], is_entered: Callable[[type], bool]) -> None:
        """`is_entered` selects the classes whose objects are restored."""
        self.unrestored: set[str] = set()
        """The fixtures that runs have changed for good."""
        self._values, self._is_entered = values, is_entered
        self._saved = {name: self._take_snapshot(value) for name, value in values.items()}
        resources = (one for saved in self._saved.values() for one in saved.resources.values())
        self.generators = {one: one.getstate() for one in resources if type(one) is Random}
        """The fixtures' own random generators, with their first states."""

    def list_too_large(self) -> list[str]:
        return [name for name, saved in self._saved.items() if not saved.is_whole]

    def restore(self) -> None:
        for generator, state in self.generators.items():
            generator.setstate(state)
        for name, saved in self._saved.items():
            changed = [copy for copy in saved.copies if copy.is_outdated]
            if not changed or name in self.unrestored:
                continue
            current = self._take_snapshot(self._values[name])
            if saved.is_whole and current.is_whole and current.resources.keys() == saved.resources.keys():
                for copy in changed:
                    copy.write_back()
            else:
                self.unrestored.add(name)

    def _take_snapshot(self, root: object) -> _Snapshot:
        snapshot, pending = _Snapshot(), [root]
        seen: dict[int, object] = {}
        while pending and snapshot.is_whole:
            cls = type(value := pending.pop())
            if cls is object or is_subclass(cls, _LEAVES) or id(value) in seen:
                continue
            seen[id(value)] = value
            if self._is_data(cls):
                snapshot.copies.append(_Copy(value))
                pending += snapshot.copies[-1].list_parts()
            else:
                snapshot.resources[id(value)] = value
        return snapshot

    def _is_data(self, cls: type) -> bool:
        is_builtin = cls is SimpleNamespace or (
            issubclass(cls, _CONTAINERS) and cls.__module__ in ("builtins", "collections")
        )
        return is_builtin or (not issubclass(cls, type) and self._is_entered(cls))


class _Snapshot:
    def __init__(self) -> None:
        self.copies: list[_Copy] = []
        self.resources: dict[int, object] = {}

    @property
    def is_whole(self) -> bool:
        return len(self.copies) <= _MAX_OBJECTS


class _Copy:
    """The items and attributes of one object. They are read and written without running its own methods."""

    def __init__(self, value: Any) -> None:
        self._value = value
        self._base: Any = next((base for base in _CONTAINERS if issubclass(type(value), base)), None)
        self._items, self._attributes = list(self._iter_items()), get_attributes(value)

    def list_parts(self) -> list[object]:
        return [*self._items, *self._attributes.values()]

    @property
    def is_outdated(self) -> bool:
        current = _Copy(self._value)
        old, new = self.list_parts(), current.list_parts()
        has_same_names = self._attributes.keys() == current._attributes.keys()
        return not (has_same_names and len(old) == len(new) and all(map(is_, old, new)))

    def write_back(self) -> None:
        value, base = self._value, self._base
        if base in _MUTABLE:
            base.clear(value)
        if base in (OrderedDict, dict):
            for key, item in zip(self._items[::2], self._items[1::2], strict=True):
                base.__setitem__(value, key, item)
        elif base is set:
            set.update(value, self._items)
        elif base in _MUTABLE:
            base.extend(value, self._items)
        for name in get_attributes(value).keys() - self._attributes.keys():
            object.__delattr__(value, name)
        for name, item in self._attributes.items():
            _write_attribute(value, name, item)

    def _iter_items(self) -> Iterator[object]:
        """Yield the members, or each key and then its value."""
        if self._base in (OrderedDict, dict):
            return chain.from_iterable(self._base.items(self._value))
        return iter(self._base.__iter__(self._value) if self._base else ())


def _write_attribute(owner: object, name: str, value: object) -> None:
    if isinstance(getattr_static(type(owner), name, None), MemberDescriptorType):  # a slot
        object.__setattr__(owner, name, value)
    else:
        object.__getattribute__(owner, "__dict__")[name] = value
