"""Decides from the source whether the parts of a function may be evaluated without those before them.

That holds if it is *pure*: it changes no object, keeps no iterator, and has no `while` loop, which might end
only because of an earlier test. Attributes are not resolved: `x.size` stands for every function of that name
in the model's code. A library function is impure unless it is in the table of Python's functions. A helper
may return an iterator if its caller consumes that.
"""

import ast
import builtins
import sys
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Iterator
from copy import copy, deepcopy
from dataclasses import is_dataclass, replace
from enum import Enum, EnumType, auto
from functools import _lru_cache_wrapper, cached_property
from operator import getitem, itemgetter
from types import FunctionType
from typing import Any, Final

from dscheck.checker.notation.actions import require
from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.code_index.contents import is_code
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.processes.declaration import at
from dscheck.checker.notation.source import read_model_file
from dscheck.checker.notation.type_calls import restore_builtin
from dscheck.checker.rules.loop_helpers import as_comprehension
from dscheck.checker.rules.plain_forms import Simplifier
from dscheck.checker.rules.python_functions import (
    Behavior,
    Effect,
    find_behavior,
    list_behaviors,
    list_iterated,
    resolve_global,
)
from dscheck.checker.rules.variants import Definition
from dscheck.common.syntax import find_definition, list_bound_names, list_parameters, walk_scope

_OF_NOTATION: Final = frozenset(("all", "pairs", "in_flight", "is_majority", "_replace"))
"""The pure methods of models and named tuples."""
_OF_CONTAINERS: Final = {name for cls in (list, set, deque, OrderedDict, Counter) for name in dir(cls)}
_NEVER_IMPLICIT: Final = frozenset(
    f"__{name}__"
    for names in (
        "init post_init init_subclass set_name call enter exit aenter aexit await aiter anext",
        "set setattr setitem delattr delitem iadd isub ior iand",
    )
    for name in names.split()
)
"""The special methods that pure code runs only by a call that is checked."""
_PURE_HELPER: Final = object()
"""Stands for a local function, which is checked with the function around it."""
_COUNTER: Final = object()
"""Stands for a local that starts as a constant, so that `+=` changes no object of the caller."""
_STATEMENTS: Final = (
    *(ast.Return, ast.If, ast.For, ast.Match, ast.Assign, ast.AnnAssign, ast.Expr),
    *(ast.Assert, ast.Raise, ast.Pass, ast.Continue, ast.Break, ast.Try),
)


class _Use(Enum):
    """What the code does with the value of an expression."""

    READ = auto()
    CALLED = auto()
    CONSUMED = auto()
    """The code calls the value, and is the only user of any iterator that this returns."""


