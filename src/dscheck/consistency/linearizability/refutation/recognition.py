"""Prove that a user's type behaves like a built-in deque or string, so that the relaxations of those apply.

The calls are grouped by their *form*: the function, and whether the argument and the result are nil, true,
false, unknown or any other value. `step` runs on symbols for each form. A form is *recognised* as a built-in
function if each of its paths is one of that function, with the same states. For a bounded queue:

    form               recognised as
    offer(x) -> true   push_back(x)
    offer(x) -> false  nothing, since it changes no state
    poll() -> x        pop_front() -> x

The built-in type may have further paths, as its `push_back` has on a full queue. That only adds
linearizations. A string is one symbol, but a tuple is tried with every length that it can have in the
history. The built-in queues and stacks with `size` have no relaxation of their own, and are recognised too.
"""

from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from operator import is_
from typing import Any, Final, NamedTuple

import numpy as np

from dscheck.consistency.linearizability.refutation.subset import can_run
from dscheck.consistency.linearizability.refutation.symbolic import (
    NotSymbolicError,
    Path,
    Symbol,
    Text,
    is_singleton,
    list_paths,
    list_pieces,
)
from dscheck.consistency.linearizability.search import Rows
from dscheck.histories.history import OK, History
from dscheck.histories.values import NIL
from dscheck.specifications.catalogue import is_own
from dscheck.specifications.key_value import KeyValue
from dscheck.specifications.sized import Sized
from dscheck.specifications.specification import UNKNOWN, Specification
from dscheck.specifications.stack import Deque

_MAX_LENGTH: Final = 1_000
"""Trying all lengths takes quadratic time."""
_ANY: Final = "any other value"
_NOTHING: Final = ""
"""What a form that changes no state is recognised as, if its result is not understood."""


class Recognised(NamedTuple):
    history: History
    """The history with the functions of the built-in type."""
    rows: Rows
    """The given rows that are recognised as one of those functions."""
    specification: Specification


class _Form(NamedTuple):
    function: str
    argument: Any
    """A singleton, or _ANY."""
    result: Any


class _Run(NamedTuple):
    """A symbolic state and call."""

    state: Any
    argument: Any
    result: Any


_Test = Callable[[_Run, Path], bool]


def recognise(history: History, rows: Rows, specification: Specification) -> Recognised | None:
    if not (is_own(specification) or isinstance(specification, Sized)) or not can_run(specification):
        return None
    forms, initial = _group_by_form(history, rows), specification.initial()
    with suppress(NotSymbolicError):
        if type(initial) is tuple and not any(map(is_singleton, initial)):
            return _rename(history, _recognise_deque(history, forms, specification), forms, Deque(initial))
        if type(initial) is str:
            return _rename(
                history, _recognise_string(history, forms, specification), forms, KeyValue(initial)
            )
    return None


def _group_by_form(history: History, rows: Rows) -> dict[_Form, list[int]]:
    singletons = {NIL: None, history.values.find(True): True, history.values.find(False): False}
    forms: dict[_Form, list[int]] = {}
    columns = (history.function, history.outcome, history.argument, history.result)
    for row, function, outcome, argument, result in zip(
        rows.tolist(), *(column[rows].tolist() for column in columns), strict=True
    ):
        returned = singletons.get(result, _ANY) if outcome == OK else UNKNOWN
        form = _Form(history.functions[function], singletons.get(argument, _ANY), returned)
        forms.setdefault(form, []).append(row)
    return forms


def _rename(
    history: History, names: Mapping[_Form, str], forms: Mapping[_Form, list[int]], built_in: Specification
) -> Recognised:
    function, is_kept = np.zeros_like(history.function), np.zeros(len(history), np.bool_)
    for form, name in names.items():
        if name != _NOTHING:
            function[forms[form]], is_kept[forms[form]] = built_in.functions.index(name), True
    renamed = replace(history, function=function, functions=built_in.functions)
    return Recognised(renamed, np.flatnonzero(is_kept), built_in)


