"""Iteration over sets in an order that the audit selects.

Instrumented code (instrumenting.py) passes whatever it iterates over to a `Site`. Under a `SetOrders`, that
replaces a set by a list of its members:

>>> with current_orders.set(SetOrders({0: 1})):
...     Site("model.py", 7).iterate({"b", "c", "a"}), Site("model.py", 8).bind(list)({2, 1})
(['c', 'b', 'a'], [1, 2])

An order belongs to a set, and not to a site: Python iterates twice over an unchanged set in the same order,
as `zip(s, s)` needs. Equal sets may differ in order, so the sets of a run are numbered by their first use.
"""

import itertools
import operator
from collections import deque
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from contextvars import ContextVar
from functools import cache, partial
from types import BuiltinFunctionType, FunctionType, MethodDescriptorType, MethodType, MethodWrapperType
from typing import Any, Final, NamedTuple

from dscheck.checker.notation.adapters import original_codes
from dscheck.checker.notation.codec import SortedSet
from dscheck.checker.notation.run import current_run
from dscheck.checker.notation.sets import TrackedSet
from dscheck.checker.notation.values import in_order
from dscheck.checker.rules.audits.set_consumers import (
    ITERABLE_KEYWORDS,
    ITERATING_METHODS,
    is_opaque,
    needs_consumer,
    shows_order,
)
from dscheck.checker.rules.python_functions import Behavior, find_behavior, list_behaviors
from dscheck.common.errors import ModelError

MAX_PERMUTED: Final = 7
"""A larger set gets only its rotations."""
_ITERATING_METHOD: Final = Behavior(iterates=range(1, 2))
_ITERATE_OVER_ITEMS: Final = (itertools.chain.from_iterable, itertools.starmap)
_METHOD_CLASSES: Final = (BuiltinFunctionType, MethodType, MethodWrapperType, MethodDescriptorType)
_OWN_CLASSES: Final = (FunctionType, MethodType)
_IN_PLACE_OPERATORS: Final = (operator.iand, operator.ior, operator.isub, operator.ixor)
"""Between sets, these show no order."""
_LIBRARIES: Final = ("dscheck.checker", "collections")
_SET_ITERATORS: Final = (set.__iter__, frozenset.__iter__, SortedSet.__iter__, TrackedSet.__iter__)


class SetOrders:
    """Selects the order of each set in the runs of one method in one state."""

    def __init__(
        self,
        picks: Mapping[int, int],
        only: Site | None = None,
        *,
        default: int | None = None,
        is_read_only: bool = False,
        merges_equal: bool = False,
    ) -> None:
        """`picks` has an order for some sets, by their numbers; the others have `default`, or else 0.

        That is the canonical order. With `only`, all other sites get it. With `merges_equal`, equal sets
        count as one, as a set before a step and the same set after it must.
        """
        self._picks, self._default, self._only = picks, default, only
        self.is_read_only, self._merges_equal = is_read_only, merges_equal
        self.has_met_set = False
        self.has_fixed_order = False
        """Whether a set has reached code in which its order cannot be selected."""
        self.counts: dict[int, int] = {}
        """The number of members of each set that has several."""
        self.sites: dict[Site, None] = {}
        """The sites that have iterated over a set in one of the picked orders."""
        self._numbers: dict[Hashable, tuple[int, object]] = {}
        """The number of each set of this run, by its id. Holding the set keeps the id valid."""
        self._run: object = None
        self._listed: dict[Hashable, list[Any]] = {}

    def arrange(self, members: Any, site: Site, *, only_first: bool = False) -> Iterable[Any]:
        """Return a set's members in the picked order. `only_first` says that only the first can matter."""
        self.has_met_set = True
        listed = self.list_canonically(members)
        if (size := len(listed)) < 2:
            return listed
        # `before(...)` has a run of its own, whose sets must keep their numbers.
        if not self._merges_equal and self._run is not current_run():
            self._run, self._numbers = current_run(), {}
        identity = identify_set(members)
        key = frozenset(listed) if self._merges_equal else id(identity)
        number, _ = self._numbers.setdefault(key, (len(self._numbers), identity))
        self.counts[number] = max(self.counts.get(number, 0), size)
        if (pick := self._picks.get(number, self._default)) is None or self._only not in (None, site):
            return listed
        self.sites[site] = None
        return [listed[position] for position in _find_order(size, pick)]

    def list_canonically(self, members: Any) -> list[Any]:
        """Listing is slow, and a property cannot change a variable, so once in a run is enough."""
        if not self.is_read_only or type(members) is not TrackedSet or members.builtin:
            return _list_canonically(members)
        if (key := (members._run, members._collection)) not in self._listed:
            self._listed[key] = _list_canonically(members)
        return list(self._listed[key])


