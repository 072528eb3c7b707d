"""Translates calls. A function that is written in Python is inlined."""

import inspect
from abc import abstractmethod
from collections.abc import Iterator, Sequence
from functools import partial
from types import FunctionType, MethodType
from typing import Any, Final, NamedTuple, NewType

from dscheck._engine import NotCompiled
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node as ModelNode
from dscheck.checker.rules.compiler import functions, objects, substitutes
from dscheck.checker.rules.compiler.code import Function, Locations, Node, NodeOp
from dscheck.checker.rules.compiler.lowering import lower_function
from dscheck.checker.rules.native import library
from dscheck.checker.rules.native.attributes import MISSING, Arm, Attributes, find_member
from dscheck.checker.rules.native.builder import Builder
from dscheck.checker.rules.native.cells import Cells
from dscheck.checker.rules.native.frames import Assignments, Frame
from dscheck.checker.rules.native.operations import Join
from dscheck.checker.rules.native.values import (
    Bound,
    Closure,
    Const,
    Goal,
    Keywords,
    Row,
    Scope,
    Super,
    Unpacked,
    Value,
    Word,
)
from dscheck.checker.rules.native.words import HEADS, Words
from dscheck.checker.rules.python_functions import find_behavior

_MAX_INLINING: Final = 24
_MAX_REPEATS: Final = 3
"""How often the same function may be running. A recursion that goes deeper is a miss."""


class Call(NamedTuple):
    arguments: Sequence[Value]
    keywords: dict[str, Value]
    goal: Goal | None = None
    """If given, the call may jump there and return None."""

    def prepend(self, owner: Value) -> Call:
        return self._replace(arguments=[owner, *self.arguments])


class Functions:
    """The lowered form of each function. It is kept, since the analyses refer to its nodes by their ids."""

    def __init__(self) -> None:
        self.locations = Locations()
        self._lowered: dict[int, tuple[object, Function]] = {}
        self._assignments: dict[int, Assignments] = {}
        self.own: set[int] = set()
        """The ids of the lowered forms of this package's functions."""

    def lower(self, function: Any) -> Function:
        """Raises NotCompiled."""
        if id(function) not in self._lowered:
            self._lowered[id(function)] = function, self._lower(function)
        return self._lowered[id(function)][1]

    def _lower(self, function: Any) -> Function:
        behavior = find_behavior(function)
        # The substitute of a lazy function computes its items in advance.
        if not (behavior and behavior.is_lazy) and (substitute := substitutes.find_substitute(function)):
            return substitute if isinstance(substitute, Function) else self.lower(substitute)
        if isinstance(function, type):
            return objects.lower_constructor(function)
        if type(function) is FunctionType and not inspect.isgeneratorfunction(function):
            if function.__globals__.get("__package__") == __package__:
                lowered = lower_function(function, _NoLocations())  # a miss is reported at the model's line
                self.own.add(id(lowered))
                return lowered
            if functions.is_translated(function):
                return lower_function(function, self.locations)
        raise NotCompiled(
            f"it calls {getattr(function, '__qualname__', type(function).__name__)}, which is not compiled"
        )

    def analyse(self, function: Function) -> Assignments:
        if id(function) not in self._assignments:
            self._assignments[id(function)] = Assignments(function)
        return self._assignments[id(function)]


class _NoLocations(Locations):
    def number(self, file: str, line: int) -> int:
        return 0


