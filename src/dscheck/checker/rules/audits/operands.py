"""What the source of one function shows about the operands of its loops and of `is`.

    def notify(self, s: Server):
        for peer in sorted(s.votes):     this iterates over no set
            if peer is not s: ...        this compares no records

The audits need not repeat such a function. An expression that no rule covers may be anything.
"""

import ast
import builtins
from collections import ChainMap, defaultdict
from collections.abc import Callable
from enum import EnumType
from functools import cached_property, lru_cache
from itertools import pairwise
from types import CodeType, FunctionType, UnionType
from typing import TYPE_CHECKING, Any, Final, get_args, get_origin

from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.messages import Message
from dscheck.checker.rules.python_functions import Argument, Item, Returned, find_behavior, resolve_global
from dscheck.common.syntax import Function, find_definition, read_source

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout

MayHoldSet = Callable[[str, int], bool]
"""As `Operands.may_be_set`, for the name of an attribute of the model or a node."""

_ORDERED: Final = (tuple, list, dict, range, str)
_METHODS: Final = {"keys": 1, "values": 1, "items": 2, "all": 2}
"""For these methods of dicts and models: the least depth at which a result may have a set."""


@lru_cache(maxsize=1024)
def find_syntax(code: CodeType) -> Function | None:
    source = read_source(code.co_filename)  # the lints parse the file anyway
    if definition := source and source.find_function(code):
        return definition
    found = source and find_definition(code)
    return found[0] if found else None