class Purity:
    def __init__(self, model: Model) -> None:
        self._code = code = model.layout.code
        self._seen: set[tuple[FunctionType, bool]] = set()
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
            and one.__name__ not in _NEVER_IMPLICIT
            and not _is_generated(one)
        )
        return not self._code.gaps and all(map(self._is_pure_function, special))

    def _allows_attribute(self, name: str, use: _Use) -> bool:
        members = list(filter(callable, map(_unwrap_member, self._code.list_by_name(name))))
        methods = list_behaviors(name, only_methods=True)
        is_known = name in _OF_NOTATION or (
            methods and all(self._allows_behavior(one, use) for one in methods)
        )
        if not is_known and (name in _OF_CONTAINERS or (use is not _Use.READ and not members)):
            return False
        # The functions that one of Python's gets are checked only if its call is resolved.
        behaviors = filter(None, map(find_behavior, members))
        return not any(one.calls for one in behaviors) and all(
            self._allows_object(one, use) for one in members
        )

    def _is_pure_function(self, function: FunctionType, *, is_consumed: bool = False) -> bool:
        node, _ = find_definition(function.__code__) or (None, "")
        if not isinstance(node, ast.FunctionDef):
            return False
        if (function, is_consumed) in self._seen:
            return True
        self._seen.add((function, is_consumed))
        node = as_comprehension(node)
        if definition := Definition.find(function):
            node = Simplifier(definition).convert(node)
        helpers = [one for one in node.body if isinstance(one, ast.FunctionDef) and _is_fixed(one, node)]
        scope = _build_scope(node, function) | dict.fromkeys((one.name for one in helpers), _PURE_HELPER)
        blocks = [(one.body, scope | dict.fromkeys(_list_locals(one))) for one in helpers]
        body: list[Any] = [statement for statement in node.body if statement not in helpers]
        if is_consumed and body and isinstance(body[-1], ast.Return) and body[-1].value:
            body[-1] = ast.Starred(body[-1].value, ast.Load())
        blocks.append((body, scope))
        return all(self._allows_all(ast.Module(block, []), names) for block, names in blocks)

    def _allows_all(self, root: ast.AST, scope: dict[str, object]) -> bool:
        edges = list(_list_edges(root, scope))
        uses: dict[ast.AST, _Use] = {}
        for node, parent in edges:
            if isinstance(node, ast.Call):
                uses |= dict.fromkeys(_list_passed_functions(node, scope), _Use.CALLED)
                uses[node.func] = _Use.CONSUMED if _consumes(parent, node, scope) else _Use.CALLED
        for node, parent in edges:
            if not self._allows(node, parent, scope, uses.get(node, _Use.READ)):
                self.rejected = self.rejected or node
                return False
        return True

    def _allows(self, node: ast.AST, parent: ast.AST, scope: dict[str, object], use: _Use) -> bool:
        match node:
            case ast.Try(handlers=handlers, finalbody=final):
                return _passes_control_flow([handler.type for handler in handlers], final, scope)
            case ast.AugAssign(ast.Name(name)):
                return scope.get(name) is _COUNTER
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
            case ast.Name(name) if scope.get(name) is getattr or scope.get(name) is hasattr:
                attribute = _find_attribute_name(node, parent)
                return attribute is not None and self._allows_attribute(attribute, _Use.READ)
            case ast.Name() | ast.Attribute() if behavior := _find_behavior(node, scope):
                is_call = isinstance(parent, ast.Call) and parent.func is node
                if isinstance(parent, ast.Call) and is_call and _resolve(node, scope) in (iter, next):
                    return _takes_new_iterator(parent, use, scope)
                takes_function = any(isinstance(one, int) for one in behavior.calls)
                return (is_call or not takes_function) and self._allows_object(_resolve(node, scope), use)
            case ast.Attribute(ast.Constant(str(text)), "format"):
                return "." not in text  # a field such as `{0.size}` reads an attribute
            case ast.Attribute(attr=name):
                return self._allows_attribute(name, use)
            case ast.Name(name):
                return self._allows_object(restore_builtin(scope.get(name)), use)
            case ast.Lambda():  # one that is kept would see later assignments
                is_passed = isinstance(parent, ast.Call) and node in _list_passed_functions(parent, scope)
                return is_passed or isinstance(parent, ast.keyword)
            case ast.GeneratorExp():
                return _consumes(parent, node, scope)
            case ast.Call(function) if _resolve(function, scope) is print and _may_write_to_object(node):
                return False
            case ast.Call(function) if _resolve(function, scope) is itemgetter:
                return True
        return use is _Use.READ

    def _allows_object(self, value: object, use: _Use) -> bool:
        is_called = use is not _Use.READ
        if value is _PURE_HELPER or value is at or value is super:
            return True
        if value is getitem or value is itemgetter or type(value) is itemgetter:
            return not self._has_defaults
        if any(value is function for function in (replace, copy, deepcopy)):
            return all(map(self._is_pure_function, self._list_initializers()))
        if behavior := find_behavior(value):
            return value is not next and self._allows_behavior(behavior, use)
        if type(value) is _lru_cache_wrapper:
            return self._allows_object(value.__wrapped__, _Use.CALLED)
        if isinstance(value, FunctionType):
            return value is not require and self._is_pure_function(value, is_consumed=use is _Use.CONSUMED)
        if isinstance(value, type):
            finish = getattr(value, "__post_init__", None)
            is_record = is_dataclass(value) and is_called and (not finish or self._allows_object(finish, use))
            return not is_called or is_record or issubclass(value, tuple) or isinstance(value, EnumType)
        return not (is_called or callable(value))

    def _list_initializers(self) -> list[FunctionType]:
        return [one for one in self._code.functions if one.__name__ == "__post_init__"]

    def _allows_behavior(self, behavior: Behavior, use: _Use) -> bool:
        if behavior.effect is Effect.OUTPUT:  # no part of the code can read what another has written
            return not self._code.has_own_logging
        if not behavior.is_pure or behavior.may_be_endless or behavior.has_iterators:
            return False
        return not behavior.is_lazy or use is not _Use.CALLED


