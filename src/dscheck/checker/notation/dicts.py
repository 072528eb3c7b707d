"""Dict variables whose keys come and go, as in ``locks: dict[str, Client] = var({})``.

Reading such a variable returns a `TrackedDict`, which observes as little as it can:

    self.locks["a"] = c         observes nothing
    "a" in self.locks           observes whether that key is present
    self.locks.get("a")         observes the entry of that key
    len(self.locks)             observes one number
    sorted(self.locks)          observes which keys are present
    self.locks.items()          observes all entries, and then calls the method of a built-in dict

A parameter `name` is a key of the dict, except in `_operator` and `__getattr__`.
"""

import operator
import sys
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterator, MutableMapping
from copy import deepcopy
from types import FunctionType, GeneratorType
from typing import Any, Self

from dscheck.checker.notation.bytecode import identify_code, is_result_iterated, is_starting_loop
from dscheck.checker.notation.codec import Proxy
from dscheck.checker.notation.entries import MISSING, EntryBuffer
from dscheck.checker.notation.global_objects import copy_constant
from dscheck.checker.notation.held_objects import DEFAULTS_ADDED, UnwrappedContainer
from dscheck.checker.notation.run import Collection, Place, current_run, require_run
from dscheck.checker.notation.values import format_value
from dscheck.common.errors import ModelError
from dscheck.common.formatting import with_article
from dscheck.common.new_builtins import DICT_TYPES


class BorrowedDict(UnwrappedContainer):
    """A built-in dict that the method assigned to a variable."""


def _operator(name: str) -> Any:
    """Make a method that applies an operator to the built-in dict, if that has the special method `name`.

    The other operand may decide the result, as a plain dict does in a comparison with a `Counter`.
    """
    apply = (lambda own, other: other | own) if name == "__ror__" else getattr(operator, name)

    def forward(self: TrackedDict, other: Any) -> Any:
        if not hasattr(self._empty, name):
            return NotImplemented
        whole = self.to_builtin()
        result = apply(whole, other.to_builtin() if isinstance(other, TrackedDict) else other)
        return self if result is whole else result  # an in-place operator returns its left operand

    return forward