class Calls(Attributes):
    def __init__(self, builder: Builder, words: Words, cells: Cells, known: Functions) -> None:
        super().__init__(builder, words, cells)
        self.functions = known
        self._running: list[int] = []

    @abstractmethod
    def call_intrinsic(self, function: Any, call: Call) -> Value | None:
        """Return NotImplemented unless the translator implements this function itself."""

    @abstractmethod
    def call_builtin_method(self, owner: Value, name: str, call: Call) -> Value | None: ...

    def evaluate_call(self, node: Node, scope: Scope, goal: Goal | None) -> Value | None:
        callee = self.evaluate(node.children[0], scope)
        call = self._evaluate_arguments(node.children[1:], scope, goal)
        if node.op is NodeOp.CALL_METHOD:
            return self._call_method(callee, node.argument, call)
        return self.apply(callee, call)

    def _evaluate_arguments(self, nodes: Sequence[Node], scope: Scope, goal: Goal | None) -> Call:
        arguments: list[Value] = []
        keywords: list[tuple[str, Value]] = []
        for node in nodes:
            if node.op is NodeOp.KEYWORD:
                keywords += self._evaluate_keywords(node, scope)
            elif node.op is not NodeOp.STAR:
                arguments.append(self.evaluate(node, scope))
            elif isinstance(items := self.evaluate(node.children[0], scope), Row):
                arguments += items.items
            elif isinstance(items, Const) and type(items.value) is tuple:
                arguments += map(Const, items.value)
            else:
                arguments.append(Unpacked(self.to_container(items)))
        if len(dict(keywords)) < len(keywords):
            raise NotCompiled("a keyword is given twice")
        return Call(arguments, dict(keywords), goal)

    def _evaluate_keywords(self, node: Node, scope: Scope) -> list[tuple[str, Value]]:
        [child] = node.children
        if node.argument:
            return [(node.argument, self.evaluate(child, scope))]
        merged: dict[str, Value] = {}
        for part in child.children if child.op is NodeOp.DICT else [Node(NodeOp.STAR, [child])]:
            match self.evaluate_all(part.children, scope):
                case [Keywords(values)]:
                    merged |= values
                case [Const(str() as name), value]:
                    merged[name] = value
                case _:
                    raise NotCompiled("a call with computed keywords is not compiled")
        return list(merged.items())

    def call_function(self, function: Value, arguments: Sequence[Value]) -> Value:
        result = self.apply(function, Call(arguments, {}))
        assert result is not None
        return result

    def apply(self, callee: Value, call: Call) -> Value | None:
        match callee:
            case Closure(function, parent, defaults):
                return self.inline(function, call, parent, defaults)
            case Bound(owner, name):
                return self._call_method(owner, name, call)
            case Const(MethodType() as method):
                return self.apply(Const(method.__func__), call.prepend(Const(method.__self__)))
            case Const(NewType()) if len(call.arguments) == 1 and not call.keywords:
                return call.arguments[0]
            case Const(function):
                if (folded := _fold(function, call)) is not None:
                    return folded
                if (result := self.call_intrinsic(function, call)) is not NotImplemented:
                    return result
                return self.inline(self.functions.lower(library.find_definition(function)), call)
        raise NotCompiled("a call of a computed function is not compiled")

    # -- methods

    def _call_method(self, owner: Value, name: str, call: Call) -> Value | None:
        after = owner.cls if isinstance(owner, Super) else None
        owner = owner.owner if isinstance(owner, Super) else owner
        if isinstance(owner, Const) and not isinstance(owner.value, ModelNode):
            if after is not None:
                return self._call_member(
                    _find_method(type(owner.value), name, after), type(owner.value), call, owner
                )
            with_name = call.prepend(owner).prepend(Const(name))
            is_immutable = type(owner.value) in (str, int, tuple, range)  # or the call might change it now
            if is_immutable and (folded := _fold(functions.KNOWN[NodeOp.CALL_METHOD], with_name)):
                return folded
            if not isinstance(method := self.get_attribute(owner, name), Bound):
                return self.apply(method, call)
            return self.call_builtin_method(method.owner, name, call)
        if not isinstance(owner, Const | Word | Row):
            return self.call_builtin_method(owner, name, call)
        word, members = self.to_word(owner), dict[tuple[int, type | None], tuple[Any, list[type]]]()
        call = call._replace(arguments=list(map(self.materialize, call.arguments)))
        for cls in self.list_classes(word, name):
            if (member := self._find_own_method(cls, name, after)) is not MISSING:
                key = id(member), cls if type(member) is classmethod else None
                members.setdefault(key, (member, []))[1].append(cls)
        if not members:
            return self.call_builtin_method(word, name, call)
        arms: list[Arm] = [
            (classes, partial(self._call_member, one, classes[0], call)) for one, classes in members.values()
        ]
        return self.dispatch(word, arms, lambda other: self.call_builtin_method(other, name, call), call.goal)

    def _find_own_method(self, cls: type, name: str, after: type | None) -> Any:
        """Return what the instances of a class of the user's find under a name."""
        if cls in HEADS or self.find_way(cls, name) is not find_member(cls.__mro__, name):
            return MISSING
        member = _find_method(cls, name, after)
        is_generated = getattr(member, "__module__", None) == "collections"  # as `_replace` is
        return (
            member
            if type(member) in (FunctionType, classmethod, staticmethod) and not is_generated
            else MISSING
        )

    def _call_member(self, member: Any, cls: type, call: Call, owner: Value) -> Value | None:
        if type(member) in (classmethod, staticmethod):
            return self.apply(Const(member.__get__(None, cls)), call)
        if type(member) is not FunctionType:
            raise NotCompiled("this use of super() is not compiled")
        return self.apply(Const(member), call.prepend(owner))

    # -- inlining

    def inline(
        self,
        function: Function,
        call: Call,
        parent: Frame | None = None,
        defaults: dict[str, Value] | None = None,
    ) -> Value | None:
        if len(self._running) > _MAX_INLINING or self._running.count(id(function)) >= _MAX_REPEATS:
            raise NotCompiled("a recursion is not compiled")
        has_fixed_count = not (function.has_star or function.defaults or defaults or call.keywords)
        match call.arguments:
            case [*first, Unpacked(items)] if has_fixed_count:
                rest = self.unpack(items, function.positional - len(first))
                call = call._replace(arguments=[*first, *rest])
        frame = Frame(self.functions.analyse(function), parent, self.builder.add_placeholder())
        needs_dict = frame.assignments.reads_keywords and id(function) not in self.functions.own
        for position, value in enumerate(_match_arguments(function, call, defaults or {}), 1):
            if needs_dict and isinstance(value, Keywords):
                self.bind(frame, position, self.build_keywords(value, self.create(dict)))
            else:
                self.bind(frame, position, value)
        self._running.append(id(function))
        try:
            return self._run(function, Scope(frame), call.goal)
        finally:
            self._running.pop()

    def _run(self, function: Function, scope: Scope, goal: Goal | None) -> Value | None:
        builder = self.builder
        if goal is not None:
            self.execute(function.body, scope._replace(on_return=partial(self.branch, goal=goal)))
            with builder.attempting():
                self.test(Const(None), goal)
            return None
        join = Join(self)
        self.execute(
            function.body, scope._replace(on_return=lambda node, inner: join.add(self.evaluate(node, inner)))
        )
        join.add(Const(None))
        return join.close()


