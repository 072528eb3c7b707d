"""Tables: dict variables with a fixed set of keys, as in ``next: dict[Server, int] = var(each(1))``.

Each key has its own place in the state, as if it were a separate variable. Reading the variable returns a
`TrackedTable`, whose methods read and write only the places that they need:

    s.next[peer]                 reads one place
    s.next[peer] = 2             writes one place
    len(s.next), list(s.next)    read no entry, since the keys are the same in every state
    s.next = {s1: 1, s2: 1}      makes the variable refer to that dict until the method returns

The entries may be values, sets, lists, dicts or counters. One `EntryVariable` implements all of them, and
takes the key as an argument. For dicts whose keys come and go, see dicts.py.
"""

import sys
from collections.abc import (
    Hashable,
    ItemsView,
    Iterator,
    KeysView,
    Mapping,
    MutableMapping,
    Sequence,
    ValuesView,
)
from copy import deepcopy
from dataclasses import dataclass
from typing import Any, Final, NoReturn, Protocol, cast

from dscheck.checker.notation.bytecode import is_starting_loop
from dscheck.checker.notation.codec import Proxy
from dscheck.checker.notation.counters import Counter
from dscheck.checker.notation.global_objects import copy_constant
from dscheck.checker.notation.held_objects import BorrowedContainer, Target
from dscheck.checker.notation.run import Place, Run, current_run, name_holder, require_run
from dscheck.checker.notation.values import NotAValue
from dscheck.common.errors import ModelError
from dscheck.common.new_builtins import DICT_TYPES

DICT_ADVICE: Final = "declare a dict whose keys come and go, var({}) or var({...}, fixed_keys=False)"


@dataclass(frozen=True)
class Each(NotAValue):
    """The declaration that `each` returns at run time."""

    _invalid_reason = (
        "a whole table, which cannot be part of a value; declare it as `x: dict[K, V] = var(each(...))`"
    )
    value: Any


def each[T](value: T) -> dict[Any, T]:
    """Declare a table with the same initial `value` for every value of the annotated key type.

    ``next: dict[Server, int] = volatile(each(1))`` has an entry for every server.

    Raises:
        ModelError: `value` is itself a table.
    """
    if isinstance(value, Each):
        reject_nested_table()
    return cast("dict[Any, T]", Each(value))


def reject_nested_table() -> NoReturn:
    raise ModelError(
        "a table cannot hold tables; write `x: dict[tuple[K, L], V] = var(each(...))`, whose keys are pairs, "
        "or `var(each({}))` for a table of dicts"
    )


def list_table_keys(run: Run, owner: Any, name: str) -> Sequence[Any]:
    """Return the keys of a table in their current order, which only the assignment of a dict can change."""
    layout = owner.layout
    if place := layout.table_orders.get((owner, name)):
        return cast("Sequence[Any]", run.read(place))
    keys: tuple[Any, ...] = layout.keys(owner, name)
    if run.key_orders is None or not run.key_orders.reordered_tables:
        return keys
    whole = layout.whole_place(Target(owner, layout.variable(owner, name)))
    return run.arrange(list(keys), whole) if name_holder(whole) in run.key_orders.reordered_tables else keys


class EntryVariable(Protocol):
    """The variable that implements a table's entries; its methods take the key."""

    @property
    def holds_value(self) -> bool:
        """Whether reading an entry returns the value at its place, and not a container or counter."""

    def get(self, owner: Any, key: Hashable) -> Any: ...

    def set(self, owner: Any, value: Any, key: Hashable) -> None: ...

    def coerce(self, owner: Any, value: Any, key: Hashable) -> Any:
        """Validate `value`, and return the object that the entry holds after it is assigned."""

    def present(self, owner: Any, value: Any, key: Hashable) -> Any:
        """Return the result of reading an entry that was assigned `value`."""


def _format_view(view: Any) -> str:
    return f"{view.__class__.__name__}({list(view)})"


