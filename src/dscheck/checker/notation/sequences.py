"""The proxies of list and deque variables.

The content of such a variable is one value of the state, an `Items`, and each method of the list is a
function of that value (items.py).

A `TrackedSequence` does not read the content, but passes these functions to the current run. The run observes
only the result (`Run.view`), and changes the content without observing it (`Run.operate`). Thus
``self.queue.append(x)`` observes nothing, ``self.queue[0]`` one item, and ``x in self.queue`` one bool.
``self.queue.pop(0)`` does both: it observes the first item, and removes it blindly.

That works for immutable items. As soon as a call involves a container, the proxy opens an `ItemBuffer`, which
reads the whole list, and forwards all further calls of the run to it.
"""

import sys
from collections import deque
from collections.abc import Iterable, Iterator, MutableSequence
from contextlib import suppress
from copy import deepcopy
from functools import lru_cache
from itertools import islice
from typing import Any, ClassVar, NamedTuple, Self, cast

from dscheck._engine import Packed
from dscheck.checker.notation import values
from dscheck.checker.notation.bytecode import is_augmented_assignment
from dscheck.checker.notation.codec import Proxy, pack
from dscheck.checker.notation.counters import Counter
from dscheck.checker.notation.global_objects import copy_constant
from dscheck.checker.notation.held_objects import UnwrappedContainer
from dscheck.checker.notation.item_buffer import ItemBuffer
from dscheck.checker.notation.items import EMPTY, NEEDS_OBJECTS, Items, MethodCall, Raised, Slice, to_argument
from dscheck.checker.notation.run import Place, current_run, require_run
from dscheck.common.errors import ModelError

_BLIND_METHODS = ("append", "appendleft", "extend", "extendleft", "clear", "reverse")
"""Mutating methods whose result does not depend on the content, so that they observe nothing."""
_STORING_METHODS = ("append", "appendleft", "insert", "__setitem__", "extend", "extendleft")
"""Methods whose last argument is stored."""


class Contents(NamedTuple):
    """An argument of which a method uses only the items."""

    iterable: Iterable[Any]


class BorrowedSequence(UnwrappedContainer):
    """A built-in list or deque that the model's method assigned to a variable, as in `self.log = entries`."""

    def restore(self) -> None:
        """Return to the content at the assignment. The container may be a global, which must not change."""
        self.container.clear()
        self.container.extend(self._before)


def _reading_method(name: str) -> Any:
    return lambda self, *arguments: self._observe(name, *arguments)


def _mutating_method(name: str) -> Any:
    return lambda self, *arguments: self._mutate(name, *arguments)


def _comparison_method(name: str) -> Any:
    return lambda self, other: (
        self._observe(name, Contents(other)) if self._is_same_class(other) else NotImplemented
    )