def _find_method(cls: type, name: str, after: type | None) -> Any:
    order = cls.__mro__
    if after is None:
        return find_member(order, name)
    return find_member(order[order.index(after) + 1 :], name) if after in order else MISSING


def _fold(function: Any, call: Call) -> Const | None:
    """Return the result of a pure function for constant arguments; None if there is none."""
    given = [*call.arguments, *call.keywords.values()]
    values = [one.value for one in given if isinstance(one, Const)]
    if len(values) < len(given) or function in (super, Model.in_flight) or not functions.is_pure(function):
        return None
    count = len(call.arguments)
    try:
        result = functions.call_pure(
            function, values[:count], dict(zip(call.keywords, values[count:], strict=True))
        )
    except NotCompiled:
        return None
    if any(result is value for value in values) or type(result) not in (list, set, dict):
        return None if isinstance(result, Iterator) else Const(result)
    return Const(result, is_new=True)


def _match_arguments(function: Function, call: Call, defaults: dict[str, Value]) -> list[Value]:
    """Return the values of a function's parameters."""
    names, arguments, keywords = function.parameters, call.arguments, dict(call.keywords)
    if any(isinstance(one, Unpacked) for one in arguments):
        raise NotCompiled("a call with *arguments of unknown number is not compiled")
    values = dict(zip(names[: function.positional], arguments, strict=False))
    for name in names[function.positional_only :]:
        if name in keywords and name not in values:
            values[name] = keywords.pop(name)
    values = {name: Const(value) for name, value in function.defaults.items()} | defaults | values
    rest = arguments[function.positional :]
    is_repeated = not keywords.keys().isdisjoint(names[function.positional_only :])
    if (
        len(values) < len(names)
        or is_repeated
        or (rest and not function.has_star)
        or (keywords and not function.has_keywords)
    ):
        raise NotCompiled("the arguments of a call do not fit")
    return [
        *(values[name] for name in names),
        *([Row(rest)] if function.has_star else []),
        *([Keywords(keywords)] if function.has_keywords else []),
    ]
