"""Decides from the source whether the parts of a function may be evaluated without those before them.

That holds if it is *pure*: it changes no object, keeps no iterator, and has no `while` loop, which might end
only because of an earlier test. Attributes are not resolved: `x.size` stands for every function of that name
in the model's code. What is unknown is impure. A helper may return an iterator if its caller consumes that.
"""

from __future__ import annotations

import ast
import builtins
import itertools
import sys
from collections import Counter, OrderedDict, defaultdict, deque
from dataclasses import is_dataclass
from enum import Enum, EnumType, auto
from functools import cached_property
from types import FunctionType
from typing import Any, Final

from dscheck.checker.notation.actions import require
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.processes.declaration import at
from dscheck.checker.notation.source import read_model_file
from dscheck.checker.notation.type_calls import restore_builtin
from dscheck.checker.rules.loop_helpers import as_comprehension
from dscheck.checker.rules.variants import Definition
from dscheck.common.syntax import Function, find_definition, list_bound_names, list_parameters

_ITERATORS: Final = (enumerate, zip, reversed, map, filter, itertools.chain, itertools.pairwise)
_COMBINATIONS: Final = (itertools.combinations, itertools.permutations, itertools.product)
_LAZY: Final = frozenset(function.__name__ for function in (*_ITERATORS, *_COMBINATIONS))
_CONSUMERS: Final = (
    all,
    any,
    sum,
    min,
    max,
    sorted,
    list,
    tuple,
    set,
    frozenset,
    dict,
    *_ITERATORS,
    *_COMBINATIONS,
)
_FUNCTIONS: Final = (
    *_CONSUMERS,
    len,
    abs,
    range,
    isinstance,
    type,
    super,
    bool,
    int,
    float,
    str,
    repr,
    divmod,
    at,
)
_READING_METHODS: Final = frozenset(
    (
        *("get", "keys", "values", "items", "elements", "total", "count", "index", "copy"),
        *("startswith", "endswith"),
        *("issubset", "issuperset", "isdisjoint", "union", "intersection", "difference"),
        *("all", "pairs", "in_flight", "is_majority", *_LAZY),
    )
)
_OTHER_METHODS: Final = {
    name for cls in (list, set, deque, OrderedDict, Counter) for name in dir(cls)
} - _READING_METHODS
_PURE_HELPER: Final = object()
"""Stands for a local function, which is checked with the function around it."""
_STATEMENTS: Final = (
    *(ast.Return, ast.If, ast.For, ast.Match, ast.Assign, ast.AnnAssign, ast.Expr),
    *(ast.Assert, ast.Raise, ast.Pass, ast.Continue, ast.Break),
)


class _Use(Enum):
    """What the code does with the value of an expression."""

    READ = auto()
    CALLED = auto()
    CONSUMED = auto()
    """It calls the value, and is the only user of any iterator that this returns."""


class Purity:
    def __init__(self, model: Model) -> None:
        self._code = code = model.layout.code
        self._seen: set[tuple[Function, bool]] = set()
        self.rejected: ast.AST | None = None
        """The innermost node because of which the last check has failed, if a node was the reason."""
        modules = (sys.modules.get(cls.__module__) for cls in code.list_classes(code.with_classes))
        files = {getattr(module, "__file__", None) or "" for module in modules}
        files |= {function.__code__.co_filename for function in code.list_functions(code.with_setup)}
        # Reading a defaultdict changes it.
        self._has_defaults = any(type(visit.value) is defaultdict for visit in code.reached.values()) or any(
            "defaultdict" in file.used_names for file in filter(None, map(read_model_file, files))
        )

    def is_pure(self, function: FunctionType) -> bool:
        return self._begin_check() and self._is_pure_function(function)

    def is_pure_part(self, node: ast.expr, definition: Definition) -> bool:
        """Test an iterable that is consumed at once, in a function that may be impure."""
        scope = _build_scope(definition.node, definition.function)
        return self._begin_check() and self._allows_all(ast.Starred(node, ast.Load()), scope)

    def _begin_check(self) -> bool:
        """Return whether the code that may run without a visible call is pure."""
        self._seen.clear()
        self.rejected = None
        special = (
            one
            for one in self._code.functions
            if one.__name__.startswith("__")
            and not one.__name__.endswith("init__")
            and not _is_generated(one)
        )
        return not self._code.gaps and all(map(self._is_pure_function, special))

    def _allows_attribute(self, name: str, use: _Use) -> bool:
        members = list(filter(callable, map(_unwrap_member, self._code.list_by_name(name))))
        if name in _OTHER_METHODS or (use is not _Use.READ and not members and name not in _READING_METHODS):
            return False
        return all(self._allows_object(member, use) for member in members)

    def _is_pure_function(self, function: FunctionType, *, is_consumed: bool = False) -> bool:
        node, _ = find_definition(function.__code__) or (None, "")
        if not isinstance(node, ast.FunctionDef):
            return False
        if (node, is_consumed) in self._seen:
            return True
        self._seen.add((node, is_consumed))
        node = as_comprehension(node)
        helpers = [one for one in node.body if isinstance(one, ast.FunctionDef) and _is_fixed(one, node)]
        scope = _build_scope(node, function) | dict.fromkeys((one.name for one in helpers), _PURE_HELPER)
        blocks = [(one.body, scope | dict.fromkeys(_list_locals(one))) for one in helpers]
        body: list[Any] = [statement for statement in node.body if statement not in helpers]
        if is_consumed and body and isinstance(body[-1], ast.Return) and body[-1].value:
            body[-1] = ast.Starred(body[-1].value, ast.Load())
        blocks.append((body, scope))
        return all(self._allows_all(ast.Module(block, []), names) for block, names in blocks)

    def _allows_all(self, root: ast.AST, scope: dict[str, object]) -> bool:
        edges = [(node, parent) for parent in ast.walk(root) for node in ast.iter_child_nodes(parent)]
        uses: dict[ast.AST, _Use] = {}
        for node, parent in edges:
            if isinstance(node, ast.Call):
                uses |= dict.fromkeys(_list_passed_functions(node, scope), _Use.CALLED)
                uses[node.func] = _Use.CONSUMED if _is_consumer(parent, scope) else _Use.CALLED
        for node, parent in edges:
            if not self._allows(node, parent, scope, uses.get(node, _Use.READ)):
                self.rejected = self.rejected or node
                return False
        return True

    def _allows(self, node: ast.AST, parent: ast.AST, scope: dict[str, object], use: _Use) -> bool:
        match node:
            case ast.stmt():
                return isinstance(node, _STATEMENTS)
            case (
                ast.NamedExpr()
                | ast.Yield()
                | ast.YieldFrom()
                | ast.Attribute(ctx=ast.Store())
                | ast.Subscript(ctx=ast.Store())
            ):
                return False
            case ast.Subscript() if self._has_defaults:
                return False
            case ast.Name(name) if scope.get(name) is next:  # it advances an iterator that nothing else has
                return isinstance(parent, ast.Call) and parent.func is node and _takes_generator(parent)
            case ast.Name(name) if scope.get(name) is getattr or scope.get(name) is hasattr:
                attribute = _find_attribute_name(node, parent)
                return attribute is not None and self._allows_attribute(attribute, _Use.READ)
            case ast.Attribute(attr=name):
                return self._allows_attribute(name, use)
            case ast.Name(name):
                return self._allows_object(restore_builtin(scope.get(name)), use)
            case ast.Lambda():  # one that is kept would see later assignments
                return isinstance(parent, ast.keyword) or _is_consumer(parent, scope)
            case ast.GeneratorExp():
                return _is_consumer(parent, scope)
            case ast.Call(ast.Name(name) | ast.Attribute(attr=name)) if _LAZY & {
                name,
                getattr(scope.get(name), "__name__", ""),
            }:
                return _is_consumer(parent, scope)
        return use is _Use.READ

    def _allows_object(self, value: object, use: _Use) -> bool:
        is_called = use is not _Use.READ
        if value is _PURE_HELPER or any(value is function for function in _FUNCTIONS):
            return True
        if isinstance(value, FunctionType):
            return value is not require and self._is_pure_function(value, is_consumed=use is _Use.CONSUMED)
        if isinstance(value, type):
            is_record = is_dataclass(value) and not hasattr(value, "__post_init__")
            return not is_called or is_record or issubclass(value, tuple) or isinstance(value, EnumType)
        return not (is_called or callable(value))