def count_rotations(size: int) -> int:
    """Return the number of the first picks: the rotations of the canonical order, and their reverses.

    These put each member first and last, and are all the orders of three members.
    """
    return 2 * size if size > 2 else 2


def _find_order(size: int, pick: int) -> Sequence[int]:
    if pick >= (count := count_rotations(size)) and 3 < size <= MAX_PERMUTED:
        others = _list_other_orders(size)
        return others[(pick - count) % len(others)]
    shift, is_reversed = divmod(pick % (2 * size), 2)
    rotated = (*range(shift, size), *range(shift))
    return rotated[::-1] if is_reversed else rotated


@cache
def _list_other_orders(size: int) -> list[tuple[int, ...]]:
    rotations = {_find_order(size, pick) for pick in range(count_rotations(size))}
    return [order for order in itertools.permutations(range(size)) if order not in rotations]


current_orders: ContextVar[SetOrders | None] = ContextVar("the orders of sets", default=None)


class Target(NamedTuple):
    """The shape of a tuple or list to which a value is assigned."""

    size: int | None
    """None if it has a starred name."""
    inner: tuple[tuple[int, Target], ...]
    """The targets in it, by their positions. Those after a starred name are negative."""

    @property
    def depth(self) -> int:
        return max((1 + one.depth for _, one in self.inner), default=0)


