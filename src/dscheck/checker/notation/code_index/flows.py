"""Finds the variables whose values, or parts of them, can reach a piece of code.

    text = encode(self.jobs)         `jobs` reaches the code in `encode`
    self.votes.add(len(self.log))    neither of these reaches any other code

The callers of that code, and all that they call, may run in the same step. Among these functions, two
statements are linked if they share a *channel*: a local, or the name of an attribute, global or function.
Links have no direction, since a statement can change an object through any of its aliases. A helper's name
is a channel of all its statements, since a call runs them all.
"""

import ast
from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping
from functools import cached_property
from operator import attrgetter
from types import FunctionType
from typing import Final, NamedTuple

from dscheck.checker.notation.code_index.model_code import ModelCode
from dscheck.checker.notation.code_names import LOOKUPS, is_generated_method, used_names
from dscheck.checker.notation.constants import VariableOwner
from dscheck.checker.notation.marks import mark_of
from dscheck.common.syntax import Function, find_definition, list_parameters
from dscheck.common.user_frames import nested_codes

_METHODS_WITHOUT_PARTS: Final = frozenset(
    ("add", "append", "appendleft", "clear", "discard", "extend", "insert", "update")
)
"""The methods of containers that give no part of the container to any code."""
_CONTAINER_METHODS: Final = (
    "__len__",
    "__contains__",
    "__iter__",
    "__getitem__",
    "__setitem__",
    "__delitem__",
)
_ATTRIBUTE_METHODS: Final = ("__getattr__", "__getattribute__", "__setattr__", "__delattr__")
_COMPARISON_METHODS: Final = (
    "__eq__",
    "__ne__",
    "__lt__",
    "__le__",
    "__gt__",
    "__ge__",
    "__hash__",
    "__bool__",
)
_OPERATOR_METHODS: Final = frozenset(_CONTAINER_METHODS + _ATTRIBUTE_METHODS + _COMPARISON_METHODS)
"""These may get a part of a variable even from a use that passes nothing on, such as `len(self.jobs[0])`."""
_STATEMENTS: Final = (ast.stmt, ast.ExceptHandler)
_UNDIVIDED: Final = (ast.With, ast.AsyncWith, ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef)
"""The compound statements whose header decides when their body runs, or handles its exceptions."""
_ANY_STATEMENT: Final = object()
"""The channel of what any statement may supply: the arguments of an unnamed function, or an exception."""
_ANY_VARIABLE: Final = object()
"""The channel of a lookup by a computed name."""


class Statement(NamedTuple):
    """A simple statement, or the header of a compound one."""

    nodes: list[ast.AST]
    """Empty if it stands for the parameters of a function, or for a whole function without source."""
    channels: set[Hashable]
    names: set[str]
    """The attributes and globals whose values it may pass on."""


