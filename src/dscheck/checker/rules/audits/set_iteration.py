"""Iteration over sets in an order that the audit selects.

Instrumented code (instrumenting.py) passes whatever it iterates over to a `Site`. Under a `SetOrders`, that
replaces a set by a list of its members:

>>> from dscheck.checker.notation.context import setting
>>> with setting(current_orders, SetOrders({0: 1})):
...     Site("model.py", 7).iterate({"b", "c", "a"}), Site("model.py", 8).bind(list)({2, 1})
(['c', 'b', 'a'], [1, 2])

An order belongs to a set, and not to a site: Python iterates twice over an unchanged set in the same order,
as `zip(s, s)` needs. Equal sets may differ in order, so the sets of a run are numbered by their first use.
"""

from __future__ import annotations

import ast
import itertools
from collections.abc import Callable, Hashable, Iterator, Mapping
from contextvars import ContextVar
from functools import partial
from types import BuiltinFunctionType, MethodDescriptorType, MethodType, MethodWrapperType
from typing import Any, Final, NamedTuple

from dscheck._compat.catalogue import relies_on_canonical_order
from dscheck.checker.notation.codec import SortedSet
from dscheck.checker.notation.run import current_run
from dscheck.checker.notation.sets import TrackedSet
from dscheck.checker.notation.values import in_order
from dscheck.checker.rules.python_functions import Behavior, Order, find_behavior, list_behaviors
from dscheck.common.errors import ModelError

_OF_SETS: Final = ("pop", "__iter__")
"""The methods of a set that show its order."""
_METHOD_CLASSES: Final = (BuiltinFunctionType, MethodType, MethodWrapperType, MethodDescriptorType)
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
        self.counts: dict[int, int] = {}
        """The number of orders of each set that has several."""
        self.sites: dict[Site, None] = {}
        """Those that have iterated over a set in one of the picked orders."""
        self._numbers: dict[Hashable, tuple[int, object]] = {}
        """The number of each set of this run, by its id. Holding the set keeps the id valid."""
        self._run: object = None
        self._listed: dict[Hashable, list[Any]] = {}

    def arrange(self, members: Any, site: Site) -> list[Any]:
        """Return a set's members, in a rotation of the canonical order or of its reverse.

        These put each member first and last, and are all the orders of three members.
        """
        self.has_met_set = True
        listed = self._list(members)
        if (size := len(listed)) < 2 or relies_on_canonical_order(site.file):
            return listed
        # `before(...)` has a run of its own, whose sets must keep their numbers.
        if not self._merges_equal and self._run is not current_run():
            self._run, self._numbers = current_run(), {}
        identity = _identify(members)
        key = frozenset(listed) if self._merges_equal else id(identity)
        number, _ = self._numbers.setdefault(key, (len(self._numbers), identity))
        self.counts[number] = max(self.counts.get(number, 0), 2 * size if size > 2 else 2)
        if (pick := self._picks.get(number, self._default)) is None or self._only not in (None, site):
            return listed
        self.sites[site] = None
        shift, is_reversed = divmod(pick % (2 * size), 2)
        rotated = listed[shift:] + listed[:shift]
        return rotated[::-1] if is_reversed else rotated

    def _list(self, members: Any) -> list[Any]:
        """Listing is slow, and a property cannot change a variable, so once in a run is enough."""
        if not self.is_read_only or type(members) is not TrackedSet or members.builtin:
            return _list_canonically(members)
        if (key := (members._run, members._collection)) not in self._listed:
            self._listed[key] = _list_canonically(members)
        return list(self._listed[key])


current_orders: ContextVar[SetOrders | None] = ContextVar("the orders of sets", default=None)