class Site(NamedTuple):
    """A line that may iterate over a set."""

    file: str
    line: int

    def iterate(self, iterable: Any, *, only_first: bool = False) -> Any:
        if _is_set(iterable) and (orders := current_orders.get()) is not None:
            return orders.arrange(iterable, self, only_first=only_first)
        return iterable

    def iterate_in_step(self, iterable: Any) -> Any:
        """For a loop such as ``sum(self.try_send(p) for p in peers)``, whose order shows only in effects."""
        orders = current_orders.get()
        return iterable if orders is None or orders.is_read_only else self.iterate(iterable)

    def iterate_items(self, iterable: Any) -> Iterator[Any]:
        return map(self.iterate, iterable)

    def unpack(self, target: Target, value: Any) -> Any:
        """For a target with further ones in it, as in ``name, (first, *others) = entry``."""
        items = self.iterate(value)
        if not target.inner:
            return items
        listed = list(items if target.size is None else itertools.islice(items, target.size + 1))
        for position, inner in target.inner:
            if -len(listed) <= position < len(listed):
                listed[position] = self.unpack(inner, listed[position])
        return listed

    def unpack_items(self, target: Target, iterable: Any) -> Iterator[Any]:
        return map(partial(self.unpack, target), iterable)

    def give_up(self, value: Any) -> Any:
        """Note that a value may be iterated over in an order that the audit cannot select."""
        if (orders := current_orders.get()) is not None:
            for members in _list_sets(value):
                orders.has_met_set = True
                orders.has_fixed_order |= len(members) > 1
        return value

    def bind(self, function: Any) -> Any:
        """Return a function that is about to be called, or one that first arranges the sets that it gets."""
        if (
            id(getattr(function, "__code__", None) if type(function) in _OWN_CLASSES else None)
            in original_codes
        ):
            return function  # it is instrumented itself
        if behavior := find_behavior(function):
            is_affected = behavior.may_show_order or behavior.calls
            return partial(self._consume, function, behavior, 0) if is_affected else function
        if type(function) is partial:
            return partial(self.bind(function.func), *function.args, **function.keywords)
        bound = self._bind_method(function) if type(function) in _METHOD_CLASSES else None
        if bound is None and is_opaque(function):
            return partial(self._call_opaque, function)
        return bound or function

    def _bind_method(self, function: Any) -> Callable[..., Any] | None:
        name, owner = getattr(function, "__name__", ""), getattr(function, "__self__", None)
        if function is set.pop:
            return self._pop
        if type(function) is MethodType and not str(function.__module__).startswith(_LIBRARIES):
            return None  # it is instrumented itself, or opaque
        if name == "pop" and _is_set(owner):
            return partial(self._pop, owner)
        if name == "__iter__" and _is_set(owner):
            return lambda: iter(self.iterate(owner))
        if name in ITERATING_METHODS and isinstance(owner, Mapping | type):
            return partial(self._consume, function, _ITERATING_METHOD, 1)
        if name == "__init__" and isinstance(owner, list | deque):
            return partial(self._call_opaque, function)
        for behavior in list_behaviors(name, only_methods=True):
            if behavior.may_show_order or behavior.calls:
                is_bound = owner is not None and 0 not in behavior.iterates
                return partial(self._consume, function, behavior, int(is_bound))
        return None

    def _consume(
        self, function: Callable[..., Any], behavior: Behavior, start: int, /, *given: Any, **options: Any
    ) -> Any:
        """`start` is the position of the first argument, which is 1 after a receiver."""
        keywords = [name for name, value in options.items() if value is not None]
        may_arrange = behavior.may_show_order and shows_order(behavior, len(given), keywords)
        # A dict stores its keyword arguments.
        is_dict = behavior is _ITERATING_METHOD or (isinstance(function, type) and issubclass(function, dict))

        def prepare(place: int | str, argument: Any) -> Any:
            if place in behavior.calls and callable(argument):  # as in `map(list, sets)`
                return self.bind(argument)
            if isinstance(place, int):
                is_iterated = place in behavior.iterates
            else:
                is_iterated = place in ITERABLE_KEYWORDS and not is_dict
            if not (is_iterated and may_arrange):
                return argument
            arranged = self.iterate(argument, only_first=function in (min, max))  # the first of a tie wins
            return self.iterate_items(arranged) if function in _ITERATE_OVER_ITEMS else arranged

        arguments = itertools.starmap(prepare, enumerate(given, start))
        return function(*arguments, **{name: prepare(name, value) for name, value in options.items()})

    def _call_opaque(self, function: Callable[..., Any], /, *given: Any, **options: Any) -> Any:
        # In `json.dumps(x, cls=Encoder)`, the methods of that class may not be instrumented.
        if needs_consumer(function) and "cls" not in options and type(function) is not MethodType:
            options = {name: self.bind(one) if callable(one) else one for name, one in options.items()}
        elif not (any(function is one for one in _IN_PLACE_OPERATORS) and all(map(_is_set, given))):
            self.give_up((given, options))
        return function(*given, **options)

    def _pop(self, members: Any) -> Any:
        if not (listed := self.iterate(members)) or listed is members:
            return members.pop()
        members.remove(first := next(iter(listed)))
        return first


def _is_set(value: object) -> bool:
    """A subclass with its own `__iter__` defines its order."""
    cls: Any = type(value)
    return cls is TrackedSet or (issubclass(cls, (set, frozenset)) and cls.__iter__ in _SET_ITERATORS)


def _list_sets(value: object) -> Iterator[Any]:
    """Yield the value if it is a set, and the sets to which it leads through containers."""
    pending, seen = [value], {}
    while pending:
        if id(part := pending.pop()) in seen:
            continue
        seen[id(part)] = part  # a proxy may be temporary, and its id would be reused
        if _is_set(part):
            yield part
        if isinstance(part, Mapping):
            pending += itertools.chain.from_iterable(part.items())
        elif isinstance(part, Collection) and not isinstance(part, str | bytes | range):
            pending += part


def identify_set(members: Any) -> object:
    if type(members) is not TrackedSet:
        return members
    return members.builtin.container if members.builtin else members._collection


def _list_canonically(members: Any) -> list[Any]:
    if type(members) is TrackedSet or type(members) is SortedSet or len(members) < 2:
        return list(iter(members))
    try:
        return in_order(members)
    except TypeError, ModelError:  # a local set may have members that are not values
        return list(members)