@MutableMapping.register
class TrackedDict(Proxy):
    """The dict in a variable. It holds no entries itself, but uses the buffer of the current run."""

    _invalid_reason = "a dict variable, whose entries differ from state to state; write dict(...) around it"
    builtin = None

    def __init__(self, collection: Collection) -> None:
        assert collection.empty is not None
        self._collection = collection
        self._empty = collection.empty
        """An empty dict of the imitated class, with its `default_factory`."""

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        """The imitated class. So `isinstance(self, Counter)` is true if the variable is a `Counter`."""
        return type(self._empty)

    @property
    def _entries(self) -> EntryBuffer:
        return open_buffer(self._collection)

    def to_builtin(self) -> dict[Any, Any]:
        return self._entries.read_all()

    def replaced_by(self, value: Any) -> TrackedDict | BorrowedDict:
        """Return the object that the variable holds after `value` is assigned to it.

        The state stores only the entries. So the value must have the declared class and `default_factory`.
        """
        cls, factory = type(self._empty), _get_factory(self._empty)
        if (isinstance(value, Proxy) and value.is_table) or value.__class__ is not cls:
            advice = (
                f"write {cls.__name__}(...) around it"
                if isinstance(value, DICT_TYPES)
                else "to empty it, call clear(); to allow None, annotate it with `| None`"
            )
            raise ModelError(
                f"{self._collection} is declared as {with_article(cls.__name__)}, and cannot become "
                f"{format_value(value)}; {advice}"
            )
        if _identify_factory(_get_factory(value)) != _identify_factory(factory):
            raise ModelError(
                f"{self._collection} keeps the default_factory of its declaration, {format_value(factory)}; "
                "assign a defaultdict with the same one, or call clear() and update(...)"
            )
        if isinstance(value, TrackedDict):
            return value
        return BorrowedDict(copy_constant(value))

    # -- methods that observe one key, all keys, or the size

    def __contains__(self, name: Hashable) -> bool:
        return self._entries.has(name)

    def __len__(self) -> int:
        return self._entries.count()

    def __iter__(self) -> Iterator[Any]:
        entries = self._entries
        if isinstance(entries, EntryBuffer) and entries.can_filter and is_starting_loop(sys._getframe(1)):
            return entries.iterate_in_loop(is_over_items=False)
        return entries.iterate()

    def items(self) -> Any:
        entries = self._entries
        if isinstance(entries, EntryBuffer) and entries.can_filter and is_result_iterated(sys._getframe(1)):
            return entries.iterate_in_loop(is_over_items=True)
        return self.to_builtin().items()

    def __getitem__(self, name: Hashable) -> Any:
        if (value := self._entries.find(name)) is MISSING:
            if isinstance(self, Counter):
                return 0
            if (factory := _get_factory(self._empty)) is None:
                raise self._make_key_error(name)
            self._entries.put(name, value := factory(), DEFAULTS_ADDED)
            if isinstance(value, list | set | dict):  # so that a property cannot change it unnoticed
                require_run(self._collection).adopt(value, self._collection, name)
        return value

    def get(self, name: Hashable, default: Any = None, /) -> Any:
        value = self._entries.find(name)
        return default if value is MISSING else value

    def __setitem__(self, name: Hashable, value: Any) -> None:
        self._entries.put(name, copy_constant(value))

    def __delitem__(self, name: Hashable) -> None:
        if name in self:
            self._entries.remove(name)
        elif not isinstance(self, Counter):  # a Counter ignores a missing key
            raise self._make_key_error(name)

    def setdefault(self, name: Hashable, default: Any = None) -> Any:
        if self._entries.find(name) is MISSING:
            self[name] = default
        return self[name]

    def pop(self, name: Hashable, default: Any = MISSING) -> Any:
        if (value := self._entries.find(name)) is not MISSING:
            self._entries.remove(name)
            return value
        if default is MISSING:
            raise self._make_key_error(name)
        return default

    def update(self, *others: Any, **named: Any) -> None:
        is_counter = issubclass(self.__class__, Counter)
        if (
            is_counter
            and len(others) == 1
            and not named
            and isinstance(others[0], list | tuple | GeneratorType)
        ):
            for name in others[0]:
                self[name] += 1
        elif is_counter:  # it adds to the counts
            self.to_builtin().update(*others, **named)
        else:
            for name, value in dict(*others, **named).items():
                self[name] = value

    def __ior__(self, other: Any) -> Self:  # type: ignore[misc]
        if isinstance(self, Counter):
            return _operator("__ior__")(self, other)
        self.update(other)
        return self

    def move_to_end(self, key: Hashable, last: bool = True) -> None:
        move = self.__getattr__("move_to_end")  # it raises unless the variable is an OrderedDict
        if key not in self:
            raise self._make_key_error(key)
        move(key, last)

    def _make_key_error(self, name: Hashable) -> KeyError:
        error = KeyError(name)
        vars(error)["collection"] = self._collection  # for `find_missing_entry`
        return error

    # -- methods that observe all entries

    def __getattr__(self, name: str) -> Any:
        if name == "default_factory":
            return getattr(self._empty, name)
        if name.startswith("_") or not hasattr(type(self._empty), name):
            raise AttributeError(f"'{self.__class__.__name__}' object has no attribute '{name}'")
        return lambda *arguments, **named: getattr(self.to_builtin(), name)(*arguments, **named)

    def __reversed__(self) -> Any:
        return reversed(self.to_builtin())

    __or__, __ror__ = map(_operator, ("__or__", "__ror__"))
    __eq__, __lt__, __le__ = map(_operator, ("__eq__", "__lt__", "__le__"))
    __ne__, __gt__, __ge__ = map(_operator, ("__ne__", "__gt__", "__ge__"))
    __add__, __sub__, __and__ = map(_operator, ("__add__", "__sub__", "__and__"))
    __iadd__, __isub__, __iand__ = map(_operator, ("__iadd__", "__isub__", "__iand__"))
    __xor__, __ixor__ = map(_operator, ("__xor__", "__ixor__"))
    __hash__ = None  # type: ignore[assignment]

    def __pos__(self) -> Any:
        return +self.to_builtin()  # type: ignore[operator]

    def __neg__(self) -> Any:
        return -self.to_builtin()  # type: ignore[operator]

    def __copy__(self) -> dict[Any, Any]:
        return self.to_builtin().copy()

    def __deepcopy__(self, memo: dict[int, Any]) -> dict[Any, Any]:
        return deepcopy(self.to_builtin(), memo)

    def __repr__(self) -> str:
        return f"<dict {self._collection}>" if current_run() is None else repr(self.to_builtin())


def _get_factory(mapping: object) -> Any:
    return mapping.default_factory if isinstance(mapping, defaultdict) else None


def _identify_factory(factory: Any) -> object:
    """Return an object that is the same for two lambdas with the same text and no free variables."""
    if not isinstance(factory, FunctionType) or factory.__closure__ or factory.__defaults__:
        return factory
    return identify_code(factory.__code__), id(factory.__globals__)


def find_missing_entry(error: KeyError) -> Place | None:
    """Return the entry that a dict variable lacks, if one of its methods has raised this error."""
    collection = getattr(error, "collection", None)
    return open_buffer(collection).find_place(error.args[0]) if isinstance(collection, Collection) else None


def open_buffer(collection: Collection) -> EntryBuffer:
    run = require_run(collection)
    buffers = run.bindings.buffers
    if (buffer := buffers.get(collection)) is None:
        buffer = buffers[collection] = EntryBuffer(run, collection)
    return buffer