class Flows:
    def __init__(self, code: ModelCode) -> None:
        self._code = code
        self._functions = code.list_functions(code.with_setup)
        self._function_names = {function.__name__ for function in self._functions}
        self._named = {name for function in self._functions for name in used_names(function.__code__)}
        self._statements: dict[FunctionType, list[Statement]] = {}

    def find_names(self, targets: Mapping[FunctionType, Iterable[ast.AST] | None]) -> frozenset[str] | None:
        """Return the names whose values can reach some code; None if a computed name can.

        `targets` has statements or expressions of each function, or None for all of it.
        """
        if not targets:
            return frozenset()
        callers = self._list_callers(targets)
        functions = self._code.list_called(*(callers if self._are_known(callers) else self._functions))
        statements = [one for function in functions for one in self._list_statements(function)]
        # Any statement may call an unnamed function.
        sought: set[Hashable] = {one.__name__ for one in self._code.unnamed if not is_generated_method(one)}
        for function, blocks in targets.items():
            parts = (node for one in blocks or () for node in ast.walk(one))
            nodes = {node for node in parts if isinstance(node, ast.stmt | ast.expr)}  # operators are shared
            for statement in self._list_statements(function):
                if blocks is None or not nodes.isdisjoint(statement.nodes):
                    sought |= statement.channels
        linked = _list_linked(statements, sought)
        if any(_ANY_STATEMENT in statement.channels for statement in linked):
            linked = statements
        if any(_ANY_VARIABLE in statement.channels for statement in linked):
            return None
        if any(caller.__name__ in _OPERATOR_METHODS for caller in callers):
            return frozenset(self._named)
        return self._stored_names.union(*(statement.names for statement in linked))

    @cached_property
    def _stored_names(self) -> frozenset[str]:
        """The attributes that a constant such as `attrgetter("jobs")` reads, which no statement names."""
        getters = (one.value for one in self._code.with_setup.values() if type(one.value) is attrgetter)
        paths = (path for getter in getters for path in getter.__reduce__()[1])
        return frozenset(name for path in paths for name in path.split("."))

    def _list_callers(self, functions: Iterable[FunctionType]) -> list[FunctionType]:
        """Return some functions, and those that may call them."""
        found = list(functions)
        sought = {function.__name__ for function in found}
        if not all(map(mark_of, found)):  # `getattr` may give any helper
            sought |= LOOKUPS
        callers = self._code.calls.reach_backwards(sought)
        return found + [one for one in self._functions if not callers.isdisjoint(used_names(one.__code__))]

    def _are_known(self, functions: list[FunctionType]) -> bool:
        return not any(map(self._has_unknown_callers, functions))

    def _has_unknown_callers(self, function: FunctionType) -> bool:
        """A library may call a method that the model's code never names."""
        name = function.__name__
        return function in self._code.unnamed or not (
            name in self._named or name == "setup" or mark_of(function)
        )

    def _list_statements(self, function: FunctionType) -> list[Statement]:
        if function not in self._statements:
            self._statements[function] = list(self._read_statements(function))
        return self._statements[function]

    def _read_statements(self, function: FunctionType) -> Iterator[Statement]:
        if is_generated_method(function):
            return
        call: set[Hashable] = {function.__name__, self._code.with_setup[id(function)].name}
        if mark_of(function) and function.__name__ not in self._named and function not in self._code.unnamed:
            call = set()  # no code of the model calls it
        if (found := find_definition(function.__code__)) is None:
            names = set(used_names(function.__code__))
            source = _ANY_STATEMENT if LOOKUPS.isdisjoint(names) else _ANY_VARIABLE
            yield Statement([], {*call, *names, source}, names)
            return
        definition, class_name = found
        reader = _Reader(function, definition, class_name, self._function_names, self._find_holder(function))
        parameters = reader.list_parameter_channels()
        if self._has_unknown_callers(function):
            parameters.append(_ANY_STATEMENT)
        if call:
            yield Statement([], {*call, *parameters}, set())
        body = [definition.body] if isinstance(definition, ast.Lambda) else definition.body
        for nodes in _divide(body):
            statement = reader.read(nodes)
            statement.channels.update(call)
            yield statement

    def _find_holder(self, function: FunctionType) -> type | None:
        """Return a class of which the function is a method, with a preference for models and nodes."""
        classes = self._code.list_classes(self._code.with_setup)
        holders = [
            cls
            for cls in classes
            if any(vars(base).get(function.__name__) is function for base in cls.__mro__)
        ]
        owners = [cls for cls in holders if issubclass(cls, VariableOwner)]
        return next(iter(owners or holders), None)


