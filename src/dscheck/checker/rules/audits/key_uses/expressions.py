"""Evaluates expressions on summaries. Both sides of every condition are evaluated."""

from __future__ import annotations

import ast
import builtins
from abc import ABC, abstractmethod
from collections import ChainMap, Counter, defaultdict, deque
from collections.abc import Hashable, ItemsView, Iterator, KeysView
from dataclasses import dataclass, field, fields, is_dataclass
from enum import Enum, EnumType
from types import FunctionType, MemberDescriptorType, MethodType, ModuleType, NoneType
from typing import Any, Final

from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.parameters import Param
from dscheck.checker.notation.variables import Variable
from dscheck.checker.rules.audits.key_uses.guards import Constants, list_implied, restrict, restrict_classes
from dscheck.checker.rules.audits.key_uses.heap import Heap
from dscheck.checker.rules.audits.key_uses.loops import Mode
from dscheck.checker.rules.audits.key_uses.summaries import (
    ATOMS,
    BOOL,
    DICTS,
    INT,
    INTEGERS,
    NONE,
    NOTHING,
    NUMBERS,
    SETS,
    STR,
    VIEWS,
    Code,
    Part,
    Summary,
    UnknownUseError,
    Value,
    are_all,
    are_classes,
    only,
    unite,
)
from dscheck.checker.rules.filters.operands import UNKNOWN

_SET_LIKE: Final = (*SETS, KeysView, ItemsView)
_DISPLAYS: Final[dict[type, type]] = {ast.Tuple: tuple, ast.List: list, ast.Set: set}


@dataclass
class Scope:
    """A call of a function, or a comprehension."""

    frame: Summary
    names: frozenset[str]
    function: FunctionType
    """The outermost one, which has the globals and the closure."""
    parent: Scope | None = None
    current: dict[str, Value] = field(default_factory=dict)
    """The locals whose last assignment is known. Any other may have each value that its frame has."""
    constants: dict[str, Any] = field(default_factory=dict)
    """The parameters that are never assigned, with their arguments as `Constants.evaluate` gives them."""


@dataclass
class Call:
    node: ast.AST
    arguments: list[Value] = field(default_factory=list)
    keywords: dict[str, Value] = field(default_factory=dict)
    constants: list[Any] = field(default_factory=list)
    """Those of the first `arguments`, as in `Scope`."""
    further: Value | None = None
    """What a final `*items` adds to the arguments, any number of times."""

    def reject_further(self) -> None:
        if self.further is not None:
            raise UnknownUseError


def select_part(summary: Summary, index: ast.expr | None) -> Hashable:
    match index:
        case ast.Constant(str(key)) if summary.cls in DICTS:
            return key
        case ast.Constant(int(position)) if summary.length is not None:
            return position
    return Part.ANY


