"""Evaluates expressions on summaries. Both sides of every condition are evaluated."""

import ast
import builtins
from abc import ABC, abstractmethod
from collections import ChainMap, Counter, defaultdict, deque
from collections.abc import Callable, Hashable, ItemsView, Iterable, Iterator, KeysView, Sequence
from dataclasses import dataclass, field, fields, is_dataclass, replace
from enum import Enum, EnumType
from functools import _lru_cache_wrapper, partial
from logging import Logger
from types import (
    ClassMethodDescriptorType,
    FunctionType,
    MemberDescriptorType,
    MethodType,
    ModuleType,
    NoneType,
)
from typing import Any, Final

from dscheck.checker.notation.closures import list_captured
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.parameters import Param
from dscheck.checker.notation.variables import Variable
from dscheck.checker.rules.audits.key_uses.guards import Constants, list_implied, restrict, restrict_classes
from dscheck.checker.rules.audits.key_uses.heap import Heap
from dscheck.checker.rules.audits.key_uses.loops import Basic, Calls
from dscheck.checker.rules.audits.key_uses.stored import FORMATTERS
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
    Distinct,
    Part,
    Summary,
    Unknown,
    UnknownUseError,
    Value,
    are_all,
    are_classes,
    has_unknown,
    may_be_record,
    only,
    unite,
)
from dscheck.checker.rules.audits.key_uses.syntax import find_bound, list_unconditional_assignments
from dscheck.checker.rules.filters.operands import UNKNOWN
from dscheck.checker.rules.python_functions import find_behavior
from dscheck.common.syntax import Function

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
    depth: int = 0
    """The number of iterators whose code it is part of."""
    definition: Function | None = None
    site: Hashable = None
    """The site of the call."""
    iterator: Summary | None = None
    """For a generator function that is no process: its result."""


@dataclass
class Call:
    site: Hashable
    """Identifies the objects that the call creates. For a call in the source, it is its node."""
    arguments: list[Value] = field(default_factory=list)
    keywords: dict[str, Value] = field(default_factory=dict)
    constants: list[Any] = field(default_factory=list)
    """The values of the first `arguments`, as in `Scope`."""
    nodes: list[ast.expr] = field(default_factory=list)
    """The expressions of the first `arguments`."""
    further: Value | None = None
    """What `*items` adds to the arguments, any number of times."""
    further_keywords: Value | None = None
    """What `**entries` adds to the keywords, under any names."""

    @property
    def given(self) -> Value:
        further = (self.further or NOTHING, self.further_keywords or NOTHING)
        return unite((*self.arguments, *self.keywords.values(), *further))

    def index_arguments(self) -> dict[int | str, Value]:
        """Return the arguments by their positions and keywords."""
        return dict([*enumerate(self.arguments), *self.keywords.items()])

    def get_constant(self, position: int) -> Any:
        return self.constants[position] if position < len(self.constants) else UNKNOWN

    def prepend(self, *arguments: Value) -> Call:
        constants = [*(UNKNOWN for _ in arguments), *self.constants]
        return replace(self, arguments=[*arguments, *self.arguments], constants=constants, nodes=[])

    def reject_further(self) -> None:
        if self.further is not None or self.further_keywords is not None:
            raise UnknownUseError


def select_part(summary: Summary, index: ast.expr | None) -> Hashable:
    match index:
        case ast.Constant(str(key)) if summary.cls in DICTS:
            return key
        case ast.Constant(int(position)) if summary.length is not None:
            return position
    return Part.ANY


