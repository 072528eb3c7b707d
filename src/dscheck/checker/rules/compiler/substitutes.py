"""What is compiled in place of the library functions that the engine does not implement.

Each substitute has the result of the original, or else raises, which leaves the run to CPython. The iterator
of a generator expression is valid only until the run changes something, so it may be computed in advance.
"""

import functools
import operator
import sys
from collections.abc import Callable, Iterable, Iterator
from inspect import getattr_static
from types import FunctionType, NoneType
from typing import Any, Final

from dscheck._engine import NotCompiled
from dscheck.checker.rules.compiler.code import Function, Node, NodeOp, call, constant
from dscheck.checker.rules.python_functions import Effect, list_rows

_ABSENT: Final = object()

_OPERATORS: Final = {
    "eq": NodeOp.EQ,
    "ne": NodeOp.NOT_EQ,
    "lt": NodeOp.LT,
    "le": NodeOp.LT_E,
    "gt": NodeOp.GT,
    "ge": NodeOp.GT_E,
    "is_": NodeOp.IS,
    "is_not": NodeOp.IS_NOT,
    "add": NodeOp.ADD,
    "sub": NodeOp.SUB,
    "mul": NodeOp.MULT,
    "truediv": NodeOp.DIV,
    "mod": NodeOp.MOD,
    "floordiv": NodeOp.FLOOR_DIV,
    "pow": NodeOp.POW,
    "lshift": NodeOp.LSHIFT,
    "rshift": NodeOp.RSHIFT,
    "getitem": NodeOp.ITEM,
    "or_": NodeOp.BIT_OR,
    "xor": NodeOp.BIT_XOR,
    "and_": NodeOp.BIT_AND,
    "not_": NodeOp.NOT,
    "neg": NodeOp.NEGATIVE,
    "pos": NodeOp.POSITIVE,
    "invert": NodeOp.INVERT,
}
"""The engine's operation for each of these functions of `operator`."""
_UNARY: Final = (NodeOp.NOT, NodeOp.NEGATIVE, NodeOp.POSITIVE, NodeOp.INVERT)


def find_operation(function: object) -> tuple[NodeOp, int] | None:
    """Return the operation that a function of `operator` is, and the number of its operands."""
    op = next((op for name, op in _OPERATORS.items() if function is getattr(operator, name)), None)
    return None if op is None else (op, 1 if op in _UNARY else 2)


def _lower_operation(op: NodeOp, count: int) -> Function:
    operands = [Node(NodeOp.LOCAL, (), 1 + position) for position in range(count)]
    return Function(
        ["a", "b"][:count], count, count, {}, 1 + count, Node(NodeOp.RETURN, [Node(op, operands)])
    )


def _lower_partial(function: Any, *arguments: Any, **keywords: Any) -> Function:
    """Return the function that passes its arguments on, after these."""
    named = Node(
        NodeOp.DICT,
        [Node(NodeOp.TUPLE, [constant(name), constant(value)]) for name, value in keywords.items()],
    )
    named.children = [*named.children, Node(NodeOp.STAR, [Node(NodeOp.LOCAL, (), 2)])]
    rest = Node(NodeOp.STAR, [Node(NodeOp.LOCAL, (), 1)]), Node(NodeOp.KEYWORD, [named])
    body = Node(NodeOp.RETURN, [call(function, *map(constant, arguments), *rest)])
    return Function((), 0, 0, {}, 3, body, has_star=True, has_keywords=True)


def _lower_object(function: Any) -> Function | None:
    """Translate a constant that `partial`, `itemgetter` or `attrgetter` has made."""
    if type(function) is functools.partial:
        return _lower_partial(function.func, *function.args, **function.keywords)
    if type(function) is operator.itemgetter:
        return _lower_partial(_get_items, function.__reduce__()[1])
    if type(function) is operator.attrgetter:
        return _lower_partial(_get_attributes, function.__reduce__()[1])
    return None


# -- operator and functools


def _contains(holder: Any, item: Any, /) -> bool:
    return item in holder


def _truth(value: Any, /) -> bool:
    return bool(value)


def _itemgetter(key: Any, /, *others: Any) -> Callable[[Any], Any]:
    return lambda holder, /: _get_items((key, *others), holder) if others else holder[key]


def _get_items(keys: tuple[Any, ...], holder: Any, /) -> Any:
    return holder[keys[0]] if len(keys) == 1 else tuple([holder[key] for key in keys])


def _attrgetter(path: str, /, *others: str) -> Callable[[Any], Any]:
    paths = (path, *others)
    if any(type(one) is not str for one in paths):
        raise TypeError
    return lambda owner, /: _get_attributes(paths, owner)


def _get_attributes(paths: tuple[str, ...], owner: Any, /) -> Any:
    values = []
    for path in paths:
        value = owner
        for name in path.split("."):
            value = getattr(value, name)
        values.append(value)
    return values[0] if len(values) == 1 else tuple(values)


def _partial(function: Any, /, *arguments: Any, **keywords: Any) -> Callable[..., Any]:
    if not callable(function):
        raise TypeError
    return bind_arguments(function, *arguments, **keywords)


def bind_method(owner: Any, name: str, /, *arguments: Any, **keywords: Any) -> Callable[..., Any]:
    """Implement `partial(owner.name, ...)`. The engine cannot pass a bound method to `callable`."""
    if not has_method(type(owner), name):
        raise NotImplementedError
    return bind_arguments(getattr(owner, name), *arguments, **keywords)


def has_method(cls: type, name: str) -> bool:
    return isinstance(getattr_static(cls, name, None), FunctionType | staticmethod | classmethod)