class Expressions(ABC):
    heap: Heap
    scope: Scope

    @abstractmethod
    def call(self, function: Value, call: Call) -> Value: ...

    @abstractmethod
    def evaluate_control(self, node: ast.expr) -> Value:
        """Evaluate an expression that calls, loops, pauses or assigns."""

    def evaluate(self, node: ast.expr) -> Value:
        heap = self.heap
        match node:
            case ast.Constant(constant):
                return ATOMS.get(type(constant)) or heap.summarize(node, [constant])
            case ast.Name(name):
                return self.load(name)
            case ast.Attribute(owner, name):
                return unite(self.read_attribute(one, name, node) for one in self.evaluate(owner))
            case ast.Subscript(container, index):
                containers, keys = self.evaluate(container), self.evaluate(index)
                return unite(self._read_item(one, keys, node) for one in containers)
            case ast.Slice(lower, upper, step):
                return unite(map(self.evaluate, filter(None, (lower, upper, step))))
            case ast.Tuple(items) | ast.List(items) | ast.Set(items):
                return self._build_display(node, items)
            case ast.Dict():
                return self._build_dict(node)
        return self._evaluate_operator(node)

    def test(self, node: ast.expr) -> Value:
        """Evaluate a condition."""
        self.heap.read_size(value := self.evaluate(node))
        return value

    def assume(self, test: ast.expr, outcome: bool) -> None:
        """Restrict the locals to the values with which a test may have had this outcome."""
        current = self.scope.current
        for implied in list_implied(test, outcome):
            names = {node.id for node in ast.walk(implied) if isinstance(node, ast.Name)}
            for name in sorted(names & current.keys()):
                current[name] = restrict(current[name], name, implied, self.constants, self.heap.stored)
            match implied:
                case ast.Call(ast.Name("isinstance"), [ast.Name(name), wanted], []) if name in current:
                    if self.constants.is_builtin("isinstance") and (classes := self._list_classes(wanted)):
                        current[name] = restrict_classes(current[name], classes)

    def _list_classes(self, node: ast.expr) -> Value:
        """Return what the second argument of `isinstance` may name; nothing if it has another form."""
        match node:
            case ast.Name(name):
                return self.load(name)
            case ast.Tuple(parts):
                values = list(map(self._list_classes, parts))
                return unite(values) if all(values) else NOTHING
            case ast.BinOp(left, ast.BitOr(), right):
                return self._list_classes(ast.Tuple([left, right], ast.Load()))
        return NOTHING

    @property
    def constants(self) -> Constants:
        return Constants(self._find_constant)

    def _find_constant(self, name: str) -> Any:
        scope: Scope | None = self.scope
        while scope is not None:
            if name in scope.names:
                return scope.constants.get(name, UNKNOWN)
            scope = scope.parent
        function = self.scope.function
        return ChainMap(list_captured(function), function.__globals__, vars(builtins)).get(name, UNKNOWN)

    def load(self, name: str) -> Value:
        scope: Scope | None = self.scope
        while scope is not None:
            if name in scope.current:
                return scope.current[name]
            if name in scope.names:
                self.heap.observe_local(scope.frame, name)
                return self.heap.read(scope.frame, name)
            scope = scope.parent
        function = self.scope.function
        for namespace in (list_captured(function), function.__globals__, vars(builtins)):
            if name in namespace:
                return self.heap.summarize((function, name), [namespace[name]])
        raise UnknownUseError

    # -- attributes

    def read_attribute(self, owner: Summary, name: str, site: ast.AST) -> Value:
        heap, cls = self.heap, owner.cls
        if name.startswith("__") or cls in (Iterator, MethodType, FunctionType):
            raise UnknownUseError
        if cls is Code:
            return self._read_static(owner, name, site)
        if cls in ATOMS or cls in VIEWS or (owner.is_container and not hasattr(cls, "_fields")):
            return self._read_of_builtin(owner, name, site)
        if issubclass(cls, tuple) and name in (names := getattr(cls, "_fields", ())):
            return heap.read(owner, names.index(name))
        members = heap.stored.list_members(cls)
        if issubclass(cls, Model | Node | Enum):
            return self._read_of_singleton(owner, name, site)
        own = heap.read(owner, name)
        is_field = is_dataclass(cls) and any(one.name == name and one.init for one in fields(cls))
        if is_field and type(members.get(name)) is not property:
            return own
        if name in members and type(members[name]) is not MemberDescriptorType:
            return own | self.bind(owner, members[name], site)
        return own | heap.fail()

    def _read_of_builtin(self, owner: Summary, name: str, site: ast.AST) -> Value:
        """A stored int may be a counter, and a stored list a deque."""
        if owner.cls is int and name == "value":
            return INT | self.heap.fail()
        cls = deque if owner.cls is list and not hasattr(list, name) else owner.cls
        if callable(getattr(cls, name, None)):
            return self.heap.wrap(site, MethodType, owner, name)
        if owner.cls in (NoneType, str):
            return self.heap.fail()
        raise UnknownUseError

    def _read_of_singleton(self, owner: Summary, name: str, site: ast.AST) -> Value:
        """Read an attribute of the model, a node, or a member of an enum."""
        heap, members = self.heap, self.heap.stored.list_members(owner.cls)
        member = members.get(name)
        if isinstance(member, Variable):
            return heap.stored.read_variable(owner.cls, name) | heap.read(owner, name)
        if member is vars(Node)["up"]:
            return BOOL
        is_of_enum = name in ("name", "value") and member is vars(Enum)[name]
        if isinstance(member, Param) or member is vars(Node)["peers"] or is_of_enum:
            return heap.summarize((owner, name), (getattr(one, name) for one in owner.samples))
        constants = [vars(one)[name] for one in owner.samples if name in vars(one)]
        own = heap.summarize((owner, name), constants)
        if len(constants) == len(owner.samples):
            return own
        if name not in members and any(hasattr(one, name) for one in owner.samples if name not in vars(one)):
            raise UnknownUseError
        return own | (self.bind(owner, member, site) if name in members else heap.fail())

    def _read_static(self, owner: Summary, name: str, site: ast.AST) -> Value:
        code = owner.constant
        if type(code) is ModuleType:
            members = vars(code)
        elif isinstance(code, type):
            members = self.heap.stored.list_members(code)
            members = members | dict(code.__members__) if isinstance(code, EnumType) else members
        else:
            raise UnknownUseError
        if code is dict and name == "fromkeys":
            return self.heap.summarize((owner, name), [dict.fromkeys])
        if name not in members:
            raise UnknownUseError
        if type(member := members[name]) is staticmethod:
            return self.bind(owner, member, site)
        return self.heap.summarize((owner, name), [member])

    def bind(self, owner: Summary, member: Any, site: ast.AST) -> Value:
        """Return what an instance gets for a member of its class."""
        if type(member) is FunctionType:
            return self.heap.wrap(site, MethodType, owner, member)
        if type(member) is property:
            return self.call(self.bind(owner, member.fget, site), Call(site))
        return self.heap.summarize(id(member), [member.__func__ if type(member) is staticmethod else member])

    # -- items

    def _read_item(self, container: Summary, keys: Value, node: ast.Subscript) -> Value:
        heap, part = self.heap, select_part(container, node.slice)
        if container.cls in DICTS:
            heap.hash(keys)
            if container.cls is defaultdict and not self._has_key(container, node):
                heap.write(container, part, self.create_default(container, node), "default", node.slice)
                heap.note_insertion(container, keys)
                return heap.get(container, part)
            if container.cls is not Counter and not self._has_key(container, node):
                heap.fail()
            return heap.read(container, part, node.slice) | (INT if container.cls is Counter else NOTHING)
        if container.cls is Code:
            raise UnknownUseError
        heap.observe(only(container))
        if isinstance(part, int) and part < (container.length or 0):
            return heap.read(container, part)
        heap.fail()
        items = heap.iterate(only(container))
        if not isinstance(node.slice, ast.Slice):
            return items
        if not container.is_sequence:
            return only(container)
        return heap.collect(node, tuple if issubclass(container.cls, tuple) else list, items)

    def create_default(self, container: Summary, site: ast.AST) -> Value:
        if container.cls is not defaultdict:
            return NOTHING
        factories = {sample.default_factory for sample in container.samples} or {container.constant}
        if not factories <= {int, list, set, dict}:
            raise UnknownUseError
        return self.call(self.heap.stored.summarize(factories), Call(site))

    def _has_key(self, container: Summary, node: ast.Subscript) -> bool:
        if container in self.heap.shrunk:
            return False
        if isinstance(node.slice, ast.Constant) and container.samples:
            keys = container.samples[0].keys()
            return node.slice.value in keys and all(sample.keys() == keys for sample in container.samples)
        loops = (loop for loop in self.heap.loops if loop.is_key(self.scope.frame, node.slice))
        return any(loop.source == ast.dump(node.value) for loop in loops)

    def _build_display(self, node: ast.expr, items: list[ast.expr]) -> Value:
        heap, cls = self.heap, _DISPLAYS[type(node)]
        values = [self.evaluate(item) for item in items if not isinstance(item, ast.Starred)]
        if cls is tuple and len(values) == len(items):
            return heap.create_tuple(node, values)
        spread = unite(self.evaluate(item.value) for item in items if isinstance(item, ast.Starred))
        return heap.collect(node, cls, unite(values) | heap.iterate(spread), heap.find_orders(spread))

    def _build_dict(self, node: ast.Dict) -> Value:
        result = self.heap.create(node, dict)
        for key, value in zip(node.keys, node.values, strict=True):
            if key is None:
                self.merge(result, self.evaluate(value))
            else:
                self.heap.note_insertion(result, self.evaluate(key))
                self.heap.add(result, select_part(result, key), self.evaluate(value))
        return only(result)

    def merge(self, target: Summary, sources: Value, named: dict[str, Value] | None = None) -> None:
        """Add the entries of dicts, of iterables of pairs, and of keywords to a dict."""
        heap = self.heap
        for name, value in (named or {}).items():
            heap.note_insertion(target, STR)
            heap.add(target, name, value)
        for source in sources:
            keys = heap.iterate(only(source))
            if source.cls in DICTS:
                values = heap.get(source)
            else:
                keys, values = self.unpack(keys, 2)
                if source.cls is not ItemsView:  # of two pairs with one key, the last wins
                    heap.observe(only(source))
            heap.add(target, Part.ANY, values)
            heap.note_insertion(target, keys, heap.find_orders(only(source)))

    def add_counts(self, counter: Summary, sources: Value) -> None:
        """Apply `Counter.update` or `subtract`."""
        heap = self.heap
        counts = unite(heap.read(one) for one in sources | only(counter) if one.cls in DICTS)
        if not counts <= INT:
            raise UnknownUseError
        heap.hash(keys := heap.iterate(sources))
        heap.write(counter, Part.ANY, INT, Mode.ORDERED)
        heap.note_insertion(counter, keys, heap.find_orders(sources))

    def combine_counts(self, counter: Summary, others: Value) -> None:
        """Apply `+=` or `-=`, which also remove the keys without a positive count."""
        if not are_all(others, *DICTS):
            raise UnknownUseError
        self.add_counts(counter, others)
        self.heap.note_removal(counter)

    def unpack(self, value: Value, count: int) -> list[Value]:
        heap = self.heap
        fitting = frozenset(one for one in value if one.length == count)
        if fitting != value:
            heap.fail()
        if count > 1:
            heap.observe(value)
        items = heap.iterate(value - fitting)
        return [items | unite(heap.read(one, position) for one in fitting) for position in range(count)]

    # -- operators

    def _evaluate_operator(self, node: ast.expr) -> Value:
        match node:
            case ast.BoolOp():
                return self._evaluate_operands(node)
            case ast.IfExp(condition, body, other):
                self.test(condition)
                return self.evaluate(body) | self.evaluate(other)
            case ast.UnaryOp(ast.Not(), operand):
                self.test(operand)
                return BOOL
            case ast.UnaryOp(_, operand):
                return self.operate(node, ast.Sub(), INT, self.evaluate(operand))
            case ast.BinOp(left, ast.Mod() | ast.FloorDiv(), ast.Constant(int(divisor))) if divisor:
                value = self.evaluate(left)
                return INT if value <= INTEGERS else self.operate(node, node.op, value, INT)
            case ast.BinOp(left, operator, right):
                return self.operate(node, operator, self.evaluate(left), self.evaluate(right))
            case ast.Compare(left, comparisons, others):
                nodes = [left, *others]
                values = list(map(self.evaluate, nodes))
                for index, comparison in enumerate(comparisons):
                    self._compare(comparison, values[index], values[index + 1], nodes[index])
                return BOOL
            case ast.JoinedStr(pieces):
                return STR | unite(map(self.evaluate, pieces))
            case ast.FormattedValue(shown, _, specification):
                self.heap.observe_whole(self.evaluate(shown))
                return self.evaluate(specification) | self.heap.fail() if specification else STR
        return self.evaluate_control(node)

    def _evaluate_operands(self, node: ast.BoolOp) -> Value:
        before, result = dict(self.scope.current), NOTHING
        for operand in node.values:
            result |= self.test(operand)
            self.assume(operand, isinstance(node.op, ast.And))
        self.scope.current = {name: before[name] for name in self.scope.current}  # `:=` removes a name
        return result

    def _compare(self, operator: ast.cmpop, left: Value, right: Value, left_node: ast.expr) -> None:
        heap, both = self.heap, left | right
        if isinstance(operator, ast.In | ast.NotIn):
            for container in right:
                self._test_membership(left, container, left_node)
        elif not isinstance(operator, ast.Is | ast.IsNot):
            heap.compare(both)
            is_equality = isinstance(operator, ast.Eq | ast.NotEq)
            if not (is_equality or both <= NUMBERS or are_all(both, *SETS) or heap.is_totally_ordered(both)):
                heap.fail()

    def _test_membership(self, item: Value, container: Summary, item_node: ast.expr) -> None:
        heap = self.heap
        if container.cls in (*DICTS, *_SET_LIKE):
            heap.hash(item)
        if container.cls in DICTS:
            heap.read(container, select_part(container, item_node), item_node)
            return
        heap.compare(item | heap.iterate(only(container)))
        if container.is_iterator:  # the test may leave out the rest of its code
            heap.observe(only(container))
        elif container.cls in (str, bytes, Code):
            heap.fail()

    def operate(self, site: ast.AST, operator: ast.operator, left: Value, right: Value) -> Value:
        heap, both = self.heap, left | right
        if both & NONE and not left & STR:
            heap.fail()
            both -= NONE
        if both <= NUMBERS:
            if not isinstance(operator, ast.Add | ast.Sub | ast.Mult):
                heap.fail()
            if isinstance(operator, ast.BitAnd | ast.BitOr | ast.BitXor):
                return both
            return INT if both <= INTEGERS and not isinstance(operator, ast.Div | ast.Pow) else NUMBERS
        if isinstance(operator, ast.Add | ast.Sub) and are_all(both, Counter):
            self.combine_counts(result := heap.create(site, Counter), both)
            return only(result)
        if isinstance(operator, ast.BitOr) and are_classes(both):
            return both  # a union of classes
        if are_all(both, *_SET_LIKE):
            items = heap.iterate(both)
            classes = {frozenset if one.cls is frozenset else set for one in left}
            return unite(heap.collect(site, cls, items) for cls in classes)
        heap.fail()
        if both <= STR | NUMBERS:
            return STR if left == STR else STR | NUMBERS
        if all(one.cls is dict for one in both):
            self.merge(result := heap.create(site, dict), both)
            return only(result)
        if not all(one.cls in (list, tuple) for one in both - INTEGERS):
            raise UnknownUseError
        items, orders = heap.iterate(both - INTEGERS), heap.find_orders(both)
        numbers = NUMBERS if left & INTEGERS and right & INTEGERS else NOTHING
        return numbers | unite(heap.collect(site, one.cls, items, orders) for one in both - INTEGERS)
