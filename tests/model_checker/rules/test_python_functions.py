"""Each row of the table of Python's functions agrees with CPython, on all combinations of some arguments."""

import fractions  # noqa: F401
import heapq
import io
import logging
import math
import statistics  # noqa: F401
import weakref
from bisect import insort
from collections import Counter, deque
from collections.abc import Iterable, Iterator
from contextlib import redirect_stdout
from copy import deepcopy
from dataclasses import dataclass, replace
from functools import cache, reduce
from itertools import chain, count, islice, product
from types import UnionType
from typing import Any, NamedTuple, get_args, get_origin

import pytest

from dscheck.checker.rules import python_functions
from dscheck.checker.rules.python_functions import (
    Argument,
    Effect,
    Item,
    Number,
    Order,
    Raises,
    Returned,
    find_behavior,
    list_behaviors,
    list_rows,
)

ENDLESS = 100
COLLIDING = (0, 8, 16)
"""A set has these in the order of their insertion."""


@dataclass(frozen=True)
class Record:
    number: int


class Stream:
    """An iterator that shows how far it has been advanced."""

    def __init__(self, *items):
        self.content, self.taken = items, 0

    def __iter__(self):
        return self

    def __next__(self):
        self.taken += 1
        if self.taken > len(self.content):
            raise StopIteration
        return self.content[self.taken - 1]


class Callback:
    def __init__(self, result):
        self.result, self.calls = result, 0

    def __call__(self, *_):
        self.calls += 1
        return self.result


def arrange(items, is_reversed):
    return items[::-1] if is_reversed else items


MAKERS = {
    "0": lambda _: 0,
    "2": lambda _: 2,
    "0.5": lambda _: 0.5,
    "text": lambda _: "a",
    "class": lambda _: int,
    "record": lambda _: Record(1),
    "list": lambda _: [1, 3, 0],
    "deque": lambda _: deque([3]),
    "set": lambda flip: set(arrange(COLLIDING, flip)),
    "words": lambda _: {"ab"},
    "dict": lambda flip: dict(arrange([(1, 5), (2, 6)], flip)),
    "counter": lambda flip: Counter(arrange((1, 2), flip)),
    "numbers": lambda flip: Stream(*arrange((0, 2, 1), flip)),
    "texts": lambda flip: Stream(*arrange(("a", "b"), flip)),
    "pairs": lambda flip: Stream(*arrange(((1, 2), (3, 4)), flip)),
    "function": lambda _: Callback(7),
}
"""Each makes an argument, with its items in one of two orders."""
THIRD = ("2", "text", "numbers", "function")
"""Those that are also tried as a third argument."""


class Trial(NamedTuple):
    names: tuple[str, ...]
    arguments: dict[int | str, Any]
    before: dict[int | str, Any]
    result: Any
    content: Any
    """The result, with a list for each iterator."""
    printed: str


def describe(value):
    """Return a value that is equal for equal results, and shows the order of dicts."""
    if isinstance(value, Stream | Callback):
        return type(value)
    if isinstance(value, dict):
        return [(key, describe(item)) for key, item in value.items()]
    if isinstance(value, list | tuple | deque | type({}.keys()) | type({}.values()) | type({}.items())):
        return list(map(describe, value))
    return repr(value) if type(value).__eq__ is object.__eq__ else value


def drain(value):
    if isinstance(value, Iterator) and not isinstance(value, Stream):
        return list(map(drain, islice(value, ENDLESS)))
    return tuple(map(drain, value)) if type(value) is tuple else value


def call(function, names, keyword, flip=False):
    arguments = {position: MAKERS[name](flip) for position, name in enumerate(names)}
    if function.__qualname__.startswith("Logger."):
        arguments[0] = logging.Logger("silent", logging.CRITICAL + 1)
    keywords = {keyword: Callback(7)} if keyword else {}
    before = {key: describe(value) for key, value in arguments.items()}
    try:
        with redirect_stdout(io.StringIO()) as output:
            result = function(*arguments.values(), **keywords)
            is_stream = isinstance(result, Stream) and function is iter
            content = list(result) if is_stream else drain(result)
    except TypeError, ValueError, AttributeError, LookupError, ArithmeticError, StopIteration:
        return None
    return Trial(names, arguments | keywords, before, result, content, output.getvalue())