class Operands:
    def __init__(self, function: FunctionType, definition: Function, layout: Layout) -> None:
        self._function, self._definition, self._layout = function, definition, layout

    def may_compare_records(self) -> bool:
        """Return whether it has an `is` with neither a node nor a constant such as None on one side."""
        return any(
            isinstance(operator, ast.Is | ast.IsNot) and not any(map(self._is_unique, sides))
            for node in ast.walk(self._definition)
            if isinstance(node, ast.Compare)
            for operator, sides in zip(node.ops, pairwise([node.left, *node.comparators]), strict=True)
        )

    def may_be_set(
        self, node: ast.AST, depth: int, may_hold_set: MayHoldSet, followed: frozenset[str] = frozenset()
    ) -> bool:
        """With a `depth` of 0, this is about the value itself, and with 1, about its items."""

        def test(*parts: ast.AST, depth: int = depth, followed: frozenset[str] = followed) -> bool:
            return any(self.may_be_set(part, depth, may_hold_set, followed) for part in parts)

        match node:
            case ast.Constant() | ast.JoinedStr():
                return False
            case ast.List(items) | ast.Tuple(items):
                return depth > 0 and test(*items, depth=depth - 1)
            case ast.ListComp(item) | ast.GeneratorExp(item):
                return depth > 0 and test(item, depth=depth - 1)
            case ast.SetComp(item):
                return depth == 0 or test(item, depth=depth - 1)
            case ast.Starred(whole):  # it stands for any item
                return test(whole, depth=depth + 1)
            case ast.Dict() | ast.DictComp():
                return depth > 0
            case ast.IfExp(_, first, second) | ast.BinOp(first, ast.Add(), second):
                return test(first, second)
            case ast.Subscript(whole, ast.Slice()):
                return depth > 0 and test(whole)
            case ast.Call(function) if behavior := find_behavior(self.resolve(function)):
                return _may_result_be_set(behavior.returns, depth, node, test)
            case ast.Call(ast.Attribute(_, name)) if name in _METHODS:
                return depth >= _METHODS[name] or bool(self._layout.code.list_by_name(name))
            case ast.Attribute(owner, name) if self._is_owner(owner):
                return may_hold_set(name, depth)
            case ast.Name(name) if name not in (*self._bindings, *self._function.__code__.co_freevars):
                return depth > 0 or type(self._function.__globals__.get(name)) not in _ORDERED
            case ast.Name(name) if name not in followed and not self._is_outer(name):
                values = self._bindings[name]
                has_fixed_items = all(isinstance(value, ast.Tuple | ast.GeneratorExp) for value in values)
                if depth == 0 or (depth == 1 and has_fixed_items):
                    return test(*values, followed=followed | {name})
        return True

    def may_return_set(self, depth: int, may_hold_set: MayHoldSet) -> bool:
        """As `may_be_set`, for the result of the function."""
        nodes = list(ast.walk(self._definition))
        results = [node.value for node in nodes if isinstance(node, ast.Return) and node.value]
        if not results or any(isinstance(node, ast.Yield | ast.YieldFrom) for node in nodes):
            return True
        return any(self.may_be_set(result, depth, may_hold_set) for result in results)

    def list_locals(self) -> frozenset[str]:
        """Return its locals and free variables, other than the parameters for the model or a node."""
        names = (*self._bindings, *self._function.__code__.co_freevars)
        return frozenset(name for name in names if not self._is_owner(ast.Name(name, ast.Load())))

    def resolve(self, node: ast.expr) -> object:
        """Return the global that an expression names, or None."""
        names = ChainMap(self._function.__globals__, vars(builtins))
        own = (*self._bindings, *self._function.__code__.co_freevars)
        return resolve_global(node, lambda name: None if name in own else names.get(name))

    def is_builtin(self, name: str) -> bool:
        return name not in self._bindings and not self._is_outer(name)

    @cached_property
    def _bindings(self) -> dict[str, list[ast.AST]]:
        """For each local, also of a nested function: the assigned values, and other nodes that bind it."""
        bindings: defaultdict[str, list[ast.AST]] = defaultdict(list)
        values: dict[ast.AST, ast.AST] = {}
        for node in ast.walk(self._definition):
            match node:
                case ast.Assign([target], value) | ast.AnnAssign(target, _, ast.expr() as value):
                    values[target] = value
                case ast.For(target, whole) | ast.comprehension(target, whole):
                    values[target] = ast.Starred(whole, ast.Load())
                case ast.Name(name, ast.Store()):
                    bindings[name].append(values.get(node, node))
                case ast.arg(name) | ast.FunctionDef(name) | ast.MatchAs(_, str(name)):
                    bindings[name].append(node)
                case ast.alias(name, alias):
                    bindings[alias or name].append(node)
        return dict(bindings)

    def _is_outer(self, name: str) -> bool:
        return name in self._function.__globals__ or name in self._function.__code__.co_freevars

    def _is_unique(self, node: ast.expr) -> bool:
        match node:
            case ast.Attribute(ast.Name(name), "src" | "dst") if self._is_message(name):
                return True
            case ast.Attribute(owner):
                return isinstance(self.resolve(owner), EnumType)
        return isinstance(node, ast.Constant) or self._is_owner(node)

    def _is_message(self, name: str) -> bool:
        match self._bindings.get(name):
            case [ast.arg(_, ast.expr() as annotation)]:
                return isinstance(cls := self.resolve(annotation), type) and issubclass(cls, Message)
        return False

    def _is_owner(self, node: ast.expr) -> bool:
        """Return whether it is a parameter that stands for the model or a node."""
        match self._bindings.get(node.id) if isinstance(node, ast.Name) else None:
            case [ast.arg("self") as parameter] if parameter in self._definition.args.args:
                return self._function.__qualname__.rpartition(".")[0] in self._owner_names
            case [ast.arg(_, ast.Name(name)) as parameter] if parameter in self._definition.args.args:
                return name in self._owner_names
        return False

    @cached_property
    def _owner_names(self) -> set[str]:
        classes = {type(owner) for owner in (self._layout.model, *self._layout.nodes)}
        bases = (base for cls in classes for base in cls.__mro__ if issubclass(base, VariableOwner))
        return {name for base in bases for name in (base.__name__, base.__qualname__)}


def _may_result_be_set(declared: Any, depth: int, call: ast.Call, test: Callable[..., bool]) -> bool:
    """`declared` is the type of the result. `test` is `may_be_set` for the arguments."""
    origin, parts = get_origin(declared), [part for part in get_args(declared) if part is not ...]
    if origin is UnionType:
        return any(_may_result_be_set(part, depth, call, test) for part in parts)
    if origin is not None and depth == 0:
        return origin in (set, frozenset)
    if origin is not None:
        return any(_may_result_be_set(part, depth - 1, call, test) for part in parts)
    named = [keyword.value for keyword in call.keywords if keyword.arg not in ("key", "reverse", "strict")]
    if declared is Item:
        return test(*call.args, *named, depth=depth + 1)
    if declared is Argument:
        return test(*call.args, *named, depth=depth)
    return declared is Any or declared is Returned