class Expressions(ABC):
    def __init__(self, heap: Heap, function: FunctionType) -> None:
        self.heap, self.scope = heap, Scope(heap.frame, frozenset(), function)
        self.closures: dict[Summary, Scope] = {}
        self.assigned: dict[tuple[Summary, ast.NamedExpr], Value] = {}
        """The latest value of each `:=`."""

    @abstractmethod
    def call(self, function: Value, call: Call) -> Value: ...

    @abstractmethod
    def evaluate_control(self, node: ast.expr) -> Value:
        """Evaluate an expression that calls, loops, pauses or assigns."""

    @abstractmethod
    def execute_all(self, statements: Sequence[ast.stmt]) -> None: ...

    @abstractmethod
    def assign(self, target: ast.expr, value: Value) -> None: ...

    def evaluate(self, node: ast.expr) -> Value:
        listed, self.heap.listed = self.heap.listed, set()
        value = self._evaluate(node)
        self.heap.listed = listed
        return value

    def _evaluate(self, node: ast.expr) -> Value:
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
            for assignment in list_unconditional_assignments(implied, test):
                if assignment.target.id in self.scope.names or self.scope.definition is None:
                    current[assignment.target.id] = self.assigned[self.scope.frame, assignment]
            names = {node.id for node in ast.walk(implied) if isinstance(node, ast.Name)}
            for name in sorted(names & current.keys() - find_bound(test)):
                current[name] = restrict(current[name], name, implied, self.constants, self.heap.stored)
            match implied:
                case ast.Call(ast.Name("isinstance"), [ast.Name(name), wanted], []) if (
                    name in current.keys() - find_bound(test)
                ):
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
                return (
                    UNKNOWN
                    if (scope.frame, name) in self.heap.unstable
                    else scope.constants.get(name, UNKNOWN)
                )
            scope = scope.parent
        function = self.scope.function
        return ChainMap(list_captured(function), function.__globals__, vars(builtins)).get(name, UNKNOWN)

    def format(self, value: Value, site: Hashable) -> Value:
        """Convert a value to a text."""
        self.heap.observe_whole(value)
        return STR | self.call_formatters(value, site)

    def call_formatters(self, value: Value, site: Hashable) -> Value:
        for summary in list(self.heap.walk(value)):
            for name in FORMATTERS:
                method = self.heap.stored.list_members(summary.cls).get(name)
                if type(method) is FunctionType and self._is_own_formatter(method, summary.cls):
                    specification = [STR] if name == "__format__" else []
                    self.call(self.bind(summary, method, site), Call((site, name), specification))
        return NOTHING

    def _is_own_formatter(self, method: FunctionType, cls: type) -> bool:
        stored = self.heap.stored
        return stored.is_written(method, cls) and not stored.is_library(method.__globals__.get("__name__"))

    # -- locals

    def load(self, name: str) -> Value:
        scope: Scope | None = self.scope
        while scope is not None:
            if name in scope.current or name in scope.names:
                return self._load_local(scope, name)
            scope = scope.parent
        function = self.scope.function
        assigned = only(self.heap.unknown) if (None, name) in self.heap.unstable else NOTHING
        for namespace in (list_captured(function), function.__globals__, vars(builtins)):
            if name in namespace:
                return assigned | self.heap.summarize((function, name), [namespace[name]])
        return self.heap.escape(NOTHING)

    def _load_local(self, scope: Scope, name: str) -> Value:
        heap = self.heap
        if name not in scope.current or (scope.frame, name) in heap.unstable:
            if any(issubclass(UnboundLocalError, attempt.caught) for attempt in heap.attempts):
                heap.fail(UnboundLocalError)
            heap.observe_local(scope.frame, name)
            return heap.read(scope.frame, name)
        value = scope.current[name]
        for code in heap.open_iterators[scope.depth :]:
            code.checks[scope.frame, name, value] = partial(self._check_local, scope, name, value)
        return value

    def _check_local(self, scope: Scope, name: str, expected: Value) -> None:
        """An iterator reads a local when it is used, which may be after another assignment."""
        if not self._load_local(scope, name) <= expected:
            self.heap.include(self.heap.unstable, [(scope.frame, name)])

    def forget(self, names: Iterable[str]) -> None:
        for name in names:
            self.scope.current.pop(name, None)

    def branch(self, branches: Sequence[Callable[[], object]]) -> None:
        before, ends = self.scope.current, []
        for execute in branches:
            self.scope.current = dict(before)
            execute()
            ends.append(self.scope.current)
        known = set(ends[0]).intersection(*ends)
        self.scope.current = {name: unite(end[name] for end in ends) for name in known}

    def define(self, definition: Function) -> Value:
        """Return a local function. Its parts are the defaults of its parameters."""
        self.closures[function := self.heap.create(definition, FunctionType, definition)] = self.scope
        own = definition.args
        positional = zip(reversed([*own.posonlyargs, *own.args]), reversed(own.defaults), strict=False)
        for parameter, default in (*positional, *zip(own.kwonlyargs, own.kw_defaults, strict=True)):
            if default is not None:
                self.heap.add(function, parameter.arg, self.evaluate(default))
        return only(function)

    # -- attributes

    def read_attribute(self, owner: Summary, name: str, site: Hashable) -> Value:
        heap, cls = self.heap, owner.cls
        if name == "__name__" and cls is Code:
            return STR | heap.fail(AttributeError)
        if name.startswith("__") or cls in (Iterator, MethodType, FunctionType, partial, Unknown):
            return heap.escape(only(owner) | heap.get(owner, Part.SOURCE))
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
        return own | heap.fail(AttributeError)

    def _read_of_builtin(self, owner: Summary, name: str, site: Hashable) -> Value:
        """A stored int may be a counter, and a stored list a deque."""
        if owner.cls is int and name == "value":
            return INT | self.heap.fail()
        cls = deque if owner.cls is list and not hasattr(list, name) else owner.cls
        if callable(getattr(cls, name, None)):
            return self.heap.wrap(site, MethodType, owner, name)
        if owner.cls in (NoneType, str):
            return self.heap.fail(AttributeError)
        return self.heap.escape(only(owner))

    def _read_of_singleton(self, owner: Summary, name: str, site: Hashable) -> Value:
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
            return heap.escape(only(owner))
        return own | (self.bind(owner, member, site) if name in members else heap.fail(AttributeError))

    def _read_static(self, owner: Summary, name: str, site: Hashable) -> Value:
        code = owner.constant
        if type(code) is ModuleType:
            members = vars(code)
        elif isinstance(code, type):
            members = self.heap.stored.list_members(code)
            members = members | dict(code.__members__) if isinstance(code, EnumType) else members
        elif isinstance(code, Logger) and name not in vars(code):  # its methods use nothing of a logger
            members = self.heap.stored.list_members(type(code))
        else:
            members = {}
        if name not in members:
            return self.heap.escape(only(owner))
        member = members[name]
        if type(member) is ClassMethodDescriptorType:  # such as `dict.fromkeys`
            member = getattr(code, name)
        elif isinstance(code, Logger) and not find_behavior(member):
            return self.heap.escape(only(owner))
        elif type(member) is classmethod:
            return self.bind(owner, member.__func__, site)
        elif type(member) is staticmethod:
            member = member.__func__
        return self.heap.summarize((owner, name), [member])

    def bind(self, owner: Summary, member: Any, site: Hashable) -> Value:
        """Return what an instance gets for a member of its class."""
        heap = self.heap
        if type(member) is FunctionType:
            return heap.wrap(site, MethodType, owner, member)
        if type(member) is property:
            return self.call(self.bind(owner, member.fget, site), Call(site))
        if type(member) is _lru_cache_wrapper:
            return self.bind(owner, member.__wrapped__, site)
        if type(member) is classmethod:
            return unite(self.bind(cls, member.__func__, site) for cls in heap.stored.summarize([owner.cls]))
        value = heap.summarize(id(member), [member.__func__ if type(member) is staticmethod else member])
        is_descriptor = hasattr(type(member), "__get__") and type(member) is not staticmethod
        return heap.escape(only(owner) | value) if is_descriptor else value

    # -- items

    def _read_item(self, container: Summary, keys: Value, node: ast.Subscript) -> Value:
        heap, part = self.heap, select_part(container, node.slice)
        if container.cls in DICTS:
            heap.hash(keys)
            if container.cls is defaultdict and not self._has_key(container, node):
                heap.write(
                    container, part, self.create_default(container, node), Calls("default"), node.slice
                )
                heap.note_insertion(container, keys)
                return heap.get(container, part)
            if container.cls is not Counter and not self._has_key(container, node):
                heap.fail(KeyError)
            return heap.read(container, part, node.slice) | (INT if container.cls is Counter else NOTHING)
        if container.cls in (Code, Unknown) or has_unknown(keys):
            return heap.escape(only(container) | keys)
        heap.observe(only(container))
        if isinstance(part, int) and part < (container.length or 0):
            return heap.read(container, part)
        heap.fail(TypeError, ValueError, IndexError)
        items = heap.iterate(only(container))
        if not isinstance(node.slice, ast.Slice):
            return items
        if not container.is_sequence:
            return only(container)
        return heap.collect(node, tuple if issubclass(container.cls, tuple) else list, items)

    def create_default(self, container: Summary, site: Hashable) -> Value:
        if container.cls is not defaultdict:
            return NOTHING
        factories = [sample.default_factory for sample in container.samples] or [container.constant]
        if not all(
            any(factory is cls for cls in (int, list, set, dict, deque, Counter)) for factory in factories
        ):
            return self.heap.escape(only(container) | self.heap.summarize((container, site), factories))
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
                if heap.find_distinct(only(source)) is not Distinct.FIRST:  # of equal keys, the last wins
                    heap.observe(only(source))
            heap.add(target, Part.ANY, values)
            heap.note_insertion(target, keys, heap.find_orders(only(source)))

    def add_counts(self, counter: Summary, sources: Value) -> None:
        """Apply `Counter.update` or `subtract`."""
        heap = self.heap
        counts = unite(heap.read(one) for one in sources | only(counter) if one.cls in DICTS)
        if not counts <= INT:
            heap.escape(only(counter) | sources)
        heap.hash(keys := heap.iterate(sources))
        heap.write(counter, Part.ANY, INT, Basic.ORDERED)
        heap.note_insertion(counter, keys, heap.find_orders(sources))

    def combine_counts(self, counter: Summary, others: Value) -> None:
        """Apply `+=` or `-=`, which also remove the keys without a positive count."""
        if not are_all(others, *DICTS):
            self.heap.escape(only(counter) | others)
        self.add_counts(counter, others)
        self.heap.note_removal(counter)

    def spread(self, call: Call, value: Value) -> None:
        """Add the items of `*value` to the arguments of a call."""
        heap, lengths = self.heap, {one.length for one in value}
        heap.observe(value)
        if call.further is None and len(lengths) == 1 and (length := lengths.pop()) is not None:
            call.arguments += [unite(heap.read(one, position) for one in value) for position in range(length)]
        else:
            call.further = (call.further or NOTHING) | heap.iterate(value) | heap.fail()

    def unpack(self, value: Value, count: int) -> list[Value]:
        heap = self.heap
        fitting = frozenset(one for one in value if one.length == count)
        if fitting != value:
            heap.fail(ValueError)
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
                results: list[Value] = []
                cases = ((True, body), (False, other))
                self.branch([partial(self._evaluate_if, condition, *case, results) for case in cases])
                return unite(results)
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
                self.forget(find_bound(*others[1:]))
                return BOOL | self._find_compared(comparisons, values)
            case ast.JoinedStr(pieces):
                return STR | unite(map(self.evaluate, pieces))
            case ast.FormattedValue(shown, _, specification):
                self.format(self.evaluate(shown), node)
                return self.evaluate(specification) | self.heap.fail() if specification else STR
        return self.evaluate_control(node)

    def _evaluate_if(self, condition: ast.expr, outcome: bool, node: ast.expr, results: list[Value]) -> None:
        self.assume(condition, outcome)
        results.append(self.evaluate(node))

    def _evaluate_operands(self, node: ast.BoolOp) -> Value:
        first, *others = node.values
        result = self.test(first)
        before = dict(self.scope.current)
        for previous, operand in zip(node.values, others, strict=False):
            self.assume(previous, isinstance(node.op, ast.And))
            result |= self.test(operand)
        self.scope.current = before
        self.forget(find_bound(*others))
        return result

    def _find_compared(self, comparisons: list[ast.cmpop], operands: list[Value]) -> Value:
        """The `==` of an unknown object may return anything."""
        is_rich = not all(isinstance(one, ast.Is | ast.IsNot | ast.In | ast.NotIn) for one in comparisons)
        return only(self.heap.unknown) if is_rich and has_unknown(unite(operands)) else NOTHING

    def _compare(self, operator: ast.cmpop, left: Value, right: Value, left_node: ast.expr) -> None:
        heap, both = self.heap, left | right
        if isinstance(operator, ast.In | ast.NotIn):
            for container in right:
                self._test_membership(left, container, left_node)
        elif isinstance(operator, ast.Is | ast.IsNot):
            heap.compares_records |= may_be_record(left) and may_be_record(right)
        else:
            heap.compare(both)
            is_equality = isinstance(operator, ast.Eq | ast.NotEq)
            if not (is_equality or both <= NUMBERS or are_all(both, *SETS) or heap.is_totally_ordered(both)):
                heap.fail(TypeError)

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

    def operate(self, site: Hashable, operator: ast.operator, left: Value, right: Value) -> Value:
        heap, both = self.heap, left | right
        if has_unknown(both):
            return heap.escape(both)
        if left == STR and isinstance(operator, ast.Mod):
            return self.format(right, site) | heap.fail()
        if both & NONE and not left & STR:
            heap.fail(TypeError)
            both -= NONE
        if both <= NUMBERS:
            if not isinstance(operator, ast.Add | ast.Sub | ast.Mult):
                heap.fail(ArithmeticError, TypeError, ValueError)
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
            return heap.escape(both)
        items, orders = heap.iterate(both - INTEGERS), heap.find_orders(both)
        numbers = NUMBERS if left & INTEGERS and right & INTEGERS else NOTHING
        return numbers | unite(heap.collect(site, one.cls, items, orders) for one in both - INTEGERS)