class _Keys(KeysView[Any]):
    """The keys of a table. Like the views of a dict, all three views are reversible."""

    _mapping: Any
    __repr__ = _format_view
    __class__ = property(lambda _: type({}.keys()))

    def __reversed__(self) -> Iterator[Any]:
        return (key for key in reversed(self._mapping))


class _Values(ValuesView[Any]):
    _mapping: Any
    __repr__ = _format_view
    __class__ = property(lambda _: type({}.values()))

    def __iter__(self) -> Iterator[Any]:
        if type(self._mapping) is not TrackedTable:  # as in a deep copy of this view
            return super().__iter__()
        return self._mapping._iterate(has_key=False, is_loop=is_starting_loop(sys._getframe(1)))

    def __reversed__(self) -> Iterator[Any]:
        return (self._mapping[key] for key in reversed(self._mapping))


class _Items(ItemsView[Any, Any]):
    _mapping: Any
    __repr__ = _format_view
    __class__ = property(lambda _: type({}.items()))

    def __iter__(self) -> Iterator[Any]:
        if type(self._mapping) is not TrackedTable:  # as in a deep copy of this view
            return super().__iter__()
        return self._mapping._iterate(has_key=True, is_loop=is_starting_loop(sys._getframe(1)))

    def __reversed__(self) -> Iterator[Any]:
        return ((key, self._mapping[key]) for key in reversed(self._mapping))


class LazyViews:
    """Gives the proxy of a dict with fixed keys views that read one entry at a time."""

    def keys(self: Any) -> KeysView[Any]:
        return _Keys(self)

    def values(self: Any) -> ValuesView[Any]:
        return _Values(self)

    def items(self: Any) -> ItemsView[Any, Any]:
        return _Items(self)


