"""The subset of Python in which code cannot distinguish a symbol from a value without an exception.

It has no `type`, `id` or `try`, and no loops. It has `is` only for None, True, False and the sentinels, for
which no symbol stands. Apart from its arguments and variables, a function may use constants, a few built-in
functions, and functions and methods that are themselves in the subset.
"""

import ast
import builtins
import inspect
from types import FunctionType, MethodType
from typing import Any, Final

from dscheck.common.syntax import find_definition
from dscheck.consistency.linearizability.refutation.symbolic import is_singleton
from dscheck.specifications.specification import Specification

_SYNTAX: Final = (
    *(ast.Return, ast.If, ast.Assign, ast.AugAssign, ast.Expr, ast.Pass),
    *(ast.Match, ast.match_case, ast.MatchValue, ast.MatchSingleton, ast.MatchOr),
    *(ast.IfExp, ast.BoolOp, ast.BinOp, ast.UnaryOp, ast.Call, ast.Subscript, ast.Slice),
    *(ast.Tuple, ast.List, ast.Starred, ast.Constant),
    *(ast.boolop, ast.operator, ast.unaryop, ast.cmpop, ast.expr_context),
)
"""What is accepted wherever it occurs. Names, attributes and comparisons have conditions."""
_ATTRIBUTES: Final = (
    "function",
    "argument",
    "result",
    "returned",
    "append",
    "insert",
    "pop",
    "split",
    "startswith",
)
_FUNCTIONS: Final = (len, tuple, list, bool, min, max)
_CONSTANT_TYPES: Final = (int, float, str, bool, type(None))
_MISSING: Final = object()


def can_run(specification: Specification) -> bool:
    """Return whether `step` and all that it may call have their source available, and are in the subset."""
    if type(specification).__getattribute__ is not object.__getattribute__:
        return False
    subset = _Subset(specification)
    return subset.allows_value(subset.find_attribute("step"))


class _Subset:
    def __init__(self, specification: Specification) -> None:
        self._specification = specification
        self._seen: set[FunctionType | MethodType] = set()

    def find_attribute(self, name: str) -> Any:
        """Return the value of `self.name`. A descriptor such as a property is not run, and is not allowed."""
        value = inspect.getattr_static(self._specification, name, _MISSING)
        return value if name in vars(self._specification) else self._bind(value)

    def find_inherited(self, cls: type, name: str) -> Any:
        """Return the value of `super().name` in a method of this class."""
        classes = type(self._specification).__mro__
        later = classes[classes.index(cls) + 1 :] if cls in classes else ()
        return self._bind(next((vars(base)[name] for base in later if name in vars(base)), _MISSING))

    def _bind(self, member: Any) -> Any:
        if type(member) is FunctionType:
            return MethodType(member, self._specification)
        return member.__func__ if type(member) is staticmethod else member

    def allows_value(self, value: Any) -> bool:
        if type(value) is FunctionType:
            return self._allows_code(value, value)
        if type(value) is MethodType and type(value.__func__) is FunctionType:
            return value.__self__ is self._specification and self._allows_code(value, value.__func__)
        return _is_constant(value) or is_singleton(value) or any(value is other for other in _FUNCTIONS)

    def _allows_code(self, callee: FunctionType | MethodType, function: FunctionType) -> bool:
        if callee in self._seen:  # if it is not allowed, its first check decides
            return True
        self._seen.add(callee)
        code, is_method = function.__code__, callee is not function
        # Code could get any value from a default, a variable of an outer function, or a function's attribute.
        if function.__kwdefaults__ or not _is_constant(function.__defaults__):
            return False
        if code.co_freevars not in ((), ("__class__",)) or not vars(function).keys().isdisjoint(_ATTRIBUTES):
            return False
        found = find_definition(code)
        if found is None or not isinstance(found[0], ast.FunctionDef) or (is_method and not code.co_argcount):
            return False
        return all(map(_Body(self, function, is_method=is_method).allows, found[0].body))


class _Body:
    """Checks the syntax of one function."""

    def __init__(self, subset: _Subset, function: FunctionType, *, is_method: bool) -> None:
        code = function.__code__
        self._subset, self._function = subset, function
        self._self = code.co_varnames[0] if is_method else None
        self._locals = {*code.co_varnames, *code.co_cellvars}
        self._globals = vars(builtins) | function.__globals__

    def allows(self, node: ast.AST) -> bool:
        match node:
            case ast.Name(id=name) | ast.Attribute(attr=name) if name.startswith("__"):
                return False  # the compiler may have changed this name
            case ast.Attribute(value=ast.Name(id=self._self), attr=name, ctx=ast.Load()):
                return self._subset.allows_value(self._subset.find_attribute(name))
            case ast.Attribute(value=ast.Call(func=ast.Name(id="super"), args=[]), attr=name, ctx=ast.Load()):
                return self._subset.allows_value(self._find_inherited(name))
            case ast.Name(id=name) if name in self._locals:
                return name != self._self
            case ast.Name(id=name):
                return self._subset.allows_value(self._find_global(name))
            case ast.Attribute(attr=name, ctx=ast.Load()):
                is_allowed = name in _ATTRIBUTES
            case ast.MatchAs(name=name):
                is_allowed = name is None or name != self._self
            case ast.Compare(ops=operators, comparators=operands):
                pairs = zip(operators, operands, strict=True)
                is_allowed = all(
                    self._is_singleton(right) for op, right in pairs if isinstance(op, ast.Is | ast.IsNot)
                )
            case ast.Raise():
                return True  # it ends the run, whatever it evaluates
            case _:
                is_allowed = isinstance(node, _SYNTAX)
        return is_allowed and all(map(self.allows, ast.iter_child_nodes(node)))

    def _find_global(self, name: str) -> Any:
        return _MISSING if name in self._locals else self._globals.get(name, _MISSING)

    def _find_inherited(self, name: str) -> Any:
        closure = self._function.__closure__
        if self._self is None or closure is None or self._find_global("super") is not super:
            return _MISSING
        return self._subset.find_inherited(closure[0].cell_contents, name)

    def _is_singleton(self, node: ast.expr) -> bool:
        if isinstance(node, ast.Name):
            return is_singleton(self._find_global(node.id))
        return isinstance(node, ast.Constant) and is_singleton(node.value)


def _is_constant(value: object) -> bool:
    return all(map(_is_constant, value)) if type(value) is tuple else type(value) in _CONSTANT_TYPES