def _may_write_to_object(call: ast.Call) -> bool:
    """Test a call of `print`, whose file may be one of the model's objects."""
    files = [keyword.value for keyword in call.keywords if keyword.arg in ("file", None)]
    return any(ast.unparse(file) not in ("sys.stdout", "sys.stderr") for file in files)


def _resolve(node: ast.expr, scope: dict[str, object]) -> object:
    return resolve_global(node, lambda name: restore_builtin(scope.get(name)))


def _find_behavior(node: ast.expr, scope: dict[str, object]) -> Behavior | None:
    return find_behavior(_resolve(node, scope))


def _list_edges(root: ast.AST, scope: dict[str, object]) -> Iterator[tuple[ast.AST, ast.AST]]:
    """Yield each node with its parent, apart from the parts of a name such as `math.floor`."""
    pending = [root]
    for parent in pending:
        if not (isinstance(parent, ast.Attribute) and _find_behavior(parent, scope)):
            children = list(ast.iter_child_nodes(parent))
            pending += children
            yield from ((child, parent) for child in children)


def _passes_control_flow(
    classes: list[ast.expr | None], final: list[ast.stmt], scope: dict[str, object]
) -> bool:
    """Return whether a `try` catches only subclasses of Exception, and so lets a trial run end."""
    named = [part for one in classes for part in (one.elts if isinstance(one, ast.Tuple) else [one])]
    caught = [_resolve(part, scope) if part else None for part in named]
    jumps = (ast.Return, ast.Break, ast.Continue, ast.Raise, ast.Assert)
    has_jump = any(isinstance(node, jumps) for statement in final for node in ast.walk(statement))
    return not has_jump and all(isinstance(cls, type) and issubclass(cls, Exception) for cls in caught)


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
    """Return the object of each name in a function; None for a local, and for captured data."""
    captured = list_captured(function)
    scope = vars(builtins) | function.__globals__
    scope |= {name: _keep_code(captured.get(name)) for name in function.__code__.co_freevars}
    return scope | dict.fromkeys(_list_locals(node)) | dict.fromkeys(_list_counters(node), _COUNTER)


def _keep_code(value: object) -> object:
    return value if is_code(value) else None


def _list_counters(function: ast.FunctionDef) -> list[str]:
    """Return the locals that only `+=`, `-=` and the assignments of numbers bind."""
    bindings = Counter(_list_locals(function))
    for node in walk_scope(function.body):
        match node:
            case ast.Assign([ast.Name(name)], ast.Constant(int() | float())):
                bindings[name] -= 1
            case ast.AugAssign(ast.Name(name), ast.Add() | ast.Sub()):
                bindings[name] -= 1
    return [name for name, count in bindings.items() if not count]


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
    behavior = _find_behavior(call.func, scope)
    if behavior is None or not behavior.calls or (_resolve(call.func, scope) is iter and len(call.args) == 1):
        return []
    passed = [keyword.value for keyword in call.keywords if keyword.arg in (*behavior.calls, None)]
    last = max((position for position in behavior.calls if isinstance(position, int)), default=-1)
    for position, argument in enumerate(call.args[: last + 1]):
        if position in behavior.calls or isinstance(argument, ast.Starred):
            passed.append(argument)
    return [node for node in passed if not isinstance(node, ast.Constant)]


def _takes_new_iterator(call: ast.Call, use: _Use, scope: dict[str, object]) -> bool:
    """Test a call of `iter` or `next`, which must advance only an iterator that nothing else has."""
    if _resolve(call.func, scope) is iter:
        return use is _Use.CONSUMED and len(call.args) == 1 and not isinstance(call.args[0], ast.Starred)
    return bool(call.args) and isinstance(call.args[0], ast.GeneratorExp | ast.Call)


def _consumes(parent: ast.AST, child: ast.AST, scope: dict[str, object]) -> bool:
    """Return whether a node is the only user of an iterator that its child gives."""
    if not isinstance(parent, ast.Call):
        return isinstance(parent, ast.For | ast.comprehension | ast.Starred)
    behavior = _find_behavior(parent.func, scope)
    if (
        behavior is None
        and isinstance(parent.func, ast.Attribute)
        and isinstance(parent.func.value, ast.Constant)
    ):
        return parent.func.attr == "join"
    return behavior is not None and any(child is one for one in list_iterated(parent, behavior))