class TrackedSequence(Proxy, MutableSequence[Any]):
    builtin_class: ClassVar[type[Any]]
    """The built-in class that it imitates."""
    builtin = None

    def __init__(self, place: Place) -> None:
        self._place = place

    def to_builtin(self) -> Any:
        """Return the content as a new built-in list or deque; this observes all of it."""
        run = require_run(self._place)
        if self._place not in run.bindings.buffers and not (items := run.read(self._place)).has_packed:
            return self.builtin_class(items)
        return self.open().read_all().copy()

    def open(self) -> ItemBuffer:
        run = require_run(self._place)
        if self._place in run.splits:
            return cast(ItemBuffer, run.open_parts(self._place))
        if (buffer := run.bindings.buffers.get(self._place)) is None:
            buffer = run.bindings.buffers[self._place] = ItemBuffer(run, self._place, self.builtin_class)
        return cast(ItemBuffer, buffer)

    def replaced_by(self, value: Any) -> TrackedSequence | BorrowedSequence:
        if not self._is_same_class(value):
            name = self.builtin_class.__name__
            raise ModelError(
                f"{self._place}: {values.format_value(value)} is not a {name}; write {name}(...)"
            )
        if isinstance(value, TrackedSequence):
            return value
        if getattr(value, "maxlen", None) is not None:
            raise ModelError(
                f"{self._place} is declared as a deque without a maxlen, and cannot get one; declare it with "
                "var(deque(maxlen=...))"
            )
        value = copy_constant(value)
        return BorrowedSequence(value if type(value) is self.builtin_class else self.builtin_class(value))

    def _is_same_class(self, other: Any) -> bool:
        other_class = other.builtin_class if isinstance(other, TrackedSequence) else type(other)
        return issubclass(other_class, self.builtin_class)

    # -- methods of the built-in class

    index, count = map(_reading_method, ("index", "count"))
    __contains__, __getitem__, __len__ = map(_reading_method, ("__contains__", "__getitem__", "__len__"))
    __eq__, __lt__, __le__ = map(_comparison_method, ("__eq__", "__lt__", "__le__"))
    __ne__, __gt__, __ge__ = map(_comparison_method, ("__ne__", "__gt__", "__ge__"))
    __hash__ = None  # type: ignore[assignment]

    append, insert, clear, reverse = map(_mutating_method, ("append", "insert", "clear", "reverse"))
    pop, remove = map(_mutating_method, ("pop", "remove"))
    __delitem__ = _mutating_method("__delitem__")

    def __setitem__(self, index: Any, value: Any) -> None:
        self._mutate("__setitem__", index, Contents(value) if isinstance(index, slice) else value)

    def __bool__(self) -> bool:
        return bool(self._observe("__ne__", Contents(())))  # observes less than the length would

    def __iter__(self) -> Iterator[Any]:
        """Observe one item at a time, so that a loop that ends early does not depend on the rest."""
        index = 0
        with suppress(IndexError):
            while True:
                yield self[index]
                index += 1

    def __reversed__(self) -> Iterator[Any]:
        return self._iterate_backwards(len(self))  # as in Python, the start is fixed by the call

    def _iterate_backwards(self, length: int) -> Iterator[Any]:
        with suppress(IndexError):
            for index in reversed(range(length)):
                yield self[index]

    def extend(self, items: Iterable[Any]) -> None:
        self._mutate("extend", Contents(items))

    def copy(self) -> Any:
        return self.to_builtin()

    def __copy__(self) -> Any:
        return self.to_builtin()

    def __deepcopy__(self, memo: dict[int, Any]) -> Any:
        return deepcopy(self.to_builtin(), memo)

    def __iadd__(self, items: Iterable[Any]) -> Self:  # type: ignore[misc]
        self.extend(items)
        return self

    def __imul__(self, times: int) -> Self:
        self._replace_content(self.to_builtin() * times)
        return self

    def __add__(self, other: Any) -> Any:
        return self.to_builtin() + (other.to_builtin() if isinstance(other, TrackedSequence) else other)

    def __mul__(self, times: int) -> Any:
        return self.to_builtin() * times

    __rmul__ = __mul__

    def __radd__(self, other: Any) -> Any:
        """Implement ``other + self``, and ``other += self``, which must change `other` in place."""
        if not isinstance(other, list | deque) or not is_augmented_assignment(sys._getframe(1)):
            return other + self.to_builtin()
        other.extend(self.to_builtin())
        return other

    def __repr__(self) -> str:
        return f"<list {self._place}>" if current_run() is None else repr(self.to_builtin())

    # -- implementation

    def _replace_content(self, items: Iterable[Any]) -> None:
        self.clear()
        self.extend(items)

    def _observe(self, name: str, *arguments: Any) -> Any:
        return self._call(name, arguments, is_mutating=False)

    def _mutate(self, name: str, *arguments: Any) -> Any:
        return self._call(name, arguments, is_mutating=True)

    def _call(self, name: str, arguments: tuple[Any, ...], *, is_mutating: bool) -> Any:
        run, place = require_run(self._place), self._place
        if is_mutating:
            run.bindings.note_change(place)
        call: MethodCall | None
        if {int}.issuperset(map(type, arguments)):  # plain ints need no conversion
            call = _cached_call(self.builtin_class, name, *arguments)  # type: ignore[arg-type]
        else:
            arguments = tuple(map(self._read_argument, arguments))
            call = self._make_call(name, arguments)
        result: Any
        if call is None or place in run.bindings.buffers or place in run.splits:
            result = NEEDS_OBJECTS
        elif name in _BLIND_METHODS:  # any content gives the same result, or the same error for bad arguments
            result = call.evaluate(EMPTY)
        else:
            result = run.view(place, ("read", call.identity), call.evaluate)
        if call is None or result is NEEDS_OBJECTS:
            return self.open().call(
                name, *(to_argument(argument, self.builtin_class) for argument in arguments)
            )
        if type(result) is Raised:
            raise result.error(*result.arguments)
        if is_mutating:
            run.operate(place, call.identity, call.apply)
        return to_argument(result, self.builtin_class)

    def _read_argument(self, argument: Any) -> Any:
        """Return an argument, or for `Contents` an `Items` with its objects, which need not be values."""
        if type(argument) is not Contents:
            return copy_constant(_to_value(argument))
        if isinstance(iterable := argument.iterable, TrackedSequence):
            return Items(tuple(iterable.to_builtin()))
        return Items(tuple(values.in_order(iterable)))

    def _make_call(self, name: str, arguments: tuple[Any, ...]) -> MethodCall | None:
        """Return the call as a function of the content; None if an argument has a container."""
        run, frozen = require_run(self._place), []
        for position, argument in enumerate(arguments, 1):
            is_stored = name in _STORING_METHODS and position == len(arguments)
            content = argument.items if type(argument) is Items else argument
            value = run.pack(content, self._place) if is_stored else pack(content, self._place)
            if type(value) is Packed:
                return None
            frozen.append(Items(value) if type(argument) is Items else value)
        return MethodCall(self.builtin_class, name, tuple(frozen))