def bind_arguments(function: Any, /, *arguments: Any, **keywords: Any) -> Callable[..., Any]:
    def call_with_more(*more: Any, **named: Any) -> Any:
        merged = {**keywords, **named}
        return function(*arguments, *more, **merged)

    return call_with_more


def _reduce(function: Any, items: Iterable[Any], initial: Any = _ABSENT, /) -> Any:
    has_result, result = initial is not _ABSENT, initial
    for item in items:
        result = function(result, item) if has_result else item
        has_result = True
    if not has_result:
        raise TypeError
    return result


# -- itertools and math


def _islice(items: Iterable[Any], /, *bounds: int | None) -> Iterator[Any]:
    if not 1 <= len(bounds) <= 3 or any(
        one is not None and (type(one) is not int or one < 0) for one in bounds
    ):
        raise ValueError
    start, stop, step = (None, *bounds, None) if len(bounds) == 1 else (*bounds, None)[:3]
    if start is None and stop is None and step is None:
        return iter(items)
    return (item for item in list(items)[start:stop:step])


def _filterfalse(test: Any, items: Iterable[Any], /) -> Iterator[Any]:
    return (item for item in items if not (item if test is None else test(item)))


def _starmap(function: Any, rows: Iterable[Any], /) -> Iterator[Any]:
    return (function(*row) for row in rows)


def _compress(data: Iterable[Any], selectors: Iterable[Any]) -> Iterator[Any]:
    return (item for item, is_selected in zip(data, selectors, strict=False) if is_selected)


def _takewhile(test: Any, items: Iterable[Any], /) -> Iterator[Any]:
    return (item for item in _split_before_failure(test, list(items))[0])


def _dropwhile(test: Any, items: Iterable[Any], /) -> Iterator[Any]:
    return (item for item in _split_before_failure(test, list(items))[1])


def _split_before_failure(test: Any, items: list[Any]) -> tuple[list[Any], list[Any]]:
    count = next((position for position, item in enumerate(items) if not test(item)), len(items))
    return items[:count], items[count:]


def _prod(items: Iterable[Any], /, *, start: Any = 1) -> Any:
    for item in items:
        start = start * item
    return start


# -- the other functions of the table, which CPython computes on copies of plain data


def _call_lazily(function: Any, /, *arguments: Any, **keywords: Any) -> Iterator[Any]:
    return (item for item in _list_results(function, *arguments, **keywords))


def _list_results(function: Any, /, *arguments: Any, **keywords: Any) -> tuple[Any, ...]:
    return tuple(function(*arguments, **keywords))


def _change_list(function: Any, items: list[Any], /, *arguments: Any, **keywords: Any) -> Any:
    if type(items) is not list:
        raise TypeError
    result, items[:] = _change_copy(function, tuple(items), *arguments, **keywords)
    return result


def _change_copy(function: Any, items: tuple[Any, ...], /, *arguments: Any, **keywords: Any) -> Any:
    changed = list(items)
    return function(changed, *arguments, **keywords), tuple(changed)


# -- logging


def _lower_logging(name: str) -> Function:
    """Translate a method such as `Logger.debug`, or the function of that name."""
    logging, (*holder, method) = sys.modules["logging"], name.split(".")
    logger = () if "Logger" in holder else (logging.root,)
    if method == "log":
        return _lower_partial(_log_at_level, *logger)
    return _lower_partial(_log, getattr(logging, method.upper().replace("EXCEPTION", "ERROR")), *logger)


def _log(level: int, logger: Any, message: object, /, *arguments: object, **keywords: object) -> None:
    """A record that is really written needs CPython."""
    if is_logged(logger, level):
        raise NotImplementedError


def _log_at_level(
    logger: Any, level: int, message: object, /, *arguments: object, **keywords: object
) -> None:
    _log(level, logger, message)


def is_logged(logger: Any, level: int) -> bool:
    if type(logger).__module__ != "logging" or type(level) is not int:
        raise NotCompiled("it calls a logger of another class")
    return bool(logger.isEnabledFor(level))


_BY_NAME: Final[dict[str, Callable[..., Any]]] = {
    "operator.contains": _contains,
    "operator.truth": _truth,
    "operator.itemgetter": _itemgetter,
    "functools.reduce": _reduce,
    "itertools.islice": _islice,
    "itertools.filterfalse": _filterfalse,
    "itertools.starmap": _starmap,
    "itertools.compress": _compress,
    "itertools.takewhile": _takewhile,
    "itertools.dropwhile": _dropwhile,
    "math.prod": _prod,
    "logging.Logger.log": _log_at_level,
}
"""By the names in the table of Python's functions."""
CALLOUTS: Final = (_list_results, _change_copy)
"""These take a function of the table, and then its arguments."""


def find_substitute(function: Any) -> Function | Callable[..., Any] | None:
    """Return a translation, or a function to translate; None if the function needs none or has none."""
    if operation := find_operation(function):
        return _lower_operation(*operation)
    if function is operator.attrgetter or function is functools.partial:
        return _attrgetter if function is operator.attrgetter else _partial
    name, behavior = next(((name, one) for name, row, one in list_rows() if row is function), ("", None))
    if behavior is None:
        return _lower_object(function)
    if name in _BY_NAME:
        return _BY_NAME[name]
    if name.startswith("logging.") and behavior.returns is NoneType:
        return _lower_logging(name)
    if behavior.is_pure and behavior.is_lazy and not behavior.may_be_endless:
        return _lower_partial(_call_lazily, function)
    if behavior.effect is Effect.CHANGES_FIRST:
        return _lower_partial(_change_list, function)
    return None