@cache
def list_trials(function):
    """Return the calls that succeed, each with a repetition and with the items in the other order."""
    shapes = chain([()], product(MAKERS), product(MAKERS, MAKERS), product(MAKERS, MAKERS, THIRD))
    if function is deepcopy:  # its second parameter is for its own recursion
        shapes = product(MAKERS)
    logging.disable()
    handlers = logging.root.handlers[:]
    try:
        return [
            (trial, call(function, names, keyword), call(function, names, keyword, flip=True))
            for names, keyword in product(shapes, ("", "key", "func"))
            if not (keyword and len(names) == 3) and (trial := call(function, names, keyword))
        ]
    finally:
        logging.disable(logging.NOTSET)
        logging.root.handlers[:] = handlers


def has_type(value, expected, trial, behavior):
    given = trial.arguments
    if type(expected) is UnionType:
        return any(has_type(value, one, trial, behavior) for one in get_args(expected))
    if get_origin(expected) is tuple and ... not in get_args(expected):
        if type(value) is not tuple or len(value) != len(get_args(expected)):
            return False
        return all(has_type(*pair, trial, behavior) for pair in zip(value, get_args(expected), strict=True))
    if origin := get_origin(expected):
        is_drained = origin is Iterator and type(value) is list
        return (is_drained or type(value) is origin) and all(
            has_type(item, get_args(expected)[0], trial, behavior) for item in value
        )
    if expected is Item:
        changed = [0] if behavior.effect is Effect.CHANGES_FIRST else []
        names = [name for at, name in enumerate(trial.names) if at in behavior.iterates or at in changed]
        sources = [MAKERS[name](False) for name in names]
        return any(value in list(source) for source in sources if isinstance(source, Iterable))
    if expected is Argument:
        return any(value is one for one in given.values())
    if expected is Returned:  # the other function among the arguments is `int`
        return value == 7 or ("class" in trial.names and type(value) is int)
    if expected is Number:
        return type(value) is int or (type(value) is float and "0.5" in trial.names)
    return expected is Any or type(value) is expected


def list_faults(function, behavior):
    """Yield the columns in which a row differs from what the calls show."""
    triples = list_trials(function)
    trials = [trial for trial, _, _ in triples]
    if not trials:
        yield "no call succeeds"
    if not all(has_type(one.content, behavior.returns, one, behavior) for one in trials):
        yield "returns"
    yield from list_faults_of_arguments(trials, behavior)
    yield from list_faults_of_order(triples, behavior)
    changed = {at for one in trials for at, old in one.before.items() if describe(one.arguments[at]) != old}
    has_output = any(one.printed for one in trials) or getattr(function, "__module__", "") == "logging"
    if changed != ({0} if behavior.effect is Effect.CHANGES_FIRST else set()):
        yield "effect"
    if has_output != (behavior.effect is Effect.OUTPUT):
        yield "effect"
    plain = [triple for triple in triples if " at 0x" not in repr(triple[0].content)]
    if any(describe(one.content) != describe(again.content) for one, again, _ in plain):
        yield "effect"
    if behavior.may_be_endless != any(
        type(one.content) is list and len(one.content) == ENDLESS for one in trials
    ):
        yield "may_be_endless"
    if behavior.is_lazy != any(is_lazy(one.result) for one in trials if not has_argument(one)):
        yield "is_lazy"
    if behavior.consumes_first and keeps_iterator(function):
        yield "consumes_first"
    if behavior.raises is not Raises.SOMETIMES and raises_for_scalars(function, trials, behavior):
        yield "raises"


def is_lazy(result):
    return isinstance(result, Iterator) or (type(result) is tuple and any(map(is_lazy, result)))


def has_argument(trial):
    """Return whether the result is an iterator only because it is, or copies, an argument."""
    return isinstance(trial.result, Stream) or (
        type(trial.result) is tuple and Stream in map(type, trial.result)
    )


def keeps_iterator(function):
    reference = weakref.ref(stream := Stream((1, 2), (3, 4)))
    try:
        result = function(stream)
    except TypeError, ValueError:
        result = None
    del stream
    return reference() is not None and result is not None


