"""Decides, without running a method, that the order of a set cannot matter to it.

Most methods reach no set, or only ask for its size and its members one by one. Repeating their runs would
cost as much as the search did. So a walk follows the references of a method (notation/code_index/), and
the values that the search has stored in its variables. The method is audited only if the walk finds both a
set and a loop that may get it (operands.py), or something that it cannot examine. Names are not resolved:
`votes` stands for every attribute of that name, in the model and in all nodes.
"""

import ast
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain
from types import CodeType, FunctionType
from typing import Any, Final

from dscheck.checker.notation.bytecode import list_bound_names, may_build_set
from dscheck.checker.notation.code_index.contents import LEAVES, is_code, list_contents
from dscheck.checker.notation.code_index.libraries import find_module, is_standard
from dscheck.checker.notation.code_index.references import Kind, Reference
from dscheck.checker.notation.code_names import LOOKUPS, is_generated_method, used_names
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.marks import get_processes
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.parameters import Param
from dscheck.checker.notation.values import CachedKey
from dscheck.checker.notation.variables import Variable
from dscheck.checker.rules.audits.instrumenting import list_iterated
from dscheck.checker.rules.audits.operands import MayHoldSet, Operands, find_syntax
from dscheck.checker.rules.audits.reductions import find_names
from dscheck.checker.rules.audits.set_consumers import is_consumer, is_opaque
from dscheck.checker.rules.instances import Instance

_MAX_OBJECTS: Final = 200_000
"""A longer walk would cost more than the runs that it can save."""
_VIEWS: Final = frozenset(("keys", "items", "in_flight"))
"""An operator on the result of one of these gives a set."""
_NOT_CALLED: Final = (Kind.MODULE, Kind.STORED)
_SET_OPERATOR: Final = ast.Sub | ast.BitAnd | ast.BitOr | ast.BitXor
MESSAGES: Final = "in_flight"
"""The name under which messages are stored."""


@dataclass
class _Reach:
    """What some objects lead to, without entering the model's functions."""

    functions: list[FunctionType] = field(default_factory=list)
    has_set: bool = False
    has_consumer: bool = False
    """Whether it has a function such as `islice`, which code may call by another name."""