class TrackedList(TrackedSequence):
    _invalid_reason = "a list variable, whose items differ from state to state; write tuple(...) around it"
    builtin_class = _imitated_class = list

    def sort(self, **options: Any) -> None:
        self._replace_content(sorted(self.to_builtin(), **options))


class TrackedDeque(TrackedSequence):
    _invalid_reason = "a deque variable, whose items differ from state to state; write tuple(...) around it"
    builtin_class = _imitated_class = deque
    appendleft, popleft, rotate = map(_mutating_method, ("appendleft", "popleft", "rotate"))

    def __init__(self, place: Place) -> None:
        super().__init__(place)
        self._change_count = 0

    def extendleft(self, items: Iterable[Any]) -> None:
        self._mutate("extendleft", Contents(items))

    def __iter__(self) -> Iterator[Any]:
        return self._guard_iteration(super().__iter__(), self._change_count)

    def __reversed__(self) -> Iterator[Any]:
        length = len(self)
        # As in Python, a change after the last item is no error in this direction, so `islice` stops there.
        return islice(self._guard_iteration(self._iterate_backwards(length), self._change_count), length)

    def _guard_iteration(self, items: Iterator[Any], change_count: int) -> Iterator[Any]:
        while self._change_count == change_count:
            try:
                yield next(items)
            except StopIteration:
                return
        raise ModelError(
            f"{self._place} is modified during iteration; loop over a copy, `for x in tuple(...)`"
        )

    def _mutate(self, name: str, *arguments: Any) -> Any:
        result = super()._mutate(name, *arguments)
        if name != "__setitem__":  # replacing an item keeps iterators valid
            self._change_count += 1
        return result


@lru_cache(maxsize=4096)
def _cached_call(builtin_class: type[Any], name: str, *positions: int) -> MethodCall:
    """Return a cached call; calls with only int arguments are the most frequent."""
    return MethodCall(builtin_class, name, positions)


def _to_value(argument: Any) -> Any:
    if isinstance(argument, slice):
        return Slice(*map(_to_value, (argument.start, argument.stop, argument.step)))
    return argument.value if isinstance(argument, Counter) else argument