class Site(NamedTuple):
    """A line that may iterate over a set."""

    file: str
    line: int

    def iterate(self, iterable: Any) -> Any:
        if _is_set(iterable) and (orders := current_orders.get()) is not None:
            return orders.arrange(iterable, self)
        return iterable

    def iterate_in_step(self, iterable: Any) -> Any:
        """For a loop such as ``sum(self.try_send(p) for p in peers)``, whose order shows only in effects."""
        orders = current_orders.get()
        return iterable if orders is None or orders.is_read_only else self.iterate(iterable)

    def iterate_items(self, iterable: Any) -> Iterator[Any]:
        return map(self.iterate, iterable)

    def bind(self, function: Any) -> Any:
        """Return a function that is about to be called, or one that first arranges the sets that it gets."""
        if behavior := find_behavior(function):
            return partial(self._consume, function, behavior, 0) if behavior.may_show_order else function
        if type(function) not in _METHOD_CLASSES:
            return function
        name, owner = getattr(function, "__name__", ""), getattr(function, "__self__", None)
        if function is set.pop:
            return self._pop
        if type(function) is MethodType and not str(function.__module__).startswith(_LIBRARIES):
            return function  # it is instrumented itself
        if name == "pop" and _is_set(owner):
            return partial(self._pop, owner)
        if name == "__iter__" and _is_set(owner):
            return lambda: iter(self.iterate(owner))
        for behavior in list_behaviors(name, only_methods=True):
            if behavior.may_show_order:
                is_bound = owner is not None and 0 not in behavior.iterates
                return partial(self._consume, function, behavior, int(is_bound))
        return function

    def _consume(
        self, function: Callable[..., Any], behavior: Behavior, start: int, /, *given: Any, **options: Any
    ) -> Any:
        """`start` is the position of the first argument, which is 1 after a receiver."""
        arguments = list(given)
        if _shows_order(behavior, len(given), [name for name, value in options.items() if value is not None]):
            positions = enumerate(given, start)
            arguments = [
                self.iterate(one) if position in behavior.iterates else one for position, one in positions
            ]
        if arguments and function is map:  # as in `map(list, sets)`
            arguments[0] = self.bind(arguments[0])
        elif arguments and function == itertools.chain.from_iterable:
            arguments[0] = self.iterate_items(arguments[0])
        return function(*arguments, **options)

    def _pop(self, members: Any) -> Any:
        if not (listed := self.iterate(members)) or listed is members:
            return members.pop()
        members.remove(listed[0])
        return listed[0]


def is_consumer(value: object) -> bool:
    behavior = find_behavior(value)
    return behavior is not None and behavior.may_show_order


def names_consumer(node: ast.expr) -> bool:
    name = _get_last_name(node)
    return name in _OF_SETS or any(behavior.may_show_order for behavior in list_behaviors(name))


def list_consumed(call: ast.Call) -> list[ast.expr]:
    """Return the expressions of a call that `Site.bind` may arrange, if they are sets."""
    name = _get_last_name(call.func)
    if name in _OF_SETS and isinstance(call.func, ast.Attribute):
        owner = call.func.value
        return [owner] if not call.args or _get_last_name(owner) == "set" else []
    if name == "from_iterable" or (name == "map" and call.args and not isinstance(call.args[0], ast.Lambda)):
        iterables = call.args[1:] if name == "map" and len(call.args) > 1 else call.args
        return [*iterables, *(ast.Starred(one, ast.Load()) for one in iterables)]  # their items may be sets
    keywords = [keyword.arg or "key" for keyword in call.keywords]
    behaviors = [behavior for behavior in list_behaviors(name) if behavior.may_show_order]
    if not any(_shows_order(behavior, len(call.args), keywords) for behavior in behaviors):
        return []
    is_plain = isinstance(call.func, ast.Name) and not any(isinstance(one, ast.Starred) for one in call.args)
    return [
        argument
        for position, argument in enumerate(call.args)
        if not is_plain or any(position in behavior.iterates for behavior in behaviors)
    ]


def _get_last_name(node: ast.expr) -> str:
    return getattr(node, "attr", "") or getattr(node, "id", "")


def _shows_order(behavior: Behavior, count: int, keywords: list[str]) -> bool:
    """`count` is the number of positional arguments."""
    if behavior.order is Order.ALWAYS:
        return True
    if behavior.calls:  # only members with equal keys can swap
        return count == 1 and "key" in keywords
    return count + len(keywords) > 1  # the start of a sum may be a tuple or list


def _is_set(value: object) -> bool:
    """A subclass with its own `__iter__` defines its order."""
    cls: Any = type(value)
    return cls is TrackedSet or (issubclass(cls, (set, frozenset)) and cls.__iter__ in _SET_ITERATORS)


def _identify(members: Any) -> object:
    if type(members) is not TrackedSet:
        return members
    return members.builtin.container if members.builtin else members._collection


def _list_canonically(members: Any) -> list[Any]:
    if type(members) is TrackedSet or type(members) is SortedSet or len(members) < 2:
        return list(iter(members))
    try:
        return in_order(members)
    except (TypeError, ModelError):  # a local set may have members that are not values
        return list(members)