class _Reader:
    """Finds the channels of the statements of one function."""

    def __init__(
        self,
        function: FunctionType,
        definition: Function,
        class_name: str,
        function_names: set[str],
        holder: type | None,
    ) -> None:
        self._function, self._class_name, self._function_names = function, class_name, function_names
        self._parameters = list_parameters(definition)
        self._parents = {child: node for node in ast.walk(definition) for child in ast.iter_child_nodes(node)}
        codes = list(nested_codes(function.__code__))
        self._locals = {name for code in codes for name in (*code.co_varnames, *code.co_cellvars)}
        self._self = self._parameters[0] if holder and self._parameters else None
        self._is_owner = holder is not None and issubclass(holder, VariableOwner)

    def list_parameter_channels(self) -> list[Hashable]:
        return [channel for name in self._parameters for channel in self._list_channels(name)]

    def read(self, nodes: list[ast.AST]) -> Statement:
        statement = Statement(nodes, set(), set())
        for part in nodes:
            match part:
                case ast.ExceptHandler(name=str(name)):
                    statement.channels.update([_ANY_STATEMENT, *self._list_channels(name)])
                case ast.Name(id=name):
                    statement.channels.update(self._list_channels(name))
                    if name not in self._locals:
                        self._read_name(part, name, statement)
                case ast.Attribute(attr=name):
                    self._read_name(part, name, statement)
                case ast.MatchClass(kwd_attrs=names):
                    statement.names.update(names)
                case ast.Match() | ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
                    # These bind locals in other ways than by assignment.
                    statement.channels.update(*map(self._list_channels, self._locals))
        statement.channels.update(statement.names)
        return statement

    def _list_channels(self, name: str) -> list[Hashable]:
        if name == self._self and self._is_owner:  # its attributes are channels of their own
            return []
        return [(self._function, name)] if name in self._locals else []

    def _read_name(self, node: ast.Name | ast.Attribute, name: str, statement: Statement) -> None:
        if name.startswith("__") and not name.endswith("__") and self._class_name:
            name = f"_{self._class_name.lstrip('_')}{name}"
        parent = self._parents.get(node)
        is_called = isinstance(parent, ast.Call) and parent.func is node
        if name in LOOKUPS:
            self._read_lookup(name, parent if is_called else None, statement)
        elif is_called and name not in self._function_names and self._is_library_name(node, name):
            return
        elif self._is_passed_on(node):
            statement.names.add(name)
        else:
            statement.channels.add(name)  # the statement may store something there

    def _is_library_name(self, node: ast.AST, name: str) -> bool:
        if isinstance(node, ast.Attribute):
            return any(hasattr(cls, name) for cls in (list, set, dict))
        return name not in self._function.__globals__ and name not in self._function.__code__.co_freevars

    def _read_lookup(self, name: str, call: ast.AST | None, statement: Statement) -> None:
        arguments = call.args if isinstance(call, ast.Call) else []
        match name, arguments:
            case "getattr" | "vars", [ast.Name(id=local), *_] if local == self._self and not self._is_owner:
                return  # such an object has no variables
            case ("getattr", [_, ast.Constant(value=str(path)), *_]) | (
                "methodcaller",
                [ast.Constant(value=str(path)), *_],
            ):
                statement.names.add(path)
            case "attrgetter", [_, *_] if all(isinstance(one, ast.Constant) for one in arguments):
                statement.names.update(".".join(map(ast.literal_eval, arguments)).split("."))
            case _:
                statement.channels.add(_ANY_VARIABLE)

    def _is_passed_on(self, node: ast.AST) -> bool:
        """Return whether the value of an expression, or a part of it, may get to other code."""
        if not isinstance(getattr(node, "ctx", ast.Load()), ast.Load):
            return isinstance(self._parents[node], ast.AugAssign)
        match parent := self._parents.get(node):
            case ast.Attribute(attr=name) if name in self._function_names or name in LOOKUPS:
                return True
            case ast.Attribute(attr=method) if getattr(self._parents[parent], "func", None) is parent:
                return method not in _METHODS_WITHOUT_PARTS
            case ast.Attribute() | ast.Subscript() if parent.value is node:
                return self._is_passed_on(parent)
            case ast.Call(func=ast.Name(id="len" | "bool" as name)):
                return name in self._function.__globals__ or name in self._locals
            case ast.Compare(ops=[ast.In() | ast.NotIn()], comparators=[container]) if container is node:
                return False
            case ast.Compare(left=left, comparators=[right]):
                return not isinstance(right if left is node else left, ast.Constant)
            case ast.If(test=test) | ast.While(test=test) | ast.IfExp(test=test):
                return test is not node
            case ast.UnaryOp(op=ast.Not()):
                return False
        return True


def _divide(body: Iterable[ast.AST]) -> Iterator[list[ast.AST]]:
    """Yield the nodes of each simple statement, and of each header of a compound one."""
    for statement in body:
        if isinstance(statement, _UNDIVIDED):
            yield list(ast.walk(statement))
            continue
        own, inner = [statement], list[ast.AST]()
        for node in own:
            for child in ast.iter_child_nodes(node):
                (inner if isinstance(child, _STATEMENTS) else own).append(child)
        yield own
        yield from _divide(inner)


def _list_linked(statements: list[Statement], channels: set[Hashable]) -> list[Statement]:
    users: defaultdict[Hashable, list[Statement]] = defaultdict(list)
    for statement in statements:
        for channel in statement.channels:
            users[channel].append(statement)
    linked: dict[int, Statement] = {}
    pending = list(channels)
    while pending:
        for statement in users.pop(pending.pop(), []):
            if id(statement) not in linked:
                linked[id(statement)] = statement
                pending += statement.channels
    return list(linked.values())