def list_faults_of_arguments(trials, behavior):
    given = [(at, value, one) for one in trials for at, value in one.arguments.items()]
    streams = [(at, value) for at, value, _ in given if isinstance(value, Stream)]
    advanced = {at for at, stream in streams if stream.taken}
    declared = set(behavior.iterates[:3]) & {0, 1, 2}
    if advanced - declared or (behavior.takes_any_iterable and advanced != declared):
        yield "iterates"
    if declared and behavior.takes_any_iterable != any(
        at in declared and type(one) is set for at, one, _ in given
    ):
        yield "takes_any_iterable"
    stops_early = any(0 < stream.taken <= len(stream.content) for _, stream in streams)
    if stops_early and not (behavior.is_lazy or behavior.may_stop_early):
        yield "may_stop_early"
    if {at for at, value, _ in given if isinstance(value, Callback) and value.calls} != set(behavior.calls):
        yield "calls"


def list_faults_of_order(triples, behavior):
    differing = [
        one for one, _, other in triples if other is None or describe(one.content) != describe(other.content)
    ]
    if behavior.order is Order.WITH_OPTIONS:
        differing = [one for one in differing if len(one.arguments) == 1]
    if behavior.order is not Order.ALWAYS and differing:
        yield "order"


def raises_for_scalars(function, trials, behavior):
    is_of_text = getattr(function, "__objclass__", None) is str
    name, scalars = ("text", ("", "a", "é b")) if is_of_text else ("2", (-3, 0, True, 2, 10**400))
    counts = {len(one.names) for one in trials if set(one.names) == {name}}
    for numbers in chain.from_iterable(product(scalars, repeat=n) for n in counts):
        if behavior.raises is Raises.FOR_ZERO_DIVISOR and not numbers[-1]:
            continue
        if function is round and numbers[1:] == (10**400,):
            numbers = (numbers[0], 400)
        try:
            function(*numbers)
        except ArithmeticError, ValueError, TypeError:
            return True
    return not counts


ROWS = {name: (function, behavior) for name, function, behavior in list_rows()}


@pytest.mark.slow
@pytest.mark.sampled(ci=4)
@pytest.mark.parametrize("name", sorted(ROWS))
def test_a_row_agrees_with_python(name):
    assert list(list_faults(*ROWS[name])) == []


WRONG_ROWS = [
    (sorted, {"returns": list[str]}, "returns"),
    (divmod, {"returns": tuple[int, ...]}, "returns"),
    (zip, {"iterates": range(1)}, "iterates"),
    (len, {"iterates": range(1)}, "iterates"),
    (reversed, {"takes_any_iterable": True}, "takes_any_iterable"),
    (list, {"order": Order.WITH_OPTIONS}, "order"),
    (max, {"order": Order.NEVER}, "order"),
    (any, {"may_stop_early": False}, "may_stop_early"),
    (count, {"may_be_endless": False}, "may_be_endless"),
    (reduce, {"calls": ()}, "calls"),
    (heapq.nsmallest, {"calls": (2,)}, "calls"),
    (insort, {"effect": Effect.NONE}, "effect"),
    (print, {"effect": Effect.NONE}, "effect"),
    (deepcopy, {"effect": Effect.CHANGES_FIRST}, "effect"),
    (enumerate, {"returns": Any}, "is_lazy"),
    (enumerate, {"returns": Any}, "consumes_first"),
    (math.isqrt, {"raises": Raises.NEVER}, "raises"),
    (divmod, {"raises": Raises.NEVER}, "raises"),
]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("function", "changes", "fault"), WRONG_ROWS, ids=lambda one: getattr(one, "__name__", None)
)
def test_a_wrong_row_is_found(function, changes, fault):
    assert fault in list_faults(function, replace(find_behavior(function), **changes))


def test_each_name_of_the_table_is_a_function():
    names = [name for rows in python_functions._TABLE.values() for key in rows for name in key.split()]
    new_in_3_12 = 0 if "itertools.batched" in ROWS else 1
    assert len(ROWS) == len(names) - new_in_3_12


def test_a_function_is_found_by_its_identity():
    def sorted(items):
        return items

    assert find_behavior(dict.fromkeys).iterates == range(1)
    assert find_behavior(sorted) is None
    assert find_behavior([]) is None
    assert {one.is_lazy for one in list_behaviors("count")} == {False, True}
