"""The rule for any function in the table of Python's functions (python_functions.py).

A call observes the orders in its arguments, and no others. So one that gets only scalars observes none, also
in a loop over a dict. Its result has the type that the table declares.
"""

import sys
from collections.abc import Hashable, Iterator
from contextlib import nullcontext
from types import UnionType
from typing import Any, get_args, get_origin

from dscheck.checker.rules.audits.key_uses.expressions import Call, Expressions
from dscheck.checker.rules.audits.key_uses.loops import Basic, Loop
from dscheck.checker.rules.audits.key_uses.summaries import (
    ATOMS,
    INT,
    INTEGERS,
    NONE,
    NOTHING,
    NUMBERS,
    STR,
    Part,
    Summary,
    UnknownUseError,
    Value,
    are_all,
    has_unknown,
    select_iterators,
    unite,
)
from dscheck.checker.rules.python_functions import (
    Argument,
    Behavior,
    Effect,
    Item,
    Number,
    Order,
    Raises,
    Returned,
    find_behavior,
)


def apply_behavior(code: Expressions, function: Any, call: Call) -> Value:
    heap = code.heap
    if (behavior := find_behavior(function)) is None:
        raise UnknownUseError
    if behavior.effect is Effect.OUTPUT:
        return _write_output(code, call) | ATOMS[behavior.returns]
    if has_unknown(heap.list_reachable(call.given)) or not _is_declared(behavior.returns):
        raise UnknownUseError
    _check_arguments(behavior, call)
    with heap.creating_iterator(call.site) if behavior.is_lazy else nullcontext():
        parts = _use_arguments(code, behavior, call)
        if _may_raise(function, behavior, call):
            heap.fail()
        return _create_result(code, behavior.returns, parts, call.site)


def _check_arguments(behavior: Behavior, call: Call) -> None:
    named = unite(value for name, value in call.keywords.items() if name not in behavior.calls)
    if not all(one.cls in ATOMS for one in named):  # it may iterate over these too
        raise UnknownUseError
    if behavior.effect is Effect.CHANGES_FIRST and not (call.arguments and are_all(call.arguments[0], list)):
        raise UnknownUseError
    if behavior.is_lazy and get_origin(behavior.returns) is not Iterator:  # several iterators share the code
        raise UnknownUseError


def _write_output(code: Expressions, call: Call) -> Value:
    """No method reads what it writes, so it may show any order."""
    if code.heap.stored.layout.code.has_own_logging:
        raise UnknownUseError
    shown = frozenset(one for one in call.given if not _is_stream(one) and one.constant is not BaseException)
    if has_unknown(code.heap.list_reachable(shown)) or not all(
        map(_is_stream, call.keywords.get("file", ()))
    ):
        raise UnknownUseError
    return code.call_formatters(shown, call.site)


def _is_stream(summary: Summary) -> bool:
    streams = (sys.stdout, sys.stderr)
    return bool(summary.samples) and all(any(one is stream for stream in streams) for one in summary.samples)


def _use_arguments(code: Expressions, behavior: Behavior, call: Call) -> dict[type, Value]:
    """Return what `Item` and the other parts of the result's type stand for."""
    heap = code.heap
    given = call.index_arguments()
    called = unite(given.pop(name, NOTHING) for name in behavior.calls) - NONE
    iterated = unite(
        given.pop(position, NOTHING)
        for position in range(len(call.arguments))
        if position in behavior.iterates
    )
    others = unite(given.values())
    heap.observe(iterated if behavior.order is not Order.NEVER else select_iterators(iterated))
    heap.observe_whole(others)
    if behavior.returns is str:
        code.call_formatters(others, call.site)
    items = heap.iterate(iterated | frozenset(one for one in others if one.is_container))
    with heap.running(Loop(orders=heap.find_orders(iterated))):
        returned = code.call(
            called, Call((call.site, "key"), [items | (others if not iterated else NOTHING)])
        )
    heap.compare(items | returned)
    if behavior.effect is Effect.CHANGES_FIRST:
        for changed in call.arguments[0]:
            heap.write(changed, Part.ANY, unite(call.arguments[1:2]), Basic.ORDERED)
            heap.note_insertion(changed)
        others = unite(call.arguments[1:])
    return {
        Item: items,
        Argument: others,
        Returned: returned,
        Number: INT if call.given <= INTEGERS else NUMBERS,
    }


def _may_raise(function: Any, behavior: Behavior, call: Call) -> bool:
    scalars = STR if getattr(function, "__objclass__", None) is str else INTEGERS
    if behavior.raises is Raises.SOMETIMES or call.keywords or not call.given <= scalars:
        return True
    divisor = call.get_constant(1)
    if behavior.raises is Raises.FOR_ZERO_DIVISOR and not (type(divisor) is int and divisor):
        return True
    try:
        function(*["a" if scalars is STR else 1] * len(call.arguments))
    except TypeError:  # the number of arguments is wrong
        return True
    return False


def _is_declared(expected: Any) -> bool:
    return expected is not Any and all(map(_is_declared, get_args(expected)))


def _create_result(code: Expressions, expected: Any, parts: dict[type, Value], site: Hashable) -> Value:
    if type(expected) is UnionType:
        return unite(_create_result(code, one, parts, site) for one in get_args(expected))
    if get_origin(expected) is tuple and ... not in get_args(expected):
        return code.heap.create_tuple(site, [parts[one] for one in get_args(expected)])
    if origin := get_origin(expected):
        inner = get_args(expected)[0]
        return code.heap.collect(site, origin, _create_result(code, inner, parts, (site, inner)))
    return parts[expected] if expected in parts else ATOMS[float if expected is complex else expected]