def _choose_function(
    specification: Specification, form: _Form, states: Iterable[Any], tests: Mapping[str, _Test]
) -> str:
    """Return the first function whose test accepts all paths of this form from these states."""
    names = [*tests, _NOTHING]
    has_paths = False
    for state in states:
        argument = (Text() if type(state) is Text else Symbol()) if form.argument is _ANY else form.argument
        run = _Run(state, argument, Symbol() if form.result is _ANY else form.result)
        for path in list_paths(specification, state, form.function, argument, run.result):
            is_unchanged = _is_same(path.after, state)
            if form.result is UNKNOWN and is_unchanged:
                continue  # a call that timed out is optional anyway
            has_paths = True
            names = [name for name in names if (is_unchanged if name == _NOTHING else tests[name](run, path))]
    if not names:
        raise NotSymbolicError
    return names[0] if has_paths else _NOTHING


def _is_same(first: Any, second: Any) -> bool:
    if type(first) is tuple and type(second) is tuple:
        return len(first) == len(second) and all(map(is_, first, second))
    return first is second


def _shows(run: _Run, path: Path, symbol: Any) -> bool:
    return run.result is UNKNOWN or any(match is symbol for match in path.matches)


def _test_push(*, is_front: bool) -> _Test:
    def test(run: _Run, path: Path) -> bool:
        after = (run.argument, *run.state) if is_front else (*run.state, run.argument)
        return not is_singleton(run.argument) and _is_same(path.after, after)

    return test


def _test_look(*, is_front: bool, removes: bool) -> _Test:
    def test(run: _Run, path: Path) -> bool:
        if not run.state:
            return run.result is None and _is_same(path.after, ())
        end, rest = (run.state[0], run.state[1:]) if is_front else (run.state[-1], run.state[:-1])
        return _shows(run, path, end) and _is_same(path.after, rest if removes else run.state)

    return test


_DEQUE_TESTS: Final = {
    "push_back": _test_push(is_front=False),
    "push_front": _test_push(is_front=True),
    "pop_front": _test_look(is_front=True, removes=True),
    "pop_back": _test_look(is_front=False, removes=True),
    "peek_front": _test_look(is_front=True, removes=False),
    "peek_back": _test_look(is_front=False, removes=False),
}


def _recognise_deque(
    history: History, forms: Mapping[_Form, list[int]], specification: Specification
) -> dict[_Form, str]:
    """The forms are recognised up to some length, which must turn out to be one that they cannot exceed.

    The first state that is longer would follow from recognised steps alone, so there is none.
    """
    initial_length = len(specification.initial())  # type: ignore[arg-type]
    length = initial_length + 2
    while length <= _MAX_LENGTH:
        symbols = tuple(Symbol() for _ in range(length))
        states = [symbols[:count] for count in range(length + 1)]
        names = {form: _choose_function(specification, form, states, _DEQUE_TESTS) for form in forms}
        needed = initial_length + _bound_growth(history, forms, names)
        if needed <= length:
            return names
        length = needed
    raise NotSymbolicError


def _bound_growth(history: History, forms: Mapping[_Form, list[int]], names: Mapping[_Form, str]) -> int:
    """Return the greatest excess of the insertions that have begun over the completed removals."""
    insertions = [row for form in forms if names[form].startswith("push") for row in forms[form]]
    removals = [
        row for form in forms if names[form].startswith("pop") and form.result is _ANY for row in forms[form]
    ]
    starts, ends = np.sort(history.invoked[insertions]), np.sort(history.returned[removals])
    return int((np.arange(1, len(starts) + 1) - np.searchsorted(ends, starts)).max(initial=0))


_STRING_TESTS: Final[dict[str, _Test]] = {
    "put": lambda run, path: type(run.argument) is Text and path.after is run.argument,
    "append": lambda run, path: _is_same(list_pieces(path.after), (run.state, run.argument)),
    "get": lambda run, path: path.after is run.state and _shows(run, path, run.state),
}


def _recognise_string(
    history: History, forms: Mapping[_Form, list[int]], specification: Specification
) -> dict[_Form, str]:
    with_argument = [row for form, rows in forms.items() if form.argument is _ANY for row in rows]
    codes = np.unique(history.argument[with_argument]).tolist()
    if not all(type(history.values.value(code)) is str for code in codes):
        raise NotSymbolicError
    return {form: _choose_function(specification, form, [Text()], _STRING_TESTS) for form in forms}
