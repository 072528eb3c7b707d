"""Lambdas that do the same as the functions of the module `operator`, and are analysed in their place.

>>> ast.unparse(find_equivalent(operator.add)), ast.unparse(find_equivalent(attrgetter("entry.term")))
('lambda a, b: a + b', 'lambda a: a.entry.term')
"""

import ast
import operator
from collections.abc import Callable
from functools import cache, lru_cache
from keyword import iskeyword
from operator import attrgetter, itemgetter, methodcaller
from types import BuiltinFunctionType
from typing import Any, Final

from dscheck.checker.rules.python_functions import resolve_global

_BINARY: Final = {
    operator.add: "+",
    operator.concat: "+",
    operator.sub: "-",
    operator.mul: "*",
    operator.pow: "**",
    operator.truediv: "/",
    operator.floordiv: "//",
    operator.mod: "%",
    operator.and_: "&",
    operator.or_: "|",
    operator.xor: "^",
    operator.lshift: "<<",
    operator.rshift: ">>",
    operator.eq: "==",
    operator.ne: "!=",
    operator.is_: "is",
    operator.is_not: "is not",
    operator.lt: "<",
    operator.le: "<=",
    operator.gt: ">",
    operator.ge: ">=",
}
_SOURCES: Final[dict[Any, str]] = {
    **{function: f"lambda a, b: a {symbol} b" for function, symbol in _BINARY.items()},
    operator.contains: "lambda a, b: b in a",
    operator.getitem: "lambda a, b: a[b]",
    operator.not_: "lambda a: not a",
    operator.neg: "lambda a: -a",
    operator.pos: "lambda a: +a",
    operator.invert: "lambda a: ~a",
}


def find_equivalent(function: Any) -> ast.Lambda | None:
    if type(function) is BuiltinFunctionType and function in _SOURCES:
        return _parse(_SOURCES[function])
    if type(function) in (attrgetter, itemgetter, methodcaller):
        cls, arguments = function.__reduce__()
        if cls is type(function) and all(type(one) in (int, str) for one in arguments):
            return describe_getter(cls, arguments)
    return None


def describe_getter(cls: type, arguments: tuple[Any, ...]) -> ast.Lambda | None:
    """Return the lambda for `cls(*arguments)`, whose arguments are integers or texts."""
    if cls is itemgetter:
        parts = [f"a[{one!r}]" for one in arguments]
    elif cls is attrgetter and all(_is_name(name) for path in arguments for name in str(path).split(".")):
        parts = [f"a.{path}" for path in arguments]
    elif cls is methodcaller and _is_name(str(arguments[0])):
        parts = [f"a.{arguments[0]}{arguments[1:]!r}"]
    else:
        return None
    return _parse(f"lambda a: ({', '.join(parts)})")


def find_subscript(call: ast.Call, find_name: Callable[[str], object]) -> ast.Subscript | None:
    """Return `d[k]` for `itemgetter(k)(d)` and `getitem(d, k)`. A loop can see its key only in that form."""
    match call:
        case ast.Call(ast.Call(maker, [ast.Name() as key], []), [ast.Name() | ast.Attribute() as whole], []):
            return _build_subscript(whole, key) if resolve_global(maker, find_name) is itemgetter else None
        case ast.Call(function, [ast.Name() | ast.Attribute() as whole, ast.Name() as key], []):
            is_item = resolve_global(function, find_name) is operator.getitem
            return _build_subscript(whole, key) if is_item else None
    return None


@lru_cache(maxsize=1024)
def _build_subscript(whole: ast.expr, key: ast.expr) -> ast.Subscript:
    return ast.Subscript(whole, key, ast.Load())


def _is_name(text: str) -> bool:
    return text.isascii() and text.isidentifier() and not iskeyword(text)


@cache
def _parse(source: str) -> ast.Lambda:
    function = ast.parse(source, mode="eval").body
    assert isinstance(function, ast.Lambda)
    return function


GET_ITEM: Final = _parse("lambda key, a: a[key]")
