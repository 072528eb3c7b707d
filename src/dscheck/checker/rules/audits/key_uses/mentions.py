"""Finds the variables that a method may use, from names alone, if it cannot be interpreted.

    self.open[receipt] = True        uses `open`, but only one entry, which shows no order of its keys
    return list(self.waiting)        may list `waiting`

Names are not resolved: `x.open` stands for every variable of that name.
"""

import ast
import re
from functools import lru_cache
from operator import attrgetter, methodcaller
from types import FunctionType
from typing import Any, Final, NamedTuple

from dscheck.checker.notation.code_index.libraries import find_module
from dscheck.checker.notation.code_index.model_code import ModelCode
from dscheck.checker.notation.code_names import LOOKUPS, used_names
from dscheck.checker.rules.audits.operands import find_syntax
from dscheck.common.user_frames import nested_codes

_BY_COMPUTED_NAME: Final = LOOKUPS | {"setattr", "methodcaller", "__getattribute__"}
_FOR_ONE_ENTRY: Final = ("get", "pop", "setdefault", "clear")
_SERVICES: Final = "dscheck.services."
"""These modules compute only the names of methods and of fields, and never that of a variable."""


class Mentions(NamedTuple):
    used: frozenset[str]
    listed: frozenset[str]
    """The names that the code uses in a way that may show the order of a dict with that name."""


def find_mentions(code: ModelCode, function: Any) -> Mentions | None:
    """Return the names, also in strings, that a function and its callees have; None stands for all."""
    # A package that gets a node may use any of its variables, and so may a global `attrgetter`.
    has_getter = any(type(visit.value) in (attrgetter, methodcaller) for visit in code.reached.values())
    if has_getter or any(code.list_assumptions()):
        return None
    if type(function) is not FunctionType:
        return None
    found = list(map(_find_own_mentions, code.list_called(function)))
    if None in found:
        return None
    used, listed = zip(*filter(None, found), strict=True)
    return Mentions(frozenset().union(*used), frozenset().union(*listed))


def _find_own_mentions(function: FunctionType) -> Mentions | None:
    # A pattern such as `case Server(log=[])` has its names in a constant, and so has a format.
    texts = (repr(nested.co_consts) for nested in nested_codes(function.__code__))
    words = frozenset(word for text in texts for word in re.findall(r"\w+", text))
    names = used_names(function.__code__)
    is_service = find_module(function).startswith(_SERVICES)
    if not (is_service or _BY_COMPUTED_NAME.isdisjoint(names | words)):
        return None
    definition = find_syntax(function.__code__)
    listed = names if definition is None else names - _find_unlisted(definition)
    return Mentions(names | words, listed if is_service else listed | words)


@lru_cache(maxsize=4096)
def _find_unlisted(definition: ast.AST) -> frozenset[str]:
    """Return the attributes that a function only assigns, tests, or uses single entries of."""
    nodes = list(ast.walk(definition))
    harmless: set[ast.AST] = set()
    for node in nodes:
        match node:
            case ast.Subscript(whole) | ast.UnaryOp(ast.Not(), whole) | ast.If(whole):
                harmless.add(whole)
            case ast.Compare(_, [ast.In() | ast.NotIn()], [whole]) | ast.Assign([whole]):
                harmless.add(whole)
            case ast.Call(ast.Attribute(whole, name)) if name in _FOR_ONE_ENTRY:
                harmless.add(whole)
    attributes = [node for node in nodes if isinstance(node, ast.Attribute)]
    listed = {one.attr for one in attributes if one not in harmless}
    return frozenset(one.attr for one in attributes) - listed