class SetUses:
    def __init__(self, model: Model, stored: Iterable[tuple[str, object]]) -> None:
        """`stored` has the values that variables have had, and the messages, each with its name.

        A part of a variable, such as a member or an entry, is wrapped in a tuple.
        """
        self._layout, self._code = model.layout, model.layout.code
        owners = (model, *model.layout.nodes)
        named = [*stored, *model.params.items(), *(item for owner in owners for item in vars(owner).items())]
        for cls in dict.fromkeys(base for owner in owners for base in type(owner).__mro__):
            references = self._code.references.list_from(cls)
            named += [(one.name, one.value) for one in references if one.kind is Kind.MEMBER]
        for collection in model.layout.collections:
            named.append((collection.name, set() if collection.empty is None else collection.empty))
        self._attributes: defaultdict[str, list[Any]] = defaultdict(list)
        """What each name may stand for, as an attribute of the model or a node."""
        for name, value in named:
            self._attributes[name].append(value)
        self._special = [name for name in self._attributes if name.startswith("__")]
        self._reaches: dict[str | FunctionType, _Reach] = {}

    def may_show_order(self, roots: Iterable[Any], names: Iterable[str], *, is_step: bool) -> bool:
        """Return whether code may iterate over a set in a way that shows its order.

        `roots` are its functions and arguments, and `names` the attributes that it gets without naming them.
        """
        first = self._walk(roots)
        has_set, has_consumer = first.has_set, first.has_consumer
        pending: list[str | FunctionType] = [*first.functions, *names, *self._special]
        seen: set[str | FunctionType] = set()
        while pending:
            if (subject := pending.pop()) in seen:
                continue
            seen.add(subject)
            if subject not in self._reaches:
                self._reaches[subject] = self._follow(subject)
            reach = self._reaches[subject]
            has_set, has_consumer = has_set or reach.has_set, has_consumer or reach.has_consumer
            pending += reach.functions
            if isinstance(subject, FunctionType):
                pending += used_names(subject.__code__) & self._attributes.keys()
        functions = [subject for subject in seen if isinstance(subject, FunctionType)]
        return has_set and (has_consumer or self._may_iterate_set(functions, is_step))

    def _may_iterate_set(self, functions: list[FunctionType], is_step: bool) -> bool:
        may_hold_set = partial(self._may_hold_set, functions if is_step else [], frozenset())
        for function in functions:
            if (definition := find_syntax(function.__code__)) is None:
                continue
            operands = Operands(function, definition, self._layout)
            for node, method, depth in list_iterated(definition, find_names(operands)):
                is_arranged = is_step or method != "iterate_in_step"
                if is_arranged and operands.may_be_set(node, depth, may_hold_set):
                    return True
        return False

    def _may_hold_set(
        self, writers: list[FunctionType], followed: frozenset[str], name: str, depth: int
    ) -> bool:
        """`writers` are the functions of a step, which may put a set there only for a while.

        `followed` are the properties that have led here.
        """
        if not (values := self._attributes.get(name)):
            return name != "peers"
        reach = self._reaches.get(name, _UNKNOWN)
        if name not in followed and all(type(value) is property for value in values):
            may_hold_set = partial(self._may_hold_set, writers, followed | {name})
            return any(self._may_return_set(value.fget, depth, may_hold_set) for value in values)
        members = [value for value in values if not issubclass(type(value), Variable | Param | FunctionType)]
        if reach is _UNKNOWN or any(hasattr(type(member), "__get__") for member in members):
            return True
        if depth == 0:
            is_written = any(name in list_bound_names(one.__code__, "attribute") for one in writers)
            return reach.has_set or is_written
        if writers or any(function.__name__ == "__iter__" for function in reach.functions):
            return True
        return reach.has_set and self._walk(chain.from_iterable(map(list_contents, members))).has_set

    def _may_return_set(self, function: object, depth: int, may_hold_set: MayHoldSet) -> bool:
        if type(function) is not FunctionType or (definition := find_syntax(function.__code__)) is None:
            return True
        return Operands(function, definition, self._layout).may_return_set(depth, may_hold_set)

    def _follow(self, subject: str | FunctionType) -> _Reach:
        if isinstance(subject, str):
            return self._walk(self._attributes[subject])
        code, names, references = subject.__code__, used_names(subject.__code__), self._code.references
        named = [
            one.value
            for one in references.list_from(subject)
            if one.kind not in _NOT_CALLED and not _is_visible_consumer(one, subject)
        ]
        is_open = id(subject) in references.gaps or subject in references.imported
        if is_open or "__subclasses__" in names or not LOOKUPS.isdisjoint(names):
            return _UNKNOWN
        reach = self._walk(named)
        return replace(reach, has_set=reach.has_set or _builds_set(code, names))

    def _walk(self, roots: Iterable[Any]) -> _Reach:
        reach, pending = _Reach(), list(roots)
        seen: dict[int, object] = {}
        examined: set[type] = set()  # further objects of these classes add only their contents
        while pending:
            if type(value := pending.pop()) in LEAVES or id(value) in seen:
                continue
            seen[id(value)] = value
            if len(seen) > _MAX_OBJECTS:
                return _UNKNOWN
            if type(value) is Items:  # its cached keys name classes such as `tuple`
                pending += value.items
                continue
            if issubclass(type(value), CachedKey):  # likewise
                cached = vars(value).get("_key")
                seen[id(cached)] = cached
            if type(value) in examined:
                pending += list_contents(value)
                continue
            if self._is_unexamined(value):
                return _UNKNOWN
            if not is_code(value) and not issubclass(type(value), (Variable, Param)):
                examined.add(type(value))
            reach.has_set |= issubclass(type(value), (set, frozenset)) or value is set or value is frozenset
            reach.has_consumer |= is_consumer(value)
            if type(value) is FunctionType and self._code.references.is_users(value):
                reach.functions.append(value)
            else:
                pending += self._list_parts(value)
        return reach

    def _is_unexamined(self, value: Any) -> bool:
        """The audit instruments an installed package too, although the index lacks its code."""
        if not is_code(value):
            return False
        module = find_module(value)
        return self._code.is_library(module) and not is_standard(module)

    def _list_parts(self, value: Any) -> Iterable[Any]:
        cls = type(value)
        if cls is FunctionType and get_processes(value):  # it is a step of these
            return [process.function for process in get_processes(value)]
        if cls is FunctionType and value.__name__ == "__repr__":  # its guard against recursion has a set
            return [vars(value).get("__wrapped__")]
        # The members of models and nodes are followed by their names.
        if issubclass(value if issubclass(cls, type) else cls, (Model, Node, Variable, Param)):
            return ()
        # A class such as `tuple` is a consumer only where code names it.
        if not is_code(value):
            return list_contents(value) if is_standard(find_module(cls)) else [cls, *list_contents(value)]
        return [
            one.value
            for one in self._code.references.list_from(value)
            if one.name or not (type(one.value) is type and is_consumer(one.value))
        ]


_UNKNOWN: Final = _Reach(has_set=True, has_consumer=True)


def list_entry_points(instances: Iterable[Instance]) -> list[Any]:
    """Return the functions of the model that these call. A part of a formula has its own."""
    return list(dict.fromkeys(getattr(one.formula, "function", one.source) for one in instances))


def _is_visible_consumer(reference: Reference, function: FunctionType) -> bool:
    """Return whether it is a function such as `chain` whose calls the instrumentation finds by its name."""
    if not is_consumer(reference.value) or is_opaque(reference.value):
        return False
    if is_generated_method(function):  # it is the factory of a field, and gets no argument
        return True
    if reference.name != reference.value.__name__ or (definition := find_syntax(function.__code__)) is None:
        return False
    nodes = list(ast.walk(definition))
    callees = [node.func for node in nodes if isinstance(node, ast.Call)]
    callees += [node.value for node in callees if isinstance(node, ast.Attribute)]
    uses = (node for node in nodes if reference.name in (getattr(node, "id", ""), getattr(node, "attr", "")))
    return all(use in callees for use in uses)


def _builds_set(code: CodeType, names: frozenset[str]) -> bool:
    if may_build_set(code) or not names.isdisjoint(("set", "frozenset")):
        return True
    definition = None if names.isdisjoint(_VIEWS) else find_syntax(code)
    return definition is not None and any(map(_may_be_set_operation, ast.walk(definition)))


def _may_be_set_operation(node: ast.AST) -> bool:
    """The operators of a view raise for a number, so `count -= 1` gives no set."""
    match node:
        case ast.BinOp(left, operator, right) | ast.AugAssign(left, operator, right):
            return isinstance(operator, _SET_OPERATOR) and not (_is_number(left) or _is_number(right))
    return False


def _is_number(node: ast.expr) -> bool:
    return isinstance(node, ast.Constant) and isinstance(node.value, int | float)