def _list_locals(node: ast.FunctionDef) -> list[str]:
    """A name occurs once for each place that binds it."""
    return [*list_parameters(node), *list_bound_names(node.body)]


def _is_fixed(helper: ast.FunctionDef, outer: ast.FunctionDef) -> bool:
    """Return whether neither a local function's name nor a local that it reads is assigned later."""
    if helper.decorator_list or helper.args.defaults or any(helper.args.kw_defaults):
        return False
    used = {node.id for node in ast.walk(helper) if isinstance(node, ast.Name)} - {*_list_locals(helper)}
    later = {*list_bound_names(outer.body[outer.body.index(helper) + 1 :])}
    return _list_locals(outer).count(helper.name) == 1 and used.isdisjoint(later)


def _build_scope(node: ast.FunctionDef, function: FunctionType) -> dict[str, object]:
    """Return the object of each name in a function; None for one that is not global."""
    own = [*_list_locals(node), *function.__code__.co_freevars]
    return vars(builtins) | function.__globals__ | dict.fromkeys(own)


def _is_generated(function: FunctionType) -> bool:
    """The methods that `dataclass` and `NamedTuple` generate have no source, and no effects."""
    return function.__code__.co_filename == "<string>"


def _unwrap_member(member: Any) -> object:
    """Return the function that a descriptor calls."""
    if isinstance(member, property):
        return member.fget
    if isinstance(member, cached_property):
        return member.func
    return member.__func__ if isinstance(member, staticmethod | classmethod) else member


def _find_attribute_name(callee: ast.AST, call: ast.AST) -> str | None:
    """Return the constant name in a call of `getattr`."""
    match call:
        case ast.Call(function, [_, ast.Constant(str(name)), *_], []) if function is callee:
            return name
    return None


def _list_passed_functions(call: ast.Call, scope: dict[str, object]) -> list[ast.expr]:
    """Return the arguments that a built-in function calls."""
    callee = scope.get(call.func.id) if isinstance(call.func, ast.Name) else None
    passed: list[ast.expr] = []
    if callee is map or callee is filter:
        passed = call.args[:1]
    elif callee is sorted or callee is min or callee is max:
        passed = [keyword.value for keyword in call.keywords if keyword.arg in ("key", None)]
    return [node for node in passed if not isinstance(node, ast.Constant)]


def _takes_generator(call: ast.Call) -> bool:
    """Return whether a call has a new generator, and at most a default that is no iterator."""
    match call.args:
        case [ast.GeneratorExp()] | [ast.GeneratorExp(), ast.Constant() | ast.Name() | ast.UnaryOp()]:
            return True
    return False


def _is_consumer(node: ast.AST, scope: dict[str, object]) -> bool:
    """Return whether a node is the only user of an iterator among its children."""
    if isinstance(node, ast.Call) and isinstance(node.func, ast.Name):
        if scope.get(node.func.id) is next:
            return _takes_generator(node)
        return any(scope.get(node.func.id) is consumer for consumer in _CONSUMERS)
    return isinstance(node, ast.For | ast.comprehension | ast.Starred)