class TrackedTable(LazyViews, Proxy, MutableMapping[Any, Any]):
    _invalid_reason = (
        "a table, whose entries differ from state to state; write tuple(table.items()), or read one entry"
    )
    _imitated_class = dict
    is_table = True

    def __init__(
        self, owner: Any, variable: str, entries: EntryVariable, builtin: BorrowedContainer | None = None
    ) -> None:
        self._owner, self._variable, self._entries = owner, variable, entries
        self.builtin = builtin
        """The built-in dict that this run assigned to the variable. If None, the entries are in the state."""

    @property
    def _name(self) -> str:
        return f"{self._owner}.{self._variable}"

    @property
    def _target(self) -> Target:
        return Target(self._owner, self._owner.layout.variable(self._owner, self._variable))

    def to_builtin(self) -> dict[Any, Any]:
        return {
            key: entry.value if isinstance(entry, Counter) else entry for key, entry in dict(self).items()
        }

    def __getitem__(self, key: Hashable) -> Any:
        place = self._owner.layout.place(self._owner, self._variable, key)
        if self.builtin is not None:
            return self._entries.present(self._owner, self.builtin.container[place.key], place.key)
        return self._entries.get(self._owner, place.key)

    def find_value_place(self, key: Hashable) -> Place | None:
        """Return the place whose value `self[key]` reads; None if there is no such place."""
        if self.builtin is not None or not self._entries.holds_value:
            return None
        return cast("Place | None", self._owner.layout.find_place(self._owner, self._variable, key))

    def _iterate(self, has_key: bool, is_loop: bool) -> Iterator[Any]:
        """Yield the items if `has_key`, and otherwise the values.

        With `is_loop`, they go straight to a `Loop`, which may skip some. In `[p for p, n in s.next.items()
        if n > 2]`, the run then depends only on the fact that a skipped entry is at most 2, and not on its
        value.
        """
        loop = None
        if is_loop and self.builtin is None and current_run():
            loop = require_run(self._name).open_loop(sys._getframe(1), self._owner)
        for key in self:
            if loop:
                place = self._owner.layout.place(self._owner, self._variable, key)
                if loop.skips_entry(place, has_key, self._entries.holds_value):
                    continue
            yield (key, self[key]) if has_key else self[key]

    def __setitem__(self, key: Hashable, value: Any) -> None:
        if self.builtin is None:
            require_run(self._name).bindings.note_change(self._target)
        if self.builtin is None and self._entries.holds_value:
            self._entries.set(self._owner, value, key)  # it looks up the key itself
            return
        key = self._owner.layout.place(self._owner, self._variable, key).key
        if self.builtin is None:
            self._entries.set(self._owner, value, key)
        else:
            # `coerce` validates the value. A built-in container, such as a set, is borrowed like the dict
            # itself.
            require_run(self._name).bindings.borrow(self._entries.coerce(self._owner, value, key))
            self.builtin.container[key] = value

    def __delitem__(self, key: Hashable) -> NoReturn:
        entry = f"{self._variable}[{key!r}]"
        example = f"{entry}.clear()" if hasattr(self[key], "clear") else f"{entry} = None"
        raise ModelError(
            f"{self._name}: the keys of a table cannot be deleted; reset the entry instead, as in {example}, "
            f"or {DICT_ADVICE}"
        )

    def replaced_by(self, value: Any) -> TrackedTable:
        if isinstance(value, TrackedTable):
            return value
        builtin = BorrowedContainer(self.to_dict(value))
        assigned = TrackedTable(self._owner, self._variable, self._entries, builtin)
        assigned.update(dict(builtin.container))  # validates each entry
        return assigned

    def to_dict(self, value: Any) -> dict[Any, Any]:
        if isinstance(value, Each):
            value = {key: deepcopy(value.value) for key in self._declared_keys}
        if not isinstance(value, Mapping):
            raise ModelError(
                f"{self._name}: {value!r} is not a table; write each(...) or {{key: value, ...}}"
            )
        self._check_complete(value)
        if isinstance(value, Proxy):
            value.require_real()
        value = copy_constant(value)
        return value if type(value) is dict else dict(value)

    def _check_complete(self, entries: Mapping[Any, Any]) -> None:
        if missing := [key for key in self._declared_keys if key not in entries]:
            raise ModelError(
                f"{self._name}: {dict(entries)!r} has no entry for {missing[0]!r}, but all keys need one; "
                f"to change some entries, write {self._variable}.update(...) or {self._variable}[key] = ..."
            )

    @property
    def _declared_keys(self) -> tuple[Any, ...]:
        keys: tuple[Any, ...] = self._owner.layout.keys(self._owner, self._variable)
        return keys

    def __iter__(self) -> Iterator[Any]:
        if self.builtin is not None:
            return iter(self.builtin.container)  # type: ignore[no-any-return]
        run = current_run()
        if run is None:
            return iter(self._declared_keys)
        return iter(list_table_keys(run, self._owner, self._variable))

    def __reversed__(self) -> Iterator[Any]:
        keys: list[Hashable] = list(self)
        return reversed(keys)

    def __len__(self) -> int:
        return len(self._declared_keys)

    def __contains__(self, key: Any) -> bool:
        return key in self._declared_keys

    def get(self, key: Any, default: Any = None) -> Any:
        if key not in self:
            return default
        return self[key]

    def copy(self) -> dict[Any, Any]:
        return dict(self)

    def __copy__(self) -> dict[Any, Any]:
        return dict(self)

    def __deepcopy__(self, memo: dict[int, Any]) -> dict[Any, Any]:
        return deepcopy(self.to_builtin(), memo)

    def __ior__(self, other: Any) -> TrackedTable:
        self.update(other)
        return self

    def __or__(self, other: Any) -> Any:
        return dict(self) | (other if isinstance(other, dict) else {**other})

    def __ror__(self, other: Any) -> Any:
        return (other if issubclass(type(other), DICT_TYPES) else {**other}) | dict(self)

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, Mapping):
            return NotImplemented
        return len(self) == len(other) and all(
            key in other and self[key] == other[key] for key in self._declared_keys
        )

    __hash__ = None  # type: ignore[assignment]

    def __repr__(self) -> str:
        return f"<table {self._name}>" if current_run() is None else repr(dict(self))
